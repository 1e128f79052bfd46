/* Scenarios: nodes of trees are damaged or missing, and writes are lost with a disk. */
#include <string.h>

#include "replication/values/object_elements.h"
#include "sim/scenarios/scenario_trees.h"
#include "sim/world/parts/mem.h"
#include "sim/world/reply.h"

#define CREATE_CART                                                                                \
    "JSON.SET $k $ "                                                                               \
    "'{\"a\":1,\"b\":1,\"c\":1,\"d\":1,\"e\":1,\"f\":1,\"g\":1,\"h\":1,\"y\":[],\"z\":{\"n\":0}}'" \
    " NX"
#define RANKING "ZADD $k 1 a 2 b 3 c 4 d 5 e 6 f 7 g 8 h 9 i 10 j 11 k 12 l"
#define STORED "a=1 b=2 c=3 d=4 e=5 f=6 g=7 h=8 i=9 j=10 k=11 l=12"
#define READ_ALL "ZRANGE $k 0 -1\nZMSCORE $k a b c d e f g h i j k l"
#define ALL_READ "a b c d e f g h i j k l 1 2 3 4 5 6 7 8 9 10 11 12"
#define SCRUB_MS 600000

static bool is_whole(struct tree_stage *s, unsigned node) {
    struct buf text = {0};
    shown_stored(s->c, node, s->key, &text);
    const bool is = resp_slice_equal(resp_slice_of(&text), resp_slice_text(STORED));
    buf_free(&text);
    return is;
}

/* The owner meets it while it computes; the client notices nothing. */
static void find_by_a_command(enum collection_tree tree, uint32_t height, bool erases) {
    struct world_conf conf = tree_conf(3);
    conf.node.r = conf.node.w = 2;
    struct tree_stage s = tree_begin_with(&conf, RANKING);
    tree_damage(&s, 1, tree, height, erases);
    shown_ask(s.c, 1, s.key, READ_ALL, ALL_READ);
    cluster_elapse_ms(s.c, 1000);
    shown_expect_stored(s.c, 1, s.key, STORED);
    tree_end(&s, STORED);
}

/* A follower meets it while it joins a write. */
static void find_by_a_delta(enum collection_tree tree, uint32_t height) {
    struct tree_stage s = tree_begin("ZADD $k 0 a 0 b 0 c 0 d 0 e 0 f 0 g 0 h 0 i 0 j 0 k 0 l");
    tree_damage(&s, 3, tree, height, false);
    tree_run(&s, 1, RANKING);
    cluster_elapse_ms(s.c, 3000);
    shown_expect_stored(s.c, 3, s.key, STORED);
    tree_end(&s, STORED);
}

/* Nobody asks for the key. Afterwards n3 answers alone. */
static void find_by_the_scrub(enum collection_tree tree, uint32_t height) {
    struct world_conf conf = tree_conf(3);
    conf.node.anti_entropy = true;
    struct tree_stage s = tree_begin_with(&conf, RANKING);
    tree_damage(&s, 3, tree, height, false);
    cluster_crash(s.c, 3); /* a scrub begins soon after a start */
    cluster_restart(s.c, 3);
    for (unsigned ms = 0; !tree_is_readable(&s, 3) || !is_whole(&s, 3); ms += 5000) {
        cluster_expect_true(s.c, ms < SCRUB_MS, "the scrub finds the damage");
        cluster_elapse_ms(s.c, 5000);
    }
    tree_isolate(&s, 3);
    shown_ask(s.c, 3, s.key, READ_ALL, ALL_READ);
    tree_end(&s, STORED);
}

static void find_in_all_ways(enum collection_tree tree, uint32_t height) {
    find_by_a_command(tree, height, false);
    find_by_a_command(tree, height, true);
    find_by_a_delta(tree, height);
    find_by_the_scrub(tree, height);
}

void scenario_damaged_leaf_is_repaired(struct cluster *none) {
    (void)none;
    find_in_all_ways(TREE_ELEMENTS, 0);
}

void scenario_damaged_inner_node_is_repaired(struct cluster *none) {
    (void)none;
    find_in_all_ways(TREE_ELEMENTS, 1);
}

void scenario_damaged_scores_are_built_again(struct cluster *none) {
    (void)none;
    find_in_all_ways(TREE_SCORES, 0);
}

/* The leaves of the key have a few hundred bytes, which is all that reading them may cost. */
void scenario_scrub_counts_what_it_reads(struct cluster *none) {
    (void)none;
    struct world_conf conf = tree_conf(3);
    conf.node.anti_entropy = true;
    conf.node.handoff_rate = 2000;
    struct tree_stage s = tree_begin_with(&conf, RANKING);
    for (unsigned i = 0; i < 20; i++)
        shown_run(s.c, 1, s.key, "SADD {$k}%u a b c d e f", i);
    for (unsigned ms = 0; ms < 70000; ms += 10000) { /* the scrub comes to the slot meanwhile */
        cluster_elapse_ms(s.c, 10000);
        const uint64_t before_us = world_now_us(cluster_world(s.c));
        (void)cluster_repair(s.c);
        cluster_expect_true(s.c, world_now_us(cluster_world(s.c)) - before_us < 5000000,
                            "anti-entropy does not wait for the scrub");
    }
    tree_end(&s, STORED);
}

/* n1 finds the damage while it is cut off, and writes. What it cannot read must not look removed,
 * nor may that write's dot cover it. */
