/* sim/failovers: see failovers.h. */
#include "sim/workload/failovers.h"

#include "replication/cluster/member.h"
#include "replication/core/strictness.h"
#include "sim/world/parts/mem.h"

#define MEAN_US UINT64_C(1500000) /* between two commands */
#define UNDO_US 120000000
#define UNDO_STEP_US 200000

struct op *failovers_ask(struct world *world, uint32_t machine, uint32_t database,
                         const struct node_id *master, const struct node_id *successor) {
    const struct node_id ids[] = {*master, *successor};
    const struct op request = {.kind = CLIENT_FAILOVER,
                               .node = machine,
                               .client = UINT32_MAX,
                               .key = mem_blob(ids, sizeof ids),
                               .database = database};
    struct op *op = world_ask(world, &request);
    blob_unref(request.key);
    return op;
}

static void ask_to_fail_back(struct world *world, uint32_t machine) {
    (void)world_ask(world,
                    &(struct op){.kind = CLIENT_FAILBACK, .node = machine, .client = UINT32_MAX});
}

bool failovers_has_stepped_down(struct world *world, uint32_t machine) {
    struct member_view self = {0};
    if (world_state(world, machine) == NODE_RUNNING) {
        node_member(world_node(world, machine), MEMBER_SELF, world_instant(world, machine), &self);
    }
    return self.has_stepped_down;
}

void failovers_move_master(struct world *world, uint32_t machine, uint32_t database) {
    const struct node *node = world_node(world, machine);
    const uint16_t partition =
        slot_partition(strictness_slot(database), node_live(node)->conf->partitions);
    uint16_t list[PREFLIST_MAX_N];
    struct member_view up[PREFLIST_MAX_N];
    size_t homes = 0;
    size_t count = 0;
    const size_t listed = node_preflist(node, partition, list, PREFLIST_MAX_N, &homes);
    for (size_t i = 0; i < homes && i < listed; i++) {
        node_member(node, list[i], world_instant(world, machine), &up[count]);
        count += up[count].state == MEMBER_UP;
    }
    if (count < 2) {
        return;
    }
    size_t master = 0;
    while (master + 1 < count && up[master].has_stepped_down) {
        master++;
    }
    (void)failovers_ask(world, machine, database, &up[master].id, &up[master == 0].id);
}

static void schedule(struct failovers *failovers) {
    world_at(failovers->world,
             world_now_us(failovers->world) + 1 + prng_below(&failovers->prng, 2 * MEAN_US),
             FAILOVERS_STEP, 0, 0);
}

/* Where all requests must stay in their region, a strict database's successor could not. */
void failovers_start(struct failovers *out, struct world *world, const struct plan *plan) {
    *out = (struct failovers){.world = world, .plan = plan};
    prng_seed(&out->prng, plan->seed ^ UINT64_C(0x6661696c6f766572));
    out->is_on = prng_chance(&out->prng, 1, 4) && !plan->has_healthy_regions;
    if (out->is_on) {
        schedule(out);
    }
}

/* Now and then two operators give their commands at once. */
void failovers_step(struct failovers *failovers) {
    struct world *world = failovers->world;
    struct prng *prng = &failovers->prng;
    if (!failovers->is_on) {
        return;
    }
    for (int left = 1 + prng_chance(prng, 1, 4); left > 0; left--) {
        const uint32_t machine = (uint32_t)prng_below(prng, world_nodes(world));
        const bool is_strict = failovers->plan->strict_percent > 0 && prng_chance(prng, 2, 3);
        if (world_state(world, machine) != NODE_RUNNING) {
            continue;
        }
        if (prng_chance(prng, 1, 5)) {
            ask_to_fail_back(world, machine);
        } else if (failovers->plan->world.node.partitioner == PARTITIONER_DATABASE && !is_strict) {
            failovers_move_master(world, machine, 0);
        } else {
            failovers_move_master(world, machine, is_strict ? PLAN_STRICT_DATABASE : 1);
        }
    }
    schedule(failovers);
}

void failovers_stop(struct failovers *failovers) {
    failovers->is_on = false;
}

static bool has_open_command(struct world *world) {
    const struct history *history = world_history(world);
    for (size_t i = 0; i < history->count; i++) {
        const struct op *op = history->ops[i];
        if (op->kind == CLIENT_FAILOVER && !op->answered) {
            return true;
        }
    }
    return false;
}

bool failovers_undo(struct failovers *failovers) {
    struct world *world = failovers->world;
    const uint64_t until_us = world_now_us(world) + UNDO_US;
    bool is_left = failovers->is_on;
    failovers_stop(failovers);
    while (is_left && world_now_us(world) < until_us) {
        is_left = has_open_command(world);
        for (uint32_t machine = 0; machine < world_nodes(world); machine++) {
            if (failovers_has_stepped_down(world, machine) &&
                !*node_live(world_node(world, machine))->is_removed) {
                ask_to_fail_back(world, machine);
                is_left = true;
            }
        }
        world_elapse(world, is_left ? UNDO_STEP_US : 0);
    }
    return !is_left;
}
