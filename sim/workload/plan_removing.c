/* sim/plan: the plans of PLAN_REMOVING.
 *
 * No other fault destroys data, and quorums meet, so that little is excused. Nobody searches for a
 * serial order: the loss of a region is outside that promise. */
#include "sim/workload/plan.h"

#include <string.h>

#include "base/bounds.h"
#include "base/prng.h"

#define SECOND_US UINT64_C(1000000)

static void simplify(struct plan *plan, struct prng *prng) {
    struct node_conf *node = &plan->world.node;
    plan->ops /= 4;
    plan->think_us *= 4;
    plan->late = plan->strict_percent = 0;
    plan->birth_us = plan->members_us = plan->strict_after_us = plan->night_us = 0;
    plan->night = NIGHT_NONE;
    plan->world.group_size = 0;
    node->strict_databases = (struct database_set){0};
    node->n = 3;
    node->r = node->w = 2;
    for (int i = FAULT_UNMOUNT; i < FAULT_KINDS; i++) {
        plan->fault_weights[i] = 0;
    }
    if (prng_chance(prng, 2, 3)) {
        plan->world.network.drop_ppm = plan->world.network.tail_ppm = 0;
        plan->world.disk.stall_ppm = 0;
    }
}

/* Beside the episodes only processes fail. */
static void make_room_for_episodes(struct plan *plan) {
    struct node_conf *node = &plan->world.node;
    plan->has_episodes = true;
    for (int i = FAULT_CUT; i < FAULT_KINDS; i++) {
        plan->fault_weights[i] = 0;
    }
    plan->fault_mean_us = plan->fault_mean_us > 0 ? 8 * SECOND_US : 0;
    plan->fault_length_us = least(plan->fault_length_us, SECOND_US);
    node->failure_timeout_ms = (uint32_t)least(node->failure_timeout_ms, 5000);
}

/* All keys have the same three home replicas, and soon equal copies. */
static void remove_members(struct plan *plan, struct prng *prng) {
    struct node_conf *node = &plan->world.node;
    plan->removal = REMOVAL_MEMBERS;
    make_room_for_episodes(plan);
    plan->world.nodes = 5 + (uint32_t)prng_below(prng, 2);
    plan->app_weights[APP_ONLINE] = 1000;
    plan->app_calls = 2000;
    plan->attack_us = 40 * SECOND_US;
    plan->patience_us = SECOND_US / 4; /* clients that wait for a majority would add nothing */
    node->partitions = 1;
    node->sloppy_quorum = node->hinted_handoff = node->anti_entropy = true;
    node->max_hint_bytes = UINT64_C(1) << 30;
    node->anti_entropy_interval_ms = 1000;
}

/* Each machine is a zone, and has a replica of each key. */
static void spread_over_regions(struct plan *plan, struct prng *prng) {
    static const uint32_t layouts[][WORLD_MOST_REGIONS] = {{3, 3}, {3, 3},    {3, 2},
                                                           {3, 1}, {2, 2, 1}, {3, 1, 3}};
    static const uint32_t round_trips_ms[] = {10, 80, 300};
    struct world_conf *world = &plan->world;
    const uint32_t *sizes = layouts[prng_below(prng, sizeof layouts / sizeof *layouts)];
    memcpy(world->region_sizes, sizes, sizeof world->region_sizes);
    world->nodes = world->node.n = sizes[0] + sizes[1] + sizes[2];
    world->zones = 3;
    world->network.far_us = round_trips_ms[prng_below(prng, 3)] * UINT64_C(500);
    world->node.anti_entropy = true; /* no read repairs another region */
    plan->region_fault_us = SECOND_US + prng_below(prng, 3 * SECOND_US);
}

static void remove_region(struct plan *plan, enum plan_removal removal) {
    plan->removal = removal;
    make_room_for_episodes(plan);
    plan->members_us = plan->attack_us; /* tells the checks that members change */
    plan->world.node.partitions = (uint32_t)least(plan->world.node.partitions, 8);
    plan->app_weights[APP_COUNTERS] += 10;
    plan->app_weights[APP_CART] += 10;
}

void plan_removing_draw(struct plan *plan, struct prng *prng) {
    const uint64_t kind = prng_below(prng, 3);
    simplify(plan, prng);
    if (kind == 0) {
        remove_members(plan, prng);
    } else {
        remove_region(plan, kind == 1 ? REMOVAL_LIVE_REGION : REMOVAL_LOST_REGION);
        spread_over_regions(plan, prng);
    }
}
