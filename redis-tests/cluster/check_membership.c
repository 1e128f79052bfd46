/* How nodes become one cluster, and which nodes do not. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/load.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"
#include "tests/lib/certificates.h"
#include "tests/lib/run.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* Sends one command to a node and demands the reply. */
static void ask_node(const struct node *node, const char *command, const char *pattern) {
    struct client client;
    client_open(&client, node->port);
    expect(&client, pattern, "%s", command);
    client_close(&client);
}

/* ---- coming together ------------------------------------------------------------------------------- */

/* Whatever the order of start and however early clients write: one cluster, and nothing acknowledged is lost. */
START_TEST(every_order_of_start) {
    enum { NODES = 5 };
    static const int orders[][NODES] = {{0, 1, 2, 3, 4}, {4, 2, 0, 3, 1}, {2, 3, 4, 1, 0}};
    struct cluster *c = cluster_make(NODES, "");
    struct load load;
    char id[64] = "";
    load_start(&load, c, 0);
    for (int i = 0; i < NODES; i++) {
        node_launch(&c->nodes[orders[_i][i]]);
        proc_sleep_ms((unsigned)_i * 30);
    }
    cluster_wait(c);
    load_wait(&load, c, 100);
    load_stop(&load);
    for (int i = 0; i < NODES; i++) {
        struct client client;
        load_verify(&load, &c->nodes[i]);
        ck_assert_int_eq(node_info(&c->nodes[i], "members"), NODES);
        ck_assert_int_eq(node_info(&c->nodes[i], "cluster_born"), 1);
        client_open(&client, c->nodes[i].port);
        const char *at = strstr(ask(&client, "INFO dynamo"), "cluster_id:");
        ck_assert_ptr_nonnull(at);
        if (i == 0) {
            snprintf(id, sizeof id, "%.51s", at);
        }
        ck_assert(strncmp(at, id, strlen(id)) == 0);
        client_close(&client);
    }
    load_free(&load);
    cluster_free(&c);
}
END_TEST

/* With a seed missing the others wait 10 seconds and go on without it; unborn, they still take it in. */
START_TEST(a_seed_is_missing) {
    struct cluster *c = cluster_make(3, "");
    node_start(&c->nodes[0]);
    ask_node(&c->nodes[0], "SET a b", "-CLUSTERDOWN *");
    ask_node(&c->nodes[0], "GET a", "-CLUSTERDOWN *");
    ask_node(&c->nodes[0], "DYNGET a", "-CLUSTERDOWN *");
    ask_node(&c->nodes[0], "PING", "+PONG");
    ask_node(&c->nodes[0], "CLUSTER INFO", "\"cluster_state:fail*");
    node_start(&c->nodes[1]);
    WAIT_FOR(node_info(&c->nodes[1], "members_up") == 2);
    ask_node(&c->nodes[1], "SET a b", "-CLUSTERDOWN *");
    cluster_wait(c);
    ask_node(&c->nodes[0], "CLUSTER INFO", "\"cluster_state:ok*");
    node_start(&c->nodes[2]);
    cluster_wait(c);
    ask_node(&c->nodes[2], "SET a b", "+OK");
    ck_assert_int_eq(node_info(&c->nodes[0], "members"), 3);
    ck_assert_int_eq(node_info(&c->nodes[0], "cluster_born"), 1);
    cluster_free(&c);
}
END_TEST

/* ---- seeds that cannot be met: the log names each with the reason, and so does CLUSTERDOWN ----------- */

enum { AWAY, CLIENT_PORT, PEER_PORT }; /* where the other node is looked for */

static const struct {
    const char *theirs, *ours; /* directives */
    int port;
    const char *host, *reason;
} bad_seeds[] = {
    {"", "", AWAY, "127.0.0.1", "Connection refused"},
    {"", "", AWAY, "no-such-host.invalid", ""}, /* in the words of the system */
    {"", "", CLIENT_PORT, "127.0.0.1",
     "that is not a peer port (a node's is its client port + 10000"},
    {"cluster-secret right\n", "cluster-secret wrong\n", PEER_PORT, "127.0.0.1",
     "this node told it: your cluster-secret differs from mine"},
    {"cluster-name a\n", "cluster-name b\n", PEER_PORT, "127.0.0.1", ""},
    {"tls-cluster yes\ntls-cert-file %s/node.crt\ntls-key-file %s/node.key\n"
     "tls-ca-cert-file %s/ca.crt\n",
     "", PEER_PORT, "127.0.0.1", ""},
};

