/* Thousands of keys whose names were chosen to have one hash. Without a limit each of them would have to look at all that came before. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "tests/lib/crowd.h"
#include "tests/lib/run.h"

#define NODES 3
#define ALLOWED 32 /* as doc/internals/storage.md says */
#define KEYS 6000
#define PIPELINE 500

static bool there[KEYS];

/* Sends a command about each key, PIPELINE at a time, through all nodes in turn; `take` gets the replies. */
static void for_all(const struct cluster *cluster, const char *format,
                    void (*take)(unsigned n, const redisReply *reply)) {
    char name[CROWD_TWIN_BYTES + 1];
    for (unsigned first = 0; first < KEYS; first += PIPELINE) {
        const struct node *node = &cluster->nodes[first / PIPELINE % cluster->count];
        redisContext *redis = redisConnect("127.0.0.1", node->port);
        ck_assert(redis != NULL && redis->err == 0);
        for (unsigned n = first; n < first + PIPELINE; n++) {
            crowd_twin(n, name);
            ck_assert_int_eq(redisAppendCommand(redis, format, name), REDIS_OK);
        }
        for (unsigned n = first; n < first + PIPELINE; n++) {
            redisReply *reply = NULL;
            ck_assert_int_eq(redisGetReply(redis, (void **)&reply), REDIS_OK);
            take(n, reply);
            freeReplyObject(reply);
        }
        redisFree(redis);
    }
}

static void take_set(unsigned n, const redisReply *reply) {
    there[n] = reply->type == REDIS_REPLY_STATUS;
    ck_assert_msg(there[n] || (strncmp(reply->str, "CROWDED ", 8) == 0 &&
                               strstr(reply->str, "nothing was written") != NULL),
                  "%s", reply->str);
}

static void take_get(unsigned n, const redisReply *reply) {
    ck_assert_int_eq(reply->type, there[n] ? REDIS_REPLY_STRING : REDIS_REPLY_NIL);
}

static void take_increment(unsigned n, const redisReply *reply) {
    ck_assert_int_eq(reply->type, there[n] ? REDIS_REPLY_INTEGER : REDIS_REPLY_ERROR);
}

static void take_del(unsigned n, const redisReply *reply) {
    ck_assert_int_eq(reply->type, REDIS_REPLY_INTEGER);
    ck_assert_int_eq(reply->integer, there[n]);
}

/* _i: how many nodes. Each of them may take as many as are allowed before it hears of the others'. */
START_TEST(names_with_one_hash) {
    struct cluster *cluster = cluster_start(
        (size_t)_i, _i == 1 ? "replication-factor 1\nread-quorum 1\nwrite-quorum 1\n" : "");
    struct client client;
    unsigned count = 0;
    for_all(cluster, "SET %s 1", take_set);
    for (unsigned n = 0; n < KEYS; n++) {
        count += there[n];
    }
    ck_assert_uint_ge(count, ALLOWED);
    ck_assert_uint_le(count, 4 * ALLOWED * (unsigned)_i);
    for_all(cluster, "GET %s", take_get);
    cluster_stop(cluster); /* merges */
    for (int i = 0; i < _i; i++) {
        node_start(&cluster->nodes[i]);
    }
    cluster_wait(cluster);
    for_all(cluster, "GET %s", take_get);
    for_all(cluster, "INCR %s", take_increment);
    client_open(&client, cluster->nodes[0].port);
    expect(&client, "+OK", "SET {x}innocent 1"); /* of the same slot */
    client_close(&client);
    for_all(cluster, "DEL %s", take_del);
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("crowds");
    TCase *tcase = tcase_create("crowds");
    tcase_set_timeout(tcase, 120);
    tcase_add_loop_test(tcase, names_with_one_hash, 1, 2);
    tcase_add_loop_test(tcase, names_with_one_hash, NODES, NODES + 1);
    suite_add_tcase(suite, tcase);
    return run_tests(suite);
}
