/* What a Bloom filter is created with (bloom_filter.h). */
#ifndef RD_EXEC_TYPES_BLOOM_BLOOM_SETTINGS_H
#define RD_EXEC_TYPES_BLOOM_BLOOM_SETTINGS_H

#include <stdint.h>

/* The limits of RedisBloom. */
#define BLOOM_MOST_CAPACITY (INT64_C(1) << 30)
#define BLOOM_MOST_EXPANSION 32768
#define BLOOM_HIGHEST_ERROR_RATE 0.25 /* a higher one counts as this */

struct bloom_settings {
    uint64_t capacity;  /* of the first layer */
    uint64_t expansion; /* each next one has so many times that; 0: there is no next */
    double error_rate;  /* of all layers together */
};

#endif
