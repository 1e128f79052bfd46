/* Chooses the keys to evict for one limit, by its policy.
 *
 * As in Redis the order is approximate. A sample of the keys is drawn and sorted, and its worst
 * sixteenth goes. Replicas of the same keys draw different samples, so they share the work. A key
 * that has expired goes before all others. */
#ifndef RD_REPLICATION_EVICTION_VICTIMS_H
#define RD_REPLICATION_EVICTION_VICTIMS_H

#include "base/blob.h"
#include "replication/core/usage/key_usage.h"

#define VICTIMS_SAMPLED 512
#define VICTIMS_KEPT (VICTIMS_SAMPLED / 16)

/* Those of the last sample that have not been taken yet, the worst last. Zeroed: there are none. */
struct victims {
    struct {
        struct blob *key; /* a reference */
        uint64_t used_ms; /* it is passed over if it has been used since */
    } items[VICTIMS_KEPT];
    size_t count;
};

/* Forgets them. */
void victims_clear(struct victims *victims);

/* How many keys may be evicted for `limit`. */
uint64_t victims_possible(const struct key_usage *usage, const struct size_limit *limit);

/* Returns the record of the next key to evict for it. NULL: there is none, or no memory. */
struct key_record *victims_take(struct victims *victims, const struct key_usage *usage,
                                const struct size_limit *limit, uint64_t wall_ms,
                                struct prng *prng);

#endif
