/* Scenarios: a replica of a large slot recovers, and what healthy nodes read meanwhile. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/core/scan_page.h"
#include "sim/experiments/lab_disk.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/world/parts/mem.h"

enum { KEY_BYTES = 32, AT_ONCE = 64 };

/* As lab_disk_fill_slot names them. */
static const char *name_of(unsigned number, char key[KEY_BYTES]) {
    (void)snprintf(key, KEY_BYTES, "{tag}%u", number);
    return key;
}

static struct node_stats stats_of(struct cluster *c, unsigned node) {
    struct node_stats stats;
    node_stats(world_node(cluster_world(c), node - 1), &stats);
    return stats;
}

static struct node_stats totals(struct cluster *c) {
    struct node_stats stats;
    world_stats(cluster_world(c), &stats);
    return stats;
}

static struct world_conf quick_conf(unsigned nodes) {
    struct world_conf conf;
    cluster_conf(&conf, nodes);
    conf.node.trace = false;
    conf.node.partitions = 8;
    conf.node.anti_entropy = true;
    conf.check_every = 0;
    conf.memory = conf.resident = true;
    conf.disk.get_min_us = 1; /* most keys that a node lacks are known to be absent at once */
    return conf;
}

/* All disks are given the same `rows` keys of one slot. */
static struct cluster *begin_filled(const struct world_conf *conf, unsigned rows) {
    struct cluster *c = cluster_make(conf);
    cluster_form(c);
    cluster_set(c, 1, "first", "v");
    cluster_elapse_ms(c, 1000);
    for (unsigned node = 1; node <= conf->nodes; node++) {
        cluster_crash(c, node);
        lab_disk_fill_slot(world_disk(cluster_world(c), node - 1)->store, rows);
    }
    cluster_form(c);
    return c;
}

static void write_all(struct cluster *c, unsigned rows, const char *value) {
    char key[KEY_BYTES];
    for (unsigned i = 0; i < rows; i++) {
        struct op *op = cluster_set_later(c, 1, name_of(i, key), value);
        if (i % AT_ONCE == 0 || i == rows - 1) {
            cluster_expect_outcome(c, op, RD_OK);
        }
    }
    cluster_elapse_ms(c, 1000);
}

/* Two requests each millisecond leave the background no unclaimed time. */
static void serve_busy_clients(struct cluster *c, unsigned ms) {
    for (unsigned i = 0; i < ms; i++) {
        cluster_get_r_later(c, 1, "first", 3);
        cluster_get_r_later(c, 2, "first", 3);
        cluster_elapse_ms(c, 1);
    }
}

/* True if the node tells of such work, with a share, a rate and the time left. */
static bool shows_progress(struct cluster *c, unsigned node, const char *kind) {
    const struct node_stats stats = stats_of(c, node);
    return strcmp(stats.recovery, kind) == 0 && stats.recovery_percent >= 10 &&
           stats.recovery_percent <= 90 && stats.recovery_keys_per_s > 0 &&
           stats.recovery_left_s > 0;
}

/* ---- filling --------------------------------------------------------------------------------- */

/* With one page of keys for each round trip of 80 ms this would take half a minute. */
static void tell_stream(struct cluster *c) {
    enum { ROWS = 100000 };
    struct world_conf conf = quick_conf(3);
    conf.network.delay_min_us = 40000;
    c = begin_filled(&conf, ROWS);
    cluster_crash(c, 3);
    cluster_wipe(c, 3);
    cluster_restart(c, 3);
    places_await(c, 3, MEMBER_JOINING);
    bool has_shown = false;
    for (unsigned ms = 0; !places_all_say(c, 3, MEMBER_MEMBER); ms += 100) {
        cluster_expect_true(c, ms < 10000, "within ten seconds it is filled");
        cluster_elapse_ms(c, 100);
        has_shown |= shows_progress(c, 3, "rebuild");
    }
    cluster_expect_true(c, lab_disk_rows(world_disk(cluster_world(c), 2)->store) == ROWS + 1,
                        "it has all keys");
    cluster_expect_true(c, totals(c).antientropy_rows_read < UINT64_C(2) * ROWS,
                        "few rows are read twice");
    cluster_expect_true(c, has_shown, "it has shown its progress");
    cluster_stop(&c);
}

/* n2 streams values to n3, and its pages hang in the network while all keys are deleted. If the
 * tombstones were removed meanwhile, the pages would bring the values back. */
