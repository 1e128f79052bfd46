/* Scenarios: a key gets another expiry, and some replicas miss that. First a collection is
 * prolonged, and they let it expire: none of them may take the elements from the others. */
#include <stdio.h>

#include "replication/node/node_testing.h"
#include "sim/scenarios/regions/region_stage.h"
#include "sim/scenarios/scenario_trees.h"
#include "sim/world/parts/mem.h"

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

static struct cluster *begin_with_hints(bool omits_spans) {
    struct world_conf conf = tree_conf(3);
    conf.node.omits_spans = omits_spans;
    conf.node.hinted_handoff = true;
    conf.node.tree_node_entries = 0;
    conf.node.tree_cache_bytes = 0;
    conf.node.tombstone_grace_ms = GRACE_MS;
    struct cluster *c = tree_begin_with(&conf, NULL).c;
    fill_all(c);
    return c;
}

static void miss_a_prolongation(struct cluster *c) {
    expire_all(c, 1);
    cluster_isolate(c, 3);
    cluster_elapse_ms(c, 3000);
    prolong_and_heal(c, 3);
}

void scenario_hint_prolongs_in_its_last_part(struct cluster *none) {
    (void)none;
    miss_a_prolongation(begin_with_hints(false));
}

/* The additions have no expiry, so the husk cannot stand for them. */
void scenario_husk_meets_lasting_additions(struct cluster *none) {
    (void)none;
    struct cluster *c = begin_with_hints(false);
    cluster_isolate(c, 3);
    cluster_elapse_ms(c, 3000);
    expire_all(c, 3);
    prolong_and_heal(c, 3);
}

void scenario_region_misses_a_prolongation(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(3, 3, 0);
    conf.node.tree_node_entries = 0;
    conf.node.tombstone_grace_ms = GRACE_MS;
    struct cluster *c = regions_begin(&conf, 6);
    fill_all(c);
    expire_all(c, 1);
    regions_cut(c, 3, false);
    prolong_and_heal(c, 6);
}

static struct tree_stage begin_expiring(void) {
    struct world_conf conf = tree_conf(3);
    conf.node.tombstone_grace_ms = GRACE_MS;
    struct tree_stage s = tree_begin_with(&conf, FILL);
    shown_expire_in(s.c, 1, s.key, LIFE_MS);
    cluster_elapse_ms(s.c, 100);
    return s;
}

/* Each has a removal that the other lacks. n1 has both, and has then removed the expiry. */
void scenario_two_husks_meet_first(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin_expiring();
    tree_isolate_all(&s);
    tree_run(&s, 2, "HDEL $k a");
    tree_run(&s, 3, "HDEL $k b");
    tree_run(&s, 1, "HDEL $k a b");
    shown_expire_in(s.c, 1, s.key, 0);
    cluster_elapse_ms(s.c, UNTIL_HUSKS_MS);
    tree_meet(&s, 2, 3);
    tree_end(&s, "c=0 d=0 e=0 f=0 g=0 h=0 i=0 j=0 k=0 l=0");
}

/* The field x is added after the deadline, so the key outlasts the other fields. Only n2 has y. */
void scenario_read_purges_what_is_prolonged(struct cluster *none) {
    (void)none;
    struct tree_stage s = tree_begin(FILL);
    tree_isolate(&s, 3);
    shown_expire_in(s.c, 1, s.key, LIFE_MS);
    cluster_elapse_ms(s.c, 100);
    tree_isolate(&s, 1);
    shown_expire_in(s.c, 1, s.key, 0);
    tree_run(&s, 2, "HSET $k y 1");
    cluster_elapse_ms(s.c, LIFE_MS);
    tree_run(&s, 3, "HSET $k x 1");
    cluster_heal(s.c, 2, 3);
    cluster_elapse_ms(s.c, LIFE_MS);
    tree_run(&s, 2, "HLEN $k\n");
    shown_ask(s.c, 2, s.key, "HGETALL $k\n", "x 1");
    tree_end(&s, TREE_SHOWN("0") " x=1 y=1");
}

