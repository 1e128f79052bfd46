/* Read leases at the standalone ports of real nodes: reads ask nobody, and none is stale.
 *
 * A lease lasts for milliseconds, and a busy machine lets it run out. So a read is repeated until
 * one has been answered under a lease, while each reply has to be right. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

enum { NODES = 3 };

#define SETTINGS "partitions 16\nread-leases yes\n"
#define PATIENT SETTINGS "request-timeout 20000\n" /* a busy machine causes no failover */

struct site {
    struct cluster *cluster;
    int ports[NODES];
    struct client clients[NODES];
    unsigned count; /* of writes: the value of `count`, and the number of keys `key:N` */
};

static void open_site(struct site *site, const char *directives) {
    *site = (struct site){0};
    site->cluster = cluster_start_standalone(NODES, directives, site->ports);
    for (size_t i = 0; i < NODES; i++) {
        client_open(&site->clients[i], site->ports[i]);
    }
    expect_soon(&site->clients[0], "+OK", "SET count 0");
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
    cluster_wait(site->cluster);
    client_open(&site->clients[node], site->ports[node]);
}

static long long count_info(struct client *client, const char *field) {
    const long long count = client_info(client, field);
    ck_assert_int_ge(count, 0);
    return count;
}

/* Sends the command three times, and expects its reply. True if a lease has answered the last, and
 * nothing was sent to the owner for it. The others keep the lease in use. */
static bool is_answered_alone(struct client *client, const struct exchange *read) {
    expect(client, read->reply, "%s", read->command);
    const long long forwarded = count_info(client, "requests_forwarded");
    expect(client, read->reply, "%s", read->command);
    const long long leased = count_info(client, "reads_leased");
    expect(client, read->reply, "%s", read->command);
    return count_info(client, "reads_leased") > leased &&
           count_info(client, "requests_forwarded") == forwarded;
}

static void expect_alone(struct client *client, const struct exchange *read) {
    const uint64_t began_ms = proc_now_ms();
    while (!is_answered_alone(client, read)) {
        proc_pause_in_wait(began_ms);
        ck_assert_msg(proc_now_ms() - began_ms < WAIT_SECONDS * UINT64_C(1000),
                      "%s always asks another node", read->command);
    }
}

static const struct exchange fills[] = {
    {"SET string text", "+OK"},
    {"SET lasting text EX 100000", "+OK"},
    {"HSET hash field value", ":1"},
    {"SADD set 7", ":1"},
    {"RPUSH list a b", ":2"},
    {"ZADD zset 1 a", ":1"},
    {"XADD stream 1-1 field value", "\"1-1\""},
    {"PFADD hll a", ":1"},
    {"JSON.SET document $ '{\"a\":1}'", "+OK"},
    {"SETRANGE long 99999 x", ":100000"},
    {"EVAL \"for i = 1, 3000 do redis.call('SADD', KEYS[1], i) end return 1\" 1 large", ":1"},
};

static const struct exchange reads[] = {
    {"GET string", "\"text\""},
    {"GET absent", "nil"},
    {"STRLEN long", ":100000"},
    {"GETRANGE long -1 -1", "\"x\""},
    {"TTL string", ":-1"},
    {"GET lasting", "\"text\""},
    {"TYPE hash", "+hash"},
    {"EXISTS string", ":1"},
    {"EXISTS string hash absent large", ":3"},
    {"MGET string absent", "[\"text\", nil]"},
    {"HGET hash field", "\"value\""},
    {"HGETALL hash", "[\"field\", \"value\"]"},
    {"LRANGE list 0 -1", "[\"a\", \"b\"]"},
    {"ZRANGE zset 0 -1", "[\"a\"]"},
    {"XREAD STREAMS stream 0", "*\"1-1\"*"},
    {"PFCOUNT hll", ":1"},
    {"JSON.GET document $.a", "\"[1]\""},
    {"SISMEMBER large 2999", ":1"},
    {"SMEMBERS large", "*\"2999\"*"},
    {"SINTER set large", "[\"7\"]"},
    {"SINTERCARD 2 large large", ":3000"},
    {"SORT_RO list ALPHA DESC", "[\"b\", \"a\"]"},
    {"DUMP hash", "\"*\""},
    {"DYNGET string", "*\"text\"*"},
    {"WATCH string", "+OK"},
    {"DBSIZE", ":12"},
    {"KEYS has*", "[\"hash\"]"},
    {"SCAN 0 MATCH has* COUNT 100", "[\"0\", [\"hash\"]]"},
    {"RANDOMKEY", "\"*\""},
};

