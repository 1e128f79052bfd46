/* Upgrades from the release in $RD_OLD_SERVER, which `scripts/test --long` builds from the
 * repository's history (scripts/release): with a stop, through the bridge in $RD_BRIDGE_SERVER, and
 * by mistake. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/load.h"
#include "redis-tests/lib/run.h"

#define NODES 3
#define WRITES 200
#define ALONE "replication-factor 1\nread-quorum 1\nwrite-quorum 1\nrequest-timeout 20000\n"

#define TOO_OLD "your release is too old: upgrade all nodes to release 0.3.0 first"

static struct cluster *start_old(void) {
    struct cluster *c = cluster_make(NODES, "cluster-secret hush\n");
    for (int i = 0; i < NODES; i++) {
        c->nodes[i].program = node_old_server();
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    return c;
}

static void install(struct node *node, const char *program) {
    node_stop(node);
    node->program = program;
    node_start(node);
}

static void ask_node(const struct node *node, const char *reply, const char *command) {
    struct client client;
    client_open(&client, node->port);
    expect(&client, reply, "%s", command);
    client_close(&client);
}

/* Nobody has turned anybody away, or said what the other could not read. */
static void expect_understanding(const struct cluster *c) {
    static const char *const counters[] = {"links_refused", "links_dropped", "frames_refused"};
    for (size_t i = 0; i < c->count; i++) {
        for (size_t k = 0; k < sizeof counters / sizeof *counters; k++) {
            ck_assert_msg(node_info(&c->nodes[i], counters[k]) == 0, "node %zu: %s is %lld", i + 1,
                          counters[k], node_info(&c->nodes[i], counters[k]));
        }
    }
}

/* One of each kind of write. */
static void write_each_kind(const struct node *node, int step) {
    struct client client;
    client_open(&client, node->port);
    expect(&client, "*", "INCR count");
    expect(&client, "+OK", "SET token%d secret EXAT 4102444800", step);
    expect(&client, "*", "DYNSET cart%d apples", step);
    expect(&client, "*", "DYNSET cart%d pears", step);
    expect(&client, "+OK", "MULTI");
    expect(&client, "+QUEUED", "SET {pair%d}a one", step);
    expect(&client, "+QUEUED", "APPEND {pair%d}b two", step);
    expect(&client, "[+OK, :3]", "EXEC");
    expect(&client, "+OK", "SET gone%d soon", step);
    expect(&client, ":1", "DEL gone%d", step);
    client_close(&client);
}

/* All replicas of the key have the same, as far as they can tell. */
static bool replicas_agree(struct client *client, const char *key) {
    static const char name[] = "\"digest\", ";
    const char *first = strstr(ask(client, "DYNREPLICAS %s", key), name), *next = first;
    ck_assert_ptr_nonnull(first);
    size_t len = sizeof name - 1 + strcspn(first + sizeof name - 1, ",]");
    while (next != NULL && strncmp(first, next, len) == 0) {
        next = strstr(next + 1, name);
    }
    return next == NULL;
}

static void expect_each_kind(const struct node *node, int steps) {
    static const char *const keys[] = {"token%d", "cart%d", "{pair%d}a", "{pair%d}b"};
    struct client client;
    client_open(&client, node->port);
    expect(&client, "\"*\"", "GET count");
    ck_assert_int_eq(strtol(ask(&client, "GET count") + 1, NULL, 10), steps);
    for (int step = 0; step < steps; step++) {
        expect(&client, "\"secret\"", "GET token%d", step);
        expect(&client, ":4102444800", "EXPIRETIME token%d", step);
        const char *cart = ask(&client, "DYNGET cart%d", step);
        ck_assert_msg(strstr(cart, "apples") != NULL && strstr(cart, "pears") != NULL, "%s", cart);
        expect(&client, "\"one\"", "GET {pair%d}a", step);
        expect(&client, "\"two\"", "GET {pair%d}b", step);
        expect(&client, "nil", "GET gone%d", step);
        for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
            char key[32], number[12];
            const char *at = strchr(keys[i], '%');
            snprintf(number, sizeof number, "%d", step);
            snprintf(key, sizeof key, "%.*s%s%s", (int)(at - keys[i]), keys[i], number, at + 2);
            WAIT_FOR(replicas_agree(&client, key));
        }
    }
    client_close(&client);
}

