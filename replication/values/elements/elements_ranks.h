/* The members of a sorted set (elements.h) by score, and then by name.
 *
 * Their order is the collection's tree of scores with what commands have changed. A set that has
 * no such tree is sorted when it is first asked for. Errors are kept for elements_error; results
 * then mean nothing, but stay within the set. */
#ifndef RD_REPLICATION_VALUES_ELEMENTS_ELEMENTS_RANKS_H
#define RD_REPLICATION_VALUES_ELEMENTS_ELEMENTS_RANKS_H

#include "replication/values/elements/elements.h"
#include "replication/values/elements/zset_member.h"

/* How many members come before `member`, which need not be there. */
uint32_t elements_rank(const struct elements *elements, const struct zset_member *member);

/* Fills `out` with the `count` members from the rank `first` on, which must be there. Their names
 * last until elements_free. */
void elements_copy_ranks(const struct elements *elements, uint32_t first, uint32_t count,
                         struct zset_member *out);

/* Removes such members. */
void elements_remove_ranks(struct elements *elements, uint32_t first, uint32_t count);

#endif
