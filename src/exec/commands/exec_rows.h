/* The commands that can be computed on keys, alone or in a transaction or script, as data. A server
 * puts the rows of its own commands in front of these. */
#ifndef RD_EXEC_COMMANDS_EXEC_ROWS_H
#define RD_EXEC_COMMANDS_EXEC_ROWS_H

#include "exec/table/command_table.h"

/* The rows of the commands on keys of any type, and behind them those of each type. */
extern const struct command_table exec_rows;

#endif
