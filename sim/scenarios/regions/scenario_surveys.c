/* Scenarios: counters in a cluster with regions (replication/owner/common/surveys.h). */
#include <string.h>

#include "replication/values/counting.h"
#include "sim/scenarios/regions/region_stage.h"
#include "sim/scenarios/scenario.h"
#include "sim/world/parts/mem.h"
#include "sim/world/stored.h"

static void increment(struct cluster *c, unsigned node, unsigned times, uint64_t pause_ms) {
    for (unsigned i = 0; i < times; i++) {
        regions_quickly(c, cluster_command_later(c, node, "HINCRBY k n 1"));
        cluster_elapse_ms(c, pause_ms);
    }
}

/* What one more `command` through n1 sends to the other regions. */
static uint64_t bytes_across(struct cluster *c, const char *command) {
    const uint64_t before = shown_stats(c).far_bytes;
    regions_quickly(c, cluster_command_later(c, 1, "%s", command));
    cluster_elapse_ms(c, 10);
    return shown_stats(c).far_bytes - before;
}

static void tell_near_agreement(struct cluster *none) {
    (void)none;
    const struct world_conf conf = regions_conf(3, 3, 0);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    increment(c, 1, 30, 20);
    cluster_elapse_ms(c, REGIONS_TRIP_MS);
    regions_cut(c, 3, true);
    regions_ask(c, 4, "HDEL k n", "1");
    increment(c, 1, 16, 20);
    regions_heal(c);
    regions_ask_all(c, "HGET k n", "16");
    cluster_stop(&c);
}

static void tell_never_folded(struct cluster *none) {
    (void)none;
    const struct world_conf conf = regions_conf(3, 1, 0);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    increment(c, 1, 20, 20);
    const uint64_t early = bytes_across(c, "HINCRBY k n 1");
    for (unsigned i = 0; i < 80; i++) {
        increment(c, 1, 1, 10);
        increment(c, 4, 1, 10);
    }
    cluster_expect_true(c, bytes_across(c, "HINCRBY k n 1") < 3 * early,
                        "a counter that is busy in both regions stays short");
    increment(c, 1, 40, 300);
    cluster_expect_true(c, bytes_across(c, "HINCRBY k n 1") < 3 * early, "and so does a slow one");
    cluster_elapse_ms(c, REGIONS_TRIP_MS);
    regions_ask_all(c, "HGET k n", "223");
    cluster_stop(&c);
}

/* The far owner has computed a removal, which no row has yet when the survey comes. */
static void tell_overtaking(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(1, 3, 0);
    unsigned far[PREFLIST_MAX_N];
    conf.node.partitioner = PARTITIONER_DATABASE;
    conf.network.far_us = 3000;
    struct cluster *c = regions_begin(&conf, conf.nodes);
    (void)regions_near(c, 2, "k", far);
    increment(c, 1, 4, 10);
    regions_ask(c, far[0], "INCR other", "1");
    cluster_elapse_ms(c, 5);
    cluster_keep(c, far[0], far[1], WIRE_OWNERS, UINT32_MAX);
    cluster_keep(c, far[0], far[2], WIRE_OWNERS, UINT32_MAX);
    struct op *removal = cluster_command_later(c, far[0], "HDEL k n");
    increment(c, 1, 4, 1);
    cluster_elapse_ms(c, 12);
    cluster_expect_true(c, shown_stats(c).surveys > 0 && !removal->answered,
                        "a survey has ended while the removal is open");
    increment(c, 1, 1, 0);
    cluster_release(c);
    cluster_expect_reply(c, removal, "1");
    cluster_elapse_ms(c, 1000);
    regions_ask_all(c, "HGET k n", "5");
    cluster_stop(&c);
}

/* What n1 stores: the bytes of a collection, or the siblings of a string. */
static uint64_t stored_size(struct cluster *c, const char *name) {
    struct blob *key = mem_blob(name, strlen(name));
    struct stored_copy copies[PREFLIST_MAX_N];
    const size_t count = stored_copies(cluster_world(c), key, copies, PREFLIST_MAX_N);
    uint64_t size = 0;
    for (size_t i = 0; i < count; i++) {
        struct object *object = &copies[i].object;
        if (copies[i].machine == 0) {
            size = object->collection != NULL ? object->collection->summary.bytes : object->count;
        }
        object_free(object);
    }
    blob_unref(key);
    cluster_expect_true(c, size > 0, "the key is stored");
    return size;
}

/* Each start of a node is a new actor. */
static void tell_restarts(struct cluster *none) {
    (void)none;
    const struct world_conf conf = regions_conf(1, 1, 0);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    uint64_t most_siblings = 0;
    for (unsigned i = 0; i < 16; i++) {
        cluster_crash(c, 1);
        cluster_restart(c, 1);
        cluster_await_up(c, 1);
        cluster_elapse_ms(c, 1000);
        for (unsigned k = 0; k < 4; k++) {
            const unsigned node = k == 0 ? 2 : 1;
            regions_quickly(c, cluster_command_later(c, node, "INCR {k}sum\nHINCRBY k n 1"));
            cluster_elapse_ms(c, 2 * (uint64_t)REGIONS_TRIP_MS);
        }
        most_siblings = most(most_siblings, stored_size(c, "{k}sum"));
    }
    cluster_expect_true(c, most_siblings <= COUNTING_PARTS + 3, "the parts are gathered");
    regions_ask_all(c, "GET {k}sum", "64");
    regions_ask_all(c, "HGET k n", "64");
    cluster_stop(&c);
}

