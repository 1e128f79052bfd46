/* The commands on strings: a part of the table of all commands. */
#ifndef RD_EXEC_TYPES_STRING_STRING_COMMANDS_H
#define RD_EXEC_TYPES_STRING_STRING_COMMANDS_H

#include "exec/types/command.h"

extern const struct command_table string_rows;

#endif
