/* The order of a sorted set as one command sees it: the one that the node keeps, and what the
 * command, and those before it in the same turn, have made of some members. */
#ifndef RD_REPLICATION_VALUES_RANKS_H
#define RD_REPLICATION_VALUES_RANKS_H

#include "replication/values/rank_changes.h"
#include "replication/values/ranking.h"
#include "replication/values/score_order.h"

/* All borrowed until the elements are next changed, or others are asked for their ranks. */
struct ranks {
    struct ranking *ranking;   /* of a set with pages; or NULL, and then: */
    struct score_order *order; /* that of */
    const struct elements *elements;
    struct rank_changes *changes; /* NULL: there are none */
};

/* Fills `*out` for any sorted set. False: the node keeps no order of it; or, with a source, that
 * is not at hand (elements_have_ranks). */
bool ranks_of(const struct elements *elements, struct ranks *out);

/* How many members there are. */
uint32_t ranks_count(const struct ranks *ranks);

/* How many of them come before `member`, which need not be there. */
uint32_t ranks_before(const struct ranks *ranks, const struct zset_member *member);

/* Fills `out` with `count` members from the rank `first` on, which must be there. Their names last
 * as long as those of elements. */
void ranks_copy(const struct ranks *ranks, uint32_t first, uint32_t count, struct zset_member *out);

/* True if a name counts more than once, with scores that may be out of date. Asking the elements
 * for it corrects that in the next ranks. */
bool ranks_is_doubled(const struct ranks *ranks, struct resp_slice name);

#endif
