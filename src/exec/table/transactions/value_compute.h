/* Computes a single command on one key, as value_pack has packed it. */
#ifndef RD_EXEC_TABLE_TRANSACTIONS_VALUE_COMPUTE_H
#define RD_EXEC_TABLE_TRANSACTIONS_VALUE_COMPUTE_H

#include "exec/table/transactions/transaction.h"
#include "exec/types/command.h"
#include "replication/core/rmw_port.h"

/* The function of a command on what a key holds: its row's, or one that says WRONGTYPE. */
value_fn *command_value(const struct command *row, const struct elements *elements);

/* As rmw_fn (rmw_port.h). Appends its keyspace events to `events`, unless that is NULL. */
enum rd_err value_compute(const struct transaction_tools *tools, const struct rmw_input *in,
                          struct rmw_output *out, struct buf *events);

/* A command `name key [element]` that replies the list as a string. It is in no table, so clients
 * cannot call it. */
extern const struct command element_siblings_row;

#endif
