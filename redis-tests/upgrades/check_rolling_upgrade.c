/* A running cluster of the release in $RD_LAST_SERVER is upgraded node by node, while its ordinary
 * databases are in use. check_strict_upgrade.c has the strict ones. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/load.h"
#include "redis-tests/lib/run.h"

#define SETTINGS "cluster-secret hush\npartitions 16\n"

enum {
    NODES = 3,
    SLOTS = 6, /* so that each node is the owner of some */
    WRITES = 100,
    LAST_LEVEL = 7 /* of the last release */
};

/* Each round adds one to each key. */
struct rounds {
    struct cluster *cluster;
    int done;
};

/* Nobody has turned anybody away, or said what the other could not read. */
static void expect_understanding(const struct node *node) {
    static const char *const counters[] = {"links_refused", "links_dropped", "frames_refused"};
    for (size_t i = 0; i < sizeof counters / sizeof *counters; i++)
        ck_assert_msg(node_info(node, counters[i]) == 0, "port %d: %s is %lld", node->port,
                      counters[i], node_info(node, counters[i]));
}

static void await_level(const struct cluster *c, long long level) {
    for (size_t i = 0; i < c->count; i++)
        WAIT_FOR(node_info(&c->nodes[i], "cluster_level") == level);
}

static void ask_node(const struct node *node, const char *reply, const char *command) {
    struct client client;
    client_open(&client, node->port);
    expect(&client, reply, "%s", command);
    client_close(&client);
}

/* ---- a round of commands --------------------------------------------------------------------- */

/* The element comes through another node while the client waits. */
static void pop_waiting(const struct node *node, struct client *pusher, int slot) {
    struct raw popper;
    char line[32];
    (void)snprintf(line, sizeof line, "BRPOP {%d}jobs 0", slot);
    raw_open(&popper, node->port);
    raw_command(&popper, line);
    WAIT_FOR(node_info(node, "blocked_clients") == 1);
    expect(pusher, ":1", "LPUSH {%d}jobs job", slot);
    raw_expect(&popper, "[*jobs\", \"job\"]");
    expect(pusher, ":0", "LLEN {%d}jobs", slot);
    raw_close(&popper);
}

/* Each reply shows that all `done` earlier rounds have taken effect once. */
static void change_each_type(struct client *client, struct client *other, int slot, int done) {
    char next[16];
    char both[40];
    (void)snprintf(next, sizeof next, ":%d", done + 1);
    (void)snprintf(both, sizeof both, "[%s, %s]", next, next);
    expect(client, next, "INCR {%d}count", slot);
    expect(client, ":1", "HSET {%d}hash field%d value", slot, done);
    expect(client, "[:1]", "HEXPIRE {%d}hash 9000 FIELDS 1 field%d", slot, done);
    expect(other, next, "HLEN {%d}hash", slot);
    expect(client, ":1", "SADD {%d}set member%d", slot, done);
    expect(client, ":1", "EXPIRE {%d}set 9000", slot);
    expect(other, next, "SCARD {%d}set", slot);
    expect(client, ":1", "ZADD {%d}ranking %d member%d", slot, done, done);
    expect(other, next, "ZCARD {%d}ranking", slot);
    expect(client, "\"*-1\"", "XADD {%d}stream %d-1 field value", slot, done);
    expect(other, next, "XLEN {%d}stream", slot);
    expect(client, ":0", "SETBIT {%d}bits %d 1", slot, done);
    expect(other, next, "BITCOUNT {%d}bits", slot);
    expect(client, ":1", "PFADD {%d}visitors visitor%d", slot, done);
    expect(other, next, "PFCOUNT {%d}visitors", slot);
    expect(client, "+OK", "MULTI");
    expect(client, "+QUEUED", "RPUSH {%d}list element", slot);
    expect(client, "+QUEUED", "APPEND {%d}text x", slot);
    expect(client, both, "EXEC");
    expect(client, next, "EVAL \"return redis.call('HINCRBY', KEYS[1], 'n', 1)\" 1 {%d}a", slot);
    expect(client, next,
           "EVAL \"return redis.call('APPEND', KEYS[1] .. 'undeclared', 'x')\" 1 {%d}a", slot);
    expect(other, "+OK", "SET {%d}gone soon EX 9000", slot);
    expect(client, ":1", "DEL {%d}gone", slot);
    expect(other, ":0", "EXISTS {%d}gone", slot);
}