/* A node whose only other seed is there. */
START_TEST(a_seed_that_is_not_met_is_named) {
    char text[NODE_DIRECTIVES], seed[200], certificates[PROC_PATH];
    struct cluster *other = cluster_make(1, ""), *lonely = cluster_make(1, "");
    struct client client;
    proc_temp_dir(certificates);
    if (strstr(bad_seeds[_i].theirs, "tls") != NULL) {
        certificates_make(certificates);
    }
    snprintf(text, sizeof text, bad_seeds[_i].theirs, certificates, certificates, certificates);
    node_configure(&other->nodes[0], other, text);
    node_start(&other->nodes[0]);
    int port = bad_seeds[_i].port == AWAY          ? proc_port()
               : bad_seeds[_i].port == CLIENT_PORT ? other->nodes[0].port
                                                   : other->nodes[0].bus_port;
    snprintf(seed, sizeof seed, "%s:%d", bad_seeds[_i].host, port);
    snprintf(text, sizeof text, "%sseed %s\n", bad_seeds[_i].ours, seed);
    node_configure(&lonely->nodes[0], lonely, text);
    node_start(&lonely->nodes[0]);
    client_open(&client, lonely->nodes[0].port);
    snprintf(text, sizeof text, "-CLUSTERDOWN this node has not reached its seeds yet: %s: %s",
             seed, bad_seeds[_i].reason);
    WAIT_FOR(strncmp(ask(&client, "GET a"), text, strlen(text)) == 0);
    WAIT_FOR(node_log_lines(&lonely->nodes[0], seed) > 0);
    ck_assert_uint_le(node_log_lines(&lonely->nodes[0], seed), 3); /* not one for each dial */
    if (bad_seeds[_i].port == AWAY) { /* it may just not have been started yet: no warning so far */
        ck_assert_uint_gt(node_log_lines(&lonely->nodes[0], "* Cannot reach the peer"), 0);
    }
    client_close(&client);
    cluster_free(&lonely);
    cluster_free(&other);
}
END_TEST

START_TEST(the_right_secret) {
    struct cluster *c = cluster_start(3, "cluster-secret \"correct horse\"\ncluster-name stable\n");
    ask_node(&c->nodes[0], "SET a b", "+OK");
    ask_node(&c->nodes[1], "GET a", "\"b\"");
    cluster_free(&c);
}
END_TEST

