/* DBSIZE and INFO keyspace at the standalone ports of real nodes. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

enum { NODES = 3 };

/* Long enough that a busy machine causes no failover of its own. */
#define SETTINGS "partitions 16\nrequest-timeout 20000\n"
#define FILL                                                                                       \
    "EVAL \"for i = 1, ARGV[1] do redis.call('set', ARGV[2] .. i, 1, unpack(ARGV, 3)) end\" 0"

struct site {
    struct cluster *cluster;
    int ports[NODES];
    struct client clients[NODES];
};

static void open_site(struct site *site, const char *directives) {
    site->cluster = cluster_start_standalone(NODES, directives, site->ports);
    for (size_t i = 0; i < NODES; i++) {
        client_open(&site->clients[i], site->ports[i]);
        expect_soon(&site->clients[i], "+OK", "SET stays 1");
    }
}

static void close_site(struct site *site) {
    for (size_t i = 0; i < NODES; i++) {
        client_close(&site->clients[i]);
    }
    cluster_free(&site->cluster);
}

static void start_again(struct site *site, size_t node) {
    client_close(&site->clients[node]);
    node_start(&site->cluster->nodes[node]);
    client_open(&site->clients[node], site->ports[node]);
    cluster_wait(site->cluster);
}

static bool is_owner(struct site *site, size_t node) {
    return strstr(ask(&site->clients[node], "INFO databases"), "leader=1") != nullptr;
}

/* Nothing repairs the first master when it returns, and then its successor stops. */
START_TEST(an_owner_that_lacks_rows_counts_all_keys) {
    struct site site;
    size_t first = 0;
    open_site(&site, _i == 0 ? SETTINGS "hinted-handoff no\nanti-entropy no\n"
                             : SETTINGS
                         "hinted-handoff no\nanti-entropy no\nstrict-databases 8193\n");
    WAIT_FOR(is_owner(&site, first = (first + 1) % NODES));
    const size_t second = (first + 1) % NODES;
    const size_t third = (first + 2) % NODES;
    for (size_t i = 0; i < NODES; i++) { /* a replica gets its vote only while all are online */
        WAIT_FOR(node_info(&site.cluster->nodes[i], "strict_without_vote_count") == 0);
    }
    node_stop(&site.cluster->nodes[first]);
    expect_soon(&site.clients[second], "nil", FILL " 5000 key:");
    expect(&site.clients[second], ":1", "DEL stays");
    start_again(&site, first);
    expect(&site.clients[first], ":5000", "DBSIZE");
    node_stop(&site.cluster->nodes[second]);
    expect(&site.clients[first], ":5000", "DBSIZE");
    expect(&site.clients[third], ":5000", "DBSIZE");
    expect(&site.clients[third], ":5000", "EVAL \"return redis.call('dbsize')\" 0");
    close_site(&site);
}
END_TEST

/* While a node has no tombstones, its store still has the expired values. */
static void expect_counts(struct site *site, size_t node, const char *count, const char *line) {
    expect_soon(&site->clients[node], count, "DBSIZE");
    expect_soon(&site->clients[node], line, "INFO keyspace");
    ck_assert_int_eq(node_info(&site->cluster->nodes[node], "tombstones"), 0);
}

START_TEST(expired_keys_are_not_counted) {
    struct site site;
    open_site(&site, _i == 0 ? SETTINGS : SETTINGS "storage-engine sqlite\n");
    expect(&site.clients[0], "nil", FILL " 1000 session: PX 200");
    expect(&site.clients[0], ":1", "SADD set member");
    expect(&site.clients[0], ":1", "PEXPIRE set 200");
    for (size_t i = 0; i < NODES; i++) {
        expect_counts(&site, i, ":1", "*db0:keys=1,expires=0,*");
        expect(&site.clients[i], "*kind=whole,keys=1,*", "INFO databases");
    }
    expect(&site.clients[1], "nil", FILL " 10 session:");
    expect(&site.clients[2], ":11", "DBSIZE");
    node_stop(&site.cluster->nodes[0]);
    start_again(&site, 0);
    expect_counts(&site, 0, ":11", "*db0:keys=11,expires=0,*");
    expect(&site.clients[0], "+OK", "FLUSHDB");
    expect(&site.clients[0], "+OK", "SET session:20 1");
    expect(&site.clients[1], ":1", "DBSIZE");
    close_site(&site);
}
END_TEST

static void expect_expiring(struct site *site, int count) {
    char line[sizeof "*db0:keys=3,expires=0,*"];
    (void)snprintf(line, sizeof line, "*db0:keys=3,expires=%d,*", count);
    for (size_t i = 0; i < NODES; i++) {
        expect_soon(&site->clients[i], line, "INFO keyspace");
    }
}

/* The key with a TTL shows that a node has counted. */
START_TEST(ttls_of_fields_are_none_of_their_key) {
    struct site site;
    struct client *client = &site.clients[0];
    open_site(&site, SETTINGS);
    expect(client, ":1", "HSETEX hash EX 100000 FIELDS 1 field value");
    expect(client, "+OK", "SET text value EX 100000");
    expect_expiring(&site, 1);
    expect(client, ":1", "EXPIRE hash 200000");
    expect_expiring(&site, 2);
    expect(client, ":1", "PERSIST hash");
    expect_expiring(&site, 1);
    close_site(&site);
}
END_TEST

/* A single node gets no row from others after its start. */
START_TEST(ttls_of_fields_do_not_count_after_a_start) {
    int port;
    struct client client;
    struct cluster *cluster = cluster_start_standalone(1, "", &port);
    client_open(&client, port);
    expect_soon(&client, "+OK", "SET text value EX 100000");
    expect(&client, ":1", "HSETEX hash EX 100000 FIELDS 1 field value");
    client_close(&client);
    node_stop(&cluster->nodes[0]);
    node_start(&cluster->nodes[0]);
    client_open(&client, port);
    expect_soon(&client, "*db0:keys=2,expires=1,*", "INFO keyspace");
    client_close(&client);
    cluster_free(&cluster);
}
END_TEST

START_TEST(spread_keys_count_for_their_database) {
    struct site site;
    struct client *client = &site.clients[0];
    open_site(&site, SETTINGS);
    expect(client, "+OK", "SELECT 1");
    expect_soon(client, "+OK", "DYNCLUSTER SPREAD ''");
    expect(client, "+OK", "MSET a 1 b 2");
    expect(client, "+OK", "SET c 3 EX 100000");
    for (size_t i = 0; i < NODES; i++) {
        expect_soon(&site.clients[i], "*db0:keys=1,expires=0,*db1:keys=3,expires=1,*",
                    "INFO keyspace");
        expect_soon(&site.clients[i], "*sharded_keys:0*spread_keys:3*", "INFO dynamo");
    }
    ck_assert_ptr_null(strstr(ask(client, "INFO databases"), "dbstat_sharded"));
    close_site(&site);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("counts");
    TCase *group = run_group(suite, nullptr, nullptr);
    tcase_add_loop_test(group, an_owner_that_lacks_rows_counts_all_keys, 0, 2);
    tcase_add_loop_test(group, expired_keys_are_not_counted, 0, 2);
    tcase_add_test(group, spread_keys_count_for_their_database);
    tcase_add_test(group, ttls_of_fields_are_none_of_their_key);
    tcase_add_test(group, ttls_of_fields_do_not_count_after_a_start);
    return run_tests(suite);
}