static const struct exchange scripts[] = {
    {"EVAL_RO \"return redis.call('GET', KEYS[1])\" 1 string", "\"text\""},
    {"EVAL \"return redis.call('GET', 'string')\" 0", "\"text\""},
};

static size_t find_owner(struct site *site) {
    size_t owner = 0;
    WAIT_FOR(count_info(&site->clients[owner = (owner + 1) % NODES], "partitions_led") > 0);
    return owner;
}

static bool is_transaction_alone(struct client *client) {
    const long long leased = count_info(client, "reads_leased");
    expect(client, "+OK", "MULTI");
    expect(client, "+QUEUED", "GET string");
    expect(client, "+QUEUED", "SCARD large");
    expect(client, "[\"text\", :3000]", "EXEC");
    return count_info(client, "reads_leased") > leased;
}

static void expect_all_alone(struct client *client) {
    for (size_t i = 0; i < sizeof reads / sizeof *reads; i++) {
        expect_alone(client, &reads[i]);
    }
    expect(client, "+OK", "UNWATCH");
    for (const uint64_t began_ms = proc_now_ms(); !is_transaction_alone(client);) {
        ck_assert(proc_now_ms() - began_ms < WAIT_SECONDS * UINT64_C(1000));
    }
}

START_TEST(each_node_answers_each_read_alone) {
    struct site site;
    open_site(&site, PATIENT);
    PLAY(&site.clients[0], fills);
    for (size_t node = 0; node < NODES; node++) {
        ck_assert_int_eq(client_info(&site.clients[node], "read_leases"), 1);
        ck_assert_uint_eq(node_log_lines(&site.cluster->nodes[node], "Read leases are on"), 1);
        expect_all_alone(&site.clients[node]);
    }
    const size_t owner = find_owner(&site);
    for (size_t i = 0; i < sizeof scripts / sizeof *scripts; i++) {
        expect_alone(&site.clients[owner], &scripts[i]);
    }
    close_site(&site);
}
END_TEST

/* Returns the reply; NULL after an error. In a failover a node may close the connection. */
static const char *try_at(struct site *site, size_t node, const char *command) {
    const char *reply = ask(&site->clients[node], "%s", command);
    if (strcmp(reply, "closed") != 0) {
        return reply[0] != '-' ? reply : NULL;
    }
    client_close(&site->clients[node]);
    client_open(&site->clients[node], site->ports[node]);
    return NULL;
}

static void expect_at(struct site *site, size_t node, const char *command, const char *expected) {
    const char *reply = NULL;
    WAIT_FOR((reply = try_at(site, node, command)) != NULL);
    ck_assert_str_eq(reply, expected);
}

static void write_at(struct site *site, size_t node) {
    char command[64];
    site->count++;
    (void)snprintf(command, sizeof command, "MSET count %u key:%u x", site->count, site->count);
    expect_at(site, node, command, "+OK");
}

static void expect_count(struct site *site, size_t node) {
    char count[16];
    (void)snprintf(count, sizeof count, "\"%u\"", site->count);
    expect_at(site, node, "GET count", count);
}

static void expect_fresh(struct site *site, size_t node) {
    char keys[16];
    (void)snprintf(keys, sizeof keys, ":%u", site->count + 1);
    expect_count(site, node);
    expect_at(site, node, "DBSIZE", keys);
}

static bool reads_alone(struct site *site, size_t node) {
    expect_fresh(site, node);
    const long long leased = client_info(&site->clients[node], "reads_leased");
    for (unsigned i = 0; i < 20; i++) {
        expect_fresh(site, node);
    }
    return client_info(&site->clients[node], "reads_leased") > leased;
}

