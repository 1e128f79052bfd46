/* Writes of one pipeline to one key, which go together (replication/owner/batches/batch.h). That
 * their replies are those of Redis is seen by check_collections, whose commands come in
 * pipelines. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define WRITES 250

static struct cluster *cluster;

/* With so long a timeout the size of a batch does not depend on the machine. */
static void start(void) {
    cluster = cluster_start(3, "request-timeout 60000\nmax-object-size 32kb\n");
}

static void stop(void) {
    cluster_free(&cluster);
}

/* Sends `format` with each number from 1 to `count`, in one piece. */
static void send_numbered(struct raw *raw, const char *format, int count) {
    struct buf all = {0};
    for (int i = 1; i <= count; i++) {
        ck_assert_int_eq(buf_printf(&all, format, i), RD_OK);
    }
    ck_assert(raw_send(raw, buf_data(&all), buf_len(&all)));
    buf_free(&all);
}

static void expect_numbered(struct raw *raw, const char *format, int number) {
    char text[64];
    (void)snprintf(text, sizeof text, format, number);
    raw_expect(raw, text);
}

/* At each node: the owner, and those that forward. */
START_TEST(a_pipeline_takes_few_commits) {
    const struct node *node = &cluster->nodes[_i];
    const long long before = node_info(node, "store_commits");
    struct raw raw;
    raw_open(&raw, node->port);
    send_numbered(&raw, "RPUSH queue %d\r\n", WRITES);
    send_numbered(&raw, "LPOP queue\r\n", WRITES);
    for (int i = 1; i <= WRITES; i++) {
        expect_numbered(&raw, ":%d", i);
    }
    for (int i = 1; i <= WRITES; i++) {
        expect_numbered(&raw, "\"%d\"", i);
    }
    ck_assert_int_lt(node_info(node, "store_commits") - before, WRITES / 2);
    raw_close(&raw);
}
END_TEST

START_TEST(other_commands_keep_their_places) {
    struct raw raw;
    raw_open(&raw, cluster->nodes[0].port);
    send_numbered(&raw,
                  "INCR a\r\nINCR b\r\nINCR a\r\nLPUSH a x\r\nINCR a\r\nINCRBY a x\r\nINCR a\r\n"
                  "CLIENT REPLY SKIP\r\nINCR a\r\nGET a\r\nINCR a\r\nDEL a\r\n",
                  20);
    for (int i = 1; i <= 20; i++) {
        static const char *const replies[] = {":1",     ":%d", ":2",    "-WRONGTYPE *", ":3",
                                              "-ERR *", ":4",  "\"5\"", ":6",           ":1"};
        for (size_t k = 0; k < sizeof replies / sizeof replies[0]; k++) {
            expect_numbered(&raw, replies[k], i);
        }
    }
    raw_close(&raw);
}
END_TEST

START_TEST(of_many_sets_few_are_written) {
    const struct node *node = &cluster->nodes[0];
    const long long before = node_info(node, "store_puts");
    struct raw raw;
    raw_open(&raw, node->port);
    send_numbered(&raw, "SETEX plain 1000 x\r\nSET plain %d\r\n", WRITES);
    send_numbered(&raw, "GET plain\r\nTTL plain\r\n", 1);
    for (int i = 0; i < 2 * WRITES; i++) {
        raw_expect(&raw, "+OK");
    }
    expect_numbered(&raw, "\"%d\"", WRITES);
    raw_expect(&raw, ":-1");
    ck_assert_int_lt(node_info(node, "store_puts") - before, WRITES / 2);
    raw_close(&raw);
}
END_TEST

/* Each stands behind SETs that go together, and before others. */
static const struct {
    const char *command, *reply;
} among_sets[] = {{"SET p x EX 0", "-ERR invalid expire*"},
                  {"PSETEX p soon x", "-ERR value is not*"},
                  {"SET p x now", "-ERR syntax*"},
                  {"SET p x GET", "\"ccc\""},
                  {"APPEND p x", ":4"},
                  {"EXPIRETIME p", ":9000000000"},
                  {"SET p %040000d", "-TOOLARGE *"}};

START_TEST(sets_hide_no_other_reply) {
    char text[256];
    struct raw raw;
    (void)snprintf(text, sizeof text, "SET p a\r\nSET p b\r\nSET p ccc EXAT 9000000000\r\n%s\r\n",
                   among_sets[_i].command);
    raw_open(&raw, cluster->nodes[1].port);
    send_numbered(&raw, text, 5);
    for (int i = 1; i <= 5 * 4; i++) {
        raw_expect(&raw, i % 4 == 0 ? among_sets[_i].reply : "+OK");
    }
    raw_close(&raw);
}
END_TEST

/* Only the one that is too large is refused, and no other one is done twice. */
START_TEST(a_write_that_is_too_large_fails_alone) {
    struct raw raw;
    raw_open(&raw, cluster->nodes[1].port);
    send_numbered(&raw, "APPEND s x\r\nAPPEND s x\r\nSETRANGE s 40000 x\r\nAPPEND s x\r\n", 10);
    for (int len = 1; len <= 30; len++) {
        if (len % 3 == 0) {
            raw_expect(&raw, "-TOOLARGE *");
        }
        expect_numbered(&raw, ":%d", len);
    }
    raw_close(&raw);
}
END_TEST