/* One node misses writes, so the others are stopped with hints. */
START_TEST(all_nodes_are_upgraded_at_once) {
    struct cluster *c = start_old();
    write_each_kind(&c->nodes[0], 0);
    node_stop(&c->nodes[2]);
    cluster_wait(c);
    write_each_kind(&c->nodes[1], 1);
    cluster_upgrade(c);
    write_each_kind(&c->nodes[2], 2);
    for (int i = 0; i < NODES; i++) {
        ck_assert_int_eq(node_info(&c->nodes[i], "cluster_level"), 3);
        expect_each_kind(&c->nodes[i], 3);
    }
    ask_node(&c->nodes[0], "+OK", "DYNCLUSTER UPGRADED");
    expect_understanding(c);
    cluster_free(&c);
}
END_TEST

/* The others go on without it, and nothing is lost when they follow. */
START_TEST(a_node_that_is_upgraded_alone_is_refused) {
    struct cluster *c = start_old();
    struct node *early = &c->nodes[2];
    write_each_kind(&c->nodes[0], 0);
    install(early, NULL);
    WAIT_FOR(node_log_lines(early, "The data directory is from an older release") == 1);
    for (int i = 0; i < NODES; i++) {
        WAIT_FOR(node_log_lines(&c->nodes[i], TOO_OLD) > 0);
    }
    ask_node(early, "-NOQUORUM *", "INCR count");
    write_each_kind(&c->nodes[1], 1);
    cluster_upgrade(c);
    for (int i = 0; i < NODES; i++) {
        expect_each_kind(&c->nodes[i], 2);
    }
    cluster_free(&c);
}
END_TEST

/* Names in database 0, with the bytes under which database 1 stores its keys. */
#define LIKE_A_DATABASE "\"{\\x00\\xffredynamo\\xff\\x00\\x80\\x81}%s\""

static void expect_odd_names(const struct node *node, const char *written) {
    struct client client;
    client_open(&client, node->port);
    expect(&client, "\"before\"", "GET " LIKE_A_DATABASE, "idle");
    expect(&client, written, "GET " LIKE_A_DATABASE, "busy");
    expect(&client, "[*idle*]", "KEYS *");
    client_close(&client);
}

