/* Commands on all of a large key. A long run has 2 million elements in each. */
#include <stdio.h>
#include <stdlib.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "tests/lib/run.h"

#define FILLED_AT_ONCE 1000

static struct cluster *cluster;
static struct client client;
static int size;

static void start(void) {
    cluster = cluster_start(3, "request-timeout 60000\nfailure-timeout 120000\n"
                               "busy-reply-threshold 0\nanti-entropy no\n");
}

static void stop(void) {
    cluster_free(&cluster);
}

/* `arguments`: those of redis.call, in Lua, for each number `i` from 1 to `size`. */
static void fill(const char *arguments) {
    for (int first = 1; first <= size; first += FILLED_AT_ONCE)
        expect(&client, ":1", "EVAL \"for i = %d, %d do redis.call(%s) end return 1\" 1 {t}key",
               first, first + FILLED_AT_ONCE - 1, arguments);
}

static void begin(const char *arguments) {
    size = test_long() ? 2000000 : 2 * FILLED_AT_ONCE;
    client_open(&client, cluster->nodes[0].port);
    expect(&client, ":*", "DEL {t}key {t}copy {t}new");
    fill(arguments);
}

static void expect_number(int number, const char *command) {
    char text[16];
    (void)snprintf(text, sizeof text, ":%d", number);
    expect(&client, text, "%s", command);
}

static void restore_as_new(void) {
    redisReply *dump = redisCommand(client.redis, "DUMP {t}key");
    ck_assert_msg(dump->type == REDIS_REPLY_STRING, "%s", dump->str);
    redisReply *reply =
        redisCommand(client.redis, "RESTORE {t}new 0 %b REPLACE", dump->str, dump->len);
    ck_assert_str_eq(reply->str, "OK");
    freeReplyObject(dump);
    freeReplyObject(reply);
}

/* `counter`: the command that counts its elements. */
static void copy_in_all_ways(const char *counter) {
    char line[32];
    (void)snprintf(line, sizeof line, "%s {t}new", counter);
    restore_as_new();
    expect_number(size, line);
    expect(&client, ":1", "COPY {t}key {t}copy");
    expect(&client, "+OK", "RENAME {t}copy {t}new");
    expect_number(size, line);
    expect(&client, ":1", "EXPIREAT {t}new 9999999999");
    expect(&client, ":1", "MOVE {t}new 1");
    expect(&client, ":0", "EXISTS {t}new");
    expect(&client, "+OK", "SELECT 1");
    expect_number(size, line);
    expect(&client, ":9999999999", "EXPIRETIME {t}new");
    expect(&client, ":1", "DEL {t}new");
    expect(&client, "+OK", "SELECT 0");
}

START_TEST(a_list) {
    begin("'RPUSH', KEYS[1], i % 1000");
    copy_in_all_ways("LLEN");
    expect_number(size - 1, "LPOS {t}key 0 RANK -1");
    expect(&client, "nil", "LPOS {t}key none");
    expect_number(size, "SORT {t}key STORE {t}new");
    expect(&client, "\"999\"", "LINDEX {t}new -1");
    expect_number(size / 1000, "LREM {t}key 0 7");
    expect(&client, "+OK", "LTRIM {t}key -2 -1");
    expect(&client, "[\"999\", \"0\"]", "LRANGE {t}key 0 -1");
    client_close(&client);
}
END_TEST

START_TEST(a_sorted_set) {
    begin("'ZADD', KEYS[1], i, 'm' .. i");
    copy_in_all_ways("ZCARD");
    expect_number(size, "ZUNIONSTORE {t}new 2 {t}key {t}key");
    expect(&client, "[\"m5\"]", "ZRANGEBYSCORE {t}new 10 10");
    expect_number(size - 10, "ZREMRANGEBYSCORE {t}new (20 +inf");
    expect_number(size, "ZRANGESTORE {t}new {t}key 0 -1");
    expect_number(size - 1000, "ZREMRANGEBYRANK {t}key 0 -1001");
    expect_number(1000, "ZINTERCARD 2 {t}key {t}new");
    client_close(&client);
}
END_TEST

START_TEST(a_set) {
    begin("'SADD', KEYS[1], i");
    copy_in_all_ways("SCARD");
    expect_number(size, "SUNIONSTORE {t}new {t}key {t}none");
    expect(&client, ":1", "SREM {t}new 77");
    expect(&client, "[\"77\"]", "SDIFF {t}key {t}new");
    expect_number(size - 1, "SINTERSTORE {t}copy {t}key {t}new");
    client_close(&client);
}
END_TEST

START_TEST(a_hash) {
    begin("'HSET', KEYS[1], 'f' .. i, i");
    copy_in_all_ways("HLEN");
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

START_TEST(a_stream_whose_entries_are_all_pending) {
    begin("'XADD', KEYS[1], i, 'f', 'v'");
    expect(&client, "+OK", "XGROUP CREATE {t}key g 0");
    for (int read = 0; read < size; read += FILLED_AT_ONCE)
        expect(&client, "*", "XREADGROUP GROUP g c COUNT %d STREAMS {t}key >", FILLED_AT_ONCE);
    expect(&client, ":1", "COPY {t}key {t}copy");
    restore_as_new();
    expect_number(size, "XGROUP DELCONSUMER {t}new g c");
    expect_number(size - 10, "XTRIM {t}key MAXLEN 10");
    expect(&client, "[*\"lag\", :0]]", "XINFO GROUPS {t}key");
    client_close(&client);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("whole_keys");
    TCase *tcase = run_group(suite, start, stop);
    tcase_add_test(tcase, a_list);
    tcase_add_test(tcase, a_sorted_set);
    tcase_add_test(tcase, a_set);
    tcase_add_test(tcase, a_hash);
    tcase_add_test(tcase, a_stream_whose_entries_are_all_pending);
    return run_tests(suite);
}
