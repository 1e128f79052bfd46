/* EXEC of a batch (exec/table/transactions/spread_names.h) whose keys lie in several slots.
 *
 * Caches send many keys in one MULTI only to save round trips. Each command is cut into one for
 * each of its keys, and those of one slot are one transaction, in their order. So a key is still
 * set together with its expiry, but others may see one slot done before the next. */
#ifndef RD_SERVER_COMMANDS_TRANSACTIONS_EXEC_BATCH_H
#define RD_SERVER_COMMANDS_TRANSACTIONS_EXEC_BATCH_H

#include "exec/types/command.h"

struct transaction;

/* Runs the transaction, whose keys are all spread, or replies CROSSSLOT if it is no batch. Takes
 * over what it has, so that it is empty afterwards. Returns what EXEC's function is to return. */
enum call_progress exec_batch_run(struct call *call, struct transaction *transaction);

#endif