/* A counter that six processes have incremented by 100, and what another region does to it. */
struct removal {
    const char *add, *remove, *read;
    const char *left; /* beside one more increment */
};

static void remove_beside_gathering(const struct removal *removal, bool is_cut) {
    const struct world_conf conf = regions_conf(1, 1, 0);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    for (unsigned i = 0; i < 6; i++) {
        cluster_crash(c, 1);
        cluster_restart(c, 1);
        cluster_await_up(c, 1);
        cluster_elapse_ms(c, 1000);
        cluster_command(c, 1, "%s", removal->add);
        cluster_elapse_ms(c, 1000);
    }
    const uint64_t before = stored_size(c, "k");
    if (is_cut) {
        regions_cut(c, 1, false);
        cluster_elapse_ms(c, 10000);
    }
    cluster_command(c, 2, "%s", removal->remove);
    cluster_command(c, 1, "%s", removal->add);
    cluster_expect_true(c, stored_size(c, "k") < before, "the increments are gathered");
    cluster_command(c, 1, "%s", removal->add);
    regions_heal(c);
    regions_ask_all(c, removal->read, removal->left);
    struct op *siblings = cluster_get(c, 2, "k");
    cluster_expect_true(c, siblings->object.count <= 1, "no sibling shows the old sum");
    cluster_stop(&c);
}

static void tell_gathering(struct cluster *none) {
    (void)none;
    static const struct removal removals[] = {
        {"INCRBY k 100", "DEL k", "GET k", "200"},
        {"INCRBY k 100", "SET k 5", "GET k", "205"},
        {"INCRBY k 100", "PEXPIRE k 2000", "GET k", "(nil)"},
        {"HINCRBY k n 100", "HDEL k n", "HGET k n", "200"},
        {"HINCRBY k n 100", "PEXPIRE k 2000", "HGET k n", "(nil)"},
        {"ZINCRBY k 100 n", "DEL k", "ZSCORE k n", "200"},
    };
    for (size_t i = 0; i < 2 * sizeof removals / sizeof *removals; i++) {
        remove_beside_gathering(&removals[i / 2], i % 2 == 0);
    }
}

static void flush(struct cluster *c, unsigned node) {
    struct op request = {.kind = CLIENT_FLUSH, .node = node - 1, .count = 1000};
    do {
        struct op *page = cluster_ask(c, &request);
        cluster_expect_outcome(c, page, RD_OK);
        request.cursor = page->next_cursor;
    } while (request.cursor != 0);
}

/* A second FLUSHDB, and one behind a DEL, must keep what the first deletion has noted. */
static void tell_flush(struct cluster *none) {
    (void)none;
    for (unsigned deletions = 0; deletions < 3; deletions++) {
        const struct world_conf conf = regions_conf(3, 3, 0);
        struct cluster *c = regions_begin(&conf, conf.nodes);
        regions_ask(c, 4, "INCRBY k 1000", "1000");
        cluster_elapse_ms(c, REGIONS_TRIP_MS);
        regions_cut(c, 3, false);
        cluster_elapse_ms(c, 1000);
        if (deletions == 1) {
            flush(c, 2);
        } else if (deletions == 2) {
            regions_ask(c, 2, "GETDEL k", "1000");
        }
        flush(c, 1);
        regions_ask(c, 4, "INCR k", "1001");
        regions_heal(c);
        regions_ask_all(c, "GET k", "1");
        cluster_stop(&c);
    }
}

static void tell_repeated_add(struct cluster *none) {
    (void)none;
    const struct world_conf conf = regions_conf(3, 3, 0);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    regions_ask(c, 1, "SADD k red", "1");
    cluster_elapse_ms(c, REGIONS_TRIP_MS);
    regions_ask(c, 4, "SREM k red", "1");
    regions_ask(c, 1, "SADD k red", "0");
    cluster_elapse_ms(c, REGIONS_TRIP_MS);
    regions_ask_all(c, "SISMEMBER k red", "1");
    cluster_stop(&c);
}

static const struct scenario scenarios[] = {
    {"folds_on_near_agreement", "a far removal takes what it has seen", 0, tell_near_agreement},
    {"counter_is_never_folded", "surveys keep it short", 0, tell_never_folded},
    {"survey_overtakes_the_log", "its answer has the open entries too", 0, tell_overtaking},
    {"counter_outlives_restarts", "regions gather its parts", 0, tell_restarts},
    {"removal_beside_gathering", "it takes all that an old survey allows to gather", 0,
     tell_gathering},
    {"flush_beside_a_far_increment", "what it has deleted does not count again", 0, tell_flush},
    {"repeated_add_in_regions", "it wins against a removal on its way", 0, tell_repeated_add},
};

const struct scenario *scenario_list_surveys(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
