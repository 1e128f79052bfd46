/* Messages of publish and subscribe, as they go between nodes: nothing of them is stored, kept or
 * sent twice.
 *
 * A node whose clients listen to any channel says so to all members that it has a link to (LISTEN),
 * and to each that it is linked to later. Who publishes sends a message (MESSAGE) to those nodes
 * alone. How many subscribers each channel has there: subscribers.h.
 *
 * A client that has been told that it is subscribed is to get what is published anywhere from then
 * on. So the first subscription of a node waits until the members in reach have said that they know
 * (HEARD), MESSAGES_PATIENCE_US at most. Other regions are not waited for. When nobody listens any
 * more the others are told so only after MESSAGES_LINGER_US: who comes meanwhile need not wait.
 *
 * Messages of one node come in the order in which they were published there, or not at all: they
 * are numbered, go over one link as long as that stands, and one that comes behind a later one is
 * dropped.
 *
 * The event of an expiry may be published by several nodes (reap/expiry_checks.h). It carries the
 * time of the expiry, by which the subscribers' node knows a repetition, and drops it.
 *
 * A node finds out that its subscribers have missed messages in two ways:
 *
 *  1. A number is left out.
 *  2. A member answers each LISTEN, and each loss of a link, with the number and the age of its
 *     last message (PUBLISHED). So a loss shows even if nothing follows it. The first answer to a
 *     node that has just begun to listen only says where the numbers begin.
 *
 * The driver then disconnects them (NOTICE_MESSAGES_MISSED). That happens when a cut has ended, not
 * while it lasts, and not for a cut during which nothing was published. Links return one by one,
 * so the notice waits until all members have answered, MESSAGES_HEALING_US at most.
 *
 * LISTEN also says whether clients of the node cache keys, so that it wants the names of those that
 * change (notices.h). Until a member has answered that, and whenever a link to it is lost, changes
 * there may go unnoticed: so caches are emptied when a link is lost, and again with the answer.
 */
#ifndef RD_REPLICATION_CLUSTER_BROADCAST_MESSAGES_H
#define RD_REPLICATION_CLUSTER_BROADCAST_MESSAGES_H

#include <stdint.h>

#include "replication/cluster/peers/peers.h"
#include "replication/cluster/placement.h"
#include "replication/core/core.h"
#include "replication/core/due/recent_expiries.h"
#include "replication/core/message.h"
#include "replication/core/wire.h"

#define MESSAGES_PATIENCE_US 1000000
#define MESSAGES_LINGER_US 60000000
#define MESSAGES_HEALING_US 3000000

/* What is known of a member, by its index. */
struct hearer {
    bool listens;                      /* it wants messages */
    uint64_t owes;                     /* the LISTEN that it has not answered; 0: none */
    uint64_t link;                     /* over which it was sent the last message; 0: none yet */
    uint64_t process;                  /* of the member: that of `last` */
    uint64_t last;                     /* the number of the newest message that came from it */
    bool is_numbered;                  /* `last` has come since this node began to listen */
    bool was_unlinked;                 /* at some time since then */
    bool owes_last;                    /* a PUBLISHED is expected */
    bool tracks;                       /* it wants the names of keys that change */
    bool missed;                       /* some of these could not be sent to it */
    bool unconfirmed;                  /* it may not know that this node wants them */
    uint64_t listen;                   /* the number of its newest LISTEN, of `process` */
    struct sentinel_presence sentinel; /* as that has said */
};

struct messages {
    struct core *core;                 /* borrowed */
    struct peers *peers;               /* borrowed */
    const struct placement *placement; /* borrowed; NULL: all members are near */
    struct hearer *hearers;
    uint16_t hearer_count;
    bool listens;         /* clients of this node do */
    bool told;            /* the others were told so */
    uint64_t listen;      /* the number of the last LISTEN */
    uint64_t patience_us; /* the clients wait for EFF_HEARD until then; 0: they do not */
    uint64_t quiet_us;    /* nobody listens since then */
    uint64_t sent;        /* the number of the last message */
    uint64_t sent_us;     /* when that was published */
    uint64_t listens_us;  /* clients have listened since then */
    uint64_t missed_us;   /* they have missed messages, as found then, and are not told yet; or 0 */
    bool has_unlinked;    /* a member was lost, and not all are back */
    bool tracks, told_tracks;          /* as `listens` and `told`, of clients that cache keys */
    uint64_t untracked_us;             /* none does since then */
    uint16_t listeners, trackers;      /* how many other members listen, and track */
    struct sentinel_presence sentinel; /* of this node */
    struct recent_expiries expiries;   /* whose events its clients were given */
};

/* Sets up a node without listeners; borrows `core` and `peers`. */
void messages_init(struct messages *messages, struct core *core, struct peers *peers);

/* Frees what it owns. */
void messages_free(struct messages *messages);

/* Clients of this node listen from now on (EFF_HEARD follows, maybe at once), or none does any
 * more. */
void messages_listen(struct messages *messages, bool listens);

/* The same for clients that cache keys. */
void messages_track(struct messages *messages, bool tracks);

/* Tells all members, now and whenever a link is made, what this node is to Sentinel clients. */
void messages_set_sentinel(struct messages *messages, struct sentinel_presence sentinel);

/* What the last known process of `member`, which may be this node, has said of that. */
struct sentinel_presence messages_sentinel_of(const struct messages *messages, uint16_t member);

/* Tells the clients of this node that cache keys, if any do, that all keys may have changed. */
void messages_empty_caches(const struct messages *messages);

/* True if a subscription waits until `member` knows of it. `placement` may be NULL. */
static inline bool messages_awaits(const struct peers *peers, const struct placement *placement,
                                   uint16_t member) {
    return peers_healthy(peers, member) &&
           (placement == NULL || !placement_is_far(placement, member));
}

/* True if clients of any node may listen to channels. For those out of reach messages must be
 * published too, or they would not learn that they have missed any. */
static inline bool messages_anybody_listens(const struct messages *messages) {
    return messages->listens || messages->listeners > 0 || messages->has_unlinked;
}

/* The same for clients that cache keys. */
static inline bool messages_anybody_tracks(const struct messages *messages) {
    return messages->tracks || messages->trackers > 0;
}

/* Gives a message to the own clients (EFF_MESSAGE), if any listen, and to the members that want
 * messages. */
void messages_publish(struct messages *messages, const struct message *message);

/* `member` has just been linked to. */
void messages_met(struct messages *messages, uint16_t member);

/* `member` has lost a link. */
void messages_lost(struct messages *messages, uint16_t member);

/* A LISTEN, HEARD, MESSAGE or PUBLISHED that came over `link`. Error: RD_EPROTO. */
enum rd_err messages_take(struct messages *messages, const struct link *link,
                          const struct wire_msg *msg);

/* To be called about each PEERS_TICK_US. */
void messages_tick(struct messages *messages);

#endif
