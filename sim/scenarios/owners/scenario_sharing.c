/* Scenarios: partitions share a log (replication/owner/sharing.h), and no key waits for another
 * because of that (fetches.h). Most use the stage of stage.h, in the spread database. */
#include <stdio.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/scenarios/scenario_trees.h"
#include "sim/scenarios/stage.h"
#include "sim/world/reply.h"

enum { NODES = 5, KEY_BYTES = 32 };

/* The `skip`th key of those that share the log of {k}x. */
static void find_key_of_log(const struct stage *s, unsigned skip, char key[KEY_BYTES]) {
    unsigned homes[3];
    for (unsigned i = 0;; i++) {
        (void)snprintf(key, KEY_BYTES, "s%u", i);
        (void)cluster_homes(s->cluster, key, homes, 3);
        if (homes[0] == s->a && homes[1] == s->b && homes[2] == s->c && skip-- == 0)
            return;
    }
}

/* Writes {k}y through each node, twice, while `waiting` has no reply. */
static void expect_others_served(struct stage *s, const struct op *waiting) {
    for (unsigned i = 0; i < 2 * NODES; i++) {
        stage_ask(s, 1 + i % NODES, "SET {k}y 0\nGET {k}y", "OK 0");
        cluster_expect_true(s->cluster, !waiting->answered, "another key has not waited");
    }
}

/* ---- isolation ------------------------------------------------------------------------------- */

static void set_resident(const struct stage *s, unsigned node, bool is_resident) {
    store_mem_set_resident(world_disk(cluster_world(s->cluster), node - 1)->store, is_resident);
}

/* Both followers have to ask their disks for a key, or with W=3 one of them. The owner has not. */
static void tell_cold_follower(struct cluster *model) {
    enum { READ_US = 300000 };
    for (unsigned run = 0; run < 6; run++) {
        const struct world_conf conf = stage_conf(model, false);
        struct stage s = stage_begin(&conf);
        struct disk_conf *disks = world_disk_conf(cluster_world(s.cluster));
        const unsigned senders[] = {s.a, s.b, s.d};
        const bool needs_all = run >= 3;
        char cold[KEY_BYTES];
        find_key_of_log(&s, 0, cold);
        set_resident(&s, s.b, needs_all);
        set_resident(&s, s.c, false);
        disks->get_min_us = READ_US;
        struct op *op = stage_send(&s, senders[run % 3], "HSET %s f v", cold);
        op->w = needs_all ? 3 : 2;
        cluster_elapse_ms(s.cluster, 10);
        *disks = conf.disk;
        set_resident(&s, s.b, true);
        set_resident(&s, s.c, true);
        expect_others_served(&s, op);
        cluster_expect_reply(s.cluster, op, "1");
        stage_end(&s, "0 0", NULL);
    }
}

/* The same for the nodes of a large hash, which only its change names. A row or a node has shown
 * that the followers' disks are slow. Each increment is computed twice, and counts once. */
static void tell_cold_tree(struct cluster *model) {
    enum { READ_US = 150000 };
    for (unsigned run = 0; run < 6; run++) {
        struct world_conf conf = stage_conf(model, false);
        conf.node.tree_cache_bytes = 1;
        conf.node.request_timeout_ms = 5000;
        struct stage s = stage_begin(&conf);
        struct disk_conf *disks = world_disk_conf(cluster_world(s.cluster));
        const unsigned senders[] = {s.a, s.b, s.d};
        char cold[KEY_BYTES], first[KEY_BYTES];
        find_key_of_log(&s, 0, cold);
        find_key_of_log(&s, run / 3, first);
        cluster_expect_reply(s.cluster, stage_send(&s, s.a, "HSET %s " TREE_PAIRS("0"), cold),
                             "12");
        cluster_elapse_ms(s.cluster, 1000);
        set_resident(&s, s.b, false);
        set_resident(&s, s.c, false);
        disks->get_min_us = READ_US;
        cluster_expect_reply(s.cluster, stage_send(&s, s.a, "HINCRBY %s a 1", first), "1");
        struct op *op = stage_send(&s, senders[run % 3], "HINCRBY %s f 1", cold);
        cluster_elapse_ms(s.cluster, 10);
        *disks = conf.disk;
        set_resident(&s, s.b, true);
        set_resident(&s, s.c, true);
        expect_others_served(&s, op);
        cluster_expect_reply(s.cluster, op, "1");
        cluster_expect_reply(s.cluster, stage_send(&s, s.a, "HINCRBY %s f 1", cold), "2");
        stage_end(&s, "0 0", NULL);
    }
}

