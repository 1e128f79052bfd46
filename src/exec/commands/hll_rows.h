/* The rows of the commands on HyperLogLogs. */
#ifndef RD_EXEC_COMMANDS_HLL_ROWS_H
#define RD_EXEC_COMMANDS_HLL_ROWS_H

#include "exec/table/command_table.h"

extern const struct command_table hll_rows;

#endif
