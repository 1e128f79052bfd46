/* Databases above 0: each is apart from the others, and whole: transactions and commands on several
 * keys take any of its keys. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define MANY 600

static struct cluster *cluster;

static void start(void) {
    cluster = cluster_start(3, "");
}

static void stop(void) {
    cluster_free(&cluster);
}

/* A connection to a node, with all databases emptied. */
static void open_empty(struct client *client, size_t node) {
    client_open(client, cluster->nodes[node].port);
    expect(client, "+OK", "FLUSHALL");
}

START_TEST(choosing_one) {
    static const struct exchange table[] = {
        {"CONFIG GET databases", "[\"databases\", \"16\"]"},
        {"SELECT 15", "+OK"},
        {"CLIENT INFO", "\"* db=15 *\""},
        {"SELECT 16", "-ERR DB index is out of range"},
        {"SELECT -1", "-ERR DB index is out of range"},
        {"SELECT x", "-ERR value is not an integer or out of range"},
        {"CLIENT INFO", "\"* db=15 *\""},
        {"SWAPDB 0 1", "-ERR databases cannot be swapped here*"},
        {"SELECT 9", "+OK"},
        {"SET a 1", "+OK"},
        {"WAIT 2 0", ":2"},
        {"CLUSTER COUNTKEYSINSLOT 9216", ":1"},
        {"SELECT 0", "+OK"},
        {"CLUSTER COUNTKEYSINSLOT 9216", ":0"},
        {"SELECT 3", "+OK"},
        {"CLUSTER COUNTKEYSINSLOT 9216", ":0"},
        {"RESET", "+RESET"},
        {"CLIENT INFO", "\"* db=0 *\""},
    };
    struct client client;
    open_empty(&client, 0);
    PLAY(&client, table);
    client_close(&client);
}
END_TEST

START_TEST(bits_are_combined_in_one_step) {
    static const struct exchange table[] = {
        {"SELECT 1", "+OK"},
        {"MSET mon abcd tue ac", "+OK"},
        {"HSET week f v", ":1"},
        {"BITOP AND both mon week", "-WRONGTYPE *"},
        {"MULTI", "+OK"},
        {"LCS mon week", "+QUEUED"},
        {"BITOP OR week mon tue", "+QUEUED"},
        {"GET week", "+QUEUED"},
        {"BITOP NOT week mon tue", "+QUEUED"},
        {"BITOP XOR week none", "+QUEUED"},
        {"EXISTS week", "+QUEUED"},
        {"LCS mon tue", "+QUEUED"},
        {"EXEC", "[-ERR The specified keys *, :4, \"accd\", -ERR BITOP NOT *, :0, :0, \"ac\"]"},
        {"EVAL \"return redis.call('bitop', 'or', 'mon', 'mon', 'tue')\" 0", ":4"},
        {"EVAL \"return redis.call('lcs', 'mon', 'tue', 'len')\" 0", ":2"},
        {"GET mon", "\"accd\""},
        /* A source that is named again and again is work each time. */
        {"SETRANGE wide 999999 x", ":1000000"},
        {"EVAL \"local k = {} for i = 1, 600 do k[i] = 'wide' end "
         "return redis.call('bitop', 'or', 'mon', unpack(k))\" 0",
         "-TOOLARGE *"},
        {"GET mon", "\"accd\""},
    };
    struct client client;
    open_empty(&client, 0);
    PLAY(&client, table);
    client_close(&client);
}
END_TEST