/* The command goes to A, which dies, and is then parked by B. If its sender sent it whole again, it
 * would wait behind what B has kept of it, for a quarter of request-timeout. */
static void tell_parked_by_successor(struct cluster *model) {
    struct world_conf conf = stage_conf(model, false);
    conf.node.request_timeout_ms = 20000;
    struct stage s = stage_begin(&conf);
    struct disk_conf *disks = world_disk_conf(cluster_world(s.cluster));
    char cold[KEY_BYTES];
    find_key_of_log(&s, 0, cold);
    set_resident(&s, s.b, false);
    set_resident(&s, s.c, false);
    disks->get_min_us = 300000;
    struct op *op = stage_send(&s, s.d, "HSET %s f v", cold);
    cluster_elapse_ms(s.cluster, 20);
    *disks = conf.disk;
    set_resident(&s, s.b, true);
    set_resident(&s, s.c, true);
    cluster_crash(s.cluster, s.a);
    cluster_elapse_ms(s.cluster, 50);
    stage_ask(&s, s.b, "SET {k}y 0\n", "OK");
    cluster_expect_true(s.cluster, !op->answered, "the command has made way");
    cluster_elapse_ms(s.cluster, 1000);
    cluster_expect_true(s.cluster, op->answered, "it goes on when its row is there");
    cluster_expect_reply(s.cluster, op, "1");
    cluster_stop(&s.cluster);
}

/* The news that the row has come is lost. */
static void tell_lost_rows(struct cluster *model) {
    const struct world_conf conf = stage_conf(model, false);
    struct stage s = stage_begin(&conf);
    char cold[KEY_BYTES];
    find_key_of_log(&s, 0, cold);
    set_resident(&s, s.b, false);
    set_resident(&s, s.c, false);
    world_disk_conf(cluster_world(s.cluster))->get_min_us = 30000;
    struct op *op = stage_send(&s, s.a, "HSET %s f v", cold);
    cluster_elapse_ms(s.cluster, 5);
    cluster_lose_messages(s.cluster, CLUSTER_ANY, s.a, MESSAGE_ROWS);
    cluster_expect_reply(s.cluster, op, "1");
    *world_disk_conf(cluster_world(s.cluster)) = conf.disk;
    stage_end(&s, "0 0", NULL);
}

static void write_without(struct stage *s, unsigned node, const char *key) {
    cluster_isolate(s->cluster, node);
    cluster_elapse_ms(s->cluster, 100);
    cluster_expect_reply(s->cluster, stage_send(s, s->a, "HSET %s " TREE_PAIRS("0"), key), "12");
    cluster_elapse_ms(s->cluster, 1000);
    stage_ask(s, s->a, "SET {k}y 0\n", "OK"); /* the log has no such entry any more */
    cluster_heal_all(s->cluster);
    cluster_elapse_ms(s->cluster, 6000);
}

/* B lacks one large key and C another, and their pulls take long. */
static void tell_pulls(struct cluster *model) {
    struct world_conf conf = stage_conf(model, false);
    conf.node.long_work_nodes = 4;
    conf.node.hinted_handoff = conf.node.anti_entropy = false;
    struct stage s = stage_begin(&conf);
    char keys[2][KEY_BYTES];
    struct op *ops[2];
    find_key_of_log(&s, 0, keys[0]);
    find_key_of_log(&s, 1, keys[1]);
    write_without(&s, s.b, keys[0]);
    write_without(&s, s.c, keys[1]);
    stage_ask(&s, s.a, "SET {k}y 0\n", "OK");
    cluster_keep(s.cluster, CLUSTER_ANY, CLUSTER_ANY, WIRE_PULL_ANSWER, UINT32_MAX);
    for (unsigned i = 0; i < 2; i++) {
        ops[i] = stage_send(&s, s.a, "HSET %s n 1", keys[i]);
        cluster_elapse_ms(s.cluster, 30);
    }
    expect_others_served(&s, ops[1]);
    cluster_expect_true(s.cluster, cluster_release(s.cluster) > 0, "a follower has been pulling");
    cluster_expect_reply(s.cluster, ops[0], "1");
    cluster_expect_reply(s.cluster, ops[1], "1");
    stage_end(&s, "0 0", NULL);
}

/* ---- one follower is far away ---------------------------------------------------------------- */

enum { FAR_TRIP_US = 150000 };

