/* Every node as a Sentinel: its replies, +switch-master, and client libraries in their Sentinel
 * modes while the named node is killed. A library that is not installed is passed over. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"
#include "tests/lib/certificates.h"

#define NODES 3
#define SKIPPED 77
#define NO_PROGRAM 127
#define TEXT_BYTES 256

static char certificates[PROC_PATH];
static struct cluster *cluster;
static int tls_ports[NODES];

static void make_certificates(void) {
    proc_temp_dir(certificates);
    certificates_make(certificates);
}

static void ask_once(size_t node, const char *command, const char *pattern) {
    struct client client;
    client_open(&client, cluster->nodes[node].port);
    expect_soon(&client, pattern, "%s", command);
    client_close(&client);
}

/* A founded cluster whose nodes also have a port for TLS. */
static void start(const char *directives) {
    char text[NODE_DIRECTIVES];
    cluster = cluster_make(NODES, "");
    for (size_t i = 0; i < NODES; i++) {
        tls_ports[i] = proc_port();
        snprintf(text, sizeof text,
                 "tls-port %d\ntls-cert-file %.200s/node.crt\ntls-key-file %.200s/node.key\n"
                 "tls-ca-cert-file %.200s/ca.crt\n%s",
                 tls_ports[i], certificates, certificates, certificates, directives);
        node_configure(&cluster->nodes[i], cluster, text);
        node_launch(&cluster->nodes[i]);
    }
    cluster_wait(cluster);
    ask_once(0, "SET founded 1", "+OK");
}

/* The node at that position of the preference list of a database's keys. */
static size_t home_replica(int database, size_t position) {
    static const char host[] = "127.0.0.1:";
    struct client client;
    client_open(&client, cluster->nodes[0].port);
    expect(&client, "+OK", "SELECT %d", database);
    const char *at = ask(&client, "DYNPREFLIST key");
    for (size_t i = 0; i <= position; i++) {
        at = strstr(at, host);
        ck_assert_ptr_nonnull(at);
        at += strlen(host);
    }
    const long port = strtol(at, NULL, 10);
    client_close(&client);
    size_t node = 0;
    while (node < NODES && cluster->nodes[node].port != port) {
        node++;
    }
    ck_assert_uint_lt(node, NODES);
    return node;
}

static void expect_master(size_t asked, size_t master) {
    char address[TEXT_BYTES];
    snprintf(address, sizeof address, "[\"127.0.0.1\", \"%d\"]", cluster->nodes[master].port);
    ask_once(asked, "SENTINEL GET-MASTER-ADDR-BY-NAME any", address);
}

/* ---- replies ---- */

START_TEST(all_nodes_name_the_owner_of_the_whole_database) {
    start(_i == 0 ? "partitioner database\n" : "");
    for (size_t i = 0; i < NODES; i++) {
        expect_master(i, home_replica(_i, 0));
    }
    cluster_free(&cluster);
}
END_TEST

START_TEST(replies_of_one_node) {
    static const struct exchange table[] = {
        {"SENTINEL MASTERS", "-NOAUTH *"},
        {"AUTH app secret", "+OK"},
        {"SENTINEL GET-MASTER-ADDR-BY-NAME ''", "[\"127.0.0.1\", \"*\"]"},
        {"SENTINEL MASTER any",
         "[\"name\", \"any\", \"ip\", \"127.0.0.1\", \"port\", \"*\", \"runid\", \"*\", \"flags\", "
         "\"master\", *\"num-other-sentinels\", \"0\", *]"},
        {"SENTINEL MASTERS", "[[\"name\", \"mymaster\", \"ip\", \"127.0.0.1\", *]]"},
        {"SENTINEL REPLICAS any", "[]"},
        {"SENTINEL SLAVES any", "[]"},
        {"SENTINEL SENTINELS any", "[]"},
        {"SENTINEL MASTER", "-ERR wrong number of arguments for 'sentinel|master' command"},
        {"SENTINEL FAILOVER any", "-ERR unknown subcommand 'FAILOVER'. Try SENTINEL HELP."},
        {"SENTINEL HELP", "*GET-MASTER-ADDR-BY-NAME*"},
    };
    struct client client;
    cluster = cluster_start(1, "");
    ask_once(0, "ACL SETUSER app on >secret +@all -@dangerous", "+OK");
    ask_once(0, "CONFIG SET requirepass other", "+OK");
    client_open(&client, cluster->nodes[0].port);
    PLAY(&client, table);
    for (int i = 0; i < 200; i++) { /* more names, and longer ones, than a node keeps */
        expect(&client, "[\"127.0.0.1\", *]", "SENTINEL GET-MASTER-ADDR-BY-NAME %0*d", i, i);
    }
    client_close(&client);
    cluster_free(&cluster);
}
END_TEST

