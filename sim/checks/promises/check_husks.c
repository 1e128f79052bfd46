/* A value that has expired takes no room for long: when all is well, each replica has made a husk of it within bounded time, whoever else has. Looks into the
 * stores. */
#include <stdlib.h>

#include "sim/checks/judge.h"
#include "sim/workload/workload.h"
#include "sim/world/parts/mem.h"
#include "sim/world/stored.h"

#define SECOND_US UINT64_C(1000000)
#define HUSKS_US (180 * SECOND_US) /* clocks that have just been set right have to last */
#define MARGIN_MS UINT64_C(60000)

static int latest_first(const void *a, const void *b) {
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;
    return (left < right) - (left > right);
}

/* For each machine the time before which values have gone: by its own clock, by those of most, and a minute ago. */
static uint64_t *times_of(struct world *world) {
    uint32_t nodes = world_nodes(world);
    uint64_t *times = mem_zero(nodes * sizeof *times), *sorted = mem_zero(nodes * sizeof *sorted);
    for (uint32_t i = 0; i < nodes; i++) {
        sorted[i] = times[i] = world_instant(world, i).wall_us / 1000;
    }
    qsort(sorted, nodes, sizeof *sorted, latest_first);
    for (uint32_t i = 0; i < nodes; i++) {
        uint64_t most = sorted[nodes / 2] < times[i] ? sorted[nodes / 2] : times[i];
        times[i] = most > MARGIN_MS ? most - MARGIN_MS : 0;
    }
    free(sorted);
    return times;
}

/* True if a copy of the key has a value that should be gone; `*machine`: where. */
static bool has_kept(struct world *world, const struct blob *key, const uint64_t *times,
                     uint32_t *machine) {
    struct stored_copy copies[JUDGE_MAX_N];
    size_t count = stored_copies(world, key, copies, JUDGE_MAX_N);
    bool kept = false;
    for (size_t i = 0; i < count; i++) {
        const struct object *object = &copies[i].object;
        for (uint32_t k = 0; k < object->count && !kept; k++) {
            const struct sibling *sibling = &object->siblings[k];
            kept = sibling->value != NULL && sibling_expired(sibling, times[copies[i].machine]);
            *machine = copies[i].machine;
        }
        object_free(&copies[i].object);
    }
    return kept;
}

void check_husks(struct world *world, const struct plan *plan, struct buf *violation) {
    uint64_t *times = times_of(world), until_us = world_now_us(world) + HUSKS_US;
    uint32_t machine = 0;
    for (uint32_t i = 0; i < world_nodes(world);
         i++) { /* a long vector may have to be pruned first */
        node_set_tombstone_grace(world_node(world, i), plan->world.node.tombstone_grace_ms);
    }
    for (uint32_t k = 0; k < plan->keys && buf_len(violation) == 0; k++) {
        struct blob *key = workload_key(k);
        while (has_kept(world, key, times, &machine) && world_now_us(world) < until_us) {
            world_elapse(world, SECOND_US);
        }
        if (has_kept(world, key, times, &machine)) {
            mem_printf(violation, "left: n%u keeps a value of key %u that expired long ago",
                       machine + 1, k);
        }
        blob_unref(key);
    }
    free(times);
}
