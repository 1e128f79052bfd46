/* A table of counters, indexed by the hashes of keys. See hot_keys.h. */
#include "replication/core/usage/hot_keys.h"

#include <stdlib.h>

#include "base/hash.h"
#include "replication/core/usage/key_usage.h"

struct hot_counter {
    uint64_t used_ms;  /* when its holder was last used */
    uint32_t tag;      /* of the holder: the upper half of its hash */
    uint8_t frequency; /* as of `used_ms` */
};

static uint8_t frequency_at(const struct hot_counter *counter, uint64_t wall_ms) {
    const struct key_record record = {.used_ms = counter->used_ms, .frequency = counter->frequency};
    return key_record_frequency(&record, wall_ms);
}

static struct hot_counter *find_counter(const struct hot_keys *hot, struct resp_slice key,
                                        uint32_t *tag) {
    const uint64_t hash = hash_xxh64(key.data, key.len, hot->seed);
    *tag = (uint32_t)(hash >> 32);
    return &hot->counters[hash % HOT_KEYS_COUNTERS];
}

void hot_keys_use(struct hot_keys *hot, struct resp_slice key, uint64_t wall_ms,
                  struct prng *prng) {
    if (hot->counters == NULL) {
        hot->counters = calloc(HOT_KEYS_COUNTERS, sizeof *hot->counters);
    }
    if (hot->counters == NULL) {
        return;
    }
    uint32_t tag;
    struct hot_counter *counter = find_counter(hot, key, &tag);
    const uint8_t frequency = frequency_at(counter, wall_ms);
    if (counter->tag == tag) {
        counter->frequency =
            frequency + (frequency < UINT8_MAX && key_frequency_moves(frequency, prng));
        counter->used_ms = wall_ms;
    } else if (frequency <= KEY_USAGE_FIRST_FREQUENCY) {
        *counter = (struct hot_counter){wall_ms, tag, KEY_USAGE_FIRST_FREQUENCY};
    } else {
        counter->frequency -= key_frequency_moves(frequency, prng);
    }
}

uint8_t hot_keys_frequency(const struct hot_keys *hot, struct resp_slice key, uint64_t wall_ms) {
    uint32_t tag = 0;
    const struct hot_counter *counter = hot->counters != NULL ? find_counter(hot, key, &tag) : NULL;
    return counter != NULL && counter->tag == tag ? frequency_at(counter, wall_ms) : 0;
}

void hot_keys_clear(struct hot_keys *hot) {
    free(hot->counters);
    hot->counters = NULL;
}
