/* A Bloom filter of places; see bloom.h. A place sets one bit in each 32 of its bucket. */
#include "store/block/bloom.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "replication/version/bytes.h"

#define PLACES_PER_BUCKET 16
/* A block of a small run spans many older rows. If it is damaged, each wrong yes loses one. */
#define SPARE_BUCKETS 16
#define GOLDEN_RATIO UINT64_C(0x9e3779b97f4a7c15)

struct bloom_probe bloom_probe(uint64_t place) {
    uint8_t bytes[8];
    bytes_put_u64(bytes, place);
    const uint64_t hash = hash_xxh64(bytes, sizeof bytes, 0);
    struct bloom_probe probe = {.place = place, .choice = (uint32_t)(hash >> 32)};
    uint64_t rest = hash * GOLDEN_RATIO >> 24; /* 5 bits choose each of the 8 */
    for (int i = 0; i < BLOOM_WORDS; i++, rest >>= 10) {
        probe.bits.words[i] =
            htole64(UINT64_C(1) << (rest & 31) | UINT64_C(1) << (32 + (rest >> 5 & 31)));
    }
    return probe;
}

static enum rd_err allocate(size_t count, struct bloom *out) {
    struct bloom_bucket *buckets = count > UINT32_MAX ? NULL : calloc(count, sizeof *buckets);
    if (buckets == NULL) {
        return RD_ENOMEM;
    }
    *out = (struct bloom){buckets, (uint32_t)count};
    return RD_OK;
}

enum rd_err bloom_build(const uint64_t *places, size_t count, struct bloom *out) {
    enum rd_err err = allocate(count / PLACES_PER_BUCKET + SPARE_BUCKETS, out);
    for (size_t i = 0; i < count && err == RD_OK; i++) {
        const struct bloom_probe probe = bloom_probe(places[i]);
        struct bloom_bucket *bucket = bloom_bucket(out, &probe);
        for (int n = 0; n < BLOOM_WORDS; n++) {
            bucket->words[n] |= probe.bits.words[n];
        }
    }
    return err;
}

enum rd_err bloom_load(const uint8_t *bytes, size_t len, struct bloom *out) {
    if (len % sizeof *out->buckets != 0) {
        return RD_ECORRUPT;
    }
    if (len == 0) {
        *out = (struct bloom){0};
        return RD_OK;
    }
    enum rd_err err = allocate(len / sizeof *out->buckets, out);
    if (err == RD_OK) {
        memcpy(out->buckets, bytes, len);
    }
    return err;
}

void bloom_free(struct bloom *bloom) {
    free(bloom->buckets);
    *bloom = (struct bloom){0};
}