/* n3 deletes the key, creates it again, and frees that. n1 has prolonged the old one meanwhile. */
void scenario_husk_keeps_a_deletion(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin_expiring();
    tree_isolate(&s, 3);
    tree_run(&s, 3, "DEL $k");
    tree_run(&s, 3, "HSET $k x 1");
    shown_expire_in(s.c, 3, s.key, LIFE_MS);
    tree_run(&s, 1, "HSET $k y 1");
    shown_expire_in(s.c, 1, s.key, 0);
    cluster_elapse_ms(s.c, UNTIL_HUSKS_MS);
    tree_end(&s, "y=1"); /* x had no other copy */
}

/* n2 writes beside a later EXPIRE that has no span, and so does not cover that write. */
static void renew_without_a_span(const char *write) {
    struct world_conf conf = tree_conf(3);
    conf.node.omits_spans = true;
    struct tree_stage s = tree_begin_with(&conf, write);
    shown_expire_in(s.c, 1, s.key, 3 * (uint64_t)LIFE_MS);
    cluster_elapse_ms(s.c, 100);
    tree_isolate(&s, 2);
    tree_run(&s, 1, "EXPIRE $k 3600");
    tree_run(&s, 2, write);
    tree_heal(&s);
    cluster_elapse_ms(s.c, 3 * (uint64_t)LIFE_MS);
    shown_ask(s.c, 3, s.key, write, "3");
    cluster_stop(&s.c);
}

void scenario_expiry_without_a_span(struct cluster *none) {
    (void)none;
    renew_without_a_span("INCR $k");
    renew_without_a_span("HINCRBY $k f 1");
    miss_a_prolongation(begin_with_hints(true));
}

/* The time of a field passes too, so the owner looks at the hash. It has a limit to keep. */
void scenario_cache_deletes_what_is_prolonged(struct cluster *none) {
    (void)none;
    struct tree_stage s = tree_begin("HSET $k a 0 b 0");
    for (unsigned node = 0; node < 3; node++)
        node_set_limit(world_node(cluster_world(s.c), node), 1 << 20, POLICY_ALLKEYS_LRU);
    tree_run(&s, 1, "HPEXPIRE $k 20000 FIELDS 1 a");
    shown_expire_in(s.c, 1, s.key, LIFE_MS);
    cluster_elapse_ms(s.c, 100);
    tree_isolate(&s, 3);
    shown_expire_in(s.c, 3, s.key, 0);
    cluster_elapse_ms(s.c, UNTIL_HUSKS_MS);
    tree_heal(&s);
    shown_ask(s.c, 1, s.key, "HKEYS $k", "b");
    cluster_stop(&s.c);
}

/* ---- an expiry in one region, and a write in the other (collection/element/expiry.h) ------ */

#define SOON "60000"
#define SOON_MS 60000
#define LATER "3600000"
#define LONG_VALUE_BYTES 30000
#define RENEWALS 20

/* Two regions that are cut apart write one key. */
struct pair {
    const char *start, *first, *second; /* before the cut (may be NULL); in each region */
    const char *read;
    const char *met, *passed; /* what that replies when the cut has ended, and after SOON */
};

static void run_side(struct cluster *c, unsigned node, size_t index, const char *command) {
    char key[32];
    (void)snprintf(key, sizeof key, "k%zu", index);
    if (command != NULL)
        shown_run(c, node, key, "%s", command);
}

static void expect_all(struct cluster *c, const struct pair *pairs, size_t count, bool has_passed) {
    char key[32];
    for (size_t i = 0; i < count; i++) {
        const char *reply = has_passed ? pairs[i].passed : pairs[i].met;
        (void)snprintf(key, sizeof key, "k%zu", i);
        shown_ask(c, 1, key, pairs[i].read, reply);
        shown_ask(c, 4, key, pairs[i].read, reply);
    }
}

/* The second region writes `gap_ms` after the first. */
static void tell_in(struct cluster *c, const struct pair *pairs, size_t count, uint64_t gap_ms) {
    for (size_t i = 0; i < count; i++)
        run_side(c, 1, i, pairs[i].start);
    cluster_elapse_ms(c, 1000);
    regions_cut(c, 3, false);
    for (size_t i = 0; i < count; i++)
        run_side(c, 1, i, pairs[i].first);
    cluster_elapse_ms(c, gap_ms);
    for (size_t i = 0; i < count; i++)
        run_side(c, 4, i, pairs[i].second);
    regions_heal(c);
    expect_all(c, pairs, count, false);
    cluster_elapse_ms(c, SOON_MS);
    expect_all(c, pairs, count, true);
    (void)cluster_repair(c);
    cluster_expect_true(c, cluster_repair(c) == 0, "the replicas are equal");
    cluster_stop(&c);
}

