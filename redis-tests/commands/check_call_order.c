/* The commands of a connection take effect in their order, and are in flight together
 * (src/server/clients/calls/call_order.h). Each test runs in each layout. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define SETTINGS "request-timeout 60000\nscript-time-limit 60000\n"
#define WORKERS 3

static struct cluster *single, *three;

static const struct layout {
    struct cluster **cluster;
    int database;
    const char *tag; /* of all keys */
} layouts[] = {{&single, 0, ""}, {&three, 1, ""}, {&three, 0, "{t}"}};
#define LAYOUTS 3

static void start(void) {
    single = cluster_start(1, SETTINGS);
    three = cluster_start(3, SETTINGS);
}

static void stop(void) {
    cluster_free(&single);
    cluster_free(&three);
}

static const struct node *node_of(const struct layout *layout, size_t index) {
    return &(*layout->cluster)->nodes[index % (*layout->cluster)->count];
}

/* Sends inline commands, in which @ stands for the layout's tag. */
__attribute__((format(printf, 4, 5))) static void
send_times(struct raw *raw, const struct layout *layout, int times, const char *format, ...) {
    char text[1024];
    struct buf all = {0};
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    enum rd_err err = RD_OK;
    for (int i = 0; i < times; i++) {
        for (const char *at = text; *at != '\0' && err == RD_OK; at++) {
            err = *at == '@' ? buf_printf(&all, "%s", layout->tag) : buf_append(&all, at, 1);
        }
    }
    ck_assert_int_eq(err, RD_OK);
    ck_assert(raw_send(raw, buf_data(&all), buf_len(&all)));
    buf_free(&all);
}

#define SEND(raw, layout, ...) send_times(raw, layout, 1, __VA_ARGS__)

static void open_at(struct raw *raw, const struct layout *layout, size_t index) {
    raw_open(raw, node_of(layout, index)->port);
    SEND(raw, layout, "SELECT %d\r\n", layout->database);
    raw_expect(raw, "+OK");
}

static void skip_replies(struct raw *raw, int count) {
    for (int i = 0; i < count; i++) {
        const char *reply = raw_reply(raw);
        ck_assert_msg(reply[0] != '-', "%s", reply);
    }
}

static long number_in(const char *reply) {
    return strtol(reply + 1, NULL, 10);
}

/* The next worker tries to get the lock while the pipeline that releases it is under way. */
START_TEST(a_lock_is_released_after_what_it_guards) {
    const struct layout *layout = &layouts[_i];
    const int rounds = 150;
    struct raw workers[WORKERS];
    for (size_t i = 0; i < WORKERS; i++) {
        open_at(&workers[i], layout, i);
    }
    for (int round = 0; round < rounds; round++) {
        struct raw *raw = &workers[round % WORKERS];
        bool has_lock = false;
        long sum = 0;
        skip_replies(raw, round < WORKERS ? 0 : 5);
        while (!has_lock) {
            SEND(raw, layout, "SET @lock me NX\r\nHGET @a sum\r\n");
            has_lock = strcmp(raw_reply(raw), "+OK") == 0;
            sum = number_in(raw_reply(raw));
        }
        ck_assert_int_eq(sum, round);
        SEND(raw, layout,
             "HSET @a by %d\r\nEXPIRE @a 1000\r\nHGET @a by\r\nHSET @a sum %ld\r\nDEL @lock\r\n",
             round, sum + 1);
    }
    for (size_t i = 0; i < WORKERS; i++) {
        skip_replies(&workers[i], 5);
        raw_close(&workers[i]);
    }
}
END_TEST

START_TEST(reads_see_what_is_before_them_and_no_more) {
    const struct layout *layout = &layouts[_i];
    struct raw raw;
    open_at(&raw, layout, 1);
    send_times(&raw, layout, 30,
               "SET @s 1\r\nGET @s\r\nINCR @s\r\nGET @s\r\nSET @s 7\r\nMGET @s @none\r\n"
               "EVAL \"return redis.call('incr', KEYS[1])\" 1 @s\r\nSTRLEN @s\r\nGET @s\r\n"
               "MULTI\r\nDEL @s\r\nHSET @s f v\r\nEXEC\r\nHGETALL @s\r\nHGET @s f\r\n"
               "DEL @s @none\r\nEXISTS @s\r\nMSET @s 2 @u 3\r\nGET @u\r\n");
    for (int i = 0; i < 30; i++) {
        static const char *const replies[] = {"+OK",     "\"1\"",   ":2",      "\"2\"",   "+OK",
                                              "*\"7\"*", ":8",      ":1",      "\"8\"",   "+OK",
                                              "+QUEUED", "+QUEUED", "*:1*:1*", "*\"v\"*", "\"v\"",
                                              ":1",      ":0",      "+OK",     "\"3\""};
        for (size_t k = 0; k < sizeof replies / sizeof *replies; k++) {
            raw_expect(&raw, replies[k]);
        }
    }
    raw_close(&raw);
}
END_TEST

