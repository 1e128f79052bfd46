/* sim/plan: plans in which the replica counts change (resizing.h).
 *
 * The nodes choose R and W by themselves. The checks know nothing of the changes: they ask for what
 * three replicas with R = W = 2 promise, or as much as fewer home replicas can. */
#include "sim/workload/plan.h"

#include "base/bounds.h"

#define RESIZING_ATTACK_US UINT64_C(90000000)

enum plan_mode plan_resizing_base(struct prng *prng) {
    static const enum plan_mode modes[] = {PLAN_CONDITIONAL, PLAN_STRICT,  PLAN_MEMBERS, PLAN_CHURN,
                                           PLAN_STRICT,      PLAN_REAPING, PLAN_UNSYNCED};
    return modes[prng_below(prng, sizeof modes / sizeof *modes)];
}

/* Every other such cluster is founded without regions, and the second one joins later. */
static void add_second_region(struct plan *plan, struct prng *prng) {
    struct world_conf *world = &plan->world;
    world->region_sizes[0] = 4;
    world->region_sizes[1] = world->zones = 3;
    world->nodes = 7;
    world->node.n = 6;
    world->network.far_us = (prng_below(prng, 5) * 10000) + 1000;
    world->node.anti_entropy = true; /* no read repairs another region */
    world->founds_without_regions = prng_chance(prng, 1, 2);
    plan->late = world->founds_without_regions ? 3 : 0;
    plan->members_us = plan->attack_us / (world->founds_without_regions ? 8 : 2);
    plan->region_fault_us = 1000000;
}

/* A single replica cannot be rebuilt, nor can its vote. */
static void prepare_for_few_replicas(struct plan *plan, struct prng *prng) {
    plan->goes_low = true;
    plan->request_weights[REQUEST_FLUSH] = 0; /* for check_copies.h */
    if (prng_chance(prng, 1, 2)) {            /* no fallback replica carries writes around a cut */
        plan->world.nodes = 3 + plan->late;
    }
    for (int i = plan->strict_percent > 0 ? FAULT_ROW_LOST : FAULT_EMPTIED; i <= FAULT_EMPTIED;
         i++) {
        plan->fault_weights[i] = 0;
    }
}

void plan_resizing_draw(struct plan *plan, struct prng *prng) {
    struct world_conf *world = &plan->world;
    plan->resizes = world->has_default_quorums = true;
    plan->has_episodes = plan->beyond = false;
    plan->night = NIGHT_NONE;
    plan->night_us = plan->birth_us = 0;
    plan->think_us = plan->think_us * (RESIZING_ATTACK_US / 1000) / (plan->attack_us / 1000);
    plan->attack_us = RESIZING_ATTACK_US;
    plan->members_us = plan->members_us > 0 ? plan->attack_us / 3 : 0;
    plan->fault_mean_us = most(plan->fault_mean_us, 2000000); /* a change needs all members */
    plan->serial = false; /* it may have been drawn without faults, and now has some */
    plan->late = (uint32_t)least(plan->late, 1);
    world->nodes = 5 + plan->late;
    world->group_size = world->node.most_senders = 0;
    world->node.n = 3;
    world->node.r = world->node.w = 2;
    world->node.partitions = (uint32_t)least(world->node.partitions, 16);
    world->node.failure_timeout_ms = (uint32_t)least(world->node.failure_timeout_ms, 5000);
    for (int i = PLAN_BEYOND_FAULTS; i < FAULT_KINDS; i++) {
        plan->fault_weights[i] = 0;
    }
    if (plan->strict_percent > 0) { /* one of three voters that are all needed takes FORCE */
        plan->fault_weights[FAULT_EMPTIED] = 0;
    }
    const uint64_t kind = prng_below(prng, 3);
    if (kind == 0) {
        add_second_region(plan, prng);
    } else if (kind == 1) {
        prepare_for_few_replicas(plan, prng);
    }
}