static struct stage begin_with_far_follower(struct world_conf conf) {
    conf.node.tombstone_grace_ms = 1000;
    conf.node.trace = false;
    struct stage s = stage_begin(&conf);
    network_set_slow(world_network(cluster_world(s.cluster)), s.c - 1, FAR_TRIP_US / 2);
    cluster_elapse_ms(s.cluster, 6000);
    return s;
}

/* Increments another key of the log through `node`, which must take less than a trip to C. */
static void expect_prompt_increment(struct stage *s, unsigned node) {
    char key[KEY_BYTES];
    find_key_of_log(s, 0, key);
    const struct op *op = cluster_command(s->cluster, node, "INCR %s", key);
    cluster_expect_true(s->cluster, op->answered_us - op->asked_us < FAR_TRIP_US / 3,
                        "another key has not waited for C");
}

/* Sends many increments of one key that need C, in a pipeline or on a connection each. They share
 * their trips to C. */
static void increment_with_quorums(struct stage *s, unsigned node, uint32_t r, uint32_t w) {
    enum { COMMANDS = 20, MOST_TRIPS = 5 };
    struct op *ops[COMMANDS];
    (void)cluster_command(s->cluster, s->a, "SET {k}n 0\n");
    for (unsigned i = 0; i < COMMANDS; i++) {
        ops[i] = stage_send(s, node, "INCR {k}n");
        ops[i]->r = r;
        ops[i]->w = w;
    }
    for (unsigned i = 0; i < COMMANDS; i++) {
        while (!ops[i]->answered)
            expect_prompt_increment(s, node);
        const int64_t count = reply_number(shown_word(s->cluster, ops[i]));
        const uint64_t trips = (ops[i]->answered_us - ops[i]->asked_us) / FAR_TRIP_US;
        cluster_expect_true(s->cluster, s->connection == 0 || count == i + 1,
                            "a connection keeps its order");
        cluster_expect_true(s->cluster, trips >= 1 && trips < MOST_TRIPS,
                            "it takes a few trips to C");
    }
    stage_ask(s, s->a, "GET {k}n\n", "20");
}

static void quorums_beside_a_far_follower(struct world_conf conf, uint32_t r, uint32_t w) {
    struct stage s = begin_with_far_follower(conf);
    const unsigned senders[] = {s.a, s.b, s.d};
    for (unsigned run = 0; run < 6; run++) {
        s.connection = run / 3;
        increment_with_quorums(&s, senders[run % 3], r, w);
    }
    stage_end(&s, "0 0", NULL);
}

static void tell_small_w(struct cluster *model) {
    quorums_beside_a_far_follower(stage_conf(model, false), 2, 1);
}

/* A DYNSET makes the owner of a whole database compare with its followers again. The log never
 * rests, and yet only the first few commands with W=1 wait for C. */
static void tell_small_w_after_a_dynset(struct cluster *model) {
    enum { MOST_WAITS = 3 };
    struct world_conf conf = stage_conf(model, true);
    conf.node.request_timeout_ms = 2000; /* or C might be dropped for its lag */
    struct stage s = begin_with_far_follower(conf);
    (void)cluster_dynset(s.cluster, s.b, "other", "v", NULL);
    for (unsigned i = 0; i <= MOST_WAITS; i++) {
        struct op *op = stage_send(&s, s.b, "INCR {k}x");
        op->w = 1;
        while (!op->answered)
            expect_prompt_increment(&s, s.d);
        const bool has_waited = op->answered_us - op->asked_us >= FAR_TRIP_US / 2;
        cluster_expect_true(s.cluster, has_waited || i > 0, "the first one hears all replicas");
        cluster_expect_true(s.cluster, !has_waited || i < MOST_WAITS, "a later one does not");
    }
    stage_end(&s, "4 0", NULL);
}

static void tell_large_w(struct cluster *model) {
    quorums_beside_a_far_follower(stage_conf(model, false), 2, 3);
    quorums_beside_a_far_follower(stage_conf(model, true), 2, 3);
}

static void tell_large_r(struct cluster *model) {
    quorums_beside_a_far_follower(stage_conf(model, false), 3, 2);
    quorums_beside_a_far_follower(stage_conf(model, true), 3, 2);
}

