/* Scenarios: commands that change or read a little of a long value do not move all of it. They
 * count the bytes that all nodes send. */
#include <stdio.h>

#include "sim/scenarios/regions/region_stage.h"
#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_trees.h"
#include "sim/scenarios/stage.h"

#define VALUE_BYTES 50000
#define HLL_BYTES 12304
#define ROUNDS 4

/* What a command may send beside its reply. The gossip of the same time is included. */
#define FEW_BYTES 6000

#define QUIET_MS 10000 /* after that a key does not count as busy */

/* ---- changes --------------------------------------------------------------------------------- */

enum setting { ONE_REGION, LONG_TIMEOUT, TWO_REGIONS, SETTINGS };

/* Each region has its owner. */
static struct tree_stage begin_changes(enum setting setting) {
    struct world_conf conf = regions_conf(3, setting == TWO_REGIONS ? 3 : 0, 0);
    if (setting != TWO_REGIONS) {
        conf.region_sizes[0] = conf.zones = 0;
        conf.network.far_us = 0;
    }
    conf.node.request_timeout_ms *= setting == LONG_TIMEOUT ? 5 : 1;
    conf.node.tree_node_entries = 0;
    conf.node.partitions = 1;
    conf.node.anti_entropy = conf.node.read_repair = false;
    struct tree_stage s = {.c = regions_begin(&conf, conf.nodes)};
    shown_ask(s.c, 1, "founded", "EXPIRE $k 9999", "1");
    cluster_elapse_ms(s.c, 1000);
    return s;
}

/* Runs a command that has a new number each time, between `front` and `rest`. */
static void expect_short(struct tree_stage *s, const char *front, const char *rest,
                         uint64_t reply_bytes) {
    char what[96];
    cluster_elapse_ms(s->c, 2 * (uint64_t)REGIONS_TRIP_MS);
    const uint64_t before = tree_bytes_sent(s);
    for (unsigned i = 0; i < ROUNDS; i++) {
        shown_run(s->c, 1, s->key, "%s%u%s", front, 9000 + 9 * i, rest);
        cluster_elapse_ms(s->c, 5);
    }
    cluster_elapse_ms(s->c, 2 * (uint64_t)REGIONS_TRIP_MS);
    const uint64_t bytes = (tree_bytes_sent(s) - before) / ROUNDS;
    (void)snprintf(what, sizeof what, "%s: %s sends few bytes, not %u", s->key, front,
                   (unsigned)bytes);
    cluster_expect_true(s->c, bytes < FEW_BYTES + reply_bytes, what);
}

static void end_changes(struct tree_stage *s) {
    cluster_expect_true(s->c, cluster_repair(s->c) == 0, "all replicas have all writes");
    cluster_stop(&s->c);
}

static void change_strings(struct tree_stage *s, const char *name, const char *option,
                           const char *then) {
    (void)snprintf(s->key, sizeof s->key, "%s", name);
    shown_run(s->c, 1, s->key, "SET $k %0*d%s", VALUE_BYTES, 0, option);
    shown_run(s->c, 1, s->key, "%s", then);
    expect_short(s, "SETRANGE $k ", " v", 0);
    expect_short(s, "SETBIT $k 1", " 1", 0);
    expect_short(s, "APPEND $k ", "", 0);
    expect_short(s, "BITFIELD $k INCRBY u16 #", " 1", 0);
    expect_short(s, "GETEX $k EX ", "", VALUE_BYTES);
    expect_short(s, "EXPIRE $k 1", "", 0);
    (void)snprintf(s->key, sizeof s->key, "%s.hll", name);
    shown_run(s->c, 1, s->key, "SET $k HYLL%s", option);
    shown_run(s->c, 1, s->key, "SETBIT $k %d 0", HLL_BYTES * 8 - 1); /* it is dense, and empty */
    shown_run(s->c, 1, s->key, "%s", then);
    expect_short(s, "PFADD $k ", "", 0);
}

static void tell_string_changes(struct cluster *none) {
    (void)none;
    for (enum setting setting = 0; setting < SETTINGS; setting++) {
        struct tree_stage s = begin_changes(setting);
        change_strings(&s, "lasting", "", "STRLEN $k");
        change_strings(&s, "set", " EX 999", "STRLEN $k");
        change_strings(&s, "renewed", "", "EXPIRE $k 999");
        end_changes(&s);
    }
}

static void renew_fields(struct tree_stage *s) {
    expect_short(s, "HEXPIRE $k ", " FIELDS 1 a", 0);
    expect_short(s, "HPEXPIRE $k 1", "000 FIELDS 2 a b", 0);
    expect_short(s, "HGETEX $k EX ", " FIELDS 1 a", VALUE_BYTES);
    expect_short(s, "HPERSIST $k FIELDS 2 a ", "", 0);
    shown_ask(s->c, 2, s->key, "HSTRLEN $k a", "50000");
}