static void tell_page_beside_reaping(struct cluster *c) {
    enum { ROWS = 200 };
    char key[KEY_BYTES];
    struct world_conf conf = quick_conf(3);
    conf.node.repair_page_rows = 4;
    conf.node.anti_entropy = conf.node.hinted_handoff = false;
    conf.node.tombstone_grace_ms = 0;
    conf.node.failure_timeout_ms = 60000; /* else n3 drops the link, and what is on it */
    conf.node.request_timeout_ms = 10000; /* or the exchange */
    conf.answer_us = 11000000;
    c = begin_filled(&conf, 0);
    cluster_isolate(c, 3);
    write_all(c, ROWS, "old");
    cluster_heal(c, 2, 3);
    cluster_elapse_ms(c, 5000);
    node_repair(world_node(cluster_world(c), 2), UINT32_MAX);
    while (stats_of(c, 3).antientropy_keys_repaired < ROWS / 8) {
        cluster_expect_true(c, world_step(cluster_world(c), 600000000), "n3 is given keys");
    }
    cluster_hold(c, 2, 3);
    cluster_heal(c, 1, 3);
    cluster_elapse_ms(c, 5000);
    for (unsigned i = 0; i < ROWS; i++) {
        cluster_dynset(c, 1, name_of(i, key), NULL, cluster_get(c, 1, name_of(i, key)));
    }
    cluster_elapse_ms(c, 15000);
    cluster_heal_all(c);
    cluster_elapse_ms(c, 1000);
    for (unsigned i = 0; i < ROWS; i++) {
        cluster_expect(c, 3, name_of(i, key), "");
    }
    cluster_del(c, 1, "first");
    (void)cluster_repair(c);
    for (unsigned seconds = 0; shown_traces_left(c) > 0; seconds++) {
        cluster_expect_true(c, seconds < 120, "the tombstones are removed afterwards");
        cluster_elapse_ms(c, 1000);
    }
    cluster_stop(&c);
}

/* ---- catching up ----------------------------------------------------------------------------- */

static struct cluster *overwrite_without_n3(const struct world_conf *conf, unsigned rows) {
    struct cluster *c = begin_filled(conf, 0);
    write_all(c, rows, "old");
    cluster_isolate(c, 3);
    write_all(c, rows, "new");
    cluster_heal_all(c);
    cluster_await_up(c, 3);
    return c;
}

static void expect_new_at_n3(struct cluster *c, unsigned rows) {
    char key[KEY_BYTES];
    for (unsigned i = 0; i < rows; i += rows / 20) {
        cluster_expect_stored(c, 3, name_of(i, key), "{new}");
    }
}

/* In slices of the usual size they would take 15 seconds. Soon the answers come late, as those of
 * a busy node do. A window that narrowed for that would let an exchange overtake the hints. */
static void tell_many_hints(struct cluster *c) {
    enum { ROWS = 30000 };
    const struct world_conf conf = quick_conf(3);
    c = overwrite_without_n3(&conf, ROWS);
    const uint64_t rows_before = totals(c).antientropy_rows_read;
    bool has_shown = false;
    for (unsigned ms = 0; totals(c).hints_pending > 0; ms += 100) {
        cluster_expect_true(c, ms < 4000, "the hints are delivered within four seconds");
        if (totals(c).hints_delivered > 0) {
            network_set_slow(world_network(cluster_world(c)), 2, 3000);
        }
        serve_busy_clients(c, 100);
        has_shown |= shows_progress(c, 1, "hints") || shows_progress(c, 2, "hints");
    }
    cluster_expect_true(c, has_shown, "the progress was shown");
    cluster_expect_true(c, totals(c).antientropy_rows_read - rows_before < ROWS / 10,
                        "no exchange has looked for the same keys");
    expect_new_at_n3(c, ROWS);
    cluster_stop(&c);
}

/* n1 begins, and finds that it is the one with the newer values. */
static void tell_overwritten_keys(struct cluster *c) {
    enum { ROWS = 20000 };
    struct world_conf conf = quick_conf(3);
    conf.node.anti_entropy = conf.node.hinted_handoff = false;
    c = overwrite_without_n3(&conf, ROWS);
    cluster_elapse_ms(c, 1000); /* a link that is still being replaced would end the repair */
    node_repair(world_node(cluster_world(c), 0), UINT32_MAX);
    bool has_shown = false;
    for (unsigned ms = 0; stats_of(c, 3).antientropy_keys_repaired < ROWS; ms += 50) {
        cluster_expect_true(c, ms < 10000, "n3 has caught up within ten seconds");
        serve_busy_clients(c, 50);
        has_shown |= shows_progress(c, 3, "repair");
    }
    cluster_expect_true(c, totals(c).antientropy_messages < ROWS / 2, "most keys were streamed");
    cluster_expect_true(c, has_shown, "the progress was shown");
    expect_new_at_n3(c, ROWS);
    cluster_stop(&c);
}

