/* Scenarios: the replica counts of a running cluster change (rebalance/replica_change.h).
 *
 * Nothing but the change repairs a replica: there are no hints, read repairs or periodic exchanges.
 * In `begin_three` A, B and C are the home replicas of key k and of database 0. */
#include <string.h>

#include "base/text.h"
#include "sim/cluster_strict.h"
#include "sim/scenarios/regions/region_stage.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/scenarios/stage.h"
#include "sim/workload/resizing.h"

enum { DOWN_MS = 12000, STEP_MS = 20, MOST_MS = 300000 };

/* ---- verbs ----------------------------------------------------------------------------------- */

static struct world_conf bare_conf(unsigned nodes, bool is_strict) {
    struct world_conf conf;
    (is_strict ? cluster_conf_strict : cluster_conf)(&conf, nodes);
    conf.has_default_quorums = true;
    conf.check_every = 16;
    conf.node.partitions = 8;
    conf.node.hinted_handoff = conf.node.sloppy_quorum = false;
    conf.node.read_repair = conf.node.anti_entropy = false;
    return conf;
}

static const struct node *node_at(struct cluster *c, unsigned node) {
    return world_node(cluster_world(c), node - 1);
}

static struct replicas_view view_at(struct cluster *c, unsigned node) {
    struct replicas_view view;
    node_replicas(node_at(c, node), &view);
    return view;
}

static size_t homes_of_k(struct cluster *c) {
    unsigned homes[PREFLIST_MAX_N];
    return cluster_homes(c, "k", homes, PREFLIST_MAX_N);
}

static struct op *order_later(struct cluster *c, unsigned node, const char *table) {
    return resizing_ask(cluster_world(c), node - 1, table);
}

static void await_step(struct cluster *c, const char *table, const char *step) {
    for (unsigned ms = 0; !resizing_all_show(cluster_world(c), table, step); ms += STEP_MS) {
        cluster_expect_true(c, ms < MOST_MS, "all nodes come to that step of the change");
        cluster_elapse_ms(c, STEP_MS);
    }
}

static void order_until(struct cluster *c, const char *table, const char *step) {
    (void)order_later(c, 1, table);
    await_step(c, table, step);
}

static void resize(struct cluster *c, const char *table) {
    cluster_expect_outcome(c, order_later(c, 1, table), RD_OK);
    await_step(c, table, "none");
}

static void expect_refusal(struct cluster *c, const char *table, const char *why) {
    const struct op *op = cluster_await(c, order_later(c, 1, table));
    cluster_expect_true(c, op->err != RD_OK && strstr(op->text, why) != NULL, why);
}

static void ask_for(struct cluster *c, unsigned node, const char *command, const char *reply) {
    cluster_expect_reply(c, cluster_command_later(c, node, "%s", command), reply);
}

static void lose_all(struct cluster *c, enum wire_kind kind) {
    cluster_lose(c, CLUSTER_ANY, CLUSTER_ANY, kind, UINT32_MAX);
}

static void cycle_power(struct cluster *c) {
    for (unsigned node = 1; node <= world_nodes(cluster_world(c)); node++) {
        cluster_crash_losing_unsynced(c, node);
    }
    cluster_form(c);
}

static struct stage begin_three(const struct world_conf *conf) {
    const bool is_strict = conf->node.strict_databases.count > 0;
    struct cluster *c = is_strict ? cluster_start_strict(conf) : regions_begin(conf, 5);
    unsigned nodes[5];
    size_t count = cluster_homes(c, "k", nodes, 3);
    for (unsigned node = 1; node <= 5; node++) {
        if (node != nodes[0] && node != nodes[1] && node != nodes[2]) {
            nodes[count++] = node;
        }
    }
    return (struct stage){
        .cluster = c, .a = nodes[0], .b = nodes[1], .c = nodes[2], .d = nodes[3], .e = nodes[4]};
}

static struct stage begin_bare(bool is_strict) {
    const struct world_conf conf = bare_conf(5, is_strict);
    return begin_three(&conf);
}

/* Sets k through `node`, while `x` and `y` are cut off. */
static void set_without(struct cluster *c, unsigned node, unsigned x, unsigned y) {
    cluster_isolate(c, x);
    cluster_isolate(c, y);
    cluster_elapse_ms(c, DOWN_MS);
    (void)cluster_set(c, node, "k", "v");
    regions_heal(c);
}

