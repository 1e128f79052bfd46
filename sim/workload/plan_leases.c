/* sim/plan: which nodes hold read leases, and the plans of PLAN_LEASES (lease_rounds.h).
 *
 * These have a quick network, since a slow follower gets no lease. They have neither the other
 * clients nor the other faults, but members and replica counts may change. */
#include "sim/workload/plan.h"

#include "sim/world/parts/mem.h"
#include "sim/world/world.h"

#define SECOND_US UINT64_C(1000000)

static uint32_t draw_machines(const struct plan *plan, struct prng *prng) {
    return (uint32_t)prng_below(prng, UINT64_C(1) << plan->world.nodes);
}

/* All in half of the plans, none in a quarter. */
void plan_draw_holders(struct plan *plan, struct prng *prng) {
    const uint64_t kind = prng_below(prng, 4);
    plan->world.node.holds_read_leases = kind > 0 || plan->mode == PLAN_LEASES;
    plan->world.without_leases = kind == 1 ? draw_machines(plan, prng) : 0;
    if (plan->mode == PLAN_LEASES && kind == 0 && !plan->resizes && plan->members_us == 0) {
        plan->world.of_last_release = UINT32_C(1) << prng_below(prng, plan->world.nodes);
    }
}

static void draw_cluster(struct plan *plan, struct prng *prng) {
    static const uint32_t replicas[] = {2, 3, 3, 3, 3, 3, 3, 5};
    const uint32_t n = replicas[prng_below(prng, sizeof replicas / sizeof *replicas)];
    const uint64_t kind = prng_below(prng, 8);
    struct world_conf *world = &plan->world;
    world_conf_default(world, n + (kind == 0), prng_u64(prng));
    if (kind == 1) {
        plan->resizes = world->has_default_quorums = true;
        world->nodes = 5;
    } else if (kind == 2) {
        plan->members_us = 2 * SECOND_US;
        plan->late = 1;
        world->nodes = 4;
    } else {
        world->node.n = n;
        world->node.r = world->node.w = (n / 2) + 1;
    }
    world->node.partitions = 8;
    world->node.commits_sync = prng_chance(prng, 1, 5);
    world->node.read_repair = prng_chance(prng, 3, 4);
    world->node.anti_entropy = true;
    world->node.tree_node_entries = prng_chance(prng, 1, 2) ? 2 : 0;
    world->zones = 1;
    world->check_every = 1024;
    world->memory = true;
    world->resident = prng_chance(prng, 5, 6);
}

void plan_leases_draw(struct plan *plan, struct prng *prng) {
    static const int64_t skews[] = {0, 0, 0, 5000, 100000, 60 * SECOND_US, 60 * SECOND_US};
    draw_cluster(plan, prng);
    struct world_conf *world = &plan->world;
    world->turn_us = prng_below(prng, 100);
    world->network.delay_min_us = 50 + prng_below(prng, 200);
    world->network.delay_mean_us = prng_below(prng, 200);
    world->disk.commit_mean_us = 20 + prng_below(prng, 200);
    plan->skew_us = skews[prng_below(prng, sizeof skews / sizeof *skews)];
    plan->write_percent = 10 + (uint32_t)prng_below(prng, 50);
    plan->dynset_percent = prng_chance(prng, 1, 2) ? 0 : 25;
}

void plan_leases_text(const struct plan *plan, struct buf *out) {
    const struct world_conf *world = &plan->world;
    mem_printf(out, "  read leases are held by:");
    for (uint32_t i = 0; world->node.holds_read_leases && i < world->nodes; i++) {
        if ((world->without_leases >> i & 1) == 0) {
            mem_printf(out, " n%u", i + 1);
        }
    }
    if (world->of_last_release != 0) {
        mem_printf(out, "; n%d speaks the protocol of the last release",
                   __builtin_ctz(world->of_last_release) + 1);
    }
    mem_printf(out, "\n");
}
