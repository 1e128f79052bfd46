/* Scenarios: a TTL is renewed, and that must hold for just what the client has seen. It covers no
 * other SET, and no cleanup on another replica undoes it. */
#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "replication/node/node_testing.h"
#include "sim/scenarios/regions/region_stage.h"
#include "sim/scenarios/scenario_trees.h"

#define SOONER "4102444800000" /* neither time passes */
#define LATER "4102444900000"
#define SHOW "GET $k\nPEXPIRETIME $k"
#define GRACE_MS 1000 /* so long after its expiry a value is freed */
#define APART_MS 20000
#define RACES 36

/* ---- in a healthy cluster -------------------------------------------------------------------- */

/* The number of the race chooses the nodes, which command is sent first, and by how much. */
static bool race(struct cluster *c, unsigned number) {
    static const char *const writes[] = {"SET $k new", "GETEX $k PXAT " SOONER};
    const unsigned first = number % 2;
    struct op *ops[2];
    char key[32];
    (void)snprintf(key, sizeof key, "k%u", number);
    shown_run(c, 1, key, "SET $k old PXAT " LATER);
    shown_run(c, 1, key, SHOW);
    cluster_elapse_ms(c, 100);
    ops[first] = shown_send(c, 1 + (number % 3), key, "%s", writes[first]);
    cluster_elapse_ms(c, number / 12);
    ops[!first] = shown_send(c, 1 + ((number + 1) % 3), key, "%s", writes[!first]);
    cluster_expect_reply(c, ops[0], "OK");
    const bool has_seen = resp_slice_equal(shown_word(c, ops[1]), resp_slice_text("new"));
    cluster_elapse_ms(c, 100);
    shown_ask(c, 3, key, SHOW, has_seen ? "new " SOONER : "new -1");
    return has_seen;
}

void scenario_set_races_a_renewal(struct cluster *none) {
    (void)none;
    struct world_conf conf = tree_conf(3);
    conf.node.r = conf.node.w = 2;
    struct cluster *c = tree_begin_with(&conf, NULL).c;
    unsigned seen = 0;
    for (unsigned number = 0; number < RACES; number++)
        seen += race(c, number);
    cluster_expect_true(c, seen > 0 && seen < RACES, "both orders have occurred");
    cluster_stop(&c);
}

/* ---- in a cut -------------------------------------------------------------------------------- */

/* The writes of one key, each of which may be NULL, and what is read after the cut. */
struct story {
    const char *start;          /* before the cut */
    const char *first, *second; /* on each side, a second apart */
    const char *late;           /* on the second side, before the cut ends */
    const char *read, *reply;
};

/* Regions of one node each, or else n1 against a majority of n2 and n3. */
static struct tree_stage begin_sides(bool has_regions, uint64_t grace_ms) {
    struct world_conf conf = has_regions ? regions_conf(1, 1, 0) : tree_conf(3);
    conf.node.hinted_handoff = true;
    conf.node.tree_node_entries = 4;
    conf.node.tombstone_grace_ms = grace_ms;
    return (struct tree_stage){regions_begin(&conf, conf.nodes), "k"};
}

/* Each line is a command of its own. */
static void run_lines(struct tree_stage *s, unsigned node, const char *lines) {
    while (lines != NULL && *lines != 0) {
        const size_t len = strcspn(lines, "\n");
        shown_run(s->c, node, s->key, "%.*s", (int)len, lines);
        lines += len + (lines[len] != 0);
    }
    cluster_elapse_ms(s->c, 1000);
}

/* Leaves the cluster running. */
static void tell(struct tree_stage *s, const struct story *story) {
    s->key[1] = s->key[1] == 0 ? 'a' : (char)(s->key[1] + 1);
    run_lines(s, 1, story->start);
    regions_cut(s->c, 1, false);
    run_lines(s, 1, story->first);
    run_lines(s, 2, story->second);
    cluster_elapse_ms(s->c, APART_MS);
    run_lines(s, 2, story->late);
    regions_heal(s->c);
    (void)cluster_repair(s->c);
    for (unsigned node = 1; node <= 2; node++)
        shown_ask(s->c, node, s->key, story->read, story->reply);
    cluster_expect_true(s->c, cluster_repair(s->c) == 0, "the replicas are equal");
}

