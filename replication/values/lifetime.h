/* When the siblings of a counter (counter.h) expire, and when a whole key does.
 *
 * EXPIRE on a counter adds one sibling of KIND_TTL: `key_expires_ms` is the time (0: PERSIST), its
 * value the vector of the object that the writer saw. A base or a part goes by the newest such
 * sibling whose vector covers its dot. One that no EXPIRE has seen goes by the expiry that its key
 * had when it was written (its `expires_ms`). So an EXPIRE that arrives late takes no new increment
 * with it, and an increment that turns up late does not escape.
 *
 * That inherited expiry may be too early, if the key was prolonged meanwhile. A replica that sees
 * this has the EXPIRE written again (owner/common/duties.h). That keeps its stamp, so it overrules
 * no later one that has not arrived yet.
 *
 * The elements of a collection follow the same rules (collection/ormap.h).
 *
 * Stamps say which EXPIRE is the newest, and are never compared with times of expiry. */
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
};

/* Looks them up. */
struct lifetimes lifetimes_of(const struct object *object);

/* True if the writer of that EXPIRE had seen the dot. */
bool lifetime_covers(const struct sibling *ttl, const struct dot *dot);

/* When `sibling` expires, in wall ms; 0: never. Of a KIND_TTL: the time that it sets. */
uint64_t lifetime_ms(const struct lifetimes *lifetimes, const struct sibling *sibling);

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

/* Makes `*out` (overwritten) the floors that count at `wall_ms`, sorted. Error: RD_ENOMEM, nothing
 * is owned. */
enum rd_err floors_of(const struct object *object, uint64_t wall_ms, struct floors *out);

#endif
