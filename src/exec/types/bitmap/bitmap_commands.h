/* The commands on bitmaps: a part of the table of all commands. */
#ifndef RD_EXEC_TYPES_BITMAP_BITMAP_COMMANDS_H
#define RD_EXEC_TYPES_BITMAP_BITMAP_COMMANDS_H

#include "exec/types/command.h"

extern const struct command_table bitmap_rows;

#endif