static void tell(const struct pair *pairs, size_t count, uint64_t gap_ms) {
    const struct world_conf conf = regions_conf(3, 3, 0);
    tell_in(regions_begin(&conf, 6), pairs, count, gap_ms);
}

void scenario_logout_beside_a_renewal(struct cluster *none) {
    (void)none;
    static const char session[] = "SET $k admin PX " SOON, hash[] = "HSET $k f admin g 1";
    static const struct pair pairs[] = {
        {session, "DEL $k", "PEXPIRE $k " LATER, "EXISTS $k", "0", "0"},
        {session, "DEL $k", "GETEX $k PX " LATER, "EXISTS $k", "0", "0"},
        {session, "PERSIST $k", "DEL $k", "EXISTS $k", "0", "0"},
        {session, "SET $k guest", "PEXPIRE $k " LATER, "GET $k", "guest", "guest"},
        {session, "APPEND $k s", "PERSIST $k", "GET $k", "admins", "admins"},
        {"INCRBY $k 5", "DEL $k", "PEXPIRE $k " LATER, "EXISTS $k", "0", "0"},
        {hash, "DEL $k", "PEXPIRE $k " LATER, "EXISTS $k", "0", "0"},
        {hash, "HDEL $k f", "HPEXPIRE $k " LATER " FIELDS 1 f", "HKEYS $k", "g", "g"},
        {hash, "DEL $k", "HGETEX $k PX " LATER " FIELDS 1 f", "EXISTS $k", "0", "0"},
        {hash, "HSET $k f guest", "HPEXPIRE $k " SOON " FIELDS 1 f", "HGET $k f", "guest", "guest"},
        {"HSETEX $k PX " SOON " FIELDS 1 f 1", "HDEL $k f", "HPERSIST $k FIELDS 1 f", "EXISTS $k",
         "0", "0"},
    };
    tell(pairs, sizeof pairs / sizeof *pairs, 3000);
}

void scenario_key_expires_whole(struct cluster *none) {
    (void)none;
    static const char expire[] = "PEXPIRE $k " SOON, length[] = "STRLEN $k";
    static const char expire_field[] = "HPEXPIRE $k " SOON " FIELDS 1 f";
    static const struct pair pairs[] = {
        {"INCRBY $k 5", expire, "INCRBY $k 5", length, "2", "0"},
        {NULL, "INCRBY $k 5\nPEXPIRE $k " SOON, "INCRBY $k 5", length, "2", "0"},
        {"INCRBY $k 5", "PEXPIRE $k " SOON "\nINCR $k", "INCRBY $k 5", length, "2", "0"},
        {"INCRBY $k 5", "SET $k 9 PX " SOON, "INCR $k", length, "2", "0"},
        {"SET $k a", expire, "APPEND $k b", length, "2", "0"},
        {"SADD $k a", expire, "SADD $k b", "SCARD $k", "2", "0"},
        {"HSET $k " TREE_PAIRS("0"), expire, "HSET $k x 1", "HLEN $k", "13", "0"},
        {NULL, "RPUSH $k a\nPEXPIRE $k " SOON, "RPUSH $k b", "LLEN $k", "2", "0"},
        {"HSET $k f 5 g 5", expire_field, "HINCRBY $k f 5", "HSTRLEN $k f", "2", "0"},
        {"HINCRBY $k f 5", expire_field, "HINCRBY $k f 5", "HSTRLEN $k f", "2", "0"},
        {"HSET $k g 5", "HSET $k f old", "HSETEX $k PX " SOON " FIELDS 1 f newer", "HSTRLEN $k f",
         "5", "0"},
    };
    tell(pairs, sizeof pairs / sizeof *pairs, 3000);
}

