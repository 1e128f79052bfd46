/* Members by chance, of a set with nodes and of one without. The members are numbers. */
#include <stdio.h>
#include <stdlib.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define MEMBERS 600
#define FEW 100

static struct cluster *cluster;

static void start(void) {
    cluster = cluster_start(1, "request-timeout 60000\n");
}

static void stop(void) {
    cluster_free(&cluster);
}

/* The set has the numbers below `count`. */
static void begin(struct client *client, int count) {
    client_open(client, cluster->nodes[0].port);
    expect(client, ":*", "DEL s");
    for (int first = 0; first < count; first += FEW) {
        struct buf line = {0};
        for (int i = first; i < first + FEW; i++) {
            ck_assert_int_eq(buf_printf(&line, " %d", i), RD_OK);
        }
        expect(client, ":100", "SADD s%.*s", (int)buf_len(&line), (const char *)buf_data(&line));
        buf_free(&line);
    }
}

/* Counts each member of a reply in `seen`. Returns how many it has. */
static int count_members(const redisReply *reply, int seen[MEMBERS]) {
    int count = 0;
    ck_assert_msg(reply->type != REDIS_REPLY_ERROR, "%s", reply->str);
    for (size_t i = 0; i < reply->elements; i++) {
        count += count_members(reply->element[i], seen);
    }
    if (reply->type == REDIS_REPLY_STRING) {
        const long member = strtol(reply->str, NULL, 10);
        ck_assert(reply->len > 0 && member >= 0 && member < MEMBERS);
        seen[member]++;
        count++;
    }
    return count;
}

/* The same for a pipeline that has the command so many times. */
static int draw(struct client *client, const char *command, int times, int seen[MEMBERS]) {
    int count = 0;
    for (int i = 0; i < times; i++) {
        ck_assert_int_eq(redisAppendCommand(client->redis, command), REDIS_OK);
    }
    for (int i = 0; i < times; i++) {
        void *reply = NULL;
        ck_assert_int_eq(redisGetReply(client->redis, &reply), REDIS_OK);
        count += count_members(reply, seen);
        freeReplyObject(reply);
    }
    return count;
}

static int count_different(const int seen[MEMBERS]) {
    int count = 0;
    for (int i = 0; i < MEMBERS; i++) {
        count += seen[i] > 0;
    }
    return count;
}

START_TEST(each_member_is_popped_once) {
    static const struct {
        const char *command;
        int times;
    } ways[] = {{"SPOP s", MEMBERS + 1}, {"SPOP s 7", 90}, {"SPOP s 250", 3}};
    int seen[MEMBERS] = {0};
    struct client client;
    begin(&client, MEMBERS);
    ck_assert_int_eq(draw(&client, ways[_i].command, ways[_i].times, seen), MEMBERS);
    ck_assert_int_eq(count_different(seen), MEMBERS);
    expect(&client, ":0", "SCARD s");
    client_close(&client);
}
END_TEST

START_TEST(a_script_pops_until_none_is_left) {
    struct client client;
    begin(&client, MEMBERS);
    expect(&client, ":179700",
           "EVAL \"local sum = 0 while redis.call('SCARD', KEYS[1]) > 0 do "
           "sum = sum + (tonumber(redis.call('SPOP', KEYS[1])) or 0) end return sum\" 1 s");
    client_close(&client);
}
END_TEST

/* Each member is expected 30 times; these bounds fail once in more than a billion runs. */
START_TEST(all_members_are_as_likely) {
    int seen[MEMBERS] = {0}, of_first = 0;
    struct client client;
    begin(&client, MEMBERS);
    ck_assert_int_eq(draw(&client, "SRANDMEMBER s -200", 90, seen), 18000);
    for (int i = 0; i < MEMBERS; i++) {
        ck_assert(seen[i] > 0 && seen[i] < 90);
        of_first += i < FEW ? seen[i] : 0;
    }
    ck_assert(of_first > 2600 && of_first < 3400);
    client_close(&client);
}
END_TEST

/* Members that the transaction has looked at, or added, are drawn like the others. */
START_TEST(a_positive_count_draws_none_twice) {
    int seen[MEMBERS] = {0};
    struct client client;
    begin(&client, MEMBERS);
    expect(&client, "+OK", "MULTI");
    for (int i = 0; i < MEMBERS; i += 3) {
        expect(&client, "+QUEUED", i % 2 == 0 ? "SREM s %d" : "SADD s %d", i);
    }
    expect(&client, "+QUEUED", "SRANDMEMBER s 200");
    ck_assert_int_eq(draw(&client, "EXEC", 1, seen), 200);
    ck_assert_int_eq(count_different(seen), 200);
    for (int i = 0; i < MEMBERS; i += 6) {
        ck_assert_int_eq(seen[i], 0);
    }
    client_close(&client);
}
END_TEST

START_TEST(each_command_of_a_transaction_draws_anew) {
    int seen[MEMBERS] = {0};
    struct client client;
    begin(&client, _i == 0 ? FEW : MEMBERS);
    expect(&client, "+OK", "MULTI");
    (void)draw(&client, "SRANDMEMBER s", 50, seen);
    ck_assert_int_eq(draw(&client, "EXEC", 1, seen), 50);
    ck_assert_int_gt(count_different(seen), 10);
    client_close(&client);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("sets_random_members");
    TCase *tcase = run_group(suite, start, stop);
    tcase_add_loop_test(tcase, each_member_is_popped_once, 0, 3);
    tcase_add_test(tcase, a_script_pops_until_none_is_left);
    tcase_add_test(tcase, all_members_are_as_likely);
    tcase_add_test(tcase, a_positive_count_draws_none_twice);
    tcase_add_loop_test(tcase, each_command_of_a_transaction_draws_anew, 0, 2);
    return run_tests(suite);
}