static void expect_at_all_homes(struct cluster *c, size_t count) {
    unsigned homes[PREFLIST_MAX_N];
    cluster_expect_true(c, cluster_homes(c, "k", homes, PREFLIST_MAX_N) == count,
                        "the key has so many home replicas");
    for (size_t i = 0; i < count; i++) {
        cluster_expect_stored(c, homes[i], "k", "{v}");
    }
}

/* ---- placement ------------------------------------------------------------------------------- */

/* Node 6 comes with the new count in its file, and the founders restart with the old one. */
static void tell_founders_are_seated_anew(struct cluster *model) {
    (void)model;
    const struct world_conf conf = bare_conf(6, false);
    struct cluster *c = regions_begin(&conf, 5);
    places_write(c, 1, "v");
    order_until(c, "4", "announced");
    cluster_expect_true(c, homes_of_k(c) == 3, "no node is a home replica before it is filled");
    await_step(c, "4", "none");
    world_node_conf(cluster_world(c), 5)->n = 4;
    cluster_restart(c, 6);
    places_await(c, 6, MEMBER_MEMBER);
    places_expect_whole(c, "v");
    cycle_power(c);
    resize(c, "2");
    places_expect_whole(c, "v");
    cluster_stop(&c);
}

/* Places have moved before the change, and their givers still pass writes on. */
static void tell_places_are_renumbered(struct cluster *model) {
    (void)model;
    const struct world_conf conf = bare_conf(5, false);
    struct cluster *c = regions_begin(&conf, 4);
    places_write(c, 1, "v");
    cluster_restart(c, 5);
    places_await(c, 5, MEMBER_MEMBER);
    regions_heal(c);
    const uint32_t held = places_held(c, 1, 5);
    lose_all(c, WIRE_REPLICAS);
    order_until(c, "5", "announced");
    cluster_elapse_ms(c, 1000);
    cycle_power(c);
    cluster_expect_true(c, held > 0 && places_held(c, 1, 5) == held, "no place has moved");
    (void)cluster_release(c);
    await_step(c, "5", "none");
    places_expect_whole(c, "v");
    cluster_stop(&c);
}

/* With one replica, writes and reads take shortcuts. */
static void tell_n_is_out_of_date(struct cluster *model) {
    (void)model;
    struct world_conf conf = bare_conf(3, false);
    conf.node.n = conf.node.r = conf.node.w = 1;
    conf.memory = conf.resident = true;
    struct cluster *c = regions_begin(&conf, 3);
    ask_for(c, 1, "INCR n", "1");
    resize(c, "3");
    cycle_power(c);
    set_without(c, 1, 3, 3);
    cluster_expect(c, 3, "k", "v");
    ask_for(c, 2, "INCR n", "2");
    resize(c, "1");
    expect_at_all_homes(c, 1);
    ask_for(c, 3, "INCR n", "3");
    cluster_stop(&c);
}

/* ---- quorums --------------------------------------------------------------------------------- */

/* Each home replica in turn misses the write, so also the one that fills the new ones. */
static void tell_grows_uncompared(struct cluster *model) {
    (void)model;
    for (size_t i = 0; i < 3; i++) {
        struct stage s = begin_bare(false);
        const unsigned homes[] = {s.a, s.b, s.c};
        set_without(s.cluster, homes[(i + 1) % 3], homes[i], homes[i]);
        order_until(s.cluster, "5", "moving");
        expect_at_all_homes(s.cluster, 3);
        cluster_stop(&s.cluster);
    }
}

/* One of the three that stay misses the writes until the last place has ended. */
static void tell_shrinks_uncompared(struct cluster *model) {
    (void)model;
    struct stage s = begin_bare(false);
    resize(s.cluster, "5");
    order_until(s.cluster, "3", "moving");
    lose_all(s.cluster, WIRE_REPLICAS);
    await_step(s.cluster, "3", "comparing");
    cluster_expect_true(s.cluster, node_live(node_at(s.cluster, s.a))->conf->r == 3,
                        "R is still that of five replicas");
    cluster_lose_writes(s.cluster, s.a, s.c);
    struct op *write = cluster_set_later(s.cluster, s.a, "k", "v");
    write->w = 2;
    cluster_expect_outcome(s.cluster, write, RD_OK);
    cluster_elapse_ms(s.cluster, DOWN_MS);
    (void)cluster_release(s.cluster);
    await_step(s.cluster, "3", "none");
    expect_at_all_homes(s.cluster, 3);
    cluster_stop(&s.cluster);
}

