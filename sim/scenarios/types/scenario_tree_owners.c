/* Scenarios: commands on a collection with nodes at their owner. The key's home replicas are n1, n2
 * and n3. */
#include <stdio.h>
#include <string.h>

#include "sim/scenarios/scenario.h"
#include "sim/scenarios/scenario_places.h"
#include "sim/scenarios/scenario_shown.h"
#include "sim/world/parts/mem.h"

#define LONG_VALUE 400000

static uint64_t bytes_sent(struct cluster *c) {
    struct network_stats stats;
    network_stats(world_network(cluster_world(c)), &stats);
    return stats.bytes;
}

/* n1 asks about a key that nobody writes, so that it has heard all, and nothing is repaired. */
static void hear_homes(struct cluster *c, const char *key) {
    char other[40];
    snprintf(other, sizeof other, "{%s}other", key);
    cluster_await(c, cluster_get_r_later(c, 1, other, 3));
    cluster_elapse_ms(c, 10);
}

/* Nothing but commands repairs a replica. */
static struct world_conf conf_for(unsigned nodes) {
    struct world_conf conf;
    cluster_conf(&conf, nodes);
    conf.memory = conf.resident = true;
    conf.node.tree_cache_bytes = 1;
    conf.node.anti_entropy = conf.node.hinted_handoff = conf.node.trace = false;
    return conf;
}

/* The key is a hash with the fields a, b and c, in two leaves. All are 1. */
static struct cluster *begin_with(const struct world_conf *conf, char key[32]) {
    struct cluster *c = cluster_make(conf);
    cluster_form(c);
    shown_begin(c, key);
    shown_run(c, 1, key, "HSET $k a 1 b 1");
    shown_run(c, 1, key, "HSET $k c 1");
    cluster_elapse_ms(c, 1000);
    hear_homes(c, key);
    return c;
}

static struct cluster *begin(char key[32]) {
    const struct world_conf conf = conf_for(3);
    return begin_with(&conf, key);
}

static void ask(struct cluster *c, const char *key, const char *command, const char *reply) {
    shown_ask(c, 1, key, command, reply);
    cluster_elapse_ms(c, 10);
}

static void heal(struct cluster *c, const char *key) {
    cluster_heal_all(c);
    for (unsigned node = 1; node <= 3; node++)
        cluster_await_up(c, node);
    cluster_elapse_ms(c, 4000);
    hear_homes(c, key);
}

static void end(struct cluster *c, const char *key, const char *values) {
    heal(c, key);
    ask(c, key, "HVALS $k", values);
    cluster_expect_true(c, shown_stats(c).dot_clashes == 0, "no dot has two values");
    cluster_stop(&c);
}

/* n2 and n3 run `command` without n1. */
static void write_behind_n1(struct cluster *c, const char *key, const char *command) {
    cluster_isolate(c, 1);
    cluster_elapse_ms(c, 100);
    shown_run(c, 2, key, "%s", command);
    heal(c, key);
}

/* n1 has an old leaf, which the command only looks at. */
void scenario_owner_finds_a_newer_leaf(struct cluster *c) {
    char key[32];
    c = begin(key);
    write_behind_n1(c, key, "HSET $k c 2");
    ask(c, key, "HVALS $k\nHSET $k a 5", "1 1 2 0");
    end(c, key, "5 1 2");
}

/* n1 is cut off from both other homes just as it writes. Fallback replicas take the write. */
void scenario_tree_meets_a_partition(struct cluster *c) {
    char key[32];
    struct world_conf conf = conf_for(5);
    conf.node.hinted_handoff = true;
    for (unsigned breaks = 0; breaks < 2; breaks++) {
        c = begin_with(&conf, key);
        cluster_silence(c, 1, 2);
        cluster_silence(c, 1, 3);
        struct op *write = shown_send(c, 1, key, "HSET $k d 2");
        cluster_elapse_ms(c, 20);
        for (unsigned node = 2; breaks && node <= 3; node++)
            cluster_cut(c, 1, node);
        cluster_expect_reply(c, write, "1");
        cluster_crash(c, 1);
        cluster_heal_all(c);
        cluster_elapse_ms(c, 20000);
        shown_ask(c, 2, key, "HVALS $k", "1 1 1 2");
        cluster_stop(&c);
    }
}

/* Every frame comes twice. The second copy finds the write taken. */
void scenario_delta_comes_twice(struct cluster *c) {
    char key[32];
    c = begin(key);
    world_network_conf(cluster_world(c))->duplicate_ppm = 1000000;
    world_disk_conf(cluster_world(c))->commit_min_us = 20000;
    ask(c, key, "HINCRBY $k c 1", "2");
    end(c, key, "1 1 2");
}

