/* Scripts and functions: beside Debian's redis-server, byte for byte; commands from within
 * scripts beside those that clients send; on a cluster whose nodes die and come back. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/counters.h"
#include "redis-tests/lib/random_collection.h"
#include "redis-tests/lib/run.h"
#include "tests/lib/run.h"

#define LINE_BYTES 4096
#define CLIENTS 10
#define ROUNDS 75

static bool listens(int port) {
    struct client c;
    bool yes = client_try_open(&c, port);
    client_close(&c);
    return yes;
}

static pid_t start_redis(int *port) {
    char dir[PROC_PATH], number[16], log[PROC_PATH];
    *port = proc_port();
    proc_temp_dir(dir);
    snprintf(number, sizeof number, "%d", *port);
    snprintf(log, sizeof log, "%.400s/redis.log", dir);
    char *const argv[] = {"redis-server", "--port",    number, "--save", "",
                          "--bind",       "127.0.0.1", NULL};
    pid_t pid = proc_start(argv, dir, log);
    WAIT_FOR(listens(*port));
    return pid;
}

/* ---- beside Redis ---------------------------------------------------------------------------- */

static void stop_redis(pid_t pid, int port) {
    struct client c;
    client_open(&c, port);
    expect(&c, "closed", "SHUTDOWN NOSAVE");
    client_close(&c);
    proc_wait(pid);
}

/* Runs a script without keys and returns its reply as text. */
static const char *run(struct raw *raw, const char *script) {
    struct buf command = {0};
    ck_assert_int_eq(buf_printf(&command, "*3\r\n$4\r\nEVAL\r\n$%zu\r\n%s\r\n$1\r\n0\r\n",
                                strlen(script), script),
                     RD_OK);
    ck_assert(raw_send(raw, buf_data(&command), buf_len(&command)));
    buf_free(&command);
    return raw_reply(raw);
}

/* Each line of fixtures/scripts.txt is a script. */
START_TEST(scripts_beside_redis) {
    struct cluster *cluster = cluster_start(3, "script-time-limit 5000\n");
    int port;
    pid_t pid = start_redis(&port);
    for (int proto = 2; proto <= 3; proto++) {
        struct raw redis, redynamo;
        char line[LINE_BYTES], hello[24];
        unsigned count = 0;
        raw_open(&redis, port);
        raw_open(&redynamo, cluster->nodes[0].port);
        snprintf(hello, sizeof hello, "HELLO %d", proto);
        struct raw *const both[] = {&redis, &redynamo};
        for (size_t i = 0; i < 2; i++) {
            raw_command(both[i], hello);
            (void)raw_reply(both[i]);
            raw_command(both[i], "FLUSHALL");
            raw_expect(both[i], "+OK");
        }
        FILE *scripts = fopen(proc_source("redis-tests/fixtures/scripts.txt"), "r");
        ck_assert_ptr_nonnull(scripts);
        for (; fgets(line, sizeof line, scripts) != NULL; count++) {
            line[strcspn(line, "\n")] = '\0';
            const char *theirs = run(&redis, line), *ours = run(&redynamo, line);
            ck_assert_msg(strcmp(theirs, ours) == 0, "%s\nRedis: %s\nours:  %s", line, theirs,
                          ours);
        }
        ck_assert_uint_gt(count, 300);
        fclose(scripts);
        raw_close(&redis);
        raw_close(&redynamo);
    }
    stop_redis(pid, port);
    cluster_free(&cluster);
}
END_TEST

/* Sends each line of a file to both; returns how many replies differ. */
static unsigned compare_lines(const char *file, int redis_port, int our_port, int proto) {
    struct raw redis, redynamo;
    char line[LINE_BYTES];
    unsigned count = 0, wrong = 0;
    FILE *lines = fopen(proc_source(file), "r");
    ck_assert_ptr_nonnull(lines);
    raw_open(&redis, redis_port);
    raw_open(&redynamo, our_port);
    snprintf(line, sizeof line, "HELLO %d", proto);
    do {
        line[strcspn(line, "\n")] = '\0';
        raw_command(&redis, line);
        raw_command(&redynamo, line);
        const char *theirs = raw_reply(&redis), *ours = raw_reply(&redynamo);
        if (count++ > 0 && strcmp(theirs, ours) != 0) {
            printf("%.200s\n  Redis: %s\n  ours:  %s\n", line, theirs, ours);
            wrong++;
        }
    } while (fgets(line, sizeof line, lines) != NULL);
    fflush(stdout);
    ck_assert_uint_gt(count, 50);
    fclose(lines);
    raw_close(&redis);
    raw_close(&redynamo);
    return wrong;
}

