/* Many clients count in one key, through all nodes, while a node is killed and comes back: nothing is lost, nothing counted twice. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/counters.h"
#include "redis-tests/lib/run.h"

#define NODES 3
#define CLIENTS 50
#define ROUNDS 200 /* each client's increments */

/* What an answer says: an error that promises that nothing was written counts for nothing, any other for perhaps. */
static void count(const redisReply *reply, struct counters *counters) {
    if (reply->type == REDIS_REPLY_INTEGER) {
        counters->done++;
    } else {
        ck_assert_msg(reply->type == REDIS_REPLY_ERROR, "a reply of type %d", reply->type);
        bool nothing =
            strncmp(reply->str, "NOQUORUM", 8) == 0 || strncmp(reply->str, "CLUSTERDOWN", 11) == 0;
        counters->unknown += !nothing;
    }
}

/* All clients at once, one increment each. */
static void increment_all(struct counters *counters) {
    for (size_t i = 0; i < CLIENTS; i++) {
        ck_assert_int_eq(redisAppendCommand(counters->redis[i], "INCR counter"), REDIS_OK);
        counters_flush(counters, i);
    }
    for (size_t i = 0; i < CLIENTS; i++) {
        redisReply *reply = NULL;
        if (redisGetReply(counters->redis[i], (void **)&reply) != REDIS_OK) {
            counters_broken(counters, i);
            continue;
        }
        count(reply, counters);
        freeReplyObject(reply);
    }
}

START_TEST(the_sum_is_right) {
    struct cluster *cluster = cluster_start(NODES, "");
    struct counters counters;
    struct client witness;
    counters_open(&counters, cluster, CLIENTS);
    for (size_t round = 0; round < ROUNDS; round++) {
        if (round == ROUNDS / 4) {
            node_kill(&cluster->nodes[1]);
        } else if (round == ROUNDS / 2) {
            node_start(&cluster->nodes[1]);
        }
        increment_all(&counters);
    }
    cluster_wait(cluster);
    for (size_t i = 0; i < NODES; i++) {
        client_open(&witness, cluster->nodes[i].port);
        long long sum = -1;
        const char *text = ask(&witness, "GET counter");
        ck_assert_int_eq(sscanf(text, "\"%lld\"", &sum), 1);
        counters_expect(&counters, sum);
        client_close(&witness);
    }
    counters_close(&counters, CLIENTS * ROUNDS);
    cluster_free(&cluster);
}
END_TEST

/* Increments through each node in turn, and checks every reply. */
static void count_in_turns(struct client *clients, unsigned *count) {
    for (unsigned i = 0; i < 30 * NODES; i++) {
        char number[16];
        snprintf(number, sizeof number, ":%u", ++*count);
        ck_assert_str_eq(ask(&clients[i / 30], "INCR counter"), number);
    }
}

START_TEST(every_node_counts_on) {
    struct cluster *cluster = cluster_start(NODES, "");
    struct client clients[NODES];
    unsigned count = 0;
    for (size_t i = 0; i < NODES; i++) {
        client_open(&clients[i], cluster->nodes[i].port);
    }
    count_in_turns(clients, &count);
    for (size_t i = 0; i < NODES; i++) {
        expect(&clients[i], "+OK", "CONFIG SET appendfsync always");
    }
    count_in_turns(clients, &count);
    for (size_t i = 0; i < NODES; i++) {
        client_close(&clients[i]);
    }
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("increments");
    TCase *tcase = tcase_create("increments");
    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, the_sum_is_right);
    tcase_add_test(tcase, every_node_counts_on);
    suite_add_tcase(suite, tcase);
    return run_tests(suite);
}