static void chore_beside_a_far_follower(struct world_conf conf) {
    conf.node.request_timeout_ms = 2000; /* or C might be dropped for its lag */
    struct stage s = begin_with_far_follower(conf);
    const struct world *world = cluster_world(s.cluster);
    stage_ask(&s, s.a, "HSET {k}h a 1 b 2", "2");
    const struct op *expire = cluster_command(s.cluster, s.a, "HPEXPIRE {k}h 500 FIELDS 1 a");
    while (world_now_us(world) < expire->answered_us + 4000000)
        expect_prompt_increment(&s, s.b);
    shown_expect_stored(s.cluster, s.b, "{k}h", "b=2");
    stage_end(&s, "0 0", NULL);
}

static void tell_far_chore(struct cluster *model) {
    chore_beside_a_far_follower(stage_conf(model, false));
    chore_beside_a_far_follower(stage_conf(model, true));
    chore_beside_a_far_follower(stage_conf_strict(model));
}

/* Each barrier of a SET makes the owner forget the followers' hashes, long before C's arrive. */
static void tell_parked_beside_barriers(struct cluster *model) {
    struct stage s = begin_with_far_follower(stage_conf(model, false));
    char key[KEY_BYTES];
    find_key_of_log(&s, 1, key);
    for (uint32_t w = 1; w <= 3; w += 2) {
        struct op *op = stage_send(&s, s.b, "INCR {k}x");
        op->w = w;
        while (!op->answered) {
            (void)stage_send(&s, s.a, "SET %s a", key);
            (void)stage_send(&s, s.b, "SET %s b", key);
            cluster_elapse_ms(s.cluster, 20);
        }
        cluster_expect_outcome(s.cluster, op, RD_OK);
    }
    stage_end(&s, "2 0", NULL);
}

/* Returns an increment through D with W=3, which a majority has stored, and C does not get. */
static struct op *increment_without_c(struct stage *s) {
    cluster_keep_messages(s->cluster, s->a, s->c, MESSAGE_ENTRY);
    struct op *op = stage_send(s, s->d, "INCR {k}x");
    op->w = 3;
    cluster_elapse_ms(s->cluster, 20);
    return op;
}

/* Of two later commands only that of another connection is answered. Then the owner dies. */
static void tell_overtaken_reply(struct cluster *model) {
    const struct world_conf conf = stage_conf(model, false);
    struct stage s = stage_begin(&conf);
    s.connection = 1;
    struct op *first = increment_without_c(&s), *second = stage_send(&s, s.d, "INCR {k}x");
    s.connection = 2;
    stage_ask(&s, s.d, "INCR {k}x", "3");
    cluster_expect_true(s.cluster, !first->answered && !second->answered, "it has overtaken both");
    cluster_crash(s.cluster, s.a);
    (void)cluster_await(s.cluster, first); /* two replicas cannot vouch for W=3 */
    cluster_expect_reply(s.cluster, second, "2");
    stage_end(&s, "3 0", NULL);
}

/* The sender polls meanwhile. It must get the lost reply again, and no verdict on the open one. */
static void tell_overtaking_reply_is_lost(struct cluster *model) {
    const struct world_conf conf = stage_conf(model, false);
    struct stage s = stage_begin(&conf);
    struct op *first = increment_without_c(&s);
    cluster_lose(s.cluster, s.a, s.d, WIRE_OWNERS, 1);
    struct op *second = stage_send(&s, s.d, "INCR {k}y");
    cluster_elapse_ms(s.cluster, 80);
    cluster_expect_true(s.cluster, !first->answered, "the first command waits for C");
    (void)cluster_release(s.cluster);
    cluster_expect_reply(s.cluster, first, "1");
    cluster_expect_reply(s.cluster, second, "1");
    stage_end(&s, "1 1", NULL);
}

/* C hangs. It is dropped from the log, and sent the change as a plain write. */
static void tell_large_w_in_vain(struct cluster *model) {
    struct world_conf conf = stage_conf(model, false);
    conf.node.sloppy_quorum = false;
    struct stage s = stage_begin(&conf);
    stage_silence(&s, s.c);
    for (unsigned i = 0; i < 2; i++) {
        struct op *op = stage_send(&s, s.b, "INCR {k}n");
        op->w = 3;
        while (!op->answered)
            expect_prompt_increment(&s, s.b);
        cluster_expect_true(s.cluster, op->err != RD_OK, "two copies are too few");
    }
    stage_end(&s, "0 0", NULL);
}

