/* A node of release 0.5.0, whose server is in $RD_LAST_SERVER, would take a layer of RedisBloom for
 * damage. So none is stored while such a node is a member. */
#include <stdio.h>
#include <stdlib.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "tests/lib/module_payloads.h"

enum { NODES = 3, KEYS = 12 /* so that each node is the owner of some */ };

/* An old owner refuses the payload by itself. */
static void expect_nothing_restored(struct client *client, const char *refusal) {
    for (int i = 0; i < KEYS; i++) {
        expect(client, refusal, "RESTORE k%d 0 %s", i, PAYLOAD_FILTER);
        expect(client, refusal, "RESTORE k%d 0 %s", i, PAYLOAD_DOCUMENT);
        expect(client, "-*", "EVAL \"return redis.call('RESTORE', KEYS[1], 0, ARGV[1])\" 1 k%d %s",
               i, PAYLOAD_FILTER);
        expect(client, ":0", "EXISTS k%d", i);
    }
}

/* The first command needs a lower level than the second. */
static void expect_transactions_refused(struct client *client) {
    for (int i = 0; i < KEYS; i++) {
        expect(client, "+OK", "MULTI");
        expect(client, "+QUEUED", "BF.ADD k%d x", i);
        expect(client, "+QUEUED", "RESTORE k%d 0 %s REPLACE", i, PAYLOAD_FILTER);
        expect(client, "-OLDNODES it needs release 0.6.0 *", "EXEC");
    }
}

START_TEST(they_wait_for_the_last_node) {
    struct cluster *cluster = cluster_make(NODES, "");
    struct node *old = &cluster->nodes[0];
    struct client at_old;
    struct client at_new;
    old->program = getenv("RD_LAST_SERVER");
    for (int i = 0; i < NODES; i++)
        node_launch(&cluster->nodes[i]);
    cluster_wait(cluster);
    client_open(&at_old, old->port);
    client_open(&at_new, cluster->nodes[1].port);
    expect(&at_new, ":1", "BF.ADD own x");
    expect_transactions_refused(&at_new);
    expect_nothing_restored(&at_new, "-OLDNODES it needs release 0.6.0 *");
    expect_nothing_restored(&at_old, "-*");
    ck_assert_int_eq(client_info(&at_new, "cluster_level"), 5);
    client_close(&at_old);

    node_stop(old);
    old->program = NULL;
    node_start(old);
    cluster_wait(cluster);
    WAIT_FOR(client_info(&at_new, "cluster_level_possible") >= 6);
    expect(&at_new, "+OK", "RESTORE k 0 %s", PAYLOAD_FILTER);
    client_open(&at_old, old->port);
    expect(&at_old, "[:1, :0]", "BF.MEXISTS k ada zed");
    WAIT_FOR(client_info(&at_old, "store_format") >= 26);
    client_close(&at_old);
    client_close(&at_new);
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    if (getenv("RD_LAST_SERVER") == NULL) {
        puts("check_imported_layers needs the server of release 0.5.0 in $RD_LAST_SERVER");
        return 77;
    }
    Suite *suite = suite_create("imported_layers");
    tcase_add_test(run_group(suite, NULL, NULL), they_wait_for_the_last_node);
    return run_tests(suite);
}
