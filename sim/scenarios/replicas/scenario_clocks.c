/* Scenarios: what has expired stays so whatever the clocks do, and a TTL holds whichever node
 * took it. The homes of the story's key are n1 n2 n3. */
#include "sim/scenarios/scenario.h"

#include <assert.h>
#include <string.h>

#include "replication/node/node_testing.h"
#include "sim/world/parts/mem.h"

#define SECOND_MS INT64_C(1000)
#define HOUR_MS (3600 * SECOND_MS)
#define YEAR_MS (8766 * HOUR_MS)

static const unsigned n123[] = {1, 2, 3};

static struct cluster *begin(unsigned nodes, char key[32]) {
    struct cluster *c = cluster_start(nodes);
    cluster_key_at(c, n123, 3, key);
    cluster_elapse_ms(c, 10 * SECOND_MS);
    return c;
}

/* What time it is for the node. */
static uint64_t time_ms(struct cluster *c, unsigned node) {
    return node_clock_ms(world_node(cluster_world(c), node - 1),
                         world_instant(cluster_world(c), node - 1));
}

/* Writes "x" at `node`, with a TTL. */
static void write_expiring(struct cluster *c, unsigned node, const char *key, int64_t ttl_ms) {
    struct op request = {.kind = CLIENT_WRITE,
                         .node = node - 1,
                         .key = mem_blob(key, strlen(key)),
                         .value = mem_blob("x", 1),
                         .expires_ms = time_ms(c, node) + (uint64_t)ttl_ms};
    cluster_expect_outcome(c, cluster_ask(c, &request), RD_OK);
    blob_unref(request.key);
    blob_unref(request.value);
    cluster_elapse_ms(c, 100);
}

static void skew_all(struct cluster *c, unsigned nodes, int64_t ms) {
    for (unsigned i = 1; i <= nodes; i++)
        cluster_skew_ms(c, i, ms);
}

/* All clocks are set back: by seconds, a minute, an hour, a day, years. */
void scenario_clocks_set_back(struct cluster *c) {
    static const int64_t steps[] = {2 * SECOND_MS, 60 * SECOND_MS, HOUR_MS, 24 * HOUR_MS,
                                    5 * YEAR_MS};
    assert(c == NULL);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        char key[32];
        c = begin(3, key);
        cluster_expect_reply(c, cluster_command(c, 1, "HSET h gone 1 stays 2"), "2");
        cluster_expect_reply(c, cluster_command(c, 1, "HPEXPIRE h 2000 FIELDS 1 gone"), "1");
        write_expiring(c, 1, key, 1500);
        cluster_expect_everywhere(c, key, "x");
        cluster_elapse_ms(c, 2 * SECOND_MS);
        cluster_expect_everywhere(c, key, "");
        skew_all(c, 3, -steps[i]);
        for (unsigned s = 0; s < 200; s++) {
            cluster_expect_everywhere(c, key, "");
            cluster_elapse_ms(c, SECOND_MS);
        }
        cluster_expect_reply(c, cluster_command(c, 2, "HKEYS h"), "stays");
        write_expiring(c, 2, key, 20 * SECOND_MS); /* and the next TTL is as long as it should be */
        cluster_elapse_ms(c, 15 * SECOND_MS);
        cluster_expect_everywhere(c, key, "x");
        cluster_elapse_ms(c, 10 * SECOND_MS);
        cluster_expect_everywhere(c, key, "");
        cluster_stop(&c);
    }
}

/* While the time is held, what has expired becomes husks. A value that has less than half a second
 * left is not among that. */
void scenario_held_time_ends_no_ttl(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(3, key);
    skew_all(c, 3, -24 * HOUR_MS);
    for (unsigned i = 0; i < 100; i++) {
        cluster_expect_reply(c, cluster_command(c, 1, "SET lock%u a NX PX 300", i), "OK");
        cluster_elapse_ms(c, 30);
        cluster_expect_reply(c, cluster_command(c, 2, "SET lock%u b NX PX 300", i), "(nil)");
    }
    cluster_stop(&c);
}

/* One clock of three is wrong, by 20 s or by years, either way, from its start or all at once:
 * TTLs are the same at all nodes. */
void scenario_one_wrong_clock(struct cluster *c) {
    static const int64_t wrong[] = {-20 * SECOND_MS, 20 * SECOND_MS, -5 * YEAR_MS, 5 * YEAR_MS};
    assert(c == NULL);
    for (unsigned i = 0; i < 8; i++) {
        char key[32];
        c = begin(3, key);
        cluster_skew_ms(c, 1, wrong[i / 2]);
        if (i % 2 == 1) {
            cluster_crash(c, 1);
            cluster_restart(c, 1);
            cluster_await_up(c, 1);
            cluster_elapse_ms(c, 100);
        }
        for (unsigned node = 1; node <= 3; node++) {
            write_expiring(c, node, key, 3 * SECOND_MS);
            cluster_elapse_ms(c, SECOND_MS);
            cluster_expect_everywhere(c, key, "x");
            cluster_elapse_ms(c, 3 * SECOND_MS);
            cluster_expect_everywhere(c, key, "");
        }
        cluster_stop(&c);
    }
}

