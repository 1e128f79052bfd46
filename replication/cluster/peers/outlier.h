/* Whether one part of a node, such as its disk, is much slower than that of its peers.
 *
 * Values only. The node gives its own time and theirs once in each round.
 *
 * 1. A round is bad if the own time is at least `floor_us`, and OUTLIER_FACTOR times theirs. So
 *    when all are slow, none is an outlier.
 * 2. The part is slow after three seconds of bad rounds, or later if at least a third are bad.
 * 3. It has recovered after ten seconds below half of that limit.
 * 4. Each relapse within ten minutes doubles those ten seconds, up to 320. */
#ifndef RD_REPLICATION_CLUSTER_PEERS_OUTLIER_H
#define RD_REPLICATION_CLUSTER_PEERS_OUTLIER_H

#include <stdint.h>

#define OUTLIER_ROUND_US UINT64_C(250000)
#define OUTLIER_FACTOR 4

/* Zeroed: nothing speaks against the part. */
struct outlier {
    bool is_slow;
    uint32_t score;        /* bad rounds raise it, good ones lower it */
    uint32_t relapses;     /* rule 4 */
    uint64_t recovered_us; /* monotonic; 0: it never has */
};

struct outlier_round {
    uint64_t own_us, peers_us;
    uint64_t floor_us; /* a shorter time is never slow */
};

/* Counts a round that ends at `now_us`. True if `is_slow` has changed. */
bool outlier_count(struct outlier *outlier, struct outlier_round round, uint64_t now_us);

#endif
