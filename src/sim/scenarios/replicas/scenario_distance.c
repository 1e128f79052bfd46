/* Scenarios: nodes that are far apart, with the default settings. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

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

/* ---- one replica that is slow or silent ------------------------------------------------------ */

/* Four nodes and one partition. `order` gets its three home replicas, and then the other node. */
static struct cluster *begin_with_one_partition(unsigned order[4]) {
    struct world_conf conf;
    cluster_conf(&conf, 4);
    conf.node.partitions = 1;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    cluster_set(c, 1, "k", "v");
    cluster_elapse_ms(c, 2000);
    (void)cluster_homes(c, "k", order, 3);
    order[3] = 1 + 2 + 3 + 4 - order[0] - order[1] - order[2];
    return c;
}

static void expect_prompt(struct cluster *c, struct op *op) {
    cluster_expect_outcome(c, op, RD_OK);
    cluster_expect_true(c, op->answered_us - op->asked_us < 50000, "it waits for no slow node");
}

static void tell_flush_beside_a_pause(struct cluster *model) {
    unsigned order[4];
    assert(model == NULL);
    struct cluster *c = begin_with_one_partition(order);
    world_pause(cluster_world(c), order[2] - 1);
    cluster_set(c, order[0], "k", "w");
    cluster_elapse_ms(c, 1000);
    const struct op flush = {.kind = CLIENT_FLUSH, .node = order[0] - 1, .count = 1000};
    expect_prompt(c, cluster_ask(c, &flush));
    world_resume(cluster_world(c), order[2] - 1);
    cluster_elapse_ms(c, 3000);
    cluster_expect_everywhere(c, "k", "");
    cluster_stop(&c);
}

/* Its answers come after a quarter of request-timeout, when the flush would try something else. */
static void tell_flush_beside_a_slow_home(struct cluster *model) {
    unsigned order[4];
    assert(model == NULL);
    struct cluster *c = begin_with_one_partition(order);
    network_set_slow(world_network(cluster_world(c)), order[2] - 1, 75000);
    const struct op flush = {.kind = CLIENT_FLUSH, .node = order[0] - 1, .count = 1000};
    cluster_expect_outcome(c, cluster_ask(c, &flush), RD_OK);
    cluster_elapse_ms(c, 3000);
    cluster_expect_everywhere(c, "k", "");
    cluster_stop(&c);
}

/* The reads show that the first home replica is slow. It is also the one that has answered last. */
static void tell_slow_first_home(struct cluster *model) {
    unsigned order[4];
    assert(model == NULL);
    struct cluster *c = begin_with_one_partition(order);
    network_set_slow(world_network(cluster_world(c)), order[0] - 1, 75000);
    for (int i = 0; i < 20; i++)
        cluster_expect_outcome(c, cluster_get_r_later(c, order[3], "k", 3), RD_OK);
    expect_prompt(c, cluster_set_later(c, order[3], "k", "w"));
    const struct op scan = {.kind = CLIENT_SCAN, .node = order[3] - 1, .count = 10};
    expect_prompt(c, cluster_ask(c, &scan));
    cluster_stop(&c);
}

static void tell_slow_scan(struct cluster *model) {
    unsigned order[4];
    assert(model == NULL);
    struct cluster *c = begin_with_one_partition(order);
    cluster_crash(c, order[2]);
    cluster_crash(c, order[3]);
    cluster_elapse_ms(c, 1000);
    struct disk_conf *disks = world_disk_conf(cluster_world(c));
    const uint64_t usual_us = disks->get_min_us;
    disks->get_min_us = 150000; /* longer than a scan waits before it asks others */
    const struct op scan = {.kind = CLIENT_SCAN, .node = order[0] - 1, .count = 10};
    cluster_expect_outcome(c, cluster_ask(c, &scan), RD_OK);
    disks->get_min_us = usual_us;
    cluster_stop(&c);
}

static void tell_silent_fallback(struct cluster *model) {
    unsigned order[4];
    assert(model == NULL);
    struct cluster *c = begin_with_one_partition(order);
    cluster_crash(c, order[2]);
    cluster_elapse_ms(c, 1000);
    cluster_lose(c, order[3], order[0], WIRE_SCAN_ANSWER, UINT32_MAX);
    const struct op scan = {.kind = CLIENT_SCAN, .node = order[0] - 1, .count = 10};
    cluster_expect_outcome(c, cluster_ask(c, &scan), RD_OK);
    cluster_stop(&c);
}