/* The same with documents, filters and the commands of Redis 8. */
static void change_newer_types(struct client *client, struct client *other, int slot, int done) {
    char next[16];
    (void)snprintf(next, sizeof next, ":%d", done + 1);
    expect(client, done == 0 ? "+OK" : "nil", "JSON.SET {%d}document $ '{\"a\":[]}' NX", slot);
    expect(other, next, "JSON.ARRAPPEND {%d}document .a %d", slot, done);
    expect(client, ":1", "BF.ADD {%d}filter item%d", slot, done);
    expect(other, next, "BF.CARD {%d}filter", slot);
    expect(client, "\"*\"", "XADD {%d}once IDMP producer id%d * field value", slot, done);
    expect(other, "\"*\"", "XADD {%d}once IDMP producer id%d * field value", slot, done);
    expect(other, next, "XLEN {%d}once", slot);
    expect(client, "+OK", "SET {%d}lock mine IFNE mine", slot);
    expect(other, ":1", "DELEX {%d}lock IFEQ mine", slot);
}

static void change_slot(const struct rounds *rounds, struct client *client, struct client *other,
                        int slot) {
    change_each_type(client, other, slot, rounds->done);
    change_newer_types(client, other, slot, rounds->done);
}

/* Through two nodes, in a spread and in a whole database. */
static void run_round(struct rounds *rounds, const struct node *node, const struct node *second) {
    struct client client;
    struct client other;
    client_open(&client, node->port);
    client_open(&other, second->port);
    for (int slot = 0; slot < SLOTS; slot++) {
        change_slot(rounds, &client, &other, slot);
        pop_waiting(node, &other, slot);
    }
    expect(&client, "+OK", "SELECT 1");
    expect(&other, "+OK", "SELECT 1");
    change_slot(rounds, &client, &other, 0);
    client_close(&client);
    client_close(&other);
    rounds->done++;
}

static void run_round_at_each(struct rounds *rounds) {
    const struct cluster *c = rounds->cluster;
    for (size_t i = 0; i < NODES; i++)
        run_round(rounds, &c->nodes[i], &c->nodes[(i + 1) % NODES]);
    for (size_t i = 0; i < NODES; i++)
        expect_understanding(&c->nodes[i]);
}

/* ---- upgrades -------------------------------------------------------------------------------- */

/* The node misses a round, so that it is brought up to date by nodes of either release. */
static void install(struct rounds *rounds, size_t i, const char *program) {
    struct cluster *c = rounds->cluster;
    node_stop(&c->nodes[i]);
    cluster_wait(c);
    run_round(rounds, &c->nodes[(i + 1) % NODES], &c->nodes[(i + 2) % NODES]);
    c->nodes[i].program = program;
    node_start(&c->nodes[i]);
    cluster_wait(c);
    run_round_at_each(rounds);
}

/* The first node goes back once. */
START_TEST(nodes_change_their_release_one_by_one) {
    struct cluster *c = cluster_start_as(node_last_server(), NODES, SETTINGS);
    struct rounds rounds = {.cluster = c};
    struct load load;
    ask_node(&c->nodes[0], "+OK", "SET founded yes");
    run_round_at_each(&rounds);
    load_start(&load, c, 1);
    install(&rounds, 0, NULL);
    await_level(c, LAST_LEVEL);
    ck_assert_uint_eq(node_log_lines(&c->nodes[0], "Members last ran a release before"), 0);
    install(&rounds, 1, NULL);
    install(&rounds, 0, node_last_server());
    for (size_t i = 0; i < NODES; i += 2) {
        load_wait(&load, c, WRITES);
        install(&rounds, i, NULL);
    }
    ck_assert_uint_eq(node_log_lines(&c->nodes[0], "went back in time"), 0);
    run_round_at_each(&rounds);
    load_stop(&load);
    for (size_t i = 0; i < NODES; i++)
        load_verify(&load, &c->nodes[i]);
    load_free(&load);
    cluster_free(&c);
}
END_TEST

/* Two nodes found the cluster. _i: 0 if they have the last release, and the one that joins has this
 * one; 1 the other way round. */