void scenario_longest_expiry_holds(struct cluster *none) {
    (void)none;
    static const char shorten[] = "PEXPIRE $k " SOON, prolong[] = "PEXPIRE $k " LATER;
    static const struct pair pairs[] = {
        {"SADD $k a", prolong, shorten, "SCARD $k", "1", "1"},
        {"SET $k a", prolong, shorten, "GET $k", "a", "a"},
        {"SET $k a", shorten, "SET $k b PX " LATER, "GET $k", "b", "b"},
        {"INCR $k", prolong, "INCR $k\nPEXPIRE $k " SOON, "GET $k", "2", "2"},
        {"SADD $k a\nPEXPIRE $k " SOON, "PERSIST $k", "SADD $k b", "SCARD $k", "2", "2"},
        {"HSET $k f 1", "HPEXPIRE $k " LATER " FIELDS 1 f", "HPEXPIRE $k " SOON " FIELDS 1 f",
         "HLEN $k", "1", "1"},
        {"HSETEX $k PX " SOON " FIELDS 1 f 1", "HPERSIST $k FIELDS 1 f", "HINCRBY $k f 1",
         "HGET $k f", "2", "2"},
    };
    tell(pairs, sizeof pairs / sizeof *pairs, 3000);
}

/* The second region writes just after a deadline that it has not heard of. */
void scenario_write_after_the_deadline(struct cluster *none) {
    (void)none;
    static const char expire[] = "PEXPIRE $k 5000";
    static const struct pair pairs[] = {
        {"SADD $k a", expire, "SADD $k b", "SMEMBERS $k\nPTTL $k", "b -1", "b -1"},
        {"HSET $k " TREE_PAIRS("0"), expire, "HSET $k x 1", "HKEYS $k\nPTTL $k", "x -1", "x -1"},
        {"SET $k a", expire, "SET $k b", "GET $k\nPTTL $k", "b -1", "b -1"},
        {NULL, "INCR $k\nPEXPIRE $k 5000", "INCR $k", "GET $k\nPTTL $k", "1 -1", "1 -1"},
        {NULL, "SET $k 7 PX 5000", "INCR $k", "GET $k\nPTTL $k", "1 -1", "1 -1"},
        {NULL, "APPEND $k a\nPEXPIRE $k 5000", "APPEND $k b", "GET $k\nPTTL $k", "b -1", "b -1"},
        {"SET $k a", expire, "APPEND $k b", "EXISTS $k\nPTTL $k", "1 -1", "1 -1"},
        {NULL, "INCR $k\nPEXPIRE $k 5000", "SET $k b NX", "GET $k\nPTTL $k", "b -1", "b -1"},
        {"HSET $k f 5", "HPEXPIRE $k 5000 FIELDS 1 f", "HINCRBY $k f 1", "HGET $k f", "1", "1"},
        {"INCRBY $k 5", expire, "INCR $k", "EXISTS $k", "0", "0"}, /* or it would count on */
        {"SADD $k a", expire, "PEXPIRE $k " LATER, "EXISTS $k", "0", "0"},
    };
    tell(pairs, sizeof pairs / sizeof *pairs, 5500);
}

static void restart(struct cluster *c, unsigned node) {
    cluster_crash(c, node);
    cluster_restart(c, node);
    cluster_await_up(c, node);
    cluster_elapse_ms(c, 4000);
}

/* The second region gives its requests 4 s: for its distance, or by its request-timeout. */
void scenario_deadline_beside_long_requests(struct cluster *none) {
    (void)none;
    static const char before[] = "PEXPIRE $k 1000", after[] = "PEXPIRE $k 3000";
    static const char read[] = "EXISTS $k\nPTTL $k";
    static const struct pair pairs[] = {
        {"SET $k a", before, "APPEND $k b", read, "1 -1", "1 -1"},
        {"SET $k a", after, "APPEND $k b", read, "0 -2", "0 -2"},
        {"SADD $k a", before, "SADD $k b", "SMEMBERS $k", "b", "b"},
        {"SADD $k a", after, "SADD $k b", read, "0 -2", "0 -2"},
        {NULL, "INCR $k\nPEXPIRE $k 1000", "SET $k b NX", read, "1 -1", "1 -1"},
    };
    for (unsigned is_far = 2; is_far-- > 0;) {
        struct world_conf conf = regions_conf(3, 3, 0);
        conf.network.far_us = is_far ? 200000 : conf.network.far_us;
        struct cluster *c = regions_begin(&conf, 6);
        for (unsigned node = 4; !is_far && node <= 6; node++) {
            world_node_conf(cluster_world(c), node - 1)->request_timeout_ms = 4000;
            restart(c, node);
        }
        tell_in(c, pairs, sizeof pairs / sizeof *pairs, 2000);
    }
}

