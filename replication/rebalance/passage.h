/* Plans the next move of a partition's replicas, from where they are to where the ring wants them.
 *
 * A partition has N *places*, one for each home replica. A place is held by a living member, or by
 * the *estate* of a removed one (estate.h), or it is free. A *passage* moves one place from a giver
 * to a taker. The *heir* is the living holder of the lowest place. A cluster without regions counts
 * as one region.
 *
 * 1. The plan depends only on the placement. Nodes that know the same find the same, in any
 *    release.
 * 2. Only one node decides on a place, so no vote is needed: a living holder on its own, and the
 *    heir on those that are free or an estate's. If there is no heir, the first wanted member takes
 *    one place, and so becomes the heir.
 * 3. Within a region, the first holder that is not wanted gives to the first wanted member without
 *    a place, the second to the second, and so on. The remaining wanted members get free places.
 * 4. A place that nobody is to get ends: it becomes free. A living holder first gives its data to a
 *    home replica that stays, and waits until all wanted members of its region have a place.
 * 5. No place goes from a living holder to another region. A holder has the writes that its own
 *    region's quorums have counted on, and the other region's quorums have counted on others. So
 *    the place ends in one region, and the other one gets a free place.
 * 6. For the same reason a new home replica copies its data from its own region, if that has a home
 *    replica. A free place from an heir elsewhere therefore goes through that replica.
 *
 * An example of rule 6: the heir A is in eu, B is the only home replica in us, and C joins in us.
 * A gives a free place to B, which then holds two. B gives the spare one to C by rule 3, so C
 * copies from B. If C has left by then, B ends its spare place by rule 4.
 *
 * passage_check asserts rules 2 to 6. */
#ifndef RD_REPLICATION_REBALANCE_PASSAGE_H
#define RD_REPLICATION_REBALANCE_PASSAGE_H

#include "replication/cluster/placement.h"

/* A place that a taker is to get. All are member indexes. */
struct passage {
    uint16_t giver;  /* decides, and sends the data */
    uint16_t holder; /* the giver or an estate; MEMBER_NONE: the place is free */
    bool ends;       /* the taker gets only the data, and the place becomes free (rule 4) */
    bool adds_home;  /* with regions: the giver stays, and its region gets one more home replica */
};

/* What `taker` is to get of a partition; false: nothing. */
bool passage_find(const struct placement *placement, const struct members *members,
                  uint16_t partition, uint16_t taker, struct passage *out);

/* Asserts that the passage to `taker`, if there is one, keeps the rules. For tests. */
void passage_check(const struct placement *placement, const struct members *members,
                   uint16_t partition, uint16_t taker);

/* The number of the first place that `holder` has; for MEMBER_NONE, of the first free one. */
uint32_t passage_place_of(const struct placement *placement, uint16_t partition, uint16_t holder);

/* How many places `member` holds in the partition. */
size_t passage_count_places(const struct placement *placement, uint16_t partition, uint16_t member);

/* A change of a place that one node makes alone, without a taker. */
enum lone_change {
    LONE_NONE,
    LONE_ESTATE_ENDS, /* this node is the heir, and nobody is to get the estate's place */
    LONE_SPARE_ENDS,  /* this node has two, and no member of its region needs one */
    LONE_BEGINS       /* there is no heir, and this node is the first wanted member (rule 2) */
};

/* What this node may do to a place of the partition; unless that is LONE_NONE, to `*place`. */
enum lone_change passage_find_lone(const struct placement *placement, const struct members *members,
                                   uint16_t partition, uint32_t *place);

#endif
