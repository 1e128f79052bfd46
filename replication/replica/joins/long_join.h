/* The join of a long delta, as a background job (tree_job.h). For replica_join.c. */
#ifndef RD_REPLICATION_REPLICA_JOINS_LONG_JOIN_H
#define RD_REPLICATION_REPLICA_JOINS_LONG_JOIN_H

#include "replication/replica/joins/tree_job.h"

struct long_join;

/* What is joined. Both objects are borrowed. */
struct join_operands {
    const struct object *base, *sent;
    enum gap_policy policy;
};

/* True if the length of a delta shows that its join would take too long for a step. */
bool long_join_is_due(const struct replica *replica, const struct object *delta);

/* Starts one, which ends with replica_on_joined. Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err long_join_start(struct replica *replica, struct replica_entry *entry,
                            const struct join_operands *operands, struct long_join **out);

/* True once its result can be taken. */
bool long_join_has_ended(const struct long_join *join);

/* True until it has been taken, or given up. */
bool long_join_is_awaited(const struct long_join *join);

/* Notes that nobody waits for it any more. It goes on, and can still be taken. */
void long_join_give_up(struct long_join *join);

/* True if it is the join of that object. */
bool long_join_is_of(const struct long_join *join, const struct object *sent);

/* Of one that has ended, and is of what is sent: makes `*out` (overwritten) its result, as often as
 * it is asked. Errors: RD_EAGAIN: it is to be done again; those of object_join. */
enum rd_err long_join_take(struct long_join *join, const struct join_operands *operands,
                           struct replica_joined *out);

/* NULL is ignored. */
void long_join_abandon(struct long_join *join);

#endif
