/* The smaller and the greater of two unsigned numbers. */
#ifndef RD_BASE_BOUNDS_H
#define RD_BASE_BOUNDS_H

#include <stdint.h>

/* The smaller one. */
static inline uint64_t least(uint64_t a, uint64_t b) {
    return a < b ? a : b;
}

/* The greater one. */
static inline uint64_t most(uint64_t a, uint64_t b) {
    return a > b ? a : b;
}

#endif
