/* What other commands use of those on many keys: MGET, MSET, DEL. */
#ifndef RD_SERVER_COMMANDS_KEYS_CMD_KEYS_H
#define RD_SERVER_COMMANDS_KEYS_CMD_KEYS_H

#include "server/clients/call.h"

/* Sets the keys of MSET's arguments, and replies OK, or `number` if that is not 0. */
enum call_progress gather_sets(struct call *call, int64_t number);

#endif
