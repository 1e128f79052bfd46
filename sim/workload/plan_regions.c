/* sim/plan: plans with regions. How regions share the replicas is worked out here from the
 * manual, not asked of the nodes. */
#include "sim/workload/plan.h"

#include <inttypes.h>
#include <string.h>

#include "base/bounds.h"
#include "base/prng.h"
#include "sim/world/parts/mem.h"

#define ZONES 3 /* of a region that has enough machines */

/* ---- what follows from a plan ---------------------------------------------------------------- */

uint32_t plan_region_count(const struct plan *plan) {
    return world_conf_region(&plan->world, UINT32_MAX) + 1;
}

static uint32_t first_machine(const struct plan *plan, uint32_t region) {
    uint32_t first = 0;
    for (uint32_t i = 0; i < region; i++) {
        first += plan->world.region_sizes[i];
    }
    return first;
}

static bool is_whole_cluster(const struct plan *plan, uint32_t region) {
    return !plan_has_regions(plan) || region == WORLD_ANY_REGION;
}

uint64_t plan_region_machines(const struct plan *plan, uint32_t region) {
    if (is_whole_cluster(plan, region)) {
        return UINT64_MAX;
    }
    return ((UINT64_C(1) << plan->world.region_sizes[region]) - 1) << first_machine(plan, region);
}

uint32_t plan_region_machine(const struct plan *plan, uint32_t region, uint64_t drawn) {
    if (is_whole_cluster(plan, region)) {
        return (uint32_t)(drawn % plan->world.nodes);
    }
    return first_machine(plan, region) + (uint32_t)(drawn % plan->world.region_sizes[region]);
}

static uint32_t zones_of(const struct plan *plan, uint32_t region) {
    return (uint32_t)least(plan->world.region_sizes[region], ZONES);
}

/* A dead member may be removed before its machine has joined again. */
static bool members_change(const struct plan *plan) {
    return plan->members_us > 0 || plan->fault_weights[FAULT_EMPTIED] > 0;
}

uint32_t plan_region_homes(const struct plan *plan, uint32_t region) {
    uint32_t left = plan->world.node.n;
    uint32_t homes = 0;
    if (is_whole_cluster(plan, region)) {
        return (uint32_t)least(left, plan->world.nodes);
    }
    if (members_change(plan)) {
        return (uint32_t)least(left, zones_of(plan, region));
    }
    for (uint32_t round = 0; round < ZONES; round++) {
        for (uint32_t i = 0; i < WORLD_MOST_REGIONS && left > 0; i++) {
            const bool has_room = zones_of(plan, i) > round;
            left -= has_room;
            homes += has_room && i == region;
        }
    }
    return homes;
}

uint64_t plan_region_holders(const struct plan *plan, uint32_t region) {
    const bool stays = plan_removes_a_region(plan) && region < plan_region_count(plan) - 1;
    return plan_region_machines(plan, members_change(plan) && !stays ? WORLD_ANY_REGION : region);
}

/* ---- drawing --------------------------------------------------------------------------------- */

/* PLAN_SERIAL stands for the plans in which only the links between regions fail. */
enum plan_mode plan_regions_base(struct prng *prng) {
    static const enum plan_mode modes[] = {PLAN_AS_DRAWN, PLAN_SERIAL,  PLAN_COUNTING, PLAN_MEMBERS,
                                           PLAN_AS_DRAWN, PLAN_STRICT,  PLAN_SERIAL,   PLAN_TIGHT,
                                           PLAN_AS_DRAWN, PLAN_REAPING, PLAN_UNSYNCED, PLAN_MEMBERS,
                                           PLAN_CHURN};
    return modes[prng_below(prng, sizeof modes / sizeof *modes)];
}

static void draw_layout(struct plan *plan, struct prng *prng) {
    static const uint32_t layouts[][WORLD_MOST_REGIONS] = {{3, 3}, {3, 3}, {3, 3},    {3, 1},
                                                           {1, 3}, {1, 1}, {1, 1, 1}, {3, 3, 1},
                                                           {2, 2}, {4, 3}, {4, 3}};
    struct world_conf *world = &plan->world;
    uint32_t zones = 0;
    memcpy(world->region_sizes, layouts[prng_below(prng, sizeof layouts / sizeof *layouts)],
           sizeof world->region_sizes);
    world->nodes = first_machine(plan, WORLD_MOST_REGIONS);
    world->zones = ZONES;
    world->group_size = 0;
    for (uint32_t region = 0; region < WORLD_MOST_REGIONS; region++) {
        zones += zones_of(plan, region);
    }
    const uint64_t drawn = prng_below(prng, 8);
    const uint32_t fewer = 1 + (uint32_t)prng_below(prng, zones - 1);
    world->node.n = drawn < 5 ? zones : zones + 1;
    world->node.n = drawn < 6 ? world->node.n : fewer;
    world->node.r = (uint32_t)least(world->node.r, world->node.n);
    world->node.w = (uint32_t)least(world->node.w, world->node.n);
    if (world->node.most_senders > 0) {
        world->node.most_senders = (uint32_t)(most(world->nodes + 1, 4) + prng_below(prng, 7));
    }
}

