/* The commands on JSON documents: a part of the table of all commands. */
#ifndef RD_EXEC_TYPES_JSON_JSON_COMMANDS_H
#define RD_EXEC_TYPES_JSON_JSON_COMMANDS_H

#include "exec/types/command.h"

extern const struct command_table json_rows;

#endif
