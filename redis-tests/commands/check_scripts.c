/* Scripts and functions: beside Debian's redis-server, byte for byte; commands from within
 * scripts beside those that clients send; on a cluster whose nodes die and come back. */
#include <stdio.h>
#include <stdlib.h>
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
    struct cluster *cluster = cluster_start(3, "busy-reply-threshold 5000\n");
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
    struct cluster *cluster = cluster_start(_i == 2 ? 3 : 1, "busy-reply-threshold 5000\n");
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
        if (strstr(called, "non local key") != NULL) {
            continue; /* of several slots */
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
#define SIX "432b214c7272676165213cde73c96473ae722648"  /* return 6 */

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
    cluster_wait(cluster);
    expect(&c[1], "\"" SIX "\"", "SCRIPT LOAD 'return 6'"); /* it cannot be stored */
    node_start(&cluster->nodes[2]);
    cluster_wait(cluster);
    client_open(&c[2], cluster->nodes[2].port);
    expect(&c[2], ":5", "EVALSHA " FIVE " 0");
    expect(&c[1], "\"" SIX "\"", "SCRIPT LOAD 'return 6'");
    expect(&c[2], ":6", "EVALSHA " SIX " 0");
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
    client_open(&c[0], cluster->nodes[0].port);
    expect(&c[0], "+OK", "SET founded yes");
    node_kill(&cluster->nodes[1]);
    node_kill(&cluster->nodes[2]);
    cluster_wait(cluster);
    expect(&c[0], ":5", "EVAL 'return 5' 0"); /* it has never read whether there was a flush */
    for (size_t i = 1; i < 3; i++) {
        node_start(&cluster->nodes[i]);
        cluster_wait(cluster);
        client_open(&c[i], cluster->nodes[i].port);
    }
    expect(&c[1], "+OK", "SCRIPT FLUSH");
    WAIT_FOR(strcmp(ask(&c[0], "SCRIPT EXISTS " FIVE), "[:0]") == 0);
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
    struct cluster *cluster = cluster_start(3, "busy-reply-threshold 5000\n");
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

/* ---- long scripts ---------------------------------------------------------------------------- */

/* Spins for so many seconds of processor time, on any machine. */
#define SPIN(seconds) "local t = os.clock() while os.clock() - t < " seconds " do end "

START_TEST(an_endless_script_is_killed_while_others_are_served) {
    struct cluster *cluster =
        cluster_start(3, "script-time-limit 600000\nbusy-reply-threshold 9\n");
    struct client other;
    struct raw endless, next;
    client_open(&other, cluster->nodes[0].port);
    raw_open(&endless, cluster->nodes[0].port);
    raw_open(&next, cluster->nodes[0].port);
    expect(&other, "+OK", "SET k 0");
    expect(&other, "\"l\"",
           "FUNCTION LOAD \"#!lua name=l\\nredis.register_function('f', "
           "function() while true do pcall(function() while true do end end) end end)\"");
    raw_command(&endless, "EVAL \"redis.call('set', KEYS[1], 'x') while true do end\" 1 k");
    for (int i = 1; i <= 20; i++) {
        expect(&other, ":*", "EVAL \"return redis.call('incr', KEYS[1])\" 1 elsewhere");
    }
    raw_command(&next, "INCRBY k 20"); /* which waits, unless it comes first */
    expect(&other, "\"*0\"", "GET k");
    WAIT_FOR(strcmp(ask(&other, "SCRIPT KILL"), "+OK") == 0);
    raw_expect(&endless, "-ERR Script killed by user with SCRIPT KILL...");
    raw_expect(&next, ":20");
    expect(&other, "\"20\"", "GET k");
    expect(&other, "-NOTBUSY *", "FUNCTION KILL");
    raw_command(&endless, "FCALL f 0");
    raw_command(&next, "EVAL \"" SPIN("0.02") "return 7\" 0");
    WAIT_FOR(strcmp(ask(&other, "FUNCTION KILL"), "+OK") == 0 && !raw_is_quiet(&endless, 200));
    raw_expect(&endless, "-ERR Script killed *");
    ck_assert_str_ne(raw_reply(&next), "closed"); /* it may have been first, and killed too */
    raw_command(&endless, "FCALL f 1 k");
    expect(&other, "\"20\"", "GET k");
    node_stop(&cluster->nodes[0]); /* which does not wait for the script */
    raw_close(&next);
    raw_close(&endless);
    client_close(&other);
    cluster_free(&cluster);
}
END_TEST

/* A script reads only the members that it needs, and ranks them by the node's order. */
START_TEST(a_script_ranks_what_it_has_changed) {
    struct cluster *cluster = cluster_start(1, "");
    struct client c;
    char wanted[64];
    client_open(&c, cluster->nodes[0].port);
    expect(&c, "nil", "EVAL \"for i = 1, 2000 do redis.call('zadd', KEYS[1], -i, i) end\" 1 z");
    for (int i = 1; i <= 6; i++) {
        snprintf(wanted, sizeof wanted, "[:1, :%d, :%d]", 501 + i, 2000 - i);
        expect(&c, ":1", "ZREM z %d", 1000 + i);
        expect(&c, wanted,
               "EVAL \"local function z(name, ...) return redis.call(name, KEYS[1], ...) end "
               "z('zrank', 1) z('zadd', -9000 - ARGV[1], ARGV[1]) z('zadd', -9999, 'first') "
               "local ranks = {z('zrank', ARGV[1]), z('zrank', 1500)} "
               "z('zrem', 'first') return {ranks[1], ranks[2], z('zcard')}\" 1 z %d",
               i);
    }
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

/* On one key and on several, at a home replica and in the background. */
START_TEST(a_script_gives_a_key_another_type) {
    struct cluster *cluster = cluster_start(1, "busy-reply-threshold 10\n");
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    for (int i = 0; i < 4; i++) {
        expect(&c, ":2", "SADD {k}%d m z", i);
        expect(&c, ":1",
               "EVAL \"%s redis.call('srem', KEYS[1], 'm', 'z') "
               "return redis.call('zadd', KEYS[1], 7, 'm')\" %d {k}%d {k}other",
               i < 2 ? "" : SPIN("0.02"), 1 + i % 2, i);
        expect(&c, "[\"m\", \"7\"]", "ZRANGE {k}%d 0 -1 WITHSCORES", i);
    }
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

START_TEST(a_long_script_ends_and_loses_no_write) {
    static const struct exchange table[] = {
        {"SELECT 1", "+OK"},
        {"CONFIG SET notify-keyspace-events El", "+OK"},
        {"HSET h a 1 b 2", ":2"},
        {"SET name list EX 1000", "+OK"},
        {"EVAL \"" SPIN("0.02") "redis.call('hdel', KEYS[1], 'a') redis.call('publish', 'c', 'm') "
                                "redis.call('rpush', redis.call('get', 'name'), 'x') "
                                "return {redis.call('hincrby', KEYS[1], 'b', 5), redis.call('ttl', "
                                "'name') > 0}\" 1 h",
         "[:7, :1]"},
        {"HGETALL h", "[\"b\", \"7\"]"},
        {"LRANGE list 0 -1", "[\"x\"]"},
        {"MULTI", "+OK"},
        {"SET n 0", "+QUEUED"},
        {"EVAL \"" SPIN("0.02") "return redis.call('del', 'h')\" 0", "+QUEUED"},
        {"EXEC", "[+OK, :1]"},
    };
    struct cluster *cluster = cluster_start(3, "busy-reply-threshold 5\n");
    struct client c;
    struct raw raw;
    client_open(&c, cluster->nodes[0].port);
    raw_open(&raw, cluster->nodes[1].port);
    raw_command(&raw, "SUBSCRIBE c __keyevent@1__:rpush");
    raw_expect(&raw, "*:1]");
    raw_expect(&raw, "*:2]");
    PLAY(&c, table);
    raw_expect(&raw, "*rpush\", \"list\"]");
    raw_expect(&raw, "*\"c\", \"m\"]");
    raw_command(&raw, "RESET");
    raw_expect(&raw, "+RESET"); /* so each came once */
    raw_command(&raw, "SELECT 1");
    raw_expect(&raw, "+OK");
    /* While its key is written all the time the script succeeds, and overwrites nothing. */
    raw_command(&raw, "EVAL \"local n = redis.call('get', 'n') " SPIN(
                          "0.05") "return redis.call('set', 'n', n + 1000000)\" 1 n");
    long long count = 0;
    for (; raw_is_quiet(&raw, 2); count++) {
        expect(&c, ":*", "INCR n");
    }
    raw_expect(&raw, "+OK");
    ck_assert_int_eq(strtoll(ask(&c, "GET n") + 1, NULL, 10), count + 1000000);
    raw_close(&raw);
    client_close(&c);
    cluster_free(&cluster);
}
END_TEST

/* ---- random scripts -------------------------------------------------------------------------- */

static void add(struct buf *out, const char *text) {
    ck_assert_int_eq(buf_append(out, text, strlen(text)), RD_OK);
}

/* Appends one of the forms, with a random expression for each '@' and a key for each '?'. */
static void add_random(struct prng *prng, const char *const *forms, size_t count, unsigned depth,
                       struct buf *out) {
    static const char *const keys[] = {"KEYS[1]", "KEYS[2]", "'{r}c'", "'{r}d'"};
    static const char *const values[] = {"1",
                                         "-7",
                                         "2.5",
                                         "'a'",
                                         "'10'",
                                         "''",
                                         "x",
                                         "ARGV[1]", /* these nest nothing */
                                         "#tostring(@)",
                                         "type(@)",
                                         "(tonumber(@) or 3)",
                                         "(@ == @ and 'y' or 'n')",
                                         "cjson.encode({@, @})",
                                         "cmsgpack.unpack(cmsgpack.pack(@))",
                                         "redis.sha1hex(@)",
                                         "bit.bxor(#tostring(@), 5)",
                                         "struct.pack('>I2', #tostring(@))",
                                         "string.rep(@, 2)",
                                         "say('get', ?)",
                                         "say('set', ?, @)",
                                         "say('incrby', ?, #tostring(@))",
                                         "say('del', ?)",
                                         "say('append', ?, @)",
                                         "say('rpush', ?, @, @)",
                                         "say('lpop', ?)",
                                         "say('lrange', ?, 0, -1)",
                                         "say('hset', ?, @, @)",
                                         "say('hincrby', ?, 'a', 2)",
                                         "say('hdel', ?, @)",
                                         "say('hget', ?, @)",
                                         "say('sadd', ?, @)",
                                         "say('scard', ?)",
                                         "say('zadd', ?, 2, @)",
                                         "say('zincrby', ?, 1, @)",
                                         "say('zrange', ?, 0, -1, 'withscores')",
                                         "say('zpopmin', ?)",
                                         "say('rename', ?, ?)",
                                         "say('lmove', ?, ?, 'left', 'right')",
                                         "say('type', ?)",
                                         "say('expire', ?, 5000)",
                                         "say('persist', ?)",
                                         "say('xadd', ?, '1-*', 'f', @)",
                                         "say('xrange', ?, '-', '+')"};
    if (forms == NULL) {
        forms = values;
        count = depth == 0 ? 8 : sizeof values / sizeof *values;
    }
    for (const char *at = forms[prng_below(prng, count)]; *at != '\0'; at++) {
        if (*at == '@') {
            add_random(prng, NULL, 0, depth - 1, out);
        } else {
            add(out, *at == '?' ? keys[prng_below(prng, 4)] : (char[]){*at, '\0'});
        }
    }
}

/* `spins`: it takes long enough to run in the background. Redis 7.0 has no os.clock. */
static const char *random_script(struct prng *prng, bool spins, struct buf *out) {
    static const char *const statements[] = {
        "x = @ ", "r[#r + 1] = @ ", "r[#r + 1] = {@, @} ", "for i = 1, 3 do x = @ end ",
        "if #tostring(@) % 2 == 0 then x = @ else r[#r + 1] = @ end "};
    buf_truncate(out, 0);
    add(out, spins ? "EVAL \"for i = 1, 1000000 do end " : "EVAL \"");
    add(out, "local r, x = {}, 0 local function say(...) local said = redis.pcall(...) "
             "r[#r + 1] = said return type(said) == 'table' and #said or said or 'nil' end ");
    for (uint64_t left = 1 + prng_below(prng, 6); left > 0; left--) {
        add_random(prng, statements, sizeof statements / sizeof *statements, 3, out);
    }
    add(out, "return {x, r}\" 2 {r}a {r}b 42");
    ck_assert_int_eq(buf_append(out, "", 1), RD_OK);
    return (const char *)buf_data(out);
}

/* Each script goes on from what those before it have left, at another node. */
START_TEST(random_scripts_beside_redis) {
    struct cluster *cluster = cluster_start(3, "busy-reply-threshold 1\n");
    struct raw redis, ours[3];
    struct buf script = {0};
    struct prng prng;
    int port, errors = 0;
    const int count = test_share(600);
    pid_t pid = start_redis(&port);
    prng_seed(&prng, 5);
    raw_open(&redis, port);
    for (size_t i = 0; i < 3; i++) {
        raw_open(&ours[i], cluster->nodes[i].port);
    }
    for (int i = 0; i < count; i++) {
        const char *line = random_script(&prng, i % 8 == 0, &script);
        raw_command(&redis, line);
        raw_command(&ours[i % 3], line);
        const char *theirs = raw_reply(&redis), *mine = raw_reply(&ours[i % 3]);
        ck_assert_msg(strcmp(theirs, mine) == 0, "%.1500s\nRedis: %.1200s\nours:  %.1200s", line,
                      theirs, mine);
        errors += theirs[0] == '-';
    }
    ck_assert_int_lt(errors, count / 4);
    for (size_t i = 0; i < 3; i++) {
        raw_close(&ours[i]);
    }
    raw_close(&redis);
    buf_free(&script);
    stop_redis(pid, port);
    cluster_free(&cluster);
}
END_TEST

/* Clients split INFO into lines, and each line at its first colon. */
START_TEST(no_text_breaks_the_lines_of_info) {
    struct cluster *cluster = cluster_start(1, "cluster-name \"a\\r\\nrole:slave\"\n");
    struct client c;
    client_open(&c, cluster->nodes[0].port);
    expect(&c, "\"*\\ncluster_name:a__role:slave\\r\\n*", "INFO dynamo");
    expect(&c, "-user:5#*", "EVAL \"return {err = 'user:5#1 is missing'}\" 0");
    expect(&c, "*\\nerrorstat_user_5_1:count=1\\r\\n*", "INFO errorstats");
    for (int i = 0; i < 200; i++) {
        expect(&c, "-job*", "EVAL \"return {err = ARGV[1]}\" 0 job%d", i);
    }
    expect(&c, "-NOSCRIPT *", "EVALSHA %040d 0", 0);
    expect(&c, "*\\nerrorstat_NOSCRIPT:count=1\\r\\n*", "INFO errorstats");
    client_close(&c);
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
    tcase_add_test(tcase, an_endless_script_is_killed_while_others_are_served);
    tcase_add_test(tcase, a_long_script_ends_and_loses_no_write);
    tcase_add_test(tcase, a_script_ranks_what_it_has_changed);
    tcase_add_test(tcase, a_script_gives_a_key_another_type);
    tcase_add_test(tcase, random_scripts_beside_redis);
    tcase_add_test(tcase, no_text_breaks_the_lines_of_info);
    suite_add_tcase(suite, tcase);
    return run_tests(suite);
}