/* A write with the old W is still under way. */
static void tell_quiet_beside_a_write(struct cluster *model) {
    (void)model;
    struct world_conf conf = bare_conf(5, false);
    conf.node.request_timeout_ms = 8000;
    conf.answer_us = 20000000;
    struct stage s = begin_three(&conf);
    cluster_keep(s.cluster, s.d, CLUSTER_ANY, WIRE_FORWARD, UINT32_MAX);
    struct op *write = cluster_set_later(s.cluster, s.d, "k", "v");
    cluster_elapse_ms(s.cluster, STEP_MS);
    order_until(s.cluster, "5", "announced");
    cluster_elapse_ms(s.cluster, 4000);
    cluster_expect_true(s.cluster, resizing_all_show(cluster_world(s.cluster), "5", "announced"),
                        "the change waits for the write");
    (void)cluster_release(s.cluster);
    cluster_expect_outcome(s.cluster, write, RD_OK);
    await_step(s.cluster, "5", "none");
    expect_at_all_homes(s.cluster, 5);
    cluster_stop(&s.cluster);
}

/* A and B have a write with W=2. When W is 3, A loses its disk, and B is slow to answer. */
static void tell_rebuild_trusts_the_new_w(struct cluster *model) {
    (void)model;
    struct stage s = begin_bare(false);
    const struct node_id a = node_self(node_at(s.cluster, s.a));
    set_without(s.cluster, s.a, s.c, s.c);
    lose_all(s.cluster, WIRE_REPLICAS);
    order_until(s.cluster, "5", "announced");
    cluster_crash(s.cluster, s.a);
    cluster_isolate(s.cluster, s.b);
    cluster_elapse_ms(s.cluster, DOWN_MS);
    cluster_expect_outcome(s.cluster, places_remove_later(s.cluster, s.c, &a, false), RD_EREFUSED);
    cluster_heal_all(s.cluster);
    (void)cluster_release(s.cluster);
    cluster_wipe(s.cluster, s.a);
    cluster_restart(s.cluster, s.a);
    await_step(s.cluster, "5", "none");
    expect_at_all_homes(s.cluster, 5);
    cluster_stop(&s.cluster);
}

/* The answers are held up until the reader has heard that there is only one home replica. */
static void tell_read_outlives_a_place(struct cluster *model) {
    (void)model;
    struct world_conf conf = bare_conf(5, false);
    conf.node.request_timeout_ms = 8000;
    conf.answer_us = 20000000;
    struct stage s = begin_three(&conf);
    (void)cluster_set(s.cluster, s.a, "k", "v");
    resize(s.cluster, "2");
    order_until(s.cluster, "1", "moving");
    cluster_keep(s.cluster, CLUSTER_ANY, s.e, WIRE_READ_ANSWER, UINT32_MAX);
    struct op *read = cluster_get_r_later(s.cluster, s.e, "k", 2);
    await_step(s.cluster, "1", "comparing");
    (void)cluster_release(s.cluster);
    cluster_expect_outcome(s.cluster, read, RD_OK);
    cluster_stop(&s.cluster);
}

static void set_quorums_at(struct cluster *c, unsigned node, uint32_t r, uint32_t w) {
    struct node_status status;
    node_status(node_at(c, node), world_instant(cluster_world(c), node - 1), &status);
    status.settings.r = r;
    status.settings.w = w;
    cluster_expect_true(
        c, node_configure(world_node(cluster_world(c), node - 1), &status.settings) == RD_OK,
        "the node takes these quorums");
}

/* The node that is asked has automatic quorums. */
static void tell_fixed_quorums_stop_meeting(struct cluster *model) {
    (void)model;
    struct cluster *c = begin_bare(false).cluster;
    set_quorums_at(c, 4, 2, 2);
    cluster_lose(c, 4, 1, WIRE_LIMITS_ANSWER, 2);
    expect_refusal(c, "5", "-quorum 2'");
    set_quorums_at(c, 4, 2, 4); /* its reads would miss the writes of the others */
    expect_refusal(c, "5", "'read-quorum 2'");
    set_quorums_at(c, 4, 3, 4);
    resize(c, "5");
    cluster_expect_true(c, node_live(node_at(c, 4))->conf->w == 4, "W was raised beforehand");
    resize(c, "3");
    set_quorums_at(c, 4, 1, 1); /* these have not met before either */
    resize(c, "4");
    cluster_stop(&c);
}

/* ---- strict databases ------------------------------------------------------------------------ */