static void subscribe(struct raw *raw, const char *command) {
    raw_command(raw, command);
    raw_expect(raw, "[\"*subscribe\", *");
}

START_TEST(only_the_server_publishes_events) {
    static const struct exchange table[] = {
        {"PUBLISH +switch-master 'mymaster 127.0.0.1 1 127.0.0.1 2'", "-ERR only the server *"},
        {"PUBLISH +sentinel x", "-ERR only the server *"},
        {"PUBLISH -sdown x", "-ERR only the server *"},
        {"EVAL 'return redis.call(\"publish\", \"+switch-master\", \"x\")' 0",
         "-ERR only the server *"},
        {"MULTI", "+OK"},
        {"PUBLISH +switch-master x", "+QUEUED"},
        {"EXEC", "[-ERR only the server *]"},
        {"PUBLISH +15550100 hello", ":1"},
    };
    struct client client;
    struct raw listener;
    cluster = cluster_start(1, "");
    raw_open(&listener, cluster->nodes[0].port);
    subscribe(&listener, "PSUBSCRIBE *");
    client_open(&client, cluster->nodes[0].port);
    PLAY(&client, table);
    raw_expect(&listener, "[\"pmessage\", \"*\", \"+15550100\", \"hello\"]");
    client_close(&client);
    raw_close(&listener);
    cluster_free(&cluster);
}
END_TEST

/* ---- when nodes fail ---- */

/* A node compares its answer with the last one every 100 ms. After this, that is `master`. */
static void let_node_see_master(size_t node, size_t master) {
    expect_master(node, master);
    proc_sleep_ms(110);
    ask_once(node, "PING", "+PONG");
}

/* Skips other messages: on a busy machine a node may be suspected for a moment. */
static void expect_switch(struct raw *raw, const char *name, int from_port, int to_port) {
    char message[TEXT_BYTES];
    snprintf(message, sizeof message, "*\"+switch-master\", \"%s 127.0.0.1 %d 127.0.0.1 %d\"]",
             name, from_port, to_port);
    WAIT_FOR(show_matches(message, raw_reply(raw)));
}

START_TEST(subscribers_hear_of_each_switch) {
    struct raw plain;
    struct raw secure;
    char text[TEXT_BYTES];
    start("partitioner database\n");
    struct node *nodes = cluster->nodes;
    const size_t first = home_replica(0, 0);
    const size_t second = home_replica(0, 1);
    const size_t third = home_replica(0, 2);
    let_node_see_master(third, first);
    raw_open(&plain, nodes[third].port);
    ck_assert(raw_open_tls(&secure, tls_ports[third], certificates, "client"));
    raw_command(&secure, "SENTINEL GET-MASTER-ADDR-BY-NAME shop");
    snprintf(text, sizeof text, "[\"127.0.0.1\", \"%d\"]", tls_ports[first]);
    raw_expect(&secure, text);
    subscribe(&plain, "SUBSCRIBE +switch-master");
    subscribe(&secure, "PSUBSCRIBE *");

    node_kill(&nodes[first]);
    expect_switch(&plain, "mymaster", nodes[first].port, nodes[second].port);
    expect_switch(&plain, "shop", nodes[first].port, nodes[second].port);
    expect_switch(&secure, "shop", tls_ports[first], tls_ports[second]);
    expect_master(third, second);
    snprintf(text, sizeof text, "*\"%d\", \"runid\", \"*\", \"flags\", \"s_down,*",
             nodes[first].port);
    ask_once(third, "SENTINEL SENTINELS shop", text);

    node_start(&nodes[first]);
    expect_switch(&plain, "shop", nodes[second].port, nodes[first].port);
    raw_close(&plain);
    raw_close(&secure);
    cluster_free(&cluster);
}
END_TEST