START_TEST(a_pipeline_shares_commits) {
    const struct layout *layout = &layouts[_i];
    const int rounds = 100, commands = 9;
    struct raw raw;
    open_at(&raw, layout, 2);
    send_times(&raw, layout, 50, "INCR @warm\r\n"); /* the first replies are taken to be long */
    skip_replies(&raw, 50);
    const long long before = node_info(node_of(layout, 2), "store_commits");
    send_times(&raw, layout, rounds,
               "HSET @h f v\r\nHGET @h f\r\nSET @p 1\r\nMULTI\r\nLPUSH @l x\r\nEXEC\r\n"
               "EVAL \"return redis.call('rpop', KEYS[1])\" 1 @l\r\nGET @p\r\nDEL @h\r\n");
    skip_replies(&raw, rounds * commands);
    ck_assert_int_lt(node_info(node_of(layout, 2), "store_commits") - before, rounds);
    raw_close(&raw);
}
END_TEST

/* PUBSUB and KEYS are asked at the client's node, and the owner has not seen this text before. */
START_TEST(a_script_that_comes_back_keeps_its_place) {
    const struct layout *layout = &layouts[_i];
    static const char *const questions[] = {"'pubsub', 'numpat'", "'keys', 'none'", "'ping'"};
    struct raw raw;
    open_at(&raw, layout, 1);
    for (size_t i = 0; i < sizeof questions / sizeof *questions; i++) {
        SEND(&raw, layout,
             "SCRIPT LOAD \"redis.call(%s) return redis.call('append', KEYS[1], 'b')\"\r\n",
             questions[i]);
        char name[41];
        (void)snprintf(name, sizeof name, "%s", raw_reply(&raw) + 1);
        send_times(&raw, layout, 3,
                   "SET @text a\r\nEVALSHA %s 1 @text\r\nAPPEND @text c\r\nGET @text\r\n", name);
        for (int k = 0; k < 3; k++) {
            raw_expect(&raw, "+OK");
            raw_expect(&raw, ":2");
            raw_expect(&raw, ":3");
            raw_expect(&raw, "\"abc\"");
        }
    }
    raw_close(&raw);
}
END_TEST

/* Its writer never pauses. In database 0 of several nodes a plain SET would go around the owner. */
START_TEST(a_long_script_succeeds_on_a_busy_key) {
    const struct layout *layout = &layouts[_i];
    struct raw script, writer, listener;
    open_at(&script, layout, 0);
    open_at(&writer, layout, 1);
    open_at(&listener, layout, 2);
    SEND(&listener, layout, "SUBSCRIBE long\r\n");
    skip_replies(&listener, 1);
    SEND(&script, layout,
         "EVAL \"local t = os.clock() redis.call('incr', KEYS[1]) repeat until os.clock() > t + "
         "0.12 return redis.call('publish', 'long', 'x')\" 1 @busy\r\nRENAME @busy @done\r\n");
    while (raw_is_quiet(&script, 0)) {
        SEND(&writer, layout, "%s\r\n", layout->tag[0] == '\0' ? "SET @busy 1" : "INCR @busy");
        skip_replies(&writer, 1);
    }
    raw_expect(&script, ":1");
    raw_expect(&script, "+OK");
    raw_close(&script);
    raw_close(&writer);
    raw_close(&listener);
}
END_TEST