static void tell_term_keeps_its_majority(struct cluster *model) {
    (void)model;
    struct stage s = begin_bare(true);
    stage_ask(&s, s.a, "INCR id", "1");
    lose_all(s.cluster, WIRE_TRANSFER);
    order_until(s.cluster, "5", "moving");
    cluster_isolate(s.cluster, s.c);
    cluster_expect_true(s.cluster,
                        cluster_await(s.cluster, stage_send(&s, s.a, "SET x 1"))->err != RD_OK,
                        "two of three are no majority any more");
    cluster_heal_all(s.cluster);
    (void)cluster_release(s.cluster);
    await_step(s.cluster, "5", "none");
    cluster_crash(s.cluster, s.a);
    cluster_crash(s.cluster, s.b);
    cluster_elapse_ms(s.cluster, DOWN_MS);
    stage_ask(&s, s.e, "INCR id", "2");
    cluster_stop(&s.cluster);
}

/* The last election is held up. Later the former voters come back, with their old rosters. */
static void tell_roster_is_above_n(struct cluster *model) {
    (void)model;
    struct stage s = begin_bare(true);
    resize(s.cluster, "5");
    stage_ask(&s, s.a, "INCR id", "1");
    order_until(s.cluster, "3", "moving");
    while (homes_of_k(s.cluster) > 3) {
        cluster_elapse_ms(s.cluster, 1);
    }
    cluster_lose_messages(s.cluster, CLUSTER_ANY, CLUSTER_ANY, MESSAGE_BALLOT);
    cluster_elapse_ms(s.cluster, DOWN_MS);
    cluster_expect_true(s.cluster, view_at(s.cluster, s.a).is_changing, "N waits for the roster");
    (void)cluster_release(s.cluster);
    await_step(s.cluster, "3", "none");
    cycle_power(s.cluster);
    resize(s.cluster, "5");
    stage_ask(&s, s.e, "INCR id", "2");
    cluster_stop(&s.cluster);
}

static uint32_t count_all_places(struct cluster *c) {
    uint32_t sum = 0;
    for (unsigned node = 1; node <= world_nodes(cluster_world(c)); node++) {
        sum += places_held(c, 1, node);
    }
    return sum;
}

/* Returns how many places there are when the partition first has so many home replicas. */
static uint32_t await_homes(struct cluster *c, uint16_t partition, size_t count) {
    uint16_t homes[PREFLIST_MAX_N];
    for (unsigned ms = 0; node_homes(node_at(c, 1), partition, homes) != count; ms += STEP_MS) {
        cluster_expect_true(c, ms < MOST_MS, "the partition moves");
        cluster_elapse_ms(c, STEP_MS);
    }
    return count_all_places(c);
}

/* Database 0 is in the first partition, and database 14 in a later one. */
static void tell_strict_waits_for_all_partitions(struct cluster *model) {
    (void)model;
    enum { PARTITIONS = 2048, LATE_DATABASE = 14 };
    struct world_conf conf = bare_conf(2, true);
    conf.node.n = conf.node.r = conf.node.w = 1;
    conf.node.partitions = PARTITIONS;
    conf.check_every = 0;
    (void)database_set_add(&conf.node.strict_databases, LATE_DATABASE);
    struct cluster *c = cluster_start_strict(&conf);
    order_until(c, "2", "moving");
    const uint16_t late = slot_partition(database_slot(LATE_DATABASE), PARTITIONS);
    cluster_expect_true(c, await_homes(c, late, 2) < PARTITIONS * 21 / 16, "it grows first");
    await_step(c, "2", "none");
    order_until(c, "1", "moving");
    cluster_expect_true(c, await_homes(c, 0, 1) <= PARTITIONS + 1, "it shrinks last");
    cluster_stop(&c);
}

static void tell_room_is_given_up(struct cluster *model) {
    (void)model;
    struct world_conf conf = bare_conf(3, true);
    conf.region_sizes[0] = 3;
    conf.node.n = 7;
    struct cluster *c = cluster_start_strict(&conf);
    ask_for(c, 1, "INCR id", "1");
    resize(c, "r0 3");
    cluster_crash(c, 3);
    cluster_elapse_ms(c, DOWN_MS);
    ask_for(c, 1, "INCR id", "2");
    cluster_stop(&c);
}

/* ---- members that fail ----------------------------------------------------------------------- */

enum fate { COMES_BACK, IS_REPLACED, IS_REMOVED, FATES };

