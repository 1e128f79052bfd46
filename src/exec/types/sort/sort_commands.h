/* SORT and SORT_RO: a part of the table of all commands. */
#ifndef RD_EXEC_TYPES_SORT_SORT_COMMANDS_H
#define RD_EXEC_TYPES_SORT_SORT_COMMANDS_H

#include "exec/types/command.h"

extern const struct command_table sort_rows;

/* The functions (value.h) that another file defines or uses. Their rows say what they do. */
value_fn value_sort; /* and SORT_RO */

#endif
