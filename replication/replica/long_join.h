/* The join of a long delta, as a background job (tree_job.h). For replica_join.c. */
#ifndef RD_REPLICATION_REPLICA_LONG_JOIN_H
#define RD_REPLICATION_REPLICA_LONG_JOIN_H

#include "replication/replica/tree_job.h"

struct long_join;

/* What is joined, with GAP_STOPS. Both borrowed. */
struct join_operands {
    const struct object *base, *sent;
};

/* True if it would take too long for a step. */
bool long_join_is_due(const struct replica *replica, const struct object *sent);

/* Starts one, which ends with replica_on_joined. Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err long_join_start(struct replica *replica, struct replica_entry *entry,
                            const struct join_operands *operands, struct long_join **out);

/* True once its result can be taken. */
bool long_join_has_ended(const struct long_join *join);

/* Of one that has ended: makes `*out` (overwritten) its result. Errors: RD_ENOTFOUND: it has joined
 * something else; RD_EAGAIN: it is to be done again; those of object_join. */
enum rd_err long_join_take(const struct long_join *join, const struct join_operands *operands,
                           struct replica_joined *out);

/* NULL is ignored. */
void long_join_abandon(struct long_join *join);

#endif
