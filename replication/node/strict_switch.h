/* How a database of a running cluster becomes strict (DYNCLUSTER STRICT).
 *
 * No ordinary write may reach its rows once it has an owner with a log on disk. So all members
 * take these steps, each by itself, and repeat what they say until the end:
 *
 *     marked   on its disk. It begins no request in the database any more
 *     QUIET    its earlier requests and log entries there have ended. It says so over each link,
 *              behind all that it has sent
 *     DRAINED  each of its links has brought QUIET, and it keeps no hint
 *     strict   all members have said DRAINED. Who sees that first tells the others
 *
 * There is no way back, so nobody has to agree on an outcome. What the database holds stays:
 * the home replicas compare their rows before any of them
 * votes (owner/strict/vote_recovery.h). A member that goes offline holds the rest up until it is
 * back or removed. */
#ifndef RD_REPLICATION_NODE_STRICT_SWITCH_H
#define RD_REPLICATION_NODE_STRICT_SWITCH_H

#include "replication/node/member_barrier.h"
#include "replication/owner/owners.h"
#include "replication/replica/hints/hints.h"

/* The numbers stand in frames. */
enum strict_step { STRICT_QUIET = 1, STRICT_DRAINED = 2 };

/* The first three are borrowed. */
struct strict_switch {
    struct coordinator *co;
    struct owners *owners;
    const struct hints *hints;
    struct member_barrier barrier;
};

/* Takes a CLIENT_STRICT. It is answered in this step or a later one. */
void strict_switch_ask(struct strict_switch *change, const struct client_request *client);

/* Takes a STRICT frame. */
void strict_switch_on_frame(struct strict_switch *change, struct link *link,
                            const struct wire_msg *msg);

/* To be called about each PEERS_TICK_US. */
void strict_switch_tick(struct strict_switch *change);

#endif
