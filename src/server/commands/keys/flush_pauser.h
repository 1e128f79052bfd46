/* Has the members pause their clients for a flush (flush_pause.h), and keeps that up.
 *
 *     off --> waits until all are quiet --> renews, while the flush works --> ends --> off
 *
 * 1. A member is *missed* if it is not healthy, has not answered for request-timeout, or has an
 *    older release. The flush goes on without it, since the sharded database needs no majority.
 * 2. The flush fails if a member reports a lapse, at the latest when the pause ends. It also fails
 *    if its own clock says that there may have been one, so that it deletes nothing further. */
#ifndef RD_SERVER_COMMANDS_KEYS_FLUSH_PAUSER_H
#define RD_SERVER_COMMANDS_KEYS_FLUSH_PAUSER_H

#include "server/clients/connections/flush_pause.h"
#include "server/commands/keys/flush_walk.h"

#define FLUSH_PAUSER_PART UINT32_MAX /* of its requests */

/* Of the other members. Only a strict database is one across regions. */
enum pause_reach { PAUSES_NONE, PAUSES_REGION, PAUSES_ALL };

/* Zeroed but for the first four: it is off. */
struct flush_pauser {
    struct call *call;             /* borrowed, like the next */
    struct flush_outcome *outcome; /* gets its errors, and counts it as open while it works */
    command_fn *go_on;             /* is called if it stops being open without a reply */
    struct pause_order order;      /* its databases */
    enum pause_reach reach;
    bool has_missed; /* a member, at any time */
    /* The rest is private. */
    struct event *timer; /* owned; or NULL */
    bool is_quiet;
    uint64_t since_us, asked_us; /* monotonic: of the wait for quiet; of the last order */
    uint64_t until_us;           /* no pause lapses before; 0: no other member has one */
};

/* Begins the pause, or gives it a wider reach. The outcome is open until all are quiet. */
void flush_pauser_begin(struct flush_pauser *pauser, enum pause_reach reach);

/* Takes the reply to a request with FLUSH_PAUSER_PART. */
void flush_pauser_take(struct flush_pauser *pauser, const struct client_reply *reply);

/* Applies the clock of rule 2. To be called before the flush sends anything. */
void flush_pauser_check(struct flush_pauser *pauser);

/* Ends the pause, if there is one. The outcome must not be open. Unless that has an error, it is
 * open afterwards until the members have answered. */
void flush_pauser_end(struct flush_pauser *pauser);

/* Frees what it owns. */
void flush_pauser_free(struct flush_pauser *pauser);

#endif
