/* A histogram of times: eight buckets for each doubling, so that a percentile is known to an
 * eighth, in the memory of a small table. */
#ifndef RD_SERVER_TELEMETRY_HISTOGRAM_H
#define RD_SERVER_TELEMETRY_HISTOGRAM_H

#include <stdint.h>

#define HISTOGRAM_OCTAVES 32 /* the last one takes all that is longer: above an hour */
#define HISTOGRAM_BUCKETS (8 * (HISTOGRAM_OCTAVES - 2))

/* A zeroed struct is empty. */
struct histogram {
    uint64_t count;
    uint64_t buckets[HISTOGRAM_BUCKETS];
};

/* Counts one time. */
void histogram_add(struct histogram *histogram, uint64_t us);

/* The time that a share of all, 0..1, did not exceed, as the middle of its bucket; 0 if there is
 * none. */
double histogram_percentile(const struct histogram *histogram, double share);

/* How many took less than 2^octave microseconds; octave 0: less than one. */
uint64_t histogram_below(const struct histogram *histogram, unsigned octave);

#endif