/* C has hung for longer than a request may take, but still has its link. */
static void tell_large_quorum_is_refused(struct cluster *model) {
    struct world_conf conf = stage_conf(model, false);
    conf.node.sloppy_quorum = false;
    struct stage s = stage_begin(&conf);
    stage_silence(&s, s.c);
    expect_prompt_increment(&s, s.a);
    cluster_elapse_ms(s.cluster, 1000);
    for (uint32_t w = 2; w <= 3; w++) {
        struct op *op = stage_send(&s, s.b, "INCR {k}x");
        op->w = w;
        op->r = w == 2 ? 3 : 2;
        cluster_elapse_ms(s.cluster, 20);
        cluster_expect_true(s.cluster, op->answered && op->err == RD_ENOQUORUM,
                            "it is refused at once");
    }
    stage_end(&s, "0 0", NULL);
}

/* A has missed a SET, so the hashes differ. */
static void tell_reading_of_a_majority(struct cluster *model) {
    struct stage s = begin_with_far_follower(stage_conf(model, false));
    char key[KEY_BYTES];
    find_key_of_log(&s, 0, key);
    for (unsigned i = 0; i < 100; i++) { /* A learns how far away C is */
        expect_prompt_increment(&s, s.a);
        cluster_elapse_ms(s.cluster, 50);
    }
    cluster_lose(s.cluster, s.b, s.a, WIRE_WRITE, 1);
    (void)cluster_set(s.cluster, s.b, key, "1000");
    expect_prompt_increment(&s, s.a);
    cluster_expect_reply(s.cluster, stage_send(&s, s.a, "INCR %s", key), "1002");
    stage_end(&s, "0 0", NULL);
}

static void tell_fallback_of_another_command(struct cluster *model) {
    const struct world_conf conf = stage_conf(model, false);
    struct stage s = stage_begin(&conf);
    cluster_crash(s.cluster, s.c);
    cluster_elapse_ms(s.cluster, 100);
    s.connection = 1;
    struct op *first = stage_send(&s, s.a, "INCR {k}x"), *second = stage_send(&s, s.a, "INCR {k}x");
    first->r = 3;
    cluster_expect_reply(s.cluster, first, "1");
    cluster_expect_reply(s.cluster, second, "2");
    cluster_expect_true(s.cluster, first->stand_ins == 1 && second->stand_ins == 0,
                        "only the command with R=3 has needed a fallback replica");
    stage_end(&s, "2 0", NULL);
}

/* ---- hashes ---------------------------------------------------------------------------------- */

/* Plain writes of other slots of the log go on all the time. */
static void tell_return(struct cluster *model) {
    enum { KEYS = 8, MOST_MS = 4000 };
    const struct world_conf conf = stage_conf(model, false);
    struct stage s = stage_begin(&conf);
    char keys[KEYS][KEY_BYTES];
    for (unsigned i = 0; i < KEYS; i++)
        find_key_of_log(&s, i, keys[i]);
    stage_restart(&s, s.a);
    stage_ask(&s, s.b, "INCR {k}n", "1");
    cluster_await_up(s.cluster, s.a);
    for (unsigned ms = 0; stage_stats(&s, s.a).partitions_led == 0; ms += 2) {
        cluster_expect_true(s.cluster, ms < MOST_MS, "A soon gets its log back");
        (void)cluster_set_later(s.cluster, s.b, keys[ms / 2 % KEYS], "v");
        cluster_elapse_ms(s.cluster, 2);
    }
    stage_ask(&s, s.b, "INCR {k}n", "2");
    stage_end(&s, "0 0", NULL);
}

/* A has ten times the request-timeout of its followers, as it may have after a link stood still. */
static void tell_idle_owner(struct cluster *model) {
    const struct world_conf conf = stage_conf(model, false);
    struct stage s = stage_begin(&conf);
    world_node_conf(cluster_world(s.cluster), s.a - 1)->request_timeout_ms *= 10;
    stage_restart(&s, s.a);
    cluster_await_up(s.cluster, s.a);
    stage_ask(&s, s.a, "INCR {k}n", "1");
    cluster_elapse_ms(s.cluster, 5000);
    const uint64_t before = stage_stats(&s, s.a).owner_takeovers;
    stage_ask(&s, s.a, "INCR {k}n", "2");
    cluster_elapse_ms(s.cluster, 10000);
    const struct node_stats stats = stage_stats(&s, s.a);
    cluster_expect_true(s.cluster, stats.partitions_led > 0 && stats.owner_takeovers == before,
                        "A keeps the idle log");
    stage_end(&s, "0 0", NULL);
}

