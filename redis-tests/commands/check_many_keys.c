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

int main(void) {
    Suite *suite = suite_create("many_keys");
    TCase *group = run_group(suite, NULL, NULL);
    tcase_add_test(group, a_write_of_too_many_keys_is_refused_whole);
    return run_tests(suite);
}
