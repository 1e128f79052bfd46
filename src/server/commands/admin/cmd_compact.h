/* BGREWRITEAOF. In Redis it shrinks the append-only file; here, the store. */
#ifndef RD_SERVER_COMMANDS_ADMIN_CMD_COMPACT_H
#define RD_SERVER_COMMANDS_ADMIN_CMD_COMPACT_H

#include "exec/types/command.h"

/* Has this node's store begin to give disk space back (store_compact), and replies at once. */
command_fn cmd_bgrewriteaof;

#endif
