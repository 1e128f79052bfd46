/* Scenarios: sets and hashes of many leaves that are changed on both sides of a partition, and a
 * queue. */
#include <stdio.h>
#include <string.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/world/parts/mem.h"

static struct world_conf conf_for(unsigned nodes) {
    struct world_conf conf;
    cluster_conf(&conf, nodes);
    conf.node.tombstone_grace_ms = 0;
    conf.node.trace = false;
    conf.check_every = 16;
    return conf;
}

static struct cluster *begin_with(const struct world_conf *conf, char key[32]) {
    struct cluster *c = cluster_make(conf);
    cluster_form(c);
    shown_begin(c, key);
    return c;
}

static struct cluster *begin(unsigned nodes, char key[32]) {
    const struct world_conf conf = conf_for(nodes);
    return begin_with(&conf, key);
}

/* One SADD or SREM of the members `letter`10 and so on. */
static void edit_many(struct cluster *c, unsigned node, const char *key, const char *command,
                      char letter, unsigned count) {
    struct buf members = {0};
    for (unsigned i = 0; i < count; i++) {
        mem_printf(&members, " %c%u", letter, 10 + i);
    }
    shown_run(c, node, key, "%s $k%.*s", command, (int)buf_len(&members), buf_data(&members));
    buf_free(&members);
}

static void heal(struct cluster *c) {
    cluster_heal_all(c);
    for (unsigned node = 1; node <= 3; node++) {
        cluster_await_up(c, node);
    }
    cluster_elapse_ms(c, 3000);
    cluster_repair(c);
}

/* The members of the set, with spaces between them; and the count, before they are looked at. */
static void expect_members(struct cluster *c, const char *key, const char *members) {
    char count[16];
    unsigned words = 1;
    for (const char *at = members; *at != '\0'; at++) {
        words += *at == ' ';
    }
    snprintf(count, sizeof count, "%u", words);
    shown_ask(c, 1, key, "SCARD $k", count);
    shown_ask(c, 2, key, "SMEMBERS $k", members);
}

static void expect_nothing_left(struct cluster *c, uint64_t within_ms) {
    cluster_del(c, 1, "other");
    for (uint64_t ms = 0; ms < within_ms && shown_traces_left(c) > 0; ms += 5000) {
        cluster_elapse_ms(c, 5000);
    }
    cluster_expect_true(c, shown_traces_left(c) == 0, "no row and no hint is left on any disk");
}

/* One side removes members, while the other splits the leaves that have them. */
void scenario_removals_survive_splits(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    edit_many(c, 1, key, "SADD", 'a', 30);
    cluster_elapse_ms(c, 20);
    shown_part(c);
    edit_many(c, 2, key, "SREM", 'a', 28);
    edit_many(c, 1, key, "SADD", 'b', 60);
    edit_many(c, 1, key, "SREM", 'b', 59);
    heal(c);
    expect_members(c, key, "a38 a39 b69");
    cluster_stop(&c);
}

/* Both sides begin a counter, and both sides of the next partition increment it. */
void scenario_field_counted_on_both_sides(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    shown_part(c);
    shown_run(c, 1, key, "HSET $k a 1 b 1");
    shown_run(c, 1, key, "HINCRBY $k n 1\nHINCRBY $k n 1");
    shown_run(c, 2, key, "HINCRBY $k n 1");
    heal(c);
    shown_part(c);
    for (unsigned i = 0; i < 4; i++) {
        shown_run(c, 1 + i % 2, key, "HINCRBY $k n 1");
    }
    shown_ask(c, 1, key, "HVALS $k", "1 1 5");
    heal(c);
    shown_ask(c, 3, key, "HVALS $k", "1 1 7");
    shown_run(c, 3, key, "HINCRBY $k n 1");
    shown_ask(c, 2, key, "HVALS $k", "1 1 8");
    shown_ask(c, 2, key, "HLEN $k", "3");
    cluster_stop(&c);
}

/* Counters are deleted with their key, set anew and incremented, three times over, while n3 is
 * offline. */
void scenario_counters_of_an_earlier_life(struct cluster *c) {
    char key[32];
    for (unsigned in_one_step = 0; in_one_step < 2; in_one_step++) {
        c = begin(3, key);
        cluster_crash(c, 3);
        cluster_elapse_ms(c, 8000);
        for (unsigned life = 0; life < 3; life++) {
            if (!in_one_step)
                cluster_del(c, 1, key);
            shown_run(c, 1, key, "%sHSET $k a 1 b 1 m 1 n 1", in_one_step ? "DEL $k\n" : "");
            shown_run(c, 1, key, "HINCRBY $k m 1\nHINCRBY $k n 1");
            shown_run(c, 1, key, "HINCRBY $k n 1");
            shown_ask(c, 2, key, "HLEN $k", "4");
        }
        cluster_restart(c, 3);
        heal(c);
        shown_ask(c, 3, key, "HLEN $k", "4");
        shown_ask(c, 3, key, "HVALS $k", "1 1 2 3");
        cluster_stop(&c);
    }
}