/* The second region's type is the newer one, and expires. */
void scenario_older_type_stays_hidden(struct cluster *none) {
    (void)none;
    static const char string[] = "SET $k b PX " SOON, set[] = "SADD $k b\nPEXPIRE $k " SOON;
    static const struct pair pairs[] = {
        {"SET $k a\nPEXPIRE $k 1", "SADD $k a", string, "TYPE $k", "string", "none"},
        {NULL, FILL, "INCR $k\nPEXPIRE $k " SOON, "TYPE $k", "string", "none"},
        {NULL, FILL, string, "EXISTS $k\nTYPE $k", "1 string", "0 none"},
        {NULL, "SET $k a", set, "TYPE $k", "set", "none"},
        {NULL, "INCR $k", set, "EXISTS $k\nTYPE $k", "1 set", "0 none"},
        {NULL, FILL, set, "TYPE $k", "set", "none"},
        {NULL, "SADD $k a", "HSETEX $k PX " SOON " FIELDS 1 f 1", "TYPE $k", "hash", "none"},
        /* Written after the deadline. */
        {NULL, "SET $k a PX 1000", "SADD $k b", "TYPE $k", "set", "set"},
        {NULL, "SADD $k a\nPEXPIRE $k 1000", "INCR $k", "GET $k", "1", "1"},
    };
    tell(pairs, sizeof pairs / sizeof *pairs, 3000);
}

/* The writes of n1 and n2, one after they have met, and a read with its reply. */
struct two_types {
    const char *first, *second, *last, *read, *reply;
};

/* n2 writes `gap_ms` after n1, and they meet `apart_ms` later. */
static void meet_other_type(const struct two_types *pair, uint64_t gap_ms, uint64_t apart_ms) {
    struct tree_stage s = begin_expiring();
    tree_run(&s, 1, "DEL $k");
    tree_isolate_all(&s);
    tree_run(&s, 1, pair->first);
    cluster_elapse_ms(s.c, gap_ms);
    tree_run(&s, 2, pair->second);
    cluster_elapse_ms(s.c, apart_ms);
    tree_heal(&s);
    shown_run(s.c, 3, s.key, "%s", pair->last);
    shown_ask(s.c, 3, s.key, pair->read, pair->reply);
    cluster_stop(&s.c);
}

void scenario_write_over_a_hidden_type(struct cluster *none) {
    (void)none;
    static const char add[] = "HSET $k x 1", count[] = "HLEN $k\n";
    static const struct two_types counter = {"INCRBY $k 5", "SADD $k a\nPEXPIRE $k 100", "INCR $k",
                                             "GET $k\n", "1"};
    static const struct two_types hash = {FILL, "SET $k a PX 100", add, count, "1"};
    static const struct two_types late = {"SET $k a PX 20", FILL, add, count, "13"};
    for (uint64_t apart_ms = 200; apart_ms < UNTIL_HUSKS_MS; apart_ms += LIFE_MS) {
        meet_other_type(&counter, 1000, apart_ms);
        meet_other_type(&hash, 1000, apart_ms);
    }
    meet_other_type(&late, 50, 0); /* after the deadline, yet with the older stamp */
}

