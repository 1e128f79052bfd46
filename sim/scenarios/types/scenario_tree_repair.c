/* Scenarios: what it costs to bring a large collection to a replica, and owners whose entries are
 * open meanwhile. */
#include "replication/values/object_elements.h"
#include "sim/scenarios/scenario_trees.h"
#include "sim/world/parts/mem.h"
#include "sim/world/trees.h"

#define MEMBERS 20000 /* of 800 KB */
#define AT_ONCE 5000
#define FEW_BYTES 30000
#define FILL "HSET $k " TREE_PAIRS("0")

static struct world_conf large_conf(unsigned nodes) {
    struct world_conf conf = tree_conf(nodes);
    conf.node.r = conf.node.w = 2;
    conf.node.tree_node_entries = 0;
    conf.check_every = 1024;
    return conf;
}

static void add_members(struct tree_stage *s, unsigned node, char letter) {
    for (unsigned first = 0; first < MEMBERS; first += AT_ONCE) {
        struct buf members = {0};
        for (unsigned i = first; i < first + AT_ONCE; i++)
            mem_printf(&members, " %c%u", letter, i);
        shown_run(s->c, node, s->key, "SADD $k%.*s", (int)buf_len(&members), buf_data(&members));
        buf_free(&members);
    }
    cluster_elapse_ms(s->c, 1000);
}

static struct tree_stage begin_large(const struct world_conf *conf) {
    struct tree_stage s = tree_begin_with(conf, NULL);
    add_members(&s, 1, 'm');
    return s;
}

static void expect_count(struct tree_stage *s, unsigned node, uint64_t count) {
    struct object object = tree_object(s, node);
    cluster_expect_true(s->c, object.collection != NULL, "the replica has the key");
    const struct btree tree = {.root = object.collection->roots[TREE_ELEMENTS]};
    cluster_expect_true(s->c, btree_top(&tree).count == count, "the replica has all members");
    object_free(&object);
}

/* ---- costs ----------------------------------------------------------------------------------- */

void scenario_one_member_among_many(struct cluster *none) {
    (void)none;
    const struct world_conf conf = large_conf(3);
    struct tree_stage s = begin_large(&conf);
    struct cluster *c = s.c;
    tree_isolate(&s, 3);
    tree_run(&s, 1, "SADD $k new");
    cluster_elapse_ms(c, 5000);
    const uint64_t before = tree_bytes_sent(&s);
    cluster_heal_all(c);
    cluster_await_up(c, 3);
    (void)cluster_repair(c);
    const uint64_t between = tree_bytes_sent(&s);
    expect_count(&s, 3, MEMBERS + 1);
    (void)cluster_repair(c); /* what it costs to compare the other partitions */
    cluster_expect_true(c, between - before < tree_bytes_sent(&s) - between + FEW_BYTES,
                        "anti-entropy sends a leaf");
    tree_end(&s, NULL);
}

/* At this handoff-rate the scrub of each replica reads the set for minutes. */
void scenario_scrub_yields_to_repair(struct cluster *none) {
    (void)none;
    struct world_conf conf = large_conf(3);
    conf.node.anti_entropy = true;
    conf.node.handoff_rate = 4000;
    struct tree_stage s = begin_large(&conf);
    struct cluster *c = s.c;
    cluster_elapse_ms(c, 70000); /* the scrub has come to the slot */
    tree_isolate(&s, 3);
    cluster_set(c, 1, "missed", "v");
    cluster_heal_all(c);
    cluster_elapse_ms(c, 20000);
    cluster_expect_stored(c, 3, "missed", "{v}");
    tree_end(&s, NULL);
}

static bool has_a_backlog(struct tree_stage *s, unsigned node) {
    struct trees trees;
    bool has = false;
    trees_read(world_disk(cluster_world(s->c), node - 1), &trees);
    for (size_t i = 0; i < trees.head_count; i++)
        has |= trees.heads[i].object.collection->roots[TREE_BACKLOG].len > 0;
    trees_free(&trees);
    return has;
}

/* n2 and n3 are offline, so the writes rest on the hints of n4 and n5. n1 is offline when those are
 * delivered. */
