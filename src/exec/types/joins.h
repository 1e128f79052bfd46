/* What unions, intersections and differences share, of sets and of sorted sets: a limit on their
 * work, during which the node serves nobody else. Their sources are op->places from `first` on.
 *
 * `how` is 'u' for a union, 'i' for an intersection and 'd' for a difference. */
#ifndef RD_EXEC_TYPES_JOINS_H
#define RD_EXEC_TYPES_JOINS_H

#include "exec/types/value.h"
#include "replication/values/elements/elements.h"

/* A join with a LIMIT below this may stop early, and reads only what it comes to. */
#define JOIN_SMALL_LIMIT 8192

/* The place of the source that a join goes through first: of an intersection the smallest. */
size_t join_first_visited(const struct value_op *op, size_t first, char how);

/* Takes all that the join may cost from op->work_left. If it `may_stop` early, it pays member by
 * member instead; otherwise it has the sources read. False: an error is written, or is op->err. */
bool join_pay(struct value_op *op, size_t first, char how, bool may_stop);

/* The same before a member is looked for in so many sources. `is_paid`: join_pay has covered that,
 * so only a long member costs more. */
bool join_pay_member(struct value_op *op, size_t sources, struct resp_slice member, bool is_paid);

/* The sources of a difference but for the first. The small ones are merged, so that a member is not
 * looked for in each of them. */
struct difference {
    struct elements merged;        /* their names, borrowed from the sources */
    const struct elements **apart; /* owned array: the others */
    size_t apart_count;
};

/* Fills `*out`, which is to be freed in any case. False: an error is written, or is op->err. */
bool difference_open(struct value_op *op, size_t first, struct difference *out);

/* True if none of them has the member. */
bool difference_keeps(const struct difference *difference, struct resp_slice member);

/* Frees what it owns. A zeroed one has nothing. */
void difference_free(struct difference *difference);

#endif