void scenario_renewal_sends_no_value(struct cluster *none) {
    (void)none;
    struct world_conf conf = regions_conf(3, 3, 0);
    conf.memory = conf.resident = true;
    struct tree_stage s = {.c = regions_begin(&conf, 6)};
    shown_run(s.c, 1, "k", "SET $k %0*d PX " SOON, LONG_VALUE_BYTES, 0);
    cluster_elapse_ms(s.c, 1000);
    const uint64_t before = tree_bytes_sent(&s);
    for (unsigned i = 0; i < RENEWALS; i++) {
        shown_ask(s.c, 1, "k", "PEXPIRE $k " LATER, "1");
        cluster_elapse_ms(s.c, 10);
    }
    cluster_elapse_ms(s.c, 2 * (uint64_t)REGIONS_TRIP_MS);
    cluster_expect_true(s.c, tree_bytes_sent(&s) - before < (uint64_t)RENEWALS * LONG_VALUE_BYTES,
                        "all five copies of a renewal are shorter than the value");
    cluster_elapse_ms(s.c, SOON_MS);
    shown_ask(s.c, 4, "k", "STRLEN $k", "30000");
    cluster_stop(&s.c);
}

/* ---- a key expires in one region, which then writes to it (collection/ormap/ormap_freed.h) --- */

#define EXPIRING "\nPEXPIRE $k 20000" /* LIFE_MS */
#define OTHER_FILL "HSET $k m 1 n 1 o 1 p 1 q 1 r 1 s 1 t 1"

/* Each command may be NULL. */
static const struct expiring_key {
    const char *start;          /* before the cut */
    const char *first, *second; /* in each region, before the deadline */
    const char *late, *later;   /* in the second one, after it */
    const char *read, *reply;
    const char *without_hints; /* the reply, if that is another one then */
} expiring_keys[] = {
    {"SADD $k a" EXPIRING, "PERSIST $k", NULL, "SADD $k b", NULL, "SCARD $k\nTTL $k", "2 -1", NULL},
    {FILL EXPIRING, "HSET $k x 1\nEXPIRE $k 3600", NULL, "HSET $k y 1", NULL, "HLEN $k", "14",
     NULL},
    {"ZADD $k 1 a 2 b 3 c" EXPIRING, "PERSIST $k", NULL, "ZINCRBY $k 5 a", NULL,
     "ZRANGE $k 0 -1 WITHSCORES", "b 2 c 3 a 6", NULL},
    {"RPUSH $k a b" EXPIRING, "PERSIST $k", NULL, "RPUSH $k c", "RPOP $k", "LRANGE $k 0 -1", "a b",
     NULL},
    {"XADD $k 1-1 f a" EXPIRING, "PERSIST $k", NULL, "XADD $k 2-1 f b", NULL, "XLEN $k", "2", NULL},
    {"JSON.SET $k $ {} NX\nJSON.SET $k $.a 1" EXPIRING, "PERSIST $k", NULL, "JSON.SET $k $ {} NX",
     "JSON.SET $k $.b 2", "JSON.OBJLEN $k", "2", NULL},
    {"BF.ADD $k a" EXPIRING, "PERSIST $k", NULL, "BF.ADD $k b", NULL, "BF.MEXISTS $k a b", "1 1",
     NULL},
    {"INCRBY $k 5" EXPIRING, "PERSIST $k", NULL, "INCR $k", "INCR $k", "GET $k\nTTL $k", "7 -1",
     NULL},
    {"SET $k 5 PX 20000", "PERSIST $k", NULL, "INCR $k\nEXPIRE $k 900", "INCR $k", "GET $k", "7",
     NULL},
    {"SADD $k a" EXPIRING, "PERSIST $k", NULL, "SADD $k b\nPEXPIRE $k 500", "SADD $k c",
     "SMISMEMBER $k a c", "1 1", NULL},
    /* What only the second region has is in its hints. */
    {"SADD $k a b" EXPIRING, "PERSIST $k", "SADD $k c\nSREM $k b", "SADD $k d", NULL,
     "SMISMEMBER $k a b c d", "1 0 1 1", "1 1 0 1"},
    {FILL EXPIRING, "PERSIST $k", "HSET $k x 1\nHDEL $k b", "HSET $k y 1", NULL,
     "HEXISTS $k b\nHEXISTS $k x\nHLEN $k", "0 1 13", "1 0 13"},
    {"SADD $k a" EXPIRING, "PERSIST $k", "SADD $k b c d e f", "SADD $k g", NULL, "SCARD $k", "7",
     "2"},
    {FILL EXPIRING, "PERSIST $k", "HSET $k x 1", NULL, NULL, "HLEN $k", "13", "12"},
    {"INCRBY $k 5" EXPIRING, "PERSIST $k", "INCRBY $k 10", "INCR $k", NULL, "GET $k", "16", "6"},
    {"SET $k a PX 20000", "PERSIST $k", "SET $k bb KEEPTTL", NULL, NULL, "STRLEN $k", "2", "0"},
    /* A DEL stays. */
    {FILL, "HSET $k x 1\nEXPIRE $k 3600", "DEL $k\n" OTHER_FILL EXPIRING, "HSET $k y 1", NULL,
     "HEXISTS $k a\nHMGET $k x y", "0 1 1", NULL},
    {FILL, "HSET $k x 1\nEXPIRE $k 3600", "DEL $k\n" OTHER_FILL EXPIRING, NULL, NULL,
     "HEXISTS $k a\nHEXISTS $k x", "0 1", NULL},
    {FILL EXPIRING, "PERSIST $k", NULL, "DEL $k", NULL, "EXISTS $k", "0", NULL},
    {FILL EXPIRING, "PERSIST $k", NULL, "DEL $k\nEXISTS $k", NULL, "EXISTS $k", "0", NULL},
    {"SET $k a PX 20000", "PERSIST $k", NULL, "DEL $k", NULL, "EXISTS $k", "0", NULL},
    {"SET $k a PX 20000", "PERSIST $k", NULL, "DEL $k\nEXISTS $k", NULL, "EXISTS $k", "0", NULL},
    {FILL EXPIRING, "PERSIST $k", NULL, "HSET $k y 1", "DEL $k", "EXISTS $k", "0", NULL},
    {"INCRBY $k 5" EXPIRING, "PERSIST $k", NULL, "INCR $k", "DEL $k", "EXISTS $k", "0", NULL},
    /* What was added before the deadline goes, unless a DEL had taken the expiry. */
    {"SADD $k a", "SADD $k b", "EXISTS $k" EXPIRING, "SADD $k c", "EXPIRE $k 900", "SMEMBERS $k",
     "c", NULL},
    {FILL, OTHER_FILL, "EXISTS $k" EXPIRING, "HSET $k y 1", NULL, "HKEYS $k\nTTL $k", "y -1", NULL},
    {"INCRBY $k 5", "INCRBY $k 10", "EXISTS $k" EXPIRING, "INCR $k", "EXPIRE $k 900", "GET $k", "1",
     NULL},
    {"SADD $k a" EXPIRING, "DEL $k\nSADD $k b", NULL, "SADD $k c", NULL, "SMISMEMBER $k a b c",
     "0 1 1", NULL},
};