/* A node is gone: the others see it at once, and see it come back; its state is told by DYNCLUSTER NODES. */
START_TEST(members_go_and_come) {
    struct cluster *c = cluster_start(3, "gossip-interval 100\nfailure-timeout 500\n");
    struct client client;
    client_open(&client, c->nodes[0].port);
    for (int round = 0; round < 2; round++) {
        expect(&client, "[[*\"state\", \"up\"*], [*\"state\", \"up\"*], [*\"state\", \"up\"*]]",
               "DYNCLUSTER NODES");
        node_kill(&c->nodes[2]);
        cluster_wait(c);
        WAIT_FOR(strstr(ask(&client, "DYNCLUSTER NODES"), "\"down\"") != NULL);
        expect(&client, "\"*fail*\"", "CLUSTER NODES");
        WAIT_FOR(node_log_lines(&c->nodes[0], "# The node ") > (size_t)round); /* a warning */
        ck_assert_int_eq(node_info(&c->nodes[0], "members"), 3);
        node_start(&c->nodes[2]);
        cluster_wait(c);
        expect(&client, "\"*\"", "CLUSTER NODES");
        ck_assert_ptr_null(strstr(ask(&client, "CLUSTER NODES"), "fail"));
    }
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* A node comes back with its data at other ports: it is the same node, and clients are sent there. */
START_TEST(a_node_moves) {
    struct cluster *c = cluster_start(3, "");
    struct node *node = &c->nodes[2];
    char pattern[256];
    ask_node(&c->nodes[0], "SET a b", "+OK");
    node_stop(node);
    node->port = proc_port();
    node->bus_port = proc_port();
    node_configure(node, c, ""); /* the others still have its old address as a seed */
    node_start(node);
    cluster_wait(c);
    snprintf(pattern, sizeof pattern, "\"*127.0.0.1:%d@%d master*\"", node->port, node->bus_port);
    struct client client;
    client_open(&client, c->nodes[0].port);
    WAIT_FOR(show_matches(pattern, ask(&client, "CLUSTER NODES")));
    ck_assert_int_eq(node_info(&c->nodes[0], "members"), 3);
    expect(&client, "[*]", "DYNQUORUM W 3 R 3");
    expect(&client, "+OK", "SET a c");
    ask_node(node, "GET a", "\"c\"");
    /* and both ways: the others reach it when it is they who have to dial */
    client_close(&client);
    node_stop(&c->nodes[0]);
    node_start(&c->nodes[0]);
    cluster_wait(c);
    cluster_free(&c);
}
END_TEST

/* ---- a machine that is gone for good ---------------------------------------------------------------- */

static bool is_whole(const struct cluster *c) {
    for (size_t i = 0; i < c->count; i++) {
        const struct node *node = &c->nodes[i];
        if (node->pid != 0 &&
            (node_info(node, "members_joining") != 0 || node_info(node, "members_up") != 3)) {
            return false;
        }
    }
    return true;
}

/* One of three dies while clients write. A fresh node at other ports, of which nobody has heard, takes its places by command, and is filled. */
START_TEST(another_machine_takes_its_places) {
    struct cluster *c = cluster_make(4, "");
    struct cluster three = {.count = 3};
    struct node *dead = &c->nodes[1], *fresh = &c->nodes[3];
    struct client client;
    struct load load;
    char id[64], other[64];
    memcpy(three.nodes, c->nodes, sizeof three.nodes);
    for (size_t i = 0; i < 4; i++) {
        node_configure(&c->nodes[i], &three,
                       "gossip-interval 100\nfailure-timeout 1000\nrequest-timeout 2000\n");
    }
    for (size_t i = 0; i < 3; i++) {
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    load_start(&load, c, 0);
    load_wait(&load, c, 100);
    client_open(&client, dead->port);
    snprintf(id, sizeof id, "%.8s", ask(&client, "CLUSTER MYID") + 1);
    client_close(&client);
    node_kill(dead);
    node_start(fresh);
    WAIT_FOR(node_log_lines(fresh, "DYNCLUSTER REPLACE") > 0);
    client_open(&client, fresh->port);
    expect(&client, "-CLUSTERDOWN *DYNCLUSTER REPLACE*", "GET a");
    expect(&client, "-ERR no member has an id with that prefix*", "DYNCLUSTER REPLACE 0123456789");
    WAIT_FOR(strcmp(ask(&client, "DYNCLUSTER REPLACE %s", id), "+OK") == 0); /* it is down */
    expect(&client, "+OK", "DYNCLUSTER REPLACE %s", id);
    WAIT_FOR(is_whole(c));
    snprintf(other, sizeof other, "%.8s", ask(&client, "CLUSTER MYID") + 1);
    expect(&client, "-ERR this node is a member already*", "DYNCLUSTER REPLACE %s", other);
    load_wait(&load, c, 100);
    load_stop(&load);
    client_close(&client);
    node_kill(&c->nodes[0]); /* what it alone had beside the dead one the fresh one has */
    load_verify(&load, fresh);
    node_stop(&c->nodes[2]);
    node_stop(fresh);
    for (size_t i = 0; i < 4; i++) {
        if (&c->nodes[i] != dead) {
            node_launch(&c->nodes[i]);
        }
    }
    WAIT_FOR(is_whole(c)); /* its address is on their disks */
    load_verify(&load, &c->nodes[0]);
    node_start(dead); /* with its old disk */
    ask_node(dead, "GET a", "-REMOVED *");
    ask_node(dead, "PING", "-REMOVED *");
    ask_node(dead, "INFO replication", "*role:removed*");
    load_free(&load);
    cluster_free(&c);
}
END_TEST

/* ---- staying apart --------------------------------------------------------------------------------- */

static const struct {
    const char *a, *b;
    const char *at_a, *at_b; /* what each tells the other */
} strangers[] = {
    {"cluster-name red\n", "cluster-name blue\n", "your cluster-name is 'blue', mine is 'red'",
     "your cluster-name is 'red', mine is 'blue'"},
    {"cluster-secret one\n", "cluster-secret two\n", "your cluster-secret differs from mine",
     "your cluster-secret differs from mine"},
    {"cluster-secret one\n", "", "your cluster-secret differs from mine",
     "your cluster-secret differs from mine"},
    {"replication-factor 3\n", "replication-factor 2\nread-quorum 1\n",
     "your replication-factor is 2, mine is 3", "your replication-factor is 3, mine is 2"},
    {"partitions 4096\n", "partitions 1024\n", "your partitions is 1024, mine is 4096",
     "your partitions is 4096, mine is 1024"},
    {"partitioner crc16\n", "partitioner md5\n", "your partitioner is md5, mine is crc16",
     "your partitioner is crc16, mine is md5"},
    {"conflict-resolution siblings\n", "conflict-resolution last-write-wins\n",
     "your conflict-resolution is last-write-wins, mine is siblings",
     "your conflict-resolution is siblings, mine is last-write-wins"},
};

static size_t lines(const struct node *node, const char *how, const char *what) {
    char text[256];
    snprintf(text, sizeof text, "%s: %s", how, what);
    return node_log_lines(node, text);
}

/* Nodes whose cluster-wide settings differ refuse each other for good, and each log says why, once. */
START_TEST(strangers_refuse_each_other) {
    struct cluster *c = cluster_make(2, "");
    struct node *a = &c->nodes[0], *b = &c->nodes[1];
    node_configure(a, c, strangers[_i].a);
    node_configure(b, c, strangers[_i].b);
    node_start(a);
    node_start(b);
    /* after several tries from both sides */
    WAIT_FOR(node_info(a, "links_refused") >= 3 && node_info(b, "links_refused") >= 3);
    for (int i = 0; i < 2; i++) {
        const struct node *node = &c->nodes[i];
        const char *tells = i == 0 ? strangers[_i].at_a : strangers[_i].at_b;
        const char *is_told = i == 0 ? strangers[_i].at_b : strangers[_i].at_a;
        ck_assert_int_eq(node_info(node, "members"), 1);
        WAIT_FOR(lines(node, ", telling it", tells) + lines(node, ", which said", is_told) > 0);
        ck_assert_uint_le(lines(node, ", telling it", tells), 2);
        ck_assert_uint_le(lines(node, ", which said", is_told), 2);
        ck_assert_uint_le(node_log_lines(node, "efused"), 4);
        ask_node(node, "SET a b", "-CLUSTERDOWN *");
    }
    cluster_free(&c);
}
END_TEST

/* ---- growing and shrinking -------------------------------------------------------------------------- */

/* Few partitions, each of which takes a few messages and a commit to go from one node to another; and after so many request-timeouts who leaves is gone. */
#define FEW "partitions 256\nrequest-timeout 1500\n"

/* True if all nodes that run know so many members, and nothing is on its way between them any more. */
static bool is_settled(const struct cluster *c, long long members) {
    for (size_t i = 0; i < c->count; i++) {
        const struct node *node = &c->nodes[i];
        if (node->pid != 0 &&
            (node_info(node, "members") != members || node_info(node, "members_joining") != 0 ||
             node_info(node, "transfers_pending") != 0)) {
            return false;
        }
    }
    return true;
}

/* Everything is read through each node, with each of the others gone in turn: so it is where it belongs. */
static void verify_without_any(const struct load *load, struct cluster *c) {
    for (size_t gone = 0; gone < c->count; gone++) {
        if (c->nodes[gone].pid == 0) {
            continue;
        }
        node_kill(&c->nodes[gone]);
        cluster_wait(c);
        for (size_t i = 0; i < c->count; i++) {
            if (c->nodes[i].pid != 0) {
                load_verify(load, &c->nodes[i]);
            }
        }
        node_start(&c->nodes[gone]);
        cluster_wait(c);
    }
}

/* A cluster of three, and a fourth node that is not started and has them for seeds. */
static struct cluster *three_of_four(const char *settings) {
    struct cluster *c = cluster_make(4, settings);
    struct cluster three = {.count = 3};
    memcpy(three.nodes, c->nodes, sizeof three.nodes);
    for (size_t i = 0; i < 3; i++) {
        node_configure(&c->nodes[i], &three, settings);
        node_start(&c->nodes[i]);
    }
    cluster_wait(c);
    return c;
}

/* A fourth node joins three that are written to; it is killed on the way, and goes on where it was. */
START_TEST(a_node_joins_under_load) {
    struct cluster *c = three_of_four(FEW);
    struct node *late = &c->nodes[3];
    struct load load;
    load_start(&load, c, 0);
    load_wait(&load, c, 200);
    node_start(late);
    WAIT_FOR(node_info(late, "partitions_owned") > 0);
    node_kill(late);
    load_wait(&load, c, 50);
    node_start(late);
    cluster_wait(c);
    WAIT_FOR(is_settled(c, 4));
    load_wait(&load, c, 50);
    load_stop(&load);
    ck_assert_int_eq(load_errors(&load), 0);
    ck_assert_int_gt(node_info(late, "partitions_owned"), 128); /* of 256: about three quarters */
    verify_without_any(&load, c);
    load_free(&load);
    cluster_free(&c);
}
END_TEST

/* True if one reply tells all of a transfer: the next one may tell of others. */
static bool tells_how_far(struct client *client) {
    const char *now = ask(client, "DYNCLUSTER TRANSFERS");
    return reply_number(now, "keys-done", 1) > 0 && reply_number(now, "keys", 1) > 0 &&
           reply_number(now, "bytes-done", 4001) > 0 && reply_number(now, "keys-per-s", 1) > 0 &&
           reply_number(now, "eta-s", 1) > 0;
}

/* True when the last of four nodes, which takes, and one of those that give have told so. They are
 * watched together, since who gives may have given all while one looks at who takes. */
static bool both_sides_told(struct client clients[4], bool told[2]) {
    for (size_t i = 0; i < 4; i++) {
        told[i == 3] = told[i == 3] || tells_how_far(&clients[i]);
    }
    return told[0] && told[1];
}

/* A plan says how much will move, and both sides tell how far it is. There is so much in a partition, and it goes
 * so slowly, that one can watch. */
START_TEST(transfers_tell_how_far_they_are) {
    struct cluster *c = three_of_four("partitions 16\n");
    struct node *late = &c->nodes[3], *old = &c->nodes[0];
    struct client client, clients[4];
    bool told[2] = {false, false};
    char value[4001];
    memset(value, 'v', sizeof value - 1);
    value[sizeof value - 1] = 0;
    client_open(&client, old->port);
    for (int i = 0; i < 2000; i++) {
        expect(&client, "+OK", "SET key%d %s", i, value);
    }
    const char *plan = ask(&client, "DYNCLUSTER PLAN JOIN 1");
    long long planned = reply_number(plan, "partitions", 0);
    long long keys = reply_number(plan, "keys", 0), bytes = reply_number(plan, "bytes", 0);
    ck_assert_int_ge(keys, 1000); /* three quarters of 2000 */
    ck_assert_int_le(keys, 2000);
    ck_assert(bytes > 4000 * keys && bytes < 8000 * keys);
    ck_assert_ptr_nonnull(strstr(plan, "\"new-1\""));
    client_close(&client);
    /* Rows are read a megabyte at a time, and on a busy machine at an eighth of this rate. */
    for (size_t i = 0; i < 3; i++) {
        ask_node(&c->nodes[i], "CONFIG SET handoff-rate 800kb", "+OK");
    }
    node_start(late);
    /* Else the keys that a member has listed all move within milliseconds. */
    ask_node(late, "CONFIG SET handoff-rate 800kb", "+OK");
    for (size_t i = 0; i < 4; i++) {
        client_open(&clients[i], c->nodes[i].port);
    }
    WAIT_FOR(both_sides_told(clients, told));
    for (size_t i = 0; i < 4; i++) {
        client_close(&clients[i]);
    }
    for (size_t i = 0; i < 4; i++) {
        ask_node(&c->nodes[i], "CONFIG SET handoff-rate 64mb", "+OK");
    }
    WAIT_FOR(is_settled(c, 4));
    ask_node(late, "DYNCLUSTER TRANSFERS", "[]");
    /* The plan reckons with another id than the node then has, and so with other places. */
    ck_assert_int_gt(node_info(late, "partitions_owned"), planned / 2);
    ck_assert_int_lt(node_info(late, "partitions_owned"), planned * 3 / 2);
    cluster_free(&c);
}
END_TEST

/* One of four leaves while all are written to, and says so to its clients; with an empty disk it may join again. */
START_TEST(a_node_leaves_under_load) {
    struct cluster *c = cluster_start(4, FEW);
    struct node *leaver = &c->nodes[1];
    struct load load;
    load_start(&load, c, 0);
    load_wait(&load, c, 200);
    ask_node(leaver, "DYNCLUSTER LEAVE", "+OK");
    WAIT_FOR(node_info(leaver, "partitions_owned") == 0);
    WAIT_FOR(node_info(leaver, "cluster_open") == 0 && is_settled(c, 3));
    ask_node(leaver, "SET a b", "-REMOVED *");
    load_stop(&load);
    ck_assert_int_eq(load_errors(&load), 0);
    node_stop(leaver);
    verify_without_any(&load, c);
    node_start(leaver);
    ask_node(leaver, "GET a", "-REMOVED *");
    node_stop(leaver);
    ck_assert_int_eq(proc_run(NULL, "rm -r '%s'/data/*", leaver->dir), 0);
    node_start(leaver);
    cluster_wait(c);
    WAIT_FOR(is_settled(c, 4));
    load_verify(&load, leaver);
    load_free(&load);
    cluster_free(&c);
}
END_TEST

/* One of four dies for good while all are written to, and is removed: the others have what it had. */
START_TEST(a_dead_node_is_removed_under_load) {
    struct cluster *c = cluster_start(4, FEW "gossip-interval 100\nfailure-timeout 1000\n");
    struct node *dead = &c->nodes[1], *other = &c->nodes[2];
    struct client client;
    struct load load;
    char id[64];
    load_start(&load, c, 0);
    load_wait(&load, c, 200);
    client_open(&client, dead->port);
    snprintf(id, sizeof id, "%.8s", ask(&client, "CLUSTER MYID") + 1);
    client_close(&client);
    client_open(&client, other->port);
    expect(&client, "-ERR node * is still connected*", "DYNCLUSTER REMOVE %s", id);
    expect(&client, "-ERR no member has an id with that prefix*", "DYNCLUSTER REMOVE 0123456789");
    expect(&client, "-ERR syntax error", "DYNCLUSTER REMOVE %s NOW", id);
    expect(&client, "-ERR node * is still connected*", "DYNCLUSTER REMOVE %s FORCE", id);
    node_kill(dead);
    expect_soon(&client, "+OK", "DYNCLUSTER REMOVE %s", id); /* it is down */
    expect(&client, "+OK", "DYNCLUSTER REMOVE %s", id);
    WAIT_FOR(is_settled(c, 3));
    load_wait(&load, c, 50);
    load_stop(&load);
    client_close(&client);
    verify_without_any(&load, c);
    node_start(dead); /* with its old disk */
    ask_node(dead, "GET a", "-REMOVED *");
    load_free(&load);
    cluster_free(&c);
}
END_TEST

/* While a member is away nobody joins unless the operator says so. OK says that it has. */
START_TEST(joining_beside_a_member_that_is_away) {
    struct cluster *c = three_of_four(FEW "failure-timeout 2000\n");
    struct node *late = &c->nodes[3];
    char command[64];
    ask_node(&c->nodes[0], "SET a b", "+OK");
    node_kill(&c->nodes[2]);
    cluster_wait(c);
    node_start(late);
    WAIT_FOR(node_log_lines(late, "or DYNCLUSTER JOIN") > 0);
    ask_node(late, "GET a", "-CLUSTERDOWN *");
    snprintf(command, sizeof command, "DYNCLUSTER JOIN 127.0.0.1:%d", c->nodes[0].bus_port);
    ask_node(late, command, "+OK");
    ck_assert_int_eq(node_info(late, "members"), 4);
    node_kill(late);
    node_start(late);
    ck_assert_int_eq(node_info(late, "members"), 4);
    WAIT_FOR(node_info(late, "cluster_open") == 1);
    ask_node(late, "GET a", "\"b\"");
    ask_node(late, command, "-ERR this node belongs to a cluster already");
    node_start(&c->nodes[2]);
    cluster_wait(c);
    WAIT_FOR(is_settled(c, 4));
    ask_node(late, "GET a", "\"b\"");
    cluster_free(&c);
}
END_TEST

/* ---- two clusters ------------------------------------------------------------------------------------ */

START_TEST(a_node_that_gets_its_seeds_too_late_says_so) {
    struct cluster *c = cluster_start(1, "");
    struct cluster *other = cluster_make(1, "");
    struct node *node = &c->nodes[0];
    ask_node(node, "SET a b", "+OK");
    node_install(node, NULL);
    ck_assert_uint_eq(node_log_lines(node, "will not join that of its seeds"), 0);
    node_configure(node, other, "");
    node_install(node, NULL);
    ck_assert_uint_eq(node_log_lines(node, "will not join that of its seeds"), 1);
    cluster_free(&other);
    cluster_free(&c);
}
END_TEST

/* Two clusters born apart, then pointed at each other, stay two. */
START_TEST(two_born_clusters_never_merge) {
    struct cluster *c = cluster_make(4, "");
    struct cluster half = {.count = 2};
    for (size_t i = 0; i < 2; i++) {
        memcpy(half.nodes, &c->nodes[2 * i], 2 * sizeof half.nodes[0]);
        node_configure(&c->nodes[2 * i], &half, "");
        node_configure(&c->nodes[2 * i + 1], &half, "");
    }
    for (size_t i = 0; i < 4; i++) {
        node_launch(&c->nodes[i]);
    }
    for (size_t i = 0; i < 4; i++) {
        WAIT_FOR(node_info(&c->nodes[i], "members_up") == 2);
        WAIT_FOR(node_info(&c->nodes[i], "cluster_open") == 1);
    }
    ask_node(&c->nodes[0], "SET a left", "+OK");
    ask_node(&c->nodes[2], "SET a right", "+OK");
    cluster_stop(c);
    for (size_t i = 0; i < 4; i++) {
        node_configure(&c->nodes[i], c, "");
        node_launch(&c->nodes[i]);
    }
    for (size_t i = 0; i < 4; i++) {
        WAIT_FOR(node_info(&c->nodes[i], "members_up") == 2);
        WAIT_FOR(node_info(&c->nodes[i], "links_refused") > 0);
        ck_assert_int_eq(node_info(&c->nodes[i], "members"), 2);
        ck_assert_uint_ge(
            node_log_lines(&c->nodes[i], "clusters that were founded separately never merge"), 1);
        ask_node(&c->nodes[i], "GET a", i < 2 ? "\"left\"" : "\"right\"");
    }
    cluster_free(&c);
}
END_TEST

static const struct {
    const char *directives;
    const char *named;
} changes[] = {
    {"partitioner md5\n", "partitioner"},
    {"partitioner database\n", "partitioner"},
    {"partitions 64\n", "partitions"},
    {"conflict-resolution last-write-wins\n", "conflict-resolution"},
};

/* What was fixed when the cluster was born: a start with something else says so in one line and does not happen; with
 * the old value the node is back. */
START_TEST(settings_fixed_at_birth) {
    struct cluster *c = cluster_start(2, "");
    struct node *node = &c->nodes[1];
    char text[128];
    ask_node(node, "SET a b", "+OK");
    WAIT_FOR(node_info(node, "cluster_born") == 1);
    node_stop(node);
    for (size_t i = 0; i < COUNT(changes); i++) {
        size_t lines = proc_count_lines(node->log, "");
        node_configure(node, c, changes[i].directives);
        node_launch(node);
        ck_assert_int_eq(proc_wait(node->pid), 1);
        node->pid = 0;
        snprintf(text, sizeof text, "'%s' cannot be changed: the cluster was founded with",
                 changes[i].named);
        ck_assert_uint_ge(node_log_lines(node, text), 1);
        ck_assert_uint_le(proc_count_lines(node->log, ""), lines + 2); /* logged, and said */
    }
    node_configure(node, c, "write-quorum 1\nreplication-factor 5\n");
    node_start(node);
    cluster_wait(c);
    ck_assert_int_eq(node_info(node, "replication_factor"), 3);
    ask_node(node, "GET a", "\"b\"");
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("membership");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, every_order_of_start, 0, 3);
    tcase_add_test(own, a_seed_is_missing);
    tcase_add_loop_test(own, a_seed_that_is_not_met_is_named, 0, COUNT(bad_seeds));
    tcase_add_test(own, the_right_secret);
    tcase_add_test(own, members_go_and_come);
    tcase_add_test(own, a_node_moves);
    tcase_add_test(own, another_machine_takes_its_places);
    tcase_add_loop_test(own, strangers_refuse_each_other, 0, (int)COUNT(strangers));
    tcase_add_test(own, a_node_joins_under_load);
    tcase_add_test(own, transfers_tell_how_far_they_are);
    tcase_add_test(own, a_node_leaves_under_load);
    tcase_add_test(own, a_dead_node_is_removed_under_load);
    tcase_add_test(own, joining_beside_a_member_that_is_away);
    tcase_add_test(own, two_born_clusters_never_merge);
    tcase_add_test(own, a_node_that_gets_its_seeds_too_late_says_so);
    tcase_add_test(own, settings_fixed_at_birth);
    return run_tests(suite);
}