/* ---- what is read ---------------------------------------------------------------------------- */

static void await_scrubs(struct cluster *c, uint64_t rows) {
    for (unsigned seconds = 0; totals(c).scrub_rows_read < rows; seconds++) {
        cluster_expect_true(c, seconds < 200, "the scrub reads the slot");
        cluster_elapse_ms(c, 1000);
    }
}

static void tell_lost_keys(struct cluster *c) {
    enum { ROWS = 70000, LOST = 20 };
    char key[KEY_BYTES];
    const struct world_conf conf = quick_conf(3);
    c = begin_filled(&conf, ROWS);
    await_scrubs(c, UINT64_C(3) * (ROWS + 1));
    const struct node_stats before = totals(c);
    for (unsigned i = 0; i < LOST; i++) {
        cluster_erase(c, 3, name_of(i, key));
    }
    (void)cluster_repair(c);
    const struct node_stats after = totals(c);
    cluster_expect_true(c,
                        after.antientropy_keys_repaired == before.antientropy_keys_repaired + LOST,
                        "they are back");
    cluster_expect_true(c, after.antientropy_rows_read - before.antientropy_rows_read < ROWS / 2,
                        "few rows were read for that");
    cluster_stop(&c);
}

/* n3 has missed `missed` writes to a slot of `rows`, and catches up. Of `*cost` only the rows read
 * and the messages are those of its repair alone. */
static struct cluster *catch_up_without_hints(unsigned rows, unsigned missed,
                                              struct node_stats *cost) {
    struct world_conf conf = quick_conf(3);
    conf.node.hinted_handoff = false;
    struct cluster *c = begin_filled(&conf, rows);
    await_scrubs(c, UINT64_C(3) * (rows + 1));
    cluster_isolate(c, 3);
    write_all(c, missed, "new");
    const struct node_stats before = totals(c);
    cluster_heal(c, 1, 3);
    for (unsigned ms = 0; stats_of(c, 3).antientropy_keys_repaired < missed; ms += 100) {
        cluster_expect_true(c, ms < 60000, "n3 catches up");
        cluster_elapse_ms(c, 100);
    }
    *cost = totals(c);
    cost->antientropy_rows_read -= before.antientropy_rows_read;
    cost->antientropy_messages -= before.antientropy_messages;
    expect_new_at_n3(c, missed);
    return c;
}

/* n3 loses rows that are as old as all others, so their stamps single out nothing. */
static void lose_old_rows(struct cluster *c, unsigned first, unsigned count) {
    char key[KEY_BYTES];
    const struct node_stats before = stats_of(c, 3);
    const uint64_t bytes_before = totals(c).antientropy_bytes;
    for (unsigned i = 0; i < count; i++) {
        cluster_erase(c, 3, name_of(first + i, key));
    }
    node_repair(world_node(cluster_world(c), 2), UINT32_MAX);
    for (unsigned ms = 0;
         stats_of(c, 3).antientropy_keys_repaired < before.antientropy_keys_repaired + count;
         ms += 100) {
        cluster_expect_true(c, ms < 60000, "they are back");
        cluster_elapse_ms(c, 100);
    }
    const uint64_t bytes = totals(c).antientropy_bytes - bytes_before;
    cluster_expect_true(c, bytes / count < 650, "the objects of equal rows are soon left out");
}

static void tell_missed_writes(struct cluster *c) {
    enum { MISSED = 8000 };
    struct node_stats small;
    struct node_stats large;
    c = catch_up_without_hints(80000, MISSED, &small);
    cluster_expect_true(c, small.antientropy_messages < MISSED * 2 / 3,
                        "most keys come with the rows that are listed");
    lose_old_rows(c, MISSED, MISSED / 2);
    cluster_stop(&c);
    c = catch_up_without_hints(280000, MISSED, &large);
    cluster_expect_true(c, large.antientropy_rows_read <= small.antientropy_rows_read,
                        "no more rows are read in a larger slot");
    cluster_stop(&c);
}

