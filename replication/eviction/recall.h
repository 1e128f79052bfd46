/* Fetches from the other replicas how this node's keys have been used.
 *
 * Reads are kept in memory only, so a node knows none of those that were made before it started,
 * while it was cut off, or before a key was copied to it. It would take a busy key for one that has
 * been idle since it was written, and evict it on all replicas. So it then asks each member for the
 * last use and the frequency of the keys that they share, page by page, in USAGE frames. The member
 * keeps no state for that.
 *
 * Meanwhile the node evicts only what is far above its limit. If no member knows more than it does,
 * as when all have just started, it goes on so for a while, and watches the reads. */
#ifndef RD_REPLICATION_EVICTION_RECALL_H
#define RD_REPLICATION_EVICTION_RECALL_H

#include "replication/requests/common/coordinator.h"

/* Zeroed but for `co`: it lacks nothing. */
struct recall {
    struct coordinator *co;  /* borrowed */
    bool is_wanted;          /* a round is to begin */
    uint16_t member;         /* who is being asked; MEMBER_SELF: no round is under way */
    uint64_t page;           /* that was asked for: 1 + its first bucket there */
    uint64_t again_us;       /* when to ask for it again */
    uint64_t next_round_us;  /* none begins before */
    uint64_t watch_until_us; /* after a start, unless a member has known more; else 0 */
};

/* This node has started with keys of whose reads it knows nothing. */
void recall_after_start(struct recall *recall);

/* It may have missed reads: a round begins soon. */
static inline void recall_want(struct recall *recall) {
    recall->is_wanted = true;
}

/* Forgets the round under way, and that one is wanted. */
void recall_reset(struct recall *recall);

/* True while this node's records may lack reads that it is going to learn of. */
bool recall_is_learning(const struct recall *recall);

/* Begins or continues a round, if that is due. To be called about each PEERS_TICK_US while the
 * census is complete. */
void recall_run(struct recall *recall);

/* The part of a USAGE of `member` that asks for a page, or brings one. `has_census`: this node has
 * a record for each of its keys. Error: RD_EPROTO. */
enum rd_err recall_take(struct recall *recall, uint16_t member, const struct wire_msg *msg,
                        bool has_census);

#endif
