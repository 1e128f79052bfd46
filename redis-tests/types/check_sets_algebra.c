/* Unions, intersections and differences of many keys: their results, and the limit on their work.
 * The members are numbers. */
#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define MEMBERS 10000 /* of the set s, and of the sorted set z */
#define PARTS 200     /* the keys p0, p1 and so on have 50 of them each */

static struct cluster *cluster;
static struct client client;
static struct buf words;

static void start(void) {
    cluster = cluster_start(1, "request-timeout 60000\nbusy-reply-threshold 0\n"
                               "max-transaction-size 64mb\n");
    client_open(&client, cluster->nodes[0].port);
    expect(&client, "+OK", "SELECT 1");
    expect(&client, "nil",
           "EVAL \"for i = 0, %d do redis.call('SADD', 's', i) redis.call('ZADD', 'z', 1, i) "
           "redis.call('SADD', 'p' .. i %% %d, i) end\" 0",
           MEMBERS - 1, PARTS);
}

static void stop(void) {
    client_close(&client);
    cluster_free(&cluster);
    buf_free(&words);
}

/* `count` times the key, until the next call. */
static const char *repeated(const char *key, int count) {
    buf_truncate(&words, 0);
    for (int i = 0; i < count; i++)
        ck_assert_int_eq(buf_printf(&words, " %s", key), RD_OK);
    return show_text(&words);
}

/* The first `count` of the parts, likewise. */
static const char *parts(int count) {
    buf_truncate(&words, 0);
    for (int i = 0; i < count; i++)
        ck_assert_int_eq(buf_printf(&words, " p%d", i), RD_OK);
    return show_text(&words);
}

START_TEST(many_keys_are_joined) {
    expect(&client, ":10000", "ZUNIONSTORE out %d z z%s", PARTS + 2, parts(PARTS));
    expect(&client, ":10000", "ZCOUNT out 3 3");
    expect(&client, ":50", "SDIFFSTORE out s%s none", parts(PARTS - 1));
    expect(&client, ":50", "SINTERCARD 2 out p%d", PARTS - 1);
    expect(&client, ":100", "ZDIFFSTORE out %d z%s", PARTS - 1, parts(PARTS - 2));
    expect(&client, "[]", "SDIFF p0 p1 p2 p3 p4 s");
}
END_TEST

/* A thousand times all members are ten million looks. */
START_TEST(too_much_is_refused) {
    static const char *const commands[] = {
        "SUNION",     "SINTER",      "SDIFF",       "SUNIONSTORE out",      "SINTERCARD 1000",
        "ZDIFF 1000", "ZINTER 1000", "ZUNION 1000", "ZUNIONSTORE out 1000", "ZINTERCARD 1000"};
    expect(&client, "+OK", "SET out kept");
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
        expect(&client, "-TOOLARGE *5 million*", "%s%s", commands[i], repeated("s", 1000));
    expect(&client, "\"kept\"", "GET out");
}
END_TEST

START_TEST(long_members_count_for_more) {
    static const char script[] = "local keys = {} for i = 1, ARGV[2] do keys[i] = 'long' end "
                                 "return redis.pcall(ARGV[1], #keys, unpack(keys))";
    expect(&client, ":1", "EVAL \"return redis.call('SADD', 'long', string.rep('x', 2^22))\" 0");
    expect(&client, ":1", "EVAL \"%s\" 0 SINTERCARD 10", script);
    expect(&client, "-TOOLARGE *", "EVAL \"%s\" 0 SINTERCARD 6000", script);
    expect(&client, "-TOOLARGE *", "EVAL \"%s\" 0 ZINTER 6000", script);
}
END_TEST

/* Infinity times 0 counts as 0, except in the later sources of an intersection. */
START_TEST(scores_that_are_no_numbers) {
    expect(&client, ":1", "ZADD a 5 m");
    expect(&client, ":1", "ZADD b inf m");
    expect(&client, "[\"m\", \"5\"]", "ZUNION 2 a b WEIGHTS 1 0 WITHSCORES");
    expect(&client, "[\"m\", \"5\"]", "ZINTER 2 b a WEIGHTS 0 1 WITHSCORES");
    expect(&client, "[\"m\", \"0\"]", "ZINTER 2 a b WEIGHTS 1 0 WITHSCORES");
    expect(&client, "[\"m\", \"5\"]", "ZINTER 2 a b WEIGHTS 1 0 AGGREGATE MIN WITHSCORES");
}
END_TEST

START_TEST(little_work_on_many_members_is_done) {
    expect(&client, ":50", "SINTERCARD 1001 p0%s", repeated("s", 1000));
    expect(&client, ":3", "SINTERCARD 1000%s LIMIT 3", repeated("s", 1000));
    expect(&client, ":3", "ZINTERCARD 1000%s LIMIT 3", repeated("z", 1000));
    expect(&client, ":0", "SDIFFSTORE out p0%s", repeated("s", 1000));
    expect(&client, ":9950", "SDIFFSTORE out s%s", repeated("p0", 1000));
}
END_TEST

/* Each command counts as three million looks, though the first look at each member settles it. */
START_TEST(the_work_of_a_transaction_adds_up) {
    expect(&client, "+OK", "MULTI");
    for (int i = 0; i < 2; i++)
        expect(&client, "+QUEUED", "SDIFF s s%s", repeated("s", 300));
    expect(&client, "[[], -TOOLARGE *]", "EXEC");
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sets_algebra");
    TCase *group = run_group(suite, start, stop);
    tcase_add_test(group, many_keys_are_joined);
    tcase_add_test(group, too_much_is_refused);
    tcase_add_test(group, little_work_on_many_members_is_done);
    tcase_add_test(group, the_work_of_a_transaction_adds_up);
    tcase_add_test(group, long_members_count_for_more);
    tcase_add_test(group, scores_that_are_no_numbers);
    return run_tests(suite);
}
