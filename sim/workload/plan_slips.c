/* sim/plan: the plans of PLAN_SLIPS, whose episodes are in faults_slips.c.
 *
 * No other fault destroys data, and quorums meet, so that little is excused. */
#include "sim/workload/plan.h"

#include "base/bounds.h"

#define SECOND_US UINT64_C(1000000)

/* The episodes wait for a moment at which all is well, so faults end soon and frames arrive. */
static void choose_faults(struct plan *plan) {
    struct network_conf *network = &plan->world.network;
    for (int i = FAULT_UNMOUNT; i < FAULT_KINDS; i++) {
        plan->fault_weights[i] = 0;
    }
    plan->fault_weights[FAULT_STALL] = 0;
    plan->fault_weights[FAULT_KILL] += 5;
    plan->fault_weights[FAULT_POWER] += 5;
    plan->fault_mean_us = SECOND_US + plan->fault_mean_us;
    plan->fault_length_us = least(plan->fault_length_us, SECOND_US);
    network->drop_ppm = network->duplicate_ppm = network->reorder_ppm = 0;
    network->tail_us = least(network->tail_us, PLAN_BRIEF_STALL_US);
    plan->world.disk.stall_ppm = 0;
}

void plan_slips_draw(struct plan *plan, struct prng *prng) {
    struct node_conf *node = &plan->world.node;
    plan->has_episodes = plan->has_slips = plan->world.has_spare = true;
    plan->world.nodes = prng_chance(prng, 1, 3) ? 4 : 3;
    plan->world.group_size = plan->late = 0;
    plan->birth_us = plan->members_us = plan->strict_after_us = plan->night_us = 0;
    plan->night = NIGHT_NONE;
    plan->ops /= 4;
    plan->think_us *= 4;
    plan->strict_percent = 50;
    database_set_add(&node->strict_databases, PLAN_STRICT_DATABASE);
    node->n = 3;
    node->r = node->w = 2;
    node->tombstone_grace_ms = 3600000; /* a disk that is older is not let in at all */
    if (prng_chance(prng, 1, 2)) {
        plan->world.disk.sync_us = SECOND_US;
        node->commits_sync = false;
    }
    choose_faults(plan);
}
