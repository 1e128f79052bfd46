/* See spread_scene.h. */
#include "sim/servers/scenarios/spread_scene.h"

const struct spread_record *spread_scene_record(const struct scene *scene, int node) {
    return node_live(scene_taps(scene, node)->process.node)->spread;
}

bool spread_scene_is_changing(const struct scene *scene, bool counts_moves) {
    for (int node = 1; node <= scene->site->node_count; node++) {
        if (!scene_runs(scene, node) || scene->site->kernel.hosts[node].is_paused) {
            continue;
        }
        const struct spread_summary all =
            spread_summarize(spread_scene_record(scene, node), SPREAD_ANY_DATABASE);
        if (all.is_held || (counts_moves && (all.moves_out || all.moves_back))) {
            return true;
        }
    }
    return false;
}

static void await_records(const struct scene *scene, bool counts_moves) {
    const struct kernel *kernel = &scene->site->kernel;
    const uint64_t end_us = kernel->now_us + 60 * SECOND;
    while (spread_scene_is_changing(scene, counts_moves)) {
        scene_expect_true(scene, kernel->now_us < end_us, "the change ends within a minute");
        scene_elapse_ms(scene, 2);
    }
}

void spread_scene_change(const struct scene *scene, int node, const char *words) {
    scene_expect(scene, scene_send(scene, node, "DYNCLUSTER %s", words), "OK");
    await_records(scene, false);
}

void spread_scene_let_sweep(const struct scene *scene, bool may) {
    for (int node = 1; node <= SITE_MOST_NODES; node++) {
        scene_taps(scene, node)->stops_sweep = !may;
    }
}

void spread_scene_let_pass(const struct scene *scene, int node, uint32_t count) {
    scene_taps(scene, node)->process.passing = count;
}

void spread_scene_settle(const struct scene *scene) {
    spread_scene_let_sweep(scene, true);
    await_records(scene, true);
}
