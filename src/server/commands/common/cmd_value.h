/* What commands with functions on values (value.h) share. */
#ifndef RD_SERVER_COMMANDS_COMMON_CMD_VALUE_H
#define RD_SERVER_COMMANDS_COMMON_CMD_VALUE_H

#include <stddef.h>

#include "base/err.h"
#include "exec/types/command.h"
#include "replication/core/client_op.h"
#include "resp/slice.h"

struct call;

/* Has the row's function look at the arguments. Writes its error and returns false if they are
 * wrong. */
bool cmd_value_check(struct call *call);

/* Runs the row's function here, and writes what it replies. */
enum call_progress cmd_value_run(struct call *call, struct value_op *op);

/* True if two keys are of one slot. */
bool cmd_value_one_slot(const struct call *call, const struct resp_slice *one,
                        const struct resp_slice *other);

/* Sends a command whose keys are of one slot to a home of theirs, as a transaction of its own;
 * `part` as for call_submit. `request` may say who waits; the rest is filled in. Errors: RD_ENOMEM,
 * RD_ETOOLARGE, RD_ETOOBIG, nothing was sent. */
enum rd_err cmd_value_send(struct call *call, uint32_t part, const struct resp_slice *argv,
                           size_t argc, struct client_request *request);

/* The command's own reply in the answer to that; empty on an error. */
struct resp_slice cmd_value_reply(const struct client_reply *answer);

/* True of the errors that waiting does not mend. A client that waits for a key is told at once. */
static inline bool cmd_value_error_lasts(enum rd_err err) {
    return err == RD_ETOOLARGE || err == RD_EREMOVED;
}

#endif
