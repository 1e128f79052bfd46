/* The other ways into the standalone database, and what a client sees who reaches the cluster
 * through one address: ids of connections, CONFIG SET and CONFIG REWRITE. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define NODES 3
#define TEXT_BYTES 256
#define DECIMAL 10

struct site {
    struct cluster *cluster;
    int ports[NODES]; /* standalone-port of each node */
    struct client at[NODES];
};

static void open_clients(struct site *site) {
    for (size_t i = 0; i < NODES; i++)
        client_open(&site->at[i], site->ports[i]);
}

static void start(struct site *site) {
    site->cluster = cluster_start_standalone(NODES, "", site->ports);
    open_clients(site);
}

static void finish(struct site *site) {
    for (size_t i = 0; i < NODES; i++)
        client_close(&site->at[i]);
    cluster_free(&site->cluster);
}

static void expect_setting(struct client *client, const char *name, const char *value) {
    char pattern[2 * TEXT_BYTES];
    (void)snprintf(pattern, sizeof pattern, "[\"%s\", \"%s\"]", name, value);
    expect(client, pattern, "CONFIG GET %s", name);
}

/* ---- ways in --------------------------------------------------------------------------------- */

static void expect_at_socket(const struct node *node, const char *words, const char *pattern) {
    struct buf said = {0};
    (void)proc_run(&said, "cd '%s' && redis-cli -s %s", node->dir, words);
    ck_assert_msg(show_matches(pattern, show_text(&said)), "%s: %s", words, show_text(&said));
    buf_free(&said);
}

START_TEST(each_unix_socket_has_its_database_0) {
    int port;
    char text[TEXT_BYTES];
    struct client client;
    struct cluster *cluster = cluster_start_standalone(
        1, "unixsocket ../sharded\nstandalone-unixsocket ../whole\n", &port);
    struct node *node = &cluster->nodes[0];
    expect_at_socket(node, "whole msetnx a 1 b 2", "1\n");
    expect_at_socket(node, "sharded exists a", "0\n");
    expect_at_socket(node, "whole info server", "*redis_mode:standalone*");
    expect_at_socket(node, "whole client info", "* addr=../whole:0 * flags=U db=0 *");
    expect_at_socket(node, "whole config get unixsocket", "unixsocket\n../whole\n");
    expect_at_socket(node, "whole config get cluster-enabled", "cluster-enabled\nno\n");
    expect_at_socket(node, "sharded config get cluster-enabled", "cluster-enabled\nyes\n");

    client_open(&client, port);
    expect(&client, "\"2\"", "GET b");
    (void)snprintf(text, sizeof text, "%d", port);
    expect_setting(&client, "port", text);
    expect_setting(&client, "cluster-enabled", "no");
    expect(&client, "+OK", "CONFIG SET port %d cluster-enabled no timeout 7", port);
    expect(&client, "-ERR *'port') - can't set immutable config", "CONFIG SET timeout 8 port 1");
    expect_setting(&client, "timeout", "7");
    expect(&client, "+OK", "CONFIG REWRITE");
    ck_assert_uint_eq(proc_count_lines(node->conf, "cluster-enabled"), 0);
    client_close(&client);

    node_stop(node);
    node_configure(node, cluster, "unixsocket ../one\nstandalone-unixsocket .././one\n");
    node_expect_refusal(node, "in use");
    cluster_free(&cluster);
}
END_TEST

START_TEST(used_memory_follows_the_limit_without_a_standalone_port) {
    struct cluster *cluster = cluster_start(1, "standalone-unixsocket ../whole\nmaxmemory 1gb\n");
    expect_at_socket(&cluster->nodes[0], "whole info memory", "*used_memory:0*");
    cluster_free(&cluster);
}
END_TEST

static bool lists_port(struct client *sentinel, const char *command, int port) {
    char text[TEXT_BYTES];
    (void)snprintf(text, sizeof text, "\"port\", \"%d\"", port);
    return strstr(ask(sentinel, "%s", command), text) != NULL;
}

static size_t count_masters(const struct site *site) {
    size_t count = 0;
    for (size_t i = 0; i < NODES; i++) {
        struct client client;
        client_open(&client, site->ports[i]);
        count += show_matches("[\"master\", *", ask(&client, "ROLE"));
        client_close(&client);
    }
    return count;
}