static void make_leaf_long(struct cluster *c, const char *key) {
    shown_run(c, 1, key, "HSET $k a %0*d", LONG_VALUE, 1);
    cluster_elapse_ms(c, 1000);
    hear_homes(c, key);
}

/* Four commands wait behind a first one, and share the next turn. That at `place` is too large. */
static void share_with_too_large(unsigned place) {
    static const char *const commands[] = {"HSET $k d 2", "HDEL $k b", "HDEL $k none\nHLEN $k"};
    static const char *const replies[] = {"1", "1", "0 3"};
    struct world_conf conf = conf_for(3);
    struct op *others[3], *large = NULL;
    char key[32];
    conf.node.max_object_bytes = LONG_VALUE;
    struct cluster *c = begin_with(&conf, key);
    struct op *first = shown_send(c, 1, key, "HSET $k a 3");
    for (unsigned i = 0; i < 3; i++) {
        if (i == place)
            large = shown_send(c, 1, key, "HSET $k x 1\nSET {$k}long %0*d", LONG_VALUE, 1);
        others[i] = shown_send(c, 1, key, "%s", commands[i]);
    }
    cluster_expect_reply(c, first, "0");
    cluster_expect_outcome(c, large, RD_ETOOLARGE);
    for (unsigned i = 0; i < 3; i++)
        cluster_expect_reply(c, others[i], replies[i]);
    end(c, key, "3 1 2");
}

void scenario_too_large_fails_alone(struct cluster *c) {
    (void)c;
    for (unsigned place = 0; place < 3; place++)
        share_with_too_large(place);
}

/* n3 has half of its rows in memory, and a slow disk. While it reads a leaf for one write the next
 * one arrives, which must wait, or its changes would not fit. */
void scenario_deltas_wait_for_a_leaf(struct cluster *c) {
    char key[32];
    c = begin(key);
    make_leaf_long(c, key);
    store_mem_set_resident(world_disk(cluster_world(c), 2)->store, false);
    world_disk(cluster_world(c), 2)->slow_us = 10000;
    const uint64_t before = bytes_sent(c);
    for (unsigned i = 0; i < 30; i++) {
        if (i % 2 == 0)
            shown_run(c, 1, key, "HSET $k d%u 1", i);
        else
            shown_run(c, 1, key, "HSET $k c 1");
    }
    cluster_elapse_ms(c, 500);
    cluster_expect_true(c, bytes_sent(c) - before < LONG_VALUE, "only changes were sent");
    cluster_expect_true(c, cluster_repair(c) == 0, "n3 has them");
    cluster_stop(&c);
}

/* A script that has computed for long has more time than request-timeout, if it has to
 * run again for a node of its key. */
void scenario_long_attempts_take_longer(struct cluster *c) {
    struct world_conf conf = conf_for(4);
    char key[32];
    conf.resident = conf.memory = false;
    c = begin_with(&conf, key);
    struct op *write = shown_send(c, 4, key, "HSET $k d 2");
    write->computes_us = 200000;
    while (write->computation_count == 0)
        cluster_elapse_ms(c, 1);
    cluster_keep(c, 2, 1, WIRE_OWNERS, 1000);
    cluster_keep(c, 3, 1, WIRE_OWNERS, 1000);
    cluster_elapse_ms(c, conf.node.request_timeout_ms + 100);
    (void)cluster_release(c);
    cluster_expect_outcome(c, write, RD_OK);
    cluster_stop(&c);
}

/* n3 is cut off just before a write. Its DEL has not seen that one, nor the many later ones. */
void scenario_addition_before_the_cut(struct cluster *c) {
    char key[32];
    for (unsigned in_a_transaction = 0; in_a_transaction < 2; in_a_transaction++) {
        struct world_conf conf = conf_for(5);
        conf.node.hinted_handoff = true;
        c = begin_with(&conf, key);
        for (unsigned node = 3; node <= 5; node++)
            cluster_lose_writes(c, 1, node);
        struct op *write = shown_send(c, 1, key, "HSET $k d 2");
        cluster_expect_reply(c, write, "1");
        for (unsigned node = 1; node <= 4; node++)
            for (unsigned cut = 3; node != 3 && cut <= 5; cut += 2)
                cluster_cut(c, node, cut);
        cluster_release(c);
        cluster_elapse_ms(c, 8000);
        for (unsigned i = 0; i < 100; i++)
            shown_run(c, 1, key, "HSET $k e 3");
        shown_run(c, 3, key, "DEL $k%s", in_a_transaction ? "\n" : "");
        end(c, key, "2 3");
    }
}