/* In RESP2 on three nodes, in RESP3 on one. */
START_TEST(commands_beside_redis) {
    static const char *const files[] = {"redis-tests/fixtures/functions.txt",
                                        "redis-tests/fixtures/sort.txt"};
    struct cluster *cluster = cluster_start(_i == 2 ? 3 : 1, "script-time-limit 5000\n");
    int port;
    pid_t pid = start_redis(&port);
    unsigned wrong = 0;
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        wrong += compare_lines(files[i], port, cluster->nodes[0].port, _i);
    }
    stop_redis(pid, port);
    ck_assert_msg(wrong == 0, "%u replies differ, see above", wrong);
    cluster_free(&cluster);
}
END_TEST

/* Gives what FUNCTION DUMP of one server replies to the other. */
static void move_libraries(struct client *from, struct client *to) {
    redisReply *dump = redisCommand(from->redis, "FUNCTION DUMP");
    redisReply *said = redisCommand(to->redis, "FUNCTION RESTORE %b FLUSH", dump->str, dump->len);
    ck_assert_str_eq(said->str, "OK");
    freeReplyObject(dump);
    freeReplyObject(said);
}

/* The code of a library with one function; its arguments are their names, and what it returns. */
#define LIBRARY "\"#!lua name=%s\\nredis.register_function('%s', function() return %d end)\""

START_TEST(libraries_move_between_redis_and_here) {
    struct cluster *cluster = cluster_start(1, "");
    struct client redis, ours;
    int port;
    pid_t pid = start_redis(&port);
    client_open(&redis, port);
    client_open(&ours, cluster->nodes[0].port);
    expect(&redis, "\"aaaa*", "FUNCTION LOAD " LIBRARY, "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
           "compressed", 1);
    move_libraries(&redis, &ours);
    expect(&ours, ":1", "FCALL compressed 0");
    expect(&ours, "\"b\"", "FUNCTION LOAD " LIBRARY, "b", "second", 2);
    move_libraries(&ours, &redis);
    expect(&redis, ":1", "FCALL compressed 0");
    expect(&redis, ":2", "FCALL second 0");
    client_close(&redis);
    client_close(&ours);
    stop_redis(pid, port);
    cluster_free(&cluster);
}
END_TEST

/* ---- commands -------------------------------------------------------------------------------- */

/* What is left to chance, or to the clock. */
static bool is_the_same_twice(const char *command) {
    static const char *const others[] = {"RAND", "SPOP", "TTL", "EXPIRETIME",
                                         "rand", "spop", "ttl", "SCAN"};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        if (strstr(command, others[i]) != NULL) {
            return false;
        }
    }
    return true;
}

/* A script turns a null array into a null, names errors of its own for what is no command, and has
 * no numbers of more than 53 bits. */
static bool is_same_reply(const char *client, const char *script) {
    bool long_number = client[0] == ':' && strlen(client) > 17 && script[0] == ':';
    return strcmp(client, script) == 0 || long_number || (client[0] == '-' && script[0] == '-') ||
           (strstr(client, "nil") != NULL && strstr(script, "nil") != NULL);
}

