/* Commands on lists. check_collections compares random ones with Redis. */
#include "redis-tests/lib/large_key.h"
#include "redis-tests/lib/run.h"

static struct cluster *cluster;

static void start(void) {
    cluster = large_key_cluster();
}

static void stop(void) {
    cluster_free(&cluster);
}

START_TEST(a_large_list) {
    struct client client;
    const int size = large_key_fill(&client, cluster, "'RPUSH', KEYS[1], i % 1000");
    large_key_copy(&client, size, "LLEN");
    expect_number(&client, size - 1, "LPOS {t}key 0 RANK -1");
    expect(&client, "nil", "LPOS {t}key none");
    expect_number(&client, size, "SORT {t}key STORE {t}new");
    expect(&client, "\"999\"", "LINDEX {t}new -1");
    expect_number(&client, size / 1000, "LREM {t}key 0 7");
    expect(&client, "+OK", "LTRIM {t}key -2 -1");
    expect(&client, "[\"999\", \"0\"]", "LRANGE {t}key 0 -1");
    client_close(&client);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("lists");
    TCase *tcase = run_group(suite, start, stop);
    tcase_add_test(tcase, a_large_list);
    return run_tests(suite);
}
