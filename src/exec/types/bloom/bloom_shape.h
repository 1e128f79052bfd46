/* How large a layer of a Bloom filter has to be (bloom_filter.h). */
#ifndef RD_EXEC_TYPES_BLOOM_BLOOM_SHAPE_H
#define RD_EXEC_TYPES_BLOOM_BLOOM_SHAPE_H

#include <stdint.h>

#define BLOOM_MOST_CHUNKS (UINT64_C(1) << 30)
#define BLOOM_MOST_PROBES 24
#define BLOOM_MOST_PARTS 48 /* enough for the least error rate that a double holds */

/* An item has `parts` chunks, and `probes` bits in each. */
struct bloom_shape {
    uint64_t chunks, parts, probes;
};

/* Finds a shape that has at most `error_rate` false positives with `capacity` items. False: there
 * is none within the limits. */
bool bloom_shape_find(double capacity, double error_rate, struct bloom_shape *out);

#endif
