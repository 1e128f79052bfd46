/* Commands on many keys beside other clients' writes: nobody sees a part of one. The races can only
 * fail if that is not so, however slow the machine is. */
#include <stdio.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define FILL "EVAL \"for i = 1, %d do redis.call('set', 'filler' .. i, i) end\" 0"

static struct cluster *cluster;

static void start_three(void) {
    cluster = cluster_start(3, "request-timeout 60000\nscript-time-limit 60000\n"
                               "strict-databases 2\n");
}

static void start_one(void) {
    cluster = cluster_start(1, "request-timeout 60000\nscript-time-limit 60000\n"
                               "strict-databases 2\n");
}

static void stop(void) {
    cluster_free(&cluster);
}

static int port_of(int node) {
    return cluster->nodes[(size_t)node % cluster->count].port;
}

static void open_at(struct client *client, int node, int database) {
    client_open(client, port_of(node));
    expect(client, "+OK", "SELECT %d", database);
}

static void open_raw_at(struct raw *raw, int node, int database) {
    char line[32];
    raw_open(raw, port_of(node));
    (void)snprintf(line, sizeof line, "SELECT %d", database);
    raw_command(raw, line);
    raw_expect(raw, "+OK");
}

/* Sends `name` with the keys {t}0 to {t}(count - 1), and `value` behind each. */
static void send_on_keys(struct raw *raw, const char *name, int count, const char *value) {
    struct buf line = {0};
    enum rd_err err = buf_printf(&line, "%s", name);
    for (int i = 0; i < count && err == RD_OK; i++) {
        err = buf_printf(&line, " {t}%d %s", i, value);
    }
    ck_assert(err == RD_OK && buf_append(&line, "", 1) == RD_OK);
    raw_command(raw, (const char *)buf_data(&line));
    buf_free(&line);
}

static int count_torn_reads(struct client *reader, struct raw *writer, int last) {
    int torn = 0;
    do {
        const char *both = ask(reader, "MGET {t}0 {t}%d", last);
        torn += strcmp(both, "[nil, nil]") != 0 && strcmp(both, "[\"v\", \"v\"]") != 0;
        torn += strcmp(ask(reader, "EXISTS {t}0 {t}%d", last), ":1") == 0;
    } while (raw_is_quiet(writer, 0));
    return torn;
}

/* _i: the database. In the sharded one the keys share a hash tag. */
START_TEST(mset_and_del_are_one_step) {
    const int count = _i == 0 ? 20 : 500;
    struct client reader;
    struct raw writer;
    int torn = 0;
    open_at(&reader, 0, _i);
    open_raw_at(&writer, 1, _i);
    for (int round = 0; round < (_i == 0 ? 100 : 8); round++) {
        send_on_keys(&writer, "MSET", count, "v");
        torn += count_torn_reads(&reader, &writer, count - 1);
        raw_expect(&writer, "+OK");
        send_on_keys(&writer, "DEL", count, "");
        torn += count_torn_reads(&reader, &writer, count - 1);
        raw_expect(&writer, _i == 0 ? ":20" : ":500");
    }
    ck_assert_int_eq(torn, 0);
    client_close(&reader);
    raw_close(&writer);
}
END_TEST

START_TEST(keys_with_one_expiry_time_vanish_together) {
    struct client c;
    int torn = 0;
    open_at(&c, 1, 3);
    for (int round = 0; round < 50; round++) {
        const char *count = NULL;
        expect(&c, ":1", "MSETEX 8 a 1 b 1 c 1 d 1 e 1 f 1 g 1 h 1 PX 5");
        do {
            count = ask(&c, "EXISTS a b c d e f g h");
        } while (strcmp(count, ":8") == 0);
        torn += strcmp(count, ":0") != 0;
    }
    ck_assert_int_eq(torn, 0);
    client_close(&c);
}
END_TEST