static void tell_all(const struct story *stories, size_t count) {
    struct tree_stage s = begin_sides(true, GRACE_MS);
    for (size_t i = 0; i < count; i++)
        tell(&s, &stories[i]);
    cluster_stop(&s.c);
}

void scenario_expiry_misses_a_set(struct cluster *none) {
    (void)none;
    static const char old[] = "SET $k 5 PXAT " LATER, shorten[] = "PEXPIRE $k 4000";
    static const struct story stories[] = {
        {old, shorten, "SET $k 7", NULL, SHOW, "7 -1"},
        {old, "GETSET $k 7", shorten, NULL, SHOW, "7 -1"},
        {old, "PERSIST $k", "SET $k 7 PXAT " SOONER, NULL, SHOW, "7 " SOONER},
        {old, "PERSIST $k", "SET $k 7\nPEXPIREAT $k " SOONER, NULL, SHOW, "7 " SOONER},
        {old, "PERSIST $k", "SET $k 7 PX 4000\nINCR $k", NULL, "EXISTS $k", "0"},
        /* What is computed from a value goes with it. */
        {old, shorten, "SET $k 7\nAPPEND $k 0", NULL, SHOW, "70 -1"},
        {old, shorten, NULL, "SET $k 7\nINCR $k", SHOW, "8 -1"},
        {"SET $k 5", shorten, "APPEND $k 0\nSET $k 7 KEEPTTL", NULL, "EXISTS $k", "0"},
        /* A newer SET has beaten it, also where that is freed. */
        {NULL, "SET $k 5", "SET $k 7\nPEXPIRE $k 4000", NULL, "EXISTS $k", "0"},
    };
    tell_all(stories, sizeof stories / sizeof *stories);
}

/* The first region frees its write, of which a hint has the only copy. */
void scenario_set_prolongs_a_freed_part(struct cluster *none) {
    (void)none;
    static const char count[] = "INCR $k\nPEXPIRE $k 4000";
    static const struct story stories[] = {
        {NULL, count, "SET $k 100 PXAT " LATER, NULL, SHOW, "101 " LATER},
        {NULL, count, "SET $k 100", NULL, SHOW, "101 -1"},
        {"SET $k 5 PX 12000", "INCR $k", "SET $k 100", NULL, SHOW, "101 -1"},
        {"INCR $k\nPEXPIRE $k 12000", "INCR $k", "SET $k 100", NULL, SHOW, "101 -1"},
    };
    tell_all(stories, sizeof stories / sizeof *stories);
}

#define EXPIRE_FIELDS "\nHPEXPIRE $k 12000 FIELDS 2 a b"

#define LARGE_HASH "HSET $k " TREE_PAIRS("0") EXPIRE_FIELDS
#define PERSIST_FIELD "HPERSIST $k FIELDS 1 a"
#define SHOW_FIELDS "HEXISTS $k a\nHEXISTS $k b"

/* Between regions and within one, with a memory limit and without. */
static void tell_of_fields(const struct story *stories, size_t count, uint64_t grace_ms) {
    for (unsigned variant = 0; variant < 4; variant++) {
        struct tree_stage s = begin_sides(variant < 2, grace_ms);
        struct world *world = cluster_world(s.c);
        for (unsigned node = 0; variant % 2 == 1 && node < world_nodes(world); node++)
            node_set_limit(world_node(world, node), 1 << 20, POLICY_ALLKEYS_LRU);
        for (size_t i = 0; i < count; i++) {
            tell(&s, &stories[i]);
            cluster_elapse_ms(s.c, grace_ms + 4000);
            struct object hash = tree_object(&s, 2);
            cluster_expect_true(s.c,
                                !collection_has_expired_part(hash.collection, shown_wall_ms(s.c)),
                                "the other field is removed once the sides have met");
            object_free(&hash);
        }
        cluster_stop(&s.c);
    }
}

/* The field a is renewed, and b is not. */
void scenario_idle_side_keeps_renewed_fields(struct cluster *none) {
    (void)none;
    static const struct story stories[] = {
        {"HSET $k a 0 b 0 c 0" EXPIRE_FIELDS, PERSIST_FIELD, NULL, NULL, SHOW_FIELDS, "1 0"},
        {"HSET $k a 0 b 0" EXPIRE_FIELDS, PERSIST_FIELD, NULL, NULL, SHOW_FIELDS, "1 0"},
        {LARGE_HASH, "HEXPIRE $k 9000 FIELDS 1 a", NULL, NULL, SHOW_FIELDS, "1 0"},
    };
    tell_of_fields(stories, sizeof stories / sizeof *stories, GRACE_MS);
}