static void lose_member_at(const char *table, const char *step, enum fate fate, bool is_strict) {
    struct stage s = begin_bare(is_strict);
    struct cluster *c = s.cluster;
    const struct node_id lost = node_self(node_at(c, s.a));
    char hex[NODE_ID_HEX + 1];
    resize(c, strcmp(table, "3") == 0 ? "5" : "3");
    stage_ask(&s, s.a, "INCR k", "1");
    order_until(c, table, step);
    cluster_crash_losing_unsynced(c, s.a);
    cluster_elapse_ms(c, DOWN_MS);
    text_hex(lost.bytes, NODE_ID_BYTES, hex);
    cluster_expect_true(c, strcmp(view_at(c, s.b).awaited, hex) == 0, "it says for whom it waits");
    const bool needs_force = is_strict && homes_of_k(c) == 3;
    if (fate == IS_REMOVED || (fate == IS_REPLACED && needs_force)) {
        places_remove(c, s.b, &lost, needs_force);
    }
    if (fate == IS_REPLACED) {
        cluster_wipe(c, s.a);
    }
    if (fate != IS_REMOVED) {
        cluster_restart(c, s.a);
    }
    await_step(c, table, "none");
    stage_ask(&s, s.d, "INCR k", "2");
    cluster_stop(&c);
}

static void lose_member_at_each_step(bool is_strict) {
    static const char *const steps[] = {"announced", "moving", "comparing"};
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        for (enum fate fate = 0; fate < FATES; fate++) {
            lose_member_at("5", steps[i], fate, is_strict);
            lose_member_at("3", steps[i], fate, is_strict);
        }
    }
}

static void tell_change_loses_a_member(struct cluster *model) {
    (void)model;
    lose_member_at_each_step(false);
}

static void tell_change_loses_a_voter(struct cluster *model) {
    (void)model;
    lose_member_at_each_step(true);
}

/* R and W are 3 for three home replicas, so a fallback replica makes up for the dead one. */
static void tell_change_serves_without_a_member(struct cluster *model) {
    (void)model;
    struct world_conf conf = bare_conf(5, false);
    conf.node.hinted_handoff = conf.node.sloppy_quorum = true;
    struct stage s = begin_three(&conf);
    stage_ask(&s, s.a, "INCR {k}n", "1");
    order_until(s.cluster, "5", "announced");
    cluster_crash(s.cluster, s.a);
    cluster_elapse_ms(s.cluster, DOWN_MS);
    (void)cluster_set(s.cluster, s.b, "k", "v");
    cluster_expect_everywhere(s.cluster, "k", "v");
    stage_ask(&s, s.d, "INCR {k}n", "2");
    cluster_stop(&s.cluster);
}

/* A dies while k has three home replicas, and the quorums are those of five. */
static struct stage stall_change(const struct world_conf *conf, bool grows) {
    struct stage s = begin_three(conf);
    stage_ask(&s, s.a, "INCR k", "1");
    if (grows) {
        order_until(s.cluster, "5", "announced");
    } else {
        resize(s.cluster, "5");
        order_until(s.cluster, "3", "comparing");
    }
    cluster_crash(s.cluster, s.a);
    cluster_elapse_ms(s.cluster, DOWN_MS);
    return s;
}

static struct node_health health_at(struct cluster *c, unsigned node) {
    struct node_health health;
    node_health(node_at(c, node), world_instant(cluster_world(c), node - 1), &health);
    return health;
}

static void tell_change_leaves_the_others_ready(struct cluster *model) {
    (void)model;
    for (unsigned variant = 0; variant < 4; variant++) {
        struct world_conf conf = bare_conf(5, true);
        conf.node.hinted_handoff = conf.node.sloppy_quorum = variant < 2;
        struct stage s = stall_change(&conf, variant % 2 == 0);
        struct cluster *c = s.cluster;
        const unsigned others[] = {s.b, s.c, s.d, s.e};
        for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
            const struct node_health health = health_at(c, others[i]);
            cluster_expect_true(c, health.readiness.err == RD_OK, "each survivor is ready");
            cluster_expect_true(c, health.strict_failing.count == 1, "and reports the database");
        }
        cluster_isolate(c, s.b);
        cluster_elapse_ms(c, DOWN_MS);
        cluster_expect_true(c, health_at(c, s.b).readiness.err == RD_ENOQUORUM,
                            "B alone is not ready");
        cluster_expect_true(c,
                            (health_at(c, s.c).readiness.err == RD_OK) == conf.node.sloppy_quorum,
                            "without B, C is ready only with fallback replicas");
        cluster_stop(&c);
    }
}

static enum rd_err flush_at(struct cluster *c, unsigned node, uint32_t w) {
    struct op page = {.kind = CLIENT_FLUSH, .node = node - 1, .count = 100, .w = w};
    const struct op *op = NULL;
    do {
        op = cluster_await(c, cluster_ask(c, &page));
        page.cursor = op->next_cursor;
    } while (op->err == RD_OK && page.cursor != 0);
    return op->err;
}

