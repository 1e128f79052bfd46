/* A histogram of times. Times below 8 have buckets of their own; from there on a bucket is named by
 * the four highest bits of its times. */
#include "server/telemetry/histogram.h"

#include <stddef.h>

#define STEPS 8 /* buckets of an octave */

static size_t bucket_of(uint64_t us) {
    if (us < STEPS) {
        return us;
    }
    unsigned shift = 60u - (unsigned)__builtin_clzll(us); /* leaves four bits, the highest set */
    size_t bucket = STEPS * shift + (us >> shift);
    return bucket < HISTOGRAM_BUCKETS ? bucket : HISTOGRAM_BUCKETS - 1;
}

/* The least time of a bucket, and how many times it has. */
static uint64_t first_of(size_t bucket, uint64_t *width) {
    if (bucket < STEPS) {
        *width = 1;
        return bucket;
    }
    size_t shift = bucket / STEPS - 1;
    *width = (uint64_t)1 << shift;
    return (uint64_t)(STEPS + bucket % STEPS) << shift;
}

void histogram_add(struct histogram *histogram, uint64_t us) {
    histogram->count++;
    histogram->buckets[bucket_of(us)]++;
}

double histogram_percentile(const struct histogram *histogram, double share) {
    uint64_t width, sum = 0;
    if (histogram->count == 0) {
        return 0;
    }
    for (size_t i = 0; i < HISTOGRAM_BUCKETS; i++) {
        sum += histogram->buckets[i];
        if ((double)sum >= share * (double)histogram->count && sum > 0) {
            uint64_t first = first_of(i, &width);
            return (double)first + (double)(width - 1) / 2;
        }
    }
    return 0;
}

uint64_t histogram_below(const struct histogram *histogram, unsigned octave) {
    uint64_t sum = 0, width;
    for (size_t i = 0; i < HISTOGRAM_BUCKETS && first_of(i, &width) < (uint64_t)1 << octave; i++) {
        sum += histogram->buckets[i];
    }
    return sum;
}
