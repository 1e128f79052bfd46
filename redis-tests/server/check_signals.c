/* What dashboards and alerts read at standalone-port: memory against its limit, backups,
 * paused clients, and the commands about the node in scripts and transactions. */
#include <stdlib.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

static struct cluster *cluster;
static int ports[CLUSTER_MAX_NODES];

static void start(void) {
    cluster = cluster_start_standalone(3, "request-timeout 60000\n", ports);
}

static void stop(void) {
    cluster_free(&cluster);
}

START_TEST(counts_show_the_own_writes) {
    static const struct exchange table[] = {
        {"SELECT 5", "+OK"},
        {"EVAL \"redis.call('SET', 'a', 1) return {redis.call('DBSIZE'), "
         "redis.call('RANDOMKEY')}\" 0",
         "[:1, \"a\"]"},
        {"MULTI", "+OK"},
        {"RPUSH b x", "+QUEUED"},
        {"SET a 2", "+QUEUED"},
        {"DBSIZE", "+QUEUED"},
        {"DEL a missing", "+QUEUED"},
        {"RANDOMKEY", "+QUEUED"},
        {"LPOP b", "+QUEUED"},
        {"DBSIZE", "+QUEUED"},
        {"RANDOMKEY", "+QUEUED"},
        {"SET c 1", "+QUEUED"},
        {"EXEC", "[:1, +OK, :2, :1, \"b\", \"x\", :0, nil, +OK]"},
        {"WATCH c", "+OK"},
        {"MULTI", "+OK"},
        {"DBSIZE", "+QUEUED"},
        {"DEL c", "+QUEUED"},
        {"EXEC", "[:1, :1]"},
        {"EVAL \"for i = 1, 1500 do redis.call('SET', i, 1) end return redis.call('DBSIZE')\" 0",
         ":1500"},
        {"EVAL \"local n = 0 for i = 1, 1500 do n = n + redis.call('DEL', redis.call('RANDOMKEY')) "
         "end return {n, redis.call('DBSIZE'), redis.call('RANDOMKEY')}\" 0",
         "[:1500, :0, nil]"},
    };
    struct client c;
    client_open(&c, ports[_i]);
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        expect(&c, table[i].reply, "%s", table[i].command);
    }
    client_close(&c);
}
END_TEST

START_TEST(scripts_and_transactions_ask_about_the_node) {
    static const struct exchange table[] = {
        {"EVAL \"return {redis.call('DBSIZE'), redis.call('RANDOMKEY')}\" 0", "[:0, nil]"},
        {"SET a 1", "+OK"},
        {"EVAL \"return {redis.call('DBSIZE'), redis.call('RANDOMKEY')}\" 0", "[:1, \"a\"]"},
        {"EVAL \"return redis.call('GET', redis.call('RANDOMKEY'))\" 0", "\"1\""},
        {"EVAL_RO \"return redis.call('INFO', 'server'):match('redis_mode:(%a+)')\" 0",
         "\"standalone\""},
        {"EVAL \"redis.call('INCR', KEYS[1]) return type(redis.call('LASTSAVE'))\" 1 a",
         "\"number\""},
        {"GET a", "\"2\""},
        {"EVAL \"redis.call('SELECT', 4) return redis.call('DBSIZE')\" 0", ":0"},
        {"EVAL \"return redis.call('DBSIZE', 'x')\" 0", "-ERR Wrong number of args*"},
        {"MULTI", "+OK"},
        {"DBSIZE", "+QUEUED"},
        {"RANDOMKEY", "+QUEUED"},
        {"INCR a", "+QUEUED"},
        {"LASTSAVE", "+QUEUED"},
        {"SELECT 4", "+QUEUED"},
        {"DBSIZE", "+QUEUED"},
        {"RANDOMKEY", "+QUEUED"},
        {"EXEC", "[:1, \"a\", :3, :*, +OK, :0, nil]"},
        {"GET a", "nil"},
        {"SELECT 0", "+OK"},
        {"DEL a", ":1"},
    };
    struct client c;
    client_open(&c, _i < 3 ? ports[_i] : cluster->nodes[0].port);
    expect(&c, "[\"n\", *", "DYNQUORUM W 3"); /* DBSIZE counts at one replica */
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        const bool is_about_port = i == 4 && _i == 3;
        expect(&c, is_about_port ? "\"*\"" : table[i].reply, "%s", table[i].command);
    }
    client_close(&c);
}
END_TEST

START_TEST(the_source_of_sort_is_its_first_key) {
    struct client c;
    client_open(&c, ports[0]);
    expect(&c, "[\"a\", \"b\"]", "COMMAND GETKEYS SORT a STORE b");
    expect(&c, "[[\"a\", [+RO, +access]], [\"b\", [+OW, +update]]]",
           "COMMAND GETKEYSANDFLAGS GEORADIUS a 0 0 1 m STORE b");
    expect(&c, "[\"a\", \"b\", \"c\"]", "COMMAND GETKEYS ZUNIONSTORE a 2 b c");
    client_close(&c);
}
END_TEST

