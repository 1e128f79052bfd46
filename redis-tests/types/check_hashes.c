/* Commands on hashes. check_collections compares random ones with Redis. */
#include "redis-tests/lib/large_key.h"
#include "redis-tests/lib/run.h"

static struct cluster *cluster;

static void start(void) {
    cluster = large_key_cluster();
}

static void stop(void) {
    cluster_free(&cluster);
}

START_TEST(a_large_hash) {
    struct client client;
    const int size = large_key_fill(&client, cluster, "'HSET', KEYS[1], 'f' .. i, i");
    large_key_copy(&client, size, "HLEN");
    redisReply *step = redisCommand(client.redis, "HSCAN {t}key 0 COUNT 7 NOVALUES");
    ck_assert_uint_eq(step->element[1]->elements, 7);
    freeReplyObject(step);
    expect(&client, ":10", "HINCRBY {t}key f9 1");
    expect(&client, "[\"*\", [\"10\"]]", "DYNGET {t}key ELEMENT f9");
    expect(&client, "[[\"type\", \"hash\", \"element\", \"f8\", \"value\", \"8\", *]]",
           "DYNSIBLINGS {t}key f8");
    client_close(&client);
}
END_TEST

static size_t scan_two_fields(struct client *client) {
    redisReply *step = redisCommand(client->redis, "HSCAN few 0 COUNT 2 NOVALUES");
    const size_t count = step->element[1]->elements;
    freeReplyObject(step);
    return count;
}

START_TEST(a_long_value_makes_hscan_heed_count) {
    struct client client;
    client_open(&client, cluster->nodes[0].port);
    expect(&client, ":5", "HSET few a 1 b 2 c 3 d 4 e %064d", 5);
    ck_assert_uint_eq(scan_two_fields(&client), 5);
    expect(&client, ":0", "HSET few e %065d", 5);
    ck_assert_uint_eq(scan_two_fields(&client), 2);
    client_close(&client);
}
END_TEST

START_TEST(restore_leaves_out_expired_fields) {
    struct client client;
    client_open(&client, cluster->nodes[0].port);
    expect(&client, ":2", "HSET {r}old gone 1 stays 1");
    expect(&client, "nil",
           "EVAL \"redis.call('HPEXPIRE', KEYS[1], 1, 'FIELDS', 1, 'gone') "
           "redis.call('SET', KEYS[2], redis.call('DUMP', KEYS[1])) "
           "redis.call('HDEL', KEYS[1], 'stays') "
           "redis.call('SET', KEYS[3], redis.call('DUMP', KEYS[1]))\" 3 {r}old {r}both {r}one");
    expect_soon(&client, ":0", "EXISTS {r}old");
    static const char restore[] =
        "EVAL \"redis.call('RESTORE', KEYS[1], 0, redis.call('GET', KEYS[2]), 'REPLACE') "
        "return {redis.call('EXISTS', KEYS[1]), redis.call('HKEYS', KEYS[1])}\" 2 {r}new";
    expect(&client, "[:1, [\"stays\"]]", "%s {r}both", restore);
    expect(&client, "[:0, []]", "%s {r}one", restore);
    expect(&client, ":0", "EXISTS {r}new");
    client_close(&client);
}
END_TEST

/* Otherwise each read of the next minute would go over them again. */
START_TEST(a_read_removes_expired_fields) {
    struct cluster *alone = cluster_start(1, "");
    struct client client;
    client_open(&client, alone->nodes[0].port);
    expect(&client, "nil",
           "EVAL \"for i = 1, 2000 do redis.call('HSET', KEYS[1], i, ('v'):rep(50)) end\" 1 h");
    expect(&client, "nil",
           "EVAL \"for i = 1, 2000, 2 do redis.call('HPEXPIRE', KEYS[1], 1, 'FIELDS', 1, i) end\" "
           "1 h");
    const long long puts = node_info(&alone->nodes[0], "store_puts");
    expect_soon(&client, ":1000", "HLEN h");
    ck_assert_int_gt(node_info(&alone->nodes[0], "store_puts"), puts + 10);
    client_close(&client);
    cluster_free(&alone);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("hashes");
    TCase *tcase = run_group(suite, start, stop);
    tcase_add_test(tcase, a_large_hash);
    tcase_add_test(tcase, a_long_value_makes_hscan_heed_count);
    tcase_add_test(tcase, restore_leaves_out_expired_fields);
    tcase_add_test(tcase, a_read_removes_expired_fields);
    return run_tests(suite);
}
