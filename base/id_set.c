/* Open addressing with linear probing. See id_set.h.
 *
 * Invariant: a quarter of the slots is free, so each search ends. */
#include "base/id_set.h"

#include <stdlib.h>

#include "base/hash.h"

#define FIRST_CAPACITY 64

void id_set_clear(struct id_set *set) {
    free(set->slots);
    *set = (struct id_set){.seed = set->seed};
}

/* The slot that has `id`, or else the one that would get it. */
static uint64_t *find_slot(const struct id_set *set, uint64_t id) {
    size_t at = hash_xxh64(&id, sizeof id, set->seed) & (set->capacity - 1);
    while (set->slots[at] != 0 && set->slots[at] != id) {
        at = (at + 1) & (set->capacity - 1);
    }
    return &set->slots[at];
}

bool id_set_has(const struct id_set *set, uint64_t id) {
    return id == 0 ? set->has_zero : set->capacity > 0 && *find_slot(set, id) == id;
}

static enum rd_err grow(struct id_set *set) {
    struct id_set grown = *set;
    grown.capacity = set->capacity == 0 ? FIRST_CAPACITY : 2 * set->capacity;
    grown.slots = calloc(grown.capacity, sizeof *grown.slots);
    if (grown.slots == nullptr) {
        return RD_ENOMEM;
    }
    for (size_t i = 0; i < set->capacity; i++) {
        if (set->slots[i] != 0) {
            *find_slot(&grown, set->slots[i]) = set->slots[i];
        }
    }
    free(set->slots);
    *set = grown;
    return RD_OK;
}

enum rd_err id_set_add(struct id_set *set, uint64_t id) {
    if (id_set_has(set, id)) {
        return RD_OK;
    }
    if (set->count >= set->capacity / 4 * 3 && grow(set) != RD_OK) {
        return RD_ENOMEM;
    }
    if (id == 0) {
        set->has_zero = true;
    } else {
        *find_slot(set, id) = id;
    }
    set->count++;
    return RD_OK;
}