/* Two fallback replicas have a counter, and each increments it while it is cut off. */
void scenario_fallbacks_count_apart(struct cluster *c) {
    char key[32];
    struct world_conf conf = conf_for(5);
    conf.node.r = conf.node.w = 1;
    c = begin_with(&conf, key);
    cluster_isolate(c, 2);
    cluster_isolate(c, 3);
    cluster_elapse_ms(c, 8000);
    shown_run(c, 1, key, "HSET $k a 1 b 1");
    shown_run(c, 1, key, "HINCRBY $k n 1\nHINCRBY $k n 1");
    cluster_elapse_ms(c, 100);
    cluster_isolate(c, 4);
    cluster_isolate(c, 5);
    cluster_elapse_ms(c, 8000);
    for (unsigned node = 4; node <= 5; node++) {
        shown_run(c, node, key, "HINCRBY $k n 1");
        shown_ask(c, node, key, "HVALS $k", "1 1 3");
    }
    heal(c);
    shown_ask(c, 3, key, "HVALS $k", "1 1 4");
    cluster_stop(&c);
}

/* Both sides add thousands of members, some of them the same. */
void scenario_count_after_a_partition(struct cluster *c) {
    struct world_conf conf = conf_for(5);
    char key[32];
    conf.check_every = 100000;
    conf.node.tree_node_entries = 0;
    c = begin_with(&conf, key);
    edit_many(c, 1, key, "SADD", 'a', 3);
    shown_part(c);
    edit_many(c, 1, key, "SADD", 'b', 2500);
    edit_many(c, 2, key, "SADD", 'c', 2500);
    edit_many(c, 2, key, "SADD", 'b', 500);
    heal(c);
    shown_ask(c, 1, key, "SCARD $k", "5003");
    cluster_stop(&c);
}

/* DEL on one side, additions on both: what it has seen stays gone, and the rest stays. */
void scenario_del_takes_the_members_it_saw(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    edit_many(c, 1, key, "SADD", 'a', 40);
    cluster_elapse_ms(c, 20);
    shown_part(c);
    shown_run(c, 1, key, "SADD $k b");
    edit_many(c, 2, key, "SADD", 'c', 5);
    for (unsigned i = 0; i < 100; i++) {
        shown_run(c, 1, key, "SADD $k %s", i % 2 == 0 ? "a11" : "d");
    }
    cluster_del(c, 2, key);
    shown_run(c, 2, key, "SADD $k e f g");
    heal(c);
    expect_members(c, key, "a11 b d e f g");
    cluster_stop(&c);
}

/* An EXPIRE takes the members from before its deadline; a PERSIST saves them. */
void scenario_members_expire_with_their_key(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    edit_many(c, 1, key, "SADD", 'a', 4);
    shown_expire_in(c, 1, key, 20000);
    cluster_elapse_ms(c, 20);
    shown_part(c);
    shown_expire_in(c, 2, key, 0);
    shown_run(c, 1, key, "SADD $k b");
    shown_run(c, 1, key, "SREM $k b");
    cluster_elapse_ms(c, 25000);
    heal(c);
    expect_members(c, key, "a10 a11 a12 a13");
    shown_part(c);
    shown_expire_in(c, 2, key, 2000);
    cluster_elapse_ms(c, 2100);
    shown_run(c, 1, key, "SADD $k c");
    cluster_elapse_ms(c, 2900);
    heal(c);
    expect_members(c, key, "c");
    shown_expire_in(c, 2, key, 1000);
    expect_nothing_left(c, 200000);
    cluster_stop(&c);
}

/* The nodes of a deleted set go, and a new set under its key shows none of them meanwhile. Then all
 * replicas restart before they have erased them. */
void scenario_deleted_tree_leaves_nothing(struct cluster *c) {
    char key[32];
    c = begin(3, key);
    edit_many(c, 1, key, "SADD", 'a', 300);
    cluster_set(c, 2, key, "v");
    cluster_del(c, 2, key);
    edit_many(c, 1, key, "SADD", 'b', 4);
    expect_members(c, key, "b10 b11 b12 b13");
    cluster_elapse_ms(c, 30000);
    cluster_expect_true(c, shown_count_nodes(c, 2) < 8, "only the nodes of the new set are left");
    expect_members(c, key, "b10 b11 b12 b13");
    edit_many(c, 1, key, "SADD", 'a', 300);
    cluster_crash(c, 3);
    cluster_del(c, 2, key);
    cluster_elapse_ms(c, 20);
    for (unsigned node = 1; node <= 3; node++) {
        if (node < 3) {
            cluster_crash(c, node);
        }
        world_node_conf(cluster_world(c), node - 1)->anti_entropy = true;
        cluster_restart(c, node);
    }
    heal(c);
    expect_nothing_left(c, 200000);
    cluster_stop(&c);
}

