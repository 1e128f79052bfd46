/* DYNCLUSTER REPLICAS on real nodes: under load and kills, as operators see it, and with backups.
 * sim/scenarios/regions/scenario_resizing.c has the schedules. */
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/bank.h"
#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

/* A node passes on one partition again only after failure-timeout. */
#define QUICK "partitions 8\nfailure-timeout 1000\ngossip-interval 200\nrequest-timeout 500\n"
#define WITH_STRICT QUICK "strict-databases 1\n"
#define KEYS_A_ROUND 20

static void tell_node(const struct node *node, const char *command, const char *reply) {
    struct client client;
    client_open(&client, node->port);
    expect_soon(&client, reply, "%s", command);
    client_close(&client);
}

/* Runs redynamo-tools, which must say `text`. Returns its exit status. */
__attribute__((format(printf, 2, 3))) static int run_tool(const char *text, const char *format,
                                                          ...) {
    char args[4 * PROC_PATH];
    struct buf out = {0};
    va_list list;
    va_start(list, format);
    (void)vsnprintf(args, sizeof args, format, list);
    va_end(list);
    const int status = proc_run(&out, "%s %s", proc_built("src/redynamo-tools"), args);
    ck_assert_msg(strstr(show_text(&out), text) != NULL, "%s: %.1500s", args, show_text(&out));
    buf_free(&out);
    return status;
}

static void order_replicas(const struct node *node, const char *table) {
    char command[64];
    (void)snprintf(command, sizeof command, "DYNCLUSTER REPLICAS %s", table);
    tell_node(node, command, "+OK");
}

static void await_replicas(const struct cluster *c, long long replicas) {
    long long places = 0;
    for (const struct node *node = c->nodes; node < c->nodes + c->count; node++) {
        if (node->pid != 0) {
            WAIT_FOR(node_info(node, "replicas_changing") == 0);
            ck_assert_int_eq(node_info(node, "replication_factor"), replicas);
            places += node_info(node, "partitions_owned");
        }
    }
    ck_assert_int_eq(places, 8 * replicas);
}

/* ---- from one node to two regions, and back -------------------------------------------------- */

struct journey {
    struct cluster *cluster;
    struct bank *bank; /* in the strict database, all the time */
    int keys;          /* written to database 0 so far */
};

/* The first node is their only seed. */
static void add_nodes(struct cluster *c, size_t first, size_t end, const char *directives) {
    struct cluster seeds = {.count = 1, .nodes = {c->nodes[0]}};
    for (size_t i = first; i < end; i++) {
        node_configure(&c->nodes[i], &seeds, directives);
        node_start(&c->nodes[i]);
    }
    cluster_wait(c);
}

/* Reads all keys so far, and writes more. */
static void use_keys(struct journey *journey, const struct node *node) {
    struct client client;
    client_open(&client, node->port);
    for (int i = 0; i < journey->keys; i++) {
        expect_soon(&client, "\"v\"", "GET key%d", i);
        expect_soon(&client, "\"v\"", "HGET hash%d f", i);
    }
    for (int i = 0; i < KEYS_A_ROUND; i++, journey->keys++) {
        expect_soon(&client, "+OK", "SET key%d v", journey->keys);
        expect_soon(&client, ":*", "HSET hash%d f v", journey->keys);
    }
    client_close(&client);
}

static bool is_past_announcing(const struct node *node) {
    struct client client;
    client_open(&client, node->port);
    const bool is_past = strstr(ask(&client, "INFO dynamo"), "replicas_step:announced") == NULL;
    client_close(&client);
    return is_past;
}

static void change_with_a_kill(struct journey *journey, const char *table, long long replicas,
                               size_t victim) {
    struct cluster *c = journey->cluster;
    order_replicas(&c->nodes[0], table);
    WAIT_FOR(is_past_announcing(&c->nodes[victim]));
    node_kill(&c->nodes[victim]);
    node_start(&c->nodes[victim]);
    use_keys(journey, &c->nodes[1]);
    await_replicas(c, replicas);
    bank_wait(journey->bank, 50);
}

