/* Copies in partitions of which this node is no home any more (transfer.h), or has not become one: they are forgotten.
 *
 * Only where nobody can need them: all homes of the partition have been linked for a while, and nothing was heard of any place that moves. So a node that was away while it became a home
 * hears of that first. News can be lost, so each home must also have confirmed this node's layout
 * after that while: a place that this node has filled may have become its own.
 */
#ifndef RD_REPLICATION_REBALANCE_LEFTOVERS_H
#define RD_REPLICATION_REBALANCE_LEFTOVERS_H

#include "replication/cluster/bootstrap/birth.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/placement.h"
#include "replication/core/pacing/budget.h"
#include "replication/replica/copies.h"
#include "replication/replica/mirror.h"
#include "replication/replica/replica.h"

struct leftovers_member {
    uint64_t same_us; /* at this time or later it has said that it has the same layout */
    uint64_t asks_us; /* it is not asked for its layout before this */
};

struct leftovers {
    struct core *core; /* all borrowed */
    struct peers *peers;
    struct placement *placement;
    struct birth *birth;
    struct mirror *mirror;
    struct replica *replica;
    struct budget *budget;
    uint64_t version; /* of the birth, and since when */
    uint64_t since_us;
    uint32_t partition; /* that is looked at next, or being cleared */
    bool clearing;
    uint64_t token;    /* of the page that was asked for */
    uint64_t asked_us; /* when */
    uint32_t open;     /* rows of it that are being erased */
    bool scanning, at_end;
    struct blob *after; /* owned: the next page begins behind it; NULL: at the start */
    uint16_t after_slot;
    bool erased; /* something, since the last incarnation began */
    struct leftovers_member members[RING_MAX_MEMBERS];
};

/* Starts. */
void leftovers_init(struct leftovers *leftovers, const struct cluster *cluster,
                    const struct copies *copies);

/* Frees all. */
void leftovers_free(struct leftovers *leftovers);

/* Looks for some, and goes on with what was found; to be called about each PEERS_TICK_US, while the cluster is born. */
void leftovers_tick(struct leftovers *leftovers);

/* `member` has the same layout as this node has now, and has promised no place. */
void leftovers_note_same(struct leftovers *leftovers, uint16_t member);

/* A page of a scan with SCAN_LEFTOVERS. */
void leftovers_scanned(struct leftovers *leftovers, uint64_t token, enum rd_err err,
                       const struct scanned_row *rows, size_t count, bool end);

/* An answer of the replica to ASKER_LEFTOVERS. */
void leftovers_answer(struct leftovers *leftovers, const struct replica_answer *answer);

/* Asserts the invariants: one page at a time, and none without a partition that is being cleared. */
void leftovers_check(const struct leftovers *leftovers);

#endif