/* As StackExchange.Redis does it: asks a Sentinel, and checks the role of each server. */
START_TEST(sentinel_clients_are_sent_to_the_standalone_port) {
    struct site site = {.cluster = cluster_make(NODES, "")};
    int sentinels[NODES];
    char text[TEXT_BYTES];
    struct client sentinel;
    struct client ordinary;
    for (size_t i = 0; i < NODES; i++) {
        site.ports[i] = proc_port();
        sentinels[i] = proc_port();
        (void)snprintf(text, sizeof text,
                       "standalone-port %d\nstandalone-sentinel-port %d\nstandalone-wait 10\n",
                       site.ports[i], sentinels[i]);
        node_configure(&site.cluster->nodes[i], site.cluster, text);
        node_start(&site.cluster->nodes[i]);
    }
    cluster_wait(site.cluster);
    client_open(&sentinel, sentinels[0]);
    expect(&sentinel, "[\"sentinel\", *", "ROLE");
    expect(&sentinel, "-ERR unknown command*only answers as a Sentinel*", "GET k");
    expect(&sentinel, "*redis_mode:sentinel*", "INFO");
    ck_assert_int_eq(client_info(&sentinel, "tcp_port"), sentinels[0]);
    for (size_t i = 1; i < NODES; i++)
        WAIT_FOR(lists_port(&sentinel, "SENTINEL SENTINELS mymaster", sentinels[i]));
    for (size_t i = 0; i < NODES; i++) {
        WAIT_FOR(lists_port(&sentinel, "SENTINEL MASTER mymaster", site.ports[i]) !=
                 lists_port(&sentinel, "SENTINEL REPLICAS mymaster", site.ports[i]));
        client_open(&ordinary, site.cluster->nodes[i].port);
        expect(&ordinary, "[\"master\", *", "ROLE");
        client_close(&ordinary);
    }
    WAIT_FOR(count_masters(&site) == 1);

    /* A Sentinel is healthy also if its node is not ready. */
    client_open(&site.at[0], site.ports[0]);
    expect_soon(&site.at[0], "+OK", "SET k v");
    client_close(&site.at[0]);
    node_kill(&site.cluster->nodes[1]);
    node_kill(&site.cluster->nodes[2]);
    client_open(&site.at[0], site.ports[0]);
    expect_soon(&site.at[0], "-LOADING *", "PING");
    expect(&site.at[0], "-ERR CONFIG SET has missed 2 of the nodes: *", "CONFIG SET timeout 500");
    expect(&sentinel, "+PONG", "PING");
    client_close(&site.at[0]);
    client_close(&sentinel);
    cluster_free(&site.cluster);
}
END_TEST

/* ---- ids ------------------------------------------------------------------------------------- */

START_TEST(an_id_of_another_node_is_refused) {
    static const char *const commands[] = {"KILL ID", "KILL TYPE normal ID 5", "UNBLOCK"};
    struct site site;
    long long ids[NODES];
    char error[TEXT_BYTES];
    start(&site);
    for (size_t i = 0; i < NODES; i++)
        ids[i] = strtoll(ask(&site.at[i], "CLIENT ID") + 1, NULL, DECIMAL);
    for (size_t i = 0; i < NODES; i++) {
        const size_t other = (i + 1) % NODES;
        ck_assert_int_ne(ids[i], ids[other]);
        (void)snprintf(error, sizeof error,
                       "-ERR client id %lld belongs to another node, 127.0.0.1:%d. *", ids[other],
                       site.ports[other]);
        expect_soon(&site.at[i], error, "CLIENT TRACKING on REDIRECT %lld", ids[other]);
        struct client sharded;
        client_open(&sharded, site.cluster->nodes[i].port);
        for (size_t k = 0; k < sizeof commands / sizeof commands[0]; k++)
            expect(&sharded, "-ERR client id * belongs to another node*", "CLIENT %s %lld",
                   commands[k], ids[other]);
        client_close(&sharded);
        expect(&site.at[i], ":-1", "CLIENT GETREDIR");
        expect(&site.at[i], ":0", "CLIENT KILL ID 999999");
        expect(&site.at[i], "\"id=*\"", "CLIENT LIST NOT-ID %lld", ids[other]);
    }
    expect(&site.at[0], ":1", "CLIENT KILL ID %lld SKIPME no", ids[0]);
    finish(&site);
}
END_TEST

static size_t count_workers(struct client *client, const char *command) {
    size_t count = 0;
    for (const char *at = ask(client, "%s", command); (at = strstr(at, "name=worker")) != NULL;
         at++)
        count++;
    return count;
}

