/* sim/causes: see causes.h. */
#include "sim/checks/causes.h"

#include <assert.h>

#include "base/bounds.h"
#include "replication/cluster/member.h"
#include "replication/values/ring/preflist.h"

void causes_init(struct causes *out, struct world *world, const struct plan *plan,
                 const struct faults *faults) {
    assert(world_nodes(world) < CAUSES_MOST_MACHINES);
    *out = (struct causes){.world = world, .plan = plan, .faults = faults, .steady_us = UINT64_MAX};
}

/* A machine that misses the founding joins later. */
static bool may_change_members(const struct causes *causes) {
    const struct plan *plan = causes->plan;
    return plan->members_us > 0 || plan->resizes || plan->birth_us > 0 || plan->has_episodes ||
           faults_losses(causes->faults)->disks != 0 ||
           faults_counts(causes->faults)[FAULT_UNMOUNT] > 0;
}

static bool is_member(const struct node *node, struct instant now) {
    struct member_view self;
    struct node_stats stats;
    if (node_is_outdated(node)) {
        return false;
    }
    node_stats(node, &stats);
    node_member(node, MEMBER_SELF, now, &self);
    return stats.born && self.status != MEMBER_JOINING;
}

static bool sees_a_change(const struct node *node, struct instant now) {
    struct replicas_view replicas;
    node_replicas(node, &replicas);
    return replicas.is_changing || !faults_is_filled(node, now);
}

void causes_update(struct causes *causes) {
    struct world *world = causes->world;
    const uint64_t now_us = world_now_us(world);
    const uint32_t outsiders = faults_outsiders(causes->faults);
    causes->updated_us = now_us;
    for (uint32_t i = 0; may_change_members(causes) && i < world_nodes(world); i++) {
        const struct node *node = world_node(world, i);
        const struct instant now = world_instant(world, i);
        if ((outsiders >> i & 1) != 0 || (node != NULL && !is_member(node, now))) {
            causes->changing_us = causes->outside_us[i] = now_us;
        } else if (node != NULL && sees_a_change(node, now)) {
            causes->changing_us = now_us;
        }
    }
}

bool causes_is_felt(uint64_t until_us, uint64_t at_us) {
    return until_us != 0 && (until_us >= at_us || at_us - until_us < FAULT_RECOVERY_US);
}

/* Between regions a handshake takes longer, and so does the recovery. */
static bool is_trouble_felt(const struct causes *causes, uint64_t until_us, uint64_t at_us) {
    return causes_is_felt(until_us, at_us - least(at_us, 10 * causes->plan->world.network.far_us));
}

uint32_t causes_healthy(const struct causes *causes, uint64_t since_us) {
    uint32_t healthy = 0;
    for (uint32_t i = 0; i < world_nodes(causes->world); i++) {
        const uint64_t until_us = most(world_troubled_us(causes->world, i), causes->outside_us[i]);
        healthy |= (uint32_t)!is_trouble_felt(causes, until_us, since_us) << i;
    }
    return healthy;
}

static uint32_t find_neighbours(const struct causes *causes, uint32_t of, uint64_t since_us) {
    const struct network *network = world_network(causes->world);
    uint32_t neighbours = UINT32_C(1) << of;
    for (uint32_t i = 0; i < world_nodes(causes->world); i++) {
        neighbours |=
            (uint32_t)!is_trouble_felt(causes, network_troubled_us(network, of, i), since_us) << i;
    }
    return neighbours;
}

static bool is_group(const struct causes *causes, uint32_t machines, uint64_t since_us) {
    for (uint32_t left = machines; left != 0; left &= left - 1) {
        if ((machines & ~find_neighbours(causes, (uint32_t)__builtin_ctz(left), since_us)) != 0) {
            return false;
        }
    }
    return true;
}

/* Tries each subset: there are seven machines at most. */
uint32_t causes_largest_group(const struct causes *causes, uint32_t from, uint32_t machines,
                              uint64_t since_us) {
    const uint32_t reached = machines & find_neighbours(causes, from, since_us);
    int largest = 0;
    for (uint32_t group = reached; group != 0; group = (group - 1) & reached) {
        if (__builtin_popcount(group) > largest && is_group(causes, group, since_us)) {
            largest = __builtin_popcount(group);
        }
    }
    return (uint32_t)largest;
}

bool causes_any_impaired(const struct causes *causes, uint32_t machines, uint64_t since_us) {
    const uint32_t all = (UINT32_C(1) << world_nodes(causes->world)) - 1;
    for (uint32_t left = machines & all; left != 0; left &= left - 1) {
        const uint32_t i = (uint32_t)__builtin_ctz(left);
        if (causes_is_felt(disk_troubled_us(world_disk(causes->world, i)), since_us) ||
            find_neighbours(causes, i, since_us) != all) {
            return true;
        }
    }
    return false;
}

bool causes_any_failed(const struct causes *causes, uint64_t since_us) {
    for (uint32_t i = 0; i < world_nodes(causes->world); i++) {
        if (world_disk(causes->world, i)->life > 0 &&
            causes_is_felt(world_troubled_us(causes->world, i), since_us)) {
            return true;
        }
    }
    return causes_any_impaired(causes, UINT32_MAX, since_us);
}

bool causes_are_none(const struct causes *causes, uint64_t since_us) {
    const uint32_t all = (UINT32_C(1) << world_nodes(causes->world)) - 1;
    return causes_healthy(causes, since_us) == all && is_group(causes, all, since_us);
}

/* 0: no process has that id now. */
static uint32_t machine_with_id(const struct world *world, const struct node_id *id) {
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        const struct node *node = world_node(world, i);
        if (node == NULL) {
            continue;
        }
        const struct node_id self = node_self(node);
        if (node_id_compare(&self, id) == 0) {
            return UINT32_C(1) << i;
        }
    }
    return 0;
}

struct home_set causes_homes(const struct causes *causes, uint32_t machine, uint16_t partition,
                             bool is_strict) {
    const struct node *node = world_node(causes->world, machine);
    uint16_t members[2 * PREFLIST_MAX_N];
    size_t count = 0;
    node_preflist(node, partition, members, PREFLIST_MAX_N, &count);
    count += is_strict && count > 0 ? node_far_homes(node, partition, members + count) : 0;
    struct home_set homes = {.count = (uint32_t)count};
    for (size_t i = 0; i < count; i++) {
        struct member_view view;
        node_member(node, members[i], world_instant(causes->world, machine), &view);
        homes.machines |= machine_with_id(causes->world, &view.id);
    }
    return homes;
}