/* The owner removes a field that has expired. */
static void tell_chore(struct cluster *model) {
    struct world_conf conf = stage_conf(model, false);
    conf.node.tombstone_grace_ms = 1000;
    struct stage s = stage_begin(&conf);
    stage_ask(&s, s.a, "HSET {k}h a 1 b 2", "2");
    cluster_expect_outcome(s.cluster, stage_send(&s, s.a, "HPEXPIRE {k}h 500 FIELDS 1 a"), RD_OK);
    cluster_elapse_ms(s.cluster, 400);
    cluster_keep(s.cluster, s.a, CLUSTER_ANY, WIRE_READ, UINT32_MAX);
    cluster_await_message(s.cluster, s.a, MESSAGE_ENTRY);
    cluster_elapse_ms(s.cluster, 100);
    cluster_expect_true(s.cluster, cluster_release(s.cluster) == 0, "no key has been read");
    shown_expect_stored(s.cluster, s.b, "{k}h", "b=2");
    stage_end(&s, "0 0", NULL);
}

/* ---- changing maps --------------------------------------------------------------------------- */

enum { COUNTERS = 12, JOINER = 4 };

/* Clients that increment counters, each with one command at a time. */
struct load {
    struct cluster *cluster;
    unsigned first_node;  /* they use it and those behind it, up to n3, */
    unsigned spared_node; /* but not this one; 0: none */
    struct op *ops[COUNTERS];
    int64_t counts[COUNTERS];
};

static struct world_conf three_and_one(void) {
    struct world_conf conf;
    cluster_conf(&conf, JOINER);
    conf.memory = conf.resident = true;
    conf.node.partitions = PLACES_FEW_PARTITIONS;
    conf.node.trace = false;
    return conf;
}

static void take_reply(struct load *load, unsigned i) {
    if (load->ops[i] != NULL)
        cluster_expect_true(load->cluster,
                            reply_number(shown_word(load->cluster, load->ops[i])) ==
                                ++load->counts[i],
                            "each increment counts once");
    load->ops[i] = NULL;
}

static void run_load(struct load *load, unsigned ms) {
    for (; ms > 0; ms--) {
        for (unsigned i = 0; i < COUNTERS; i++) {
            if (load->ops[i] != NULL && !load->ops[i]->answered)
                continue;
            take_reply(load, i);
            const unsigned node = load->first_node + i % (JOINER - load->first_node);
            if (node != load->spared_node)
                load->ops[i] = cluster_command_later(load->cluster, node, "INCR c%u", i);
        }
        cluster_elapse_ms(load->cluster, 1);
    }
}

static void end_load(struct load *load) {
    for (unsigned i = 0; i < COUNTERS; i++)
        take_reply(load, i);
}

static struct node_stats all_stats(struct cluster *c) {
    struct node_stats stats;
    world_stats(cluster_world(c), &stats);
    return stats;
}

static void run_until_changes(struct load *load, uint64_t count) {
    for (unsigned ms = 0; all_stats(load->cluster).map_changes < count; ms++) {
        cluster_expect_true(load->cluster, ms < 60000, "the nodes change their maps");
        run_load(load, 1);
    }
}

static void tell_join(struct cluster *model) {
    const struct world_conf conf = three_and_one();
    struct load load = {.cluster = places_begin_with(&conf, 3), .first_node = 1};
    (void)model;
    run_load(&load, 50);
    const uint64_t before = all_stats(load.cluster).map_changes;
    cluster_restart(load.cluster, JOINER);
    run_until_changes(&load, before + 6);
    run_load(&load, 100);
    end_load(&load);
    const struct node_stats stats = all_stats(load.cluster);
    cluster_expect_true(load.cluster, places_all_say(load.cluster, JOINER, MEMBER_MEMBER),
                        "the second change has come with the end of the join");
    cluster_expect_true(load.cluster,
                        stats.maps_entered_late + stats.logs_begun_anew + stats.commands_unfenced ==
                            0,
                        "no node has waited in vain, lost a reply, or gone around an owner");
    cluster_stop(&load.cluster);
}

/* n1 dies with open commands of the other two, at any moment while all are closing. */
static void tell_death(struct cluster *model) {
    (void)model;
    for (unsigned delay_ms = 0; delay_ms < 10; delay_ms++) {
        const struct world_conf conf = three_and_one();
        struct load load = {.cluster = places_begin_with(&conf, 3), .first_node = 2};
        run_load(&load, 50);
        cluster_restart(load.cluster, JOINER);
        for (unsigned ms = 0; places_status(load.cluster, 1, JOINER) == MEMBER_REMOVED; ms++) {
            cluster_expect_true(load.cluster, ms < 60000, "n1 hears of the new node");
            run_load(&load, 1);
        }
        run_load(&load, delay_ms);
        cluster_crash(load.cluster, 1);
        run_load(&load, 400);
        end_load(&load);
        cluster_expect_true(load.cluster, all_stats(load.cluster).map_changes >= 2,
                            "the others have changed their maps");
        cluster_stop(&load.cluster);
    }
}

