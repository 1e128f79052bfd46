/* Scenarios: requests in a cluster with regions, and cuts between these. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/cluster_strict.h"
#include "sim/scenarios/regions/region_stage.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_trees.h"

static struct op *ask_about_all(struct cluster *c, unsigned node, enum client_op kind) {
    return cluster_ask(c, &(struct op){.kind = kind, .node = node - 1, .count = 100});
}

/* ---- local speed ----------------------------------------------------------------------------- */

static void use_each_kind(struct cluster *c, unsigned node) {
    const struct op *read = regions_quickly(c, cluster_get_later(c, node, "plain"));
    regions_quickly(c, cluster_dynset_later(c, node, "plain", "w", read));
    regions_quickly(c, cluster_set_later(c, node, "plain", "v"));
    regions_quickly(c, cluster_command_later(c, node, "INCR sum"));
    regions_quickly(c,
                    cluster_command_later(c, node, "HINCRBY cart total 1\nHSET cart n%u 1", node));
    regions_quickly(c, cluster_command_later(c, node, "SADD tags red"));
    regions_quickly(c, cluster_command_later(c, node, "HGETALL cart"));
    regions_quickly(c, ask_about_all(c, node, CLIENT_COUNT));
    regions_quickly(c, ask_about_all(c, node, CLIENT_SCAN));
}

static void flush(struct cluster *c, unsigned node) {
    struct op page = {.kind = CLIENT_FLUSH, .node = node - 1, .count = 100};
    do {
        page.cursor = regions_quickly(c, cluster_ask(c, &page))->next_cursor;
    } while (page.cursor != 0);
}

static void tell_local_speed(struct cluster *none) {
    (void)none;
    for (int is_whole = 0; is_whole < 2; is_whole++) {
        struct world_conf conf = regions_conf(4, 3, 0);
        conf.node.partitioner = is_whole ? PARTITIONER_DATABASE : PARTITIONER_CRC16;
        struct cluster *c = regions_begin(&conf, conf.nodes);
        for (unsigned node = 1; node <= conf.nodes; node++) {
            use_each_kind(c, node);
        }
        cluster_elapse_ms(c, REGIONS_TRIP_MS / 2 + 5);
        regions_ask(c, 1, "GET sum", "7");
        regions_ask_all(c, "HGET cart total", "7");
        cluster_expect_true(c, cluster_await(c, ask_about_all(c, 7, CLIENT_COUNT))->number == 5,
                            "each key is counted once");
        flush(c, 5);
        cluster_elapse_ms(c, REGIONS_TRIP_MS);
        regions_ask_all(c, "HLEN cart", "0");
        cluster_expect_true(c, shown_stats(c).hints_kept == 0, "no hint was needed");
        cluster_stop(&c);
    }
}

static void tell_far_answer(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(3, 3, 0);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    cluster_crash(c, 2);
    cluster_crash(c, 3);
    cluster_elapse_ms(c, 1000);
    cluster_expect_outcome(c, cluster_get_later(c, 1, "founded"), RD_ENOQUORUM);
    cluster_expect_outcome(c, cluster_set_later(c, 1, "k", "v"), RD_ENOQUORUM);
    regions_ask(c, 4, "INCR sum", "1");
    cluster_stop(&c);
}

static void tell_context_from_afar(struct cluster *none) {
    (void)none;
    const struct world_conf conf = regions_conf(3, 3, 0);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    cluster_dynset(c, 1, "k", "sibling", NULL);
    for (unsigned far = 4; far <= 6; far++) {
        cluster_lose_writes(c, 1, far);
    }
    const struct op *written = cluster_dynset(c, 1, "k", "old", NULL);
    cluster_dynset(c, 4, "k", NULL, written);
    cluster_release(c);
    regions_heal(c);
    cluster_expect_everywhere(c, "k", "sibling");
    cluster_stop(&c);
}

/* ---- cuts ------------------------------------------------------------------------------------ */

