/* Moves the master on an operator's command (SENTINEL FAILOVER), and undoes that (FAILBACK).
 *
 * The only state is one bit of each node: it has *stepped down*. Such a node acts like a slow one
 * (timings.h). It hands its partitions over, stays a full follower, and is named last to Sentinel
 * clients. The bit is not stored, so a restart clears it. Ownership may move at any time, so safety
 * does not depend on anything here.
 *
 * The node that was asked takes these steps. It repeats each question until it has the answer:
 *
 *     CHECK    asks the home replicas, until the owner says that the successor has all rows
 *     MOVE     has the successor resume, if it has stepped down. Then has the master step down, if
 *              it still comes before the successor in the preference list
 *     CONFIRM  asks the home replicas, until one other than the master says that it serves
 *
 * A failback has only the second step: all nodes in reach resume.
 *
 * An order names the *turn* of its receiver, which changes with the bit and with a restart. So an
 * order that comes twice, or late, does nothing. */
#ifndef RD_REPLICATION_NODE_FAILOVER_H
#define RD_REPLICATION_NODE_FAILOVER_H

#include "replication/cluster/peers/timings.h"
#include "replication/owner/owners.h"

#define FAILOVER_PATIENCE_US 10000000 /* for CHECK, and once more for the other steps */

/* The numbers stand in frames. */
enum failover_question {
    FAILOVER_IS_READY = 1, /* does the receiver own the database, and `successor` have all rows? */
    FAILOVER_STEP_DOWN = 2,
    FAILOVER_RESUME = 3,
    FAILOVER_IS_SERVING = 4 /* does the receiver own the database, and mean to keep it? */
};

enum failover_step { FAILOVER_IDLE, FAILOVER_CHECK, FAILOVER_MOVE, FAILOVER_CONFIRM };

/* Zeroed but for the first three, which are borrowed. */
struct failover {
    struct coordinator *co;
    struct owners *owners;
    struct timings *timings;
    uint64_t changes; /* of this node's bit */
    enum failover_step step;
    /* The command in progress. */
    uint64_t tag, deadline_us; /* monotonic */
    uint32_t database;
    uint16_t master, successor; /* MEMBER_NONE in a failback */
    /* Its current question. */
    uint64_t id;
    uint16_t target; /* of an order */
    uint64_t turn;   /* the target's; 0: not known yet */
};

/* Takes a CLIENT_FAILOVER or a CLIENT_FAILBACK. It is answered within twice FAILOVER_PATIENCE_US
 * and two ticks. Errors:
 *
 *   RD_EEXIST     this node is busy with another such command
 *   RD_ENOTFOUND  the successor is slow, or lacks rows
 *   RD_EUNKNOWN   the command was not finished in time; only then may something have changed */
void failover_ask(struct failover *failover, const struct client_request *client);

/* Takes a FAILOVER or FAILOVER-ANSWER. Error: RD_EPROTO. */
enum rd_err failover_on_frame(struct failover *failover, uint16_t member,
                              const struct wire_msg *msg);

/* To be called about each PEERS_TICK_US. */
void failover_tick(struct failover *failover);

#endif
