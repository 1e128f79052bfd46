/* The counters in old rows (old_row.h), as increments (ormap_sibling.h). Private.
 *
 * Each actor that has incremented an element has one sibling, its *part*, with the sum of all its
 * increments. A *floor* says how much of a part has been removed. */
#ifndef RD_COMPAT_OLD_COUNTER_H
#define RD_COMPAT_OLD_COUNTER_H

#include "compat/old_row.h"
#include "replication/collection/ormap/ormap_sibling.h"

/* `key_expires_ms` of a sibling of OLD_KIND_TTL that is no EXPIRE, and has nothing but floors. */
#define OLD_FLOORS_MS 1

struct old_floor {
    uint64_t part;   /* its id */
    uint64_t writes; /* how often it had been written, */
    struct amount sum;
};

/* By part, and of one part the latest first. Zeroed: there are none. */
struct old_floors {
    struct old_floor *items; /* in an arena */
    size_t count;
};

/* Splits the value of a sibling of OLD_KIND_TTL. False: it is malformed. */
bool old_ttl_split(struct resp_slice value, struct resp_slice *saw, struct resp_slice *floors);

/* Makes `*out` the floors that removals have left in the row. Errors: RD_EPROTO, RD_ENOMEM. */
enum rd_err old_floors_read(struct arena *arena, const struct old_row *row, struct old_floors *out);

/* Translates the parts among the `count` siblings of one name. `siblings` has all fields of `old`,
 * and no increments yet. Values are borrowed from the row, or lie in `arena`. Errors: as above. */
enum rd_err old_parts_translate(struct arena *arena, const struct old_floors *floors,
                                const struct old_sibling *const *old, size_t count,
                                struct ormap_sibling *siblings);

#endif