/* Both sides fill one cart, for longer than it takes to give the other side up. */
static void shop_through_a_cut(const struct world_conf *conf, bool is_silent) {
    const unsigned last = conf->region_sizes[0];
    const unsigned far = conf->nodes;
    struct cluster *c = regions_begin(conf, conf->nodes);
    regions_ask(c, 1, "HSET cart " TREE_PAIRS("1"), "12");
    regions_ask(c, 1, "SET old v", "OK");
    cluster_elapse_ms(c, REGIONS_TRIP_MS);
    regions_cut(c, last, is_silent);
    regions_ask(c, far, "HDEL cart a b", "2");
    regions_ask(c, far, "DEL old", "1");
    for (unsigned i = 0; i < 20; i++) {
        for (unsigned node = 1; node <= far; node += far - 1) {
            regions_quickly(c, cluster_command_later(c, node, "HSET cart %u.%u 1", node, i));
            regions_quickly(c, cluster_command_later(c, node, "HINCRBY cart total 1"));
            regions_quickly(c, cluster_command_later(c, node, "INCR sum"));
            regions_quickly(c, cluster_set_later(c, node, node == 1 ? "here" : "there", "v"));
        }
        cluster_elapse_ms(c, (uint64_t)i * 40);
    }
    regions_heal(c);
    regions_ask_all(c, "HLEN cart", "51");
    regions_ask_all(c, "HGET cart total", "40");
    regions_ask_all(c, "GET sum", "40");
    regions_ask_all(c, "GET old", "(nil)");
    cluster_expect_everywhere(c, "here", "v");
    cluster_expect_everywhere(c, "there", "v");
    cluster_expect_true(c, cluster_repair(c) == 0, "the hints have made all replicas equal");
    cluster_stop(&c);
}

static void tell_cut(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(3, 3, 0);
    shop_through_a_cut(&conf, true);
    conf.node.partitioner = PARTITIONER_DATABASE;
    shop_through_a_cut(&conf, false);
}

/* The regions are 300 ms apart, so a request has 3 s. A write with W=1 waits half of that for an
 * owner, and the far nodes are lost meanwhile. */
static void tell_shrinking_deadline(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(3, 3, 0);
    conf.network.far_us = 150000;
    conf.node.partitioner = PARTITIONER_DATABASE;
    conf.node.r = conf.node.w = 1;
    struct cluster *c = regions_begin(&conf, conf.nodes);
    unsigned near[PREFLIST_MAX_N];
    (void)regions_near(c, 1, "k", near);
    cluster_lose(c, CLUSTER_ANY, near[1], WIRE_OWNERS, UINT32_MAX);
    struct op *write = cluster_set_later(c, near[1], "k", "v");
    cluster_elapse_ms(c, 1200);
    regions_cut(c, 3, false);
    cluster_expect_outcome(c, write, RD_OK);
    cluster_release(c);
    cluster_elapse_ms(c, 60000);
    cluster_expect_true(c,
                        node_request_us(world_node(cluster_world(c), 0)) ==
                            conf.node.request_timeout_ms * UINT64_C(1000),
                        "in the end requests have request-timeout");
    cluster_stop(&c);
}

static void tell_one_replica(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(3, 1, 0);
    shop_through_a_cut(&conf, false);
    conf = regions_conf(1, 1, 0);
    conf.node.partitioner = PARTITIONER_DATABASE;
    shop_through_a_cut(&conf, true);
}

static void tell_long_hint(struct cluster *none) {
    (void)none;
    const struct world_conf conf = regions_conf(3, 1, 0);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    for (unsigned i = 0; i < 150; i++) {
        if (i == 20) {
            cluster_elapse_ms(c, 1000);
            regions_cut(c, 3, false);
        }
        cluster_command(c, 1, "HSET cart item%u 1", i);
    }
    regions_heal(c);
    cluster_elapse_ms(c, 10000);
    regions_ask_all(c, "HLEN cart", "150");
    cluster_expect_true(c, shown_stats(c).hints_pending == 0, "the hint is delivered");
    cluster_stop(&c);
}

