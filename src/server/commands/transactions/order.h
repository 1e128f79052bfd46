/* Transactions with scripts: one goes to the owner of its keys, which computes it (transaction.h).
 * An EVALSHA or FCALL goes with the name of its code, which follows if the owner asks for it. */
#ifndef RD_SERVER_COMMANDS_TRANSACTIONS_ORDER_H
#define RD_SERVER_COMMANDS_TRANSACTIONS_ORDER_H

#include "exec/types/command.h"

struct call;
struct transaction;

/* Takes over what `transaction` has, which is empty afterwards, and replies as EXEC does, or,
 * `only`, what its one command does. Returns what the command's function is to return. */
enum call_progress order_run(struct call *call, struct transaction *transaction, bool only);

#endif