/* A command removes a field, and then fails for the length of its reply. Others write in the same
 * turn, before it and behind it. */
void scenario_failed_order_leaves_nothing(struct cluster *c) {
    char key[32];
    for (uint32_t entries = 0; entries <= 2; entries += 2) {
        struct world_conf conf = conf_for(3);
        conf.node.tree_node_entries = entries;
        c = begin_with(&conf, key);
        struct op *first = shown_send(c, 1, key, "HSET $k a 2");
        struct op *before = shown_send(c, 1, key, "HSET $k b 3");
        struct op *failing = shown_send(c, 1, key, "HDEL $k c");
        failing->computation_fails = RD_ETOOLARGE;
        struct op *behind = shown_send(c, 1, key, "HSET $k d 4\nHLEN $k");
        cluster_expect_reply(c, first, "0");
        cluster_expect_reply(c, before, "0");
        cluster_expect_outcome(c, failing, RD_ETOOLARGE);
        cluster_expect_reply(c, behind, "1 4");
        end(c, key, "2 3 1 4");
    }
}

/* Each restart adds an actor to the clock, before or behind those that are there. */
void scenario_new_writer_sends_little(struct cluster *c) {
    char key[32];
    c = begin(key);
    make_leaf_long(c, key);
    for (unsigned i = 0; i < 5; i++) {
        cluster_crash(c, 1);
        cluster_restart(c, 1);
        heal(c, key);
        const uint64_t before = bytes_sent(c);
        ask(c, key, "HSET $k c 1", "0");
        cluster_expect_true(c, bytes_sent(c) - before < LONG_VALUE, "only changes were sent");
        cluster_expect_true(c, cluster_repair(c) == 0, "all have them");
    }
    ask(c, key, "HLEN $k", "3");
    cluster_stop(&c);
}

/* The first write of a restarted n1 adds the field d, and only fallback replicas take that too.
 * They are then `offline`, or else cannot reach n2 and n3. */
static struct cluster *begin_with_hints(unsigned nodes, bool offline, char key[32]) {
    struct world_conf conf = conf_for(nodes);
    conf.node.hinted_handoff = true;
    struct cluster *c = begin_with(&conf, key);
    cluster_crash(c, 1);
    cluster_restart(c, 1);
    heal(c, key);
    for (unsigned home = 2; home <= 3; home++)
        cluster_isolate(c, home);
    cluster_elapse_ms(c, 8000);
    ask(c, key, "HSET $k d 2", "1");
    for (unsigned fallback = 4; offline && fallback <= nodes; fallback++)
        cluster_isolate(c, fallback);
    return c;
}

static void join_homes(struct cluster *c) {
    for (unsigned home = 1; home <= 3; home++)
        cluster_heal(c, home, home % 3 + 1);
    cluster_elapse_ms(c, 8000);
}

static void end_after_hints(struct cluster *c, const char *key, const char *values) {
    cluster_elapse_ms(c, 3000);
    heal(c, key);
    cluster_elapse_ms(c, 20000);
    end(c, key, values);
}

/* n1 loses its head, and with it the only copy of d outside the hints. */
void scenario_field_only_in_a_hint(struct cluster *c) {
    char key[32];
    for (unsigned offline = 0; offline < 2; offline++) {
        c = begin_with_hints(5, offline, key);
        cluster_damage(c, 1, key);
        join_homes(c);
        ask(c, key, "HLEN $k", "3");
        end_after_hints(c, key, "1 1 1 2");
    }
}

/* The same, but n4 takes the place of a dead n2, for which it has the hint. Other hints are held
 * up. */
void scenario_hint_at_a_new_home(struct cluster *c) {
    char key[32];
    c = begin_with_hints(4, false, key);
    const struct node_id dead = node_self(world_node(cluster_world(c), 1));
    cluster_damage(c, 1, key);
    cluster_crash(c, 2);
    cluster_lose(c, 1, 3, WIRE_WRITE, UINT32_MAX);
    cluster_lose(c, 1, 4, WIRE_WRITE, UINT32_MAX);
    cluster_lose(c, 4, 1, WIRE_WRITE, UINT32_MAX);
    cluster_lose(c, 4, 3, WIRE_WRITE, UINT32_MAX);
    cluster_heal_all(c);
    cluster_elapse_ms(c, 15000);
    places_remove(c, 3, &dead, false);
    cluster_elapse_ms(c, 30000);
    (void)cluster_release(c); /* no more frames are lost */
    cluster_elapse_ms(c, 20000);
    ask(c, key, "HVALS $k", "1 1 1 2");
    cluster_stop(&c);
}