/* The row of such a hash is due for its first field, and not for the key. */
START_TEST(fields_with_a_ttl_change_no_count) {
    static const struct exchange table[] = {
        {"SELECT 1", "+OK"},
        {"HSET lasts a 1 b 2", ":2"},
        {"HEXPIRE lasts 1000 FIELDS 1 a", "[:1]"},
        {"HSET later a 1 b 2", ":2"},
        {"EXPIRE later 5000", ":1"},
        {"HPEXPIRE later 100 FIELDS 1 a", "[:1]"},
        {"HSET ends a 1 b 2", ":2"},
        {"HPEXPIRE ends 1000 FIELDS 1 b", "[:1]"},
        {"HPEXPIRE ends 100 FIELDS 1 a", "[:1]"},
    };
    struct client client;
    open_empty(&client, 0);
    PLAY(&client, table);
    WAIT_FOR(strstr(ask(&client, "INFO keyspace"), "db1:keys=2,expires=1,avg_ttl=4") != NULL);
    client_close(&client);
}
END_TEST

START_TEST(each_counts_its_own_keys_that_expire) {
    static const struct exchange table[] = {
        {"MSET {k}1 v {k}2 v", "+OK"}, {"SET {k}3 v EX 1000", "+OK"}, {"SELECT 1", "+OK"},
        {"MSET a v b v c v", "+OK"},   {"SELECT 2", "+OK"},           {"SET a v EX 5000", "+OK"},
        {"SET b v EX 5000", "+OK"},
    };
    struct client client;
    open_empty(&client, 0);
    PLAY(&client, table);
    WAIT_FOR(strstr(ask(&client, "INFO keyspace"), "db2:keys=2,expires=2,avg_ttl=4") != NULL);
    expect(&client,
           "*db0:keys=3,expires=1,avg_ttl=9*db1:keys=3,expires=0,avg_ttl=0\\r*db2:keys=2,*",
           "INFO keyspace");
    client_close(&client);
}
END_TEST

START_TEST(a_ttl_is_counted_at_once) {
    static const struct exchange table[] = {
        {"MSET a v b v c v", "+OK"},
        {"EXPIRE a 1000", ":1"},
        {"SET b v EX 1000", "+OK"},
        {"SET b w EX 2000", "+OK"},
        {"HSET h f v", ":1"},
        {"EXPIRE h 1000", ":1"},
        {"HSET h g v", ":1"},
        {"INFO keyspace", "*db1:keys=4,expires=3,avg_ttl=1*"},
        {"PERSIST a", ":1"},
        {"SET b v", "+OK"},
        {"INFO keyspace", "*db1:keys=4,expires=1,*"},
        {"DEL h", ":1"},
        {"INFO keyspace", "*db1:keys=3,expires=0,avg_ttl=0*"},
    };
    struct client client;
    open_empty(&client, 0);
    expect(&client, "+OK", "SELECT 1");
    expect(&client, "[\"n\", *", "DYNQUORUM W 3");
    PLAY(&client, table);
    client_close(&client);
}
END_TEST

/* A node stores them as keys that expire in 30 days. */
START_TEST(scripts_are_not_counted_as_keys_that_expire) {
    struct client client;
    open_empty(&client, 0);
    for (int i = 0; i < 5; i++) {
        expect(&client, "\"*\"", "SCRIPT LOAD return(%d)", i);
    }
    expect(&client, "+OK", "SELECT 1");
    expect(&client, "+OK", "SET stays v");
    expect(&client, "+OK", "SET expires v EX 5999");
    WAIT_FOR(strstr(ask(&client, "INFO keyspace"), "db1:keys=2,expires=1,avg_ttl=5") != NULL);
    client_close(&client);
}
END_TEST

