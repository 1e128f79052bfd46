/* The commands on sets: a part of the table of all commands. */
#ifndef RD_EXEC_COMMANDS_SET_ROWS_H
#define RD_EXEC_COMMANDS_SET_ROWS_H

#include "exec/table/command_table.h"

extern const struct command_table set_rows;

#endif