#define EXPIRING_COUNT (sizeof expiring_keys / sizeof *expiring_keys)

static void expect_expiring_keys(struct cluster *c, bool has_hints) {
    char key[32];
    for (size_t i = 0; i < EXPIRING_COUNT; i++) {
        const struct expiring_key *it = &expiring_keys[i];
        (void)snprintf(key, sizeof key, "k%zu", i);
        for (unsigned node = 1; node <= 4; node += 3)
            shown_ask(c, node, key, it->read,
                      has_hints || it->without_hints == NULL ? it->reply : it->without_hints);
    }
}

static void write_when_expired(bool frees, bool has_hints) {
    struct world_conf conf = regions_conf(3, 3, 0);
    conf.node.tree_node_entries = 4;
    conf.node.hinted_handoff = has_hints;
    conf.node.tombstone_grace_ms = frees ? GRACE_MS : conf.node.tombstone_grace_ms;
    struct cluster *c = regions_begin(&conf, 6);
    for (size_t i = 0; i < EXPIRING_COUNT; i++)
        run_side(c, 1, i, expiring_keys[i].start);
    cluster_elapse_ms(c, 3000);
    regions_cut(c, 3, false);
    for (size_t i = 0; i < EXPIRING_COUNT; i++) {
        run_side(c, 1, i, expiring_keys[i].first);
        run_side(c, 4, i, expiring_keys[i].second);
    }
    cluster_elapse_ms(c, UNTIL_HUSKS_MS);
    struct object hash = tree_object(&(struct tree_stage){c, "k1"}, 4);
    cluster_expect_true(c, object_has_value(&hash) != frees, "the keys are freed in time");
    object_free(&hash);
    for (size_t i = 0; i < EXPIRING_COUNT; i++)
        run_side(c, 4, i, expiring_keys[i].late);
    cluster_elapse_ms(c, 1000);
    for (size_t i = 0; i < EXPIRING_COUNT; i++)
        run_side(c, 4, i, expiring_keys[i].later);
    regions_heal(c);
    (void)cluster_repair(c);
    expect_expiring_keys(c, has_hints);
    cluster_expect_true(c, cluster_repair(c) == 0, "the replicas are equal");
    cluster_stop(&c);
}

