/* Placement: which members are the homes of each partition, and which are to be, in terms of member indexes.
 *
 * A cluster is born with the homes that preflist.h gives for its first members. From then on places change hands one by one (layout.h), towards what preflist.h
 * gives for the members of now: `wanted`.
 *
 * The homes of a partition have an order, and the first healthy one does most of its work. A joining member gets whichever place becomes free, mostly not the first. So
 * homes stand as they will when all places have moved (first_homes.h), and those that are to give theirs away stand last.
 *
 * With regions, the homes in a node's own region are *near*, and the others *far*. Requests count
 * only near ones, except in a strict database. Where a region has no living home, those of the
 * first region that has one are near for it. Without regions all are near.
 */
#ifndef RD_REPLICATION_CLUSTER_PLACEMENT_H
#define RD_REPLICATION_CLUSTER_PLACEMENT_H

#include "replication/cluster/layout.h"
#include "replication/cluster/member.h"
#include "replication/cluster/successors.h"
#include "replication/core/node_conf.h"
#include "replication/values/ring/assignment.h"
#include "replication/values/ring/region.h"

/* A member's region is that of the place that it was given, or has inherited. */
struct member_region {
    uint16_t number; /* the same for all of one region */
    bool is_estate;
    char name[RING_ZONE_BYTES]; /* empty: not known yet */
};

struct placement {
    struct assignment first;  /* at birth; both name members by their indexes in the member map */
    struct assignment wanted; /* now; zeroed: as at birth */
    struct assignment_rule rule; /* of now */
    uint32_t partitions;
    uint32_t n;         /* places of a partition: the width of the layout, */
    uint32_t most_held; /* and how many of them may have a holder: the N in force */
    uint16_t *places; /* owned: n for each partition, members; MEMBER_NONE: there is no such home */
    uint16_t *homes;  /* owned: the same in their order, each member once, then MEMBER_NONE */
    uint64_t order_hash; /* of `homes` */
    uint16_t *to_member; /* owned: all who may hold something, by member index */
    size_t count;
    size_t present;      /* the first so many of them can answer: estates (estate.h) come last */
    uint32_t owned;      /* partitions whose homes include the node itself */
    uint32_t *homes_of;  /* owned: by member index, partitions it is a home of; */
    uint32_t *wanted_of; /* the same of those that it is to be a home of */
    struct member_region *regions; /* owned, by member index; NULL: the cluster has none */
    uint16_t known;                /* members that these have room for */
    uint64_t version;              /* birth_version of what it was computed from: noted by node */
    bool leaving;                  /* some of them are to have no places, */
    bool estates;                  /* and estates have some still */
    bool has_spare; /* with regions: the node itself holds two places of some partition */
    bool complete;  /* enough is known of all members to say what is wanted */
};

/* Frees all; zeroed again. */
void placement_free(struct placement *placement);

/* True if there is one. */
bool placement_is_known(const struct placement *placement);

/* Computes the placement of a cluster born with `founders` (ids, vnodes, zones and groups count),
 * with all that has changed since: who came for whose place, and `layout`.
 * Names members by their indexes in `known`, which has all holders. Replaces `*placement`, which stays as it
 * was on error. Errors: RD_ENOMEM, RD_ECONF, RD_ENOTFOUND. */
enum rd_err placement_compute(struct placement *placement, const struct node_conf *conf,
                              const struct members *founders, const struct successors *successors,
                              const struct layout *layout, const struct members *known);

/* The same where nothing but places has changed, which is quick. Errors: RD_ENOMEM, RD_ENOTFOUND: then it is of no use any more. */
enum rd_err placement_move(struct placement *placement, const struct successors *successors,
                           const struct layout *layout, const struct members *known);

/* The rule by which members are placed when they have the counts of `table`. */
struct assignment_rule placement_rule_of(const struct replica_record *record,
                                         const struct replica_table *table);

/* Where places belong by the members of now. */
const struct assignment *placement_assignment(const struct placement *placement);

/* Writes the member indexes of the homes of `partition` to `out` (room for PREFLIST_MAX_N) and
 * returns how many. Each is listed once, the most preferred first. */
size_t placement_homes(const struct placement *placement, uint16_t partition, uint16_t *out);

/* Those of them that are near for `member`, in the same order. */
size_t placement_near_for(const struct placement *placement, uint16_t partition, uint16_t member,
                          uint16_t *out);

/* Those that are near for this node. */
static inline size_t placement_near(const struct placement *placement, uint16_t partition,
                                    uint16_t *out) {
    return placement->regions == NULL ? placement_homes(placement, partition, out)
                                      : placement_near_for(placement, partition, MEMBER_SELF, out);
}

/* The others. Estates are left out. */
size_t placement_far(const struct placement *placement, uint16_t partition, uint16_t *out);

/* Those that count for a quorum: all in a strict database, else the near ones. */
static inline size_t placement_quorum(const struct placement *placement, uint16_t partition,
                                      bool is_strict, uint16_t *out) {
    return is_strict ? placement_homes(placement, partition, out)
                     : placement_near(placement, partition, out);
}

/* True if two members are in one region, or the cluster has none. */
static inline bool placement_same_region(const struct placement *placement, uint16_t a,
                                         uint16_t b) {
    return placement->regions == NULL || a == b ||
           (a < placement->known && b < placement->known &&
            placement->regions[a].number == placement->regions[b].number);
}

/* True if `member` is in another region than this node. */
static inline bool placement_is_far(const struct placement *placement, uint16_t member) {
    return !placement_same_region(placement, MEMBER_SELF, member);
}

/* As placement_homes by the numbers of their places, and a member is listed once for each place
 * that it holds. It can have several if it was given one that it did not hear of before it asked
 * for another (transfer.h). What only one node may do goes by this order, which no release or join
 * changes. */
size_t placement_holders(const struct placement *placement, uint16_t partition, uint16_t *out);

/* Those who are to be its homes, in the order of preflist.h. */
size_t placement_wanted(const struct placement *placement, uint16_t partition, uint16_t *out);

/* True if the homes of `partition` are those that it is to have. */
bool placement_has_wanted(const struct placement *placement, uint16_t partition);

/* True if that is known to be so of all partitions. O(partitions). */
bool placement_is_settled(const struct placement *placement);

/* As placement_near, then the fallbacks in this node's region, up to `max` in all. */
size_t placement_list(const struct placement *placement, uint16_t partition, uint16_t *out,
                      size_t max);

/* The homes of `partition` are about to be asked for: has memory bring them. */
void placement_expect(const struct placement *placement, uint16_t partition);

/* True if the node itself is a home of `partition`. */
bool placement_is_home(const struct placement *placement, uint16_t partition);

/* The partitions that member `index` is a home of. */
uint32_t placement_homes_of(const struct placement *placement, uint16_t index);

/* Asserts the invariants: the homes of each partition are distinct, and counted. O(partitions). */
void placement_check(const struct placement *placement);

#endif
