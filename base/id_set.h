/* A set of 64-bit numbers, such as hashes that stand for names. Each takes 11 to 22 bytes. */
#ifndef RD_BASE_ID_SET_H
#define RD_BASE_ID_SET_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

/* Zeroed but for the seed: it is empty. */
struct id_set {
    uint64_t seed;   /* secret: so nobody can choose numbers that are slow to find */
    uint64_t *slots; /* owned; 0 stands for a free one */
    size_t capacity; /* 0, or a power of two */
    size_t count;    /* of the numbers */
    bool has_zero;
};

/* Empties the set, and frees what it owns. The seed stays. */
void id_set_clear(struct id_set *set);

/* True if `id` has been added. */
bool id_set_has(const struct id_set *set, uint64_t id);

/* Adds `id`, unless it is there. Error: RD_ENOMEM, nothing has changed. */
enum rd_err id_set_add(struct id_set *set, uint64_t id);

#endif
