/* What the client's node adds to a script or transaction: lists of keys, the keys that it learns
 * step by step, and its text. Three nodes; each test has a database of its own. */
#include <stdio.h>
#include <stdlib.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define FIVE "4ca238f611c9d0ae4e9a75a5dbac22aedc379801" /* the name of 'return 5' */
#define FILL "EVAL \"for i = 1, %d do redis.call('set', '%s' .. i, i) end\" 0"

static struct cluster *cluster;

static void start(void) {
    cluster = cluster_start(3, "request-timeout 60000\nscript-time-limit 60000\n");
}

static void stop(void) {
    cluster_free(&cluster);
}

static void open_at(struct client *client, int node, int database) {
    client_open(client, cluster->nodes[node].port);
    expect(client, "+OK", "SELECT %d", database);
}

/* _i: the node that is asked. */
START_TEST(a_script_deletes_by_pattern) {
    struct client c;
    open_at(&c, _i, 1 + _i);
    expect(&c, "nil", FILL, 1500, "old:");
    expect(&c, "nil", FILL, 20, "new:");
    expect(&c, ":1500",
           "EVAL \"return redis.call('del', unpack(redis.call('keys', ARGV[1])))\" 0 old:*");
    expect(&c, "[]", "KEYS old:*");
    expect(&c, ":20", "EVAL_RO \"return #redis.call('keys', '*')\" 0");
    client_close(&c);
}
END_TEST

START_TEST(a_script_scans_to_the_end) {
    struct client c;
    open_at(&c, 0, 4);
    expect(&c, "nil", FILL, 3000, "a");
    expect(&c, ":1", "SADD a0 member");
    expect(&c, ":3000",
           "EVAL \"local at, count = '0', 0 repeat "
           "local page = redis.call('scan', at, 'MATCH', 'a*', 'TYPE', 'string') at = page[1] "
           "for _, key in ipairs(page[2]) do count = count + redis.call('del', key) end "
           "until at == '0' return count\" 0");
    expect(&c, "[\"a0\"]", "KEYS *");
    client_close(&c);
}
END_TEST

START_TEST(own_writes_are_listed) {
    static const struct exchange table[] = {
        {"MSET gone 1 kept 1", "+OK"},
        {"MULTI", "+OK"},
        {"KEYS [gn]*", "+QUEUED"},
        {"DEL gone", "+QUEUED"},
        {"HSET new field 1", "+QUEUED"},
        {"KEYS [gn]*", "+QUEUED"},
        {"SCAN 0 MATCH [gk]*", "+QUEUED"},
        {"SCAN x", "+QUEUED"},
        {"SCAN 0 COUNT 0", "+QUEUED"},
        {"SELECT 6", "+QUEUED"},
        {"KEYS *", "+QUEUED"},
        {"EXEC", "[[\"gone\"], :1, :1, [\"new\"], [\"0\", [\"kept\"]], -ERR invalid cursor, "
                 "-ERR syntax error, +OK, []]"},
        {"EVAL \"redis.call('select', 5) return redis.call('keys', 'k*')\" 0", "[\"kept\"]"},
        {"SELECT 0", "+OK"},
        {"MSET here 1 there 1", "+OK"},
        {"EVAL \"return #redis.call('keys', '*here')\" 0", ":2"},
        {"ACL SETUSER app on nopass ~* +@all -keys", "+OK"},
        {"AUTH app any", "+OK"},
        {"EVAL \"return redis.call('keys', '*')\" 0", "-ERR ACL failure in script*"},
    };
    struct client c;
    open_at(&c, 1, 5);
    PLAY(&c, table);
    client_close(&c);
}
END_TEST

/* The run without the list takes a branch whose key is of another slot. */
START_TEST(keys_of_a_discarded_run_bind_to_no_slot) {
    struct client c;
    open_at(&c, 0, 0);
    expect(&c, "+OK", "SET job:1 waiting");
    expect(&c, "\"waiting\"",
           "EVAL \"return redis.call('get', redis.call('keys', 'job:*')[1] or 'idle')\" 0");
    client_close(&c);
}
END_TEST

/* Other scripts of different slots run side by side. */
START_TEST(a_list_keeps_its_place_in_a_pipeline) {
    char set[64], count[64];
    struct client c;
    struct raw raw;
    struct buf all = {0};
    open_at(&c, 1, 0);
    snprintf(set, sizeof set, "%s", ask(&c, "SCRIPT LOAD \"return redis.call('incr', KEYS[1])\""));
    snprintf(count, sizeof count, "%s",
             ask(&c, "SCRIPT LOAD \"return #redis.call('KEYS', 'piped*')\""));
    for (int i = 1; i <= 20; i++) {
        ck_assert_int_eq(
            buf_printf(&all, "EVALSHA %s 1 piped%d\r\nEVALSHA %s 1 other\r\n", set, i, count),
            RD_OK);
    }
    raw_open(&raw, cluster->nodes[1].port);
    ck_assert(raw_send(&raw, buf_data(&all), buf_len(&all)));
    for (int i = 1; i <= 20; i++) {
        raw_expect(&raw, ":1");
        ck_assert_int_eq(strtol(raw_reply(&raw) + 1, NULL, 10), i);
    }
    buf_free(&all);
    raw_close(&raw);
    client_close(&c);
}
END_TEST