/* Nearly each key has its own slot, and so costs its own read. */
static void tell_many_slow_reads(struct cluster *model) {
    enum { KEYS = 100 };
    unsigned order[4];
    char key[32];
    assert(model == NULL);
    struct cluster *c = begin_with_one_partition(order);
    for (unsigned i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof key, "k%u", i);
        cluster_set(c, order[0], key, "v");
    }
    struct disk_conf *disks = world_disk_conf(cluster_world(c));
    const uint64_t usual_us = disks->get_min_us;
    disks->get_min_us = 10000;
    struct op scan = {.kind = CLIENT_SCAN, .node = order[0] - 1, .count = 2 * KEYS};
    unsigned pages = 0;
    do {
        struct op *page = cluster_ask(c, &scan);
        cluster_expect_outcome(c, page, RD_OK);
        cluster_expect_true(c, ++pages < KEYS, "the scan gets on");
        scan.cursor = page->next_cursor;
    } while (scan.cursor != 0);
    disks->get_min_us = usual_us;
    cluster_stop(&c);
}

static void tell_first_proof(struct cluster *model) {
    unsigned order[4];
    assert(model == NULL);
    struct cluster *c = begin_with_one_partition(order);
    world_pause(cluster_world(c), order[0] - 1);
    cluster_elapse_ms(c, 1500);
    cluster_hold(c, order[1], order[0]);
    cluster_hold(c, order[2], order[0]);
    cluster_hold(c, order[1], order[3]); /* or that one would vouch for them */
    cluster_hold(c, order[2], order[3]);
    world_resume(cluster_world(c), order[0] - 1);
    cluster_elapse_ms(c, 10);
    struct op *read = cluster_get_later(c, order[0], "k");
    struct op *write = cluster_set_later(c, order[0], "k", "w");
    cluster_elapse_ms(c, 10);
    cluster_heal_all(c);
    cluster_expect_outcome(c, read, RD_OK);
    cluster_expect_outcome(c, write, RD_OK);
    cluster_expect_true(c, read->stand_ins + write->stand_ins == 0, "no fallback has counted");
    cluster_stop(&c);
}

/* n3 is killed while its frames to n1 are delayed. They go on arriving, one after the other. */
static void tell_late_frames(struct cluster *model) {
    enum { WRITES = 30, VALUE_BYTES = 5000 };
    char value[VALUE_BYTES] = {0};
    char key[32];
    assert(model == NULL);
    struct cluster *c = cluster_start(3);
    memset(value, 'v', sizeof value - 1);
    world_network_conf(cluster_world(c))->bytes_per_s = 10 * VALUE_BYTES;
    for (unsigned i = 0; i < WRITES; i++) {
        (void)snprintf(key, sizeof key, "k%u", i);
        (void)cluster_set_later(c, 3, key, value);
    }
    cluster_elapse_ms(c, 20);
    world_network_conf(cluster_world(c))->bytes_per_s = 0;
    cluster_crash(c, 3);
    cluster_restart(c, 3);
    for (unsigned i = 0; i < 50; i++) {
        cluster_elapse_ms(c, 100);
        const struct op *read = cluster_await(c, cluster_get_r_later(c, 3, "k", 1));
        cluster_expect_true(c, read->err == RD_OK || strstr(read->text, "another process") == NULL,
                            "n3 is not taken for a copy");
    }
    cluster_set(c, 3, "k", "v");
    cluster_stop(&c);
}

static const struct scenario scenarios[] = {
    {"far_nodes_raise_no_alarm", "round trips of up to 300 ms need no settings", 0, tell_far_nodes},
    {"route_becomes_longer", "nodes follow a distance that changes", 0, tell_longer_route},
    {"small_w_is_not_slower", "in a whole database it costs no round trip", 0, tell_small_w},
    {"far_node_catches_up", "windows grow with the distance", 0, tell_catching_up},
    {"flush_beside_a_slow_replica", "FLUSHDB uses its late answers", 0,
     tell_flush_beside_a_slow_home},
    {"flush_beside_a_paused_replica", "FLUSHDB does not wait for a suspect", 0,
     tell_flush_beside_a_pause},
    {"first_home_is_slow", "a forwarded SET and a SCAN go around it", 0, tell_slow_first_home},
    {"scan_needs_a_slow_replica", "its late answers count", 0, tell_slow_scan},
    {"scan_beside_a_silent_fallback", "R home replicas are enough", 0, tell_silent_fallback},
    {"scan_on_slow_disks", "a page that would take too long is cut short", 0, tell_many_slow_reads},
    {"fallback_answers_first_after_a_pause", "the home replicas are not missing for that", 0,
     tell_first_proof},
    {"restart_beside_late_frames", "those of the dead process do not lock the new one out", 0,
     tell_late_frames},
};

const struct scenario *scenario_list_distance(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
