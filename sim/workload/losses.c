/* sim/losses: see losses.h. There are few in a run: a list is enough. */
#include "sim/workload/losses.h"

#include <assert.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "sim/world/parts/mem.h"

void losses_free(struct losses *losses) {
    free(losses->items);
    free(losses->periods);
    *losses = (struct losses){0};
}

void losses_add(struct losses *losses, uint32_t key, uint32_t node, uint64_t at_us) {
    assert(node < 64);
    losses->items = mem_grow(losses->items, &losses->cap, losses->count + 1, sizeof *losses->items);
    losses->items[losses->count++] = (struct loss){key, node, at_us};
}

void losses_note_homes(struct losses *losses, uint32_t node, uint32_t homes, uint64_t now_us) {
    size_t last = losses->period_count;
    while (last > 0 && losses->periods[last - 1].node != node) {
        last--;
    }
    if (last > 0 && losses->periods[last - 1].homes == homes) {
        return;
    }
    if (last > 0) {
        losses->periods[last - 1].to_us = now_us;
    }
    losses->periods = mem_grow(losses->periods, &losses->period_cap, losses->period_count + 1,
                               sizeof *losses->periods);
    losses->periods[losses->period_count++] = (struct home_period){node, homes, now_us, UINT64_MAX};
}

uint32_t losses_fewest_homes(const struct losses *losses, uint64_t machines, uint64_t since_us,
                             uint64_t until_us) {
    uint64_t fewest = UINT32_MAX;
    for (size_t i = 0; i < losses->period_count; i++) {
        const struct home_period *at = &losses->periods[i];
        if ((machines >> at->node & 1) != 0 && at->to_us >= since_us && at->from_us <= until_us) {
            fewest = least(fewest, at->homes);
        }
    }
    return (uint32_t)fewest;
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
    const bool is_all =
        count > 0 && count >= losses_fewest_homes(losses, machines, since_us, until_us);
    return is_all ? (uint32_t)most(count, LOSSES_ALL) : count;
}

uint32_t losses_count_with(const struct losses *losses, uint64_t machines, uint32_t key,
                           uint64_t since_us, uint64_t others) {
    const uint64_t further = machines & others & ~losers(losses, key, since_us, UINT64_MAX);
    return losses_count(losses, machines, key, since_us, UINT64_MAX) +
           (uint32_t)__builtin_popcountll(further);
}