/* As the server does: it lets clients in when the node has its links. */
static void let_clients_in(struct cluster *c, unsigned node) {
    struct world *world = cluster_world(c);
    uint64_t until_us = world_now_us(world) + 5000000;
    while (!node_last_status(world_node(world, node - 1)).has_links)
        cluster_expect_true(c, world_step(world, until_us), "it has its links within seconds");
}

/* A node starts with a wrong clock. The first thing that a client asks of it is to write with a
 * TTL, before and after the cluster is born. */
void scenario_started_with_a_wrong_clock(struct cluster *c) {
    static const int64_t wrong[] = {-20 * SECOND_MS, 20 * SECOND_MS, 5 * YEAR_MS};
    assert(c == NULL);
    for (unsigned i = 0; i < 6; i++) {
        struct world_conf conf;
        char key[32] = "k";
        cluster_conf(&conf, 3);
        c = cluster_make(&conf);
        cluster_skew_ms(c, 1, wrong[i / 2]);
        for (unsigned node = 1; node <= 3; node++)
            cluster_restart(c, node);
        if (i % 2 == 1) {
            cluster_elapse_ms(c, SECOND_MS);
            cluster_set(c, 2, key, "founds the cluster");
            cluster_crash(c, 1);
            cluster_elapse_ms(c, SECOND_MS);
            cluster_restart(c, 1);
            let_clients_in(c, 1);
        }
        struct op *ask = cluster_await(c, cluster_get_later(c, 1, key));
        while (ask->err == RD_ECLUSTERDOWN) {
            cluster_elapse_ms(c, 1);
            ask = cluster_await(c, cluster_get_later(c, 1, key));
        }
        write_expiring(c, 1, key, 3 * SECOND_MS);
        cluster_elapse_ms(c, 2 * SECOND_MS);
        cluster_expect_everywhere(c, key, "x");
        cluster_elapse_ms(c, 2 * SECOND_MS);
        cluster_expect_everywhere(c, key, "");
        cluster_stop(&c);
    }
}

static void restart(struct cluster *c, unsigned node) {
    cluster_crash(c, node);
    cluster_elapse_ms(c, 5 * SECOND_MS);
    cluster_restart(c, node);
    cluster_await_up(c, node);
    cluster_elapse_ms(c, 100);
}

/* A TTL of 3 s that `writer` sets is about as long at `reader`. */
static void expect_same_time(struct cluster *c, const char *key, unsigned writer, unsigned reader) {
    write_expiring(c, writer, key, 3 * SECOND_MS);
    cluster_elapse_ms(c, SECOND_MS);
    cluster_expect(c, reader, key, "x");
    cluster_elapse_ms(c, 4 * SECOND_MS);
    cluster_expect(c, reader, key, "");
}

/* The clock of n1 is wrong, and n3 is offline. One of the two that are left is restarted. */
void scenario_two_clocks_of_three_are_heard(struct cluster *c) {
    assert(c == NULL);
    for (unsigned i = 0; i < 4; i++) {
        char key[32];
        c = begin(3, key);
        cluster_skew_ms(c, 1, i < 2 ? -HOUR_MS : HOUR_MS);
        cluster_elapse_ms(c, 20 * SECOND_MS);
        cluster_crash(c, 3);
        restart(c, 1 + i % 2);
        expect_same_time(c, key, 1, 2);
        expect_same_time(c, key, 2, 1);
        cluster_stop(&c);
    }
}

/* All clocks have been set back by ten minutes. n3 has stored no time, or one that is old. */
void scenario_restart_while_time_goes_slow(struct cluster *c) {
    assert(c == NULL);
    for (unsigned i = 0; i < 2; i++) {
        char key[32];
        c = begin(3, key);
        if (i == 1)
            write_expiring(c, 3, key, SECOND_MS);
        skew_all(c, 3, -600 * SECOND_MS);
        cluster_elapse_ms(c, 20 * SECOND_MS);
        restart(c, 3);
        expect_same_time(c, key, 3, 1);
        expect_same_time(c, key, 1, 3);
        cluster_elapse_ms(c, 80 * SECOND_MS);
        const uint64_t clock_ms = world_instant(cluster_world(c), 2).wall_us / 1000;
        cluster_expect_true(c, time_ms(c, 3) < clock_ms + 590 * SECOND_MS, "the clocks catch up");
        cluster_stop(&c);
    }
}

