/* Which place goes from whom to whom next, so that a partition gets the homes that it is to have.
 *
 * A function of the placement: all nodes that know the same, of any release, find the same. A
 * living holder gives its own place. The heir (estate.h) decides on all others, free ones and those
 * of estates, so each place has one history.
 *
 * With regions no place goes from one living member to another region, where it would stand for
 * other writes. It ends in its own, and a free one is made in the other. And whoever is to count
 * for a region's quorums must be filled from that region. So the heir gives a free place to the
 * region's first home, which then has two, and gives one on. Only a region's first home is filled
 * from afar.
 */
#ifndef RD_REPLICATION_REBALANCE_PASSAGE_H
#define RD_REPLICATION_REBALANCE_PASSAGE_H

#include "replication/cluster/placement.h"

/* A place that a taker is to get. All are member indexes. */
struct passage {
    uint16_t giver;
    uint16_t
        holder;     /* the giver, or an estate of which that is the heir; MEMBER_NONE: it is free */
    bool ends;      /* the taker is a home already: there is one less */
    bool adds_home; /* with regions: the giver stays, and its region gets one more */
};

/* What `taker` is to get of a partition; false: nothing. */
bool passage_find(const struct placement *placement, const struct members *members,
                  uint16_t partition, uint16_t taker, struct passage *out);

/* The number of the first place that `holder` has; for MEMBER_NONE, of the first free one. */
uint32_t passage_place_of(const struct placement *placement, uint16_t partition, uint16_t holder);

/* How many places `member` holds in the partition. */
size_t passage_count_places(const struct placement *placement, uint16_t partition, uint16_t member);

/* A place for which no taker is needed. */
enum lone_change {
    LONE_NONE,
    LONE_ESTATE_ENDS, /* this node is the heir, and nobody is to get the estate's place */
    LONE_SPARE_ENDS,  /* it has two, and nobody in its region needs one */
    LONE_BEGINS       /* there are only estates, and it is the first who is to be a home */
};

/* What this node may do to a place of the partition; unless that is LONE_NONE, to `*place`. */
enum lone_change passage_find_lone(const struct placement *placement, const struct members *members,
                                   uint16_t partition, uint32_t *place);

#endif
