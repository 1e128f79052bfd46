/* Commands on sorted sets. check_collections compares random ones with Redis. */
#include "redis-tests/lib/large_key.h"
#include "redis-tests/lib/run.h"

static struct cluster *cluster;

static void start(void) {
    cluster = large_key_cluster();
}

static void stop(void) {
    cluster_free(&cluster);
}

START_TEST(a_large_sorted_set) {
    struct client client;
    const int size = large_key_fill(&client, cluster, "'ZADD', KEYS[1], i, 'm' .. i");
    large_key_copy(&client, size, "ZCARD");
    expect_number(&client, size, "ZUNIONSTORE {t}new 2 {t}key {t}key");
    expect(&client, "[\"m5\"]", "ZRANGEBYSCORE {t}new 10 10");
    expect_number(&client, size - 10, "ZREMRANGEBYSCORE {t}new (20 +inf");
    expect_number(&client, size, "ZRANGESTORE {t}new {t}key 0 -1");
    expect_number(&client, size - 1000, "ZREMRANGEBYRANK {t}key 0 -1001");
    expect_number(&client, 1000, "ZINTERCARD 2 {t}key {t}new");
    client_close(&client);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sorted_sets");
    TCase *tcase = run_group(suite, start, stop);
    tcase_add_test(tcase, a_large_sorted_set);
    return run_tests(suite);
}
