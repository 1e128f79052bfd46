/* Scenarios: a replica whose answers come late, or never, and what requests do meanwhile. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "sim/scenarios/scenario.h"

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
    unsigned listed = 0;
    do {
        struct op *page = cluster_ask(c, &scan);
        cluster_expect_outcome(c, page, RD_OK);
        cluster_expect_true(c, ++pages < KEYS, "the scan gets on");
        struct resp_slice name;
        for (size_t at = 0; client_reply_next_key(&page->keys, &at, &name);) {
            listed++;
        }
        scan.cursor = page->next_cursor;
    } while (scan.cursor != 0);
    cluster_expect_true(c, pages > 1 && listed == KEYS + 1, "its short pages have all keys");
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

/* The only home replica falls silent while the other node is paused, which cannot know that. */
static void tell_death_in_a_pause(struct cluster *model) {
    struct world_conf conf;
    unsigned home = 0;
    assert(model == NULL);
    cluster_conf(&conf, 2);
    conf.node.partitions = 1;
    conf.node.n = conf.node.r = conf.node.w = 1;
    struct cluster *c = cluster_make(&conf);
    cluster_form(c);
    cluster_set(c, 1, "first", "v");
    cluster_elapse_ms(c, 2000);
    (void)cluster_homes(c, "k", &home, 1);
    const unsigned other = 1 + 2 - home;
    world_pause(cluster_world(c), other - 1);
    cluster_elapse_ms(c, 1500);
    world_pause(cluster_world(c), home - 1);
    world_resume(cluster_world(c), other - 1);
    cluster_elapse_ms(c, 10);
    cluster_set(c, other, "k", "v");
    world_resume(cluster_world(c), home - 1);
    cluster_elapse_ms(c, 15000);
    cluster_expect_everywhere(c, "k", "v");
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
    {"home_falls_silent_in_a_pause", "a fallback takes the write all the same", 0,
     tell_death_in_a_pause},
    {"restart_beside_late_frames", "those of the dead process do not lock the new one out", 0,
     tell_late_frames},
};

const struct scenario *scenario_list_late_answers(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