static const struct {
    const char *add, *remove;
} emptied[] = {{"RPUSH e a", "LPOP e"},          {"SADD e a", "SREM e a"},
               {"HSET e a 1", "HDEL e a"},       {"ZADD e 1 a", "ZPOPMIN e"},
               {"RPUSH e a", "LMPOP 1 e LEFT"},  {"RPUSH e a", "RPOPLPUSH e {e}list"},
               {"SADD e a", "SMOVE e {e}set a"}, {"HSET e a 1", "HPEXPIREAT e 1 FIELDS 1 a"}};

/* The removal undoes the addition, so no change of elements is left to tell that the key is
 * gone. */
START_TEST(an_emptied_key_passes_on_no_expiry) {
    const char *add = emptied[_i / 2].add;
    const bool multi = _i % 2 == 1;
    char text[256];
    struct raw raw;
    raw_open(&raw, cluster->nodes[0].port);
    (void)snprintf(text, sizeof text, "DEL e\r\n%s\r\n%s\r\nEXPIRE e 1000\r\n%s\r\n%s\r\n%s\r\n",
                   multi ? "MULTI" : "PING", add, emptied[_i / 2].remove, add,
                   multi ? "EXEC" : "PING");
    ck_assert(raw_send(&raw, text, strlen(text)));
    for (int i = 0; i < 7; i++) {
        (void)raw_reply(&raw);
    }
    raw_command(&raw, "TTL e");
    raw_expect(&raw, ":-1");
    raw_close(&raw);
}
END_TEST

/* They have all been taken, and wait for the pause, when their connection is closed. */
START_TEST(paused_writes_end_with_their_connection) {
    struct client other;
    struct raw raw;
    client_open(&other, cluster->nodes[2].port);
    raw_open(&raw, cluster->nodes[2].port);
    expect(&other, "+OK", "CLIENT PAUSE 100000 WRITE");
    send_numbered(&raw, "INCR left\r\n", 10);
    expect_soon(&other, "*cmd=incr*", "CLIENT LIST");
    expect(&other, ":*", "CLIENT KILL TYPE normal");
    expect(&other, "+OK", "CLIENT UNPAUSE");
    expect(&other, ":1", "INCR left");
    raw_close(&raw);
    client_close(&other);
}
END_TEST

START_TEST(each_write_is_shown_once) {
    struct raw raw, listener, monitor;
    raw_open(&raw, cluster->nodes[0].port);
    raw_open(&listener, cluster->nodes[0].port);
    raw_open(&monitor, cluster->nodes[0].port);
    raw_command(&listener, "CONFIG SET notify-keyspace-events KA");
    raw_expect(&listener, "+OK");
    raw_command(&listener, "SUBSCRIBE __keyspace@0__:seen");
    (void)raw_reply(&listener);
    raw_command(&monitor, "MONITOR");
    raw_expect(&monitor, "+OK");
    send_numbered(&raw, "HSET seen f %d\r\nEXPIRE seen 1000\r\n", 50);
    send_numbered(&raw, "SET seen %d\r\n", 50);
    raw_command(&raw, "DEL seen");
    for (int i = 1; i <= 50; i++) {
        raw_expect(&listener, "*\"hset\"*");
        raw_expect(&listener, "*\"expire\"*");
        expect_numbered(&monitor, "*HSET*\"%d*", i);
        raw_expect(&monitor, "*EXPIRE*");
    }
    for (int i = 1; i <= 50; i++) {
        raw_expect(&listener, "*\"set\"*");
        expect_numbered(&monitor, "*SET*\"%d*", i);
    }
    raw_expect(&listener, "*\"del\"*");
    raw_expect(&monitor, "*DEL*");
    raw_close(&raw);
    raw_close(&listener);
    raw_close(&monitor);
}
END_TEST

START_TEST(without_a_quorum_each_is_told) {
    struct cluster *three = cluster_start(3, "");
    struct raw raw;
    raw_open(&raw, three->nodes[0].port);
    raw_command(&raw, "INCR n");
    raw_expect(&raw, ":1");
    node_stop(&three->nodes[1]);
    node_stop(&three->nodes[2]);
    cluster_wait(three);
    send_numbered(&raw, "INCR n\r\n", WRITES);
    send_numbered(&raw, "SET n %d\r\n", WRITES);
    for (int i = 0; i < 2 * WRITES; i++) {
        raw_expect(&raw, "-NOQUORUM *");
    }
    raw_close(&raw);
    cluster_free(&three);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("batches");
    TCase *shared = run_group(suite, start, stop), *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(shared, a_pipeline_takes_few_commits, 0, 3);
    tcase_add_test(shared, other_commands_keep_their_places);
    tcase_add_test(shared, of_many_sets_few_are_written);
    tcase_add_loop_test(shared, sets_hide_no_other_reply, 0,
                        sizeof among_sets / sizeof among_sets[0]);
    tcase_add_test(shared, a_write_that_is_too_large_fails_alone);
    tcase_add_loop_test(shared, an_emptied_key_passes_on_no_expiry, 0,
                        2 * sizeof emptied / sizeof emptied[0]);
    tcase_add_test(shared, paused_writes_end_with_their_connection);
    tcase_add_test(shared, each_write_is_shown_once);
    tcase_add_test(own, without_a_quorum_each_is_told);
    return run_tests(suite);
}
