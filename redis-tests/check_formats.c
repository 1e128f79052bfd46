/* A format means what its commit has written (doc/internals/storage.md). This release reads a key of each
 * type from files of that commit, which fixtures/make-types has made. With that commit's server in
 * $RD_OLD_SERVER, that one must also read what this release writes under the same number. */
#include <stdio.h>
#include <stdlib.h>

#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define AS_IN_THE_FIXTURE "partitions 16\nmax-inline-elements 100\n"

static const struct {
    const char *folder, *directives;
    int format;
} stores[] = {
    {"blocks", AS_IN_THE_FIXTURE, 9},
    {"killed", AS_IN_THE_FIXTURE, 9},
    {"sqlite", AS_IN_THE_FIXTURE "storage-engine sqlite\n", 109},
};

static void unpack(const struct node *node, const char *folder) {
    ck_assert_int_eq(proc_run(NULL, "tar -xJf '%s' -C '%s' %s",
                              proc_source("redis-tests/fixtures/6fab61a5.tar.xz"), node->dir,
                              folder),
                     0);
}

static void write_each_type(const struct node *node) {
    ck_assert_int_eq(proc_run(NULL, "redis-cli -p %d <'%s' >/dev/null", node->port,
                              proc_source("redis-tests/fixtures/types-write.txt")),
                     0);
}

static void expect_each_type(const struct node *node) {
    struct buf differences = {0};
    const int status =
        proc_run(&differences,
                 "cd '%s' && redis-cli -p %d --no-raw <types-read.txt | diff types-replies.txt -",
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
    ck_assert_int_eq(node_info(node, "store_format"), stores[_i].format);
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

/* The old release founds the cluster: one that this release has founded uses trees at once. */
START_TEST(the_old_release_reads_what_is_written_today) {
    struct cluster *c = cluster_make(1, stores[_i].directives);
    struct node *node = &c->nodes[0];
    node->program = node_old_server();
    node_start(node);
    ck_assert_int_eq(proc_run(NULL, "redis-cli -p %d del nothing >/dev/null", node->port), 0);
    node_stop(node);
    node->program = NULL;
    node_start(node);
    write_each_type(node);
    ck_assert_int_eq(node_info(node, "store_format"), stores[_i].format);
    if (_i == 1) {
        node_kill(node);
    } else {
        node_stop(node);
    }
    node->program = node_old_server();
    ck_assert_int_eq(proc_run(NULL, "'%s' --check-store '%s/data'", node->program, node->dir), 0);
    node_start(node);
    cluster_wait(c);
    expect_each_type(node);
    cluster_free(&c);
}
END_TEST

/* The first node takes the writes. It is of the old release (0), or the only one of this (1). */
START_TEST(each_type_passes_between_the_releases) {
    struct cluster *c = cluster_make(3, AS_IN_THE_FIXTURE "write-quorum 3\n");
    for (int i = 0; i < 3; i++) {
        c->nodes[i].program = (i == 0) == (_i == 0) ? node_old_server() : NULL;
        node_launch(&c->nodes[i]);
    }
    cluster_wait(c);
    write_each_type(&c->nodes[0]);
    for (int i = 0; i < 3; i++) {
        expect_each_type(&c->nodes[i]);
        ck_assert_int_eq(node_info(&c->nodes[i], "frames_refused"), 0);
    }
    cluster_free(&c);
}
END_TEST

int main(void) {
    const int count = sizeof stores / sizeof *stores;
    Suite *suite = suite_create("formats");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, old_data_directories_are_read, 0, count);
    tcase_add_test(own, an_old_backup_is_restored);
    if (node_old_server() != NULL && !node_old_server_is_first()) {
        tcase_add_loop_test(own, the_old_release_reads_what_is_written_today, 0, count);
        tcase_add_loop_test(own, each_type_passes_between_the_releases, 0, 2);
    }
    return run_tests(suite);
}
