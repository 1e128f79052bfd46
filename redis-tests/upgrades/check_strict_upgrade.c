/* A running cluster of release 0.4.0 is upgraded node by node, while a bank (lib/bank.h) relies on
 * its strict database. `scripts/test --long` builds that release, and names it in
 * $RD_LAST_SERVER. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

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

static void open_site(struct site *site) {
    /* A node that leaves waits some request timeouts before it is gone. */
    site->cluster =
        cluster_make(NODES, "partitions 16\nstrict-databases 1\nrequest-timeout 1500\n");
    for (size_t i = 0; i < NODES; i++) {
        site->cluster->nodes[i].program = getenv("RD_LAST_SERVER");
        site->addresses[i] = (struct shop_address){"127.0.0.1", site->cluster->nodes[i].port};
        node_launch(&site->cluster->nodes[i]);
    }
    cluster_wait(site->cluster);
    site->bank = bank_open(site->addresses, NODES, 1);
    bank_wait(site->bank, COMMANDS);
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
    install(&site, 0, getenv("RD_LAST_SERVER")); /* until the level rises a node can go back */
    install(&site, 0, NULL);
    install(&site, 1, NULL);
    rebuild(&site, 1);
    rebuild(&site, 2);
    install(&site, 2, NULL);
    expect_level(&site, 4);
    install(&site, 3, NULL);
    expect_level(&site, 5);
    for (size_t i = 0; i < NODES; i++) /* three of them need a new roster */
        rebuild(&site, i);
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
    if (getenv("RD_LAST_SERVER") == NULL) {
        puts("check_strict_upgrade needs the server of release 0.4.0 in $RD_LAST_SERVER: "
             "scripts/test --long builds it");
        return 77;
    }
    Suite *suite = suite_create("strict_upgrade");
    TCase *own = run_group(suite, NULL, NULL);
    (void)signal(SIGPIPE, SIG_IGN);
    tcase_set_timeout(own, 600);
    tcase_add_test(own, a_strict_database_serves_throughout);
    tcase_add_loop_test(own, a_vote_moves_between_the_releases, 0, NODES);
    return run_tests(suite);
}