void scenario_damage_keeps_the_vector(struct cluster *none) {
    (void)none;
    struct tree_stage s = tree_begin(NULL);
    struct cluster *c = s.c;
    tree_isolate(&s, 1);
    tree_run(&s, 1, "HSET $k " TREE_PAIRS("0"));
    tree_meet(&s, 1, 2);
    tree_damage(&s, 1, TREE_ELEMENTS, 0, false);
    (void)cluster_await(c, shown_send(c, 1, s.key, "HGETALL $k"));
    cluster_elapse_ms(c, 1000);
    tree_run(&s, 1, "HSET $k x 1");
    tree_meet(&s, 1, 3);
    tree_end(&s, TREE_SHOWN("0") " x=1");
}

/* Adds a bit for each entry that the group delivers. */
static void read_group(struct tree_stage *s, unsigned node, unsigned *delivered) {
    struct resp_words words = {0};
    struct op *op = shown_send(s->c, node, s->key, "XREADGROUP GROUP g c STREAMS $k >");
    if (cluster_await(s->c, op)->err != RD_OK || reply_has_error(op->result))
        return;
    reply_words(op->result, &words);
    for (size_t i = 3; i < words.count; i += 3)
        *delivered |= 1u << reply_number(words.items[i]);
    resp_words_free(&words);
}

/* n1 lacks entries in the middle of a stream, and is asked for all. */
void scenario_group_skips_a_gap(struct cluster *none) {
    (void)none;
    enum { ENTRIES = 20 };
    struct tree_stage s = tree_begin("XGROUP CREATE $k g 0 MKSTREAM");
    unsigned delivered = 0;
    struct cluster *c = s.c;
    for (unsigned i = 0; i < ENTRIES; i++)
        shown_run(c, 1, s.key, "XADD $k %u-1 job %u", i + 1, i);
    cluster_elapse_ms(c, 100);
    tree_isolate(&s, 1);
    tree_damage(&s, 1, TREE_ELEMENTS, 0, false);
    for (unsigned i = 0; i < 2; i++)
        read_group(&s, 1, &delivered);
    cluster_expect_true(c, delivered != (1u << ENTRIES) - 1, "n1 lacks some");
    tree_heal(&s);
    read_group(&s, 2, &delivered);
    cluster_expect_true(c, delivered == (1u << ENTRIES) - 1, "each entry is delivered");
    tree_end(&s, NULL);
}

static bool has_gaps(struct tree_stage *s, unsigned node) {
    struct object object = tree_object(s, node);
    const bool has = object_has_gaps(&object);
    object_free(&object);
    return has;
}

/* n2 has a part of a write when n1, which has made it, loses its row. */
void scenario_gap_that_nobody_can_fill(struct cluster *none) {
    (void)none;
    struct world_conf conf = tree_conf(3);
    struct buf left = {0};
    conf.node.tombstone_grace_ms = 0;
    struct tree_stage s = tree_begin_with(&conf, "HSET $k " TREE_PAIRS("0"));
    struct cluster *c = s.c;
    tree_isolate_all(&s);
    tree_run(&s, 1, "HSET $k " TREE_PAIRS("1"));
    tree_meet_briefly(&s, 1, 2);
    shown_stored(c, 2, s.key, &left);
    mem_append(&left, "", 1);
    cluster_damage(c, 1, s.key);
    cluster_crash(c, 1);
    cluster_restart(c, 1);
    tree_heal(&s);
    (void)cluster_await(c, cluster_get_r_later(c, 1, s.key, 3));
    for (unsigned ms = 0; has_gaps(&s, 1) || has_gaps(&s, 2) || has_gaps(&s, 3); ms += 5000) {
        cluster_expect_true(c, ms < 300000, "tombstone GC closes the gap");
        cluster_elapse_ms(c, 5000);
    }
    tree_end(&s, (const char *)buf_data(&left));
    buf_free(&left);
}

/* The root has the lowest name, so it comes with the first piece. The objects in it come later. */
void scenario_write_to_a_part_of_a_document(struct cluster *none) {
    (void)none;
    static const char *const writes[] = {
        "JSON.SET $k $.z.milk 1",   "JSON.SET $k $.z.n 2 XX",  "JSON.MERGE $k $.z.tea 1",
        "JSON.MSET $k $.z.milk 1",  "JSON.ARRAPPEND $k $.y 1", "JSON.NUMINCRBY $k $.z.n 1",
        "JSON.NUMINCRBY $k $..n 1", "JSON.DEL $k $.z.n",       "JSON.CLEAR $k $.*"};
    struct tree_stage s = tree_begin(NULL);
    tree_isolate_all(&s);
    tree_run(&s, 1, CREATE_CART);
    tree_meet_briefly(&s, 1, 2);
    shown_ask(s.c, 2, s.key, CREATE_CART "\nJSON.GET $k $.z $.y", "(nil) {\"$.z\":[],\"$.y\":[]}");
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        const struct op *op = cluster_await(s.c, shown_send(s.c, 2, s.key, "%s", writes[i]));
        const struct blob *reply = op->result;
        cluster_expect_true(
            s.c,
            reply != NULL &&
                resp_slice_begins((struct resp_slice){reply->bytes, reply->len}, "-LOADING "),
            "a write that cannot take effect gets an error");
    }
    tree_run(&s, 2, "JSON.SET $k $.paid true");
    tree_heal(&s);
    shown_ask(s.c, 2, s.key, "JSON.SET $k $.z.milk 1\nJSON.GET $k .z\nJSON.GET $k .paid",
              "OK {\"n\":0,\"milk\":1} true");
    tree_end(&s, NULL);
}
