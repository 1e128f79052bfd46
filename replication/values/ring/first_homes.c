/* The choice of first home replicas (see first_homes.h), by local search.
 *
 * Not here: which members hold a partition now (cluster/placement.c), and which are healthy.
 *
 * Invariant: each change lowers the sum over all members of count * count / vnodes, which is least
 * when the counts are in proportion to the vnodes. So the search ends.
 */
#include "replication/values/ring/first_homes.h"

#include <string.h>

#define LOW_PERCENT 90
#define HIGH_PERCENT 110

struct owner_counts {
    const struct ring_member *members; /* borrowed */
    uint64_t partitions;
    uint64_t vnodes;                   /* of all members */
    uint32_t counts[RING_MAX_MEMBERS]; /* by member: partitions in which it is first */
};

/* Negative, 0 or positive as `member` has less than `percent` of its fair share, that, or more. */
static int64_t compare_with_share(const struct owner_counts *tally, uint16_t member,
                                  uint64_t percent) {
    return (int64_t)(tally->vnodes * tally->counts[member] * 100) -
           (int64_t)(tally->partitions * tally->members[member].vnodes * percent);
}

/* True if one partition is to go from one member to the other. */
static bool is_improvement(const struct owner_counts *tally, uint16_t from, uint16_t to) {
    const uint64_t gain = (2 * (uint64_t)tally->counts[from] - 1) * tally->members[to].vnodes;
    const uint64_t cost = (2 * (uint64_t)tally->counts[to] + 1) * tally->members[from].vnodes;
    return cost < gain && (compare_with_share(tally, from, HIGH_PERCENT) > 0 ||
                           compare_with_share(tally, to, LOW_PERCENT) < 0);
}

/* One pass over all partitions. Returns whether it has changed any. */
static bool improve(struct owner_counts *tally, const struct preflist *preflist, uint8_t *firsts) {
    const uint32_t n = preflist_n(preflist);
    bool changed = false;
    for (uint32_t p = 0; p < tally->partitions; p++) {
        const uint16_t *homes = preflist_homes(preflist, (uint16_t)p);
        for (uint32_t i = 0; i < n; i++) {
            if (is_improvement(tally, homes[firsts[p]], homes[i])) {
                tally->counts[homes[firsts[p]]]--;
                tally->counts[homes[i]]++;
                firsts[p] = (uint8_t)i;
                changed = true;
            }
        }
    }
    return changed;
}

void first_homes_choose(const struct ring *ring, const struct preflist *preflist,
                        uint32_t partitions, uint8_t *out) {
    size_t member_count = 0;
    struct owner_counts tally = {.members = ring_members(ring, &member_count),
                                 .partitions = partitions};
    for (size_t m = 0; m < member_count; m++) {
        tally.vnodes += tally.members[m].vnodes;
    }
    memset(out, 0, partitions);
    for (uint32_t p = 0; p < partitions; p++) {
        tally.counts[preflist_homes(preflist, (uint16_t)p)[0]]++;
    }
    while (improve(&tally, preflist, out)) {
    }
}