static uint64_t changes_at(struct cluster *c, unsigned node) {
    struct node_stats stats;
    node_stats(world_node(cluster_world(c), node - 1), &stats);
    return stats.map_changes;
}

/* n3 misses the news of a join, and gossip is rare. Its clients come when frames pass again. */
static void tell_stale_map(struct cluster *model) {
    struct world_conf conf = three_and_one();
    conf.node.gossip_interval_ms = 60000;
    struct load load = {.cluster = places_begin_with(&conf, 3), .first_node = 3};
    (void)model;
    run_load(&load, 50);
    end_load(&load);
    const uint64_t before = changes_at(load.cluster, 1);
    const uint64_t stale = changes_at(load.cluster, 3);
    places_keep_news_from(load.cluster, 3);
    cluster_cut(load.cluster, 3, JOINER);
    cluster_restart(load.cluster, JOINER);
    cluster_elapse_ms(load.cluster, 3000);
    cluster_expect_true(
        load.cluster, changes_at(load.cluster, 1) > before && changes_at(load.cluster, 3) == stale,
        "n1 has gone on without n3");
    (void)cluster_release(load.cluster);
    run_load(&load, 100);
    end_load(&load);
    cluster_stop(&load.cluster);
}

/* The slots of databases that any node offers are left out of the shared logs. */
static void tell_databases(struct cluster *model) {
    const struct world_conf conf = three_and_one();
    struct load load = {.cluster = places_begin_with(&conf, 3), .first_node = 1};
    (void)model;
    run_load(&load, 50);
    end_load(&load);
    for (unsigned node = 1; node <= 2; node++) { /* the second one forgets what it has heard */
        world_node_conf(cluster_world(load.cluster), 0)->databases = 4000;
        cluster_crash(load.cluster, node);
        cluster_restart(load.cluster, node);
        cluster_await_up(load.cluster, node);
        run_load(&load, 100);
        end_load(&load);
    }
    cluster_expect_true(load.cluster, all_stats(load.cluster).map_changes >= 2,
                        "the others have taken over the map of n1");
    cluster_stop(&load.cluster);
}

/* n1 starts in the next map, while the others enroll it in the logs of their old one. */
static void tell_follower_ahead(struct cluster *model) {
    struct world_conf conf = three_and_one();
    conf.node.request_timeout_ms = 20000;
    struct load load = {.cluster = places_begin_with(&conf, 3), .first_node = 2};
    (void)model;
    run_load(&load, 50);
    cluster_crash(load.cluster, 1);
    run_load(&load, 1200);
    network_set_slow(world_network(cluster_world(load.cluster)), 0, 30000);
    const uint64_t before = all_stats(load.cluster).map_changes;
    world_node_conf(cluster_world(load.cluster), 0)->databases = 4000;
    cluster_restart(load.cluster, 1);
    run_load(&load, 1000);
    cluster_expect_true(load.cluster, all_stats(load.cluster).map_changes >= before + 2,
                        "the others have not waited for n1 to store their entries");
    end_load(&load);
    cluster_stop(&load.cluster);
}

/* ---- restarts -------------------------------------------------------------------------------- */

/* The node stops while the logs are idle, or busy. */
static void restart_under_load(struct load *load, unsigned node, unsigned busy_ms) {
    struct world *world = cluster_world(load->cluster);
    end_load(load);
    load->spared_node = node;
    run_load(load, busy_ms);
    world_stop(world, node - 1);
    while (world_state(world, node - 1) != NODE_OFF)
        run_load(load, 1);
    run_load(load, 30);
    cluster_restart(load->cluster, node);
    for (unsigned other = 1; other < JOINER; other++)
        cluster_await_up(load->cluster, other);
}

/* Each node stops as soon as the last one is up, which then follows no log yet. */
static void tell_rolling_restart(struct cluster *model) {
    const struct world_conf conf = three_and_one();
    struct load load = {.cluster = places_begin_with(&conf, 3), .first_node = 1};
    (void)model;
    run_load(&load, 50);
    for (unsigned i = 0; i < 24; i++)
        restart_under_load(&load, 1 + i % 3, i % 8);
    end_load(&load);
    cluster_stop(&load.cluster);
}

