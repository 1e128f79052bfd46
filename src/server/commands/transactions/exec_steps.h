/* EXEC of a transaction that has local commands (transaction_is_local): those about the connection
 * or the node, which no home replica can compute.
 *
 * The commands on keys stay one atomic step. A local command runs before that step, unless it
 * stands behind all of them. With watched keys all local commands run after it, since nothing may
 * happen if one of those has changed. The replies are in the order of the commands.
 * DBSIZE and RANDOMKEY between writes are part of the step, as they are in a script. */
#ifndef RD_SERVER_COMMANDS_TRANSACTIONS_EXEC_STEPS_H
#define RD_SERVER_COMMANDS_TRANSACTIONS_EXEC_STEPS_H

#include "exec/types/command.h"

struct transaction;

/* Takes over what `transaction` has, which is empty afterwards. For the step on keys the call's
 * own function runs again, with a transaction of only those commands. Returns what EXEC's function
 * is to return. */
enum call_progress exec_steps_run(struct call *call, struct transaction *transaction);

#endif
