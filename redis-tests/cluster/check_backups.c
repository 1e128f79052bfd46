/* Data directories that come back as they were, or are in use twice. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

/* Copies the data of one node to the folder `to`, which is made. */
static void copy_data(const struct node *from, const char *to) {
    struct buf out = {0};
    int status = proc_run(&out, "mkdir -p %s && cp -a %s/data/. %s", to, from->dir, to);
    ck_assert_msg(status == 0, "%d: %s", status, show_text(&out));
    buf_free(&out);
}

static void ask_node(const struct node *node, const char *command, const char *pattern) {
    struct client client;
    client_open(&client, node->port);
    expect(&client, pattern, "%s", command);
    client_close(&client);
}

/* ---- a directory in use twice ---------------------------------------------------------------------- */

/* A cluster of nodes 0 to 2, of which node 0 is off; node 3 has a copy of its data, and ports of its own. */
static struct cluster *copy_first(void) {
    struct cluster *c = cluster_make(4, ""), three = {.count = 3};
    char data[PROC_PATH + 8];
    memcpy(three.nodes, c->nodes, sizeof three.nodes);
    for (size_t i = 0; i < 4; i++) {
        node_configure(&c->nodes[i], &three, "");
    }
    for (size_t i = 0; i < 3; i++) {
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    ask_node(&c->nodes[0], "SET k original", "+OK");
    node_stop(&c->nodes[0]);
    snprintf(data, sizeof data, "%s/data", c->nodes[3].dir);
    copy_data(&c->nodes[0], data);
    return c;
}

/* Somebody starts a copy of node 0 beside it: nobody takes it for node 0, it serves nothing, and both sides say why. */
START_TEST(a_copy_beside_the_original_serves_nothing) {
    struct cluster *c = copy_first();
    struct node *first = &c->nodes[0], *copy = &c->nodes[3];
    node_start(first);
    cluster_wait(c);
    node_start(copy);
    WAIT_FOR(node_log_lines(copy, "another process with your node id is connected") > 0);
    WAIT_FOR(node_log_lines(&c->nodes[1], "another process with your node id") > 0);
    ask_node(copy, "SET k copy", "-CLUSTERDOWN another process uses the id of this node*");
    ask_node(copy, "GET k", "-CLUSTERDOWN another process uses the id of this node*");
    for (size_t i = 0; i < 3; i++) {
        ask_node(&c->nodes[i], "GET k", "\"original\"");
        ck_assert_int_eq(node_info(&c->nodes[i], "members_up"), 3);
    }
    node_stop(copy);
    cluster_free(&c);
}
END_TEST

static bool status_says(const struct node *node, const char *text) {
    return proc_run(NULL, "%s status --from 127.0.0.1:%d | grep -q '%s'",
                    proc_built("src/redynamo-tools"), node->port, text) == 0;
}

START_TEST(a_refused_copy_stays_refused_until_it_is_told_to_join) {
    struct cluster *c = copy_first();
    struct node *first = &c->nodes[0], *copy = &c->nodes[3];
    char join[64];
    snprintf(join, sizeof join, "DYNCLUSTER JOIN 127.0.0.1:%d", c->nodes[1].bus_port);
    node_start(first);
    cluster_wait(c);
    node_start(copy);
    WAIT_FOR(status_says(&c->nodes[1], "refuses a clone of node"));
    ask_node(copy, join, "-*");
    WAIT_FOR(node_log_lines(copy, "It stays refused") == 2);
    node_stop(first);
    node_stop(copy);
    node_start(copy);
    WAIT_FOR(node_info(copy, "links_refused") >= 4);
    ask_node(copy, "FLUSHALL", "-CLUSTERDOWN another process uses the id of this node*");
    ask_node(copy, join, "+OK");
    WAIT_FOR(node_info(copy, "members_up") == 3 && node_info(copy, "cluster_ready") == 1);
    ask_node(copy, "GET k", "\"original\"");
    cluster_free(&c);
}
END_TEST

static bool is_disowned(const struct node *node) {
    struct client client;
    if (!client_try_open(&client, node->port)) {
        return false;
    }
    bool disowned = strstr(ask(&client, "GET k"), "another process uses the id") != NULL;
    client_close(&client);
    return disowned;
}

static bool has_won(const struct node *node, const struct node *rival) {
    return is_disowned(rival) && !is_disowned(node) && node_info(node, "members_up") == 3;
}

/* Both begin at the same moment, and each may meet one of the others first. Then both may stand
 * aside, so the one that is refused first can still win. */
START_TEST(of_two_that_start_together_one_serves) {
    struct cluster *c = copy_first();
    struct node *first = &c->nodes[0], *copy = &c->nodes[3];
    node_launch(copy);
    node_launch(first);
    WAIT_FOR(has_won(first, copy) || has_won(copy, first));
    struct node *other = is_disowned(first) ? copy : first;
    ask_node(other, "GET k", "\"original\"");
    ask_node(other, "SET k more", "+OK");
    ck_assert(is_disowned(first) || is_disowned(copy));
    cluster_free(&c);
}
END_TEST

/* ---- recent snapshots ------------------------------------------------------------------------ */

/* Each is put back as soon as the node before it is ready. */
START_TEST(snapshots_that_are_put_back_in_turn_lose_nothing) {
    struct cluster *c = cluster_start_mixed(3, 1, "");
    char snapshot[PROC_PATH + 16];
    ask_node(&c->nodes[0], "SET k early", "+OK");
    for (size_t i = 0; i < 3; i++) {
        snprintf(snapshot, sizeof snapshot, "%s/snapshot", c->nodes[i].dir);
        node_stop(&c->nodes[i]);
        copy_data(&c->nodes[i], snapshot);
        node_start(&c->nodes[i]);
        cluster_wait(c);
    }
    ask_node(&c->nodes[0], "SET k late", "+OK");
    for (size_t i = 0; i < 3; i++) {
        struct node *node = &c->nodes[i];
        ck_assert_uint_eq(node_log_lines(node, "went back in time"), 0);
        node_stop(node);
        ck_assert_int_eq(proc_run(NULL, "cd %s && rm -r data && mv snapshot data", node->dir), 0);
        node_start(node);
        WAIT_FOR(node_info(node, "members_up") == 3 && node_info(node, "cluster_ready") == 1);
        WAIT_FOR(node_log_lines(node, "has caught up") > 0);
    }
    cluster_wait(c);
    ask_node(&c->nodes[0], "GET k", "\"late\"");
    cluster_free(&c);
}
END_TEST

/* With `appendfsync no` the write has no mark yet, so the first node loses it unnoticed. */
START_TEST(status_waits_until_the_next_rollback_would_be_noticed) {
    struct cluster *c = cluster_start(3, "appendfsync no\nwrite-quorum 3\nrequest-timeout 5000\n");
    char snapshot[PROC_PATH + 16];
    ask_node(&c->nodes[0], "SET k early", "+OK");
    for (size_t i = 0; i < 3; i++) {
        snprintf(snapshot, sizeof snapshot, "%s/snapshot", c->nodes[i].dir);
        node_pause(&c->nodes[i]);
        copy_data(&c->nodes[i], snapshot);
        node_resume(&c->nodes[i]);
    }
    cluster_wait(c);
    ask_node(&c->nodes[0], "SET k late", "+OK");
    for (size_t i = 0; i < 3; i++) {
        struct node *node = &c->nodes[i];
        node_kill(node);
        ck_assert_int_eq(proc_run(NULL, "cd %s && rm -r data && mv snapshot data", node->dir), 0);
        node_start(node);
        WAIT_FOR(proc_run(NULL, "%s status --from 127.0.0.1:%d", proc_built("src/redynamo-tools"),
                          node->port) == 0);
    }
    ask_node(&c->nodes[0], "GET k", "\"late\"");
    cluster_free(&c);
}
END_TEST

/* ---- an old backup --------------------------------------------------------------------------------- */

/* As if the node had run for days. */
static void grow_old(const struct node *node) {
    struct buf out = {0};
    int status = proc_run(&out, "%s %s/data", proc_built("tests/lib/grow_old"), node->dir);
    ck_assert_msg(status == 0, "%d: %s", status, show_text(&out));
    buf_free(&out);
}

static bool all_are_members(const struct cluster *c) {
    struct client client;
    bool all = true;
    for (size_t i = 0; i < c->count; i++) {
        client_open(&client, c->nodes[i].port);
        all &= strstr(ask(&client, "DYNCLUSTER NODES"), "joining") == NULL;
        client_close(&client);
    }
    return all;
}

/* Node 2 comes back with what it had three days ago: a value that was deleted since, and forgotten. That is set aside, and the others fill the node.
 * _i: the node that has the engine sqlite. */
START_TEST(an_old_backup_is_set_aside) {
    struct cluster *c =
        cluster_start_mixed(3, (size_t)_i, "tombstone-grace 0\nrequest-timeout 1000\n");
    struct node *node = &c->nodes[2];
    struct client client;
    char backup[PROC_PATH + 8], data[PROC_PATH + 8];
    snprintf(backup, sizeof backup, "%s/backup", node->dir);
    snprintf(data, sizeof data, "%s/data", node->dir);
    ask_node(node, "SET deleted v", "+OK");
    ask_node(node, "SET kept v", "+OK");
    node_stop(node);
    copy_data(node, backup);
    grow_old(node);
    node_start(node);
    cluster_wait(c);
    ask_node(node, "DEL deleted", ":1");
    WAIT_FOR(node_info(node, "tombstones_reaped") + node_info(&c->nodes[0], "tombstones_reaped") +
                 node_info(&c->nodes[1], "tombstones_reaped") >
             0);
    node_stop(node);
    ck_assert_int_eq(proc_run(NULL, "rm -r %s && mv %s %s", data, backup, data), 0);
    ck_assert_int_eq(proc_run(NULL, "sed -i /^seed/s/127.0.0.1/localhost/ %s", node->conf), 0);
    node_launch(node);
    WAIT_FOR(node_log_lines(node, "this node is rebuilt from the other replicas") > 0);
    cluster_wait(c);
    WAIT_FOR(all_are_members(c));
    for (size_t i = 0; i < 3; i++) {
        ask_node(&c->nodes[i], "GET deleted", "nil");
        ask_node(&c->nodes[i], "GET kept", "\"v\"");
    }
    ck_assert_int_eq(proc_run(NULL, "ls %s/outdated-*/data.db", data), 0);
    client_open(&client, node->port);
    const char *seeds = ask(&client, "CONFIG GET seed"); /* what the operator has said, no more */
    ck_assert_msg(strstr(seeds, "localhost") != NULL && strstr(seeds, "127.0.0.1") == NULL, "%s",
                  seeds);
    client_close(&client);
    cluster_free(&c);
}
END_TEST

/* The same node, which cannot begin anew since a folder lies where its log was: who waits for its pidfile to go learns that it has ended. */
START_TEST(the_pidfile_goes_if_it_cannot_begin_anew) {
    char pidfile[PROC_PATH + 8], directives[3 * PROC_PATH], data[PROC_PATH + 8],
        backup[PROC_PATH + 8];
    struct cluster *c = cluster_start(3, "tombstone-grace 0\nrequest-timeout 1000\n");
    struct node *node = &c->nodes[2];
    snprintf(pidfile, sizeof pidfile, "%s/pid", node->dir);
    snprintf(backup, sizeof backup, "%s/backup", node->dir);
    snprintf(data, sizeof data, "%s/data", node->dir);
    ask_node(node, "SET k v", "+OK");
    node_stop(node);
    copy_data(node, backup);
    grow_old(node);
    node_start(node);
    cluster_wait(c);
    node_stop(node);
    ck_assert_int_eq(proc_run(NULL, "rm -r %s && mv %s %s", data, backup, data), 0);
    snprintf(directives, sizeof directives, "pidfile %s\nlogfile %s/own-log\n", pidfile, node->dir);
    node_configure(node, c, directives);
    node_pause(&c->nodes[0]);
    node_pause(&c->nodes[1]);
    node_start(node);
    WAIT_FOR(access(pidfile, F_OK) == 0);
    ck_assert_int_eq(proc_run(NULL, "cd %s && mv own-log old-log && mkdir own-log", node->dir), 0);
    node_resume(&c->nodes[0]);
    node_resume(&c->nodes[1]);
    ck_assert_int_eq(proc_wait(node->pid), 1);
    node->pid = 0;
    ck_assert_int_ne(access(pidfile, F_OK), 0);
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("backups");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, a_copy_beside_the_original_serves_nothing);
    tcase_add_test(own, a_refused_copy_stays_refused_until_it_is_told_to_join);
    tcase_add_test(own, of_two_that_start_together_one_serves);
    tcase_add_test(own, snapshots_that_are_put_back_in_turn_lose_nothing);
    tcase_add_test(own, status_waits_until_the_next_rollback_would_be_noticed);
    tcase_add_loop_test(own, an_old_backup_is_set_aside, 1, 3);
    tcase_add_test(own, the_pidfile_goes_if_it_cannot_begin_anew);
    return run_tests(suite);
}