/* A restarted owner begins with a low epoch. A sender asks for a higher one while a command is
 * open. */
static void tell_sole_owner_is_behind(struct cluster *model) {
    struct world_conf conf = stage_conf(model, true);
    conf.node.n = conf.node.r = conf.node.w = 1;
    struct cluster *c = cluster_make(&conf);
    unsigned owner = 0;
    cluster_form(c);
    cluster_set(c, 1, "k", "v");
    (void)cluster_homes(c, "k", &owner, 1);
    const unsigned other = owner == 1 ? 2 : 1;
    for (int i = 0; i < 3; i++) {
        cluster_command(c, other, "APPEND k +");
        cluster_crash(c, owner);
        cluster_restart(c, owner);
        cluster_elapse_ms(c, 3000);
    }
    world_disk(cluster_world(c), owner - 1)->slow_commit_us = 10000;
    struct op *own = cluster_command_later(c, owner, "INCR n");
    struct op *sent = cluster_command_later(c, other, "INCR n");
    cluster_expect_reply(c, own, "1");
    cluster_expect_reply(c, sent, "2");
    cluster_stop(&c);
}

static const struct scenario scenarios[] = {
    {"cold_follower_holds_up_only_its_key", "followers read a row before its entry is made", 0,
     tell_cold_follower},
    {"cold_tree_holds_up_only_its_key", "followers with slow disks read its nodes ahead too", 0,
     tell_cold_tree},
    {"parked_by_the_next_owner", "a command does not wait behind itself", 0,
     tell_parked_by_successor},
    {"news_of_a_row_is_lost", "the command does not wait for it for long", 0, tell_lost_rows},
    {"pulls_hold_up_only_their_keys", "also if each follower lacks another key of the log", 0,
     tell_pulls},
    {"small_w_holds_up_no_other_key", "while it waits for the hash of a far follower", 0,
     tell_small_w},
    {"large_r_holds_up_no_other_key", "nor does a read of all replicas", 0, tell_large_r},
    {"chore_holds_up_no_other_key", "nor the removal of an expired field", 0, tell_far_chore},
    {"small_w_after_a_dynset", "in a whole database too, and not for ever", 0,
     tell_small_w_after_a_dynset},
    {"large_w_holds_up_no_other_key", "nor a write that the far follower must store", 0,
     tell_large_w},
    {"large_w_waits_in_vain", "nor one that waits for a follower that hangs", 0,
     tell_large_w_in_vain},
    {"large_quorum_is_refused", "at once, if a replica has hung for long", 0,
     tell_large_quorum_is_refused},
    {"reading_needs_only_a_majority", "it does not wait for a far follower", 0,
     tell_reading_of_a_majority},
    {"fallback_of_another_command", "a command reports only those that it needs", 0,
     tell_fallback_of_another_command},
    {"parked_beside_barriers", "racing SETs do not starve a command that needs a far follower", 0,
     tell_parked_beside_barriers},
    {"overtaken_reply_outlasts_the_owner", "each command counts once, in its connection's order", 0,
     tell_overtaken_reply},
    {"overtaking_reply_is_lost", "it is sent again, and the overtaken command does not fail", 0,
     tell_overtaking_reply_is_lost},
    {"shared_log_comes_back", "to its first home replica, soon, beside plain writes", 0,
     tell_return},
    {"idle_log_keeps_its_owner", "also if the nodes give requests different times", 0,
     tell_idle_owner},
    {"chore_reads_no_key", "the hash of its slot is enough", 0, tell_chore},
    {"maps_change_under_load", "a join changes them twice, and no command notices", 0, tell_join},
    {"owner_dies_while_maps_change", "open commands get their replies from the next one", 0,
     tell_death},
    {"node_has_an_old_map", "it gets the news at once, and no command of it fails", 0,
     tell_stale_map},
    {"follower_is_in_the_next_map", "the owners close their logs without it", 0,
     tell_follower_ahead},
    {"nodes_offer_other_databases", "they agree on a map all the same", 0, tell_databases},
    {"quick_rolling_restart", "no command fails at the other nodes", 0, tell_rolling_restart},
    {"sole_owner_renews_its_epoch", "its open commands get their replies first", 0,
     tell_sole_owner_is_behind},
};

const struct scenario *scenario_list_sharing(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
