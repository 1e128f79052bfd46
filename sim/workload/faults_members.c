/* sim/faults: machines that join the cluster later, and leave it, and come back as others. They
 * are drawn by a generator of their own. */
#include "sim/workload/faults_internal.h"

#include <string.h>

#include "base/bounds.h"

/* True if the node is running and describes itself so. */
static bool is_now(const struct faults *faults, uint32_t node, enum member_status status) {
    struct member_view view;
    if (world_state(faults->world, node) != NODE_RUNNING) {
        return false;
    }
    node_member(world_node(faults->world, node), 0, world_instant(faults->world, node), &view);
    return view.status == status;
}

/* A fresh machine all of whose seeds have left the cluster, or moved, would wait for ever: its
 * operator names others. */
static void correct_seeds(struct faults *faults) {
    for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
        struct node_conf *conf = world_node_conf(faults->world, i);
        uint32_t seeds = (UINT32_C(1) << conf->seed_count) - 1;
        const uint32_t moved = faults->moved_seeds[i];
        const uint32_t gone = faults->leaving | (moved != 0 ? moved | UINT32_C(1) << i : 0);
        if (faults_is_unborn(faults, i) && (seeds & ~gone) == 0) {
            faults->moved_seeds[i] = 0;
            world_crash(faults->world, i, CRASH_PROCESS);
            conf->seed_count = world_nodes(faults->world);
            faults_start_if_off(faults, i);
        }
    }
}

void faults_update_seeds(struct faults *faults) {
    uint32_t moved = world_update_seeds(faults->world);
    for (uint32_t i = 0; moved != 0 && i < world_nodes(faults->world); i++) {
        uint32_t seeds = (UINT32_C(1) << world_node_conf(faults->world, i)->seed_count) - 1;
        faults->moved_seeds[i] |= moved;
        if ((seeds & ~moved & ~(UINT32_C(1) << i)) == 0 && faults_is_unborn(faults, i)) {
            world_crash(faults->world, i, CRASH_PROCESS);
            faults_start_if_off(faults, i);
        }
    }
}

/* Counts the members but `leaver`. A fresh machine that waits to be let in is none. */
static uint32_t count_staying(struct faults *faults, uint32_t leaver) {
    uint32_t staying = 0;
    for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
        staying += i != leaver && faults_has_run(faults, i) && !faults_is_unborn(faults, i);
    }
    return staying;
}

/* Where the counts change, the node's own figure is what the run tests. Copies count as given up
 * from when one replica is asked for. */
static uint32_t count_fewest_homes(const struct faults *faults, const struct node *node) {
    struct replicas_view view;
    if (!faults->plan->resizes) {
        return node_live(node)->conf->homes.fewest_near;
    }
    node_replicas(node, &view);
    uint64_t fewest = strcmp(view.table, "1") == 0 ? 1 : PREFLIST_MAX_N;
    for (uint16_t partition = 0; partition < node_partitions(node); partition++) {
        uint16_t list[PREFLIST_MAX_N];
        size_t homes = 0;
        node_preflist(node, partition, list, node_live(node)->conf->n, &homes);
        fewest = least(fewest, homes);
    }
    return (uint32_t)fewest;
}

void faults_note_homes(struct faults *faults) {
    for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
        const struct node *node = world_node(faults->world, i);
        const bool knows = node != NULL && !faults_is_unmounted(faults, i) &&
                           !faults_is_unborn(faults, i) && !*node_live(node)->is_removed;
        const uint32_t homes = knows ? count_fewest_homes(faults, node) : 0;
        losses_note_homes(&faults->losses, i, homes > 0 ? homes : UINT32_MAX,
                          world_now_us(faults->world));
    }
}

bool faults_rejoin(struct faults *faults) {
    bool all = true;
    for (uint32_t i = 0; faults->plan->members_us > 0 && i < world_nodes(faults->world); i++) {
        if (world_state(faults->world, i) == NODE_RUNNING &&
            node_is_outdated(world_node(faults->world, i))) {
            faults->leaving |= UINT32_C(1) << i; /* it was given up, and is to begin anew */
        }
    }
    for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
        if ((faults->leaving >> i & 1) == 0) {
            continue;
        }
        bool anew =
            is_now(faults, i, MEMBER_REMOVED) || (world_state(faults->world, i) == NODE_RUNNING &&
                                                  node_is_outdated(world_node(faults->world, i)));
        if (anew && faults_any_unborn(faults)) { /* its turn comes */
            if (!faults->running) {
                correct_seeds(faults);
            }
        } else if (anew) {
            world_crash(faults->world, i, CRASH_PROCESS);
            faults_empty(faults, i);
            faults->fresh |= UINT32_C(1) << i;
            world_node_conf(faults->world, i)->seed_count = world_nodes(faults->world);
            faults_start_if_off(faults, i);
            faults->leaving &= ~(UINT32_C(1) << i);
        } else if (world_state(faults->world, i) == NODE_RUNNING &&
                   !is_now(faults, i, MEMBER_LEAVING)) {
            (void)node_start_leaving(world_node(
                faults->world, i)); /* it may have died before it had written that down */
        }
        all = false;
    }
    return all;
}

uint32_t faults_join_next(struct faults *faults) {
    for (uint32_t node = 0; node < world_nodes(faults->world); node++) {
        if (!faults_has_run(faults, node)) {
            faults->joined |= UINT32_C(1) << node;
            faults->fresh |= UINT32_C(1) << node;
            faults->joins++;
            faults_start_if_off(faults, node);
            return node;
        }
    }
    return UINT32_MAX;
}

void faults_tell_to_leave(struct faults *faults, uint32_t node) {
    if (world_state(faults->world, node) == NODE_RUNNING && faults->leaving == 0 &&
        faults_may_leave(faults, count_staying(faults, node)) &&
        node_start_leaving(world_node(faults->world, node)) == RD_OK) {
        faults->leaving |= UINT32_C(1) << node;
        faults->leaves++;
    }
}

bool faults_is_whole(struct faults *faults) {
    for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
        if (faults_has_run(faults, i) &&
            (world_state(faults->world, i) != NODE_RUNNING ||
             !faults_is_filled(world_node(faults->world, i), world_instant(faults->world, i)))) {
            return false;
        }
    }
    return faults_may_replace(faults);
}

void faults_change_members(struct faults *faults) {
    const uint32_t node = (uint32_t)prng_below(&faults->members, world_nodes(faults->world));
    bool all_have_run = true;
    (void)faults_rejoin(faults);
    for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
        all_have_run &= faults_has_run(faults, i);
    }
    if (all_have_run) {
        faults_tell_to_leave(faults, node);
    } else if (faults->emptied == 0 || !faults_any_unborn(faults)) {
        (void)faults_join_next(faults);
    }
    world_at(faults->world,
             world_now_us(faults->world) + 1 +
                 prng_below(&faults->members, 2 * faults->plan->members_us),
             FAULTS_MEMBERS, 0, faults->phase);
}

uint64_t faults_joins(const struct faults *faults) {
    return faults->joins;
}

uint64_t faults_leaves(const struct faults *faults) {
    return faults->leaves;
}

uint32_t faults_outsiders(const struct faults *faults) {
    uint32_t machines = faults->leaving | faults->episode.region;
    for (uint32_t i = 0; i < world_nodes(faults->world); i++) {
        machines |= (uint32_t)(faults->unmounted[i] != NULL) << i;
    }
    return machines;
}
