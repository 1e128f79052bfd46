/* The commands on HyperLogLogs: a part of the table of all commands. */
#ifndef RD_EXEC_TYPES_HLL_HLL_COMMANDS_H
#define RD_EXEC_TYPES_HLL_HLL_COMMANDS_H

#include "exec/types/command.h"

extern const struct command_table hll_rows;

#endif