START_TEST(a_node_of_the_other_release_joins) {
    struct cluster *c = cluster_make(NODES, "");
    const struct cluster founders = {.count = 2, .nodes = {c->nodes[0], c->nodes[1]}};
    struct rounds rounds = {.cluster = c};
    for (size_t i = 0; i < NODES; i++) {
        node_configure(&c->nodes[i], &founders, SETTINGS);
        c->nodes[i].program = (i < founders.count) == (_i == 0) ? node_last_server() : NULL;
    }
    node_start(&c->nodes[0]);
    node_start(&c->nodes[1]);
    cluster_wait(c);
    ask_node(&c->nodes[0], ":1", "INCR founded");
    node_start(&c->nodes[2]);
    WAIT_FOR(node_info(&c->nodes[2], "partitions_owned") == 16);
    await_level(c, LAST_LEVEL);
    run_round(&rounds, &c->nodes[2], &c->nodes[0]);
    run_round(&rounds, &c->nodes[1], &c->nodes[2]);
    cluster_free(&c);
}
END_TEST

/* ---- a rebuild ------------------------------------------------------------------------------- */

enum { LARGE_KEYS = 8000 };

static void fill_large_database(const struct node *node) {
    struct client client;
    client_open(&client, node->port);
    expect(&client, "+OK", "SELECT 1");
    for (int i = 0; i < LARGE_KEYS; i += 200)
        expect(&client, "nil",
               "EVAL \"for i = %d, %d do redis.call('SET', 'k' .. i, string.rep('v', 500)) end\" 0",
               i, i + 199);
    client_close(&client);
}

/* The rebuild is throttled until the last step. _i: 0 if the empty node begins with the last
 * release, 1 if it is the first to have this one. */
START_TEST(nodes_change_their_release_during_a_rebuild) {
    struct cluster *c = cluster_start_as(node_last_server(), NODES, SETTINGS);
    struct node *empty = &c->nodes[NODES - 1];
    fill_large_database(&c->nodes[0]);
    WAIT_FOR(node_info(empty, "whole_database_keys") == LARGE_KEYS);
    node_stop(empty);
    ck_assert_int_eq(proc_run(NULL, "rm -rf '%s'/data/*", empty->dir), 0);
    node_configure(empty, c, SETTINGS "handoff-rate 20kb\n");
    empty->program = _i == 0 ? node_last_server() : NULL;
    node_start(empty);
    for (size_t i = 0; i < NODES; i++) {
        WAIT_FOR(node_info(empty, "whole_database_keys") > 0);
        ck_assert_uint_eq(node_log_lines(empty, "has been rebuilt"), 0);
        node_install(&c->nodes[i], NULL);
        cluster_wait(c);
    }
    WAIT_FOR(node_info(empty, "recovery_percent") >= 0);
    ask_node(empty, "+OK", "CONFIG SET handoff-rate 64mb");
    WAIT_FOR(node_log_lines(empty, "has been rebuilt") == 1);
    ck_assert_int_eq(node_info(empty, "whole_database_keys"), LARGE_KEYS);
    for (size_t i = 0; i < NODES; i++)
        ck_assert_int_eq(node_info(&c->nodes[i], "frames_refused"), 0);
    cluster_free(&c);
}
END_TEST

/* ---- expiries -------------------------------------------------------------------------------- */

#define DEADLINE "4102444800"

static void write_with_expiries(const struct node *node) {
    struct client client;
    client_open(&client, node->port);
    for (int i = 0; i < NODES * SLOTS; i++) {
        expect(&client, "+OK", "SET limit%d 1 EXAT " DEADLINE, i);
        expect(&client, "+OK", "SET expired%d 7 PXAT 1", i);
        expect(&client, ":1", "INCR count%d", i);
        expect(&client, ":2", "HSET hash%d a 1 b 2", i);
    }
    client_close(&client);
}

