/* What was taken from a list or sorted set for a client that has gone: the command that puts it
 * back where it was. */
#ifndef RD_SERVER_COMMANDS_KEYS_GIVE_BACK_H
#define RD_SERVER_COMMANDS_KEYS_GIVE_BACK_H

#include "base/blob.h"
#include "base/err.h"
#include "resp/slice.h"

/* `reply`: of BLPOP, BLMPOP, BZPOPMIN... in either protocol: the key, and what was taken. Makes the
 * order of a read-modify-write (value_pack) on `key`; *out: one reference. `front`: the elements
 * were at the front of a list; `scored`: it is a sorted set. A member that somebody has added
 * meanwhile keeps its new score. A key that has to be created gets `expires_ms`; 0: no expiry.
 * Errors: RD_ENOMEM, RD_ETOOBIG; RD_EPROTO: that is no such reply. */
enum rd_err give_back_make(struct resp_slice key, struct resp_slice reply, bool scored, bool front,
                           uint64_t expires_ms, struct blob **out);

/* True if that command is to be sent again after `err`, however often it has failed. One that may
 * have been written is not, since two clients could then get the element. */
bool give_back_may_repeat(enum rd_err err);

#endif
