/* What a context (ormap_context.h) remembers of the elements that were freed when its key expired.
 * Another replica may have prolonged them, so their absence must not count as a removal.
 *
 * Example. Replicas A and B hold the set {x}, which expires at time 10. Then the network splits.
 *
 *    time   A                                  B
 *      8                                       PERSIST: x no longer expires
 *     12    SADD y: frees x, and leaves {y}
 *     20    the replicas meet, and must both end with {x, y}
 *
 * A's version vector covers x, but A no longer has x. A join normally reads that as "A removed x",
 * and would delete x at B too. So at 12, A records a cutoff of 10: elements written up to then are
 * missing because they expired (rules 1 and 2). At 20 the PERSIST replaces the EXPIRE, the cutoff
 * falls, and A gets x back from B (rule 3). Without the PERSIST the cutoff would stay, and the join
 * would drop B's x. Had A run DEL, x would count as removed, and no PERSIST would bring it back.
 *
 * In the rules, a sibling is one version of an element, and the span of an EXPIRE runs from when
 * the key got its expiry to the deadline (expiry.h).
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
 * 5. Siblings may expire without a span: by an EXPIRE of level 5, or by a deadline that they have
 *    inherited from a deleted key. A write that frees them adds a passed EXPIRE without a span,
 *    which has their last deadline, their newest stamp, and what those of level 5 saw. It drops
 *    nothing that arrives, and they count as removed while it stays. A join in which it is
 *    prolonged *withdraws* it: there its side knows them as in rule 2, and so a step is left.
 * 6. A step must know each sibling of its time that the copy has, or no removal of it would spread.
 *    So where *survivors* may stand among those of rule 5, having outlasted them or arrived since,
 *    no step is left: they return only in that join, as in rule 4.
 * No join reads a clock. tests/models/expiry.py checks rules 1 to 4, check_ormap_freed all.
 *
 * Times are those of stamps, in ms. Results are parts of the arguments, or lie in `arena`. The only
 * error is RD_ENOMEM. */
#ifndef RD_REPLICATION_COLLECTION_ORMAP_ORMAP_FREED_H
#define RD_REPLICATION_COLLECTION_ORMAP_ORMAP_FREED_H

#include "replication/collection/ormap/ormap_context.h"

/* The `freed` of a context, decoded. All borrowed. */
struct ormap_freed {
    struct resp_slice vector;  /* of the context: it knows all other siblings by this */
    struct resp_slice deleted; /* a vector: all that it covers was removed */
    struct resp_slice passed;  /* encoded EXPIREs */
    struct resp_slice steps;   /* encoded, the earliest first; all are behind the cutoff */
    uint64_t cutoff_ms;        /* 0: there is none */
    uint64_t earlier_ms;       /* the cutoff of the EXPIREs that rule 4 has replaced; or 0 */
    bool has_survivors;        /* rule 6 applies */
    uint64_t withdrawn_ms;     /* of one side of a join: the last stamp of rule 5; or 0 */
};

/* What a write finds expired. */
struct ormap_expired {
    uint64_t now_ms;           /* wall time */
    struct resp_slice deleted; /* as in ormap_freed_expire */
    bool frees_spanless;       /* rule 5 applies; otherwise its siblings are removed */
    uint64_t newest_stamp;     /* of those siblings, */
    uint64_t last_ms;          /* and their last deadline; 0: there are none */
    bool has_survivors;        /* not all of the copy has expired */
};

/* Of a valid context. */
struct ormap_freed ormap_freed_read(const struct ormap_context *context);

/* The same for one side of a join, whose result has the EXPIREs `passed`. */
struct ormap_freed ormap_freed_read_side(const struct ormap_context *context,
                                         struct resp_slice passed);

/* The time up to which its passed EXPIREs have freed siblings, by rule 1 or 5; or 0. */
uint64_t ormap_freed_passed_ms(const struct ormap_context *context);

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

/* The same of one sibling. Rule 5 undoes no removal of one that had outlasted the freed ones. */
bool ormap_freed_knows(const struct ormap_freed *freed, const struct dot *dot, uint64_t stamp,
                       uint64_t inherited_ms);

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

/* Notes siblings up to `stamp` whose key has expired at `ms`, unless a span reaches to them. */
void ormap_expired_add(struct ormap_expired *expired, const struct ormap_context *context,
                       uint64_t stamp, uint64_t ms);

/* Rules 1, 4 and 5, for the write with `dot`, which the vector has. EXPIREs of level 5 that have
 * passed go. */
enum rd_err ormap_freed_purge(struct arena *arena, struct ormap_context *context,
                              const struct dot *dot, const struct ormap_expired *expired);

/* Makes the `freed` of a context whose key was deleted when it had `vector`. */
enum rd_err ormap_freed_after_deletion(struct arena *arena, struct resp_slice vector,
                                       struct resp_slice *out);

#endif