static void change_expiries(struct client *client, struct client *other, int i) {
    expect(client, ":2", "INCR limit%d", i);
    expect(other, ":" DEADLINE, "EXPIRETIME limit%d", i);
    expect(other, ":1", "PERSIST limit%d", i);
    expect(client, ":-1", "TTL limit%d", i);
    expect(client, ":1", "INCR expired%d", i);
    expect(other, ":-1", "TTL expired%d", i);
    expect(client, ":1", "PEXPIRE count%d 1", i);
    expect_soon(other, "nil", "GET count%d", i);
    expect(client, ":1", "EXPIREAT hash%d " DEADLINE, i);
    expect(other, "[:1]", "HPEXPIRE hash%d 1 FIELDS 1 a", i);
    expect_soon(client, "[\"b\"]", "HKEYS hash%d", i);
    expect(other, ":" DEADLINE, "EXPIRETIME hash%d", i);
}

/* Here it is the first upgraded node that raises the level, and no command. */
START_TEST(keys_of_the_last_release_expire_as_before) {
    struct cluster *c = cluster_start_as(node_last_server(), NODES, SETTINGS);
    write_with_expiries(&c->nodes[0]);
    for (int i = 0; i < NODES; i++) {
        struct client client;
        struct client other;
        node_install(&c->nodes[i], NULL);
        cluster_wait(c);
        await_level(c, LAST_LEVEL);
        client_open(&client, c->nodes[i].port);
        client_open(&other, c->nodes[(i + 1) % NODES].port);
        for (int slot = 0; slot < SLOTS; slot++)
            change_expiries(&client, &other, (i * SLOTS) + slot);
        client_close(&client);
        client_close(&other);
        for (size_t k = 0; k < NODES; k++)
            expect_understanding(&c->nodes[k]);
    }
    cluster_free(&c);
}
END_TEST

/* ---- regions --------------------------------------------------------------------------------- */

static void await_everywhere(const struct cluster *c, const char *reply, const char *command) {
    for (size_t i = 0; i < c->count; i++) {
        struct client client;
        client_open(&client, c->nodes[i].port);
        expect_soon(&client, reply, "%s", command);
        client_close(&client);
    }
}

/* Each node increments and adds, and one removes what all have made. */
static void write_in_each_region(const struct cluster *c, const struct node *remover) {
    for (size_t i = 0; i < c->count; i++) {
        struct client client;
        client_open(&client, c->nodes[i].port);
        expect(&client, ":*", "INCR count");
        expect(&client, ":1", "SADD set node%zu", i);
        client_close(&client);
    }
    await_everywhere(c, "\"4\"", "GET count");
    await_everywhere(c, ":4", "SCARD set");
    ask_node(remover, ":2", "DEL count set");
    await_everywhere(c, ":0", "EXISTS count set");
}

START_TEST(regions_change_their_release_one_by_one) {
    static const char *const zones[] = {"eu/1", "eu/2", "us/1", "us/2"};
    struct cluster *c = cluster_make(sizeof zones / sizeof *zones, "");
    for (size_t i = 0; i < c->count; i++) {
        char own[NODE_DIRECTIVES];
        (void)snprintf(own, sizeof own, SETTINGS "regions yes\nreplication-factor 4\nzone %s\n",
                       zones[i]);
        node_configure(&c->nodes[i], c, own);
        c->nodes[i].program = node_last_server();
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    write_in_each_region(c, &c->nodes[0]);
    for (size_t i = 0; i < c->count; i++) {
        node_install(&c->nodes[i], NULL);
        cluster_wait(c);
        write_in_each_region(c, &c->nodes[0]);
        write_in_each_region(c, &c->nodes[c->count - 1]);
        for (size_t k = 0; k < c->count; k++)
            expect_understanding(&c->nodes[k]);
    }
    cluster_free(&c);
}
END_TEST

int main(void) {
    if (node_last_server() == NULL) {
        puts("check_rolling_upgrade needs the server of the last release in $RD_LAST_SERVER");
        return 77;
    }
    Suite *suite = suite_create("rolling_upgrade");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_set_timeout(own, 600);
    tcase_add_test(own, nodes_change_their_release_one_by_one);
    tcase_add_loop_test(own, a_node_of_the_other_release_joins, 0, 2);
    tcase_add_loop_test(own, nodes_change_their_release_during_a_rebuild, 0, 2);
    tcase_add_test(own, keys_of_the_last_release_expire_as_before);
    tcase_add_test(own, regions_change_their_release_one_by_one);
    return run_tests(suite);
}
