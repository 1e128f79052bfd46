/* What a context (ormap_context.h) remembers of the elements that were freed when its key expired.
 * Another replica may have prolonged them, so their absence must not count as a removal.
 *
 * 1. Freeing moves the EXPIREs with a span to the *passed* ones. The end of their last span is the
 *    *cutoff*. A copy has no sibling that is stamped by then, and a join drops those that arrive.
 * 2. Of these siblings the context *knows* only those that a DEL has taken. A join removes a
 *    sibling only if the side that lacks it knows it.
 * 3. A concurrent write may replace or prolong a passed EXPIRE. Then the cutoff falls, and leaves a
 *    *step*: a time, and the vector of the siblings up to it that either side of a join has known.
 *    A copy that knows less than another is behind it, and pulls.
 * 4. An EXPIRE that passes replaces the passed ones that it has seen. Their siblings return only in
 *    the join that makes the cutoff fall: later ones could come from a stale copy, and have no
 *    EXPIRE left to go by.
 * No join reads a clock. tests/models/expiry.py checks these rules.
 *
 * Times are those of stamps, in ms. Results are parts of the arguments, or lie in `arena`. The only
 * error is RD_ENOMEM. */
#ifndef RD_REPLICATION_COLLECTION_ORMAP_FREED_H
#define RD_REPLICATION_COLLECTION_ORMAP_FREED_H

#include "replication/collection/ormap_context.h"

/* The `freed` of a context, decoded. All borrowed. */
struct ormap_freed {
    struct resp_slice vector;  /* of the context: it knows all other siblings by this */
    struct resp_slice deleted; /* a vector: all that it covers was removed */
    struct resp_slice passed;  /* encoded EXPIREs */
    struct resp_slice steps;   /* encoded, the earliest first; all are behind the cutoff */
    uint64_t cutoff_ms;        /* 0: there is none */
    uint64_t earlier_ms;       /* the cutoff of the EXPIREs that rule 4 has replaced; or 0 */
};

/* Of a valid context. */
struct ormap_freed ormap_freed_read(const struct ormap_context *context);

/* True if all of a context is well-formed, `freed` too. It may come from anywhere. */
bool ormap_freed_is_valid(const struct ormap_context *context);

/* The time up to which siblings may be absent without having been removed; 0: none is. */
uint64_t ormap_freed_until_ms(const struct ormap_context *context);

/* Rule 1. */
static inline bool ormap_freed_drops(uint64_t cutoff_ms, uint64_t stamp) {
    return cutoff_ms != 0 && hlc_wall_ms(stamp) <= cutoff_ms;
}

/* Rule 2: the vector by which it knows the siblings of that time. */
struct resp_slice ormap_freed_known(const struct ormap_freed *freed, uint64_t ms);

/* The vector by which it knows siblings of any time. */
enum rd_err ormap_freed_least_known(struct arena *arena, const struct ormap_context *context,
                                    struct resp_slice *out);

/* Rule 3: true if `theirs` knows siblings within `mark` that `mine` has freed, and that their join
 * would keep. Also true without memory. */
bool ormap_freed_lacks(const struct ormap_context *mine, const struct ormap_context *theirs,
                       struct resp_slice mark);

/* True if a copy with `mine` has all that one with `theirs` could bring. */
static inline bool ormap_freed_covers(const struct ormap_context *mine,
                                      const struct ormap_context *theirs) {
    return vector_covers(mine->vector, theirs->vector) &&
           (mine->freed.len == 0 || !ormap_freed_lacks(mine, theirs, theirs->vector));
}

/* Joins all of two contexts of the same names. */
enum rd_err ormap_freed_join(struct arena *arena, const struct ormap_context *a,
                             const struct ormap_context *b, struct ormap_context *out);

/* Rules 1 and 4, for the EXPIREs that have passed at `now_ms`. `deleted`: a vector of further
 * siblings that were removed. `newest_ms`: unless 0, all siblings up to then are freed, also behind
 * the cutoff. */
enum rd_err ormap_freed_expire(struct arena *arena, struct ormap_context *context, uint64_t now_ms,
                               struct resp_slice deleted, uint64_t newest_ms);

/* Makes the `freed` of a context whose key was deleted when it had `vector`. */
enum rd_err ormap_freed_after_deletion(struct arena *arena, struct resp_slice vector,
                                       struct resp_slice *out);

#endif
