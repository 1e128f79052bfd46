/* Counters on real servers: they are strings like any other, and what two sides of a partition
 * count adds up. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/lab.h"
#include "redis-tests/lib/run.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* ---- two sides ------------------------------------------------------------------------------- */

static const struct exchange before[] = {
    {"SET old 100 EXAT 4102444800", "+OK"},
    {"INCRBY hits 5", ":5"},
    {"INCRBY deleted 5", ":5"},
    {"INCRBY reset 5", ":5"},
    {"INCRBY drained 5", ":5"},
    {"SET price 10.5", "+OK"},
    {"HSET stock pears 10", ":1"},
    {"HINCRBY stock plums 5", ":5"},
    {"HINCRBY stock figs 5", ":5"},
    {"ZADD board 10 ada", ":1"},
};

/* Each side does this. */
static const struct exchange both[] = {
    {"INCR old", ":101"},
    {"DECRBY hits 2", ":3"},
    {"INCRBYFLOAT price 0.25", "\"10.75\""},
    {"HINCRBY stock pears -1", ":9"},
    {"HINCRBYFLOAT stock kilos 1.5", "\"1.5\""},
    {"ZINCRBY board 2.5 ada", "\"12.5\""},
    {"ZADD board INCR 8 bob", "\"8\""},
    {"MULTI", "+OK"},
    {"SET {limit}calls 0 NX", "+QUEUED"},
    {"INCR {limit}calls", "+QUEUED"},
    {"EXPIREAT {limit}calls 4102444800", "+QUEUED"},
    {"HINCRBY {limit}users ada 3", "+QUEUED"},
    {"EXEC", "[+OK, :1, :1, :3]"},
    {"EXPIREAT hits 4102444800", ":1"},
    {"EVAL \"redis.call('incr', KEYS[1]) return redis.call('hincrby', KEYS[2], 'n', 2)\" 2 {s}a "
     "{s}b",
     ":2"},
    {"EVAL \"return redis.call('hincrby', KEYS[1], 'n', 4)\" 1 alone", ":4"},
};

/* Those of the first side count, those of the second remove. */
static const struct exchange counts[] = {
    {"INCR deleted", ":6"},          {"INCR reset", ":6"},           {"INCR drained", ":6"},
    {"HINCRBY stock plums 1", ":6"}, {"HINCRBY stock figs 1", ":6"},
};
static const struct exchange removes[] = {
    {"DEL deleted", ":1"},      {"SET reset 1000", "+OK"},      {"GETSET drained 0", "\"5\""},
    {"HDEL stock plums", ":1"}, {"HSET stock figs 1000", ":0"},
};

static const struct exchange after[] = {
    {"MGET old hits price", "[\"102\", \"1\", \"11\"]"},
    {"EXPIRETIME old", ":4102444800"},
    {"EXPIRETIME hits", ":4102444800"},
    {"MGET deleted reset drained", "[\"1\", \"1001\", \"1\"]"},
    {"HMGET stock pears kilos plums figs", "[\"8\", \"3\", \"1\", \"1001\"]"},
    {"HLEN stock", ":4"},
    {"ZRANGE board 0 -1 WITHSCORES", "[\"ada\", \"15\", \"bob\", \"16\"]"},
    {"MGET {limit}calls {s}a", "[\"2\", \"2\"]"},
    {"HGET {limit}users ada", "\"6\""},
    {"HGET {s}b n", "\"4\""},
    {"HGET alone n", "\"8\""},
    {"DYNGET old", "[*, [\"102\"]]"},
    {"DYNGET stock ELEMENT pears", "[*, [\"8\"]]"},
    {"INCR old", ":103"},
};

static void play(struct client *client, const char *quorums, const struct exchange *table,
                 size_t count) {
    expect(client, "*", "DYNQUORUM %s", quorums);
    client_play(client, table, count);
}

static void play_on(const struct node *node, const char *quorums, const struct exchange *table,
                    size_t count) {
    struct client client;
    client_open(&client, node->port);
    play(&client, quorums, table, count);
    client_close(&client);
}

/* The sides run by turns: neither hears of the other, and no network is needed for that. */
START_TEST(two_nodes_that_never_meet_count_together) {
    struct cluster *c = cluster_start(2, _i == 0 ? "" : "conflict-resolution last-write-wins\n");
    play_on(&c->nodes[0], "R 2 W 2", before, COUNT(before));
    node_stop(&c->nodes[1]);
    play_on(&c->nodes[0], "R 1 W 1", both, COUNT(both));
    play_on(&c->nodes[0], "R 1 W 1", counts, COUNT(counts));
    node_stop(&c->nodes[0]);
    node_start(&c->nodes[1]);
    cluster_wait(c);
    play_on(&c->nodes[1], "R 1 W 1", both, COUNT(both));
    play_on(&c->nodes[1], "R 1 W 1", removes, COUNT(removes));
    node_start(&c->nodes[0]);
    cluster_wait(c);
    play_on(&c->nodes[0], "R 2 W 2", after, COUNT(after));
    cluster_free(&c);
}
END_TEST

