/* Placement: which members are the homes of each partition, and which are to be, in terms of member indexes.
 *
 * A cluster is born with the homes that preflist.h gives for its first members. From then on places change hands one by one (layout.h), towards what preflist.h
 * gives for the members of now: `wanted`.
 *
 * The homes of a partition have an order, and the first healthy one does most of its work. A joining member gets whichever place becomes free, mostly not the first. So
 * homes stand as they will when all places have moved (first_homes.h), and those that are to give theirs away stand last.
 */
#ifndef RD_REPLICATION_CLUSTER_PLACEMENT_H
#define RD_REPLICATION_CLUSTER_PLACEMENT_H

#include "replication/cluster/layout.h"
#include "replication/cluster/member.h"
#include "replication/cluster/successors.h"
#include "replication/core/node_conf.h"
#include "replication/values/ring/seating.h"

struct placement {
    struct seating first;  /* at birth; both name members by their indexes in the member map */
    struct seating wanted; /* now; zeroed: as at birth */
    uint32_t partitions, n;
    uint16_t *places; /* owned: n for each partition, members; MEMBER_NONE: there is no such home */
    uint16_t *homes;  /* owned: the same in their order, each member once, then MEMBER_NONE */
    uint64_t order_hash; /* of `homes` */
    uint16_t *to_member; /* owned: all who may hold something, by member index */
    size_t count;
    size_t present;      /* the first so many of them can answer: estates (estate.h) come last */
    uint32_t owned;      /* partitions whose homes include the node itself */
    uint32_t *homes_of;  /* owned: by member index, partitions it is a home of; */
    uint32_t *wanted_of; /* the same of those that it is to be a home of */
    uint16_t known;      /* members that these have room for */
    uint64_t version;    /* birth_version of what it was computed from: noted by node */
    bool leaving;        /* some of them are to have no places, */
    bool estates;        /* and estates have some still */
    bool complete;       /* enough is known of all members to say what is wanted */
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

/* Where places belong by the members of now. */
const struct seating *placement_seating(const struct placement *placement);

/* Writes the member indexes of the homes of `partition` to `out` (room for PREFLIST_MAX_N) and
 * returns how many. Each is listed once, the most preferred first. */
size_t placement_homes(const struct placement *placement, uint16_t partition, uint16_t *out);

/* The same by the numbers of their places, and a member is listed once for each place that it holds.
 * It can have several if it was given one that it did not hear of before it asked for another
 * (transfer.h). What only one node may do goes by this order, which no release or join changes. */
size_t placement_holders(const struct placement *placement, uint16_t partition, uint16_t *out);

/* Those who are to be its homes, in the order of preflist.h. */
size_t placement_wanted(const struct placement *placement, uint16_t partition, uint16_t *out);

/* As placement_homes, then the fallbacks, up to `max` in all. */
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
