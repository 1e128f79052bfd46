/* The share of a node's time that large values get while there are small writes.
 *
 * The store takes one commit at a time, so every write waits while a large value is written.
 * Clients that send large values back to back would keep the store busy all the time. So the time
 * of each commit with large rows is followed by a rest, in which no client of this node may begin
 * to send another large value (clients/large_line.h).
 *
 * Commits are what is measured, because they show the writes of the whole cluster: a node also
 * rests after large values that other nodes coordinate, and for the sake of their small writes.
 * Slow disks and merges that are behind make commits longer, and the rests with them.
 *
 * Arithmetic only. All times are monotonic microseconds.
 */
#ifndef RD_SERVER_LARGE_SHARE_H
#define RD_SERVER_LARGE_SHARE_H

#include <stdint.h>

/* A value or row of this size is large. */
#define LARGE_SHARE_BYTES ((uint64_t)1 << 20)

/* Small writes have stopped when there was none for a while, not counting large commits: for the
 * first of these times after a single one, and longer for each that came before it. A busy client
 * that falls silent may only be waiting for a large commit of another node. */
#define LARGE_SHARE_QUIET_US 100000
#define LARGE_SHARE_QUIET_ROW_US 2000
#define LARGE_SHARE_QUIET_MOST_US 1000000

/* No value waits longer than it would take at this speed, or than LARGE_SHARE_MOST_US, which
 * is below the 2 to 5 s after which common client libraries give up. */
#define LARGE_SHARE_LEAST_BYTES_PER_S ((uint64_t)5 << 20)
#define LARGE_SHARE_MOST_US 1500000

/* Zeroed, with `percent` set, nothing has been stored yet. */
struct large_share {
    uint32_t percent;     /* of the time that large values get, 1 to 100 */
    uint64_t small_rows;  /* how many were ever given to the store */
    uint64_t large_bytes; /* in the commit that is being made or under way */
    uint64_t small_seen;  /* small_rows at the end of the last commit */
    uint64_t quiet_us;    /* without more of them, small writes have stopped by then */
    uint64_t begun_us;    /* when the large commit under way began; 0: there is none */
    uint64_t rest_us;     /* the rest after large commits lasts until then */
    uint64_t next_us;     /* the value that was let in last has the node to itself until then */
    uint64_t us_per_mb;   /* what the last large commit took */
};

/* A row of `bytes` is part of the next commit. */
static inline void large_share_row(struct large_share *share, uint64_t bytes) {
    if (bytes < LARGE_SHARE_BYTES) {
        share->small_rows++;
    } else {
        share->large_bytes += bytes;
    }
}

/* The commit of these rows begins; it has ended, well or not. */
void large_share_begin(struct large_share *share, uint64_t now_us);
void large_share_end(struct large_share *share, uint64_t now_us);

/* True if a value of `bytes` that has waited since `since_us` may be sent now. Then the next one
 * has to wait for as long as this one is expected to take, with its rest. */
bool large_share_admit(struct large_share *share, uint64_t bytes, uint64_t since_us,
                       uint64_t now_us);

#endif
