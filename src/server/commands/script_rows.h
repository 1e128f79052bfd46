/* The commands about scripts: a part of the table of all commands. */
#ifndef RD_SERVER_COMMANDS_SCRIPT_ROWS_H
#define RD_SERVER_COMMANDS_SCRIPT_ROWS_H

#include "exec/table/command_table.h"

extern const struct command_table script_rows;

#endif
