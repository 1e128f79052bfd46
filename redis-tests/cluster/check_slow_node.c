/* An owner whose syncs are slow (lib/slow_sync.c) is replaced and named, and gets its partition
 * back. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

/* With so long timeouts a busy machine causes neither takeovers nor errors. */
#define SETTINGS "partitions 64\nrequest-timeout 20000\nfailure-timeout 60000\n"

enum { NODES = 3, NEEDS_ATTENTION = 3 };

struct run {
    struct cluster *cluster;
    struct node *owner, *third; /* the client is at neither */
    struct client client;
    int count;
};

static void find_mark(const struct node *node, char path[PROC_PATH]) {
    (void)snprintf(path, PROC_PATH, "%.400s/slow-syncs", node->dir);
}

static void set_slow(const struct node *node, bool is_slow) {
    char path[PROC_PATH];
    find_mark(node, path);
    ck_assert_int_eq(is_slow ? symlink(".", path) : unlink(path), 0);
}

static void launch(struct node *node) {
    char path[PROC_PATH];
    find_mark(node, path);
    setenv("SLOW_SYNC_FILE", path, 1);
    setenv("LD_PRELOAD", proc_built("redis-tests/lib/slow_sync.so"), 1);
    node_launch(node);
    unsetenv("LD_PRELOAD");
}

static void open_client(struct run *run, const struct node *node) {
    client_open(&run->client, node->port);
    expect(&run->client, "+OK", "SELECT 1");
    expect_soon(&run->client, ":0", "INCRBY count 0");
}

/* Starts all nodes. */
static struct run begin(struct cluster *cluster) {
    struct run run = {.cluster = cluster};
    size_t at = 0;
    for (size_t i = 0; i < NODES; i++) {
        launch(&cluster->nodes[i]);
    }
    cluster_wait(cluster);
    open_client(&run, &cluster->nodes[0]);
    client_close(&run.client);
    WAIT_FOR(node_info(&cluster->nodes[++at % NODES], "partitions_led") > 0);
    run.owner = &cluster->nodes[at % NODES];
    run.third = &cluster->nodes[(at + 1) % NODES];
    open_client(&run, &cluster->nodes[(at + 2) % NODES]);
    return run;
}

static void end(struct run *run) {
    client_close(&run->client);
    cluster_free(&run->cluster);
}

/* Returns a field of the first owner's INFO afterwards. */
static long long increment(struct run *run, const char *field) {
    char reply[16];
    (void)snprintf(reply, sizeof reply, ":%d", ++run->count);
    expect(&run->client, reply, "INCR count");
    return node_info(run->owner, field);
}

static bool is_named_by_status(const struct run *run) {
    struct buf said = {0};
    char line[64];
    const int status = proc_run(&said, "%s status --from 127.0.0.1:%d",
                                proc_built("src/redynamo-tools"), run->third->port);
    (void)snprintf(line, sizeof line, "127.0.0.1:%d has a slow disk", run->owner->port);
    const bool is_named = strstr((const char *)buf_data(&said), line) != NULL;
    buf_free(&said);
    return is_named && status == NEEDS_ATTENTION;
}

/* With sqlite the event loop itself waits for the disk. */
START_TEST(a_slow_owner_is_replaced) {
    static const char *const settings[] = {SETTINGS "strict-databases 1\n",
                                           SETTINGS "appendfsync always\nstorage-engine sqlite\n",
                                           SETTINGS "appendfsync always\n"};
    struct run run = begin(cluster_make(NODES, settings[_i]));
    set_slow(run.owner, true);
    WAIT_FOR(increment(&run, "slow_disk") == 1);
    WAIT_FOR(increment(&run, "partitions_led") == 0);
    ck_assert(is_named_by_status(&run));
    ck_assert_uint_eq(node_log_lines(run.owner, "The disk of this node is slow"), 1);
    WAIT_FOR(node_log_lines(run.third, "says that it is slow") > 0);
    set_slow(run.owner, false);
    if (_i == 2) {
        WAIT_FOR(increment(&run, "partitions_led") > 0);
        ck_assert(!is_named_by_status(&run));
    }
    end(&run);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("slow_node");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, a_slow_owner_is_replaced, 0, 3);
    return run_tests(suite);
}