static void tell_backlog(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(5, 3, 0);
    char key[16];
    char value[1000] = {0};
    unsigned homes[PREFLIST_MAX_N];
    conf.node.max_hint_bytes = 4 * sizeof value;
    struct cluster *c = regions_begin(&conf, conf.nodes);
    (void)regions_near(c, 1, "k", homes);
    regions_cut(c, 5, false);
    for (unsigned i = 0; i < 150; i++) {
        (void)snprintf(key, sizeof key, "k%u", i);
        regions_quickly(c, cluster_set_later(c, 1 + i % 5, key, "v"));
    }
    cluster_expect_true(c, shown_stats(c).hints_dropped > 0, "max-hints is reached");
    cluster_crash(c, homes[1]);
    cluster_crash(c, homes[2]);
    cluster_elapse_ms(c, 1000);
    memset(value, 'v', sizeof value - 1);
    cluster_expect_true(c, cluster_set(c, homes[0], "k", value)->stand_ins == 1,
                        "a fallback replica has room");
    cluster_restart(c, homes[1]);
    cluster_restart(c, homes[2]);
    regions_heal(c);
    (void)cluster_repair(c);
    cluster_expect(c, 8, "k149", "v");
    cluster_stop(&c);
}

static void tell_forgetting(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(3, 1, 0);
    conf.node.tombstone_grace_ms = 0;
    conf.node.hinted_handoff = false;
    struct cluster *c = regions_begin(&conf, conf.nodes);
    regions_cut(c, 3, false);
    cluster_del(c, 1, "founded");
    cluster_elapse_ms(c, 20000);
    cluster_expect_stored(c, 1, "founded", "{}");
    regions_heal(c);
    (void)cluster_repair(c);
    cluster_elapse_ms(c, 20000);
    for (unsigned node = 1; node <= conf.nodes; node++) {
        cluster_expect_stored(c, node, "founded", "nothing");
    }
    cluster_stop(&c);
}

/* ---- what comes from afar -------------------------------------------------------------------- */

static void tell_one_copy(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(3, 1, 0);
    unsigned homes[PREFLIST_MAX_N];
    conf.node.partitioner = PARTITIONER_DATABASE;
    conf.node.read_repair = conf.node.hinted_handoff = false;
    struct cluster *c = regions_begin(&conf, conf.nodes);
    (void)regions_near(c, 1, "k", homes);
    regions_ask(c, homes[0], "INCR sum", "1");
    cluster_lose_writes(c, 4, homes[1]);
    cluster_lose_writes(c, 4, homes[2]);
    regions_ask(c, 4, "SET k far", "OK");
    cluster_elapse_ms(c, REGIONS_TRIP_MS);
    regions_ask(c, homes[0], "SETNX k near", "0");
    cluster_crash(c, homes[0]);
    cluster_expect_reply(c, cluster_command_later(c, homes[1], "SETNX k near"), "0");
    cluster_stop(&c);
}

/* Only the second home has the owner's entry, and the owner does not know that. What a scan there
 * shows, a later one at the third home must show too. */
static void tell_open_write(struct cluster *none) {
    (void)none;
    for (int uses_leases = 0; uses_leases < 2; uses_leases++) {
        struct world_conf conf = regions_conf(3, 1, 0);
        unsigned homes[PREFLIST_MAX_N];
        conf.node.partitioner = PARTITIONER_DATABASE;
        conf.node.read_repair = false;
        conf.node.holds_read_leases = uses_leases != 0;
        struct cluster *c = regions_begin(&conf, conf.nodes);
        (void)regions_near(c, 1, "k", homes);
        regions_ask(c, homes[0], "INCR sum", "1");
        cluster_elapse_ms(c, REGIONS_TRIP_MS);
        const uint64_t sent = shown_stats(c).requests_forwarded;
        const uint64_t keys = cluster_await(c, ask_about_all(c, homes[1], CLIENT_SCAN))->number;
        cluster_expect_true(c, shown_stats(c).requests_forwarded == sent,
                            "replicas that agree need no owner");
        cluster_keep_messages(c, homes[0], homes[2], MESSAGE_ENTRY);
        cluster_keep_messages(c, homes[1], homes[0], MESSAGE_ACK);
        struct op *write = cluster_command_later(c, homes[0], "APPEND k a");
        cluster_elapse_ms(c, 4);
        struct op *scan = ask_about_all(c, homes[1], CLIENT_SCAN);
        cluster_elapse_ms(c, 10);
        cluster_expect_true(c, scan->answered_us == 0, "the scan waits for the write");
        cluster_release(c);
        cluster_expect_true(c, cluster_await(c, scan)->number == keys + 1, "and then shows it");
        cluster_expect_true(
            c, cluster_await(c, ask_about_all(c, homes[2], CLIENT_SCAN))->number == keys + 1,
            "so does the next one");
        cluster_expect_reply(c, write, "1");
        cluster_stop(&c);
    }
}

