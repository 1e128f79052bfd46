/* Nodes that join become masters of their share of the slots, on real processes. */
#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/old_release.h"
#include "redis-tests/lib/run.h"
#include "tests/lib/run.h"

#define NODES 3
#define SLOTS 16384
#define SETTINGS "partitions 64\ncluster-secret hush\n"

/* The slots of which `master` is the master, in the reply of `asked` to CLUSTER SLOTS. */
static long long slots_of(const struct node *master, const struct node *asked) {
    struct client client;
    long long count = 0;
    client_open(&client, asked->port);
    redisReply *ranges = client_call(&client, 2, (const char *[]){"CLUSTER", "SLOTS"}, NULL);
    ck_assert(ranges != NULL && ranges->type == REDIS_REPLY_ARRAY);
    for (size_t i = 0; i < ranges->elements; i++) {
        redisReply *const *range = ranges->element[i]->element;
        if (range[2]->element[1]->integer == master->port) {
            count += range[1]->integer - range[0]->integer + 1;
        }
    }
    freeReplyObject(ranges);
    client_close(&client);
    return count;
}

/* True if all nodes give each node the same number of slots, 0.8 to 1.2 of a third. */
static bool shares_are_fair(const struct cluster *c) {
    bool fair = true;
    for (size_t master = 0; master < NODES; master++) {
        const long long slots = slots_of(&c->nodes[master], &c->nodes[0]);
        const long long percent = 100 * slots * NODES / SLOTS;
        fair &= percent >= 80 && percent <= 120;
        for (size_t asked = 1; asked < NODES; asked++) {
            fair &= slots_of(&c->nodes[master], &c->nodes[asked]) == slots;
        }
    }
    return fair;
}

static void ask_node(const struct node *node, const char *command, const char *reply) {
    struct client client;
    client_open(&client, node->port);
    expect(&client, reply, "%s", command);
    client_close(&client);
}

/* Two nodes found a cluster, and a third joins. */
static void grow(struct cluster *c) {
    const struct cluster founders = {.count = 2, .nodes = {c->nodes[0], c->nodes[1]}};
    for (size_t i = 0; i < NODES; i++) {
        node_configure(&c->nodes[i], &founders, SETTINGS);
    }
    node_start(&c->nodes[0]);
    node_start(&c->nodes[1]);
    cluster_wait(c);
    ask_node(&c->nodes[0], "SET count 0", "+OK");
    node_start(&c->nodes[2]);
    WAIT_FOR(node_info(&c->nodes[2], "partitions_owned") == 64);
}

START_TEST(nodes_that_join_get_their_share) {
    struct cluster *c = cluster_make(NODES, SETTINGS);
    grow(c);
    WAIT_FOR(shares_are_fair(c));
    cluster_free(&c);
}
END_TEST

static bool founders_have_all(const struct cluster *c) {
    bool all = true;
    for (size_t asked = 0; asked < NODES; asked++) {
        all &= slots_of(&c->nodes[2], &c->nodes[asked]) == 0;
    }
    return all;
}

static void grow_without_sharing(struct cluster *c) {
    grow(c);
    WAIT_FOR(founders_have_all(c));
    ask_node(&c->nodes[0], "INCR count", ":1");
}

START_TEST(an_upgrade_shares_the_slots_out) {
    struct cluster *c = old_release_cluster("grown", NODES, SETTINGS, grow_without_sharing);
    cluster_upgrade(c);
    WAIT_FOR(shares_are_fair(c));
    ask_node(&c->nodes[1], "INCR count", ":2");
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("share");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, nodes_that_join_get_their_share);
    if (old_release() <= 2) { /* later ones share them out */
        tcase_add_test(run_old_data_group(suite), an_upgrade_shares_the_slots_out);
    }
    return run_tests(suite);
}