START_TEST(publish_replies_its_count) {
    const struct layout *layout = &layouts[_i];
    struct raw raw, listeners[WORKERS];
    for (size_t i = 0; i < WORKERS; i++) {
        open_at(&listeners[i], layout, i);
        SEND(&listeners[i], layout, "%s\r\n", i == 0 ? "PSUBSCRIBE ne*" : "SUBSCRIBE news");
        skip_replies(&listeners[i], 1);
    }
    open_at(&raw, layout, 0);
    SEND(&raw, layout,
         "EVAL \"return redis.call('publish', 'news', 'x')\" 1 @k\r\n"
         "EVAL \"return redis.call('publish', 'news', 'x')\" 0\r\n"
         "MULTI\r\nSET @k v\r\nPUBLISH news x\r\nEXEC\r\n");
    raw_expect(&raw, ":3");
    raw_expect(&raw, ":3");
    skip_replies(&raw, 3);
    raw_expect(&raw, "*:3*");
    raw_close(&raw);
    for (size_t i = 0; i < WORKERS; i++) {
        raw_close(&listeners[i]);
    }
}
END_TEST

/* The owner is one of the three. */
START_TEST(a_script_travels_as_its_name) {
    const struct layout *layout = &layouts[1];
    const int runs = 50, padding = 900;
    struct raw raw;
    char name[41];
    open_at(&raw, layout, (size_t)_i);
    SEND(&raw, layout, "SCRIPT LOAD \"return redis.call('get', 'k') -- %0*d\"\r\n", padding, _i);
    (void)snprintf(name, sizeof name, "%s", raw_reply(&raw) + 1);
    const long long before = node_info(node_of(layout, (size_t)_i), "peer_bytes_out");
    send_times(&raw, layout, runs, "EVALSHA %s 0\r\n", name);
    skip_replies(&raw, runs);
    ck_assert_int_lt(node_info(node_of(layout, (size_t)_i), "peer_bytes_out") - before,
                     (long long)runs * padding * 2 / 3);
    raw_close(&raw);
}
END_TEST

START_TEST(a_script_without_keys_can_select_another_database) {
    struct raw raw;
    open_at(&raw, &layouts[1], 0);
    send_times(
        &raw, &layouts[1], 2,
        "EVAL \"redis.call('select', 2) return redis.call('incr', 'far')\" 0\r\n"
        "EVAL \"redis.call('incr', '') return redis.call('incr', 'near')\" 0\r\nGET \"\"\r\n");
    static const char *const replies[] = {":1", ":1", "\"1\"", ":2", ":2", "\"2\""};
    for (size_t i = 0; i < sizeof replies / sizeof *replies; i++) {
        raw_expect(&raw, replies[i]);
    }
    raw_close(&raw);
}
END_TEST

/* The replies before them were short, so all are sent at once. Each sees the write before it. */
START_TEST(long_replies_come_one_at_a_time) {
    const struct layout *layout = &layouts[_i];
    const int reads = 40, bytes = 500000;
    struct raw raw;
    struct client admin;
    client_open(&admin, node_of(layout, 1)->port);
    open_at(&raw, layout, 1);
    SEND(&raw, layout, "SETRANGE @long %d x\r\n", bytes - 1);
    send_times(&raw, layout, 50, "PING\r\n");
    skip_replies(&raw, 51);
    send_times(&raw, layout, reads, "APPEND @long x\r\nGET @long\r\n");
    expect(&admin, "+OK", "SELECT %d", layout->database);
    WAIT_FOR(number_in(ask(&admin, "STRLEN %slong", layout->tag)) > bytes + 2);
    ck_assert_int_lt(number_in(ask(&admin, "STRLEN %slong", layout->tag)), bytes + reads);
    for (int i = 1; i <= reads; i++) {
        ck_assert_int_eq(number_in(raw_reply(&raw)), bytes + i);
        size_t len = 0;
        (void)raw_reply(&raw);
        ck_assert_int_eq(number_in((const char *)raw_bytes(&raw, &len)), bytes + i);
    }
    raw_close(&raw);
    client_close(&admin);
}
END_TEST

/* Receives the replies of two reads of a counter. The second may be in an array. */
static void expect_no_step_back(struct raw *reader) {
    const long earlier = number_in(raw_reply(reader));
    const char *later = raw_reply(reader);
    ck_assert_int_gt(earlier, 0);
    ck_assert_int_ge(number_in(later + (later[0] == '[')), earlier);
}