START_TEST(one_node_grows_to_two_regions_and_back) {
    struct cluster *c = cluster_make(7, "");
    struct shop_address addresses[3];
    add_nodes(c, 0, 1, WITH_STRICT "replication-factor 1\n");
    struct journey journey = {.cluster = c};
    use_keys(&journey, &c->nodes[0]);
    add_nodes(c, 1, 3, WITH_STRICT "replication-factor 1\n");
    for (size_t i = 0; i < 3; i++) {
        addresses[i] = (struct shop_address){"127.0.0.1", c->nodes[i].port};
    }
    journey.bank = bank_open(addresses, 3, 1);
    change_with_a_kill(&journey, "3", 3, 0);
    WAIT_FOR(node_log_lines(&c->nodes[0], "'replication-factor 1', but the cluster's is 3") == 1);
    add_nodes(c, 3, 5, WITH_STRICT);
    change_with_a_kill(&journey, "5", 5, 3);
    change_with_a_kill(&journey, "eu 3", 3, 2);
    tell_node(&c->nodes[0], "CONFIG GET regions", "[*, \"yes\"]");
    add_nodes(c, 5, 7, WITH_STRICT "regions yes\nzone us/1\n");
    change_with_a_kill(&journey, "eu 3 us 2", 5, 5);
    use_keys(&journey, &c->nodes[6]);
    tell_node(
        &c->nodes[0], "DYNCLUSTER PLAN REPLICAS us 1",
        "[*\"warning\", \"Region eu loses all its copies. Each key goes from 5 copies to 1\"]");
    change_with_a_kill(&journey, "eu 3", 3, 6);
    WAIT_FOR(node_log_lines(&c->nodes[0], "Region us loses all its copies") > 0);
    change_with_a_kill(&journey, "eu 1", 1, 1);
    use_keys(&journey, &c->nodes[0]);
    bank_close(&journey.bank);
    cluster_free(&c);
}
END_TEST

/* ---- operators ------------------------------------------------------------------------------- */