static void tell_flush_beside_a_stalled_change(struct cluster *model) {
    (void)model;
    for (unsigned variant = 0; variant < 4; variant++) {
        struct world_conf conf = bare_conf(5, false);
        conf.node.hinted_handoff = conf.node.sloppy_quorum = true;
        conf.node.partitioner = variant < 2 ? PARTITIONER_CRC16 : PARTITIONER_DATABASE;
        struct stage s = stall_change(&conf, variant % 2 == 0);
        struct cluster *c = s.cluster;
        cluster_expect_true(c, flush_at(c, s.d, 5) == RD_ENOQUORUM, "W=5 needs all replicas");
        cluster_expect_true(c, flush_at(c, s.d, 0) == RD_OK, "two of three replicas flush");
        ask_for(c, s.e, "EXISTS k", "0");
        const uint64_t kept = stage_stats(&s, s.d).hints_kept;
        cluster_expect_true(c, kept > 0, "the deletion is kept for A");
        cluster_restart(c, s.a);
        await_step(c, variant % 2 == 0 ? "5" : "3", "none");
        stage_ask(&s, s.a, "INCR k", "1");
        cluster_stop(&c);
    }
}

static void set_all_disks(struct cluster *c, enum disk_state state) {
    for (uint32_t i = 0; i < world_nodes(cluster_world(c)); i++) {
        store_mem_set_disk_state(world_disk(cluster_world(c), i)->store, state);
    }
}

static void tell_stuck_change_is_turned_round(struct cluster *model) {
    (void)model;
    for (int is_strict = 0; is_strict < 2; is_strict++) {
        struct stage s = begin_bare(is_strict);
        stage_ask(&s, s.a, "INCR k", "1");
        order_until(s.cluster, "5", "moving");
        (void)await_homes(s.cluster, 0, 4);
        set_all_disks(s.cluster, DISK_FULL);
        cluster_elapse_ms(s.cluster, 3 * DOWN_MS);
        expect_refusal(s.cluster, "4", "undo it with DYNCLUSTER REPLICAS 3");
        cluster_expect_outcome(s.cluster, order_later(s.cluster, 1, "3"), RD_OK);
        expect_refusal(s.cluster, "5", "has not ended");
        await_step(s.cluster, "3", "none");
        set_all_disks(s.cluster, DISK_OK);
        cluster_elapse_ms(s.cluster, 1000);
        stage_ask(&s, s.e, "INCR k", "2");
        cluster_stop(&s.cluster);
    }
}

static void tell_second_change_overtakes(struct cluster *model) {
    (void)model;
    struct cluster *c = begin_bare(false).cluster;
    (void)cluster_set(c, 1, "k", "v");
    struct op *up = order_later(c, 1, "5");
    struct op *down = order_later(c, 2, "2");
    const bool goes_up = cluster_await(c, up)->err == RD_OK;
    cluster_expect_outcome(c, down, goes_up ? RD_EREFUSED : RD_OK);
    expect_refusal(c, "4", "has not ended");
    await_step(c, goes_up ? "5" : "2", "none");
    expect_at_all_homes(c, goes_up ? 5 : 2);
    cluster_crash(c, 5);
    cluster_elapse_ms(c, DOWN_MS);
    expect_refusal(c, "4", "must be online");
    cluster_stop(&c);
}

/* ---- regions --------------------------------------------------------------------------------- */

/* Nodes 1 to 3 have no zone, and become region "west". Nodes 4 to 6 of r1 hold nothing yet. */
static struct cluster *begin_with_guests(void) {
    struct world_conf conf = regions_conf(3, 3, 0);
    conf.founds_without_regions = conf.has_default_quorums = true;
    struct cluster *c = places_begin_with(&conf, 0);
    for (unsigned node = 1; node <= 6; node++) {
        world_node_conf(cluster_world(c), node - 1)->seed_count = 3;
        if (node <= 3) {
            memset(world_node_conf(cluster_world(c), node - 1)->zone, 0, RING_ZONE_BYTES);
        }
        cluster_restart(c, node);
    }
    cluster_elapse_ms(c, 3000);
    places_write(c, 1, "v");
    expect_refusal(c, "west 3 r1 3", "first name the region");
    cluster_expect_outcome(c, order_later(c, 1, "west 3"), RD_OK);
    await_step(c, "west 3", "none");
    regions_heal(c);
    cluster_expect_true(c, places_held(c, 1, 4) == 0, "a region without a count gets nothing");
    return c;
}