START_TEST(commands_say_the_same_in_scripts) {
    struct cluster *one = cluster_start(1, ""), *other = cluster_start(1, "");
    struct client client, script;
    struct prng prng;
    struct buf line = {0};
    unsigned errors = 0, compared = 0;
    prng_seed(&prng, 31);
    client_open(&client, one->nodes[0].port);
    client_open(&script, other->nodes[0].port);
    for (int i = 0; i < test_share(3000); i++) {
        random_collection(&prng, &line);
        ck_assert_int_eq(buf_append(&line, "", 1), RD_OK);
        const char *command = (const char *)buf_data(&line);
        if (!is_the_same_twice(command)) {
            continue;
        }
        const char *called = ask(&script, "EVAL 'return redis.pcall(unpack(ARGV))' 0 %s", command);
        if (strstr(called, "non local key") != NULL || strstr(called, "not allowed") != NULL) {
            continue; /* of several slots, or BITOP */
        }
        const char *plain = ask(&client, "%s", command);
        ck_assert_msg(is_same_reply(plain, called), "%s\nclient: %s\nscript: %s", command, plain,
                      called);
        errors += plain[0] == '-';
        compared++;
    }
    ck_assert_uint_gt(compared, (unsigned)test_share(3000) / 3);
    ck_assert_uint_lt(errors, compared / 2);
    buf_free(&line);
    client_close(&client);
    client_close(&script);
    cluster_free(&one);
    cluster_free(&other);
}
END_TEST

/* ---- on a cluster ---------------------------------------------------------------------------- */

#define FIVE "4ca238f611c9d0ae4e9a75a5dbac22aedc379801" /* return 5 */

START_TEST(a_script_is_known_everywhere) {
    struct cluster *cluster = cluster_start(3, "");
    struct client c[3];
    for (size_t i = 0; i < 3; i++) {
        client_open(&c[i], cluster->nodes[i].port);
    }
    expect(&c[1], "-NOSCRIPT *", "EVALSHA " FIVE " 0");
    expect(&c[0], "\"" FIVE "\"", "SCRIPT LOAD 'return 5'");
    expect(&c[1], ":5", "EVALSHA " FIVE " 0");
    expect(&c[2], "[:1, :0]", "SCRIPT EXISTS " FIVE " f%.39s", FIVE);
    expect(&c[2], "+OK", "MULTI");
    expect(&c[2], "+QUEUED", "EVALSHA " FIVE " 0");
    expect(&c[2], "[:5]", "EXEC");
    expect(&c[1], "+OK", "FLUSHALL");
    /* A node that has forgotten it, and all who knew it are away but one. */
    client_close(&c[2]);
    node_kill(&cluster->nodes[2]);
    node_kill(&cluster->nodes[0]);
    node_start(&cluster->nodes[2]);
    cluster_wait(cluster);
    client_open(&c[2], cluster->nodes[2].port);
    expect(&c[2], ":5", "EVALSHA " FIVE " 0");
    expect(&c[2], ":0", "DBSIZE");
    expect(&c[2], "+OK", "SCRIPT FLUSH");
    expect(&c[2], "-NOSCRIPT *", "EVALSHA " FIVE " 0");
    for (size_t i = 0; i < 3; i++) {
        client_close(&c[i]);
    }
    cluster_free(&cluster);
}
END_TEST

START_TEST(a_flush_reaches_all_nodes) {
    struct cluster *cluster = cluster_start(3, "");
    struct client c[3];
    for (size_t i = 0; i < 3; i++) {
        client_open(&c[i], cluster->nodes[i].port);
    }
    for (int i = 0; i < 150; i++) { /* more than a page */
        expect(&c[0], "\"*\"", "SCRIPT LOAD 'return %d'", i);
    }
    for (size_t flusher = 0; flusher < 3; flusher++) {
        for (size_t i = 0; i < 3; i++) {
            expect(&c[i], ":5", "EVAL 'return 5' 0");
            expect(&c[i], ":5", "EVALSHA " FIVE " 0");
        }
        expect(&c[flusher], "+OK", "SCRIPT FLUSH");
        for (size_t i = 0; i < 3; i++) {
            expect(&c[i], "-NOSCRIPT *", "EVALSHA " FIVE " 0");
            ck_assert_int_eq(client_info(&c[i], "number_of_cached_scripts"), 0);
        }
    }
    for (int i = 0; i < 150; i++) {
        char name[64];
        snprintf(name, sizeof name, "%s",
                 ask(&c[1], "EVAL 'return redis.sha1hex(ARGV[1])' 0 'return %d'", i));
        expect(&c[1], "[:0]", "SCRIPT EXISTS %s", name);
    }
    for (size_t i = 0; i < 3; i++) {
        client_close(&c[i]);
    }
    cluster_free(&cluster);
}
END_TEST

