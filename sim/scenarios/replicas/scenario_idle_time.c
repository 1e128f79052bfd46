/* Scenarios: background work uses the time that clients leave (core/pacing/budget.h). */
#include <stdio.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"

enum { MISSED_KEYS = 2000, MOST_MS = 60000 };

static uint64_t count_keys(struct cluster *c, unsigned node) {
    return store_live_count(world_disk(cluster_world(c), node - 1)->store, 0, SLOT_COUNT - 1);
}

static void write_keys(struct cluster *c, unsigned count) {
    char key[32];
    for (unsigned i = 1; i <= count; i++) {
        (void)snprintf(key, sizeof key, "key%u", i);
        struct op *op = cluster_set_later(c, 1, key, "v");
        if (i % 500 == 0) {
            cluster_expect_outcome(c, op, RD_OK);
        }
    }
}

/* How many milliseconds n3 takes from its first missed key to its last, while n1 gets a command in
 * each `period_ms`. The cluster is left in `*out`, to be stopped. */
static unsigned catch_up(bool has_hints, unsigned period_ms, struct cluster **out) {
    struct world_conf conf;
    unsigned taken_ms = 0;
    cluster_conf(&conf, 3);
    conf.network.delay_min_us = 100;
    conf.disk = (struct disk_conf){.get_min_us = 10, .commit_min_us = 100};
    conf.check_every = 0;
    conf.node.trace = false;
    conf.node.hinted_handoff = has_hints;
    conf.node.anti_entropy = !has_hints;
    struct cluster *c = *out = places_begin_with(&conf, 3);
    (void)cluster_command(c, 1, "INCR busy");
    cluster_elapse_ms(c, 100);
    cluster_isolate(c, 3);
    cluster_elapse_ms(c, 2000);
    write_keys(c, MISSED_KEYS);
    cluster_heal_all(c);
    for (unsigned ms = 1; count_keys(c, 3) <= MISSED_KEYS; ms++) {
        const bool has_begun = count_keys(c, 3) > 1;
        cluster_expect_true(c, ms < MOST_MS, "n3 catches up");
        if (has_begun && ++taken_ms % period_ms == 0) {
            (void)cluster_command_later(c, 1, "INCR busy");
        }
        cluster_elapse_ms(c, 1);
    }
    cluster_elapse_ms(c, 1000);
    return taken_ms;
}

static void tell_light_traffic(struct cluster *none) {
    (void)none;
    for (int has_hints = 0; has_hints <= 1; has_hints++) {
        struct cluster *c = NULL;
        const unsigned idle_ms = catch_up(has_hints, MOST_MS, &c);
        cluster_stop(&c);
        const unsigned light_ms = catch_up(has_hints, 20, &c);
        cluster_expect_true(c, light_ms <= 2 * idle_ms, "light traffic leaves half of the rate");
        cluster_stop(&c);
        const unsigned heavy_ms = catch_up(has_hints, 1, &c);
        const unsigned in_a_ms = has_hints ? 80 : 400; /* if it had all of both nodes' time */
        cluster_expect_true(c, heavy_ms >= 3 * MISSED_KEYS / in_a_ms,
                            "heavy traffic leaves a third of their time at most");
        cluster_stop(&c);
    }
}

static const struct scenario scenarios[] = {
    {"catching_up_beside_light_traffic", "hints and repairs use the time between requests", 0,
     tell_light_traffic},
};

const struct scenario *scenario_list_idle_time(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
