/* Machines lost for good with all replicas of some partitions: the other partitions go on. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define KEYS 200
#define SETTINGS                                                                                   \
    "replication-factor 2\nread-quorum 1\nwrite-quorum 2\npartitions 64\n"                         \
    "gossip-interval 100\nfailure-timeout 1000\n"

static void name_node(const struct node *node, char id[16]) {
    struct client client;
    client_open(&client, node->port);
    snprintf(id, 16, "%.8s", ask(&client, "CLUSTER MYID") + 1);
    client_close(&client);
}

/* Has the lost node removed. Returns how many partitions that loses. */
static long remove_lost(struct client *client, const char *id) {
    const char *says = NULL;
    WAIT_FOR((says = strstr(ask(client, "DYNCLUSTER REMOVE %s FORCE", id), "LOSING ")) != NULL);
    long losing = strtol(says + strlen("LOSING "), NULL, 10);
    ck_assert_int_gt(losing, 0);
    expect(client, "-ERR syntax error", "DYNCLUSTER REMOVE %s FORCE LOSING", id);
    expect(client, "-ERR syntax error", "DYNCLUSTER REMOVE %s LOSING %ld", id, losing);
    expect(client, "-ERR value is not an integer*", "DYNCLUSTER REMOVE %s FORCE LOSING all", id);
    expect(client, "-ERR no other replica of partition* is online: about * keys*",
           "DYNCLUSTER REMOVE %s FORCE LOSING %ld", id, losing + 1);
    expect(client, "+OK", "DYNCLUSTER REMOVE %s FORCE LOSING %ld", id, losing);
    return losing;
}

static bool is_settled(const struct node *node) {
    return node_info(node, "members") == 2 && node_info(node, "partitions_owned") == 64 &&
           node_info(node, "transfers_pending") == 0;
}