void scenario_hints_have_only_the_changes(struct cluster *none) {
    (void)none;
    struct world_conf conf = large_conf(5);
    conf.node.hinted_handoff = true;
    struct tree_stage s = begin_large(&conf);
    struct cluster *c = s.c;
    cluster_crash(c, 2);
    cluster_crash(c, 3);
    cluster_elapse_ms(c, 8000);
    const uint64_t before = tree_bytes_sent(&s);
    for (unsigned i = 0; i < 60; i++)
        shown_run(c, 1, s.key, "SADD $k %0100u\nSREM $k m%u", i, i / 2);
    cluster_expect_true(c, has_a_backlog(&s, 4) && has_a_backlog(&s, 5), "the hints keep deltas");
    cluster_crash(c, 1);
    cluster_restart(c, 2);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 10000);
    cluster_expect_true(c, tree_bytes_sent(&s) - before < 10 * FEW_BYTES, "the set is not sent");
    expect_count(&s, 2, MEMBERS + 30);
    expect_count(&s, 3, MEMBERS + 30);
    cluster_expect_true(c, shown_count_nodes(c, 4) == 0, "the hints are erased");
    cluster_restart(c, 1);
    tree_end(&s, NULL);
}

/* Only n4 and n5 are in reach, and their hints have a backlog. n4 computes until its hint is full.
 * What it then refuses must be nowhere. */
void scenario_full_hint_refuses_a_write(struct cluster *none) {
    (void)none;
    struct world_conf conf = tree_conf(5);
    conf.node.hinted_handoff = true;
    conf.node.tree_node_entries = 0;
    struct tree_stage s = tree_begin_with(&conf, NULL);
    struct cluster *c = s.c;
    world_node_conf(cluster_world(c), 3)->max_hint_bytes = 3000;
    cluster_crash(c, 4);
    cluster_restart(c, 4);
    tree_run(&s, 1, "SADD $k a");
    shown_run(c, 1, s.key, "SADD $k %05000d", 1);
    tree_isolate(&s, 2);
    tree_isolate(&s, 3);
    tree_run(&s, 1, "SADD $k b");
    tree_isolate(&s, 1);
    unsigned added = 0;
    while (cluster_await(c, shown_send(c, 4, s.key, "SADD $k %0200u", added))->err == RD_OK)
        cluster_expect_true(c, ++added < 100, "the hint becomes full");
    cluster_expect_true(c, added > 0 && has_a_backlog(&s, 4), "n4 has computed beside a backlog");
    tree_heal(&s);
    cluster_elapse_ms(c, 10000);
    cluster_expect_reply(c, shown_send(c, 1, s.key, "SISMEMBER $k %0200u", added), "0");
    tree_end(&s, NULL);
}

static void refuse_commits(struct cluster *c, uint64_t count) {
    for (uint32_t machine = 0; machine < 2; machine++)
        store_mem_fail(world_disk(cluster_world(c), machine)->store, STORE_MEM_COMMIT, RD_EFULL,
                       count);
}

/* n3 comes back with an empty disk, and is filled slowly. The disks of n1 and n2 refuse writes, so
 * they take no command, and n3 computes. */
void scenario_empty_replica_computes_on_a_tree(struct cluster *none) {
    (void)none;
    struct world_conf conf = tree_conf(3);
    conf.node.r = conf.node.w = 2;
    struct tree_stage s = tree_begin_with(&conf, FILL);
    struct cluster *c = s.c;
    cluster_crash(c, 3);
    cluster_wipe(c, 3);
    cluster_elapse_ms(c, 8000);
    world_node_conf(cluster_world(c), 2)->handoff_rate = 1;
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 3000);
    refuse_commits(c, UINT64_MAX);
    (void)cluster_await(c, shown_send(c, 1, "other", "SET $k 1"));
    cluster_expect_true(c, shown_count_nodes(c, 3) == 0, "n3 lacks the hash");
    cluster_expect_reply(c, shown_send(c, 3, s.key, "HLEN $k"), "12");
    refuse_commits(c, 0);
    cluster_crash(c, 3);
    world_node_conf(cluster_world(c), 2)->handoff_rate = conf.node.handoff_rate;
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 20000);
    tree_end(&s, TREE_SHOWN("0"));
}