/* One long field is only a head. With two the hash has nodes. */
static void tell_field_renewals(struct cluster *none) {
    (void)none;
    for (enum setting setting = 0; setting < SETTINGS; setting++) {
        struct tree_stage s = begin_changes(setting);
        (void)snprintf(s.key, sizeof s.key, "head");
        shown_run(s.c, 1, s.key, "HSET $k a %0*d", VALUE_BYTES, 0);
        renew_fields(&s);
        (void)snprintf(s.key, sizeof s.key, "tree");
        shown_run(s.c, 1, s.key, "HSET $k a %0*d b %0*d c 1", VALUE_BYTES, 0, VALUE_BYTES, 1);
        renew_fields(&s);
        end_changes(&s);
    }
}

/* A near and a far replica have lost the hash, and the other region replaces one of its fields at
 * the same time. */
static void tell_renewal_without_the_value(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin_changes(TWO_REGIONS);
    unsigned near[PREFLIST_MAX_N], far[PREFLIST_MAX_N];
    (void)snprintf(s.key, sizeof s.key, "k");
    (void)regions_near(s.c, 1, s.key, near);
    (void)regions_near(s.c, 4, s.key, far);
    shown_run(s.c, 1, s.key, "HSET $k a %0*d b %0*d", VALUE_BYTES, 0, VALUE_BYTES, 1);
    shown_run(s.c, far[0], s.key, "INCR elects");
    cluster_elapse_ms(s.c, 2000);
    cluster_erase(s.c, near[2], s.key);
    cluster_erase(s.c, far[2], s.key);
    shown_run(s.c, near[0], s.key, "HEXPIRE $k 9999 FIELDS 2 a b");
    shown_run(s.c, far[0], s.key, "HSET $k b short");
    cluster_elapse_ms(s.c, 3000);
    cluster_expect_true(s.c, cluster_repair(s.c) == 0, "all replicas have all writes");
    regions_ask_all(s.c, "HSTRLEN k a", "50000");
    regions_ask_all(s.c, "HGET k b", "short");
    shown_ask(s.c, far[2], s.key, "HPERSIST $k FIELDS 1 a", "1");
    cluster_stop(&s.c);
}

/* The owner dies before its reply to a GETEX arrives. The next one has that from the log. */
static void tell_repeated_renewal(struct cluster *model) {
    static const char *const commands[] = {"GETEX {k}s EX 999", "HGETEX {k}h EX 999 FIELDS 1 a"};
    char value[VALUE_BYTES + 1];
    for (size_t at = 0; at < VALUE_BYTES; at += 5)
        (void)snprintf(value + at, sizeof value - at, "%05zu", at);
    for (size_t i = 0; i < 2; i++) {
        struct world_conf conf = stage_conf(model, true);
        conf.node.tree_node_entries = 0;
        struct stage s = stage_begin(&conf);
        if (i == 0)
            cluster_command(s.cluster, s.a, "SET {k}s %s", value);
        else
            cluster_command(s.cluster, s.a, "HSET {k}h a %s b %s", value, value);
        stage_ask(&s, s.d, "INCR {k}x", "1");
        cluster_elapse_ms(s.cluster, 100);
        struct tree_stage counted = {.c = s.cluster};
        const uint64_t before = tree_bytes_sent(&counted);
        cluster_silence(s.cluster, s.a, s.d);
        struct op *op = stage_send(&s, s.d, "%s", commands[i]);
        cluster_elapse_ms(s.cluster, 50);
        cluster_expect_true(s.cluster, tree_bytes_sent(&counted) - before < VALUE_BYTES + FEW_BYTES,
                            "no follower is sent the reply");
        cluster_command(s.cluster, s.b, "DEL {k}s {k}h");
        cluster_crash(s.cluster, s.a);
        cluster_expect_reply(s.cluster, op, value);
        cluster_stop(&s.cluster);
    }
}

/* ---- reads ----------------------------------------------------------------------------------- */

/* n4 and n5 have no copy. No hint and no anti-entropy repairs a replica. */
static struct tree_stage begin_reads(bool is_resident) {
    struct world_conf conf = tree_conf(5);
    conf.node.r = conf.node.w = 2;
    conf.node.sloppy_quorum = false;
    conf.memory = conf.resident = is_resident;
    struct tree_stage s = tree_begin_with(&conf, NULL);
    shown_run(s.c, 1, s.key, "SET $k ab%0*dyz", VALUE_BYTES - 4, 0);
    cluster_elapse_ms(s.c, 100);
    return s;
}

/* Asks n4, and returns how many times the string has travelled for that. */
static uint64_t copies_for(struct tree_stage *s, const char *command, const char *reply) {
    const uint64_t before = tree_bytes_sent(s);
    struct op *op = shown_send(s->c, 4, s->key, "%s", command);
    cluster_expect_reply(s->c, op, reply);
    cluster_expect_true(s->c, op->kind == CLIENT_READ, "no owner is asked");
    cluster_elapse_ms(s->c, 20);
    return (tree_bytes_sent(s) - before) / VALUE_BYTES;
}

