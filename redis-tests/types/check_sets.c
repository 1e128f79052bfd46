/* Commands on sets. check_collections compares random ones with Redis. */
#include "redis-tests/lib/large_key.h"
#include "redis-tests/lib/run.h"

static struct cluster *cluster;

static void start(void) {
    cluster = large_key_cluster();
}

static void stop(void) {
    cluster_free(&cluster);
}

START_TEST(a_large_set) {
    struct client client;
    const int size = large_key_fill(&client, cluster, "'SADD', KEYS[1], i");
    large_key_copy(&client, size, "SCARD");
    expect_number(&client, size, "SUNIONSTORE {t}new {t}key {t}none");
    expect(&client, ":1", "SREM {t}new 77");
    expect(&client, "[\"77\"]", "SDIFF {t}key {t}new");
    expect_number(&client, size - 1, "SINTERSTORE {t}copy {t}key {t}new");
    client_close(&client);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sets");
    TCase *tcase = run_group(suite, start, stop);
    tcase_add_test(tcase, a_large_set);
    return run_tests(suite);
}
