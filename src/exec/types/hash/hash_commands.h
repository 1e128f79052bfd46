/* The commands on hashes: a part of the table of all commands. */
#ifndef RD_EXEC_TYPES_HASH_HASH_COMMANDS_H
#define RD_EXEC_TYPES_HASH_HASH_COMMANDS_H

#include "exec/types/command.h"

extern const struct command_table hash_rows;

/* The functions (value.h) that another file defines or uses. Their rows say what they do. */
value_fn value_hexpire; /* and all that set the expiry of fields */
value_fn value_hgetall; /* HKEYS and HVALS, too */
value_fn value_hgetdel;
value_fn value_hgetex;
value_fn value_hpersist;
value_fn value_hsetex;
value_fn value_httl; /* and all that show it */

#endif