START_TEST(each_has_its_own_keys) {
    static const struct exchange table[] = {
        {"SET k zero", "+OK"},
        {"SELECT 1", "+OK"},
        {"GET k", "nil"},
        {"SET k one", "+OK"},
        {"SET only one", "+OK"},
        {"KEYS *", "[\"*\", \"*\"]"},
        {"KEYS o*y", "[\"only\"]"},
        {"SCAN 0 MATCH only", "[\"0\", [\"only\"]]"},
        {"SCAN 0 TYPE list", "[\"0\", []]"},
        {"DBSIZE", ":2"},
        {"INFO keyspace", "\"# Keyspace\\r\\ndb0:keys=1,*db1:keys=2,*\""},
        {"SELECT 2", "+OK"},
        {"RANDOMKEY", "nil"},
        {"DBSIZE", ":0"},
        {"SELECT 0", "+OK"},
        {"GET k", "\"zero\""},
        {"KEYS *", "[\"k\"]"},
        {"RANDOMKEY", "\"k\""},
        {"DBSIZE", ":1"},
        {"FLUSHDB", "+OK"},
        {"SELECT 1", "+OK"},
        {"GET k", "\"one\""},
        {"FLUSHDB", "+OK"},
        {"KEYS *", "[]"},
        {"SET k one", "+OK"},
        {"SELECT 0", "+OK"},
        {"SET k zero", "+OK"},
        {"FLUSHALL", "+OK"},
        {"GET k", "nil"},
        {"SELECT 1", "+OK"},
        {"GET k", "nil"},
    };
    struct client client;
    open_empty(&client, 0);
    PLAY(&client, table);
    client_close(&client);
}
END_TEST

/* The names have no hash tag, and lie in one slot all the same. */
START_TEST(commands_take_any_keys) {
    static const struct exchange table[] = {
        {"SINTER a b", "-CROSSSLOT *{cart}*standalone-port*"},
        {"SELECT 1", "+OK"},
        {"MSETNX a 1 b 2 c 3", ":1"},
        {"MSETNX c 4 d 5", ":0"},
        {"EXISTS a b c d", ":3"},
        {"RENAME a d", "+OK"},
        {"MGET a b d", "[nil, \"2\", \"1\"]"},
        {"DEL b c d", ":3"},
        {"SADD s1 x y", ":2"},
        {"SADD s2 y z", ":2"},
        {"SINTERSTORE s3 s1 s2", ":1"},
        {"SMEMBERS s3", "[\"y\"]"},
        {"RPUSH l1 a b c", ":3"},
        {"LMOVE l1 l2 LEFT RIGHT", "\"a\""},
        {"LMPOP 2 nosuch l1 LEFT COUNT 5", "[\"l1\", [\"b\", \"c\"]]"}, /* the key's name */
        {"ZADD z 1 m", ":1"},
        {"ZMPOP 2 nosuch z MIN", "[\"z\", [[\"m\", \"1\"]]]"},
        {"SORT l2 STORE l3", "-ERR One or more*"},
        {"SORT l2 ALPHA STORE l3", ":1"},
        {"WATCH l2 l3", "+OK"},
        {"MULTI", "+OK"},
        {"RPUSH l2 b", "+QUEUED"},
        {"DEL l3", "+QUEUED"},
        {"SET other 1", "+QUEUED"},
        {"EXEC", "[:2, :1, +OK]"},
        {"OBJECT ENCODING other", "\"int\""},
        {"DYNSIBLINGS other", "[[\"value\", \"1\", *"},
        {"DYNREPLICAS other", "[[\"node\", *"},
    };
    struct client client;
    open_empty(&client, 1);
    PLAY(&client, table);
    client_close(&client);
}
END_TEST

START_TEST(transactions_choose_too) {
    static const struct exchange table[] = {
        {"MULTI", "+OK"},
        {"SELECT 3", "+QUEUED"},
        {"SET a 1", "+QUEUED"},
        {"SELECT 99", "+QUEUED"}, /* as in Redis an error of its own */
        {"SELECT x", "+QUEUED"},
        {"GET a", "+QUEUED"},
        {"EXEC", "[+OK, +OK, -ERR DB index is out of range, -ERR value is not an integer or out of "
                 "range, \"1\"]"},
        {"CLIENT INFO", "\"* db=3 *\""},
        {"MULTI", "+OK"},
        {"SELECT 4", "+QUEUED"},
        {"DISCARD", "+OK"},
        {"GET a", "\"1\""},
        {"MULTI", "+OK"},
        {"SET a 2", "+QUEUED"},
        {"SELECT 4", "+QUEUED"},
        {"SET a 2", "+QUEUED"},
        {"EXEC", "-CROSSSLOT *"}, /* two databases are two slots */
        {"GET a", "\"1\""},
    };
    struct client client;
    open_empty(&client, 2);
    PLAY(&client, table);
    client_close(&client);
}
END_TEST