/* A script is stored before its second run, and has to wait for that. */
START_TEST(a_script_that_only_reads_is_not_overtaken) {
    enum { INCREMENTS = 8 };
    const struct layout *layout = &layouts[_i];
    struct raw reader;
    struct raw writer;
    char script[128];
    open_at(&reader, layout, 0);
    open_at(&writer, layout, 0);
    SEND(&writer, layout, "SET @n 1\r\n");
    raw_expect(&writer, "+OK");
    for (int i = 0; i < 30; i++) {
        snprintf(script, sizeof script, "EVAL_RO \"return redis.call('GET', KEYS[1]), %d\" 1 @n",
                 100 * _i + i);
        SEND(&reader, layout, "%s\r\n", script);
        skip_replies(&reader, 1);
        SEND(&reader, layout, "%s\r\nGET @n\r\n", script);
        send_times(&writer, layout, INCREMENTS, "INCR @n\r\n");
        expect_no_step_back(&reader);
        skip_replies(&writer, INCREMENTS);
    }
    raw_close(&reader);
    raw_close(&writer);
}
END_TEST

/* One of these nodes is the owner. GET waits for it behind the INCR, and MGET need not. */
START_TEST(monotonic_reads_are_so_in_a_pipeline) {
    struct cluster *cluster = cluster_start(3, SETTINGS);
    const struct layout *layout = &(struct layout){&cluster, 1, ""};
    struct raw reader;
    struct raw writer;
    open_at(&reader, layout, (size_t)_i + 1);
    open_at(&writer, layout, (size_t)_i + 1);
    SEND(&reader, layout, "SET n 1\r\nDYNQUORUM MONOTONIC yes\r\n");
    skip_replies(&reader, 2);
    node_pause(&cluster->nodes[_i]);
    SEND(&writer, layout, "INCR n\r\n");
    proc_sleep_ms(20);
    SEND(&reader, layout, "MGET n\r\nGET n\r\nMGET n\r\n");
    proc_sleep_ms(200);
    node_resume(&cluster->nodes[_i]);
    skip_replies(&reader, 1);
    expect_no_step_back(&reader);
    raw_expect(&writer, ":2");
    raw_close(&reader);
    raw_close(&writer);
    cluster_free(&cluster);
}
END_TEST

#define REST "EXISTS x y\r\nGET a\r\n"

/* The reader uses another node in each round. Every other MGET is outside a pipeline. */
START_TEST(reads_of_several_keys_see_whole_writes) {
    enum { ROUNDS = 60, DEPTH = 8 };
    const struct layout *layout = &layouts[_i];
    struct raw readers[3];
    struct raw writer;
    unsigned torn = 0;
    open_at(&writer, layout, 0);
    for (size_t i = 0; i < 3; i++) {
        open_at(&readers[i], layout, i);
    }
    SEND(&writer, layout, "SELECT 2\r\nMSET a 0 b 0\r\n");
    skip_replies(&writer, 2);
    for (int round = 0; round < ROUNDS; round++) {
        struct raw *reader = &readers[round % 3];
        SEND(reader, layout, "SELECT 2\r\n");
        skip_replies(reader, 1);
        for (int i = 0; i < DEPTH; i++) {
            const int value = round * DEPTH + i;
            SEND(&writer, layout, "MSET a %d b %d x 1 y 1\r\nDEL x y\r\n", value, value);
            SEND(reader, layout, "MGET a b\r\n%s", i % 2 == 0 ? REST : "");
            const char *both = raw_reply(reader);
            const long first = number_in(both + 1);
            torn += first != number_in(strchr(both, ' ') + 1);
            if (i % 2 != 0) {
                SEND(reader, layout, REST);
            }
            torn += strcmp(raw_reply(reader), ":1") == 0;
            torn += number_in(raw_reply(reader)) < first;
        }
        skip_replies(&writer, 2 * DEPTH);
    }
    ck_assert_uint_eq(torn, 0);
    for (size_t i = 0; i < 3; i++) {
        raw_close(&readers[i]);
    }
    raw_close(&writer);
}
END_TEST

/* The first MGET often meets a write of `busy`, and is then read again. The reads behind it must
 * not keep what they have seen before that. */
