/* Fills a large key by scripts, and copies it. See large_key.h. */
#include "redis-tests/lib/large_key.h"

#include <stdio.h>

#include "tests/lib/run.h"

struct cluster *large_key_cluster(void) {
    return cluster_start(3, "request-timeout 60000\nfailure-timeout 120000\n"
                            "busy-reply-threshold 0\nanti-entropy no\nproto-max-bulk-len 512mb\n");
}

int large_key_fill(struct client *client, const struct cluster *cluster, const char *arguments) {
    const int size = test_long() ? test_share(2000000) : 2 * LARGE_KEY_STEP;
    client_open(client, cluster->nodes[0].port);
    expect(client, ":*", "DEL {t}key {t}copy {t}new");
    for (int first = 1; first <= size; first += LARGE_KEY_STEP)
        expect(client, ":1", "EVAL \"for i = %d, %d do redis.call(%s) end return 1\" 1 {t}key",
               first, first + LARGE_KEY_STEP - 1, arguments);
    return size;
}

void expect_number(struct client *client, int number, const char *command) {
    char text[16];
    (void)snprintf(text, sizeof text, ":%d", number);
    expect(client, text, "%s", command);
}

void large_key_restore(struct client *client) {
    redisReply *dump = redisCommand(client->redis, "DUMP {t}key");
    ck_assert_msg(dump->type == REDIS_REPLY_STRING, "%s", dump->str);
    redisReply *reply =
        redisCommand(client->redis, "RESTORE {t}new 0 %b REPLACE", dump->str, dump->len);
    ck_assert_str_eq(reply->str, "OK");
    freeReplyObject(dump);
    freeReplyObject(reply);
}

void large_key_copy(struct client *client, int size, const char *counter) {
    char line[32];
    (void)snprintf(line, sizeof line, "%s {t}new", counter);
    large_key_restore(client);
    expect_number(client, size, line);
    expect(client, ":1", "COPY {t}key {t}copy");
    expect(client, "+OK", "RENAME {t}copy {t}new");
    expect_number(client, size, line);
    expect(client, ":1", "EXPIREAT {t}new 9999999999");
    expect(client, ":1", "MOVE {t}new 1");
    expect(client, ":0", "EXISTS {t}new");
    expect(client, "+OK", "SELECT 1");
    expect_number(client, size, line);
    expect(client, ":9999999999", "EXPIRETIME {t}new");
    expect(client, ":1", "DEL {t}new");
    expect(client, "+OK", "SELECT 0");
}
