/* Commands that become transactions: computed in one step at a home of their keys. */
#ifndef RD_SERVER_COMMANDS_TRANSACTIONS_CMD_MULTI_H
#define RD_SERVER_COMMANDS_TRANSACTIONS_CMD_MULTI_H

#include <stdbool.h>
#include <stdint.h>

#include "exec/types/command.h"

struct call;
struct transaction;

/* Sends a transaction that has keys to a home of them. The answer comes to call->on_reply as part
 * `part`; its `reply` is EXEC's. An error is written. */
enum call_progress multi_submit(struct call *call, uint32_t part,
                                const struct transaction *transaction);

/* True if a command that moves a key, and whose copy was refused with `err`, is to send that again
 * as a transaction that `is_move`. It is not sent so at first because release 0.4.0 does not
 * understand one: an owner of that release answers RD_EREFUSED. */
static inline bool multi_may_move_without_room(enum rd_err err) {
    return err == RD_EMAXMEMORY || err == RD_ENOSPACE;
}

/* Carries the call out as a transaction of its own. Its row names a function on values. */
enum call_progress multi_alone(struct call *call);

/* True if a command that writes several keys is to be one step: they are of a strict database, or
 * of another whole one and not too many. */
bool multi_is_better(const struct call *call);

#endif