/* Each client takes a seat unless one is taken. Its next command keeps its place behind that. */
START_TEST(keys_in_a_script_sees_earlier_scripts) {
    enum { CLIENTS = 3 };
    struct raw clients[CLIENTS];
    char line[200];
    for (int i = 0; i < CLIENTS; i++) {
        open_raw_at(&clients[i], i, _i);
    }
    for (int round = 0; round < 10; round++) {
        int seated = 0;
        for (int i = 0; i < CLIENTS; i++) {
            (void)snprintf(line, sizeof line,
                           "EVAL \"if #redis.call('keys', ARGV[1]) > 0 then return 0 end "
                           "return redis.call('incr', KEYS[1])\" 1 seat:%d:%d seat:%d:*",
                           round, i, round);
            raw_command(&clients[i], line);
            (void)snprintf(line, sizeof line, "EXISTS seat:%d:%d", round, i);
            raw_command(&clients[i], line);
        }
        for (int i = 0; i < CLIENTS; i++) {
            const bool has_seat = strcmp(raw_reply(&clients[i]), ":1") == 0;
            raw_expect(&clients[i], has_seat ? ":1" : ":0");
            seated += has_seat;
        }
        ck_assert_int_eq(seated, 1);
    }
    for (int i = 0; i < CLIENTS; i++) {
        raw_close(&clients[i]);
    }
}
END_TEST

/* A single node takes most SETs without its owner. The script counts them in two ways. */
START_TEST(keys_in_a_script_sees_earlier_sets) {
    struct client writer;
    struct raw script;
    int written = 0;
    open_at(&writer, 0, 4);
    open_raw_at(&script, 1, 4);
    for (int round = 0; round < 10; round++) {
        raw_command(&script, "EVAL \"return redis.call('exists', #redis.call('keys', '*'))\" 0");
        do {
            expect(&writer, "+OK", "SET %d v", written++);
        } while (raw_is_quiet(&script, 0));
        raw_expect(&script, ":0");
    }
    client_close(&writer);
    raw_close(&script);
}
END_TEST

START_TEST(flushdb_leaves_no_half_of_a_transaction) {
    struct client writer;
    struct raw flusher;
    int pairs = 0, torn = 0;
    open_at(&writer, 0, _i);
    open_raw_at(&flusher, 1, _i);
    expect(&writer, "nil", FILL, 2000);
    raw_command(&flusher, "FLUSHDB");
    do {
        expect(&writer, "+OK", "MSET job:%d x data:%d x", pairs, pairs);
        pairs++;
    } while (raw_is_quiet(&flusher, 0));
    raw_expect(&flusher, "+OK");
    for (int i = 0; i < pairs; i++) {
        torn += strcmp(ask(&writer, "EXISTS job:%d data:%d", i, i), ":1") == 0;
    }
    ck_assert_int_eq(torn, 0);
    expect(&writer, "[]", "KEYS filler*");
    client_close(&writer);
    raw_close(&flusher);
}
END_TEST

/* The hold of a script that fails ends with it: here its lease would last for minutes. */
START_TEST(a_failed_script_holds_nothing) {
    struct client c;
    open_at(&c, 1, 5);
    expect(&c, "-ERR *", "EVAL \"redis.call('keys', '*') error('no')\" 0");
    expect(&c, "+OK", "SET k 1");
    expect(&c, "*",
           "EVAL \"if #redis.call('keys', '*') > 0 then redis.call('select', 6) "
           "return redis.call('incr', 'elsewhere') end\" 0");
    expect(&c, ":2", "INCR k");
    client_close(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("atomic");
    TCase *groups[] = {run_group(suite, start_three, stop), run_group(suite, start_one, stop)};
    for (size_t i = 0; i < sizeof groups / sizeof(TCase *); i++) {
        tcase_add_loop_test(groups[i], mset_and_del_are_one_step, 0, 2);
        tcase_add_test(groups[i], keys_with_one_expiry_time_vanish_together);
        tcase_add_loop_test(groups[i], keys_in_a_script_sees_earlier_scripts, 1, 3);
        tcase_add_test(groups[i], keys_in_a_script_sees_earlier_sets);
        tcase_add_loop_test(groups[i], flushdb_leaves_no_half_of_a_transaction, 1, 3);
        tcase_add_test(groups[i], a_failed_script_holds_nothing);
    }
    return run_tests(suite);
}
