/* A running cluster of the release in $RD_LAST_SERVER is upgraded node by node, while a bank
 * (lib/bank.h) relies on its strict database. */
#include <signal.h>
#include <stdio.h>

#include "redis-tests/lib/bank.h"
#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

enum { NODES = 4, COMMANDS = 300 };

struct site {
    struct cluster *cluster;
    struct shop_address addresses[NODES];
    struct bank *bank;
};

/* A node that leaves waits some request timeouts before it is gone. */
#define SETTINGS "partitions 16\nrequest-timeout 1500\n"

static void open_bank(struct site *site) {
    for (size_t i = 0; i < NODES; i++)
        site->addresses[i] = (struct shop_address){"127.0.0.1", site->cluster->nodes[i].port};
    site->bank = bank_open(site->addresses, NODES, 1);
    bank_wait(site->bank, COMMANDS);
}

static void open_site(struct site *site) {
    site->cluster = cluster_start_as(node_last_server(), NODES, SETTINGS "strict-databases 1\n");
    open_bank(site);
}

static void install(struct site *site, size_t i, const char *program) {
    struct node *node = &site->cluster->nodes[i];
    node_stop(node);
    bank_wait(site->bank, COMMANDS);
    node->program = program;
    node_start(node);
    cluster_wait(site->cluster);
    bank_wait(site->bank, COMMANDS);
}

static void rebuild(struct site *site, size_t i) {
    struct node *node = &site->cluster->nodes[i];
    const size_t rebuilds = node_log_lines(node, "has been rebuilt");
    node_kill(node);
    ck_assert_int_eq(proc_run(NULL, "rm -rf '%s'/data/*", node->dir), 0);
    node_launch(node);
    WAIT_FOR(node_log_lines(node, "has been rebuilt") > rebuilds);
    cluster_wait(site->cluster);
    bank_wait(site->bank, COMMANDS);
}

static void expect_level(const struct site *site, long long level) {
    for (size_t i = 0; i < NODES; i++) {
        WAIT_FOR(node_info(&site->cluster->nodes[i], "cluster_level") == level);
        ck_assert_int_eq(node_info(&site->cluster->nodes[i], "frames_refused"), 0);
    }
}

START_TEST(a_strict_database_serves_throughout) {
    struct site site;
    open_site(&site);
    install(&site, 0, NULL);
    install(&site, 0, node_last_server()); /* a node can go back */
    install(&site, 0, NULL);
    install(&site, 1, NULL);
    rebuild(&site, 1);
    rebuild(&site, 2);
    install(&site, 2, NULL);
    expect_level(&site, 7);
    install(&site, 3, NULL);
    for (size_t i = 0; i < NODES; i++) /* three of them need a new roster */
        rebuild(&site, i);
    bank_close(&site.bank);
    cluster_free(&site.cluster);
}
END_TEST

START_TEST(a_database_becomes_strict_between_the_releases) {
    struct site site = {.cluster = cluster_start_as(node_last_server(), NODES, SETTINGS)};
    struct client client;
    client_open(&client, site.cluster->nodes[1].port);
    expect_soon(&client, "+OK", "SET founded yes");
    node_install(&site.cluster->nodes[0], NULL);
    cluster_wait(site.cluster);
    expect_soon(&client, "+OK", "DYNCLUSTER STRICT 1");
    client_close(&client);
    open_bank(&site);
    expect_level(&site, 7);
    for (size_t i = 1; i < NODES; i++)
        install(&site, i, NULL);
    bank_close(&site.bank);
    cluster_free(&site.cluster);
}
END_TEST

/* The leaver, whose index is _i, and who gets its vote may have either release. */
START_TEST(a_vote_moves_between_the_releases) {
    struct site site;
    struct client client;
    open_site(&site);
    install(&site, 0, NULL);
    install(&site, 2, NULL);
    struct node *leaver = &site.cluster->nodes[_i];
    client_open(&client, leaver->port);
    expect(&client, "+OK", "DYNCLUSTER LEAVE");
    client_close(&client);
    bank_wait(site.bank, COMMANDS);
    WAIT_FOR(node_log_lines(leaver, "has left the cluster") > 0);
    node_stop(leaver);
    ck_assert_int_eq(proc_run(NULL, "rm -rf '%s'/data/*", leaver->dir), 0);
    node_start(leaver);
    cluster_wait(site.cluster);
    WAIT_FOR(node_info(leaver, "members_joining") == 0);
    bank_wait(site.bank, COMMANDS);
    bank_close(&site.bank);
    cluster_free(&site.cluster);
}
END_TEST

int main(void) {
    if (node_last_server() == NULL) {
        puts("check_strict_upgrade needs the server of the last release in $RD_LAST_SERVER");
        return 77;
    }
    Suite *suite = suite_create("strict_upgrade");
    TCase *own = run_group(suite, NULL, NULL);
    (void)signal(SIGPIPE, SIG_IGN);
    tcase_set_timeout(own, 600);
    tcase_add_test(own, a_strict_database_serves_throughout);
    tcase_add_test(own, a_database_becomes_strict_between_the_releases);
    tcase_add_loop_test(own, a_vote_moves_between_the_releases, 0, NODES);
    return run_tests(suite);
}
