/* A Bloom filter of places (row_place), in which a question reads one cache line.
 *
 * It has 2 bytes for each place, and wrongly says yes to about 1 in 800 others. Its bytes are
 * stored as they are, so the way in which a place chooses its bits is part of the format. */
#ifndef RD_STORE_BLOCK_BLOOM_H
#define RD_STORE_BLOCK_BLOOM_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

#define BLOOM_WORDS 4

struct bloom_bucket {
    uint64_t words[BLOOM_WORDS]; /* little-endian */
};

/* A zeroed one says yes to every place. */
struct bloom {
    struct bloom_bucket *buckets; /* owned */
    uint32_t count;
};

/* A place, hashed once for any number of filters. */
struct bloom_probe {
    uint64_t place;
    uint32_t choice; /* of the bucket */
    struct bloom_bucket bits;
};

/* The probe for `place`. */
struct bloom_probe bloom_probe(uint64_t place);

/* Makes the filter of `count` places. Error: RD_ENOMEM. */
enum rd_err bloom_build(const uint64_t *places, size_t count, struct bloom *out);

/* Copies a filter that was stored. Errors: RD_ECORRUPT (no filter has `len` bytes), RD_ENOMEM. */
enum rd_err bloom_load(const uint8_t *bytes, size_t len, struct bloom *out);

/* Frees and zeroes it. */
void bloom_free(struct bloom *bloom);

/* The length of `buckets`. */
static inline size_t bloom_bytes(const struct bloom *bloom) {
    return bloom->count * sizeof *bloom->buckets;
}

/* The bucket of a place, in a filter that is not zeroed. */
static inline struct bloom_bucket *bloom_bucket(const struct bloom *bloom,
                                                const struct bloom_probe *probe) {
    return &bloom->buckets[(uint64_t)probe->choice * bloom->count >> 32];
}

/* False: the filter was not built with this place. */
static inline bool bloom_may_have(const struct bloom *bloom, const struct bloom_probe *probe) {
    if (bloom->count == 0) {
        return true;
    }
    const struct bloom_bucket *bucket = bloom_bucket(bloom, probe);
    uint64_t missing = 0;
    for (int i = 0; i < BLOOM_WORDS; i++) {
        missing |= probe->bits.words[i] & ~bucket->words[i];
    }
    return missing == 0;
}

#endif