static void expect_at(const struct node *node, const char *reply, const char *command) {
    struct client c;
    client_open(&c, node->port);
    expect(&c, reply, "%s", command);
    client_close(&c);
}

static void load_at(const struct node *node, const char *library, const char *function, int says) {
    struct client c;
    client_open(&c, node->port);
    expect(&c, "\"*\"", "FUNCTION LOAD REPLACE " LIBRARY, library, function, says);
    client_close(&c);
}

START_TEST(a_library_is_known_everywhere) {
    struct cluster *cluster = cluster_start(4, "");
    struct node *nodes = cluster->nodes;
    for (int round = 0; round < 4; round++) { /* each node has just used the one before */
        char reply[16];
        snprintf(reply, sizeof reply, ":%d", round);
        load_at(&nodes[round], "lib", "f", round);
        for (size_t i = 0; i < 4; i++) {
            expect_at(&nodes[i], reply, "FCALL f 1 key");
        }
    }
    node_kill(&nodes[3]);
    cluster_wait(cluster);
    load_at(&nodes[0], "lib", "f", 9);
    node_start(&nodes[3]);
    cluster_wait(cluster);
    expect_at(&nodes[3], ":9", "FCALL f 0");
    cluster_stop(cluster);
    for (size_t i = 0; i < 4; i++) {
        node_launch(&nodes[i]);
    }
    cluster_wait(cluster);
    expect_at(&nodes[1], ":9", "FCALL f 1 key");
    expect_at(&nodes[1], ":0", "DBSIZE");
    expect_at(&nodes[2], "+OK", "FUNCTION DELETE lib");
    expect_at(&nodes[1], "-ERR Function not found", "FCALL f 1 key");
    cluster_free(&cluster);
}
END_TEST

/* Of clients that load libraries with the same function at once, one succeeds. */
START_TEST(loads_come_one_after_the_other) {
    struct cluster *cluster = cluster_start(3, "");
    struct raw raws[6];
    int loaded = 0;
    for (size_t i = 0; i < 6; i++) {
        char line[200], name[] = {(char)('a' + i), '\0'};
        snprintf(line, sizeof line, "FUNCTION LOAD " LIBRARY, name, "f", 1);
        raw_open(&raws[i], cluster->nodes[i % 3].port);
        raw_command(&raws[i], line);
    }
    for (size_t i = 0; i < 6; i++) {
        const char *reply = raw_reply(&raws[i]);
        loaded += reply[0] == '"';
        ck_assert_msg(reply[0] == '"' || strcmp(reply, "-ERR Function f already exists") == 0, "%s",
                      reply);
        raw_close(&raws[i]);
    }
    ck_assert_int_eq(loaded, 1);
    cluster_free(&cluster);
}
END_TEST

/* Two nodes that are up in turn do not hear of each other, as in a partition. */
START_TEST(libraries_of_both_sides_stay) {
    struct cluster *cluster = cluster_start(2, "read-quorum 1\nwrite-quorum 1\n");
    struct node *nodes = cluster->nodes;
    load_at(&nodes[0], "first", "f", 0);
    for (int side = 0; side < 2; side++) {
        node_stop(&nodes[1 - side]);
        if (nodes[side].pid == 0) {
            node_start(&nodes[side]);
        }
        cluster_wait(cluster);
        load_at(&nodes[side], side == 0 ? "left" : "right", side == 0 ? "l" : "r", side + 1);
    }
    node_start(&nodes[0]);
    cluster_wait(cluster);
    for (size_t i = 0; i < 2; i++) {
        struct client c;
        client_open(&c, nodes[i].port);
        WAIT_FOR(strcmp(ask(&c, "FCALL l 0"), ":1") == 0 &&
                 strcmp(ask(&c, "FCALL r 0"), ":2") == 0);
        client_close(&c);
    }
    cluster_free(&cluster);
}
END_TEST

