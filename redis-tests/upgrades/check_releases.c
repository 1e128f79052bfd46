/* Upgrades from an older release (lib/old_release.h): with a stop, by mistake without
 * one, and from 0.9.0 by way of the release in $RD_LAST_SERVER. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/load.h"
#include "redis-tests/lib/old_release.h"
#include "redis-tests/lib/run.h"

#define NODES 3
#define WRITES 100
#define DIRECTIVES "cluster-secret hush\npartitions 16\n"
#define ALONE "replication-factor 1\nread-quorum 1\nwrite-quorum 1\nrequest-timeout 20000\n"

#define TOO_OLD "your release is too old: upgrade all nodes to release 0.10.0 first"

enum {
    FIRST_RELEASE = 1,
    FIRST_WITH_STRICT = 4,
    FIRST_WITH_DOCUMENTS = 5,
    LAST_WITHOUT_ORIGINS = 6,
    WITH_PLAIN_PASSWORDS = 9,
    OLDEST_PEER = 10
};

static struct cluster *start_old(void) {
    return cluster_start_as(node_old_server(), NODES, DIRECTIVES);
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

static void fill_with_hints(struct cluster *c) {
    old_release_start(c);
    write_each_kind(&c->nodes[0], 0);
    node_stop(&c->nodes[2]);
    cluster_wait(c);
    write_each_kind(&c->nodes[1], 1);
}

/* One node misses writes, so the others are stopped with hints. */
START_TEST(all_nodes_are_upgraded_at_once) {
    struct cluster *c = old_release_cluster("hints", NODES, DIRECTIVES, fill_with_hints);
    cluster_upgrade(c);
    write_each_kind(&c->nodes[2], 2);
    for (int i = 0; i < NODES; i++) {
        ck_assert_int_ge(node_info(&c->nodes[i], "cluster_level"), 7);
        expect_each_kind(&c->nodes[i], 3);
    }
    expect_understanding(c);
    cluster_free(&c);
}
END_TEST

static void fill_with_one_key(struct cluster *c) {
    old_release_start(c);
    ask_node(&c->nodes[0], "+OK", "SET key v");
}

/* A new cluster would have 3 of 5. Programs that rely on W=2 would then fail with a node down. */
START_TEST(an_upgraded_cluster_keeps_its_quorums) {
    struct cluster *c = old_release_cluster(
        "quorums", NODES, "partitions 16\nreplication-factor 5\n", fill_with_one_key);
    cluster_upgrade(c);
    for (int i = 0; i < NODES; i++) {
        ask_node(&c->nodes[i], "\"v\"", "GET key");
        ck_assert_int_eq(node_info(&c->nodes[i], "read_quorum"), 2);
        ck_assert_int_eq(node_info(&c->nodes[i], "write_quorum"), 2);
    }
    cluster_free(&c);
}
END_TEST

