/* The commands on lists: a part of the table of all commands. */
#ifndef RD_EXEC_TYPES_LIST_LIST_COMMANDS_H
#define RD_EXEC_TYPES_LIST_LIST_COMMANDS_H

#include "exec/types/command.h"

extern const struct command_table list_rows;

/* The functions (value.h) that another file defines or uses. Their rows say what they do. */
value_fn value_lmove; /* and RPOPLPUSH */
value_fn value_lmpop;

#endif
