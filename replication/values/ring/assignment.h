/* Where partitions belong by one set of members: their ring and its preference lists, told in the
 * numbers by which the caller knows the members. A pure function of the members, as these are.
 *
 * With regions (region.h) each one has a ring of its own, so that a change in one moves nothing in
 * the others. A table says how many replicas each has. Without one, or if none of its regions is
 * left, each zone has one replica. If there are more zones than N, the regions then get as equal
 * numbers as they can, those with the first names one more.
 */
#ifndef RD_REPLICATION_VALUES_RING_ASSIGNMENT_H
#define RD_REPLICATION_VALUES_RING_ASSIGNMENT_H

#include "replication/values/ring/preflist.h"
#include "replication/values/ring/replica_table.h"

/* How many replicas the members get. */
struct assignment_rule {
    uint32_t n;
    bool has_regions;
    char first_region[RING_ZONE_BYTES]; /* see region.h */
    struct replica_table table;         /* empty, or its sum is `n` */
};

struct assignment { /* zeroed: there is none */
    struct ring *ring;
    struct preflist *preflist;
    uint16_t *names; /* owned: index in the ring -> the caller's number */
    uint8_t *firsts; /* owned: by partition, as first_homes_choose gives them */
    struct assignment
        *next; /* owned: the next region by name; last those without a replica and preflist */
};

/* Seats `count` members (any order; copied), of which the caller knows members[i] as names[i].
 * `partitions` and N are those of preflist_new. On error `*out` stays as it was. To be freed with
 * assignment_free. Errors: RD_ENOMEM, RD_ECONF. */
enum rd_err assignment_make(const struct ring_member *members, const uint16_t *names, size_t count,
                            uint32_t partitions, const struct assignment_rule *rule,
                            struct assignment *out);

/* Frees all; zeroed again. */
void assignment_free(struct assignment *assignment);

/* Writes the homes of `partition`, the most preferred first, to `out` (room for PREFLIST_MAX_N) and
 * returns how many. */
size_t assignment_homes(const struct assignment *assignment, uint16_t partition, uint16_t *out);

/* The same, but with the home in front of each region that first_homes.h has chosen. */
size_t assignment_balanced_homes(const struct assignment *assignment, uint16_t partition,
                                 uint16_t *out);

/* Writes up to `max` fallbacks of `partition`, the most preferred first, to `out` and returns how
 * many. */
size_t assignment_fallbacks(const struct assignment *assignment, uint16_t partition, uint16_t *out,
                            size_t max);

#endif
