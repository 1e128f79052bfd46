/* Partitions share logs (replication/owner/sharing.h), and clients do not notice when that begins
 * or ends. The cases with the last release need its server in $RD_LAST_SERVER. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

/* With so long a timeout a busy machine causes neither takeovers nor errors. */
#define SETTINGS "partitions 64\nrequest-timeout 20000\n"

enum { NODES = 3, KEYS = 40, ROUNDS = 10, PAUSE_MS = 30, ORDERS_OF_HOMES = 6 };

/* ---- clients --------------------------------------------------------------------------------- */

/* A thread that increments its own keys, in pipelines, and ends with the first reply that is not
 * the number of its round. */
struct incrementer {
    int port;
    pthread_t thread;
    bool runs;
    atomic_bool stop, has_failed;
    atomic_llong rounds;
    char failure[256];
};

static bool take_reply(struct incrementer *it, redisContext *redis, bool is_count) {
    redisReply *reply = NULL;
    const bool is_right =
        redisGetReply(redis, (void **)&reply) == REDIS_OK &&
        (is_count ? reply->integer == it->rounds + 1 : reply->type == REDIS_REPLY_STATUS);
    if (!is_right)
        (void)snprintf(it->failure, sizeof it->failure, "round %lld got %lld %s", it->rounds + 1,
                       reply != NULL ? reply->integer : 0,
                       reply != NULL && reply->str != NULL ? reply->str : "");
    freeReplyObject(reply);
    return is_right;
}

static bool run_round(struct incrementer *it, redisContext *redis) {
    bool is_right = true;
    for (int key = 0; key < KEYS; key++)
        redisAppendCommand(redis, key % 2 == 0 ? "INCR %d.%d" : "HINCRBY %d.%d n 1", it->port, key);
    redisAppendCommand(redis, "SELECT 1");
    redisAppendCommand(redis, "INCR %d", it->port);
    redisAppendCommand(redis, "SELECT 0");
    for (int i = 0; is_right && i < KEYS + 3; i++)
        is_right = take_reply(it, redis, i < KEYS || i == KEYS + 1);
    return is_right;
}

static void *increment(void *arg) {
    struct incrementer *it = arg;
    redisContext *redis = redisConnect("127.0.0.1", it->port);
    while (!it->stop && !it->has_failed) {
        it->has_failed = redis == NULL || !run_round(it, redis);
        it->rounds++;
        proc_sleep_ms(PAUSE_MS);
    }
    redisFree(redis);
    return NULL;
}

static void start_client(struct incrementer *it, const struct node *node) {
    it->port = node->port;
    it->stop = false;
    it->runs = true;
    ck_assert_int_eq(pthread_create(&it->thread, NULL, increment, it), 0);
}

static void stop_client(struct incrementer *it) {
    it->stop = true;
    it->runs = false;
    ck_assert_int_eq(pthread_join(it->thread, NULL), 0);
    ck_assert_msg(!it->has_failed, "port %d: %s", it->port, it->failure);
}

static void await_rounds(struct incrementer *clients) {
    for (struct incrementer *it = clients; it < clients + NODES; it++) {
        const long long goal = it->rounds + ROUNDS;
        WAIT_FOR(!it->runs || it->has_failed || it->rounds >= goal);
        ck_assert_msg(!it->has_failed, "port %d: %s", it->port, it->failure);
    }
}

static void start_clients(struct incrementer *clients, const struct cluster *c) {
    for (size_t i = 0; i < NODES; i++)
        start_client(&clients[i], &c->nodes[i]);
    await_rounds(clients);
}

static void stop_clients(struct incrementer *clients) {
    await_rounds(clients);
    for (size_t i = 0; i < NODES; i++)
        stop_client(&clients[i]);
}

/* ---- changing maps --------------------------------------------------------------------------- */

static long long count_logs(const struct cluster *c) {
    long long count = 0;
    for (size_t i = 0; i < c->count; i++)
        count += c->nodes[i].pid != 0 ? node_info(&c->nodes[i], "partitions_led") : 0;
    return count;
}

/* Beside those of database 0 there are the log of database 1, and perhaps of its neighbours. */
static bool shares_logs(const struct cluster *c, long long orders_of_homes) {
    return count_logs(c) <= orders_of_homes + 3;
}

