/* Finds the keys that have just expired, so that they are no longer counted (expired_keys.h).
 *
 *     IDLE --a live row is due--> SCANNING --a page of names--> READING --all are read--> RESTING
 *       ^                            ^------------------its next slice has come-------------+
 *       +---------------------------------the page has a row that is not due yet------------+
 *
 * A row can be due without having expired, so each is looked at: in memory, or else by a read that
 * does not block the event loop. Rows that are stored behind the walk are judged by the replica.
 * A hash is due for its first field, and then gets a deadline for its end. */
#ifndef RD_REPLICATION_REAP_EXPIRED_WALK_H
#define RD_REPLICATION_REAP_EXPIRED_WALK_H

#include "replication/core/due/due_walk.h"
#include "replication/core/due/key_deadlines.h"
#include "replication/replica/replica.h"

/* Zeroed but for the first two, which are borrowed. */
struct expired_walk {
    struct core *core;
    struct replica *replica;
    struct due_walk walk;
    struct key_deadlines ending; /* of those hashes; the replica sets them, through the core */
    uint64_t done_ms;            /* wall time: all rows that were due until then have been met */
    uint64_t failures;           /* of the store, when the set was begun */
    uint64_t began_us;           /* the last pass */
    uint64_t slice_us; /* when the last page was asked for; while resting, when the next will be */
    uint32_t open;     /* rows of the last page that are being read */
    bool is_resting;
    bool is_at_end; /* that page was the last one */
};

/* Starts. `stopped_ms`: the wall time at which the node has last run; 0: not known. */
void expired_walk_init(struct expired_walk *walk, struct replica *replica, uint64_t stopped_ms);

/* Frees what it owns, and the core's set. */
void expired_walk_free(struct expired_walk *walk);

/* Begins a pass if it is time. To be called about each PEERS_TICK_US in a founded cluster. */
void expired_walk_tick(struct expired_walk *walk);

/* When expired_walk_slice is to be called; UINT64_MAX: there is nothing to do. */
static inline uint64_t expired_walk_slice_us(const struct expired_walk *walk) {
    return walk->is_resting ? walk->slice_us : UINT64_MAX;
}

/* Asks for the next page. */
void expired_walk_slice(struct expired_walk *walk);

/* A page of a scan with SCAN_EXPIRED. */
void expired_walk_scanned(struct expired_walk *walk, uint64_t token, enum rd_err err,
                          const struct scanned_row *rows, size_t count, bool end);

/* The replica's answer to ASKER_EXPIRED. */
void expired_walk_loaded(struct expired_walk *walk, const struct replica_answer *answer);

#endif