/* The read waits in the socket of the paused node, whose lease ran out meanwhile. */
static void write_beside_a_pause(struct site *site, size_t node) {
    struct raw reader;
    char count[16];
    raw_open(&reader, site->ports[node]);
    WAIT_FOR(reads_alone(site, node));
    node_pause(&site->cluster->nodes[node]);
    write_at(site, (node + 1) % NODES);
    expect_fresh(site, (node + 2) % NODES);
    raw_command(&reader, "GET count");
    node_resume(&site->cluster->nodes[node]);
    const char *reply = raw_reply(&reader);
    (void)snprintf(count, sizeof count, "\"%u\"", site->count);
    ck_assert_msg(reply[0] != '"' || strcmp(reply, count) == 0, "stale: %s", reply);
    raw_close(&reader);
}

/* Each node has its turn, so the owner has one too. */
START_TEST(no_read_is_stale_after_a_pause_or_a_kill) {
    struct site site;
    open_site(&site, SETTINGS "request-timeout 2000\n");
    for (size_t node = 0; node < NODES; node++) {
        write_beside_a_pause(&site, node);
        WAIT_FOR(reads_alone(&site, node));
        node_kill(&site.cluster->nodes[node]);
        write_at(&site, (node + 1) % NODES);
        expect_fresh(&site, (node + 2) % NODES);
        start_again(&site, node);
        expect_fresh(&site, node);
    }
    close_site(&site);
}
END_TEST

START_TEST(no_read_is_stale_while_the_master_moves) {
    struct site site;
    struct raw operator;
    open_site(&site, PATIENT);
    for (size_t node = 0; node < NODES; node++) {
        expect_soon(&site.clients[node], "*\"num-other-sentinels\", \"2\"*", "SENTINEL MASTER any");
        WAIT_FOR(reads_alone(&site, node));
    }
    raw_open(&operator, site.ports[0]);
    raw_command(&operator, "SENTINEL FAILOVER mymaster");
    do {
        write_at(&site, site.count % NODES);
        for (size_t node = 0; node < NODES; node++) {
            expect_fresh(&site, node);
        }
    } while (raw_is_quiet(&operator, 1));
    raw_expect(&operator, "+OK");
    raw_close(&operator);
    for (size_t node = 0; node < NODES; node++) {
        WAIT_FOR(reads_alone(&site, node));
    }
    close_site(&site);
}
END_TEST

/* The last node has `read-leases no`, or runs the last release. */
START_TEST(reads_are_fresh_beside_a_node_without_leases) {
    struct site site;
    char directives[NODE_DIRECTIVES];
    const bool is_old = _i == 1;
    if (is_old && node_last_server() == NULL) {
        return;
    }
    site = (struct site){.cluster = cluster_make(NODES, "")};
    for (size_t i = 0; i < NODES; i++) {
        const bool is_last = i == NODES - 1;
        site.ports[i] = proc_port();
        (void)snprintf(directives, sizeof directives, "standalone-port %d\npartitions 16\n%s",
                       site.ports[i],
                       !is_last || is_old ? "read-leases yes\n" : "read-leases no\n");
        node_configure(&site.cluster->nodes[i], site.cluster, directives);
        site.cluster->nodes[i].program = is_last && is_old ? node_last_server() : NULL;
        node_launch(&site.cluster->nodes[i]);
    }
    cluster_wait(site.cluster);
    for (size_t i = 0; i < NODES; i++) {
        client_open(&site.clients[i], site.ports[i]);
    }
    for (unsigned i = 0; i < 60; i++) {
        write_at(&site, i % NODES);
        for (size_t node = 0; node < NODES; node++) {
            expect_count(&site, node);
        }
    }
    if (!is_old) {
        expect(&site.clients[NODES - 1], "*read_leases:0*read_leases_reason:read-leases is no*",
               "INFO dynamo");
        ck_assert_int_eq(client_info(&site.clients[NODES - 1], "reads_leased"), 0);
        ck_assert_uint_eq(node_log_lines(&site.cluster->nodes[NODES - 1],
                                         "Read leases are off: read-leases is no"),
                          1);
    }
    close_site(&site);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("read_leases");
    TCase *group = run_group(suite, NULL, NULL);
    tcase_add_test(group, each_node_answers_each_read_alone);
    tcase_add_test(group, no_read_is_stale_after_a_pause_or_a_kill);
    tcase_add_test(group, no_read_is_stale_while_the_master_moves);
    tcase_add_loop_test(group, reads_are_fresh_beside_a_node_without_leases, 0, 2);
    return run_tests(suite);
}