/* The others go on without it, and nothing is lost when they follow. */
START_TEST(a_node_that_is_upgraded_alone_is_refused) {
    struct cluster *c = start_old();
    struct node *early = &c->nodes[2];
    write_each_kind(&c->nodes[0], 0);
    node_install(early, NULL);
    if (old_release() <= LAST_WITHOUT_ORIGINS) {
        WAIT_FOR(node_log_lines(early, "Members last ran a release before 0.7.0") == 1);
    }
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

static void fill_with_odd_names(struct cluster *c) {
    old_release_start(c);
    struct client client;
    client_open(&client, c->nodes[0].port);
    expect(&client, "+OK", "SET " LIKE_A_DATABASE " before", "idle");
    node_stop(&c->nodes[2]); /* the others keep a hint */
    expect_soon(&client, "+OK", "SET " LIKE_A_DATABASE " away", "busy");
    client_close(&client);
}

START_TEST(names_like_those_of_a_database_survive) {
    struct cluster *c = old_release_cluster("names", NODES, DIRECTIVES, fill_with_odd_names);
    struct client client;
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

/* ---- passwords ------------------------------------------------------------------------------- */

#define PASSWORD "a-password-in-plain-text"
#define OLD_USERS ALONE "user ann on >old +@all\nuser bob on >old +@all\n"

static void log_in(struct client *client, const struct node *node, const char *login) {
    WAIT_FOR(client_try_open(client, node->port));
    expect_soon(client, "+OK", "AUTH %s", login);
}

static void fill_with_passwords(struct cluster *c) {
    struct client client;
    const int standalone_port = proc_port();
    char directives[NODE_DIRECTIVES];
    (void)snprintf(directives, sizeof directives, "standalone-port %d\n" OLD_USERS,
                   standalone_port);
    node_configure(&c->nodes[0], c, directives);
    old_release_start(c);
    client_open(&client, standalone_port);
    expect_soon(&client, "+OK", "SET founded yes");
    expect_soon(&client, "+OK", "ACL SETUSER ann resetpass >new");
    expect(&client, "+OK", "CONFIG SET requirepass " PASSWORD);
    WAIT_FOR(proc_run(NULL, "grep -rqaF " PASSWORD " '%s/data'", c->nodes[0].dir) == 0);
    client_close(&client);
}

/* The lines of both users are edited together with the upgrade, but only one's password. */
START_TEST(plain_passwords_are_taken_over) {
    struct cluster *c = old_release_cluster("passwords", 1, OLD_USERS, fill_with_passwords);
    struct node *node = &c->nodes[0];
    struct client client;
    char backup[PROC_PATH];
    node_configure(node, c, ALONE "user ann on >old +@all -flushall\nuser bob on >new +@all\n");
    node_launch(node);
    log_in(&client, node, "bob new");
    expect(&client, "*\"" PASSWORD "\"]", "CONFIG GET requirepass");
    expect_soon(&client, "*no permissions*", "ACL DRYRUN ann FLUSHALL");
    expect(&client, "-WRONGPASS *", "AUTH ann old");
    expect(&client, "+OK", "AUTH ann new");
    client_close(&client);

    proc_temp_dir(backup);
    ck_assert_int_eq(proc_run(NULL, "REDISCLI_AUTH=" PASSWORD " %s backup %s --from 127.0.0.1:%d",
                              proc_built("src/redynamo-tools"), backup, node->port),
                     0);
    ck_assert_int_ne(proc_run(NULL, "grep -rqaF " PASSWORD " '%s'", backup), 0);
    cluster_free(&c);
}
END_TEST

/* ---- strict databases ------------------------------------------------------------------------ */

static void ask_strictly(const struct node *node, const char *reply, const char *command) {
    struct client client;
    client_open(&client, node->port);
    expect(&client, "+OK", "SELECT 1");
    expect_soon(&client, ":2", "SCARD set");
    expect(&client, reply, "%s", command);
    client_close(&client);
}

static void await_votes(const struct cluster *c) {
    for (size_t i = 0; i < c->count; i++) {
        WAIT_FOR(node_info(&c->nodes[i], "strict_without_vote_count") == 0);
    }
}

static void fill_strict_database(struct cluster *c) {
    old_release_start(c);
    struct client client;
    client_open(&client, c->nodes[0].port);
    expect(&client, "+OK", "SELECT 1");
    expect_soon(&client, ":*", "SADD set a b");
    expect(&client, ":1", "INCR id");
    client_close(&client);
    await_votes(c);
    for (int i = 0; i < NODES; i++) {
        node_kill(&c->nodes[i]);
    }
}

/* Release 0.4.0 has stored no roster, and the first one needs all home replicas. So two nodes must
 * serve without one. Then a rebuilt node gets its vote, which takes a roster. */
START_TEST(a_strict_database_keeps_its_votes) {
    struct cluster *c = old_release_cluster("strict", NODES, "partitions 16\nstrict-databases 1\n",
                                            fill_strict_database);
    node_launch(&c->nodes[1]);
    node_launch(&c->nodes[2]);
    cluster_wait(c);
    ask_strictly(&c->nodes[1], ":2", "INCR id");
    node_launch(&c->nodes[0]);
    cluster_wait(c);
    ask_strictly(&c->nodes[0], ":3", "INCR id");

    node_kill(&c->nodes[1]);
    ck_assert_int_eq(proc_run(NULL, "rm -rf '%s'/data/*", c->nodes[1].dir), 0);
    node_launch(&c->nodes[1]);
    WAIT_FOR(node_log_lines(&c->nodes[1], "has been rebuilt") > 0);
    await_votes(c);
    node_stop(&c->nodes[2]);
    cluster_wait(c);
    ask_strictly(&c->nodes[1], ":4", "INCR id");
    cluster_free(&c);
}
END_TEST

/* ---- documents ------------------------------------------------------------------------------- */

#define MEMBERS 200 /* of a document of several leaves */

static void fill_with_rootless_document(struct cluster *c) {
    old_release_start(c);
    struct node *one = &c->nodes[0];
    struct node *other = &c->nodes[1];
    struct client client;
    ask_node(one, "+OK", "JSON.SET document $ {}");
    client_open(&client, other->port);
    WAIT_FOR(replicas_agree(&client, "document"));
    client_close(&client);
    node_stop(other);
    ask_node(one, ":1", "DEL document");
    node_stop(one);
    node_start(other);
    client_open(&client, other->port);
    for (int i = 0; i < MEMBERS; i++) {
        expect_soon(&client, "+OK", "JSON.SET document $.member%d %d", i, i);
    }
    client_close(&client);
    node_start(one);
    cluster_wait(c);
    WAIT_FOR(node_info(one, "hints_pending") + node_info(other, "hints_pending") == 0);
    ask_node(other, ":1", "EXISTS document");
}

/* In release 0.5.0 writes inside a document outlast a concurrent DEL. */
START_TEST(a_document_without_a_root_is_absent) {
    struct cluster *c =
        old_release_cluster("rootless", 2, "partitions 16\nread-quorum 1\nwrite-quorum 1\n",
                            fill_with_rootless_document);
    struct client client;
    cluster_upgrade(c);
    for (size_t i = 0; i < c->count; i++) {
        ask_node(&c->nodes[i], ":0", "EXISTS document");
        ask_node(&c->nodes[i], ":0", "EXISTS document document");
        ask_node(&c->nodes[i], "+none", "TYPE document");
        ask_node(&c->nodes[i], ":-2", "TTL document");
    }
    client_open(&client, c->nodes[0].port);
    expect_soon(&client, "[]", "KEYS document");
    expect_soon(&client, ":0", "DBSIZE");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* ---- expiries -------------------------------------------------------------------------------- */

#define DEADLINE "4102444800"

/* In a recording, the TTLs of these SETs have long passed. */
static void fill_with_expiries(struct cluster *c) {
    static const struct exchange table[] = {
        {"SET text a EX 9000", "+OK"}, {"EXPIREAT text " DEADLINE, ":1"},
        {"APPEND text b", ":2"},       {"SET kept v EX 9000", "+OK"},
        {"PERSIST kept", ":1"},        {"SET count 1 EX 9000", "+OK"},
        {"INCR count", ":2"},          {"EXPIREAT count " DEADLINE, ":1"},
        {"SET gone v", "+OK"},         {"PEXPIRE gone 1", ":1"},
    };
    struct client client;
    old_release_start(c);
    client_open(&client, c->nodes[0].port);
    PLAY(&client, table);
    expect_soon(&client, "nil", "GET gone");
    client_close(&client);
    ck_assert_int_eq(node_info(&c->nodes[0], "cluster_level"), 6);
}

/* No later release writes an expiry that has a span and no origin. */
START_TEST(expiries_without_an_origin_hold) {
    static const struct exchange table[] = {
        {"GET text", "\"ab\""},  {"EXPIRETIME text", ":" DEADLINE},
        {"APPEND text c", ":3"}, {"EXPIRETIME text", ":" DEADLINE},
        {"SET text new", "+OK"}, {"TTL text", ":-1"},
        {"GET kept", "\"v\""},   {"TTL kept", ":-1"},
        {"INCR count", ":3"},    {"EXPIRETIME count", ":" DEADLINE},
        {"PERSIST count", ":1"}, {"GET count", "\"3\""},
        {"APPEND gone x", ":1"}, {"TTL gone", ":-1"},
    };
    struct cluster *c = old_release_cluster("expiries", NODES, DIRECTIVES, fill_with_expiries);
    struct client client;
    cluster_upgrade(c);
    client_open(&client, c->nodes[1].port);
    PLAY(&client, table);
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* ---- by way of the last release -------------------------------------------------------------- */

START_TEST(two_rounds_need_no_stop) {
    struct cluster *c = start_old();
    struct load load;
    load_start(&load, c, 1);
    for (int step = 0; step < 2 * NODES; step++) {
        load_wait(&load, c, WRITES);
        node_install(&c->nodes[step % NODES], step < NODES ? node_last_server() : NULL);
        cluster_wait(c);
        write_each_kind(&c->nodes[step / 2], step);
    }
    load_stop(&load);
    expect_understanding(c);
    for (int i = 0; i < NODES; i++) {
        load_verify(&load, &c->nodes[i]);
        expect_each_kind(&c->nodes[i], 2 * NODES);
    }
    load_free(&load);
    cluster_free(&c);
}
END_TEST

/* The new node and the old one refuse each other. The one with the last release meets both. */
START_TEST(the_second_round_begins_too_early) {
    struct cluster *c = start_old();
    write_each_kind(&c->nodes[0], 0);
    node_install(&c->nodes[0], node_last_server());
    cluster_wait(c);
    node_install(&c->nodes[1], NULL);
    WAIT_FOR(node_info(&c->nodes[0], "members_up") == NODES);
    WAIT_FOR(node_log_lines(&c->nodes[2], "your release is too old") > 0);
    write_each_kind(&c->nodes[0], 1);
    node_install(&c->nodes[2], node_last_server());
    cluster_wait(c);
    for (int i = 0; i < NODES; i++) {
        expect_each_kind(&c->nodes[i], 2);
    }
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

/* A node merges its journals before it ends, which on a busy machine takes longer than node_stop
 * waits. */
static void restart_as(struct cluster *c, const char *program) {
    siginfo_t ended;
    ck_assert_int_eq(kill(c->nodes[0].pid, SIGTERM), 0);
    ck_assert_int_eq(waitid(P_PID, (id_t)c->nodes[0].pid, &ended, WEXITED | WNOWAIT), 0);
    node_install(&c->nodes[0], program);
    cluster_wait(c);
}

/* The old release has left a large table, in sorted runs if it has them. */
START_TEST(a_large_table_is_taken_over) {
    struct cluster *c = cluster_start_as(node_old_server(), 1, ALONE);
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
    node_kill(&c->nodes[0]);
    cluster_free(&c);
}
END_TEST

int main(void) {
    const int release = old_release();
    const bool has_server = node_old_server() != NULL;
    Suite *suite = suite_create("releases");
    TCase *data = run_old_data_group(suite);
    tcase_set_timeout(data, 600);
    tcase_add_test(data, all_nodes_are_upgraded_at_once);
    if (has_server) { /* a recording would take 10 MB */
        tcase_add_test(data, a_large_table_is_taken_over);
    }
    if (release == FIRST_WITH_DOCUMENTS) {
        tcase_add_test(data, a_document_without_a_root_is_absent);
        tcase_add_test(data, an_upgraded_cluster_keeps_its_quorums);
    }
    if (release == LAST_WITHOUT_ORIGINS) {
        tcase_add_test(data, expiries_without_an_origin_hold);
    }
    if (release == WITH_PLAIN_PASSWORDS) {
        tcase_add_test(data, plain_passwords_are_taken_over);
    }
    if (release == FIRST_RELEASE) {
        tcase_add_test(data, names_like_those_of_a_database_survive);
    }
    if (has_server && release < OLDEST_PEER) {
        tcase_add_test(data, a_node_that_is_upgraded_alone_is_refused);
    }
    if (release >= FIRST_WITH_STRICT) {
        tcase_add_test(data, a_strict_database_keeps_its_votes);
    }
    if (has_server && release == OLDEST_PEER - 1 && node_last_server() != NULL) {
        tcase_add_test(data, two_rounds_need_no_stop);
        tcase_add_test(data, the_second_round_begins_too_early);
    }
    return run_tests(suite);
}