/* Half the time the last region joins as a whole. */
static void draw_late(struct plan *plan, struct prng *prng) {
    const uint32_t last_size = plan->world.region_sizes[plan_region_count(plan) - 1];
    const uint32_t any = (uint32_t)prng_below(prng, plan->world.nodes);
    plan->late = prng_chance(prng, 1, 2) ? last_size : any;
    plan->late = plan->members_us > 0 ? plan->late : 0;
    plan->has_episodes = false; /* those of strict databases need five near machines */
}

/* Machines are quick, so that a wait for another region stands out. Nothing can lose a hint, so in
 * half of these plans the regions must become equal without anti-entropy. */
static void keep_regions_healthy(struct plan *plan, struct prng *prng) {
    struct world_conf *world = &plan->world;
    plan->serial = false;
    plan->has_healthy_regions = true;
    memset(plan->fault_weights, 0, sizeof plan->fault_weights);
    world->network.delay_min_us = least(world->network.delay_min_us, 100);
    world->network.delay_mean_us /= 10;
    world->disk.get_mean_us = 1 + (world->disk.get_mean_us / 30);
    world->disk.commit_mean_us = 1 + (world->disk.commit_mean_us / 15);
    world->node.long_work_nodes = 0;       /* a command that is taken for long work is parked */
    plan->app_weights[APP_COUNTERS] += 60; /* they are folded only where followers keep up */
    /* What last-write-wins drops at one replica is no write, so no hint tells the others. */
    if (prng_chance(prng, 1, 2) && world->node.conflict_resolution == CONFLICT_SIBLINGS) {
        world->node.anti_entropy = false;
        world->node.hinted_handoff = true;
        world->node.max_hint_bytes = UINT64_C(1) << 30;
    }
}

/* For EPISODE_REGION. A strict database would keep a minority from rebuilding a member. */
static void line_faults_up(struct plan *plan) {
    struct world_conf *world = &plan->world;
    memcpy(world->region_sizes, (uint32_t[WORLD_MOST_REGIONS]){4, 3}, sizeof world->region_sizes);
    world->nodes = 7;
    world->node.n = 6;
    world->node.r = world->node.w = 2;
    world->node.sloppy_quorum = false;
    world->node.strict_databases = (struct database_set){0};
    world->node.failure_timeout_ms = (uint32_t)least(world->node.failure_timeout_ms, 5000);
    plan->strict_percent = 0;
    plan->strict_after_us = plan->region_fault_us = 0;
    plan->late = 0;
    plan->has_episodes = true;
    for (int i = FAULT_CUT; i < FAULT_KINDS; i++) {
        plan->fault_weights[i] = 0;
    }
    plan->fault_mean_us *= 3;
}

void plan_regions_draw(struct plan *plan, struct prng *prng, enum plan_mode base) {
    static const uint32_t round_trips_ms[] = {2, 10, 40, 80, 80, 160, 300};
    draw_layout(plan, prng);
    draw_late(plan, prng);
    const uint64_t drawn = prng_below(prng, sizeof round_trips_ms / sizeof *round_trips_ms);
    plan->world.network.far_us = round_trips_ms[drawn] * UINT64_C(500);
    plan->world.node.anti_entropy = true; /* no read repairs another region */
    plan->region_fault_us = prng_chance(prng, 1, 6) ? 0 : 1000000 + prng_below(prng, 8000000);
    if (plan->serial) {
        keep_regions_healthy(plan, prng);
    }
    if (base == PLAN_MEMBERS && prng_chance(prng, 1, 3)) {
        line_faults_up(plan);
    }
}

void plan_regions_text(const struct plan *plan, struct buf *out) {
    if (!plan_has_regions(plan)) {
        return;
    }
    for (uint32_t region = 0; region < plan_region_count(plan); region++) {
        mem_printf(out, "%s%u", region == 0 ? "  regions of " : "+",
                   plan->world.region_sizes[region]);
    }
    mem_printf(out, " nodes, %" PRIu64 " ms apart, %s anti-entropy; ",
               plan->world.network.far_us / 500,
               plan->world.node.anti_entropy ? "with" : "without");
    mem_printf(out, "%s links fail, for %" PRIu64 " ms each\n",
               plan->has_healthy_regions ? "only their" : "their", plan->region_fault_us / 1000);
}
