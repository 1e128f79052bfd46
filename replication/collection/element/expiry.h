/* The rule of expiry, for strings (values/lifetime.h) and collections (ormap_context.h) alike.
 *
 * EXPIRE and PERSIST write no value. They write an *expiry*, which replaces those that they see.
 * It has a deadline, and a *span*: the time during which the key lives by it.
 * 1. It covers each sibling that is alive at some time in its span, whichever replica wrote that.
 *    So it takes nothing that was written after the deadline, and revives nothing. But a SET
 *    begins a new string, which only the expiries cover that have seen it.
 * 2. A sibling goes by the earliest expiry that covers it. Without one it goes by the deadline that
 *    its writer knew, which it has *inherited*.
 * 3. An expiry is prolonged by each concurrent one whose span begins by its deadline.
 * 4. Freeing what has expired removes nothing: it returns if another replica has prolonged it.
 *    ormap_freed.h says how for collections, and values/lifetime.h for strings.
 * None of this reads a clock. tests/models/expiry.py and string_expiry.py check it.
 *
 * An expiry without a span covers just the dots that its writer had seen, and of several the newest
 * counts. Those are written below level 6, and where no write is concurrent: in strict databases,
 * and on a single node.
 *
 * Times are wall times in ms, where 0 is never. */
#ifndef RD_REPLICATION_COLLECTION_ELEMENT_EXPIRY_H
#define RD_REPLICATION_COLLECTION_ELEMENT_EXPIRY_H

#include <stdint.h>

#include "replication/version/hlc.h"

/* Commands are stamped early, so that a concurrent SET is newer (replica/new_object.c). Elements
 * always have this *lag*, so their stamps tell when they were written, whatever the writer's
 * timeouts were. A string with another lag notes it. It is the default of request-timeout. */
#define EXPIRY_LAG_MS 500

/* Zeroed: there is none. */
struct expiry_span {
    uint64_t since_ms; /* when it was set, or the first of those that it has replaced in time */
    uint64_t until_ms; /* the time of the last stamp that it covers */
};

/* The earlier of two times. */
static inline uint64_t lifetime_earlier(uint64_t a, uint64_t b) {
    return a == 0 || (b != 0 && b < a) ? b : a;
}

/* True if what expires at `expires_ms` has at `wall_ms`. As in Redis it is there until its last
 * millisecond is over. */
static inline bool expiry_passed(uint64_t expires_ms, uint64_t wall_ms) {
    return expires_ms != 0 && expires_ms < wall_ms;
}

/* The span of an expiry that is written with `stamp`. Stamps can be ahead of the time, so it
 * reaches to its own at least: that is behind all that its writer has seen. */
static inline struct expiry_span expiry_span_of(uint64_t since_ms, uint64_t until_ms,
                                                uint64_t stamp) {
    const uint64_t own_ms = hlc_wall_ms(stamp);
    return (struct expiry_span){since_ms, expiry_passed(until_ms, own_ms) ? own_ms : until_ms};
}

/* The time of the last stamp before a deadline, of commands with that lag. */
static inline uint64_t expiry_until_ms(uint64_t expires_ms, uint64_t lag_ms) {
    return expires_ms > lag_ms ? expires_ms - lag_ms : expires_ms != 0;
}

/* Rule 1, for a sibling with that stamp which would expire at `inherited_ms`. */
static inline bool expiry_covers(struct expiry_span span, uint64_t stamp, uint64_t inherited_ms) {
    return span.since_ms != 0 && !expiry_passed(inherited_ms, span.since_ms) &&
           !expiry_passed(span.until_ms, hlc_wall_ms(stamp));
}

/* Rule 3: true if an expiry at `expires_ms`, whose span begins at `since_ms`, prolongs one at
 * `deadline_ms`. */
static inline bool expiry_prolongs(uint64_t since_ms, uint64_t expires_ms, uint64_t deadline_ms) {
    return since_ms != 0 && deadline_ms != 0 && since_ms <= deadline_ms &&
           (expires_ms == 0 || expires_ms > deadline_ms);
}

#endif
