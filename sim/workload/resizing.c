/* sim/resizing: see resizing.h. */
#include "sim/workload/resizing.h"

#include <string.h>

#include "sim/world/parts/mem.h"

#define RESIZING_MEAN_US 700000

struct op *resizing_ask(struct world *world, uint32_t machine, const char *table) {
    const struct op request = {.kind = CLIENT_SET_REPLICAS,
                               .node = machine,
                               .client = UINT32_MAX,
                               .key = mem_blob(table, strlen(table))};
    struct op *op = world_ask(world, &request);
    blob_unref(request.key);
    return op;
}

bool resizing_all_show(struct world *world, const char *table, const char *step) {
    for (uint32_t i = 0; i < world_nodes(world); i++) {
        const struct node *node = world_node(world, i);
        struct replicas_view view;
        if (node == NULL || *node_live(node)->is_removed) {
            continue;
        }
        node_replicas(node, &view);
        if (strcmp(view.table, table) != 0 || strcmp(view.step, step) != 0) {
            return false;
        }
    }
    return true;
}

static const char *final_table(const struct plan *plan) {
    return plan_has_regions(plan) ? "r0 3 r1 3" : "3";
}

bool resizing_is_done(const struct resizing *resizing) {
    return resizing->plan == NULL ||
           resizing_all_show(resizing->world, final_table(resizing->plan), "none");
}

void resizing_start(struct resizing *out, struct world *world, const struct plan *plan) {
    if (plan->resizes) {
        *out = (struct resizing){.world = world, .plan = plan};
        prng_seed(&out->prng, plan->seed ^ UINT64_C(0x726573697a65));
        resizing_step(out);
    }
}

static const char *draw_table(struct resizing *resizing, const struct node *node) {
    static const char *const tables[4][5] = {
        {"3", "3", "4", "5", "5"},
        {"r0 3", "r0 3", "r0 3 r1 1", "r0 3 r1 3", "r0 4 r1 3"},
        {"1", "1", "2", "3", "4"},
        {"2", "2", "2", "3", "3"}};
    const bool has_regions = plan_has_regions(resizing->plan);
    if (has_regions && !node_live(node)->conf->has_regions) {
        return "r0 3";
    }
    const size_t row =
        resizing->plan->goes_low ? 2U + (world_nodes(resizing->world) < 5) : has_regions;
    return resizing->is_ending ? final_table(resizing->plan)
                               : tables[row][prng_below(&resizing->prng, 5)];
}

static void count_changes(struct resizing *resizing) {
    const struct node *first = world_node(resizing->world, 0);
    struct replicas_view view = {0};
    if (first != NULL) {
        node_replicas(first, &view);
    }
    if (view.is_changing && strcmp(view.table, resizing->seen) != 0) {
        memcpy(resizing->seen, view.table, sizeof resizing->seen);
        resizing->changes++;
    }
    struct node_stats stats = {0};
    if (view.is_changing) {
        world_stats(resizing->world, &stats);
    }
    if (resizing->blind_rows_before != 0 && stats.blind_rows > resizing->blind_rows_before) {
        resizing->blind_rows += stats.blind_rows - resizing->blind_rows_before;
    }
    resizing->blind_rows_before = stats.blind_rows;
}

/* Now and then two operators give their commands at once. */
void resizing_step(struct resizing *resizing) {
    struct world *world = resizing->world;
    const bool rests = resizing->is_ending && resizing_is_done(resizing);
    count_changes(resizing);
    for (int left = 1 + prng_chance(&resizing->prng, 1, 4); left > 0 && !rests; left--) {
        const uint32_t machine = (uint32_t)prng_below(&resizing->prng, world_nodes(world));
        if (world_state(world, machine) == NODE_RUNNING) {
            (void)resizing_ask(world, machine, draw_table(resizing, world_node(world, machine)));
        }
    }
    world_at(world, world_now_us(world) + 1 + prng_below(&resizing->prng, 2 * RESIZING_MEAN_US),
             RESIZING_STEP, 0, 0);
}