START_TEST(keys_move) {
    static const struct exchange table[] = {
        {"HSET h f 1 g 2", ":2"},
        {"HEXPIRE h 1000 FIELDS 1 f", "[:1]"},
        {"EXPIRE h 2000", ":1"},
        {"MOVE h 0", "-ERR source and destination objects are the same"},
        {"MOVE h 16", "-ERR DB index is out of range"},
        {"MOVE nosuch 1", ":0"},
        {"MOVE h 1", ":1"},
        {"EXISTS h", ":0"},
        {"SET h other", "+OK"},
        {"MOVE h 1", ":0"}, /* there is one */
        {"COPY h h DB 1", ":0"},
        {"COPY h string DB 1", ":1"},
        {"GET h", "\"other\""},
        {"SELECT 1", "+OK"},
        {"HTTL h FIELDS 2 f g", "[:*, :-1]"},
        {"PERSIST h", ":1"},
        {"GET string", "\"other\""},
        {"COPY string h DB 0 REPLACE", ":1"},
        {"MULTI", "+OK"},
        {"COPY string copy DB 1", "+QUEUED"},
        {"COPY string copy DB 0", "+QUEUED"},
        {"EXEC", "[:1, -CROSSSLOT *]"},
        {"SELECT 0", "+OK"},
        {"GET h", "\"other\""},
    };
    struct client client;
    open_empty(&client, 0);
    PLAY(&client, table);
    client_close(&client);
}
END_TEST

/* They reply names, and are woken by those of their own database only. */
START_TEST(waiting_for_elements) {
    struct client client;
    struct raw waiter;
    open_empty(&client, 0);
    raw_open(&waiter, cluster->nodes[1].port);
    raw_command(&waiter, "SELECT 1");
    raw_expect(&waiter, "+OK");
    raw_command(&waiter, "BLPOP a b 0");
    WAIT_FOR(node_info(&cluster->nodes[1], "blocked_clients") == 1);
    expect(&client, ":1", "RPUSH b zero");
    expect(&client, "+OK", "SELECT 1");
    expect(&client, ":1", "RPUSH b one");
    raw_expect(&waiter, "[\"b\", \"one\"]");
    expect(&client, ":1", "ZADD z 1 m");
    expect(&client, "[\"z\", \"m\", \"1\"]", "BZPOPMIN nosuch z 0");
    raw_close(&waiter);
    client_close(&client);
}
END_TEST

/* Scripts name keys as clients do, declared or not; a SELECT of their own ends with them. */
START_TEST(scripts_stay_in_theirs) {
    static const struct exchange table[] = {
        {"SELECT 1", "+OK"},
        {"EVAL \"redis.call('set', KEYS[1], KEYS[2]); return redis.call('get', 'a')\" 2 a b",
         "\"b\""},
        {"EVAL \"redis.call('set', 'c', '3'); return redis.call('mget', 'a', 'c')\" 0",
         "[\"b\", \"3\"]"},
        {"EVAL \"redis.call('select', 2); return redis.call('set', 'a', '2')\" 0", "+OK"},
        {"EVAL \"redis.call('select', 99)\" 0", "-ERR DB index is out of range*"},
        {"EVAL_RO \"#!lua\\nreturn 1\" 0", "-ERR Can not execute a script with write flag*"},
        {"GET a", "\"b\""},
        {"MULTI", "+OK"},
        {"EVAL \"return redis.call('get', 'a')\" 0", "+QUEUED"},
        {"SELECT 1", "+QUEUED"},
        {"EXEC", "[\"b\", +OK]"},
        {"MULTI", "+OK"},
        {"SELECT 2", "+QUEUED"},
        {"EVAL \"return redis.call('get', 'a')\" 0", "+QUEUED"},
        {"EXEC", "[+OK, \"2\"]"},
        {"CLIENT INFO", "\"* db=2 *\""},
    };
    struct client client;
    open_empty(&client, 0);
    PLAY(&client, table);
    client_close(&client);
}
END_TEST