static void play_in(const struct lab *lab, size_t node, const char *quorums,
                    const struct exchange *table, size_t count) {
    const struct shop_address *at = &lab->addresses[node];
    struct client client = {.redis = redisConnect(at->host, at->port)};
    ck_assert(client.redis != NULL && client.redis->err == 0);
    play(&client, quorums, table, count);
    client_close(&client);
}

START_TEST(both_sides_of_a_partition_count) {
    char why[200];
    if (!lab_enter(why)) {
        printf("the partition is left out: %s\n", why);
        return;
    }
    struct lab *lab =
        lab_open("replication-factor 5\nrequest-timeout 3000\nfailure-timeout 3000\n");
    play_in(lab, 0, "R 5 W 5", before, COUNT(before));
    lab_divide(lab, (const int[LAB_NODES]){1, 1, 2, 2, 2});
    for (size_t i = 0; i < LAB_NODES; i++) {
        WAIT_FOR(lab_info(lab, i, "members_up") == (i < 2 ? 2 : 3));
    }
    play_in(lab, 0, "R 2 W 2", both, COUNT(both));
    play_in(lab, 4, "R 2 W 2", both, COUNT(both));
    play_in(lab, 1, "R 2 W 2", counts, COUNT(counts));
    play_in(lab, 3, "R 2 W 2", removes, COUNT(removes));
    lab_heal_all(lab);
    lab_wait(lab);
    play_in(lab, 2, "R 5 W 5", after, COUNT(after));
    lab_close(&lab);
}
END_TEST

/* ---- without faults -------------------------------------------------------------------------- */

START_TEST(a_counter_is_a_string) {
    static const struct exchange table[] = {
        {"INCR early", ":1"},
        {"INFO dynamo", "*cluster_level:7*"},
        {"INCR early", ":2"},
        {"INCRBY n 41", ":41"},
        {"TYPE n", "+string"},
        {"OBJECT ENCODING n", "\"int\""},
        {"STRLEN n", ":2"},
        {"GETRANGE n 1 1", "\"1\""},
        {"DBSIZE", ":2"},
        {"KEYS n", "[\"n\"]"},
        {"DYNSIBLINGS n", "[[\"value\", \"41\", *]]"},
        {"HGET n f", "-WRONGTYPE *"},
        {"WATCH n", "+OK"},
        {"MULTI", "+OK"},
        {"INCR n", "+QUEUED"},
        {"EXEC", "[:42]"},
        {"WATCH n", "+OK"},
        {"EXPIREAT n 4102444800", ":1"},
        {"MULTI", "+OK"},
        {"INCR n", "+QUEUED"},
        {"EXEC", "nil"},
        {"APPEND n 0", ":3"},
        {"INCR n", ":421"},
        {"EXPIRETIME n", ":4102444800"},
        {"PERSIST n", ":1"},
        {"INCR n", ":422"},
        {"TTL n", ":-1"},
        {"DYNSET n 7", "*"},
        {"DYNGET n", "[*, [\"7\", \"422\"]]"},
        {"INCR n", ":8"},
        {"DYNGET n", "[*, [\"8\"]]"},
        {"COPY n {n}2", ":1"},
        {"GETDEL n", "\"8\""},
        {"EXISTS n", ":0"},
        {"INCR {n}2", ":9"},
        {"PEXPIREAT {n}2 1", ":1"},
        {"INCR {n}2", ":1"},
    };
    struct cluster *c = cluster_start(3, "");
    play_on(&c->nodes[0], "R 3 W 3", table, COUNT(table));
    cluster_free(&c);
}
END_TEST

START_TEST(the_context_of_a_counter_replaces_it) {
    struct cluster *c = cluster_start(3, "");
    struct client client;
    client_open(&client, c->nodes[0].port);
    char context[256];
    expect(&client, ":5", "INCRBY n 5");
    ck_assert_int_eq(sscanf(ask(&client, "DYNGET n"), "[\"%255[^\"]", context), 1);
    expect(&client, "\"*\"", "DYNSET n 100 CONTEXT %s", context);
    expect(&client, "[*, [\"100\"]]", "DYNGET n");
    expect(&client, ":101", "INCR n");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("counters");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, a_counter_is_a_string);
    tcase_add_test(own, the_context_of_a_counter_replaces_it);
    tcase_add_loop_test(own, two_nodes_that_never_meet_count_together, 0, 2);
    tcase_add_test(own, both_sides_of_a_partition_count);
    return run_tests(suite);
}