/* A follower that is behind its owner pulls the same key from a region that is then cut off. */
static void tell_far_pull(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(3, 1, 0);
    unsigned homes[PREFLIST_MAX_N];
    conf.node.partitioner = PARTITIONER_DATABASE;
    conf.node.read_repair = conf.node.hinted_handoff = false;
    struct cluster *c = regions_begin(&conf, conf.nodes);
    (void)regions_near(c, 1, "k", homes);
    regions_ask(c, homes[0], "HSET k " TREE_PAIRS("1"), "12");
    cluster_elapse_ms(c, REGIONS_TRIP_MS);
    cluster_crash(c, homes[2]);
    cluster_lose(c, 4, homes[1], WIRE_WRITE, 1);
    cluster_keep(c, homes[1], 4, WIRE_PULL, UINT32_MAX);
    regions_ask(c, 4, "HSET k a 2", "0");
    regions_ask(c, 4, "HSET k a 3", "0");
    cluster_elapse_ms(c, REGIONS_TRIP_MS);
    regions_cut(c, 3, true);
    regions_ask(c, homes[0], "HINCRBY k a 1", "4");
    cluster_expect_true(c, cluster_release(c) > 0, "a pull from the far region was under way");
    cluster_stop(&c);
}

static void tell_blocked_client(struct cluster *none) {
    (void)none;
    const struct world_conf conf = regions_conf(3, 3, 0);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    struct op *pop = cluster_command_later(c, 2, "BLPOP jobs 0");
    pop->waits_us = 1;
    cluster_expect_reply(c, pop, "(nil)");
    regions_ask(c, 5, "RPUSH jobs a", "1");
    cluster_elapse_ms(c, REGIONS_TRIP_MS / 2 + 10);
    cluster_expect_true(c, world_filled(cluster_world(c), 1) == 1, "the client's node is told");
    regions_ask(c, 2, "LPOP jobs", "a");
    cluster_stop(&c);
}

/* n1 writes beside a far EXPIRE, and so writes that again while a far PERSIST is on its way. */
static void tell_renewal(struct cluster *none) {
    (void)none;
    const struct world_conf conf = regions_conf(1, 1, 0);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    for (unsigned ms = 0; ms < 200; ms += 10) {
        regions_ask(c, 2, "DEL {k}sum k\nINCR {k}sum\nHSET k a 1", ms == 0 ? "0 1 1" : "2 1 1");
        regions_ask(c, 2, "PEXPIRE {k}sum 50000\nPEXPIRE k 50000", "1 1");
        cluster_elapse_ms(c, REGIONS_TRIP_MS);
        regions_ask(c, 2, "PEXPIRE {k}sum 90000\nPEXPIRE k 90000", "1 1");
        regions_ask(c, 1, "INCR {k}sum\nHSET k b 1", "2 1");
        cluster_elapse_ms(c, ms);
        regions_ask(c, 2, "PERSIST {k}sum\nPERSIST k", "1 1");
        cluster_elapse_ms(c, 100000);
        regions_ask_all(c, "GET {k}sum\nHLEN k", "2 2");
    }
    cluster_stop(&c);
}

/* n1 writes the only part of a counter, and the only field of a hash, while n2 prolongs both. */
static void tell_rewritten(struct cluster *none) {
    (void)none;
    static const char *const prolong[] = {"PERSIST {k}sum\nPERSIST k",
                                          "PEXPIRE {k}sum 90000\nPEXPIRE k 90000"};
    for (size_t i = 0; i < 2; i++) {
        const struct world_conf conf = regions_conf(1, 1, 0);
        struct cluster *c = regions_begin(&conf, conf.nodes);
        regions_ask(c, 1, "INCR {k}sum\nHSET k a 1", "1 1");
        regions_ask(c, 1, "PEXPIRE {k}sum 30000\nPEXPIRE k 30000", "1 1");
        cluster_elapse_ms(c, REGIONS_TRIP_MS);
        regions_ask(c, 2, prolong[i], "1 1");
        regions_ask(c, 1, "INCR {k}sum\nHSET k a 2", "2 0");
        cluster_elapse_ms(c, 60000);
        regions_ask_all(c, "GET {k}sum\nHGET k a", "2 2");
        cluster_elapse_ms(c, 40000);
        regions_ask_all(c, "EXISTS {k}sum k", i == 0 ? "2" : "0");
        cluster_stop(&c);
    }
}

