/* Looks at what a transaction has queued, one command or watched key after the other. */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_TRANSACTION_WALK_H
#define RD_EXEC_TABLE_TRANSACTIONS_TRANSACTION_WALK_H

#include "exec/table/transactions/transaction.h"

/* All of it is borrowed. The bytes of the arguments last as long as their transaction or call. */
struct command_view {
    const struct command *row;
    const struct resp_slice *argv; /* keys have their stored names */
    size_t argc;
    uint32_t database; /* that is selected at its place */
};

/* Any other result than RD_OK ends the walk, which returns it. */
typedef enum rd_err command_visit(void *arg, const struct command_view *command);

/* Visits the commands in their order; `database` is selected before the first. Errors: RD_ENOMEM,
 * those of `visit`. */
enum rd_err transaction_walk(const struct transaction *transaction,
                             const struct command_table *commands, uint32_t database,
                             command_visit *visit, void *arg);

/* Takes the watched key at *at (0 at first), and moves *at behind it. False: there is none left. */
bool transaction_walk_watches(const struct transaction *transaction, size_t *at,
                              struct resp_slice *key);

#endif