START_TEST(names_like_those_of_a_database_survive) {
    struct cluster *c = start_old();
    struct client client;
    client_open(&client, c->nodes[0].port);
    expect(&client, "+OK", "SET " LIKE_A_DATABASE " before", "idle");
    node_stop(&c->nodes[2]); /* the others keep a hint */
    expect_soon(&client, "+OK", "SET " LIKE_A_DATABASE " away", "busy");
    client_close(&client);
    cluster_upgrade(c);
    for (int i = 0; i < NODES; i++) {
        expect_odd_names(&c->nodes[i], "\"away\"");
    }
    client_open(&client, c->nodes[0].port);
    expect_soon(&client, ":2", "DBSIZE");
    expect(&client, "+OK", "SELECT 1");
    expect(&client, "[]", "KEYS *");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* ---- beside the bridge ----------------------------------------------------------------------- */

#define SLOTS 6 /* so that each node is the first home replica of some */

/* The element comes through another node while the client waits. */
static void pop_waiting(const struct node *node, struct client *pusher, int slot) {
    struct client popper;
    redisReply *reply = NULL;
    int is_sent = 0;
    client_open(&popper, node->port);
    redisAppendCommand(popper.redis, "BRPOP {%d}jobs 20", slot);
    while (is_sent == 0) {
        ck_assert_int_eq(redisBufferWrite(popper.redis, &is_sent), REDIS_OK);
    }
    WAIT_FOR(node_info(node, "blocked_clients") == 1);
    expect(pusher, ":1", "LPUSH {%d}jobs job", slot);
    ck_assert_int_eq(redisGetReply(popper.redis, (void **)&reply), REDIS_OK);
    ck_assert(reply->elements == 2 && strcmp(reply->element[1]->str, "job") == 0);
    freeReplyObject(reply);
    expect(pusher, ":0", "LLEN {%d}jobs", slot);
    client_close(&popper);
}

/* Each reply shows that all `done` earlier rounds have taken effect once. */
static void compute_in_slot(struct client *client, struct client *other, int slot, int done) {
    char next[16], both[40];
    snprintf(next, sizeof next, ":%d", done + 1);
    snprintf(both, sizeof both, "[%s, %s]", next, next);
    expect(client, next, "INCR {%d}count", slot);
    expect(client, ":1", "HSET {%d}hash field%d value", slot, done);
    expect(other, next, "HLEN {%d}hash", slot);
    expect(client, "+OK", "MULTI");
    expect(client, "+QUEUED", "RPUSH {%d}list element", slot);
    expect(client, "+QUEUED", "APPEND {%d}text x", slot);
    expect(client, both, "EXEC");
    expect(client, next, "EVAL \"return redis.call('HINCRBY', KEYS[1], 'n', 1)\" 1 {%d}a", slot);
    expect(client, next,
           "EVAL \"return redis.call('APPEND', KEYS[1] .. 'undeclared', 'x')\" 1 {%d}a", slot);
    expect(other, "+OK", "SET {%d}gone soon", slot);
    expect(client, ":1", "DEL {%d}gone", slot);
    expect(other, ":0", "EXISTS {%d}gone", slot);
}

/* One round through each node, in a spread and in a whole database. */
static void compute_everywhere(const struct cluster *c, int *done) {
    for (int i = 0; i < NODES; i++, ++*done) {
        struct client client, other;
        client_open(&client, c->nodes[i].port);
        client_open(&other, c->nodes[(i + 1) % NODES].port);
        for (int slot = 0; slot < SLOTS; slot++) {
            compute_in_slot(&client, &other, slot, *done);
            pop_waiting(&c->nodes[i], &other, slot);
        }
        expect(&client, "+OK", "SELECT 1");
        expect(&other, "+OK", "SELECT 1");
        compute_in_slot(&client, &other, 0, *done);
        client_close(&client);
        client_close(&other);
    }
    expect_understanding(c);
}

/* Commands work after each restart. _i: 1 if DYNCLUSTER UPGRADED is forgotten; then the first node
 * of this release raises the level. */
START_TEST(nodes_change_their_release_one_by_one) {
    struct cluster *c = start_old();
    struct load load;
    int done = 0;
    compute_everywhere(c, &done);
    load_start(&load, c, 1);
    for (int step = 0; step < 2 * NODES; step++) {
        if (step == NODES && _i == 0) {
            ask_node(&c->nodes[0], "+OK", "DYNCLUSTER UPGRADED");
        }
        load_wait(&load, c, WRITES);
        install(&c->nodes[step % NODES], step < NODES ? getenv("RD_BRIDGE_SERVER") : NULL);
        cluster_wait(c);
        write_each_kind(&c->nodes[step / 2 % NODES], step);
        compute_everywhere(c, &done);
    }
    load_stop(&load);
    for (int i = 0; i < NODES; i++) {
        ck_assert_int_eq(node_info(&c->nodes[i], "cluster_level"), 3);
        load_verify(&load, &c->nodes[i]);
        expect_each_kind(&c->nodes[i], 2 * NODES);
    }
    load_free(&load);
    cluster_free(&c);
}
END_TEST

/* The bridge follows the new node to its level, and the last old node is left out. */
START_TEST(a_node_skips_the_bridge) {
    struct cluster *c = start_old();
    write_each_kind(&c->nodes[0], 0);
    install(&c->nodes[0], getenv("RD_BRIDGE_SERVER"));
    cluster_wait(c);
    install(&c->nodes[1], NULL);
    WAIT_FOR(node_info(&c->nodes[0], "cluster_level") == 3);
    WAIT_FOR(node_log_lines(&c->nodes[2], "your release is too old") > 0);
    write_each_kind(&c->nodes[0], 1);
    install(&c->nodes[2], NULL);
    cluster_wait(c);
    for (int i = 0; i < NODES; i++) {
        expect_each_kind(&c->nodes[i], 2);
    }
    cluster_free(&c);
}
END_TEST

START_TEST(a_strict_database_needs_this_release_on_all_nodes) {
    struct cluster *c = cluster_make(NODES, "");
    c->nodes[0].program = getenv("RD_BRIDGE_SERVER");
    for (int i = 0; i < NODES; i++) {
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    ask_node(&c->nodes[1], "+OK", "SET before 1");
    ask_node(&c->nodes[1], "-OLDNODES *0.4.0*", "DYNCLUSTER STRICT 3");
    for (int i = 0; i < NODES; i++) {
        struct client client;
        client_open(&client, c->nodes[i].port);
        expect(&client, "+OK", "SELECT 3");
        expect(&client, ":1", "INCR after");
        expect(&client, ":1", "DEL after");
        client_close(&client);
    }
    expect_understanding(c);
    install(&c->nodes[0], NULL);
    cluster_wait(c);
    WAIT_FOR(node_info(&c->nodes[1], "cluster_level_possible") >= 4);
    ask_node(&c->nodes[1], "+OK", "DYNCLUSTER STRICT 3");
    cluster_free(&c);
}
END_TEST

/* The keys have different owners, so both releases are among them. */
static void expect_new_commands_refused(const struct node *node) {
    static const char *const commands[] = {"SET %s v IFNE v",
                                           "DELEX %s",
                                           "INCREX %s",
                                           "MSETEX 1 %s v",
                                           "XCFGSET %s",
                                           "XADD %s IDMP p a * f v",
                                           "HSETEX %s NX FIELDS 1 f v",
                                           "XREADGROUP GROUP g c BLOCK 0 CLAIM 0 STREAMS %s >"};
    struct client client;
    client_open(&client, node->port);
    expect(&client, "*redis_version:7.4.0*", "INFO server");
    for (int i = 0; i < 12; i++) {
        char key[16];
        snprintf(key, sizeof key, "new%d", i);
        for (size_t k = 0; k < sizeof commands / sizeof commands[0]; k++) {
            const char *at = strstr(commands[k], "%s");
            expect(&client, "-OLDNODES *0.5.0*", "%.*s%s%s", (int)(at - commands[k]), commands[k],
                   key, at + 2);
        }
        expect(&client, "-OLDNODES *", "ZUNIONSTORE %s 1 %s AGGREGATE COUNT", key, key);
        expect(&client, "+OK", "MULTI");
        expect(&client, "+QUEUED", "SET %s v", key);
        expect(&client, "+QUEUED", "DELEX %s IFEQ other", key);
        expect(&client, "-OLDNODES *", "EXEC");
        expect(&client, "-*",
               "EVAL \"return redis.call('XADD', KEYS[1], 'IDMPAUTO', 'p', '*', 'f', 'v')\" 1 %s",
               key);
        expect(&client, ":0", "EXISTS %s", key);
    }
    client_close(&client);
}

START_TEST(new_commands_need_this_release_on_all_nodes) {
    struct cluster *c = cluster_make(NODES, "");
    c->nodes[0].program = getenv("RD_BRIDGE_SERVER");
    for (int i = 0; i < NODES; i++) {
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    ask_node(&c->nodes[1], ":1", "INCR before");
    expect_new_commands_refused(&c->nodes[1]);
    expect_understanding(c);
    install(&c->nodes[0], NULL);
    cluster_wait(c);
    WAIT_FOR(node_info(&c->nodes[1], "cluster_level_possible") >= 5);
    ask_node(&c->nodes[1], "*redis_version:8.4.0*", "INFO server");
    ask_node(&c->nodes[1], ":1", "DELEX before IFEQ 1");
    WAIT_FOR(node_info(&c->nodes[0], "cluster_level") == 5);
    cluster_free(&c);
}
END_TEST

/* ---- large tables ---------------------------------------------------------------------------- */

enum {
    LARGE_KEYS = 80000,
    LARGE_BATCH = 1000,
    LARGE_VALUE = 1800
}; /* more than a memtable holds */

/* Writes the keys of a large table in `round`, or demands that they are of that round. */
static void visit_large(const struct node *node, bool writes, int round) {
    struct client client;
    char value[LARGE_VALUE + 1];
    client_open(&client, node->port);
    for (int first = 0; first < LARGE_KEYS; first += LARGE_BATCH) {
        bool is_right = true;
        snprintf(value, sizeof value, "%0*d", LARGE_VALUE, first + round);
        for (int key = first; key < first + LARGE_BATCH; key++) {
            redisAppendCommand(client.redis, writes ? "SET large%d %s" : "GET large%d", key, value);
        }
        for (int i = 0; i < LARGE_BATCH && is_right; i++) {
            redisReply *reply = NULL;
            is_right = redisGetReply(client.redis, (void **)&reply) == REDIS_OK &&
                       reply->str != NULL && strcmp(reply->str, writes ? "OK" : value) == 0;
            freeReplyObject(reply);
        }
        ck_assert_msg(is_right, "round %d, keys from %d on", round, first);
    }
    client_close(&client);
}

static void restart_as(struct cluster *c, const char *program) {
    install(&c->nodes[0], program);
    cluster_wait(c);
}

/* The old release has left a large table, in sorted runs if it has them. */
START_TEST(a_large_table_is_taken_over) {
    struct cluster *c = cluster_make(1, ALONE);
    c->nodes[0].program = node_old_server();
    node_start(&c->nodes[0]);
    cluster_wait(c);
    visit_large(&c->nodes[0], true, 1);
    restart_as(c, node_old_server());
    visit_large(&c->nodes[0], true, 2);
    restart_as(c, NULL);
    visit_large(&c->nodes[0], false, 2);
    visit_large(&c->nodes[0], true, 3);
    node_kill(&c->nodes[0]);
    node_start(&c->nodes[0]);
    cluster_wait(c);
    visit_large(&c->nodes[0], false, 3);
    cluster_free(&c);
}
END_TEST

int main(void) {
    if (node_old_server() == NULL || access(node_old_server(), X_OK) != 0) {
        puts("check_releases needs the server of an older release in $RD_OLD_SERVER: scripts/test "
             "--long builds it");
        return 77;
    }
    Suite *suite = suite_create("releases");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, all_nodes_are_upgraded_at_once);
    tcase_add_test(own, a_node_that_is_upgraded_alone_is_refused);
    if (node_old_server_is_first()) {
        tcase_add_test(own, names_like_those_of_a_database_survive);
    } else if (getenv("RD_BRIDGE_SERVER") != NULL) {
        tcase_add_loop_test(own, nodes_change_their_release_one_by_one, 0, 2);
        tcase_add_test(own, a_node_skips_the_bridge);
        tcase_add_test(own, a_strict_database_needs_this_release_on_all_nodes);
        tcase_add_test(own, new_commands_need_this_release_on_all_nodes);
    }
    TCase *data = run_group(suite, NULL, NULL);
    tcase_set_tags(data, "data"); /* for commits of which only the format is promised */
    tcase_add_test(data, a_large_table_is_taken_over);
    return run_tests(suite);
}