/* What is sent in one go goes to the database that is chosen when its turn comes. */
START_TEST(pipelines_keep_their_order) {
    static const char *const lines[] = {"SET k 0", "SELECT 1", "SET k 1",  "SELECT 2", "COPY k k",
                                        "SET k 2", "GET k",    "SELECT 1", "GET k",    "MOVE k 3",
                                        "GET k",   "SELECT 3", "GET k",    "SELECT 0", "GET k"};
    static const char *const replies[] = {"+OK", "+OK",   "+OK",   "+OK",   "-ERR source*",
                                          "+OK", "\"2\"", "+OK",   "\"1\"", ":1",
                                          "nil", "+OK",   "\"1\"", "+OK",   "\"0\""};
    struct client client;
    struct raw raw;
    open_empty(&client, 0);
    raw_open(&raw, cluster->nodes[0].port);
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        raw_command(&raw, lines[i]);
    }
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        raw_expect(&raw, replies[i]);
    }
    raw_close(&raw);
    client_close(&client);
}
END_TEST

/* With that partitioner database 0 is as whole as the others, and stays apart from them. */
START_TEST(database_0_may_be_whole) {
    static const struct exchange table[] = {
        {"INFO cluster", "\"*cluster_enabled:0\\r\\n\""},
        {"MSETNX a 1 b 2", ":1"},
        {"RENAME a c", "+OK"},
        {"WATCH b", "+OK"},
        {"MULTI", "+OK"},
        {"INCR b", "+QUEUED"},
        {"INCR c", "+QUEUED"},
        {"EXEC", "[:3, :2]"},
        {"SELECT 1", "+OK"},
        {"SET b other", "+OK"},
        {"DBSIZE", ":1"},
        {"SELECT 0", "+OK"},
        {"DBSIZE", ":2"},
        {"MGET b c", "[\"3\", \"2\"]"},
        {"RANDOMKEY", "\"*\""},
        {"SCAN 0 MATCH b", "[\"0\", [\"b\"]]"},
        {"FLUSHDB", "+OK"},
        {"RANDOMKEY", "nil"},
        {"SELECT 1", "+OK"},
        {"GET b", "\"other\""},
    };
    struct cluster *whole = cluster_start(3, "partitioner database\n");
    struct client client;
    client_open(&client, whole->nodes[0].port);
    PLAY(&client, table);
    client_close(&client);
    cluster_free(&whole);
}
END_TEST

/* A name in database 0, with the bytes under which database 1 stores its key k. */
#define LIKE_K "\"{\\x00\\xffredynamo\\xff\\x00\\x80\\x81}k\""

START_TEST(nobody_reaches_in_from_database_0) {
    static const struct exchange table[] = {
        {"SELECT 1", "+OK"},
        {"SET k one", "+OK"},
        {"SELECT 0", "+OK"},
        {"GET " LIKE_K, "nil"},
        {"SET " LIKE_K " zero", "+OK"},
        {"KEYS *", "[" LIKE_K "]"},
        {"DBSIZE", ":1"},
        {"MULTI", "+OK"},
        {"APPEND " LIKE_K " +", "+QUEUED"},
        {"EXEC", "[:5]"},
        {"EVAL \"return redis.call('get', KEYS[1])\" 1 " LIKE_K, "\"zero+\""},
        {"RPUSH \"{\\x00\\xffredynamo\\xff\\x00\\x80\\x81}list\" k", ":1"},
        {"SORT \"{\\x00\\xffredynamo\\xff\\x00\\x80\\x81}list\" ALPHA "
         "GET \"{\\x00\\xffredynamo\\xff\\x00\\x80\\x81}*\"",
         "[\"zero+\"]"},
        {"MOVE " LIKE_K " 1", ":1"},
        {"SELECT 1", "+OK"},
        {"GET k", "\"one\""},
        {"MOVE " LIKE_K " 0", ":1"},
        {"SELECT 0", "+OK"},
        {"GET " LIKE_K, "\"zero+\""},
    };
    struct client client;
    open_empty(&client, 0);
    PLAY(&client, table);
    client_close(&client);
}
END_TEST

