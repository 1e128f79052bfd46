/* Scenarios: a TTL is renewed, and that must hold for just what the client has seen. It covers no
 * other SET, and no cleanup on another replica undoes it. */
#include <stdio.h>
#include <string.h>

#include "replication/node_testing.h"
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

void scenario_set_races_a_renewal(struct cluster *model) {
    struct world_conf conf = tree_conf(model, 3);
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
static struct tree_stage begin_sides(struct cluster *model, bool has_regions) {
    struct world_conf conf = has_regions ? regions_conf(model, 1, 1, 0) : tree_conf(model, 3);
    conf.node.hinted_handoff = true;
    conf.node.tree_node_entries = 4;
    conf.node.tombstone_grace_ms = GRACE_MS;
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

static void tell_all(struct cluster *model, const struct story *stories, size_t count) {
    struct tree_stage s = begin_sides(model, true);
    for (size_t i = 0; i < count; i++)
        tell(&s, &stories[i]);
    cluster_stop(&s.c);
}

void scenario_expiry_misses_a_set(struct cluster *model) {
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
    tell_all(model, stories, sizeof stories / sizeof *stories);
}

/* The first region frees its write, of which a hint has the only copy. */
void scenario_set_prolongs_a_freed_part(struct cluster *model) {
    static const char count[] = "INCR $k\nPEXPIRE $k 4000";
    static const struct story stories[] = {
        {NULL, count, "SET $k 100 PXAT " LATER, NULL, SHOW, "101 " LATER},
        {NULL, count, "SET $k 100", NULL, SHOW, "101 -1"},
        {"SET $k 5 PX 12000", "INCR $k", "SET $k 100", NULL, SHOW, "101 -1"},
        {"INCR $k\nPEXPIRE $k 12000", "INCR $k", "SET $k 100", NULL, SHOW, "101 -1"},
    };
    tell_all(model, stories, sizeof stories / sizeof *stories);
}

#define EXPIRE_FIELDS "\nHPEXPIRE $k 12000 FIELDS 2 a b"

/* The field a is renewed, and b is not. */
void scenario_idle_side_keeps_renewed_fields(struct cluster *model) {
    static const char persist[] = "HPERSIST $k FIELDS 1 a", read[] = "HEXISTS $k a\nHEXISTS $k b";
    static const char large[] = "HSET $k " TREE_PAIRS("0") EXPIRE_FIELDS;
    static const struct story stories[] = {
        {"HSET $k a 0 b 0 c 0" EXPIRE_FIELDS, persist, NULL, NULL, read, "1 0"},
        {"HSET $k a 0 b 0" EXPIRE_FIELDS, persist, NULL, NULL, read, "1 0"},
        {large, "HEXPIRE $k 9000 FIELDS 1 a", NULL, NULL, read, "1 0"},
        {large, persist, NULL, "HGETALL $k\nHDEL $k absent", read,
         "1 0"}, /* only between regions */
    };
    for (unsigned variant = 0; variant < 4; variant++) {
        const bool has_regions = variant < 2;
        struct tree_stage s = begin_sides(model, has_regions);
        struct world *world = cluster_world(s.c);
        for (unsigned node = 0; variant % 2 == 1 && node < world_nodes(world); node++)
            node_set_limit(world_node(world, node), 1 << 20, POLICY_ALLKEYS_LRU);
        for (size_t i = 0; i < (sizeof stories / sizeof *stories) - !has_regions; i++) {
            tell(&s, &stories[i]);
            cluster_elapse_ms(s.c, 5000);
            struct object hash = tree_object(&s, 2);
            cluster_expect_true(s.c,
                                !collection_has_expired_part(hash.collection, shown_wall_ms(s.c)),
                                "the other field is removed once the sides have met");
            object_free(&hash);
        }
        cluster_stop(&s.c);
    }
}
