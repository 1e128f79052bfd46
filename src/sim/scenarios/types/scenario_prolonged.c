/* Scenarios: a collection gets a later expiry, and replicas that have missed this let it expire.
 * None of them may take the elements from the others. */
#include <stdio.h>

#include "sim/scenarios/regions/region_stage.h"
#include "sim/scenarios/scenario_trees.h"
#include "sim/world/mem.h"

#define FILL "HSET $k " TREE_PAIRS("0")
#define LIFE_MS 20000
#define GRACE_MS 1000 /* so long after its expiry a copy becomes a husk */
#define UNTIL_HUSKS_MS (LIFE_MS + 5 * GRACE_MS)
#define OLD_COUNT 300 /* of 100 bytes each: a tree of several leaves */
#define NEW_COUNT 12

/* The command that adds an element is `before`, its number, and `after`. */
static const struct type {
    const char *key, *create, *before, *after, *count;
} types[] = {
    {"hash", NULL, "HSET $k f", " v", "HLEN $k"},
    {"set", NULL, "SADD $k m", "", "SCARD $k"},
    {"zset", NULL, "ZADD $k 1 m", "", "ZCARD $k"},
    {"list", NULL, "RPUSH $k i", "", "LLEN $k"},
    {"stream", NULL, "XADD $k * f v", "", "XLEN $k"},
    {"document", "JSON.SET $k $ {}", "JSON.SET $k $.m", " 1", "JSON.OBJLEN $k"},
};

#define TYPE_COUNT (sizeof types / sizeof *types)

static void add_elements(struct cluster *c, unsigned node, const struct type *type, unsigned first,
                         unsigned count) {
    for (unsigned i = first; i < first + count; i++)
        shown_run(c, node, type->key, "%s%0100u%s", type->before, i, type->after);
}

static void fill_all(struct cluster *c) {
    for (const struct type *type = types; type < types + TYPE_COUNT; type++) {
        if (type->create != NULL)
            shown_run(c, 1, type->key, "%s", type->create);
        add_elements(c, 1, type, 0, OLD_COUNT);
    }
    cluster_elapse_ms(c, 1000);
}

static void expire_all(struct cluster *c, unsigned node) {
    for (const struct type *type = types; type < types + TYPE_COUNT; type++)
        shown_expire_in(c, node, type->key, LIFE_MS);
    cluster_elapse_ms(c, 1000);
}

/* n1 adds to each key and prolongs it, and the cut ends when `last` has made husks of them. */
static void prolong_and_heal(struct cluster *c, unsigned last) {
    char count[16];
    for (const struct type *type = types; type < types + TYPE_COUNT; type++) {
        add_elements(c, 1, type, OLD_COUNT, NEW_COUNT);
        shown_ask(c, 1, type->key, "EXPIRE $k 3600", "1");
    }
    cluster_elapse_ms(c, UNTIL_HUSKS_MS);
    cluster_expect_true(c, shown_count_nodes(c, last) == 0, "the elements are freed there");
    regions_heal(c);
    (void)cluster_repair(c);
    (void)snprintf(count, sizeof count, "%u", OLD_COUNT + NEW_COUNT);
    for (const struct type *type = types; type < types + TYPE_COUNT; type++) {
        shown_ask(c, 1, type->key, type->count, count);
        shown_ask(c, last, type->key, type->count, count);
    }
    cluster_expect_true(c, cluster_repair(c) == 0, "the replicas are equal");
    cluster_stop(&c);
}

static struct cluster *begin_with_hints(struct cluster *model) {
    struct world_conf conf = tree_conf(model, 3);
    conf.node.hinted_handoff = true;
    conf.node.tree_node_entries = 0;
    conf.node.tree_cache_bytes = 0;
    conf.node.tombstone_grace_ms = GRACE_MS;
    struct cluster *c = tree_begin_with(&conf, NULL).c;
    fill_all(c);
    return c;
}

void scenario_hint_prolongs_in_its_last_part(struct cluster *model) {
    struct cluster *c = begin_with_hints(model);
    expire_all(c, 1);
    cluster_isolate(c, 3);
    cluster_elapse_ms(c, 3000);
    prolong_and_heal(c, 3);
}

/* The additions have no expiry, so the husk cannot stand for them. */
void scenario_husk_meets_lasting_additions(struct cluster *model) {
    struct cluster *c = begin_with_hints(model);
    cluster_isolate(c, 3);
    cluster_elapse_ms(c, 3000);
    expire_all(c, 3);
    prolong_and_heal(c, 3);
}

void scenario_region_misses_a_prolongation(struct cluster *model) {
    struct world_conf conf = regions_conf(model, 3, 3, 0);
    conf.node.tree_node_entries = 0;
    conf.node.tombstone_grace_ms = GRACE_MS;
    struct cluster *c = regions_begin(&conf, 6);
    fill_all(c);
    expire_all(c, 1);
    regions_cut(c, 3, false);
    prolong_and_heal(c, 6);
}

static struct tree_stage begin_expiring(struct cluster *model) {
    struct world_conf conf = tree_conf(model, 3);
    conf.node.tombstone_grace_ms = GRACE_MS;
    struct tree_stage s = tree_begin_with(&conf, FILL);
    shown_expire_in(s.c, 1, s.key, LIFE_MS);
    cluster_elapse_ms(s.c, 100);
    return s;
}

/* Each has a removal that the other lacks. n1 has both, and has then removed the expiry. */
void scenario_two_husks_meet_first(struct cluster *model) {
    struct tree_stage s = begin_expiring(model);
    tree_isolate_all(&s);
    tree_run(&s, 2, "HDEL $k a");
    tree_run(&s, 3, "HDEL $k b");
    tree_run(&s, 1, "HDEL $k a b");
    shown_expire_in(s.c, 1, s.key, 0);
    cluster_elapse_ms(s.c, UNTIL_HUSKS_MS);
    tree_meet(&s, 2, 3);
    tree_end(&s, "c=0 d=0 e=0 f=0 g=0 h=0 i=0 j=0 k=0 l=0");
}

/* The field x was added beside the EXPIRE, so the key outlasts the other fields. */
void scenario_read_purges_what_is_prolonged(struct cluster *model) {
    struct tree_stage s = tree_begin(model, FILL);
    tree_isolate(&s, 3);
    tree_run(&s, 3, "HSET $k x 1");
    shown_expire_in(s.c, 1, s.key, LIFE_MS);
    cluster_elapse_ms(s.c, 100);
    tree_isolate(&s, 1);
    shown_expire_in(s.c, 1, s.key, 0);
    cluster_heal(s.c, 2, 3);
    cluster_elapse_ms(s.c, LIFE_MS);
    tree_run(&s, 2, "HLEN $k\n");
    shown_ask(s.c, 2, s.key, "HGETALL $k\n", "x 1");
    tree_end(&s, TREE_SHOWN("0") " x=1");
}