/* Such a client sends FUNCTION LOAD and FUNCTION DELETE to every node. */
START_TEST(a_cluster_aware_client_may_repeat_a_change) {
    struct cluster *cluster = cluster_make(1, "");
    struct client c;
    char directive[64];
    int port = proc_port();
    snprintf(directive, sizeof directive, "cluster-client-port %d\n", port);
    node_configure(&cluster->nodes[0], cluster, directive);
    node_start(&cluster->nodes[0]);
    cluster_wait(cluster);
    client_open(&c, port);
    expect(&c, "\"lib\"", "FUNCTION LOAD " LIBRARY, "lib", "f", 1);
    expect(&c, "\"lib\"", "FUNCTION LOAD " LIBRARY, "lib", "f", 1);
    expect(&c, "-ERR Library 'lib' already exists", "FUNCTION LOAD " LIBRARY, "lib", "f", 2);
    expect(&c, "+OK", "FUNCTION DELETE lib");
    expect(&c, "+OK", "FUNCTION DELETE lib");
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

/* Counts in two keys, of which it names one, and in a list. */
static const char count_up[] =
    "local a = redis.call('incr', KEYS[1]) local b = redis.call('incr', '{s}b') "
    "redis.call('rpush', '{s}c', a) if #ARGV > 0 then redis.call('ltrim', '{s}c', -9, -1) end "
    "if a ~= b or redis.call('lindex', '{s}c', -1) ~= tostring(a) then error('a part') end "
    "return a";

START_TEST(a_script_is_whole_while_nodes_die) {
    struct cluster *cluster = cluster_start(3, "script-time-limit 5000\n");
    struct counters counters;
    counters_open(&counters, cluster, CLIENTS);
    for (size_t round = 0; round < ROUNDS; round++) {
        size_t victim = round / (ROUNDS / 3) % 3;
        if (round % (ROUNDS / 3) == 10) {
            node_kill(&cluster->nodes[victim]);
        } else if (round % (ROUNDS / 3) == 20) {
            node_start(&cluster->nodes[victim]);
            cluster_wait(cluster);
        }
        for (size_t i = 0; i < CLIENTS; i++) {
            redisAppendCommand(counters.redis[i], "EVAL %s 1 {s}a x", count_up);
            counters_flush(&counters, i);
        }
        for (size_t i = 0; i < CLIENTS; i++) {
            redisReply *reply = NULL;
            if (redisGetReply(counters.redis[i], (void **)&reply) != REDIS_OK) {
                counters_broken(&counters, i);
                continue;
            }
            bool error = reply->type == REDIS_REPLY_ERROR;
            ck_assert_msg(!error || strstr(reply->str, "a part") == NULL, "%s", reply->str);
            counters.done += !error;
            counters.unknown += error && strncmp(reply->str, "UNKNOWN", 7) == 0;
            freeReplyObject(reply);
        }
    }
    cluster_wait(cluster);
    for (size_t i = 0; i < 3; i++) {
        struct client c;
        client_open(&c, cluster->nodes[i].port);
        long long a = strtoll(ask(&c, "GET {s}a") + 1, NULL, 10);
        ck_assert_int_eq(a, strtoll(ask(&c, "GET {s}b") + 1, NULL, 10));
        ck_assert_int_eq(a, strtoll(ask(&c, "LINDEX {s}c -1") + 1, NULL, 10));
        counters_expect(&counters, a);
        client_close(&c);
    }
    counters_close(&counters, CLIENTS * ROUNDS);
    cluster_free(&cluster);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("scripts");
    TCase *tcase = tcase_create("scripts");
    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, scripts_beside_redis);
    tcase_add_loop_test(tcase, commands_beside_redis, 2, 4);
    tcase_add_test(tcase, libraries_move_between_redis_and_here);
    tcase_add_test(tcase, commands_say_the_same_in_scripts);
    tcase_add_test(tcase, a_script_is_known_everywhere);
    tcase_add_test(tcase, a_flush_reaches_all_nodes);
    tcase_add_test(tcase, a_library_is_known_everywhere);
    tcase_add_test(tcase, loads_come_one_after_the_other);
    tcase_add_test(tcase, libraries_of_both_sides_stay);
    tcase_add_test(tcase, a_cluster_aware_client_may_repeat_a_change);
    tcase_add_test(tcase, a_script_is_whole_while_nodes_die);
    suite_add_tcase(suite, tcase);
    return run_tests(suite);
}