START_TEST(mistakes_change_nothing) {
    static const struct exchange steps[] = {
        {"DYNCLUSTER REPLICAS 1", "-ERR *not been founded*"},
        {"SET k v", "+OK"},
        {"DYNCLUSTER REPLICAS 0", "-ERR *1 to 16*"},
        {"DYNCLUSTER REPLICAS eu 9 us 8", "-ERR *1 to 16*"},
        {"DYNCLUSTER REPLICAS eu", "-ERR give a number*"},
        {"DYNCLUSTER REPLICAS eu 1 us", "-ERR give a number*"},
        {"DYNCLUSTER REPLICAS eu/1 1", "-ERR the name of a region*"},
        {"DYNCLUSTER REPLICAS eu 1 eu 1", "-ERR *twice"},
        {"DYNCLUSTER REPLICAS 2", "-ERR *the cluster has 1:*"},
        {"DYNCLUSTER REPLICAS eu 1 us 1", "-ERR first name the region*"},
        {"DYNCLUSTER REPLICAS eu 1", "-ERR a node has 'zone dc/a'*"},
        {"DYNCLUSTER PLAN REPLICAS 2", "-ERR *the cluster has 1:*"},
        {"DYNCLUSTER REPLICAS 3", "+OK"},
        {"INFO dynamo", "*replicas:3\\r\\nreplicas_changing:0\\r\\nreplicas_step:none*"},
        {"DYNCLUSTER REPLICAS dc 1", "+OK"}};
    struct cluster *c = cluster_start(1, QUICK "zone dc/a\nwrite-quorum 2\n");
    struct client client;
    client_open(&client, c->nodes[0].port);
    PLAY(&client, steps);
    await_replicas(c, 1);
    expect(&client, "-ERR this cluster has regions*now dc 1", "DYNCLUSTER REPLICAS 1");
    expect(&client, "-ERR *region cd has 0*", "DYNCLUSTER REPLICAS cd 1");
    expect(&client, "+OK", "CONFIG SET read-quorum 1");
    expect(&client, "\"v\"", "GET k");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* Two gifts of one partition are failure-timeout apart, so the change lasts. */
START_TEST(operators_see_the_change) {
    struct cluster *c =
        cluster_start(3, "partitions 8\nreplication-factor 1\nfailure-timeout 600000\n");
    const struct node *first = &c->nodes[0];
    tell_node(first, "SET k v", "+OK");
    tell_node(first, "DYNCLUSTER PLAN REPLICAS 3",
              "[\"partitions\", :16, *before\", \"1 of 1\", *during\", \"1 of 1\", *after\", \"2 "
              "of 3\"*");
    tell_node(first, "DYNCLUSTER REPLICAS plan 1", "-ERR *DYNCLUSTER PLAN REPLICAS");
    tell_node(&c->nodes[1], "CONFIG SET read-quorum 1", "+OK");
    tell_node(first, "DYNCLUSTER REPLICAS 3", "-ERR node * has 'read-quorum 1'*in their files");
    tell_node(&c->nodes[1], "CONFIG SET read-quorum 2", "+OK");
    ck_assert_int_eq(node_info(&c->nodes[1], "read_quorum"), 1);
    order_replicas(first, "3");
    node_kill(&c->nodes[2]);
    tell_node(first, "DYNCLUSTER REPLICAS 2", "-ERR *has not ended*");
    ck_assert_int_eq(node_info(first, "replicas_changing"), 1);
    ck_assert_int_ne(run_tool("The replicas are changing to 3. Step: ",
                              "status --from 127.0.0.1:%d", first->port),
                     0);
    tell_node(first, "CONFIG GET replication-factor", "[*, \"3\"]");
    tell_node(first, "CONFIG SET read-quorum 3", "+OK");
    tell_node(first, "CONFIG REWRITE", "+OK");
    node_stop(&c->nodes[0]);
    node_start(&c->nodes[0]);
    WAIT_FOR(node_info(first, "read_quorum") == 3);
    WAIT_FOR(node_log_lines(&c->nodes[1], "The change of replicas waits for node") > 0);
    cluster_free(&c);
}
END_TEST

static void back_up_all(const struct cluster *c, const char *name) {
    for (const struct node *node = c->nodes; node < c->nodes + c->count; node++) {
        ck_assert_int_eq(
            run_tool("", "backup --from 127.0.0.1:%d %s/%s", node->port, node->dir, name), 0);
    }
}

static void restore_all(struct cluster *c, const char *name, const char *directives) {
    cluster_stop(c);
    for (struct node *node = c->nodes; node < c->nodes + c->count; node++) {
        char data[PROC_PATH + 8];
        char aside[PROC_PATH + 32];
        (void)snprintf(data, sizeof data, "%s/data", node->dir);
        (void)snprintf(aside, sizeof aside, "%s-until-%s", data, name);
        ck_assert_int_eq(rename(data, aside), 0);
        ck_assert_int_eq(run_tool("", "restore --dir %s %s/%s", data, node->dir, name), 0);
        node_configure(node, c, directives);
        node_start(node);
    }
    cluster_wait(c);
}

/* Each time the files have the other count. */
START_TEST(backups_from_before_and_after_restore) {
    struct cluster *c = cluster_start(2, QUICK "replication-factor 1\n");
    struct cluster *fresh = cluster_start(1, QUICK);
    const char *const to_fresh = "restore --to 127.0.0.1";
    tell_node(&c->nodes[0], "SET k before", "+OK");
    WAIT_FOR(node_info(&c->nodes[1], "cluster_born") == 1);
    back_up_all(c, "before");
    order_replicas(&c->nodes[0], "eu 2");
    await_replicas(c, 2);
    tell_node(&c->nodes[0], "SET k after", "+OK");
    back_up_all(c, "after");
    restore_all(c, "before", QUICK "replication-factor 2\n");
    tell_node(&c->nodes[1], "GET k", "\"before\"");
    await_replicas(c, 1);
    restore_all(c, "after", QUICK "replication-factor 1\n");
    tell_node(&c->nodes[1], "GET k", "\"after\"");
    await_replicas(c, 2);
    const int port = fresh->nodes[0].port;
    ck_assert_int_ne(
        run_tool("in none of these", "%s:%d %s/before", to_fresh, port, c->nodes[0].dir), 0);
    ck_assert_int_eq(run_tool("", "%s:%d %s/after", to_fresh, port, c->nodes[0].dir), 0);
    tell_node(&fresh->nodes[0], "GET k", "\"after\"");
    cluster_free(&fresh);
    cluster_free(&c);
}
END_TEST

/* With the last release's server, that founds the cluster, and still runs on the first node. */
START_TEST(room_of_the_last_release_is_given_up) {
    struct cluster *c = cluster_make(3, "");
    struct client client;
    for (size_t i = 0; i < c->count; i++) {
        char lines[NODE_DIRECTIVES];
        (void)snprintf(lines, sizeof lines,
                       WITH_STRICT "regions yes\nreplication-factor 7\nzone eu/%zu\n", i);
        node_configure(&c->nodes[i], c, lines);
        c->nodes[i].program = node_last_server();
        node_start(&c->nodes[i]);
    }
    cluster_wait(c);
    tell_node(&c->nodes[0], "SET k v", "+OK");
    for (size_t i = 1; i < c->count && node_last_server() != NULL; i++) {
        node_install(&c->nodes[i], NULL);
        cluster_wait(c);
    }
    tell_node(&c->nodes[0], "DYNCLUSTER PLAN REPLICAS eu 3",
              "[\"partitions\", :0, *before\", \"3 of 3\", *after\", \"2 of 3\"*");
    order_replicas(&c->nodes[0], "eu 3");
    await_replicas(c, 3);
    node_kill(&c->nodes[2]);
    client_open(&client, c->nodes[0].port);
    expect(&client, "+OK", "SELECT 1");
    expect_soon(&client, "+OK", "SET lock me");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("replicas");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_set_timeout(own, 600);
    (void)signal(SIGPIPE, SIG_IGN);
    tcase_add_test(own, one_node_grows_to_two_regions_and_back);
    tcase_add_test(own, mistakes_change_nothing);
    tcase_add_test(own, operators_see_the_change);
    tcase_add_test(own, backups_from_before_and_after_restore);
    tcase_add_test(own, room_of_the_last_release_is_given_up);
    return run_tests(suite);
}