/* Scripts of several clients share a batch, and one that lists keys must leave it. */
START_TEST(lists_beside_other_scripts) {
    struct raw raws[8];
    for (size_t i = 0; i < sizeof raws / sizeof *raws; i++) {
        raw_open(&raws[i], cluster->nodes[2].port);
        raw_command(&raws[i], "SELECT 7");
        raw_expect(&raws[i], "+OK");
    }
    for (int round = 0; round < 20; round++) {
        for (size_t i = 0; i < sizeof raws / sizeof *raws; i++) {
            raw_command(&raws[i], i % 2 == 0 ? "EVAL \"redis.call('incr', KEYS[1]) return {}\" 1 n"
                                             : "EVAL \"redis.call('incr', KEYS[1]) "
                                               "return redis.call('keys', '*')\" 1 n");
        }
        for (size_t i = 0; i < sizeof raws / sizeof *raws; i++) {
            raw_expect(&raws[i], i % 2 == 0 ? "[]" : "[\"n\"]");
        }
    }
    raw_command(&raws[0], "GET n");
    raw_expect(&raws[0], "\"160\"");
    for (size_t i = 0; i < sizeof raws / sizeof *raws; i++) {
        raw_close(&raws[i]);
    }
}
END_TEST

#define FOLLOW                                                                                     \
    "EVAL \"local at = 1 for i = 1, %d do at = redis.call('get', at) or 0 end return at\" 0"

/* Each key names the next one, and the owner finds them all. */
START_TEST(a_script_follows_a_chain_of_keys) {
    struct client c;
    open_at(&c, 0, 8);
    expect(&c, "nil", "EVAL \"for i = 1, 200 do redis.call('set', i, i + 1) end\" 0");
    expect(&c, "\"201\"", FOLLOW, 200);
    client_close(&c);
}
END_TEST

/* As ioredis sends them: the text once, then the name. */
START_TEST(a_transaction_makes_its_scripts_known) {
    static const struct exchange table[] = {
        {"MULTI", "+OK"},
        {"EVAL 'return 5' 0", "+QUEUED"},
        {"EVALSHA " FIVE " 1 key", "+QUEUED"},
        {"EVAL 'return (' 0", "+QUEUED"},
        {"EVALSHA_RO " FIVE " 0", "+QUEUED"},
        {"EVALSHA 0000000000000000000000000000000000000000 0", "+QUEUED"},
        {"EXEC", "[:5, :5, -ERR Error compiling *, :5, -NOSCRIPT *]"},
        {"EVALSHA " FIVE " 0", ":5"},
    };
    struct client c;
    open_at(&c, 0, 9);
    PLAY(&c, table);
    client_close(&c);
}
END_TEST

/* A hundred texts of a megabyte would be too much for one transaction. */
START_TEST(a_repeated_script_is_sent_once) {
    char name[64];
    struct client c;
    open_at(&c, 0, 10);
    snprintf(name, sizeof name, "%s",
             ask(&c, "SCRIPT LOAD \"return redis.call('incr', KEYS[1]) --%01000000d\"", 0));
    expect(&c, "+OK", "MULTI");
    for (int i = 0; i < 100; i++) {
        expect(&c, "+QUEUED", "EVALSHA %s 1 n", name);
    }
    expect(&c, "[:1, :2, *, :100]", "EXEC");
    client_close(&c);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("script_orders");
    TCase *group = run_group(suite, start, stop);
    tcase_add_loop_test(group, a_script_deletes_by_pattern, 0, 3);
    tcase_add_test(group, a_script_scans_to_the_end);
    tcase_add_test(group, own_writes_are_listed);
    tcase_add_test(group, keys_of_a_discarded_run_bind_to_no_slot);
    tcase_add_test(group, a_list_keeps_its_place_in_a_pipeline);
    tcase_add_test(group, lists_beside_other_scripts);
    tcase_add_test(group, a_script_follows_a_chain_of_keys);
    tcase_add_test(group, a_transaction_makes_its_scripts_known);
    tcase_add_test(group, a_repeated_script_is_sent_once);
    return run_tests(suite);
}