static void ask_short_questions(struct tree_stage *s) {
    static const char *const questions[][2] = {{"STRLEN $k", "50000"},
                                               {"TYPE $k", "string"},
                                               {"GETRANGE $k 1 2", "b0"},
                                               {"GETRANGE $k -3 -1", "0yz"},
                                               {"GETRANGE $k 49998 -1", "yz"},
                                               {"GETRANGE $k -2 99999", "yz"},
                                               {"GETRANGE $k -99999 -99990", "a"},
                                               {"GETBIT $k 399998", "1"},
                                               {"GETBIT $k 400000", "0"},
                                               {"BITCOUNT $k 2 11", "20"},
                                               {"BITCOUNT $k -11 -2 BIT", "6"},
                                               {"BITPOS $k 1 1000", "8002"},
                                               {"BITPOS $k 0 -7 -1 BIT", "399997"},
                                               {"BITFIELD_RO $k GET u8 #49999", "122"},
                                               {"BITFIELD_RO $k GET u8 399996", "160"}};
    for (size_t i = 0; i < sizeof questions / sizeof *questions; i++)
        cluster_expect_true(s->c, copies_for(s, questions[i][0], questions[i][1]) == 0,
                            questions[i][0]);
}

static void tell_excerpts(struct cluster *none) {
    (void)none;
    for (int is_resident = 0; is_resident < 2; is_resident++) {
        struct tree_stage s = begin_reads(is_resident);
        ask_short_questions(&s);
        cluster_expect_true(s.c, copies_for(&s, "TTL $k", "-1") == 0, "TTL");
        tree_run(&s, 1, "EXPIREAT $k 9999999999");
        cluster_expect_true(s.c, copies_for(&s, "EXPIRETIME $k", "9999999999") == 0, "EXPIRETIME");
        cluster_crash(s.c, 1);
        ask_short_questions(&s);
        cluster_stop(&s.c);
    }
}

/* n3 misses a write, and is one of the two replicas that n4 can ask. */
static void leave_behind(struct tree_stage *s, const char *command) {
    cluster_heal_all(s->c);
    tree_isolate(s, 3);
    tree_run(s, 1, command);
    cluster_heal_all(s->c);
    cluster_cut(s->c, 4, 1);
    cluster_elapse_ms(s->c, 1500);
}

static size_t stored_len(struct tree_stage *s, unsigned node) {
    struct buf value = {0};
    shown_stored(s->c, node, s->key, &value);
    const size_t len = buf_len(&value);
    buf_free(&value);
    return len;
}

static void tell_unequal_excerpts(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin_reads(true);
    char longer[VALUE_BYTES + 32];
    (void)snprintf(longer, sizeof longer, "SET $k %0*d!", VALUE_BYTES, 0);
    leave_behind(&s, longer);
    cluster_expect_true(s.c, copies_for(&s, "GETRANGE $k -1 -1", "!") == 0, "the newer one wins");
    cluster_expect_true(s.c, stored_len(&s, 3) == VALUE_BYTES, "no excerpt is stored");
    cluster_elapse_ms(s.c, QUIET_MS);
    cluster_expect_true(s.c, copies_for(&s, "STRLEN $k", "50001") > 0, "a quiet key is fetched");
    cluster_expect_true(s.c, stored_len(&s, 3) == VALUE_BYTES + 1, "and repaired");
    cluster_expect_true(s.c, copies_for(&s, "STRLEN $k", "50001") == 0, "once");
    leave_behind(&s, "SET $k short");
    cluster_expect_true(s.c, copies_for(&s, "GETRANGE $k -2 -1", "rt") == 0, "a short value wins");
    leave_behind(&s, "DEL $k");
    cluster_expect_true(s.c, copies_for(&s, "TYPE $k", "none") == 0, "and so does a deletion");
    cluster_expect_true(s.c, stored_len(&s, 3) == VALUE_BYTES + 1, "n3 has had the string");
    cluster_stop(&s.c);
}

static void tell_search_beyond_an_excerpt(struct cluster *none) {
    (void)none;
    struct tree_stage s = begin_reads(true);
    tree_run(&s, 1, "SETBIT $k 799999 1");
    cluster_expect_true(s.c, copies_for(&s, "BITPOS $k 1 50000", "799999") > 0, "all is fetched");
    cluster_stop(&s.c);
}

static const struct scenario scenarios[] = {
    {"string_changes_are_patches", "with a TTL, regions or a long timeout too", 0,
     tell_string_changes},
    {"field_renewal_sends_no_value", "HEXPIRE does not send the field", 0, tell_field_renewals},
    {"renewal_without_the_value", "a replica that lacks it is sent the whole field", 0,
     tell_renewal_without_the_value},
    {"renewal_is_repeated", "followers have the reply of GETEX without being sent it", 0,
     tell_repeated_renewal},
    {"short_question_gets_an_excerpt", "a node without a copy does not fetch a long string", 0,
     tell_excerpts},
    {"excerpts_of_unequal_copies", "they merge, and are never stored", 0, tell_unequal_excerpts},
    {"search_beyond_an_excerpt", "BITPOS asks for the whole string if it has to", 0,
     tell_search_beyond_an_excerpt},
};

const struct scenario *scenario_list_long_values(size_t *count) {
    *count = sizeof scenarios / sizeof *scenarios;
    return scenarios;
}