START_TEST(reads_behind_a_repeated_mget_are_no_older) {
    enum { ROUNDS = 300, READS = 4 };
    const struct layout *layout = &layouts[_i];
    struct raw readers[3];
    struct raw writers[2];
    unsigned steps_back = 0;
    for (size_t i = 0; i < 5; i++) {
        struct raw *raw = i < 3 ? &readers[i] : &writers[i - 3];
        open_at(raw, layout, i % 3);
        SEND(raw, layout, "SELECT 4\r\nSET n 0\r\n");
        skip_replies(raw, 2);
    }
    for (int round = 0; round < ROUNDS; round++) {
        struct raw *reader = &readers[round % 3];
        long least = 0;
        SEND(&writers[0], layout, "INCR busy\r\n");
        SEND(reader, layout, "MGET n busy\r\nMGET n\r\nGET n\r\nMGET n\r\n");
        SEND(&writers[1], layout, "INCR n\r\n");
        for (int i = 0; i < READS; i++) {
            const char *reply = raw_reply(reader);
            const long number = number_in(reply + (reply[0] == '['));
            steps_back += number < least;
            least = number;
        }
        skip_replies(&writers[0], 1);
        skip_replies(&writers[1], 1);
    }
    ck_assert_uint_eq(steps_back, 0);
    for (size_t i = 0; i < 5; i++) {
        raw_close(i < 3 ? &readers[i] : &writers[i - 3]);
    }
}
END_TEST

/* The reply is too long for one step. The later write must still wait for it. */
START_TEST(a_very_long_mget_is_read_key_by_key) {
    enum { TIMES = 130, VALUE_BYTES = 1 << 20 };
    const char *argv[1 + TIMES] = {"MGET"};
    struct client c;
    redisReply *reply = NULL;
    client_open(&c, node_of(&layouts[_i], 1)->port);
    expect(&c, "+OK", "SELECT 3");
    expect(&c, ":1048576", "SETRANGE long %d x", VALUE_BYTES - 1);
    for (size_t i = 1; i <= TIMES; i++) {
        argv[i] = "long";
    }
    const long long hits = client_info(&c, "keyspace_hits");
    const long long misses = client_info(&c, "keyspace_misses");
    expect(&c, ":2", "EXISTS long none long");
    expect(&c, "[nil, nil]", "MGET none none");
    ck_assert_int_eq(client_info(&c, "keyspace_hits"), hits + 2);
    ck_assert_int_eq(client_info(&c, "keyspace_misses"), misses + 3);
    ck_assert_int_eq(redisAppendCommandArgv(c.redis, 1 + TIMES, argv, NULL), REDIS_OK);
    ck_assert_int_eq(redisAppendCommand(c.redis, "DEL long"), REDIS_OK);
    ck_assert_int_eq(redisGetReply(c.redis, (void **)&reply), REDIS_OK);
    ck_assert_uint_eq(reply->elements, TIMES);
    ck_assert_uint_eq(reply->element[TIMES - 1]->len, VALUE_BYTES);
    freeReplyObject(reply);
    ck_assert_int_eq(redisGetReply(c.redis, (void **)&reply), REDIS_OK);
    ck_assert_int_eq(reply->integer, 1);
    freeReplyObject(reply);
    client_close(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("call_order");
    TCase *tcase = run_group(suite, start, stop);
    tcase_add_loop_test(tcase, a_lock_is_released_after_what_it_guards, 0, LAYOUTS);
    tcase_add_loop_test(tcase, reads_see_what_is_before_them_and_no_more, 0, LAYOUTS);
    tcase_add_loop_test(tcase, a_pipeline_shares_commits, 0, LAYOUTS);
    tcase_add_loop_test(tcase, a_script_that_comes_back_keeps_its_place, 0, LAYOUTS);
    tcase_add_loop_test(tcase, a_script_that_only_reads_is_not_overtaken, 0, LAYOUTS);
    tcase_add_loop_test(tcase, reads_of_several_keys_see_whole_writes, 0, 2);
    tcase_add_loop_test(tcase, reads_behind_a_repeated_mget_are_no_older, 0, 2);
    tcase_add_loop_test(tcase, a_very_long_mget_is_read_key_by_key, 0, 2);
    tcase_add_loop_test(tcase, a_long_script_succeeds_on_a_busy_key, 0, LAYOUTS);
    tcase_add_loop_test(tcase, long_replies_come_one_at_a_time, 0, LAYOUTS);
    tcase_add_loop_test(tcase, publish_replies_its_count, 0, LAYOUTS);
    tcase_add_loop_test(tcase, a_script_travels_as_its_name, 0, 3);
    tcase_add_test(tcase, a_script_without_keys_can_select_another_database);
    tcase_add_loop_test(run_group(suite, NULL, NULL), monotonic_reads_are_so_in_a_pipeline, 0, 3);
    return run_tests(suite);
}