/* n3 comes back with an empty disk, and is killed once while it is filled. */
void scenario_tree_is_transferred_in_pieces(struct cluster *none) {
    (void)none;
    struct world_conf conf = large_conf(3);
    struct tree_stage s = begin_large(&conf);
    struct cluster *c = s.c;
    cluster_crash(c, 3);
    cluster_wipe(c, 3);
    cluster_elapse_ms(c, 8000);
    const uint64_t before = tree_bytes_sent(&s);
    cluster_restart(c, 3);
    for (unsigned ms = 0; shown_count_nodes(c, 3) == 0; ms += 2) {
        cluster_expect_true(c, ms < 120000, "the transfer begins");
        cluster_elapse_ms(c, 2);
    }
    cluster_expect_true(c, shown_count_nodes(c, 3) < shown_count_nodes(c, 1) / 2, "with a piece");
    cluster_crash(c, 3);
    cluster_restart(c, 3);
    cluster_elapse_ms(c, 60000);
    expect_count(&s, 3, MEMBERS);
    struct object object = tree_object(&s, 1);
    cluster_expect_true(c, tree_bytes_sent(&s) - before < 3 * object.collection->summary.bytes,
                        "it goes on where it has stopped");
    object_free(&object);
    tree_end(&s, NULL);
}

/* A read repair brings n3 a head. By the time its row has been read, nobody is left to ask. */
void scenario_pull_cannot_begin(struct cluster *none) {
    (void)none;
    struct tree_stage s = tree_begin(FILL);
    struct cluster *c = s.c;
    tree_isolate(&s, 3);
    tree_run(&s, 1, "HSET $k x 1");
    cluster_elapse_ms(c, 3000);
    cluster_keep(c, 1, 3, WIRE_WRITE, 1);
    tree_isolate(&s, 2);
    cluster_heal(c, 1, 3);
    cluster_elapse_ms(c, 6000);
    (void)cluster_await(c, cluster_get_r_later(c, 1, s.key, 2));
    cluster_elapse_ms(c, 5);
    world_disk_conf(cluster_world(c))->get_min_us = 100000;
    cluster_expect_true(c, cluster_release(c) == 1, "the repair is on its way");
    cluster_elapse_ms(c, 5);
    tree_isolate(&s, 3);
    world_disk_conf(cluster_world(c))->get_min_us = 100;
    tree_end(&s, TREE_SHOWN("0") " x=1");
}

/* ---- owners ---------------------------------------------------------------------------------- */

/* n3 has missed half of the set. Then n2 dies, so that each write needs n3. */
void scenario_follower_far_behind(struct cluster *none) {
    (void)none;
    const struct world_conf conf = large_conf(3);
    struct tree_stage s = begin_large(&conf);
    struct cluster *c = s.c;
    cluster_crash(c, 3);
    add_members(&s, 1, 'n');
    cluster_elapse_ms(c, 5000);
    cluster_restart(c, 3);
    cluster_await_up(c, 3);
    cluster_crash(c, 2);
    for (unsigned i = 0; i < 5; i++)
        shown_run(c, 1, s.key, "SADD $k new%u", i);
    expect_count(&s, 3, 2 * MEMBERS + 5);
    cluster_restart(c, 2);
    tree_end(&s, NULL);
}

