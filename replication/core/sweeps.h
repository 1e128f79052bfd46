/* The keys whose pages have to be swept (values/large.h): they may hold dead elements, or summaries
 * that are in doubt. Kept in memory only, and bounded. The scrub finds those that are forgotten. */
#ifndef RD_REPLICATION_CORE_SWEEPS_H
#define RD_REPLICATION_CORE_SWEEPS_H

#include "base/blob.h"
#include "replication/values/elements.h"

#define SWEEPS_MOST_BYTES ((size_t)8 << 20) /* some 60,000 short keys */

struct listed_sweep;

struct sweep {
    struct blob *key; /* a reference */
    uint8_t kind;     /* of the pages */
};

/* Zeroed: there is none. */
struct sweeps {
    struct listed_sweep *listed; /* owned: a hash table, in the order of arrival */
    size_t bytes;
    uint64_t not_before_us; /* monotonic: until then pages may still arrive from a backup */
};

/* True until `not_before_us`. */
static inline bool sweeps_await_parts(const struct sweeps *sweeps, uint64_t now_us) {
    return now_us < sweeps->not_before_us;
}

/* Adds a key (copied) at the end, unless it is there already or there is no room. */
void sweeps_add(struct sweeps *sweeps, struct resp_slice key, enum kind kind);

/* Takes the first one out; its key is the caller's. False: there is none. */
bool sweeps_take(struct sweeps *sweeps, struct sweep *out);

/* Forgets all. */
void sweeps_free(struct sweeps *sweeps);

#endif