/* At this distance all leaves differ at each look, by writes in flight. */
static void tell_far_writes(struct cluster *c) {
    enum { ROWS = 70000 };
    char key[KEY_BYTES];
    struct world_conf conf = quick_conf(3);
    conf.network.delay_min_us = 40000;
    conf.node.anti_entropy_interval_ms = 2000;
    c = begin_filled(&conf, ROWS);
    await_scrubs(c, UINT64_C(3) * (ROWS + 1));
    const struct node_stats before = totals(c);
    for (unsigned ms = 0; ms < 10000; ms++) {
        cluster_set_later(c, 1, name_of(ROWS + ms, key), "v");
        cluster_elapse_ms(c, 1);
    }
    const struct node_stats after = totals(c);
    cluster_expect_true(c, after.antientropy_exchanges > before.antientropy_exchanges,
                        "replicas were compared meanwhile");
    cluster_expect_true(c, after.scrub_rows_read - before.scrub_rows_read < ROWS / 2,
                        "the slot is not counted anew");
    cluster_expect_true(c, after.antientropy_rows_read - before.antientropy_rows_read < ROWS,
                        "nor is it listed");
    cluster_stop(&c);
}

/* The walk passes all empty slots within a minute. */
static void tell_scrub_pause(struct cluster *c) {
    enum { ROWS = 100, VALUE_BYTES = 1000000 };
    char key[KEY_BYTES];
    struct world_conf conf = quick_conf(1);
    conf.node.n = conf.node.r = conf.node.w = 1;
    c = cluster_make(&conf);
    cluster_form(c);
    char *value = mem_zero(VALUE_BYTES + 1);
    memset(value, 'v', VALUE_BYTES);
    for (unsigned i = 0; i < ROWS; i++) {
        cluster_set(c, 1, name_of(i, key), value);
    }
    free(value);
    await_scrubs(c, ROWS);
    cluster_elapse_ms(c, 90000);
    cluster_expect_true(c, totals(c).scrub_rows_read == ROWS,
                        "100 MB are followed by a long pause");
    await_scrubs(c, UINT64_C(2) * ROWS);
    cluster_stop(&c);
}

/* ---- scans ----------------------------------------------------------------------------------- */

static struct op *scan_from(struct cluster *c, unsigned node, uint64_t cursor) {
    const struct op request = {
        .kind = CLIENT_SCAN, .node = node - 1, .count = 300, .cursor = cursor};
    struct op *scan = cluster_ask(c, &request);
    cluster_expect_outcome(c, scan, RD_OK);
    return scan;
}

/* Returns how many keys the page has. */
static unsigned find_last_key(const struct op *scan, struct resp_slice *last) {
    unsigned count = 0;
    struct resp_slice name;
    for (size_t at = 0; client_reply_next_key(&scan->keys, &at, &name); count++) {
        *last = name;
    }
    return count;
}

/* Each read of the disk takes 5 ms, so a search of the slot would stand out. */
static void tell_scan_through_all_nodes(struct cluster *c) {
    enum { ROWS = 20000, MOST_US = 60000 };
    struct world_conf conf = quick_conf(3);
    conf.node.anti_entropy = false;
    c = begin_filled(&conf, ROWS);
    cluster_del(c, 1, "first");
    world_disk_conf(cluster_world(c))->get_min_us = 5000;
    struct resp_slice last = {0};
    const struct op *scan = scan_from(c, 1, 0);
    unsigned count = find_last_key(scan, &last);
    for (unsigned call = 1; scan->next_cursor != 0; call++) {
        const uint64_t cursor = scan->next_cursor;
        /* A cursor just behind its key is like one whose key has been deleted and forgotten. */
        scan = scan_from(c, 1 + (call % 3), call % 10 == 0 ? cursor + 1 : cursor);
        cluster_expect_true(c, scan->answered_us - scan->asked_us < (call % 10 ? 1 : 2) * MOST_US,
                            "another node seeks the cursor");
        count += find_last_key(scan, &last);
    }
    cluster_expect_true(c, count == ROWS,
                        "each key comes once, also behind a cursor without a key");
    cluster_stop(&c);
}

static const struct scenario scenarios[] = {
    {"large_slot_is_streamed", "a far node with an empty disk gets it in seconds", 0, tell_stream},
    {"page_crosses_a_reaping_round", "streamed values do not outlive their tombstones", 0,
     tell_page_beside_reaping},
    {"many_hints_beside_busy_clients", "they get a share of the time", 0, tell_many_hints},
    {"overwritten_keys_are_streamed", "the replica that lags drives the exchange", 0,
     tell_overwritten_keys},
    {"large_slot_is_not_read_again", "a few lost keys are found without that", 0, tell_lost_keys},
    {"catching_up_follows_what_was_missed", "not the size of the slot", 0, tell_missed_writes},
    {"far_writes_cause_no_recount", "a leaf that moves has not drifted", 0, tell_far_writes},
    {"scrub_pauses_after_a_large_slot", "it is not read again each minute", 0, tell_scrub_pause},
    {"scan_through_all_nodes", "a call costs the same at each", 0, tell_scan_through_all_nodes},
};

const struct scenario *scenario_list_recovery(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