static void tell_second_region_comes_and_goes(struct cluster *model) {
    (void)model;
    struct cluster *c = begin_with_guests();
    regions_ask(c, 1, "INCR n", "1");
    expect_refusal(c, "r1 3", "add replicas first");
    resize(c, "r1 3 west 3");
    cycle_power(c);
    regions_cut(c, 3, false);
    cluster_elapse_ms(c, DOWN_MS);
    places_expect(c, 4, "v");
    regions_ask(c, 1, "INCR n", "2");
    regions_ask(c, 4, "INCR n", "2");
    regions_heal(c);
    resize(c, "r1 3");
    ask_for(c, 1, "GET n", "3");
    regions_ask(c, 4, "INCR n", "4");
    for (unsigned node = 1; node <= 3; node++) {
        places_leave(c, node);
        places_await(c, node, MEMBER_REMOVED);
        cluster_crash(c, node);
    }
    places_expect_whole(c, "v");
    cluster_stop(&c);
}

/* A region of one replica has R = W = 1, which must rise before it uses those of another. */
static void tell_guest_has_a_small_quorum(struct cluster *model) {
    (void)model;
    struct cluster *c = begin_with_guests();
    resize(c, "r1 1 west 3");
    cluster_expect_true(c, node_live(node_at(c, 4))->conf->w == 1, "W suits one replica");
    order_until(c, "west 3", "announced");
    cluster_expect_true(c, node_live(node_at(c, 4))->conf->w == 2, "W suits three");
    await_step(c, "west 3", "none");
    cluster_stop(&c);
}

/* The only region that was to keep replicas is destroyed, so the other one keeps its own. */
static void tell_wanted_region_is_lost(struct cluster *model) {
    (void)model;
    struct cluster *c = begin_with_guests();
    struct node_id lost[3];
    resize(c, "r1 3 west 3");
    order_until(c, "r1 3", "announced");
    for (unsigned i = 0; i < 3; i++) {
        lost[i] = node_self(node_at(c, 4 + i));
        cluster_crash(c, 4 + i);
    }
    cluster_elapse_ms(c, DOWN_MS);
    for (unsigned i = 0; i < 3; i++) {
        places_remove(c, 1, &lost[i], true);
    }
    await_step(c, "r1 3", "none");
    resize(c, "west 3");
    places_expect_whole(c, "v");
    cluster_stop(&c);
}

static void tell_region_leaves_too_early(struct cluster *model) {
    (void)model;
    struct cluster *c = begin_with_guests();
    for (unsigned node = 1; node <= 3; node++) {
        places_leave(c, node);
    }
    cluster_elapse_ms(c, DOWN_MS);
    expect_refusal(c, "r1 3", "add replicas first");
    (void)order_later(c, 4, "r1 3 west 3");
    await_step(c, "r1 3 west 3", "none");
    cluster_elapse_ms(c, 2 * DOWN_MS);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_expect_true(c, places_status(c, 4, node) == MEMBER_REMOVED, "it has left");
        cluster_crash(c, node);
    }
    cluster_expect_outcome(c, order_later(c, 4, "r1 3"), RD_OK);
    await_step(c, "r1 3", "none");
    places_expect_whole(c, "v");
    cluster_stop(&c);
}

/* One after the other, so that only the last one has to stay. */
static void tell_region_shrinks_too_early(struct cluster *model) {
    (void)model;
    struct cluster *c = begin_with_guests();
    for (unsigned node = 1; node <= 2; node++) {
        places_leave(c, node);
        cluster_elapse_ms(c, 2 * DOWN_MS);
        cluster_expect_true(c, places_status(c, 4, node) == MEMBER_REMOVED, "it has left");
    }
    cluster_expect_outcome(c, order_later(c, 4, "r1 3 west 3"), RD_EREFUSED);
    cluster_expect_outcome(c, order_later(c, 4, "r1 3"), RD_EREFUSED);
    cluster_crash(c, 1);
    cluster_crash(c, 2);
    cluster_expect_outcome(c, order_later(c, 4, "r1 3 west 1"), RD_OK);
    await_step(c, "r1 3 west 1", "none");
    cluster_expect_outcome(c, order_later(c, 4, "r1 3"), RD_OK);
    await_step(c, "r1 3", "none");
    places_expect_whole(c, "v");
    cluster_stop(&c);
}