/* Large enough for nodes, in a slot that it shares with keys of database 0. Counts survive a kill
 * and a stop, and are those that --check-store finds. */
START_TEST(many_keys) {
    struct client client;
    start();
    open_empty(&client, 0);
    for (int database = 0; database < 2; database++) {
        expect(&client, "+OK", "SELECT %d", database);
        for (int i = 0; i < MANY; i++) { /* database 1 lies in slot 8192 */
            expect(&client, "+OK", "SET {%s}%d %d", database == 0 ? "fjl" : "any", i, database);
        }
    }
    for (int round = 0; round < 3; round++) {
        char count[16];
        snprintf(count, sizeof count, ":%d", MANY);
        WAIT_FOR(strcmp(ask(&client, "DBSIZE"), count) == 0);
        expect(&client, "\"{any}*\"", "RANDOMKEY");
        client_close(&client);
        if (round == 0) {
            node_kill(&cluster->nodes[0]);
        } else {
            node_stop(&cluster->nodes[0]);
            struct buf out = {0};
            int status = proc_run(&out, "%s --check-store %s/data",
                                  proc_built("src/redynamo-server"), cluster->nodes[0].dir);
            ck_assert_int_eq(status, 0);
            buf_free(&out);
        }
        node_start(&cluster->nodes[0]);
        cluster_wait(cluster);
        client_open(&client, cluster->nodes[0].port);
        expect(&client, "+OK", "SELECT 1");
    }
    expect(&client, "+OK", "FLUSHDB");
    expect(&client, "[]", "KEYS *");
    expect(&client, "+OK", "SELECT 0");
    expect(&client, "\"0\"", "GET {fjl}%d", MANY - 1);
    client_close(&client);
    stop();
}
END_TEST

/* Which of two nodes comes first in the preference list of the key "s`number`". */
static size_t first_home(struct client *c, unsigned number) {
    const char *list = ask(c, "DYNPREFLIST s%u", number), *found[2];
    for (size_t i = 0; i < 2; i++) {
        char port[16];
        snprintf(port, sizeof port, ":%d", cluster->nodes[i].port);
        ck_assert_msg((found[i] = strstr(list, port)) != NULL, "%s", list);
    }
    return found[1] < found[0];
}

/* The node of the other database is paused, so members are added in the middle of MOVE. They go
 * with the set if they are quicker than that, and else wait for its end. */