/* The same, but each piece takes most of request-timeout. The second time reads do not repair. */
void scenario_follower_pulls_for_the_majority(struct cluster *none) {
    (void)none;
    enum { FIELDS = 12, VALUE_BYTES = 100000, LONG_NODES = 1024 }; /* no command here is long */
    for (unsigned run = 0; run < 2; run++) {
        struct world_conf conf = large_conf(3);
        conf.node.long_work_nodes = LONG_NODES;
        conf.node.read_repair = run == 0;
        struct tree_stage s = tree_begin_with(&conf, FILL);
        cluster_crash(s.c, 3);
        for (unsigned i = 0; i < FIELDS; i++)
            shown_run(s.c, 1, s.key, "HSET $k f%u %0*d", i, VALUE_BYTES, 1);
        cluster_elapse_ms(s.c, 5000);
        cluster_restart(s.c, 3);
        cluster_await_up(s.c, 3);
        cluster_crash(s.c, 2);
        struct op *op = shown_send(s.c, 1 + 2 * run, s.key, "HSET $k new 1");
        unsigned pieces = 0;
        do {
            cluster_keep(s.c, 1, 3, WIRE_PULL_ANSWER, UINT32_MAX);
            struct op *other = shown_send(s.c, 3, s.key, "SADD {$k}other %u", pieces++);
            cluster_elapse_ms(s.c, 300);
            cluster_expect_true(s.c, other->answered, "another key has not waited for the pull");
            cluster_expect_reply(s.c, other, "1");
        } while (cluster_release(s.c) > 0);
        cluster_expect_reply(s.c, op, "1");
        cluster_expect_true(s.c, pieces > 3, "n3 has pulled for long");
        expect_count(&s, 3, sizeof TREE_FIELDS + FIELDS);
        cluster_restart(s.c, 2);
        tree_end(&s, NULL);
    }
}

/* n1, the first home replica, has missed half of the members, and n2 is the owner. */
static struct tree_stage begin_with_n1_behind(const struct world_conf *conf) {
    struct tree_stage s = begin_large(conf);
    cluster_crash(s.c, 1);
    add_members(&s, 2, 'n');
    cluster_elapse_ms(s.c, 5000);
    cluster_restart(s.c, 1);
    cluster_await_up(s.c, 1);
    return s;
}

/* Lets one piece of a pull through to n1, after a while. False: there was none. */
static bool pass_a_piece(struct tree_stage *s, uint64_t after_ms) {
    cluster_keep(s->c, 2, 1, WIRE_PULL_ANSWER, UINT32_MAX);
    cluster_keep(s->c, 3, 1, WIRE_PULL_ANSWER, UINT32_MAX);
    cluster_elapse_ms(s->c, after_ms);
    return cluster_release(s->c) > 0;
}

static bool is_owner(struct tree_stage *s, unsigned node) {
    struct node_stats stats;
    node_stats(world_node(cluster_world(s->c), node - 1), &stats);
    return stats.partitions_led > 0;
}

/* Each piece takes less than request-timeout, and all take several times as long. */
void scenario_owner_far_behind(struct cluster *none) {
    (void)none;
    const struct world_conf conf = large_conf(3);
    struct tree_stage s = begin_with_n1_behind(&conf);
    cluster_elapse_ms(s.c, 15000);
    cluster_expect_true(s.c, is_owner(&s, 1), "n1 has its partition back");
    struct op *op = shown_send(s.c, 3, s.key, "SADD $k new");
    unsigned pieces = 0;
    while (pass_a_piece(&s, 400)) {
        struct op *other = shown_send(s.c, 3, s.key, "SADD {$k}other %u", pieces++);
        if (pieces > 2)
            continue;
        cluster_keep(s.c, 2, 1, WIRE_PULL_ANSWER, UINT32_MAX);
        cluster_keep(s.c, 3, 1, WIRE_PULL_ANSWER, UINT32_MAX);
        cluster_expect_reply(s.c, other, "1");
        cluster_expect_true(s.c, !op->answered, "another key has not waited for the pull");
    }
    cluster_expect_reply(s.c, op, "1");
    cluster_expect_true(s.c, pieces > 3, "n1 has pulled for long");
    expect_count(&s, 1, 2 * MEMBERS + 1);
    tree_end(&s, NULL);
}