/* Nodes 2 to 4 are most of their seeds. Node 1 refuses them until its own region has a name. */
static void tell_region_starts_too_early(struct cluster *model) {
    (void)model;
    struct world_conf conf = regions_conf(1, 3, 0);
    conf.founds_without_regions = conf.has_default_quorums = true;
    struct cluster *c = regions_begin(&conf, 1);
    for (int round = 0; round < 2; round++) { /* they remember it while node 1 is off */
        for (unsigned node = 2; node <= 4; node++) {
            world_node_conf(cluster_world(c), node - 1)->seed_count = 4;
            cluster_crash(c, node);
            cluster_restart(c, node);
        }
        cluster_elapse_ms(c, DOWN_MS);
        cluster_expect_outcome(c, cluster_set_later(c, 2, "k", "v"), RD_ECLUSTERDOWN);
        cluster_crash(c, 1);
    }
    cluster_restart(c, 1);
    cluster_elapse_ms(c, 1000);
    cluster_expect_outcome(c, order_later(c, 1, "r0 1"), RD_OK);
    places_await(c, 2, MEMBER_MEMBER);
    cluster_expect(c, 2, "founded", "yes");
    cluster_stop(&c);
}

static const struct scenario resizing_scenarios[] = {
    {"founders_are_seated_anew", "places that never moved stay where the founding put them", 0,
     tell_founders_are_seated_anew},
    {"places_are_renumbered", "places keep their holders when a partition gets more of them", 0,
     tell_places_are_renumbered},
    {"n_is_out_of_date", "the shortcuts for one replica follow the count", 0,
     tell_n_is_out_of_date},
    {"grows_uncompared", "all home replicas have each write before new ones are filled", 0,
     tell_grows_uncompared},
    {"shrinks_uncompared", "all home replicas have each write before the quorums fall", 0,
     tell_shrinks_uncompared},
    {"quiet_beside_a_write", "a change waits for requests that have the old quorum", 0,
     tell_quiet_beside_a_write},
    {"rebuild_trusts_the_new_w", "during a change a lost replica is made up for from all others", 0,
     tell_rebuild_trusts_the_new_w},
    {"read_outlives_a_place", "an open read needs no more answers than there are home replicas", 0,
     tell_read_outlives_a_place},
    {"fixed_quorums_stop_meeting", "a change is refused if reads would begin to miss writes", 0,
     tell_fixed_quorums_stop_meeting},
    {"stuck_change_is_turned_round", "added replicas can be given up while disks are full", 0,
     tell_stuck_change_is_turned_round},
    {"region_leaves_too_early", "another region can get replicas while all holders are leaving", 0,
     tell_region_leaves_too_early},
    {"region_shrinks_too_early", "a region's last node can hand its data to another region", 0,
     tell_region_shrinks_too_early},
    {"region_starts_too_early", "nodes that a seed has refused found no cluster", 0,
     tell_region_starts_too_early},
    {"term_keeps_its_majority", "an owner gives up the majority of the old count", 0,
     tell_term_keeps_its_majority},
    {"roster_is_above_n", "N falls only when the roster is just the home replicas", 0,
     tell_roster_is_above_n},
    {"strict_waits_for_all_partitions",
     "a strict database gets replicas first, and loses them last", 0,
     tell_strict_waits_for_all_partitions},
    {"room_is_given_up", "three nodes with a factor of 7 come to outlive the loss of one", 0,
     tell_room_is_given_up},
    {"change_loses_a_member", "at each step a member dies, and returns or is replaced or removed",
     0, tell_change_loses_a_member},
    {"change_loses_a_voter", "the same with a strict database", 0, tell_change_loses_a_voter},
    {"change_serves_without_a_member",
     "ordinary databases serve while a change waits for a dead member", 0,
     tell_change_serves_without_a_member},
    {"change_leaves_the_others_ready", "the higher quorums of a change make no survivor unready", 0,
     tell_change_leaves_the_others_ready},
    {"flush_beside_a_stalled_change", "FLUSHDB works while a change waits for a dead member", 0,
     tell_flush_beside_a_stalled_change},
    {"second_change_overtakes", "of two changes at once one counts, and the other client is told",
     0, tell_second_change_overtakes},
    {"second_region_comes_and_goes", "a cluster without regions gets a second one, and moves there",
     0, tell_second_region_comes_and_goes},
    {"guest_has_a_small_quorum", "quorums rise before a region uses the replicas of another", 0,
     tell_guest_has_a_small_quorum},
    {"wanted_region_is_lost", "a region keeps its replicas if no other is left", 0,
     tell_wanted_region_is_lost},
};

const struct scenario *scenario_list_resizing(size_t *count) {
    *count = sizeof resizing_scenarios / sizeof *resizing_scenarios;
    return resizing_scenarios;
}
