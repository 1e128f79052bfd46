/* Keys of release 0.1.0 whose names begin like those of a database can be read: from its data
 * directory, also after release 0.2.0 has run on that, and from a backup.
 *
 * fixtures/make-reserved has made the files, with the keys and values of fixtures/reserved.txt. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define AS_IN_THE_FIXTURE "partitions 16\nreplication-factor 1\nread-quorum 1\nwrite-quorum 1\n"
#define CONVERTED "keys of release 0.1.0"
#define AMBIGUOUS "\"in the slot of database 6444\""

/* Unpacks one folder of the fixture as the folder `to` of the node. */
static void unpack(const struct node *node, const char *folder, const char *to) {
    ck_assert_int_eq(
        proc_run(NULL, "mkdir -p '%s/%s' && tar -xJf '%s' -C '%s/%s' --strip-components=1 %s",
                 node->dir, to, proc_source("redis-tests/fixtures/reserved.tar.xz"), node->dir, to,
                 folder),
        0);
}

enum source {
    OLDEST,   /* files of release 0.1.0 */
    UPGRADED, /* after release 0.2.0 has set k in database 1 */
    BACKUP    /* of that, in which nothing tells one of the keys from a key of database 6444 */
};

/* Each key has its value, is listed, and is in no other database. */
static void expect_keys(const struct node *node, enum source source) {
    FILE *list = fopen(proc_source("redis-tests/fixtures/reserved.txt"), "r");
    struct client client;
    char line[256];
    char count[16];
    int keys = 0;
    ck_assert_ptr_nonnull(list);
    client_open(&client, node->port);
    while (fgets(line, sizeof line, list) != NULL) {
        line[strcspn(line, "\n")] = 0;
        char *value = strstr(line, "\" \"") + 2;
        value[-1] = 0;
        if (source == BACKUP && strcmp(value, AMBIGUOUS) == 0) {
            continue;
        }
        expect(&client, value, "GET %s", line);
        ck_assert_msg(strstr(ask(&client, "KEYS *"), line) != NULL, "%s is not listed", line);
        keys++;
    }
    ck_assert_int_eq(fclose(list), 0);
    ck_assert_int_ge(keys, 8);
    (void)snprintf(count, sizeof count, ":%d", keys);
    expect(&client, count, "DBSIZE");
    expect(&client, "+OK", "SELECT 1");
    expect(&client, source != OLDEST ? "\"of database 1\"" : "nil", "GET k");
    expect(&client, source != OLDEST ? ":1" : ":0", "DBSIZE");
    client_close(&client);
}

static void expect_sound_store(const struct node *node) {
    struct buf says = {0};
    const int status = proc_run(&says, "'%s' --check-store '%s/data' 2>&1",
                                proc_built("src/redynamo-server"), node->dir);
    ck_assert_msg(status == 0, "%s", (const char *)buf_data(&says));
    buf_free(&says);
}

/* The second start finds nothing more to convert. */
static void start_twice(struct cluster *c, enum source source) {
    for (int round = 0; round < 2; round++) {
        node_start(&c->nodes[0]);
        cluster_wait(c);
        expect_keys(&c->nodes[0], source);
        ck_assert_uint_eq(node_log_lines(&c->nodes[0], CONVERTED), 1);
        node_stop(&c->nodes[0]);
        expect_sound_store(&c->nodes[0]);
    }
}

static const char *const folders[] = {"killed", "stopped", "upgraded"};

START_TEST(from_a_data_directory) {
    struct cluster *c = cluster_make(1, AS_IN_THE_FIXTURE);
    unpack(&c->nodes[0], folders[_i], "data");
    expect_sound_store(&c->nodes[0]);
    start_twice(c, strcmp(folders[_i], "upgraded") == 0 ? UPGRADED : OLDEST);
    cluster_free(&c);
}
END_TEST

START_TEST(from_a_backup_restored_as_a_directory) {
    struct cluster *c = cluster_make(1, AS_IN_THE_FIXTURE);
    const struct node *node = &c->nodes[0];
    unpack(node, "backup", "backup");
    ck_assert_int_eq(proc_run(NULL, "'%s' restore '%s/backup' --dir '%s/data' --storage-engine %s",
                              proc_built("src/redynamo-tools"), node->dir, node->dir,
                              _i == 0 ? "blocks" : "sqlite"),
                     0);
    start_twice(c, BACKUP);
    cluster_free(&c);
}
END_TEST

START_TEST(from_a_backup_restored_to_a_cluster) {
    struct cluster *c = cluster_start(3, "databases 8192\n");
    const struct node *node = &c->nodes[0];
    unpack(node, "backup", "backup");
    ck_assert_int_eq(proc_run(NULL, "'%s' restore '%s/backup' --to 127.0.0.1:%d",
                              proc_built("src/redynamo-tools"), node->dir, node->port),
                     0);
    expect_keys(&c->nodes[1], BACKUP);
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("old_keys");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, from_a_data_directory, 0, sizeof folders / sizeof *folders);
    tcase_add_loop_test(own, from_a_backup_restored_as_a_directory, 0, 2);
    tcase_add_test(own, from_a_backup_restored_to_a_cluster);
    return run_tests(suite);
}