/* ---- strict databases ------------------------------------------------------------------------ */

static void tell_strict(struct cluster *none) {
    (void)none;
    const struct world_conf conf = regions_conf(3, 3, 1);
    const struct op strict = {.database = 2};
    struct cluster *c = regions_begin(&conf, conf.nodes);
    cluster_expect_outcome(c, cluster_make_strict_later(c, 4, 2), RD_OK);
    cluster_await_votes(c, 2);
    cluster_expect_reply(c, cluster_send_later(c, 7, &strict, "RPUSH jobs a b c"), "3");
    struct op *first = cluster_send_later(c, 1, &strict, "LPOP jobs");
    struct op *second = cluster_send_later(c, 4, &strict, "LPOP jobs");
    cluster_expect_outcome(c, first, RD_OK);
    cluster_expect_outcome(c, second, RD_OK);
    regions_cut(c, 3, false);
    cluster_elapse_ms(c, 2000);
    cluster_expect_outcome(c, cluster_send_later(c, 1, &strict, "LPOP jobs"), RD_ENOQUORUM);
    regions_ask(c, 1, "INCR sum", "1");
    cluster_expect_reply(c, cluster_send_later(c, 4, &strict, "LPOP jobs"), "c");
    regions_heal(c);
    cluster_expect_reply(c, cluster_send_later(c, 1, &strict, "LPOP jobs"), "(nil)");
    cluster_stop(&c);
}

/* For so long each node's time stays true, and none finds a clock wrong but that of `wrong`. */
static void expect_true_times(struct cluster *c, unsigned seconds, unsigned wrong) {
    struct world *world = cluster_world(c);
    for (unsigned step = 0; step < 4 * seconds; step++) {
        cluster_elapse_ms(c, 250);
        const int64_t true_ms = (int64_t)((CLOCK_EPOCH_US + world_now_us(world)) / 1000);
        for (unsigned i = 0; i < world_nodes(world); i++) {
            const struct node *node = world_node(world, i);
            const struct instant now = world_instant(world, i);
            unsigned count = 0;
            cluster_expect_true(c, llabs((int64_t)node_clock_ms(node, now) - true_ms) < 100,
                                "each node's time is true");
            for (size_t k = 0; k < world_nodes(world); k++) {
                struct member_view view;
                node_member(node, k, now, &view);
                count += view.has_clock && llabs(view.clock_ahead_ms) >= 1000;
            }
            cluster_expect_true(c, count <= (wrong != 0), "no right clock is taken for wrong");
        }
    }
}

static void expect_lock_lasts(struct cluster *c) {
    cluster_expect_reply(c, cluster_command_later(c, 1, "SET lock ann NX PX 5000"), "OK");
    for (unsigned i = 0; i < 9; i++) {
        cluster_elapse_ms(c, 500);
        cluster_expect_reply(c, cluster_command_later(c, 1 + i % 3, "SET lock bob NX PX 5000"),
                             "(nil)");
    }
    cluster_elapse_ms(c, 1000);
}

/* The delay comes, meets a restart and a wrong clock, and goes. */
static void tell_slow_link(struct cluster *none) {
    (void)none;
    for (uint64_t delay_ms = 1200; delay_ms <= 2000; delay_ms += 800) {
        const struct world_conf conf = regions_conf(3, 3, 0);
        struct cluster *c = regions_begin(&conf, conf.nodes);
        struct network_conf *network = world_network_conf(cluster_world(c));
        network->far_us = delay_ms * 1000;
        expect_true_times(c, 40, 0);
        expect_lock_lasts(c);
        cluster_crash(c, 2);
        cluster_restart(c, 2);
        expect_true_times(c, 30, 0);
        expect_lock_lasts(c);
        network->far_us = conf.network.far_us;
        expect_true_times(c, 15, 0);
        network->far_us = delay_ms * 1000;
        expect_true_times(c, 20, 0);
        cluster_skew_ms(c, 3, 20000);
        expect_true_times(c, 20, 3);
        cluster_stop(&c);
    }
}

