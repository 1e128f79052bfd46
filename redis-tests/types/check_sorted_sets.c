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

/* There are too many lookups for one step, so the owner is asked for the members within LIMIT. */
START_TEST(a_page_of_a_large_sorted_set_is_sorted_with_patterns) {
    struct client client;
    client_open(&client, cluster->nodes[_i].port);
    expect(&client, "nil",
           "EVAL \"for i = 1, 2000 do redis.call('ZADD', KEYS[1], -i, i) end\" 1 {p}ids");
    expect(&client, "+OK", "MSET {p}w3 three {p}w1998 late");
    expect(&client, "[\"1998\", \"late\", \"1997\", nil, *\"1699\", nil]",
           "SORT {p}ids DESC LIMIT 2 300 GET # GET {p}w*");
    expect(&client, "[\"3\", \"three\", \"4\", nil, *\"302\", nil]",
           "SORT {p}ids BY nosort DESC LIMIT 2 300 GET # GET {p}w*");
    expect(&client, "[]", "SORT {p}ids LIMIT 2000 300 GET {p}w*");
    expect(&client, ":600", "SORT {p}ids ALPHA LIMIT 1 300 GET # GET {p}w* STORE {p}page");
    expect(&client, "[\"10\", \"\", \"100\"]", "LRANGE {p}page 0 2");
    expect(&client, ":1", "ZADD {p}ids 0 word");
    expect(&client, "-ERR One or more scores*", "SORT {p}ids LIMIT 0 300 GET {p}w*");
    expect(&client, ":1", "DEL {p}ids");
    client_close(&client);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sorted_sets");
    TCase *tcase = run_group(suite, start, stop);
    tcase_add_test(tcase, a_large_sorted_set);
    tcase_add_loop_test(tcase, a_page_of_a_large_sorted_set_is_sorted_with_patterns, 0, 2);
    return run_tests(suite);
}
