/* Unpacks the queue of a transaction. See transaction_walk.h. */
#include "exec/table/transactions/transaction_walk.h"

#include "exec/table/command_table.h"
#include "exec/types/values.h"
#include "replication/values/ring/database.h"

enum rd_err transaction_walk(const struct transaction *transaction,
                             const struct command_table *commands, uint32_t database,
                             command_visit *visit, void *arg) {
    enum rd_err err = RD_OK;
    size_t at = 0;
    for (uint32_t i = 0; i < transaction->count && err == RD_OK; i++) {
        struct resp_slice room[VALUE_FEW_ARGS];
        struct resp_slice *argv = NULL;
        const struct command *parent = NULL;
        size_t argc = 0;
        err = value_take_args_in(resp_slice_of(&transaction->commands), &at, room, &argv, &argc);
        if (err != RD_OK) {
            return err;
        }
        const struct command *row = command_resolve(commands, argv, argc, &parent);
        if ((row->flags & COMMAND_SELECTS) != 0) { /* a wrong one changes nothing */
            (void)value_parse_database(argv[1], DATABASE_SCRIPTS, &database);
        }
        err = visit(arg, &(struct command_view){row, argv, argc, database});
        value_free_args(argv, room);
    }
    return err;
}

bool transaction_walk_watches(const struct transaction *transaction, size_t *at,
                              struct resp_slice *key) {
    struct resp_slice room[VALUE_FEW_ARGS]; /* a watch is a pair, so nothing is allocated */
    struct resp_slice *pair = NULL;
    size_t count = 0;
    if (*at == buf_len(&transaction->watches) ||
        value_take_args_in(resp_slice_of(&transaction->watches), at, room, &pair, &count) !=
            RD_OK) {
        return false;
    }
    *key = pair[0];
    return true;
}
