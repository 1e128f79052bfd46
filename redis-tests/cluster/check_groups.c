/* Replica groups on real servers: what operators see, and what is refused. */
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define SETTINGS "replication-factor 2\npartitions 64\n"
#define WRITES 200

static long keys_of(const struct cluster *c, int node) {
    struct client client;
    client_open(&client, c->nodes[node].port);
    const char *found = strstr(ask(&client, "INFO keyspace"), "keys=");
    const long keys = found == NULL ? 0 : strtol(found + strlen("keys="), NULL, 10);
    client_close(&client);
    return keys;
}

START_TEST(a_group_has_the_same_keys) {
    struct cluster *c = cluster_make(4, "");
    struct client client;
    for (int i = 0; i < 4; i++) {
        node_configure(&c->nodes[i], c,
                       i < 2 ? SETTINGS "replica-group 7\n" : SETTINGS "replica-group 65535\n");
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    client_open(&client, c->nodes[0].port);
    for (int i = 0; i < WRITES; i++) {
        expect(&client, "+OK", "SET key%d v", i);
    }
    WAIT_FOR(keys_of(c, 0) + keys_of(c, 2) == WRITES && keys_of(c, 0) == keys_of(c, 1) &&
             keys_of(c, 2) == keys_of(c, 3));
    ck_assert(keys_of(c, 0) > 0 && keys_of(c, 2) > 0);
    expect(&client, "[[*\"replica-group\", :7], *\"replica-group\", :65535]*", "DYNCLUSTER NODES");
    expect(&client, "[\"partitions\", *", "DYNCLUSTER PLAN JOIN 1 GROUP 7");
    expect(&client, "-ERR GROUP must be 1 to 65535", "DYNCLUSTER PLAN JOIN 1 GROUP 65536");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

static const struct {
    const char *founded, *later, *error;
} changes[] = {{"replica-group 1\n", "", "was founded with replica groups"},
               {"", "replica-group 1\n", "was founded without replica groups"}};

START_TEST(the_founding_decides) {
    struct cluster *c = cluster_start(1, changes[_i].founded);
    struct node *node = &c->nodes[0];
    struct client client;
    client_open(&client, node->port);
    expect(&client, "+OK", "SET key v");
    expect(&client, _i == 0 ? "[*" : "-ERR this cluster has no replica groups: leave out GROUP",
           "DYNCLUSTER PLAN JOIN 1 GROUP 2");
    client_close(&client);
    node_stop(node);
    node_configure(node, c, changes[_i].later);
    node_expect_refusal(node, changes[_i].error);
    node_configure(node, c, changes[_i].founded);
    node_start(node);
    cluster_wait(c);
    client_open(&client, node->port);
    expect(&client, "\"v\"", "GET key");
    client_close(&client);
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("groups");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, a_group_has_the_same_keys);
    tcase_add_loop_test(own, the_founding_decides, 0, 2);
    return run_tests(suite);
}
