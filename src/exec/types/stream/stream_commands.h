/* The commands on streams: a part of the table of all commands. */
#ifndef RD_EXEC_TYPES_STREAM_STREAM_COMMANDS_H
#define RD_EXEC_TYPES_STREAM_STREAM_COMMANDS_H

#include "exec/types/command.h"

extern const struct command_table stream_rows;

/* The functions (value.h) that another file defines or uses. Their rows say what they do. */
value_fn value_xack;
value_fn value_xautoclaim;
value_fn value_xcfgset;
value_fn value_xclaim;
value_fn value_xgroup_create;
value_fn value_xgroup_createconsumer;
value_fn value_xgroup_delconsumer;
value_fn value_xgroup_destroy;
value_fn value_xgroup_setid;
value_fn value_xidmprecord;
value_fn value_xinfo_consumers;
value_fn value_xinfo_groups;
value_fn value_xinfo_stream;
value_fn value_xlen;
value_fn value_xnack;
value_fn value_xpending;
value_fn value_xrange; /* and XREVRANGE */
value_fn value_xread;
value_fn value_xreadgroup;

#endif