START_TEST(what_has_a_replica_stays) {
    struct cluster *c = cluster_start(4, SETTINGS);
    struct client client;
    char ids[2][16];
    int kept = 0;
    client_open(&client, c->nodes[0].port);
    for (int i = 0; i < KEYS; i++) {
        expect_soon(&client, "+OK", "SET key%d old", i);
    }
    for (int i = 0; i < 2; i++) {
        name_node(&c->nodes[2 + i], ids[i]);
    }
    node_kill(&c->nodes[2]);
    node_kill(&c->nodes[3]);
    for (int i = 0; i < 2; i++) {
        (void)remove_lost(&client, ids[i]);
    }
    WAIT_FOR(is_settled(&c->nodes[0]) && is_settled(&c->nodes[1]));
    for (int i = 0; i < KEYS; i++) {
        kept += strcmp(ask(&client, "GET key%d", i), "\"old\"") == 0;
        expect(&client, "+OK", "SET key%d new", i);
    }
    ck_assert_int_gt(kept, KEYS / 2);
    ck_assert_int_lt(kept, KEYS);
    client_close(&client);
    node_start(&c->nodes[3]); /* with its old disk */
    client_open(&client, c->nodes[3].port);
    WAIT_FOR(strncmp(ask(&client, "GET key1"), "-REMOVED", 8) == 0);
    client_close(&client);
    client_open(&client, c->nodes[1].port);
    for (int i = 0; i < KEYS; i++) {
        expect(&client, "\"new\"", "GET key%d", i);
    }
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* ---- old disks that turn up again ------------------------------------------------------------ */

/* Has the first node adopt what the disk of a lost one has; `keys`: "", or those that are wanted.
 * Returns how many it has left out. */
static size_t adopt(const struct cluster *c, const struct node *lost, const char *keys) {
    struct buf said = {0};
    size_t left_out = 0;
    (void)proc_run(&said, "%s --adopt %s/data %s | redis-cli -p %d --pipe",
                   proc_built("src/redynamo-server"), lost->dir, keys, c->nodes[0].port);
    const char *line = (const char *)buf_data(&said);
    ck_assert_msg(strstr(line, "replies: ") != NULL, "%s", line);
    for (; (line = strstr(line, "ERR left out")) != NULL; line++) {
        left_out++;
    }
    buf_free(&said);
    return left_out;
}

/* How many of the keys are there; all have their old value. */
static int count_old(struct client *client) {
    int there = 0;
    for (int i = 0; i < KEYS; i++) {
        const char *value = ask(client, "GET key%d", i);
        there += strcmp(value, "\"old\"") == 0;
        ck_assert(strcmp(value, "\"old\"") == 0 || strcmp(value, "nil") == 0);
    }
    return there;
}

/* Once the cluster forgets again it cannot tell any more what was lost from what was deleted. */
static void adopt_too_late(const struct cluster *c, struct client *client) {
    for (int i = 0; i < KEYS; i++) {
        (void)ask(client, "DEL key%d", i);
    }
    WAIT_FOR(node_info(&c->nodes[0], "tombstones") == 0 &&
             node_info(&c->nodes[1], "tombstones") == 0);
    ck_assert_uint_gt(adopt(c, &c->nodes[2], ""), 0);
    ck_assert_int_eq(count_old(client), 0);
    /* The disk has half of all keys, so name enough that some are on it. */
    ck_assert_uint_eq(adopt(c, &c->nodes[2], "$(seq -f key%g 60)"), 0);
    ck_assert_int_gt(count_old(client), 0); /* who names them wants them */
}

/* _i: the disk that is adopted has the engine sqlite, or blocks. */
START_TEST(what_was_lost_can_be_adopted) {
    struct cluster *c = cluster_start_mixed(4, 2 + (size_t)_i, SETTINGS "tombstone-grace 0\n");
    struct client client;
    char ids[2][16];
    client_open(&client, c->nodes[0].port);
    for (int i = 0; i < KEYS; i++) {
        expect_soon(&client, "+OK", "SET key%d old", i);
    }
    for (int i = 0; i < 2; i++) {
        name_node(&c->nodes[2 + i], ids[i]);
    }
    node_kill(&c->nodes[2]);
    node_kill(&c->nodes[3]);
    for (int i = 0; i < 2; i++) {
        (void)remove_lost(&client, ids[i]);
    }
    WAIT_FOR(is_settled(&c->nodes[0]) && is_settled(&c->nodes[1]));
    for (int i = 0; i < KEYS / 2; i++) { /* some of them are lost: none may return */
        expect(&client, "+OK", "SET key%d new", i);
        expect(&client, ":1", "DEL key%d", i);
    }
    ck_assert_int_lt(count_old(&client), KEYS / 2);
    ck_assert_uint_eq(adopt(c, &c->nodes[2], ""), 0);
    ck_assert_int_eq(count_old(&client), KEYS / 2);
    for (int i = 0; i < 2; i++) {
        expect(&client, "+OK", "DYNCLUSTER ADOPTED %s", ids[i]);
    }
    expect(&client, "-ERR no member*",
           "DYNCLUSTER ADOPTED 0123456789012345678901234567890123456789");
    expect(&client, "-ERR *", "DYNCLUSTER ADOPT key1 nonsense");
    adopt_too_late(c, &client);
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* A cluster that has never had the disk leaves out all of it. */
START_TEST(left_out_keys_have_the_names_that_users_know) {
    struct cluster *old = cluster_start(1, ""), *c = cluster_start(1, "");
    struct client client;
    struct buf said = {0};
    client_open(&client, old->nodes[0].port);
    expect(&client, "+OK", "SELECT 2");
    for (int i = 0; i < 10; i++) {
        expect(&client, ":1", "SADD paged %d", i);
    }
    client_close(&client);
    node_stop(&old->nodes[0]);
    (void)proc_run(&said, "%s --adopt %s/data | redis-cli -p %d --pipe 2>&1 | grep ^ERR | sort -u",
                   proc_built("src/redynamo-server"), old->nodes[0].dir, c->nodes[0].port);
    const char *errors = strstr((const char *)buf_data(&said), "ERR");
    ck_assert_pstr_eq(errors,
                      "ERR left out of database 2, since it may have been deleted: paged\n");
    buf_free(&said);
    cluster_free(&old);
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("lost");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, what_has_a_replica_stays);
    tcase_add_loop_test(own, what_was_lost_can_be_adopted, 0, 2);
    tcase_add_test(own, left_out_keys_have_the_names_that_users_know);
    return run_tests(suite);
}
