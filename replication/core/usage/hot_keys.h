/* How often the busiest keys are used, on a node with an LFU policy but without `maxmemory`.
 *
 * Such a node may have more keys than its memory could list, so the number of counters is fixed.
 * The keys that share one compete for it: a use of its holder raises it, as in key_usage.h, and a
 * use of another key lowers it, until that one takes it over. So a key keeps its counter if it is
 * used more than its rivals together. */
#ifndef RD_REPLICATION_CORE_USAGE_HOT_KEYS_H
#define RD_REPLICATION_CORE_USAGE_HOT_KEYS_H

#include <stdint.h>

#include "base/prng.h"
#include "resp/slice.h"

#define HOT_KEYS_COUNTERS 65536 /* 1 MB */

/* Zeroed but for `seed`: it is empty. */
struct hot_keys {
    uint64_t seed;                /* of the hashes */
    struct hot_counter *counters; /* owned; NULL: no key has been used */
};

/* Notes that `key` was read or written at `wall_ms`. Without memory it is not counted. */
void hot_keys_use(struct hot_keys *hot, struct resp_slice key, uint64_t wall_ms, struct prng *prng);

/* The key's frequency at `wall_ms`, on the scale of key_usage.h; 0: it has no counter. */
uint8_t hot_keys_frequency(const struct hot_keys *hot, struct resp_slice key, uint64_t wall_ms);

/* Frees the counters; it is empty afterwards. */
void hot_keys_clear(struct hot_keys *hot);

#endif
