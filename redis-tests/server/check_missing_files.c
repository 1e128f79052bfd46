/* Files of the data directory that are deleted, emptied or moved, after a crash or while the node
 * runs; and what looks like that, but loses nothing. */
#include <stdio.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define BLOCKS "partitions 16\nstorage-engine blocks\n"
#define SQLITE "partitions 16\nstorage-engine sqlite\n"
#define UNSYNCED "appendfsync no\n"

static const char *const engines[] = {BLOCKS, SQLITE};

static void in_dir(const struct node *node, const char *command) {
    ck_assert_msg(proc_run(NULL, "cd %s/data && (%s)", node->dir, command) == 0, "%s", command);
}

static void expect_at(const struct node *node, const char *reply, const char *command) {
    struct client client;
    client_open(&client, node->port);
    expect_soon(&client, reply, "%s", command);
    client_close(&client);
}

/* The key "old" is in the main file, and "new" only in a journal or the write-ahead log. */
static struct cluster *start_with_keys(const char *directives) {
    struct cluster *c = cluster_start(1, directives);
    expect_at(&c->nodes[0], "+OK", "SET old 1");
    node_stop(&c->nodes[0]);
    node_start(&c->nodes[0]);
    expect_at(&c->nodes[0], "+OK", "SET new 1");
    return c;
}

static const struct {
    const char *directives, *slip, *error;
} losses[] = {
    {BLOCKS, "mv journal* ../kept", "journal0 is missing"},
    {BLOCKS, "mv journal1 ../kept && rm -f data.in-use", "journal1 is missing"},
    {BLOCKS UNSYNCED, "cp journal0 ../kept && : >journal0", "journal0 is missing or empty"},
    {BLOCKS, "mv data.db ../kept", "data.db is missing"},
    {BLOCKS, "mv data.blocks ../kept", "data.blocks: No such file"},
    {SQLITE, "mv data.db-* ../kept", "data.db-wal is missing"},
    {SQLITE UNSYNCED, "cp data.db-wal ../kept && : >data.db-wal", "data.db-wal is missing"},
    {SQLITE, "mv data.db ../kept", "data.db is missing"},
};

START_TEST(a_start_is_refused_until_the_files_are_back) {
    struct cluster *c = start_with_keys(losses[_i].directives);
    struct node *node = &c->nodes[0];
    node_kill(node);
    in_dir(node, "mkdir ../kept");
    in_dir(node, losses[_i].slip);
    node_expect_refusal(node, losses[_i].error);
    ck_assert_int_eq(
        proc_run(NULL, "%s --check-store %s/data", proc_built("src/redynamo-server"), node->dir),
        1);
    node_expect_refusal(node, losses[_i].error); /* a service manager tries again */
    in_dir(node, "mv ../kept/* .");
    node_start(node);
    expect_at(node, ":2", "EXISTS old new");
    cluster_free(&c);
}
END_TEST

static const struct {
    const char *directives, *command, *keys;
} starts[] = {
    {BLOCKS, "rm -f data.db-shm data.reserve data.in-use redynamo.lock", ":2"},
    {SQLITE, "sqlite3 data.db 'SELECT count(*) FROM objects' && test ! -e data.db-wal", ":2"},
    /* The operator accepts the loss. */
    {BLOCKS, "rm journal* && touch data.db.damaged", ":1"},
    {SQLITE, "rm data.db-wal && touch data.db.rebuild", ":1"},
    /* A crash while outdated data was being moved aside. */
    {BLOCKS, "rm -f data.in-use && mkdir outdated-1 && mv journal* outdated-1", ":1"},
};

START_TEST(there_is_no_false_alarm) {
    struct cluster *c = start_with_keys(starts[_i].directives);
    struct node *node = &c->nodes[0];
    node_kill(node);
    in_dir(node, starts[_i].command);
    node_start(node);
    node_kill(node);
    node_start(node);
    expect_at(node, starts[_i].keys, "EXISTS old new");
    cluster_free(&c);
}
END_TEST

START_TEST(a_node_without_files_refuses_writes_and_can_be_backed_up) {
    struct cluster *c = start_with_keys(engines[_i]);
    struct node *node = &c->nodes[0];
    char tools[PROC_PATH];
    (void)snprintf(tools, sizeof tools, "%s", proc_built("src/redynamo-tools"));
    in_dir(node, "rm *");
    WAIT_FOR(node_log_lines(node, "has been deleted, moved or replaced") == 1);
    ck_assert_int_eq(proc_run(NULL, "%s status --from 127.0.0.1:%d", tools, node->port), 3);
    expect_at(node, "-*", "SET late 1");
    ck_assert_int_eq(
        proc_run(NULL, "%s backup %s/backup --from 127.0.0.1:%d", tools, node->dir, node->port), 0);
    node_stop(node);
    node_expect_refusal(node, "data.db is missing");
    ck_assert_int_eq(
        proc_run(NULL, "%s restore %s/backup --dir %s/data", tools, node->dir, node->dir), 0);
    node_start(node);
    expect_at(node, ":2", "EXISTS old new late");
    cluster_free(&c);
}
END_TEST

START_TEST(writes_resume_when_a_file_is_moved_back) {
    struct cluster *c = start_with_keys(engines[_i]);
    struct node *node = &c->nodes[0];
    in_dir(node, "mv data.db .. && cp ../data.db .");
    WAIT_FOR(node_info(node, "store_writable") == 0);
    expect_at(node, "-*", "SET late 1");
    in_dir(node, "mv ../data.db .");
    expect_at(node, "+OK", "SET late 1");
    node_kill(node);
    node_start(node);
    expect_at(node, ":3", "EXISTS old new late");
    cluster_free(&c);
}
END_TEST

START_TEST(a_deleted_lock_file_lets_no_second_process_in) {
    struct cluster *c = cluster_start(1, engines[_i]);
    in_dir(&c->nodes[0], "rm redynamo.lock");
    node_expect_refusal(&c->nodes[0], "is in use by another process");
    expect_at(&c->nodes[0], "+OK", "SET key 1");
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("missing files");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, a_start_is_refused_until_the_files_are_back, 0, COUNT(losses));
    tcase_add_loop_test(own, there_is_no_false_alarm, 0, COUNT(starts));
    tcase_add_loop_test(own, a_node_without_files_refuses_writes_and_can_be_backed_up, 0,
                        COUNT(engines));
    tcase_add_loop_test(own, writes_resume_when_a_file_is_moved_back, 0, COUNT(engines));
    tcase_add_loop_test(own, a_deleted_lock_file_lets_no_second_process_in, 0, COUNT(engines));
    return run_tests(suite);
}
