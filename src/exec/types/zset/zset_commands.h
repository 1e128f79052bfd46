/* The commands on sorted sets: a part of the table of all commands. */
#ifndef RD_EXEC_TYPES_ZSET_ZSET_COMMANDS_H
#define RD_EXEC_TYPES_ZSET_ZSET_COMMANDS_H

#include "exec/types/command.h"

extern const struct command_table zset_rows;

/* The functions (value.h) that another file defines or uses. Their rows say what they do. */
value_fn value_zadd;   /* and ZINCRBY */
value_fn value_zcount; /* and ZLEXCOUNT */
value_fn value_zmpop;
value_fn value_zrange; /* all that show a range */
value_fn value_zrangestore;
value_fn value_zremrange; /* by rank, score or name */
value_fn value_zset_join; /* ZUNION, ZINTER, ZDIFF, what stores them, and ZINTERCARD */

#endif
