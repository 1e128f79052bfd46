/* Each node knows how many subscribers each channel and pattern has at the other nodes, so that
 * PUBLISH and PUBSUB count the whole cluster without asking anybody.
 *
 * A node sends each member the counts of its own clients (SUBSCRIBERS): all of them when a link is
 * made or lost, and then those that change. One frame at a time is under way to a member, which
 * acknowledges it (SUBSCRIBERS-ACK). Each names the one that it follows, so a gap is never applied;
 * without an acknowledgement the sender begins again. The counts of a member that cannot be reached
 * are dropped: no message would get there.
 *
 * A frame that is not full is the last of all that there was to send. When a sender begins again,
 * its old counts stay in force until that one has come. A node that starts lets no client in while
 * it still lacks the last frame of a member that listens (messages.h).
 *
 * The driver numbers the changes, and holds back the reply to a SUBSCRIBE or UNSUBSCRIBE until the
 * members have its change (NOTICE_SUBSCRIBERS_KNOWN). A member that is not healthy, or has been
 * behind for MESSAGES_PATIENCE_US, is not waited for until it has caught up. Nor is one in another
 * region. */
#ifndef RD_REPLICATION_CLUSTER_BROADCAST_SUBSCRIBERS_H
#define RD_REPLICATION_CLUSTER_BROADCAST_SUBSCRIBERS_H

#include "replication/cluster/broadcast/messages.h"
#include "replication/cluster/broadcast/subscriber_counts.h"

#define SUBSCRIBERS_FRAME_BYTES 65536 /* a frame ends with the count that reaches this */
#define SUBSCRIBERS_RESEND_US 10000000

struct subscribers {
    struct core *core;               /* borrowed */
    struct peers *peers;             /* borrowed */
    const struct messages *messages; /* borrowed */
    struct subscriber_counts own;
    struct subscriber_counts elsewhere; /* the sums of all other members' counts */
    struct subscriber_peer *members;    /* owned, by index */
    uint16_t member_count;
    uint64_t change; /* the number of the last change of `own` */
    uint64_t known;  /* of the last one that the driver was told the members have */
    bool has_work;   /* for subscribers_flush */
};

/* Starts without subscribers; borrows `messages`, and what that does. */
void subscribers_init(struct subscribers *subscribers, const struct messages *messages);

/* Frees what it owns. */
void subscribers_free(struct subscribers *subscribers);

/* A count of this node's clients has changed. Without memory the others do not hear of it. */
void subscribers_change(struct subscribers *subscribers, const struct subscriber_count *count,
                        uint64_t change);

/* Sends what is to be sent, and tells the driver what the members have. To be called at the end of
 * a turn if `has_work`, and about each PEERS_TICK_US. */
void subscribers_flush(struct subscribers *subscribers);

/* True if a healthy member of this region has subscribers, and not all of its counts have come. */
bool subscribers_are_awaited(const struct subscribers *subscribers);

/* `link` has just become ready. */
void subscribers_met(struct subscribers *subscribers, const struct link *link);

/* `member` has lost a link. */
void subscribers_lost(struct subscribers *subscribers, uint16_t member);

/* A SUBSCRIBERS or SUBSCRIBERS-ACK that came over `link`. Error: RD_EPROTO. */
enum rd_err subscribers_take(struct subscribers *subscribers, const struct link *link,
                             const struct wire_msg *msg);

#endif