/* n1 is still pulling when it has followed for the time after which it would become the owner. */
void scenario_handover_during_a_pull(struct cluster *none) {
    (void)none;
    struct world_conf conf = large_conf(3);
    conf.node.request_timeout_ms = 10000;
    struct tree_stage s = begin_with_n1_behind(&conf);
    (void)cluster_get_r_later(s.c, 2, s.key, 3);
    for (unsigned pieces = 0; pieces < 4; pieces++)
        cluster_expect_true(s.c, pass_a_piece(&s, 4000), "n1 pulls");
    cluster_expect_true(s.c, !is_owner(&s, 1), "n1 is not the owner while it is behind");
    cluster_elapse_ms(s.c, 15000);
    cluster_expect_true(s.c, is_owner(&s, 1), "n1 has its partition back");
    expect_count(&s, 1, 2 * MEMBERS);
    tree_end(&s, NULL);
}

/* n1 dies at any moment of three writes that split and merge leaves. Each counts once. */
void scenario_takeover_with_open_versions(struct cluster *none) {
    (void)none;
    static const char *const commands[] = {"HDEL $k c d e f g h i j", "HSET $k w 1 x 1 y 1 z 1",
                                           "HINCRBY $k a 1"};
    static const char *const replies[] = {"8", "4", "1"};
    struct world_conf conf = tree_conf(4);
    conf.node.r = conf.node.w = 2;
    for (unsigned delay_ms = 0; delay_ms < 8; delay_ms++) {
        struct tree_stage s = tree_begin_with(&conf, FILL);
        struct op *ops[3];
        struct cluster *c = s.c;
        cluster_lose_writes(c, 1, 2 + delay_ms % 2);
        for (unsigned i = 0; i < 3; i++) {
            ops[i] = shown_send(c, 4, s.key, "%s", commands[i]);
            cluster_elapse_ms(c, 1);
        }
        cluster_elapse_ms(c, delay_ms);
        cluster_crash(c, 1);
        for (unsigned i = 0; i < 3; i++)
            cluster_expect_reply(c, ops[i], replies[i]);
        (void)cluster_release(c);
        cluster_restart(c, 1);
        tree_end(&s, "a=1 b=0 k=0 l=0 w=1 x=1 y=1 z=1");
    }
}

/* A read brings n1 what n3 has written alone, while n1 waits for the answers to two entries. Their
 * versions were made of the nodes that the repair replaces. */
void scenario_repair_lands_among_open_versions(struct cluster *none) {
    (void)none;
    struct world_conf conf = tree_conf(3);
    conf.node.request_timeout_ms = 10000;
    for (unsigned delay_ms = 0; delay_ms < 16; delay_ms += 3) {
        struct tree_stage s = tree_begin_with(&conf, FILL);
        struct cluster *c = s.c;
        tree_isolate(&s, 3);
        tree_run(&s, 3, "HDEL $k c d e f g h\nHSET $k x 3");
        tree_run(&s, 1, "HSET $k b 1");
        cluster_heal_all(c);
        cluster_await_up(c, 3);
        cluster_keep(c, 2, 1, WIRE_OWNERS, UINT32_MAX);
        cluster_keep(c, 3, 1, WIRE_OWNERS, UINT32_MAX);
        struct op *first = shown_send(c, 1, s.key, "HSET $k y 1 z 1");
        (void)cluster_get_r_later(c, 1, s.key, 3);
        cluster_elapse_ms(c, 1 + delay_ms);
        struct op *second = shown_send(c, 1, s.key, "HINCRBY $k y 1\nHDEL $k l");
        cluster_elapse_ms(c, 10);
        (void)cluster_release(c);
        cluster_expect_reply(c, first, "2");
        cluster_expect_reply(c, second, "2 1");
        tree_end(&s, "a=0 b=1 i=0 j=0 k=0 x=3 y=2 z=1");
    }
}

/* The nodes of two keys come at different times, and memory keeps none by itself. */
void scenario_command_needs_two_cold_keys(struct cluster *none) {
    (void)none;
    struct tree_stage s = tree_begin("SADD $k a b c d e f g h i j k l m n o p q r s t");
    tree_run(&s, 1, "SADD {$k}few a b c");
    world_disk(cluster_world(s.c), 0)->slow_us = 3000;
    shown_ask(s.c, 1, s.key, "SUNIONSTORE {$k}all $k {$k}few", "20");
    tree_end(&s, NULL);
}
