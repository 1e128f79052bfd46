/* The size of a blocked Bloom filter (Putze, Sanders and Singler 2007). See bloom_shape.h.
 *
 * Some chunks get more items than others, so the classic formula promises too much. The error rate
 * is that formula's for each number of items in a chunk, weighted by a Poisson distribution. */
#include "exec/types/bloom/bloom_shape.h"

#include <float.h>

#include "replication/collection/element/kind.h"

#define CHUNK_BITS (8 * BLOOM_CHUNK_BYTES)

/* The formula takes the mean number of set bits for granted, which flatters it a little. */
#define MARGIN 0.85

#define MOST_LOAD 512.0 /* items in a chunk; e to the power of this fits into a double */
#define BISECTIONS 12

static double power(double base, uint64_t exponent) {
    double result = 1;
    for (; exponent > 0; exponent /= 2) {
        result *= exponent % 2 != 0 ? base : 1;
        base *= base;
    }
    return result;
}

/* `load`: how many items a chunk has on average. */
static double error_rate_at(double load, const struct bloom_shape *shape) {
    const double spared_by_one = power(1 - 1.0 / CHUNK_BITS, shape->probes);
    double weight = 1;
    double weights = 1;
    double spared = 1;
    double sum = 0;
    for (unsigned items = 1; items < load * 1.5 + 60; items++) {
        weight *= load / items;
        spared *= spared_by_one;
        weights += weight;
        sum += weight * power(1 - spared, shape->probes);
    }
    return power(sum / weights, shape->parts);
}

bool bloom_shape_find(double capacity, double error_rate, struct bloom_shape *out) {
    uint64_t bits = 1; /* of a classic filter */
    if (error_rate < DBL_MIN)
        return false;
    while (power(0.5, bits) > error_rate)
        bits++;
    struct bloom_shape shape = {.parts = (bits + BLOOM_MOST_PROBES - 1) / BLOOM_MOST_PROBES};
    shape.probes = (bits + shape.parts - 1) / shape.parts;
    shape.probes -= shape.probes / 8; /* crowded chunks do better with fewer */
    double low = 1;
    double high = MOST_LOAD / (double)(shape.probes > 3 ? shape.probes / 2 : 1);
    for (int i = 0; i < BISECTIONS; i++) {
        const double middle = (low + high) / 2;
        if (error_rate_at(middle, &shape) <= error_rate * MARGIN)
            low = middle;
        else
            high = middle;
    }
    const double chunks = capacity * (double)shape.parts / low + 1;
    if (chunks > (double)BLOOM_MOST_CHUNKS)
        return false;
    shape.chunks = (uint64_t)chunks;
    *out = shape;
    return true;
}