void scenario_busy_side_keeps_renewed_fields(struct cluster *none) {
    (void)none;
    static const char small[] = "HSET $k a 0 b 0 c 0" EXPIRE_FIELDS;
    static const char only[] = "HSET $k a 0 b 0" EXPIRE_FIELDS, show[] = "HKEYS $k\nPTTL $k";
    static const char both[] = "HPERSIST $k FIELDS 2 a b";
    char many[1200];
    int len = snprintf(many, sizeof many, "%s\nHSETEX $k PX 12000 FIELDS 100", LARGE_HASH);
    for (unsigned field = 0; field < 100; field++)
        len += snprintf(many + len, sizeof many - (size_t)len, " %u 0", field);
    const struct story stories[] = {
        {many, PERSIST_FIELD, NULL, "HGETALL $k\nHDEL $k absent", SHOW_FIELDS, "1 0"},
        {LARGE_HASH, PERSIST_FIELD, NULL, "HINCRBY $k c 1\nHDEL $k d", SHOW_FIELDS, "1 0"},
        /* These commands take the fields on both sides of a renewed one for neighbours. */
        {LARGE_HASH, both, NULL, "HSET $k c 1 d 1 e 1 f 1 g 1 h 1 i 1 j 1 k 1 l 1", SHOW_FIELDS,
         "1 1"},
        /* The hash seems to end, or to begin. */
        {LARGE_HASH, both, NULL, "HDEL $k c d e f g h i j k l", show, "a b -1"},
        {only, PERSIST_FIELD, NULL, "HSET $k c 1", show, "a c -1"},
        {"HSET $k a 0 b 0\nEXPIRE $k 9000" EXPIRE_FIELDS, PERSIST_FIELD, NULL, "HSET $k c 1", show,
         "a c -1"},
        /* A write of the field itself, or of the whole key, has the last word. */
        {small, PERSIST_FIELD, NULL, "HINCRBY $k a 5", "HMGET $k a b", "5 (nil)"},
        {small, PERSIST_FIELD, NULL, "DEL $k\nHSET $k c 1", show, "c -1"},
    };
    tell_of_fields(stories, sizeof stories / sizeof *stories, APART_MS);
}

/* With W=2 one node cannot have renewed a field, so nobody skips expired ones for its sake. */
void scenario_fields_go_beside_a_stopped_node(struct cluster *none) {
    (void)none;
    for (unsigned variant = 0; variant < 4; variant++) {
        struct world_conf conf = regions_conf(3, variant < 2 ? 3 : 0, 0);
        conf.node.tree_node_entries = 4;
        struct tree_stage s = {regions_begin(&conf, conf.nodes), "k"};
        const char *command = variant % 2 == 0 ? "HLEN $k\nHDEL $k absent" : "HSET $k c 1";
        run_lines(&s, 1, LARGE_HASH);
        cluster_crash(s.c, conf.nodes);
        cluster_elapse_ms(s.c, APART_MS);
        for (unsigned round = 0; round < 2; round++) /* the first one asks the other region */
            run_lines(&s, 1 + round, command);
        struct object hash = tree_object(&s, 1);
        cluster_expect_true(s.c, !collection_has_expired_part(hash.collection, shown_wall_ms(s.c)),
                            "a command has removed the expired fields");
        object_free(&hash);
        cluster_stop(&s.c);
    }
}

/* By default n1 to n4 have W=3, and n5 to n7 have W=2. Two of the latter renew a field alone. */
void scenario_small_region_renews_a_field(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(4, 3, 0);
    conf.zones = 4;
    conf.node.n = 7;
    conf.has_default_quorums = true;
    conf.node.tree_node_entries = 4;
    conf.node.tombstone_grace_ms = APART_MS;
    struct tree_stage s = {regions_begin(&conf, conf.nodes), "k"};
    run_lines(&s, 1, "HSET $k a 0 b 0 c 0" EXPIRE_FIELDS);
    for (unsigned node = 1; node <= conf.nodes; node++) {
        if (node != 5 && node != 6) {
            cluster_cut(s.c, 5, node);
            cluster_cut(s.c, 6, node);
        }
    }
    run_lines(&s, 5, PERSIST_FIELD);
    cluster_elapse_ms(s.c, APART_MS);
    for (unsigned round = 0; round < 4; round++)
        run_lines(&s, 1, "HINCRBY $k c 1");
    regions_heal(s.c);
    (void)cluster_repair(s.c);
    shown_ask(s.c, 1, s.key, SHOW_FIELDS, "1 0");
    cluster_stop(&s.c);
}