void scenario_write_to_a_prolonged_key(struct cluster *none) {
    (void)none;
    write_when_expired(false, true);
}

void scenario_write_to_a_freed_key(struct cluster *none) {
    (void)none;
    write_when_expired(true, true);
}

void scenario_repair_brings_back_what_was_freed(struct cluster *none) {
    (void)none;
    write_when_expired(true, false);
}

/* ---- the same where no span covers the elements (rule 5 there) ------------------------------- */

#define OLD_LIFE_MS (3 * (uint64_t)LIFE_MS)

static void end_upgrade(struct cluster *c) {
    for (unsigned node = 1; node <= 3; node++) {
        world_node_conf(cluster_world(c), node - 1)->omits_spans = false;
        restart(c, node);
    }
}

/* All replicas have FILL. Its expiry is from level 5, or else inherited from a deleted key. */
static struct tree_stage begin_without_a_span(bool is_old, bool frees) {
    struct world_conf conf = tree_conf(3);
    conf.node.omits_spans = is_old;
    conf.node.hinted_handoff = true;
    conf.node.tombstone_grace_ms = frees ? GRACE_MS : conf.node.tombstone_grace_ms;
    struct tree_stage s = tree_begin_with(&conf, is_old ? FILL : "HSET $k deleted 1");
    shown_expire_in(s.c, 1, s.key, OLD_LIFE_MS);
    cluster_elapse_ms(s.c, 100);
    if (is_old) {
        end_upgrade(s.c);
    } else {
        tree_isolate(&s, 3);
        tree_run(&s, 3, "DEL $k");
        tree_run(&s, 1, FILL);
        tree_heal(&s);
    }
    return s;
}

/* x and z are older than FILL, and outlast it. The removal of x stays when FILL returns. */
static void free_a_part(void) {
    struct tree_stage s = tree_begin("HSET $k deleted 1");
    shown_expire_in(s.c, 1, s.key, OLD_LIFE_MS);
    cluster_elapse_ms(s.c, 100);
    tree_isolate(&s, 3);
    tree_run(&s, 3, "DEL $k");
    tree_run(&s, 3, "HSET $k x 1 z 1");
    tree_run(&s, 1, FILL);
    tree_heal(&s);
    tree_isolate(&s, 3);
    tree_run(&s, 3, "EXPIRE $k 3600");
    cluster_elapse_ms(s.c, OLD_LIFE_MS);
    shown_ask(s.c, 1, s.key, "HDEL $k x\nHLEN $k", "1 1");
    tree_end(&s, TREE_SHOWN("0") " z=1");
}

void scenario_write_frees_without_a_span(struct cluster *none) {
    (void)none;
    free_a_part();
    for (unsigned variant = 0; variant < 8; variant++) {
        const bool prolongs = variant < 4;
        struct tree_stage s = begin_without_a_span(variant & 1, variant & 2);
        tree_isolate(&s, 3);
        tree_run(&s, 3, prolongs ? "PERSIST $k" : "DEL $k");
        tree_run(&s, 3, "HSET $k z 1");
        tree_run(&s, 1, "HSET $k x 1\nHDEL $k l");
        cluster_elapse_ms(s.c, OLD_LIFE_MS + 5 * (uint64_t)GRACE_MS);
        shown_ask(s.c, 1, s.key, "HSET $k y 1\nHLEN $k", "1 1");
        regions_heal(s.c);
        tree_end(&s,
                 prolongs ? "a=0 b=0 c=0 d=0 e=0 f=0 g=0 h=0 i=0 j=0 k=0 x=1 y=1 z=1" : "y=1 z=1");
    }
}
