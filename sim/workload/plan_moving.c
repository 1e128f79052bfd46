/* sim/plan: the plans of PLAN_MOVING, in which values pass to another key or to a client. */
#include <string.h>

#include "base/bounds.h"
#include "sim/workload/plan.h"

/* Nothing but keys that move, under the faults of the seed. Most plans have the usual quorums, with
 * which the most is promised. FLUSHDB is left out, since they use database 0 too. */
static void move_much(struct plan *plan, struct prng *prng) {
    struct node_conf *node = &plan->world.node;
    plan->ops /= 4;
    plan->think_us *= 4;
    plan->request_weights[REQUEST_FLUSH] = 0;
    memset(plan->app_weights, 0, sizeof plan->app_weights);
    plan->app_weights[APP_RELAY] = 1;
    plan->app_calls /= 2;
    plan->fault_weights[FAULT_KILL_INSIDE] += 20;
    plan->fault_weights[FAULT_PAUSE_INSIDE] += 20;
    if (prng_chance(prng, 3, 4)) {
        plan->world.nodes = (uint32_t)most(plan->world.nodes, 3);
        node->n = 3;
        node->r = node->w = 2;
    }
}

/* Clients take the values of plain SETs. Links often stall for some round trips, so that a whole
 * command fits between the two rounds of a SET. Clocks differ by more than that. Lost frames and
 * long stalls excuse a repeated value, so most plans have none between their faults. */
static void take_much(struct plan *plan, struct prng *prng) {
    struct network_conf *network = &plan->world.network;
    const uint64_t delay_us = network->delay_min_us + network->delay_mean_us;
    plan->app_weights[APP_RELAY] = 0;
    plan->app_weights[APP_MAILBOX] = 1;
    plan->app_database = 0;
    plan->app_calls *= 4;
    plan->app_clients = 8;
    plan->rush_us = (uint32_t)(4 * delay_us);
    plan->world.resident = true;
    plan->world.node.partitioner = PARTITIONER_MD5;
    plan->world.node.conflict_resolution = CONFLICT_SIBLINGS;
    plan->skew_us = (int64_t)most((uint64_t)plan->skew_us, 50 * delay_us);
    network->tail_ppm = 200000;
    network->tail_us = 20 * delay_us;
    if (prng_chance(prng, 4, 5)) {
        network->tail_us = least(network->tail_us, PLAN_BRIEF_STALL_US);
        network->drop_ppm = network->duplicate_ppm = network->reorder_ppm = 0;
        plan->world.disk.stall_ppm = 0;
        plan->fault_mean_us *= prng_chance(prng, 1, 2) ? 10 : 1;
    }
}

void plan_moving_draw(struct plan *plan, struct prng *prng) {
    move_much(plan, prng);
    if (prng_chance(prng, 1, 3)) {
        take_much(plan, prng);
    }
}
