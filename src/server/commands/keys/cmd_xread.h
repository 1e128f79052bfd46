/* Clients that wait for the entries of a stream, with XREAD or XREADGROUP. */
#ifndef RD_SERVER_COMMANDS_KEYS_CMD_XREAD_H
#define RD_SERVER_COMMANDS_KEYS_CMD_XREAD_H

#include "resp/slice.h"

struct clients;

/* A home replica has said that the key has new elements: those who wait for it as a stream ask at
 * once instead of after their pause. Returns whether there are any. */
bool cmd_xread_on_filled(struct clients *clients, struct resp_slice key);

#endif