/* Each clock is two hours ahead for a while, and the next one soon after it has been set right. */
void scenario_clocks_are_wrong_in_turn(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(3, key);
    write_expiring(c, 1, key, HOUR_MS);
    for (unsigned i = 0; i < 9; i++) {
        cluster_skew_ms(c, 1 + i % 3, 2 * HOUR_MS);
        cluster_elapse_ms(c, 6 * SECOND_MS);
        cluster_skew_ms(c, 1 + i % 3, 0);
        cluster_elapse_ms(c, SECOND_MS / 2);
    }
    cluster_elapse_ms(c, 20 * SECOND_MS);
    cluster_expect_everywhere(c, key, "x");
    for (unsigned node = 1; node <= 3; node++)
        cluster_expect_stored(c, node, key, "{x}");
    cluster_stop(&c);
}

/* The others cannot tell it from a suspension of their own, and probe their links. */
void scenario_clock_of_a_peer_leaps(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(3, key);
    struct world *world = cluster_world(c);
    cluster_set(c, 1, key, "x");
    cluster_skew_ms(c, 3, HOUR_MS);
    for (const uint64_t until_us = world_now_us(world) + 6000000; world_step(world, until_us);) {
        for (uint32_t i = 0; i < 2; i++) {
            struct node_health health;
            node_health(world_node(world, i), world_instant(world, i), &health);
            cluster_expect_true(c, health.readiness.err == RD_OK, "the others stay ready");
        }
    }
    cluster_stop(&c);
}

/* Gossip goes to random members, so it may take long until a node hears of a certain clock. */
void scenario_most_clocks_leap_ahead(struct cluster *c) {
    enum { NODES = 7 };
    char key[32];
    assert(c == NULL);
    c = begin(NODES, key);
    const uint64_t before_ms = time_ms(c, NODES);
    skew_all(c, (NODES / 2) + 1, HOUR_MS);
    cluster_elapse_ms(c, SECOND_MS);
    for (unsigned i = 1; i <= NODES; i++)
        cluster_expect_true(c, time_ms(c, i) >= before_ms + HOUR_MS, "all follow the majority");
    cluster_stop(&c);
}

static void crash_all(struct cluster *c, int64_t set_back_ms) {
    for (unsigned i = 1; i <= 3; i++)
        cluster_crash(c, i);
    skew_all(c, 3, -set_back_ms);
    for (unsigned i = 1; i <= 3; i++)
        cluster_restart(c, i);
    for (unsigned i = 1; i <= 3; i++)
        cluster_await_up(c, i);
}

/* Values expire one after the other. Just when one has, all nodes are killed, and their clocks are
 * set back by some seconds, by a minute, or not at all. */
void scenario_clock_set_back_after_a_crash(struct cluster *c) {
    static const int64_t steps[] = {0, 3 * SECOND_MS, 60 * SECOND_MS};
    assert(c == NULL);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        char key[32];
        c = begin(3, key);
        write_expiring(c, 1, "first", SECOND_MS);
        write_expiring(c, 2, "long", 30 * SECOND_MS);
        uint64_t expires_ms = time_ms(c, 3) + 4000;
        write_expiring(c, 3, key, 4000);
        while (time_ms(c, 1) < expires_ms)
            cluster_elapse_ms(c, 1);
        cluster_expect(c, 1, key, "");
        crash_all(c, steps[i]);
        for (unsigned s = 0; s < 8; s++) {
            cluster_expect_everywhere(c, key, "");
            cluster_expect_everywhere(c, "long", "x");
            cluster_elapse_ms(c, SECOND_MS);
        }
        cluster_stop(&c);
    }
}

/* A node's clock is set back while the node is off, and it comes back alone. */
void scenario_clock_set_back_while_off(struct cluster *c) {
    char key[32];
    assert(c == NULL);
    c = begin(3, key);
    write_expiring(c, 1, key, 1500);
    cluster_elapse_ms(c, 2 * SECOND_MS);
    for (unsigned i = 1; i <= 3; i++)
        cluster_crash(c, i);
    skew_all(c, 3, -60 * SECOND_MS);
    for (unsigned i = 1; i <= 3; i++)
        cluster_restart(c, i);
    for (unsigned i = 1; i <= 3; i++)
        cluster_await_up(c, i);
    for (unsigned s = 0; s < 70; s++) {
        cluster_expect_everywhere(c, key, "");
        cluster_elapse_ms(c, SECOND_MS);
    }
    cluster_stop(&c);
}