/* n2 shakes hands over a link that takes seconds, and takes that for the distance. */
static void tell_slow_handshake(struct cluster *none) {
    (void)none;
    const struct world_conf conf = regions_conf(3, 3, 0);
    struct cluster *c = regions_begin(&conf, conf.nodes);
    struct world *world = cluster_world(c);
    world_network_conf(world)->far_us = 1500000;
    cluster_crash(c, 2);
    cluster_restart(c, 2);
    cluster_elapse_ms(c, 20000);
    cluster_expect_true(c, node_request_us(world_node(world, 1)) > 20000000, "requests get long");
    world_network_conf(world)->far_us = conf.network.far_us;
    cluster_elapse_ms(c, 90000);
    cluster_expect_true(c, node_request_us(world_node(world, 1)) < 1000000, "and short again");
    cluster_stop(&c);
}

/* ---- traffic --------------------------------------------------------------------------------- */

#define ROUNDS 10

/* What all nodes send for one such command, which goes through n1, or at once through n4 too. It
 * is followed by a number that is new each time, and by `rest`. */
static uint64_t bytes_for(struct tree_stage *s, const char *command, const char *rest,
                          unsigned regions) {
    cluster_elapse_ms(s->c, 1000);
    const uint64_t before = tree_bytes_sent(s);
    for (unsigned i = 0; i < ROUNDS * regions; i++) {
        shown_run(s->c, 1 + i % regions * 3, s->key, "%s%u %s", command, 1000 * regions + 9 * i,
                  rest);
        cluster_elapse_ms(s->c, 5);
    }
    cluster_elapse_ms(s->c, 2 * (uint64_t)REGIONS_TRIP_MS);
    return (tree_bytes_sent(s) - before) / ROUNDS / regions;
}

static struct tree_stage begin_with_whole_leaves(void) {
    struct world_conf conf = regions_conf(3, 3, 0);
    conf.node.tree_node_entries = 0;
    conf.node.partitions = 1; /* so the first write in each region elects all owners */
    struct tree_stage s = {.c = regions_begin(&conf, conf.nodes), .key = "k"};
    regions_ask(s.c, 1, "INCR here", "1");
    regions_ask(s.c, 4, "INCR there", "1");
    return s;
}

/* The three far replicas alone would get three times LEAF_BYTES for a whole row. */
#define LEAF_BYTES 2000

static void tell_few_bytes(struct cluster *none) {
    (void)none;
    static const struct {
        const char *fill, *command, *rest;
    } kinds[] = {{"HSET $k long", "HSET $k f", "v"}, {"HSET $k long", "HINCRBY $k f", "1"},
                 {"SADD $k", "SADD $k m", ""},       {"RPUSH $k", "RPUSH $k e", ""},
                 {"ZADD $k 0", "ZADD $k 1 m", ""},   {"XADD $k * long", "XADD $k * f", "v"}};
    struct tree_stage s = begin_with_whole_leaves();
    for (size_t i = 0; i < 2 * sizeof kinds / sizeof *kinds; i++) {
        (void)snprintf(s.key, sizeof s.key, "k%zu", i);
        shown_run(s.c, 1, s.key, "%s %0*d", kinds[i / 2].fill, LEAF_BYTES, 0);
        const uint64_t bytes = bytes_for(&s, kinds[i / 2].command, kinds[i / 2].rest, 1 + i % 2);
        cluster_expect_true(s.c, bytes < 2 * (uint64_t)LEAF_BYTES, "no row travels whole");
    }
    cluster_expect_true(s.c, cluster_repair(s.c) == 0, "all replicas have all writes");
    cluster_stop(&s.c);
}

#define STRING_BYTES 50000