/* ---- commands beside fields that are spared -------------------------------------------------- */

#define RANDOM_STEPS 250

/* A step takes a second, so no deadline is close to a command. */
static void draw_command(struct prng *prng, char out[64]) {
    const char f = (char)('a' + prng_below(prng, 6));
    const unsigned ms = 300 + (1000 * (unsigned)prng_below(prng, 4));
    const uint64_t kind = prng_below(prng, 12);
    if (kind < 3)
        (void)snprintf(out, 64, "HSETEX $k PX %u FIELDS 2 %c 1 %c 2", ms, f, f + 2);
    else if (kind < 5)
        (void)snprintf(out, 64, "HDEL $k %c %c %c %c", f, f + 1, f + 2, f + 3);
    else if (kind == 5)
        (void)snprintf(out, 64, "HSET $k %c 3 %c 4", f, f + 2);
    else if (kind == 6)
        (void)snprintf(out, 64, "HINCRBY $k %c 10", f);
    else if (kind < 9)
        (void)snprintf(out, 64, "HPEXPIRE $k %u FIELDS 3 %c %c %c", ms, f, f + 1, f + 2);
    else if (kind == 9)
        (void)snprintf(out, 64, "HPERSIST $k FIELDS 1 %c", f);
    else if (kind == 10)
        (void)snprintf(out, 64, "PEXPIRE $k %u", ms + 4000);
    else
        (void)snprintf(out, 64, "HDEL $k a b c d e f g h\nHSETNX $k %c 5", f);
}

static void expect_same_reply(struct cluster *cut, struct cluster *alone, const char *command) {
    const struct blob *ours = shown_run(cut, 1, "k", "%s", command)->result;
    const struct blob *theirs = shown_run(alone, 1, "k", "%s", command)->result;
    cluster_expect_true(cut,
                        resp_slice_equal((struct resp_slice){ours->bytes, ours->len},
                                         (struct resp_slice){theirs->bytes, theirs->len}),
                        command);
}

static void compare_with_one_node(uint64_t seed) {
    const struct world_conf conf = tree_conf(1);
    struct cluster *alone = regions_begin(&conf, 1);
    struct cluster *cut = begin_sides(true, APART_MS).c;
    struct prng prng;
    prng_seed(&prng, seed);
    regions_cut(cut, 1, false);
    for (unsigned step = 0; step < RANDOM_STEPS; step++) {
        char command[64];
        draw_command(&prng, command);
        expect_same_reply(cut, alone, command);
        expect_same_reply(cut, alone, "HGETALL $k\nHLEN $k\nTTL $k\nHTTL $k FIELDS 3 c d e");
        cluster_elapse_ms(cut, 1000);
        cluster_elapse_ms(alone, 1000);
    }
    cluster_stop(&cut);
    cluster_stop(&alone);
}

/* The increment has expired, and the value beside it has not. */
static void renew_a_part(void) {
    static const struct story story = {"HSET $k a 5\nHPEXPIRE $k 60000 FIELDS 1 a",
                                       "HINCRBY $k a 1",
                                       "HSET $k a 100",
                                       NULL,
                                       "HGET $k a",
                                       "101"};
    struct tree_stage s = begin_sides(true, APART_MS);
    tell(&s, &story);
    regions_cut(s.c, 1, false);
    cluster_elapse_ms(s.c, 40000);
    shown_ask(s.c, 1, s.key, "HGET $k a\nHEXPIRE $k 9000 FIELDS 1 a", "100 1");
    shown_ask(s.c, 1, s.key, "HGET $k a", "100");
    cluster_stop(&s.c);
}

void scenario_spared_fields_stay_unseen(struct cluster *none) {
    (void)none;
    for (uint64_t seed = 1; seed <= 2; seed++)
        compare_with_one_node(seed);
    renew_a_part();
}
