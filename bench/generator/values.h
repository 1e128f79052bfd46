/* The values that bench/load writes. They differ from each other, so that a server which compresses
 * or compares them gains no more than it would with real data. */
#ifndef RD_BENCH_GENERATOR_VALUES_H
#define RD_BENCH_GENERATOR_VALUES_H

#include <stddef.h>
#include <stdint.h>

enum values_kind {
    VALUES_RANDOM, /* letters, digits and signs, in which LZ4 and Snappy find nothing */
    VALUES_JSON    /* pieces of made-up records of orders, with random numbers and tokens */
};

struct values {
    char *text; /* owned: values are consecutive pieces of it */
    size_t value_bytes, next;
};

/* Prepares values of `value_bytes` each. Aborts without memory. */
void values_init(struct values *values, enum values_kind kind, size_t value_bytes, uint64_t seed);
void values_free(struct values *values);

/* Writes the next one. */
void values_put(struct values *values, uint8_t *to);

#endif
