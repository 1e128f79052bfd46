/* A format means what its commit has written (doc/internals/storage.md). This release reads a key
 * of each type from files of that commit, which fixtures/make-types has made. */
#include <stdio.h>
#include <stdlib.h>

#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define AS_IN_THE_FIXTURE "partitions 16\n"

static const struct {
    const char *folder, *directives;
    int least_format; /* afterwards: one that the old release refuses */
} stores[] = {
    {"blocks", AS_IN_THE_FIXTURE, 29},
    {"killed", AS_IN_THE_FIXTURE, 29},
    {"sqlite", AS_IN_THE_FIXTURE "storage-engine sqlite\n", 115},
};

static void unpack(const struct node *node, const char *folder) {
    ck_assert_int_eq(proc_run(NULL, "tar -xJf '%s' -C '%s' %s",
                              proc_source("redis-tests/fixtures/6fab61a5.tar.xz"), node->dir,
                              folder),
                     0);
}

static void expect_each_type(const struct node *node) {
    struct buf differences = {0};
    const int status =
        proc_run(&differences, /* redis-cli adds the seconds of a slow command as a line */
                 "cd '%s' && redis-cli -p %d --no-raw <types-read.txt | grep -v '^([0-9.]*s)$' | "
                 "diff types-replies.txt -",
                 proc_source("redis-tests/fixtures"), node->port);
    ck_assert_msg(status == 0, "%.1000s", (const char *)buf_data(&differences));
    buf_free(&differences);
}

START_TEST(old_data_directories_are_read) {
    struct cluster *c = cluster_make(1, stores[_i].directives);
    struct node *node = &c->nodes[0];
    unpack(node, stores[_i].folder);
    ck_assert_int_eq(proc_run(NULL, "cd '%s' && mv %s/* data", node->dir, stores[_i].folder), 0);
    node_start(node);
    cluster_wait(c);
    expect_each_type(node);
    WAIT_FOR(node_info(node, "store_format") >= stores[_i].least_format);
    cluster_free(&c);
}
END_TEST

START_TEST(an_old_backup_is_restored) {
    struct cluster *c = cluster_make(1, AS_IN_THE_FIXTURE);
    struct node *node = &c->nodes[0];
    unpack(node, "backup");
    ck_assert_int_eq(proc_run(NULL, "'%s' restore '%s/backup' --dir '%s/data'",
                              proc_built("src/redynamo-tools"), node->dir, node->dir),
                     0);
    node_start(node);
    cluster_wait(c);
    expect_each_type(node);
    cluster_free(&c);
}
END_TEST

int main(void) {
    const int count = sizeof stores / sizeof *stores;
    Suite *suite = suite_create("formats");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, old_data_directories_are_read, 0, count);
    tcase_add_test(own, an_old_backup_is_restored);
    return run_tests(suite);
}
