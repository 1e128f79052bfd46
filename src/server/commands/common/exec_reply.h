/* What EXEC replies, whoever has computed it. */
#ifndef RD_SERVER_COMMANDS_COMMON_EXEC_REPLY_H
#define RD_SERVER_COMMANDS_COMMON_EXEC_REPLY_H

#include "resp/slice.h"

struct call;

/* Writes the reply. If there was a SELECT among the commands it has taken effect, unless
 * nothing was done: call->database is the connection's then. */
void exec_reply_write(struct call *call, struct resp_slice reply);

/* True if it is the replies of the commands, and neither nil nor an error. */
bool exec_reply_is_carried_out(struct resp_slice reply);

/* Where in it the reply of the first command begins. */
size_t exec_reply_first(struct resp_slice reply);

/* Takes the reply of a command at *at, and moves *at behind it. False: there is none. */
bool exec_reply_next(struct resp_slice reply, size_t *at, struct resp_slice *out);

#define EXEC_ONE_SLOT                                                                              \
    "CROSSSLOT Keys in request don't hash to the same slot. Those with one hash tag do, such as "  \
    "{cart}:1 and {cart}:2, and all keys at standalone-port that are not spread"

#endif
