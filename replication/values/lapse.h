/* A bundle (bundle.h) whose elements expire one by one, as the fields of a hash do after HEXPIRE.
 *
 * An element that has expired, or *lapsed*, stays in the bundle until the next write. Readers hide
 * it, and that write removes it by name, so neither takes the others apart. But to find it they go
 * once over the times of all elements, which a node keeps at hand (lapse_times.h). */
#ifndef RD_REPLICATION_VALUES_LAPSE_H
#define RD_REPLICATION_VALUES_LAPSE_H

#include "base/buf.h"
#include "replication/values/bundle.h"
#include "replication/values/row_elements.h"
#include "replication/values/lifetime.h"

/* When the first and the last of some elements expire; 0: never. Zeroed: there are none yet. */
struct lapse_span {
    uint64_t first_ms, last_ms;
    bool any;
};

/* Makes the span include an element that expires at `ms`. */
static inline void lapse_span_widen(struct lapse_span *span, uint64_t ms) {
    span->first_ms = lifetime_earlier(span->first_ms, ms);
    if (!span->any || (span->last_ms != 0 && (ms == 0 || ms > span->last_ms)))
        span->last_ms = ms;
    span->any = true;
}

/* A bundle with the vector of its object, and the EXPIREs that its elements go by. All borrowed. */
struct lapse_source {
    const struct bundle *bundle;
    const struct version *version;
    const struct lifetimes *ttls;
    const struct blob *times; /* those of the bundle, if it has these EXPIREs itself; or NULL */
};

/* Widens `span` by the elements first..end-1. Stops early once it equals `widest`, unless that is
 * NULL. */
void lapse_span_cover(struct lapse_span *span, const struct lapse_source *source, uint32_t first,
                      uint32_t end, const struct lapse_span *widest);

/* True if no element that has expired at `wall_ms` would outlast the change. */
static inline bool lapse_leaves_none(const struct bundle *bundle,
                                     const struct row_change *change, uint64_t wall_ms) {
    return bundle_is_alive(bundle, wall_ms) || change->names_lapsed;
}

/* Makes `*out` a new array of uint64_t: when each element of the base of the object's bundle
 * expires; UINT64_MAX: never. Behind these stands the expiry that the key had when they were
 * written; UINT64_MAX: not the same for all. Error: RD_ENOMEM. */
enum rd_err lapse_list_times(const struct object *object, struct blob **out);

/* The length of that array. */
static inline size_t lapse_list_bytes(const struct bundle *bundle) {
    return ((size_t)bundle->base_count + 1) * sizeof(uint64_t);
}

/* The place of an element that expires last, in the bundle of `object`. */
uint32_t lapse_survivor(const struct object *object);

/* The latest expiry of an element of any collection that has passed at `wall_ms`; 0: none has. */
uint64_t lapse_latest_ms(const struct object *object, uint64_t wall_ms);

/* Makes `*names` (overwritten, to be freed) the sorted names that have expired at `wall_ms` in the
 * bundle of `object`, as an array of resp_slice, which borrow from it.
 *
 * False, with `*names` empty: each sibling has to be looked at instead. That is so where many have
 * expired, where an EXPIRE of the key has, or only some siblings of a name; and without memory. */
bool lapse_names(const struct object *object, uint64_t wall_ms, struct buf *names);

#endif
