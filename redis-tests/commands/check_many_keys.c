/* Commands with more keys than one transaction takes. */
#include <stdio.h>
#include <stdlib.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define SETTINGS "partitions 16\nrequest-timeout 60000\nfailure-timeout 60000\n"

enum { ABOVE_64_MB = 131073, NAME_BYTES = 8 };

/* Sends `command` with the words 0, 1, 2 and so on. The reply is to be freed. */
static redisReply *call_with(struct client *client, const char *command, int words) {
    const char **argv = calloc((size_t)words + 1, sizeof *argv);
    char (*names)[NAME_BYTES] = calloc((size_t)words, sizeof *names);
    ck_assert(argv != NULL && names != NULL);
    argv[0] = command;
    for (int i = 0; i < words; i++) {
        (void)snprintf(names[i], NAME_BYTES, "%d", i % 1000000);
        argv[i + 1] = names[i];
    }
    redisReply *reply = client_call(client, words + 1, argv, NULL);
    free((void *)argv);
    free(names);
    ck_assert_ptr_nonnull(reply);
    return reply;
}

static void expect_refusal(struct client *client, const char *command, int words) {
    redisReply *reply = call_with(client, command, words);
    ck_assert_int_eq(reply->type, REDIS_REPLY_ERROR);
    ck_assert_str_eq(reply->str,
                     "TOOLARGE this command takes at most 131072 keys; nothing was written");
    freeReplyObject(reply);
}

START_TEST(a_write_of_too_many_keys_is_refused_whole) {
    struct cluster *cluster = cluster_start(1, SETTINGS "max-transaction-size 64mb\n");
    struct client client;
    client_open(&client, cluster->nodes[0].port);
    expect(&client, "+OK", "SELECT 1");
    expect(&client, "+OK", "SET 0 kept");
    expect_refusal(&client, "DEL", ABOVE_64_MB);
    expect_refusal(&client, "MSET", 2 * ABOVE_64_MB);
    expect(&client, "[\"0\"]", "KEYS *");
    expect(&client, "\"kept\"", "GET 0");
    client_close(&client);
    cluster_free(&cluster);
}
END_TEST

/* The smallest limit is 100,000 keys. Each script finds some keys among the missing ones. The first
 * runs in the event loop, the others as jobs: in a whole database, and in the sharded one. */
START_TEST(missing_keys_count_for_no_limit_of_a_script) {
    struct cluster *cluster =
        cluster_start(1, SETTINGS "max-transaction-size 1mb\nscript-time-limit 600000\n");
    struct client client;
    client_open(&client, cluster->nodes[0].port);
    expect(&client, "+OK", "CONFIG SET busy-reply-threshold %d", _i == 0 ? 60000 : 1);
    expect(&client, "+OK", "SELECT %d", _i < 2);
    expect(&client, "+OK", "MSET {k}7 v {k}7000 v {k}70000 v {k}70001 v {k}stays v");
    expect(&client, ":1", "DEL {k}70001");
    expect(&client, ":1", "HSET {k}100000 f v");
    expect(&client, ":4",
           "EVAL \"local n, keys = 0, {} for i = 0, 104 do "
           "for k = 1, 1000 do keys[k] = '{k}' .. 1000 * i + k end "
           "n = n + redis.call('del', unpack(keys)) end "
           "redis.call('rpush', '{k}90000', redis.call('hlen', '{k}80000')) return n\" 0");
    expect(&client, "[\"0\"]", "LRANGE {k}90000 0 -1");
    expect(&client, ":2", "DBSIZE");
    client_close(&client);
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("many_keys");
    TCase *group = run_group(suite, NULL, NULL);
    tcase_add_test(group, a_write_of_too_many_keys_is_refused_whole);
    tcase_add_loop_test(group, missing_keys_count_for_no_limit_of_a_script, 0, 3);
    return run_tests(suite);
}
