/* Values that have expired give back their room: each replica makes husks of them by itself (object.h), long before all agree to forget the row (reap.h).
 *
 *     IDLE --a moment later there may be more--> WALKING --a page of due rows--> STORING --all are stored--> WALKING --the end--> IDLE
 *
 * A value goes for good, so no single clock may decide that: it has expired by the clock of this node and by those of most members, and a minute ago.
 * core->husks_ms is that time. Until then others may still show the value, renew it, or let it live for ever. Clocks that are all set ahead, or begin so, as after a start
 * from a battery clock that shows local time, have the same minute to be set right.
 *
 * In a strict database a replica frees nothing by itself. It asks the owner, which writes the
 * removal. If that fails, a later pass begins at the same time again.
 */
#ifndef RD_REPLICATION_REAP_HUSKS_H
#define RD_REPLICATION_REAP_HUSKS_H

#include "replication/cluster/clocks.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/placement.h"
#include "replication/core/due/due_walk.h"
#include "replication/core/pacing/budget.h"
#include "replication/owner/owners.h"
#include "replication/replica/copies.h"
#include "replication/replica/replica.h"

struct husks {
    struct core *core; /* all borrowed */
    struct placement *placement;
    struct replica *replica;
    struct owners *owners;
    struct budget *budget;
    struct clocks clocks; /* of the other members; told by who hears their gossip */
    int64_t
        ahead_ms; /* what most clocks show, less this node's monotonic one, and has lasted; INT64_MIN: nothing has yet */
    int64_t lowest_ms;        /* the lowest such distance since: */
    uint64_t lowest_since_us; /* 0: there is none */
    uint64_t
        held_ms; /* the clocks were set back: what had expired before this, in wall ms, is to go at once (node_time.h); 0: they were not */
    struct due_walk walk;
    uint64_t
        done_ms; /* all values that expired until then are husks by now; the next pass begins there */
    uint64_t from_ms;   /* this pass has begun there, */
    uint64_t until_ms;  /* and ends there */
    bool is_unanswered; /* an owner has not removed a key of this pass */
    uint64_t again_ms;  /* where the first pass began of which that is so, */
    uint64_t again_us;  /* and when the next one is to begin there; 0: there was none */
    uint32_t open;      /* rows of the last page that are being stored */
    bool at_end;        /* that page was the last one */
    bool failed;        /* a row of this pass was not stored */
    uint64_t asked_us;  /* when the page was asked for */
    uint64_t next_us;   /* the next pass is not before this */
    bool ready;         /* the next page can be asked for, */
    uint64_t slice_us;  /* but not before this */
};

/* Starts; configuration and placement are read later. Borrows `owners` for its life. */
void husks_init(struct husks *husks, const struct cluster *cluster, const struct copies *copies,
                struct owners *owners);

/* Frees all. */
void husks_free(struct husks *husks);

/* Looks at the clocks, and begins a pass if it is time; to be called about each PEERS_TICK_US, while the cluster is born. */
void husks_tick(struct husks *husks);

/* Does the next slice of a pass; to be called when husks_slice_us has come, while the cluster is born. */
void husks_slice(struct husks *husks);

/* When the next slice is due; UINT64_MAX: there is nothing to do. */
static inline uint64_t husks_slice_us(const struct husks *husks) {
    return husks->ready ? husks->slice_us : UINT64_MAX;
}

/* A page of a scan with SCAN_HUSKS. */
void husks_scanned(struct husks *husks, uint64_t token, enum rd_err err,
                   const struct scanned_row *rows, size_t count, bool end);

/* An answer of the replica to ASKER_HUSKS. */
void husks_answer(struct husks *husks, const struct replica_answer *answer);

/* Asserts the invariants of a pass. */
void husks_check(const struct husks *husks);

#endif
