/* The commands on sets: a part of the table of all commands. */
#ifndef RD_EXEC_TYPES_SET_SET_COMMANDS_H
#define RD_EXEC_TYPES_SET_SET_COMMANDS_H

#include "exec/types/command.h"

extern const struct command_table set_rows;

/* The functions (value.h) that another file defines or uses. Their rows say what they do. */
value_fn value_set_join; /* SINTER, SUNION, SDIFF, and what stores them */
value_fn value_sintercard;
value_fn value_smembers;
value_fn value_smove;

#endif
