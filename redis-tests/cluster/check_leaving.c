/* Nodes that are killed the moment they say that they leave, or have left: it holds. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

/* Few partitions, and who leaves is gone after so many request-timeouts. */
#define FEW "partitions 256\nrequest-timeout 500\nfailure-timeout 1000\ngossip-interval 100\n"

/* What `node` answers to a GET; borrowed until the next call. */
static bool answers(const struct node *node, const char *text) {
    struct client client;
    client_open(&client, node->port);
    bool found = strstr(ask(&client, "GET a"), text) != NULL;
    client_close(&client);
    return found;
}

static bool all_know(const struct cluster *c, long long members) {
    for (size_t i = 0; i < c->count; i++) {
        if (c->nodes[i].pid != 0 && (node_info(&c->nodes[i], "members") != members ||
                                     node_info(&c->nodes[i], "members_joining") != 0)) {
            return false;
        }
    }
    return true;
}

/* The last of three is killed the moment it says that it has left, in its log (0) or to a client
 * (1): the others go on without it, and let another one in. */
START_TEST(killed_when_it_says_so) {
    struct cluster *c = cluster_start(3, FEW);
    struct node *leaver = &c->nodes[2];
    struct client client;
    client_open(&client, leaver->port);
    expect(&client, "+OK", "SET a b");
    expect(&client, "+OK", "DYNCLUSTER LEAVE");
    client_close(&client);
    if (_i == 0) {
        WAIT_FOR(node_log_lines(leaver, "left the cluster") > 0);
    } else {
        WAIT_FOR(answers(leaver, "-REMOVED"));
    }
    node_kill(leaver);
    WAIT_FOR(all_know(c, 2));
    ck_assert_int_eq(proc_run(NULL, "rm -r '%s'/data/*", leaver->dir), 0);
    node_start(leaver); /* another one at its address */
    cluster_wait(c);
    WAIT_FOR(all_know(c, 3));
    ck_assert(answers(leaver, "b"));
    cluster_free(&c);
}
END_TEST

static void ask_node(const struct node *node, const char *command, const char *wanted) {
    struct client client;
    client_open(&client, node->port);
    expect(&client, wanted, "%s", command);
    client_close(&client);
}

/* One of three is told to leave while the others are away, and is killed the moment it says OK: by
 * its own disk it knows that it leaves, and does so when they are back. */
START_TEST(told_to_leave_and_killed) {
    struct cluster *c = cluster_start(3, FEW);
    struct node *leaver = &c->nodes[2];
    struct client client;
    ask_node(leaver, "SET a b", "+OK");
    WAIT_FOR(node_info(leaver, "cluster_born") == 1);
    node_kill(&c->nodes[0]);
    node_kill(&c->nodes[1]);
    ask_node(leaver, "DYNCLUSTER LEAVE", "+OK");
    node_kill(leaver);
    node_start(leaver);
    client_open(&client, leaver->port);
    ck_assert_ptr_nonnull(strstr(ask(&client, "DYNCLUSTER NODES"), "\"leaving\""));
    client_close(&client);
    node_start(&c->nodes[0]);
    node_start(&c->nodes[1]);
    WAIT_FOR(node_log_lines(leaver, "left the cluster") > 0);
    ask_node(&c->nodes[0], "GET a", "\"b\"");
    cluster_free(&c);
}
END_TEST

START_TEST(waiting_clients_are_told) {
    static const char *const commands[] = {"BLPOP list 0", "BLPOP list 0", "BZPOPMIN board 0",
                                           "XREAD BLOCK 0 STREAMS log $"};
    enum { WAITERS = sizeof commands / sizeof *commands };
    struct cluster *c = cluster_start(3, FEW);
    struct node *leaver = &c->nodes[2];
    struct raw waiters[WAITERS];
    ask_node(leaver, "SADD a b", ":1");
    for (size_t i = 0; i < WAITERS; i++) {
        raw_open(&waiters[i], leaver->port);
        raw_command(&waiters[i], commands[i]);
    }
    WAIT_FOR(node_info(leaver, "blocked_clients") == WAITERS);
    ask_node(leaver, "DYNCLUSTER LEAVE", "+OK");
    for (size_t i = 0; i < WAITERS; i++) {
        ck_assert_ptr_nonnull(strstr(raw_reply(&waiters[i]), "REMOVED"));
        raw_close(&waiters[i]);
    }
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("leaving");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, killed_when_it_says_so, 0, 2);
    tcase_add_test(own, told_to_leave_and_killed);
    tcase_add_test(own, waiting_clients_are_told);
    return run_tests(suite);
}
