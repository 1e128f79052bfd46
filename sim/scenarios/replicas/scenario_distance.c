/* Scenarios: nodes that are far apart, with the default settings. */
#include <assert.h>
#include <stdio.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/scenarios/stage.h"

#define MISSED_KEYS 3000

static struct world_conf far_conf(const struct cluster *model, bool is_whole, uint64_t trip_ms) {
    struct world_conf conf = stage_conf(NULL, is_whole);
    assert(model == NULL);
    conf.network.delay_min_us = trip_ms * 500;
    conf.network.delay_mean_us = trip_ms * 10;
    return conf;
}

/* ---- commands -------------------------------------------------------------------------------- */

static void expect_calm(struct stage *s, int first_id) {
    const struct node_stats before = shown_stats(s->cluster);
    char text[32];
    for (int i = 0; i < 15; i++) { /* each new partition begins with a takeover */
        cluster_expect_reply(s->cluster,
                             stage_send(s, 1 + (unsigned)i % 5, "INCR c%d", first_id + i), "1");
        (void)snprintf(text, sizeof text, "%d", first_id + i);
        stage_ask(s, 1 + (unsigned)i % 5, "INCR {k}id", text);
        cluster_set(s->cluster, 1 + (unsigned)i % 5, "plain", text);
        cluster_expect(s->cluster, 5 - (unsigned)i % 5, "plain", text);
        cluster_elapse_ms(s->cluster, (uint64_t)i % 4 * 300);
    }
    const struct node_stats after = shown_stats(s->cluster);
    cluster_expect_true(s->cluster,
                        after.owner_takeovers == before.owner_takeovers &&
                            after.commands_unfenced == before.commands_unfenced &&
                            after.hints_kept == before.hints_kept,
                        "nobody is passed over");
}

static void tell_far_nodes(struct cluster *model) {
    static const uint64_t trips_ms[] = {30, 80, 300};
    for (size_t i = 0; i < 2 * sizeof trips_ms / sizeof *trips_ms; i++) {
        const struct world_conf conf = far_conf(model, i % 2 == 1, trips_ms[i / 2]);
        struct stage s = stage_begin(&conf);
        expect_calm(&s, 1);
        stage_end(&s, "0 0", NULL);
    }
}

static void tell_longer_route(struct cluster *model) {
    const struct world_conf conf = far_conf(model, false, 2);
    struct stage s = stage_begin(&conf);
    world_network_conf(cluster_world(s.cluster))->delay_min_us = 150000;
    cluster_elapse_ms(s.cluster, 20000);
    expect_calm(&s, 1);
    world_network_conf(cluster_world(s.cluster))->delay_min_us = 1000;
    cluster_elapse_ms(s.cluster, 1000);
    stage_silence(&s, s.a);
    const uint64_t began_ms = shown_wall_ms(s.cluster);
    stage_ask(&s, s.b, "INCR {k}id", "16");
    cluster_expect_true(s.cluster, shown_wall_ms(s.cluster) - began_ms < 250,
                        "takeovers are quick again");
    stage_end(&s, "0 0", NULL);
}

static uint64_t ms_of_a_write(struct stage *s, uint32_t w) {
    const uint64_t began_ms = shown_wall_ms(s->cluster);
    struct op *op = stage_send(s, s->d, "INCR {k}id");
    op->w = w;
    cluster_expect_outcome(s->cluster, op, RD_OK);
    return shown_wall_ms(s->cluster) - began_ms;
}

static void tell_small_w(struct cluster *model) {
    const struct world_conf conf = far_conf(model, true, 80);
    struct stage s = stage_begin(&conf);
    (void)ms_of_a_write(&s, 2);
    const uint64_t usual_ms = ms_of_a_write(&s, 2);
    cluster_expect_true(s.cluster, ms_of_a_write(&s, 1) < usual_ms + 40, "no round trip is added");
    stage_end(&s, "0 0", NULL);
}

/* ---- catching up ----------------------------------------------------------------------------- */

static uint64_t live_keys(struct cluster *c, unsigned node) {
    return store_live_count(world_disk(cluster_world(c), node - 1)->store, 0, SLOT_COUNT - 1);
}

/* The windows of a near peer would take more round trips than are allowed here. */
static void catch_up(const struct cluster *model, bool has_hints) {
    const uint64_t trip_ms = 80, most_trips = has_hints ? 25 : 100;
    struct world_conf conf;
    char key[32];
    assert(model == NULL);
    cluster_conf(&conf, 3);
    conf.network = far_conf(model, false, trip_ms).network;
    conf.check_every = 0;
    conf.node.hinted_handoff = has_hints;
    conf.node.anti_entropy = !has_hints;
    conf.node.anti_entropy_interval_ms = 1000;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    cluster_set(c, 1, "first", "v");
    cluster_isolate(c, 3);
    cluster_elapse_ms(c, 2000);
    for (int i = 1; i <= MISSED_KEYS; i++) {
        (void)snprintf(key, sizeof key, "key%d", i);
        struct op *op = cluster_set_later(c, 1, key, "v");
        if (i % 500 == 0)
            cluster_expect_outcome(c, op, RD_OK);
    }
    cluster_heal_all(c);
    cluster_await_up(c, 3);
    cluster_elapse_ms(c, most_trips * trip_ms);
    cluster_expect_true(c, live_keys(c, 3) == MISSED_KEYS + 1, "n3 has all keys");
    cluster_stop(&c);
}

static void tell_catching_up(struct cluster *model) {
    catch_up(model, true);
    catch_up(model, false);
}

static const struct scenario scenarios[] = {
    {"far_nodes_raise_no_alarm", "round trips of up to 300 ms need no settings", 0, tell_far_nodes},
    {"route_becomes_longer", "nodes follow a distance that changes", 0, tell_longer_route},
    {"small_w_is_not_slower", "in a whole database it costs no round trip", 0, tell_small_w},
    {"far_node_catches_up", "windows grow with the distance", 0, tell_catching_up},
};

const struct scenario *scenario_list_distance(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