static void tell_string_bytes(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin_with_whole_leaves();
    shown_run(s.c, 1, s.key, "SETRANGE $k %d v", STRING_BYTES);
    uint64_t bytes = bytes_for(&s, "SETBIT $k ", "1", 1);
    cluster_expect_true(s.c, bytes < STRING_BYTES / 10, "one region sends patches");
    bytes = bytes_for(&s, "SETBIT $k ", "1", 2);
    cluster_expect_true(s.c, bytes < 4 * (uint64_t)STRING_BYTES,
                        "two send each far replica the value once, and get none back");
    cluster_expect_true(s.c, cluster_repair(s.c) == 0, "all replicas have all writes");
    cluster_stop(&s.c);
}

/* n4 misses a removal, and gets the next write long before the hint. Then the same with a cut that
 * keeps it from asking the writer. */
static void tell_far_gap(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin_with_whole_leaves();
    shown_run(s.c, 1, s.key, "HSET $k long %0*d a 1 b 1", LEAF_BYTES, 0);
    for (int is_cut = 0; is_cut < 2; is_cut++) {
        struct buf near = {0}, far = {0};
        cluster_elapse_ms(s.c, 5000);
        cluster_lose(s.c, CLUSTER_ANY, 4, WIRE_WRITE, 1);
        regions_ask(s.c, 1, is_cut ? "HDEL k b" : "HDEL k a", "1");
        cluster_elapse_ms(s.c, 5);
        regions_ask(s.c, 1, is_cut ? "HSET k d 1" : "HSET k c 1", "1");
        cluster_elapse_ms(s.c, REGIONS_TRIP_MS / 2 + 10);
        if (is_cut) {
            regions_cut(s.c, 3, false);
        }
        cluster_elapse_ms(s.c, 2 * (uint64_t)REGIONS_TRIP_MS);
        shown_stored(s.c, 1, s.key, &near);
        shown_stored(s.c, 4, s.key, &far);
        cluster_expect_true(s.c, resp_slice_equal(resp_slice_of(&near), resp_slice_of(&far)),
                            "n4 has pulled the removal");
        buf_free(&near);
        buf_free(&far);
    }
    regions_heal(s.c);
    regions_ask_all(s.c, "HLEN k", "3");
    cluster_stop(&s.c);
}

static const struct scenario scenarios[] = {
    {"regions_serve_at_local_speed", "no request waits for another region", 0, tell_local_speed},
    {"far_answer_counts", "R and W count only near replicas", 0, tell_far_answer},
    {"context_from_afar", "a deletion finds the write that it names", 0, tell_context_from_afar},
    {"cut_between_regions", "both sides serve without a pause, and merge", 0, tell_cut},
    {"one_replica_in_a_region", "it serves alone, and passes its writes on", 0, tell_one_replica},
    {"hint_takes_many_round_trips", "its delivery waits for the last piece", 0, tell_long_hint},
    {"cut_shortens_a_deadline", "a write that waits keeps its time", 0, tell_shrinking_deadline},
    {"backlog_fails_local_writes", "far hints leave room for near ones", 0, tell_backlog},
    {"forgets_within_a_region", "a deletion is kept until all regions have it", 0, tell_forgetting},
    {"far_write_on_one_copy", "what a write has relied on outlives its owner", 0, tell_one_copy},
    {"scan_in_a_region_waits_for_a_write", "no later one goes backwards", 0, tell_open_write},
    {"local_command_awaits_a_far_pull", "a pull from afar gives way", 0, tell_far_pull},
    {"blocked_client_sleeps", "a write from afar wakes it", 0, tell_blocked_client},
    {"renewal_overrules_a_far_persist", "it keeps the stamp of its EXPIRE", 0, tell_renewal},
    {"all_is_rewritten_beside_persist", "the key is prolonged all the same", 0, tell_rewritten},
    {"strict_across_regions", "a job is popped once, and a minority waits", 0, tell_strict},
    {"slow_link_leaves_clocks_right", "a reading that comes late ends no lock early", 0,
     tell_slow_link},
    {"slow_link_recovers", "the time that requests get soon falls back", 0, tell_slow_handshake},
    {"far_bytes_follow_the_change", "a small collection crosses as deltas", 0, tell_few_bytes},
    {"string_of_two_regions", "it crosses as patches, or else whole", 0, tell_string_bytes},
    {"far_delta_over_a_gap", "a small collection pulls what it has missed", 0, tell_far_gap},
};

const struct scenario *scenario_list_regions(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
