/* When the siblings of a string expire, and when a whole key does. element/expiry.h has the
 * rule.
 *
 * An expiry is a sibling of KIND_TTL. `key_expires_ms` is its deadline (0: PERSIST), and
 * `expires_ms` the beginning of its span. One without a span has, in its value, the vector that its
 * writer saw; one with a span only the dots of strings that it has seen, but would not cover
 * otherwise. Five things are particular to strings:
 * - A SET replaces the expiry with the value. So from level 7 on each value has an *origin*: the
 *   SET that wrote it, or from which APPEND and its like have computed it. An expiry names the
 *   origin of the value that it saw, and neither covers nor prolongs one of another SET.
 * - SET ... EX stores its deadline in the value. That is an expiry too, of the value and of the
 *   parts that are added to it from level 6 on (counter.h). An older and shorter EXPIRE does not
 *   cover the value.
 * - A part has one stamp for all its increments. If it has inherited no deadline, and adds to what
 *   others wrote, it goes with the key however late it is. Otherwise a rate limiter whose side has
 *   missed the EXPIRE would count on for good.
 * - A write of the whole value, such as APPEND, replaces the expiries, and keeps their deadline.
 * - An increment keeps the siblings that have expired last, in case they were prolonged
 *   (counting.h). Its part names their deadline, so that they are over for a slow clock, too.
 *
 * What is written beside an expiry without a span keeps the deadline that it has inherited. That
 * may be too early. A replica that sees this has the EXPIRE written again (owner/common/duties.h),
 * with its old stamp, so that it overrules no later one that has not arrived yet. */
#ifndef RD_REPLICATION_VALUES_LIFETIME_H
#define RD_REPLICATION_VALUES_LIFETIME_H

#include "replication/values/floors.h"
#include "replication/values/object.h"

/* Of more EXPIREs that did not know each other, the oldest are passed over, on all nodes alike. */
#define LIFETIME_MOST 16

/* The EXPIREs of an object, newest first. Borrowed from it until its next change. */
struct lifetimes {
    const struct sibling *ttls[LIFETIME_MOST];
    uint32_t count;
    const struct sibling *base; /* the newest string that is no part; or NULL */
    uint64_t expired_ms;        /* the last deadline that a part names; or 0 */
};

/* True of an expiry with a span. */
static inline bool lifetime_has_span(const struct sibling *sibling) {
    return sibling->kind == KIND_TTL && sibling->expires_ms != 0;
}

/* Looks them up. */
struct lifetimes lifetimes_of(const struct object *object);

/* True if the writer of that EXPIRE has noted that it saw the dot. */
bool lifetime_covers(const struct sibling *ttl, const struct dot *dot);

/* True of an expiry that has not seen the SET of the newest value. */
bool lifetime_is_superseded(const struct lifetimes *lifetimes, const struct sibling *ttl);

/* The origin for what is computed from the object's string at `wall_ms`. */
uint64_t lifetime_origin(const struct object *object, uint64_t wall_ms);

/* When `sibling` expires, in wall ms; 0: never. Of an expiry: its deadline, as prolonged. */
uint64_t lifetime_ms(const struct lifetimes *lifetimes, const struct sibling *sibling);

/* The `key_expires_ms` for the husk of a sibling that has expired: see sibling_freed_ms. */
uint64_t lifetime_freed_ms(const struct lifetimes *lifetimes, const struct sibling *sibling);

/* True if a husk would now live beyond the deadline at which it was freed. */
bool lifetime_has_grown(const struct lifetimes *lifetimes, const struct sibling *husk);

/* True if it has expired at `wall_ms`. A husk has, whatever the clock says. */
bool lifetime_is_over(const struct lifetimes *lifetimes, const struct sibling *sibling,
                      uint64_t wall_ms);

/* The expiry of the whole key, as TTL shows it at `wall_ms` and as a new element takes it
 * over; 0: never. */
uint64_t lifetime_of_key(const struct object *object, uint64_t wall_ms);

/* When the first element expires, if it was written beside a PERSIST or a later EXPIRE, whose time
 * is lifetime_renewed_ms. Else 0. Also 0 where writing that time again would do more than prolong
 * it: something has expired, outlives the key, has an expiry of its own, or is a conflict that a
 * write would settle. */
uint64_t lifetime_early_ms(const struct object *object, uint64_t wall_ms);

/* The expiry that all elements are to get, if lifetime_early_ms is not 0. None need have it yet:
 * each may have been written anew beside the EXPIRE. */
uint64_t lifetime_renewed_ms(const struct object *object);

/* When the last sibling that can be read expires; 0: one never does. 1: nothing is left that says
 * when, as where only EXPIREs are. */
uint64_t lifetime_last_ms(const struct object *object);

/* Makes `*out` (overwritten) the floors that count at `wall_ms`, sorted, but for those of EXPIREs
 * with the deadline `kept_ms`. Error: RD_ENOMEM, nothing is owned. */
enum rd_err floors_of(const struct object *object, uint64_t wall_ms, uint64_t kept_ms,
                      struct floors *out);

#endif
