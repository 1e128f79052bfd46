/* The completions that wait for store_poll. See store_engine.h. */
#include <assert.h>
#include <stdlib.h>

#include "store/store_engine.h"

const struct completion *store_waiting(const struct store *store, size_t i) {
    assert(i < store->ring_count);
    return store_ring_at(store, i);
}

void store_advance(struct store *store, size_t i, size_t to) {
    struct completion done = *store_waiting(store, i);
    for (; i > to; i--) {
        *store_ring_at(store, i) = *store_ring_at(store, i - 1);
    }
    *store_ring_at(store, to) = done;
}

static void ring_grow(struct store *store) {
    size_t cap = store->ring_cap * 2;
    struct completion *ring = malloc(cap * sizeof *ring);
    if (ring == NULL) {
        (void)fprintf(stderr, "store: out of memory with %zu answers waiting\n", store->ring_count);
        abort();
    }
    for (size_t i = 0; i < store->ring_count; i++) {
        ring[i] = *store_ring_at(store, i);
    }
    free(store->ring);
    store->ring = ring;
    store->ring_cap = cap;
    store->ring_head = 0;
}

void store_complete(struct store *store, struct completion done) {
    if (store->ring_count == store->ring_cap) {
        ring_grow(store);
    }
    *store_ring_at(store, store->ring_count++) = done;
    if (store->hold) {
        store->held++;
    }
}
