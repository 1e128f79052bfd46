/* What a home replica does with the order of a read-modify-write: the command of that name is run
 * on the value. */
#ifndef RD_EXEC_TABLE_VALUE_COMPUTE_H
#define RD_EXEC_TABLE_VALUE_COMPUTE_H

#include "exec/table/command.h"
#include "replication/core/rmw_port.h"

struct command_table;

/* The function of a command on what a key holds: its row's, or one that says WRONGTYPE. */
value_fn *command_value(const struct command *row, const struct elements *elements);

/* The computation of read-modify-writes. `commands`: where the functions are; `max_bytes`: as in
 * value_op; the rest as in rmw_port.h. */
enum rd_err value_compute(const struct command_table *commands, uint64_t max_bytes,
                          const struct rmw_input *in, struct rmw_output *out);

/* A command `name key [element]` that replies the list as a string. It is in no table, so clients
 * cannot call it. */
extern const struct command element_siblings_row;

#endif
