/* What faults of all kinds are made of: see faults_internal.h. */
#include "base/bounds.h"
#include "sim/workload/faults_internal.h"
#include "sim/world/parts/mem.h"

uint64_t faults_around(struct faults *faults, uint64_t mean_us) {
    return 1 + prng_below(&faults->prng, 2 * mean_us + 1);
}

uint32_t faults_draw_node(struct faults *faults) {
    return (uint32_t)prng_below(&faults->prng, world_nodes(faults->world));
}

void faults_note_time(struct faults *faults, enum plan_fault kind, uint64_t for_us) {
    const uint64_t now_us = world_now_us(faults->world);
    const bool ends_a_process =
        kind == FAULT_KILL || kind == FAULT_KILL_INSIDE || kind == FAULT_CRASH_LOOP;
    const bool sets_a_clock = kind >= FAULT_CLOCK_JUMP && kind <= FAULT_CLOCK_DRIFT;
    fault_times_add(&faults->times, now_us, now_us + for_us, !ends_a_process && !sets_a_clock);
}

void faults_last(struct faults *faults, const struct lasting *lasting, uint64_t mean_us) {
    faults->lasting =
        mem_grow(faults->lasting, &faults->cap, faults->count + 1, sizeof *faults->lasting);
    faults->lasting[faults->count] = *lasting;
    const uint64_t for_us = faults_around(faults, mean_us);
    faults_note_time(faults, lasting->kind, for_us);
    faults->lasting_until_us = most(faults->lasting_until_us, world_now_us(faults->world) + for_us);
    world_at(faults->world, world_now_us(faults->world) + for_us, FAULTS_END, faults->count++,
             faults->phase);
}

void faults_start_if_off(struct faults *faults, uint32_t node) {
    if ((faults->gone >> node & 1) != 0) {
        return;
    }
    if (world_state(faults->world, node) == NODE_OFF && world_start(faults->world, node) != RD_OK) {
        faults_last(faults, &(struct lasting){.kind = FAULT_KILL, .node = node}, 500000);
    }
}

void faults_set_path(struct faults *faults, uint32_t from, uint32_t to, enum network_path path) {
    network_set_path(world_network(faults->world), from, to, path, world_now_us(faults->world));
}

void faults_cut(struct faults *faults, uint32_t a, uint32_t b) {
    if (a == b) {
        return;
    }
    faults_set_path(faults, a, b, PATH_SILENT);
    faults_set_path(faults, b, a, PATH_SILENT);
    if (prng_chance(&faults->prng, 2, 3)) { /* else both wait for each other in silence */
        network_break(world_network(faults->world), a, b, world_now_us(faults->world));
    }
}

void faults_heal_path(struct faults *faults, uint32_t a, uint32_t b) {
    faults_set_path(faults, a, b, PATH_OPEN);
    faults_set_path(faults, b, a, PATH_OPEN);
}

/* Cuts (or heals) every pair of which one is on the side and the other is not; `bridge` stays with
 * both. */
void faults_split(struct faults *faults, uint32_t side, uint32_t bridge, bool heals) {
    uint32_t nodes = world_nodes(faults->world);
    for (uint32_t a = 0; a < nodes; a++) {
        for (uint32_t b = a + 1; b < nodes; b++) {
            bool apart = (side >> a & 1) != (side >> b & 1) && a != bridge && b != bridge;
            if (apart && heals) {
                faults_heal_path(faults, a, b);
            } else if (apart) {
                faults_cut(faults, a, b);
            }
        }
    }
}

void faults_isolate(struct faults *faults, uint32_t node, bool heals) {
    faults_split(faults, UINT32_C(1) << node, UINT32_MAX, heals);
}

bool faults_is_unborn(struct faults *faults, uint32_t i) {
    const struct node *node = world_node(faults->world, i);
    struct node_stats stats = {.born = true};
    if (node == NULL) {
        return (faults->fresh >> i & 1) != 0; /* as it was when it was last looked at */
    }
    if (!node_is_outdated(node)) {
        node_stats(node, &stats);
    }
    faults->fresh &= ~(UINT32_C(1) << i);
    faults->fresh |= (uint32_t)!stats.born << i;
    return !stats.born;
}

bool faults_any_unborn(struct faults *faults) {
    bool any = false;
    for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
        any |= faults_is_unborn(faults, i);
    }
    return any;
}

bool faults_has_run(const struct faults *faults, uint32_t node) {
    return world_node(faults->world, node) != NULL ||
           node < world_nodes(faults->world) - faults->plan->late ||
           (faults->joined >> node & 1) != 0;
}

bool faults_is_yet_to_join(struct faults *faults, uint32_t node) {
    return faults->plan->members_us > 0 &&
           (!faults_has_run(faults, node) || faults_is_unborn(faults, node));
}
