/* The order of a large sorted set as one command sees it: a ranking (ranking.h), and what the
 * command, and those before it in the same turn, have made of some members. */
#ifndef RD_REPLICATION_VALUES_RANKS_H
#define RD_REPLICATION_VALUES_RANKS_H

#include "replication/values/ranking.h"

/* All borrowed until the elements are next changed, or asked for a name. */
struct ranks {
    struct ranking *ranking;
    const struct zset_member *hidden; /* members of the ranking that do not count; in order */
    const struct zset_member *added;  /* others that do; in order */
    uint32_t hidden_count, added_count;
};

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
