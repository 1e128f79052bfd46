/* sim/losses: see losses.h. There are few in a run: a list is enough. */
#include "sim/workload/losses.h"

#include <assert.h>
#include <stdlib.h>

#include "sim/world/mem.h"

void losses_free(struct losses *losses) {
    free(losses->items);
    free(losses->shrinkings);
    *losses = (struct losses){0};
}

void losses_add(struct losses *losses, uint32_t key, uint32_t node, uint64_t at_us) {
    assert(node < 64);
    losses->items = mem_grow(losses->items, &losses->cap, losses->count + 1, sizeof *losses->items);
    losses->items[losses->count++] = (struct loss){key, node, at_us};
}

void losses_begin_shrinking(struct losses *losses, uint32_t node, uint64_t from_us) {
    losses->shrinkings = mem_grow(losses->shrinkings, &losses->shrinking_cap,
                                  losses->shrinking_count + 1, sizeof *losses->shrinkings);
    losses->shrinkings[losses->shrinking_count++] = (struct shrinking){node, from_us, UINT64_MAX};
}

void losses_end_shrinking(struct losses *losses, uint64_t to_us) {
    assert(losses->shrinking_count > 0);
    losses->shrinkings[losses->shrinking_count - 1].to_us = to_us;
}

/* A bit for each machine that lost its row of the key in that time. */
static uint64_t losers(const struct losses *losses, uint32_t key, uint64_t since_us,
                       uint64_t until_us) {
    uint64_t nodes = 0;
    for (size_t i = 0; i < losses->count; i++) {
        const struct loss *loss = &losses->items[i];
        if (loss->key == key && loss->at_us >= since_us && loss->at_us <= until_us) {
            nodes |= UINT64_C(1) << loss->node;
        }
    }
    return nodes;
}

uint32_t losses_count(const struct losses *losses, uint64_t machines, uint32_t key,
                      uint64_t since_us, uint64_t until_us) {
    uint64_t nodes = machines & losers(losses, key, since_us, until_us);
    uint32_t count = (uint32_t)__builtin_popcountll(nodes);
    for (size_t i = 0; nodes != 0 && i < losses->shrinking_count; i++) {
        const struct shrinking *at = &losses->shrinkings[i];
        uint64_t left_us = at->to_us < until_us ? at->to_us : until_us;
        bool counted = (losers(losses, key, since_us, left_us) >> at->node & 1) != 0;
        count += at->to_us >= since_us && at->from_us <= until_us && !counted;
    }
    return count;
}

uint32_t losses_count_with(const struct losses *losses, uint64_t machines, uint32_t key,
                           uint64_t since_us, uint64_t others) {
    const uint64_t further = machines & others & ~losers(losses, key, since_us, UINT64_MAX);
    return losses_count(losses, machines, key, since_us, UINT64_MAX) +
           (uint32_t)__builtin_popcountll(further);
}