START_TEST(a_join_fails_no_command) {
    struct cluster *c = cluster_make(NODES + 1, "");
    const struct cluster founders = {.count = NODES,
                                     .nodes = {c->nodes[0], c->nodes[1], c->nodes[2]}};
    struct incrementer clients[NODES] = {0};
    for (size_t i = 0; i < c->count; i++)
        node_configure(&c->nodes[i], &founders, SETTINGS);
    for (size_t i = 0; i < NODES; i++)
        node_launch(&c->nodes[i]);
    cluster_wait(c);
    start_clients(clients, c);
    ck_assert(shares_logs(c, ORDERS_OF_HOMES));
    node_start(&c->nodes[NODES]);
    WAIT_FOR(node_info(&c->nodes[NODES], "partitions_led") > 0 &&
             shares_logs(c, (NODES + 1) * ORDERS_OF_HOMES));
    stop_clients(clients);
    cluster_free(&c);
}
END_TEST

/* The clients of the other nodes go on. It has followed all logs for seconds when it gets one back,
 * so that the next node may end. */
static void replace_process(struct cluster *c, struct incrementer *clients, size_t i,
                            void (*end)(struct node *), const char *program) {
    stop_client(&clients[i]);
    end(&c->nodes[i]);
    await_rounds(clients);
    c->nodes[i].program = program;
    node_start(&c->nodes[i]);
    cluster_wait(c);
    start_client(&clients[i], &c->nodes[i]);
    WAIT_FOR(node_info(&c->nodes[i], "partitions_led") > 0);
    await_rounds(clients);
}

START_TEST(an_upgrade_fails_no_command) {
    struct cluster *c = cluster_start_as(node_last_server(), NODES, SETTINGS);
    struct incrementer clients[NODES] = {0};
    start_clients(clients, c);
    for (size_t i = 0; i < NODES; i++) {
        WAIT_FOR(shares_logs(c, ORDERS_OF_HOMES));
        replace_process(c, clients, i, node_stop, NULL);
    }
    WAIT_FOR(shares_logs(c, ORDERS_OF_HOMES));
    stop_clients(clients);
    cluster_free(&c);
}
END_TEST

/* The node of the last release comes back with this one, and later with its own again. */
START_TEST(kills_in_a_mixed_cluster_fail_no_command) {
    struct cluster *c = cluster_make(NODES, SETTINGS);
    struct incrementer clients[NODES] = {0};
    c->nodes[1].program = node_last_server();
    for (size_t i = 0; i < NODES; i++)
        node_launch(&c->nodes[i]);
    cluster_wait(c);
    start_clients(clients, c);
    replace_process(c, clients, 0, node_kill, NULL);
    replace_process(c, clients, 1, node_kill, NULL);
    WAIT_FOR(shares_logs(c, ORDERS_OF_HOMES));
    await_rounds(clients);
    replace_process(c, clients, 1, node_kill, node_last_server());
    WAIT_FOR(shares_logs(c, ORDERS_OF_HOMES));
    replace_process(c, clients, 2, node_kill, NULL);
    stop_clients(clients);
    cluster_free(&c);
}
END_TEST

/* ---- scripts --------------------------------------------------------------------------------- */

/* The key has the slot of database 70. _i: 1 with the last release, which must reply the same. */
START_TEST(a_script_uses_two_databases_of_one_slot) {
    static const struct exchange table[] = {
        {"CLUSTER KEYSLOT k2067", ":6272"},
        {"EVAL \"redis.call('incr', KEYS[1]); redis.call('select', 70); "
         "return redis.call('incrby', 'a', 5)\" 1 k2067",
         ":5"},
        {"SELECT 70", "+OK"},
        {"EVAL \"redis.call('incr', KEYS[1]); redis.call('select', 0); "
         "return redis.call('incr', 'k2067')\" 1 a",
         ":2"},
        {"GET a", "\"6\""},
        {"SELECT 0", "+OK"},
        {"GET k2067", "\"2\""},
    };
    struct cluster *c =
        cluster_start_as(_i == 1 ? node_last_server() : NULL, NODES, SETTINGS "databases 100\n");
    struct client client;
    client_open(&client, c->nodes[0].port);
    PLAY(&client, table);
    client_close(&client);
    cluster_free(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("shared_logs");
    TCase *own = run_group(suite, NULL, NULL);
    const bool has_last = node_last_server() != NULL;
    tcase_set_timeout(own, 600);
    tcase_add_test(own, a_join_fails_no_command);
    tcase_add_loop_test(own, a_script_uses_two_databases_of_one_slot, 0, has_last ? 2 : 1);
    if (has_last) {
        tcase_add_test(own, an_upgrade_fails_no_command);
        tcase_add_test(own, kills_in_a_mixed_cluster_fail_no_command);
    }
    return run_tests(suite);
}