/* Only the second node has a Sentinel client. */
START_TEST(patterns_hear_nothing_where_sentinel_is_not_used) {
    struct raw application;
    struct raw witness;
    start("partitioner database\n");
    struct node *nodes = cluster->nodes;
    const size_t first = home_replica(0, 0);
    const size_t second = home_replica(0, 1);
    let_node_see_master(second, first);
    raw_open(&application, nodes[home_replica(0, 2)].port);
    raw_open(&witness, nodes[second].port);
    subscribe(&application, "PSUBSCRIBE *");
    subscribe(&witness, "SUBSCRIBE +switch-master");
    node_kill(&nodes[first]);
    expect_switch(&witness, "mymaster", nodes[first].port, nodes[second].port);
    ck_assert(raw_is_quiet(&application, 200));
    raw_close(&application);
    raw_close(&witness);
    cluster_free(&cluster);
}
END_TEST

START_TEST(a_node_without_quorum_names_no_master) {
    start("");
    node_kill(&cluster->nodes[1]);
    node_kill(&cluster->nodes[2]);
    ask_once(0, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", "-IDONTKNOW *");
    ask_once(0, "SENTINEL MASTER mymaster", "-IDONTKNOW *");
    ask_once(0, "SENTINEL MASTERS", "[]");
    ask_once(0, "CONFIG SET read-quorum 1 write-quorum 1", "+OK");
    expect_master(0, 0);
    cluster_free(&cluster);
}
END_TEST

/* ---- libraries ---- */

static const struct {
    const char *program, *script, *library;
} libraries[] = {
    {"/usr/bin/python3", "redis-tests/clients/sentinel.py", "redis-py"},
    {"node", "redis-tests/clients/sentinel.js", "ioredis"},
    {"node", "redis-tests/clients/sentinel.js", "redis"},
    {"php", "redis-tests/clients/sentinel.php", "predis"},
};

/* Each script connects with a password and TLS, writes, kills the node that it is connected to, and
 * must read its value from another one. The named node is the first Sentinel of its list. */
START_TEST(a_library_survives_its_node) {
    struct buf said = {0};
    char packages[PROC_PATH + 32];
    snprintf(packages, sizeof packages, "%s/build/clients/node_modules", proc_source(""));
    setenv("NODE_PATH", packages, 0);
    start("");
    const size_t first = home_replica(1, 0);
    for (size_t i = 0; i < NODES; i++) {
        expect_master(i, first);
    }
    ask_once(first, "ACL SETUSER default >secret", "+OK");
    const int status =
        proc_run(&said, "%s '%s' %s secret '%s' %d %d %d 2>&1", libraries[_i].program,
                 proc_source(libraries[_i].script), libraries[_i].library, certificates,
                 tls_ports[first], tls_ports[(first + 1) % NODES], tls_ports[(first + 2) % NODES]);
    const bool skipped = status == SKIPPED || status == NO_PROGRAM;
    ck_assert_msg(status == 0 || skipped, "%s: %d: %s", libraries[_i].library, status,
                  show_text(&said));
    printf("%s%s: %s", skipped ? "skipped: " : "", libraries[_i].library, show_text(&said));
    fflush(stdout);
    buf_free(&said);
    for (size_t i = 0; i < NODES; i++) {
        node_kill(&cluster->nodes[i]);
    }
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sentinel");
    TCase *group = run_group(suite, make_certificates, NULL);
    tcase_add_loop_test(group, all_nodes_name_the_owner_of_the_whole_database, 0, 2);
    tcase_add_test(group, replies_of_one_node);
    tcase_add_test(group, only_the_server_publishes_events);
    tcase_add_test(group, subscribers_hear_of_each_switch);
    tcase_add_test(group, patterns_hear_nothing_where_sentinel_is_not_used);
    tcase_add_test(group, a_node_without_quorum_names_no_master);
    tcase_add_loop_test(group, a_library_survives_its_node, 0,
                        sizeof libraries / sizeof libraries[0]);
    return run_tests(suite);
}