START_TEST(the_list_has_the_clients_of_all_nodes) {
    struct site site;
    struct client sharded;
    start(&site);
    client_open(&sharded, site.cluster->nodes[0].port);
    for (size_t i = 0; i < NODES; i++)
        expect(&site.at[i], "+OK", "CLIENT SETNAME worker%zu", i);
    const long long id = strtoll(ask(&site.at[2], "CLIENT ID") + 1, NULL, DECIMAL);
    WAIT_FOR(count_workers(&site.at[0], "CLIENT LIST") == NODES);
    WAIT_FOR(count_workers(&site.at[1], "CLIENT LIST DB 0 SKIPME yes") == NODES - 1);
    ck_assert_uint_eq(count_workers(&site.at[0], "CLIENT LIST TYPE pubsub"), 0);
    expect_soon(&site.at[0], "*name=worker2 * db=0 *", "CLIENT LIST ID %lld", id);
    ck_assert_uint_eq(count_workers(&sharded, "CLIENT LIST"), 1);
    expect(&sharded, "-ERR client id * belongs to another node*", "CLIENT LIST ID %lld", id);
    expect(&site.at[0], "+OK", "MULTI");
    expect(&site.at[0], "+QUEUED", "CLIENT LIST NAME worker0");
    expect(&site.at[0], "+QUEUED", "PING");
    expect(&site.at[0], "[*name=worker0 *, +PONG]", "EXEC");
    node_stop(&site.cluster->nodes[2]);
    WAIT_FOR(count_workers(&site.at[0], "CLIENT LIST") == NODES - 1);
    client_close(&sharded);
    finish(&site);
}
END_TEST

/* Connects to the last node, and waits until the first one lists the connection. Returns its id. */
static long long open_listed(struct site *site, struct raw *raw, char address[TEXT_BYTES]) {
    raw_open(raw, site->ports[NODES - 1]);
    raw_command(raw, "CLIENT ID");
    const long long id = strtoll(raw_reply(raw) + 1, NULL, DECIMAL);
    expect_soon(&site->at[0], "* addr=*", "CLIENT LIST ID %lld", id);
    const char *at = strstr(ask(&site->at[0], "CLIENT LIST ID %lld", id), " addr=");
    ck_assert_int_eq(sscanf(at, " addr=%64s", address), 1);
    return id;
}

START_TEST(a_listed_client_is_unblocked_and_killed) {
    struct site site;
    struct raw raw;
    char address[TEXT_BYTES];
    start(&site);
    struct client *admin = &site.at[0];
    const long long id = open_listed(&site, &raw, address);
    expect(admin, ":0", "CLIENT UNBLOCK %lld", id);
    raw_command(&raw, "BLPOP jobs 0");
    expect_soon(admin, ":1", "CLIENT UNBLOCK %lld", id);
    raw_expect(&raw, "nil");
    raw_command(&raw, "BLPOP jobs 0");
    expect_soon(admin, ":1", "CLIENT UNBLOCK %lld ERROR", id);
    raw_expect(&raw, "-UNBLOCKED *");
    expect(admin, ":0", "CLIENT KILL ID %lld TYPE pubsub", id);
    expect(admin, ":1", "CLIENT KILL ID %lld", id);
    raw_expect(&raw, "closed");
    raw_close(&raw);
    for (int has_filter = 0; has_filter <= 1; has_filter++) {
        (void)open_listed(&site, &raw, address);
        expect(admin, has_filter ? ":1" : "+OK", "CLIENT KILL %s %s", has_filter ? "ADDR" : "",
               address);
        raw_expect(&raw, "closed");
        raw_close(&raw);
    }
    expect(admin, "-ERR No such client", "CLIENT KILL %s", address);
    for (size_t i = 0; i < NODES; i++)
        expect(&site.at[i], "+PONG", "PING");
    finish(&site);
}
END_TEST

/* ---- settings -------------------------------------------------------------------------------- */

START_TEST(shared_settings_reach_all_members) {
    struct site site;
    struct client ordinary;
    start(&site);
    expect(&site.at[0], "+OK", "CONFIG SET maxmemory 1");
    expect_soon(&site.at[1], "-OOM *", "SET k v");
    expect(&site.at[2], "+OK",
           "CONFIG SET MAXMEMORY 1gb maxmemory-policy volatile-ttl hz 20 "
           "lua-time-limit 77 loglevel verbose protected-mode no");
    for (size_t i = 0; i < NODES; i++) {
        expect_setting(&site.at[i], "maxmemory", "1073741824");
        expect_setting(&site.at[i], "maxmemory-policy", "volatile-ttl");
        expect_setting(&site.at[i], "busy-reply-threshold", "77");
        expect_setting(&site.at[i], "protected-mode", i == 2 ? "no" : "yes");
        expect_soon(&site.at[i], "+OK", "SET k v");
    }
    expect(&site.at[0], "-ERR CONFIG SET failed*", "CONFIG SET timeout 500 maxmemory much");
    client_open(&ordinary, site.cluster->nodes[0].port);
    expect(&ordinary, "+OK", "CONFIG SET timeout 600");
    expect(&ordinary, "+OK", "CONFIG REWRITE");
    client_close(&ordinary);
    expect_setting(&site.at[1], "timeout", "0");
    ck_assert_uint_eq(proc_count_lines(site.cluster->nodes[1].conf, "volatile-ttl"), 0);
    expect(&site.at[0], "+OK", "MULTI");
    expect(&site.at[0], "+QUEUED", "CONFIG SET timeout 700");
    expect(&site.at[0], "+QUEUED", "CONFIG REWRITE");
    expect(&site.at[0], "[+OK, +OK]", "EXEC");
    for (size_t i = 0; i < NODES; i++)
        ck_assert_uint_eq(proc_count_lines(site.cluster->nodes[i].conf, "timeout 700"), 1);
    finish(&site);
}
END_TEST