static const struct op *ask_by_digest(struct cluster *c, uint32_t node, enum client_op kind,
                                      const char *key) {
    const struct op order = {.kind = kind,
                             .node = node,
                             .key = mem_blob(key, strlen(key)),
                             .r = 3,
                             .monotonic = true,
                             .by_digest = true};
    const struct op *asked = cluster_await(c, cluster_ask(c, &order));
    blob_unref(order.key);
    return asked;
}

/* While n3 is behind, neither its copy nor another may pass for the newest. n4 has no copy. */
void scenario_digests_of_unequal_copies(struct cluster *c) {
    static const enum client_op kinds[] = {CLIENT_READ, CLIENT_SYNC};
    char key[32];
    struct world_conf conf = conf_for(4);
    conf.node.anti_entropy = conf.node.hinted_handoff = conf.node.sloppy_quorum = false;
    conf.memory = conf.resident = true;
    c = begin_with(&conf, key);
    shown_run(c, 1, key, "HSET $k long %0400000d", 1);
    cluster_elapse_ms(c, 1000);
    cluster_lose_writes(c, 1, 3);
    shown_run(c, 1, key, "HSET $k a 1");
    cluster_elapse_ms(c, 3000);
    (void)cluster_release(c);
    for (uint32_t i = 0; i < 4 * 2; i++) {
        cluster_expect_true(c, ask_by_digest(c, i / 2, kinds[i % 2], key)->err == RD_ETOOBIG,
                            "unequal digests settle nothing");
    }
    cluster_hold(c, 2, 4);
    const struct op *early = ask_by_digest(c, 3, CLIENT_SYNC, key);
    cluster_expect_true(c, early->answered_us - early->asked_us < 100000,
                        "a silent replica is not waited for then");
    cluster_heal_all(c);
    shown_run(c, 1, key, "HSET $k b 1");
    cluster_elapse_ms(c, 2000);
    const uint64_t digest = object_digest(&cluster_get(c, 1, key)->object);
    cluster_expect_true(c, ask_by_digest(c, 3, CLIENT_READ, key)->number == digest,
                        "equal ones are the answer");
    cluster_expect_true(c, ask_by_digest(c, 3, CLIENT_SYNC, key)->number == 3, "all have synced");
    cluster_stop(&c);
}

/* ---- a queue --------------------------------------------------------------------------------- */

/* Pushes and pops `count` times ten elements, and returns how many nodes n2 has. */
static size_t pass_through(struct cluster *c, const char *key, unsigned count) {
    for (unsigned i = 0; i < count; i++) {
        shown_run(c, 2, key, "RPUSH $k j j j j j j j j j j");
        shown_run(c, 2, key, "LPOP $k 10");
    }
    cluster_elapse_ms(c, 1000);
    return shown_count_nodes(c, 2);
}

/* Elements pass through a list that is never empty, with a restart and a node away. It stays as
 * small as it was, and when it is empty nothing is left. */
void scenario_queue_leaves_nothing(struct cluster *c) {
    char key[32];
    struct world_conf conf = conf_for(3);
    c = begin_with(&conf, key);
    shown_run(c, 1, key, "RPUSH $k j");
    (void)pass_through(c, key, 20);
    cluster_crash(c, 1);
    cluster_restart(c, 1);
    cluster_await_up(c, 1);
    (void)pass_through(c, key, 100);
    cluster_crash(c, 1);
    cluster_elapse_ms(c, 8000);
    (void)pass_through(c, key, 200);
    cluster_restart(c, 1);
    heal(c);
    cluster_expect_true(
        c, pass_through(c, key, 100) < 8 && object_bytes(&cluster_get(c, 2, key)->object) < 1000,
        "the list has not grown");
    shown_ask(c, 3, key, "LPOP $k 2", "j");
    expect_nothing_left(c, 60000);
    cluster_stop(&c);
}

/* One field has an expiry of its own. All go by the EXPIRE, also those that it has not seen. */
void scenario_field_expiry_beside_an_expire(struct cluster *c) {
    char key[32];
    c = begin(5, key);
    shown_run(c, 1, key, "HSET $k a 1 b 1 c 1 d 1\nHEXPIRE $k 1000000 FIELDS 1 a");
    cluster_elapse_ms(c, 20);
    shown_part(c);
    shown_expire_in(c, 2, key, 60000);
    shown_run(c, 1, key, "HSET $k e 2 f 3");
    heal(c);
    for (unsigned i = 0; i < 12; i++) {
        shown_run(c, 1, key, "HSET $k z 4");
        cluster_elapse_ms(c, 20);
    }
    shown_run(c, 1, key, "HDEL $k z");
    cluster_elapse_ms(c, 60000);
    shown_ask(c, 1, key, "EXISTS $k", "0");
    cluster_stop(&c);
}