START_TEST(moving_a_set_loses_no_addition) {
    cluster = cluster_start(2, "replication-factor 1\nread-quorum 1\n"
                               "write-quorum 1\nrequest-timeout 30000\nfailure-timeout 60000\n");
    struct client here, there;
    struct raw mover, adder;
    char line[32];
    unsigned key = 0;
    client_open(&there, cluster->nodes[0].port);
    expect(&there, "+OK", "SET founded 1");
    expect(&there, "+OK", "SELECT 1");
    size_t to = first_home(&there, 0), from = 1 - to;
    client_open(&here, cluster->nodes[from].port);
    while (first_home(&here, key) != from) {
        key++;
    }
    expect(&here, ":12", "SADD s%u a b c d e f g h i j k l", key);
    raw_open(&mover, cluster->nodes[from].port);
    node_pause(&cluster->nodes[to]);
    snprintf(line, sizeof line, "MOVE s%u 1", key);
    raw_command(&mover, line);
    raw_open(&adder, cluster->nodes[from].port);
    for (unsigned i = 0; i < 20; i++) {
        snprintf(line, sizeof line, "SADD s%u %u", key, i);
        raw_command(&adder, line);
    }
    node_resume(&cluster->nodes[to]);
    raw_expect(&mover, ":1");
    for (unsigned i = 0; i < 20; i++) {
        raw_expect(&adder, ":1");
    }
    raw_close(&adder);
    const long stayed = strtol(ask(&here, "SCARD s%u", key) + 1, NULL, 10);
    ck_assert_int_eq(stayed + strtol(ask(&there, "SCARD s%u", key) + 1, NULL, 10), 32);
    expect(&there, ":1", "SISMEMBER s%u l", key);
    raw_close(&mover);
    client_close(&here);
    client_close(&there);
    stop();
}
END_TEST

/* Returns the number that a key holds, and deletes it. */
static long take_number(struct client *client, const char *key) {
    const char *reply = ask(client, "GETDEL %s", key);
    return reply[0] == '"' ? strtol(reply + 1, NULL, 10) : 0;
}

/* Increments come through one node while another one takes the counter away, again and again. */
START_TEST(a_counter_that_moves_is_in_one_key) {
    enum { ROUNDS = 40, BURST = 25 };
    struct client mover, other;
    struct raw counter;
    long sum = 0;
    open_empty(&mover, 0);
    client_open(&other, cluster->nodes[1].port);
    expect(&other, "+OK", _i == 0 ? "SELECT 1" : "SELECT 0");
    raw_open(&counter, cluster->nodes[2].port);
    for (int round = 0; round < ROUNDS; round++) {
        struct raw moving;
        expect(&mover, ":*", "INCR hits");
        raw_open(&moving, cluster->nodes[0].port);
        raw_command(&moving, _i == 0 ? "MOVE hits 1" : "RENAME hits harvest");
        for (int i = 1; i < BURST; i++) {
            raw_command(&counter, "INCR hits");
            raw_expect(&counter, ":*");
        }
        raw_expect(&moving, _i == 0 ? ":1" : "+OK");
        raw_close(&moving);
        sum += take_number(&other, _i == 0 ? "hits" : "harvest");
    }
    ck_assert_int_eq(sum + take_number(&mover, "hits"), (long)ROUNDS * BURST);
    raw_close(&counter);
    client_close(&other);
    client_close(&mover);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("databases");
    TCase *shared = run_group(suite, start, stop);
    tcase_add_test(shared, choosing_one);
    tcase_add_test(shared, bits_are_combined_in_one_step);
    tcase_add_test(shared, each_counts_its_own_keys_that_expire);
    tcase_add_test(shared, fields_with_a_ttl_change_no_count);
    tcase_add_test(shared, a_ttl_is_counted_at_once);
    tcase_add_test(shared, scripts_are_not_counted_as_keys_that_expire);
    tcase_add_test(shared, each_has_its_own_keys);
    tcase_add_test(shared, commands_take_any_keys);
    tcase_add_test(shared, transactions_choose_too);
    tcase_add_test(shared, keys_move);
    tcase_add_loop_test(shared, a_counter_that_moves_is_in_one_key, 0, 2);
    tcase_add_test(shared, waiting_for_elements);
    tcase_add_test(shared, scripts_stay_in_theirs);
    tcase_add_test(shared, pipelines_keep_their_order);
    tcase_add_test(shared, nobody_reaches_in_from_database_0);
    TCase *own = tcase_create("own");
    tcase_set_timeout(own, 120);
    tcase_add_test(own, many_keys);
    tcase_add_test(own, database_0_may_be_whole);
    tcase_add_test(own, moving_a_set_loses_no_addition);
    suite_add_tcase(suite, own);
    return run_tests(suite);
}