START_TEST(paused_clients_count_as_blocked) {
    struct client c;
    struct raw held[2];
    client_open(&c, cluster->nodes[0].port);
    expect(&c, "+OK", "CLIENT PAUSE 600000 WRITE");
    for (size_t i = 0; i < 2; i++) {
        raw_open(&held[i], cluster->nodes[0].port);
        raw_command(&held[i], "DEL one");
        raw_command(&held[i], "DEL two");
    }
    expect_soon(&c, "*blocked_clients:2\\r*", "INFO clients");
    expect(&c, "+OK", "CLIENT UNPAUSE");
    for (size_t i = 0; i < 2; i++) {
        raw_expect(&held[i], ":0");
        raw_close(&held[i]);
    }
    ck_assert_int_eq(client_info(&c, "blocked_clients"), 0);
    client_close(&c);
}
END_TEST

START_TEST(used_memory_follows_the_limit) {
    enum { LIMIT_BYTES = 4 << 20, VALUE_BYTES = 100000 };
    int port = 0;
    struct cluster *single = cluster_start_standalone(1, "maxmemory 4mb\n", &port);
    struct client c;
    struct client ordinary;
    int count = 0;
    client_open(&c, port);
    client_open(&ordinary, single->nodes[0].port);
    ck_assert_int_lt(client_info(&c, "used_memory"), LIMIT_BYTES / 100);
    /* The allocator of a sanitizer reports nothing. */
    ck_assert_int_gt(client_info(&ordinary, "used_memory"), TEST_SANITIZED ? 0 : LIMIT_BYTES / 100);
    while (count < 1000 && ask(&c, "SETRANGE k%d %d x", count, VALUE_BYTES)[0] == ':') {
        count++;
        ck_assert_int_lt(client_info(&c, "used_memory"), count * (VALUE_BYTES + 1000));
    }
    expect(&c, "-OOM *", "SET more x");
    ck_assert_int_ge(client_info(&c, "used_memory"), LIMIT_BYTES);
    client_close(&c);
    client_close(&ordinary);
    cluster_free(&single);
}
END_TEST

/* The client takes the steps of `redynamo-tools backup`. */
START_TEST(lastsave_moves_only_with_a_backup) {
    struct cluster *single = cluster_start(1, "");
    struct client c;
    struct client tool;
    client_open(&c, single->nodes[0].port);
    expect(&c, "+OK", "SET a 1");
    expect(&c, "+OK", "CONFIG SET requirepass sesame");
    client_open(&tool, single->nodes[0].port);
    expect(&tool, "-ERR unknown command*", "BGSAVE"); /* it has not logged in */
    client_close(&tool);
    expect(&c, "+OK", "CONFIG SET requirepass ''");
    expect(&c, "*rdb_last_bgsave_status:ok*", "INFO persistence");
    expect(&c, "-ERR unknown command*", "BGSAVE");
    expect(&c, "*rdb_last_bgsave_status:err*", "INFO persistence");
    expect(&c, "+OK", "DYNCLUSTER BACKUP SAVED CUT");
    expect(&c, ":0", "LASTSAVE");
    ck_assert_int_eq(client_info(&c, "rdb_last_save_time"), 0);
    ck_assert_int_gt(client_info(&c, "rdb_changes_since_last_save"), 0);
    client_open(&tool, single->nodes[0].port);
    expect_soon(&tool, "[*", "DYNCLUSTER BACKUP START");
    ck_assert_int_eq(client_info(&c, "rdb_bgsave_in_progress"), 1);
    client_close(&tool);
    expect_soon(&c, "*rdb_bgsave_in_progress:0*rdb_last_bgsave_status:err*", "INFO persistence");
    for (int i = 0; i < 100; i++) {
        expect(&c, "+OK", "SET k%d 1", i);
    }
    expect(&c, "[*", "DYNCLUSTER BACKUP START");
    for (size_t i = 0, parts = 0; parts <= 3; i++) {
        redisReply *reply = redisCommand(c.redis, "DYNCLUSTER BACKUP NEXT");
        ck_assert(i < 100000 && reply != NULL && reply->type == REDIS_REPLY_ARRAY);
        parts = reply->elements;
        freeReplyObject(reply);
    }
    expect(&c, "+OK", "DYNCLUSTER BACKUP SAVED BACKUP");
    const long long saved = client_info(&c, "last_backup_time");
    ck_assert_int_gt(saved, 0);
    ck_assert_int_eq(strtoll(ask(&c, "LASTSAVE") + 1, NULL, 10), saved);
    ck_assert_int_eq(client_info(&c, "rdb_last_save_time"), saved);
    ck_assert_int_lt(client_info(&c, "rdb_changes_since_last_save"), 100);
    expect(&c, "*rdb_saves:1*rdb_bgsave_in_progress:0*rdb_last_bgsave_status:ok*",
           "INFO persistence");
    client_close(&c);
    cluster_free(&single);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("signals");
    TCase *group = run_group(suite, start, stop);
    tcase_add_loop_test(group, scripts_and_transactions_ask_about_the_node, 0, 4);
    tcase_add_loop_test(group, counts_show_the_own_writes, 0, 2);
    tcase_add_test(group, the_source_of_sort_is_its_first_key);
    tcase_add_test(group, paused_clients_count_as_blocked);
    group = run_group(suite, NULL, NULL);
    tcase_add_test(group, used_memory_follows_the_limit);
    tcase_add_test(group, lastsave_moves_only_with_a_backup);
    return run_tests(suite);
}