static void expect_password(const struct site *site, const char *password) {
    for (size_t i = 0; i < NODES; i++) {
        struct client client;
        client_open(&client, site->ports[i]);
        expect(&client, "-NOAUTH *", "GET k");
        expect(&client, "+OK", "AUTH %s", password);
        expect_setting(&client, "requirepass", password);
        ck_assert_ptr_null(strstr(ask(&client, "SLOWLOG GET 100"), password));
        ck_assert_uint_eq(node_log_lines(&site->cluster->nodes[i], password), 0);
        client_close(&client);
    }
}

START_TEST(a_password_reaches_all_members) {
    struct site site;
    start(&site);
    expect(&site.at[0], "+OK", "CONFIG SET slowlog-log-slower-than 0 requirepass first-word");
    expect_password(&site, "first-word");
    expect_soon(&site.at[0], "+OK", "SET k v");
    expect(&site.at[0], "+OK", "ACL SETUSER default resetpass >by-rule");
    expect(&site.at[0], "+OK", "CONFIG SET requirepass second-word");
    expect_password(&site, "second-word");
    expect(&site.at[0], "+OK", "CONFIG SET requirepass ''");
    finish(&site);
}
END_TEST

static void expect_missed(struct site *site, const char *command, size_t node, const char *why) {
    char error[TEXT_BYTES];
    (void)snprintf(error, sizeof error,
                   "-ERR CONFIG * has missed 1 of the nodes: 127.0.0.1:%d (%s). It was done on all "
                   "others",
                   site->cluster->nodes[node].port, why);
    expect(&site->at[0], error, "%s", command);
}

START_TEST(the_error_names_who_was_missed) {
    struct site site;
    start(&site);
    struct node *nodes = site.cluster->nodes;
    expect_soon(&site.at[0], "+OK", "SET k v");
    ck_assert_int_eq(proc_run(NULL, "echo nonsense 1 >>'%s'", nodes[1].conf), 0);
    expect_missed(&site, "CONFIG REWRITE", 1, "*nonsense*");
    expect(&site.at[1], "-ERR *nonsense* (no other node was asked)", "CONFIG REWRITE");

    node_kill(&nodes[2]);
    cluster_wait(site.cluster);
    expect_missed(&site, "CONFIG SET maxmemory 1gb", 2, "not reachable");
    expect_setting(&site.at[0], "maxmemory", "1073741824");
    expect_setting(&site.at[1], "maxmemory", "1073741824");
    expect(&site.at[0], "+OK", "CONFIG SET notify-keyspace-events Ex loglevel verbose");
    finish(&site);
}
END_TEST

START_TEST(a_node_of_the_last_release_takes_settings) {
    struct site site;
    start(&site);
    expect_soon(&site.at[0], "+OK", "SET k v");
    node_install(&site.cluster->nodes[2], node_last_server());
    cluster_wait(site.cluster);
    expect_soon(&site.at[0], "+OK", "CONFIG SET maxmemory 1gb");
    client_close(&site.at[2]);
    client_open(&site.at[2], site.cluster->nodes[2].port);
    expect_setting(&site.at[2], "maxmemory", "1073741824");
    finish(&site);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("one_address");
    TCase *group = run_group(suite, NULL, NULL);
    tcase_add_test(group, each_unix_socket_has_its_database_0);
    tcase_add_test(group, used_memory_follows_the_limit_without_a_standalone_port);
    tcase_add_test(group, sentinel_clients_are_sent_to_the_standalone_port);
    tcase_add_test(group, an_id_of_another_node_is_refused);
    tcase_add_test(group, the_list_has_the_clients_of_all_nodes);
    tcase_add_test(group, a_listed_client_is_unblocked_and_killed);
    tcase_add_test(group, shared_settings_reach_all_members);
    tcase_add_test(group, a_password_reaches_all_members);
    tcase_add_test(group, the_error_names_who_was_missed);
    if (node_last_server() != NULL)
        tcase_add_test(group, a_node_of_the_last_release_takes_settings);
    return run_tests(suite);
}
