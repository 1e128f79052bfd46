/* What nodes tell each other about their limits, in USAGE frames.
 *
 * A node with a limit tells all members its state (enum limit_state) when that changes, and repeats
 * it. Each member then sends it the names of its keys that clients read there, so that all home
 * replicas know of all reads. Without a limit anywhere nothing is sent. A report may be lost. */
#ifndef RD_REPLICATION_EVICTION_REPORTS_H
#define RD_REPLICATION_EVICTION_REPORTS_H

#include "replication/cluster/peers/peers.h"
#include "replication/cluster/placement.h"

/* Zeroed but for the first three: nothing is to be sent. */
struct reports {
    struct core *core; /* all three borrowed */
    struct peers *peers;
    const struct placement *placement;
    struct buf *reads; /* owned, by member: keys, as client_reply_add_key packs them */
    size_t member_count;
    uint64_t send_us;   /* when these are due; 0: there are none */
    uint64_t repeat_us; /* when the state is to be repeated */
    uint8_t told_state;
    bool has_untold_full; /* the limit's `own_full` has changed */
};

/* Frees what it owns. */
void reports_free(struct reports *reports);

/* A client of this node reads `key`. `now` has the node's time. May be called outside a step. */
void reports_note_read(struct reports *reports, struct resp_slice key, struct instant now);

/* Puts a database into the limit's `own_full`, or takes it out. */
void reports_set_full(struct reports *reports, uint32_t database, bool is_full);

/* True if this node's state is no longer the one that it has told. */
static inline bool reports_have_news(const struct reports *reports) {
    return reports->core->limit.own_state != reports->told_state || reports->has_untold_full;
}

/* Adds this node's state to a USAGE, and sends it. It may be lost. */
void reports_say(struct peers *peers, uint16_t member, struct wire_msg msg);

/* Sends what is due, and works out the limit's `cluster_state` and `cluster_full`. */
void reports_run(struct reports *reports);

/* Forgets which members are full, and tells them all this node's state. */
void reports_start_over(struct reports *reports);

/* `member` has just been linked to. */
void reports_met(struct reports *reports, uint16_t member);

/* A USAGE of `member`. Error: RD_EPROTO. */
enum rd_err reports_take(struct reports *reports, uint16_t member, const struct wire_msg *msg);

#endif
