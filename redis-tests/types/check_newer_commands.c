/* What Redis 7.4 to 8.8 and Valkey have added, on three nodes. The replies are those that these
 * servers give; check_collections.c compares many more where they are installed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define NODES 3
#define STRICT_DATABASE 2
#define TEXT_BYTES 128

static struct cluster *cluster;

static void start(void) {
    cluster = cluster_start(NODES, "strict-databases 2\n");
}

static void stop(void) {
    cluster_free(&cluster);
}

/* Connects to an empty database: 0, a whole one, or a strict one. */
static void open_empty(struct client *client, int database) {
    client_open(client, cluster->nodes[database].port);
    expect(client, "+OK", "SELECT %d", database);
    expect_soon(client, "+OK", "FLUSHDB");
}

/* ---- replies --------------------------------------------------------------------------------- */

static const struct exchange strings[] = {
    {"SET k a IFEQ a", "nil"},
    {"SET k a IFNE a", "+OK"},
    {"SET k b IFNE a", "nil"},
    {"DIGEST k", "\"e6c632b61e964e1f\""},
    {"DIGEST no", "nil"},
    {"SET k b IFDEQ E6C632B61E964E1F GET EXAT 9999999999", "\"a\""},
    {"SET k c IFDNE 575a0b1c44d8843f", "nil"},
    {"SET k c IFDEQ 575a", "-ERR must be exactly 16 hexadecimal characters"},
    {"SET k c NX IFEQ b", "-ERR syntax error"},
    {"SET k ex IFEQ b KEEPTTL", "+OK"},
    {"EXPIRETIME k", ":9999999999"},
    {"DELEX k IFEQ b", ":0"},
    {"DELEX k IF b", "-ERR Invalid condition. *"},
    {"DELEX k IFEQ", "-ERR wrong number of arguments for 'delex' command"},
    {"DELIFEQ k b", ":0"},
    {"DELEX k IFNE b", ":1"},
    {"DELEX k IFNE b", ":0"},
    {"HSET h f v", ":1"},
    {"SET h a IFNE b", "-WRONGTYPE *"},
    {"DELIFEQ h a", "-WRONGTYPE *"},
    {"DELEX h IFNE a", "-ERR Key should be of string type if conditions are specified"},
    {"SET k 0", "+OK"},
    {"MSETEX 2 k 1 h 2 XX EXAT 9999999999", ":1"},
    {"MSETEX 2 k 3 new 4 NX", ":0"},
    {"MSETEX 2 k 3 new 4 XX", ":0"},
    {"MSETEX 2 k 5 new 6 KEEPTTL", ":1"},
    {"MGET k h new", "[\"5\", \"2\", \"6\"]"},
    {"EXPIRETIME k", ":9999999999"},
    {"MSETEX 2 {a}1 x {a}2 y NX PX 100000", ":1"},
    {"MSETEX 2 {a}1 x {a}2", "-ERR wrong number of key-value pairs"},
    {"DELIFEQ {a}1 x", ":1"},
    {"INCREX n BYINT 5 UBOUND 3", "[:0, :0]"},
    {"EXISTS n", ":0"},
    {"INCREX n BYINT 5 UBOUND 3 SATURATE EXAT 9999999999", "[:3, :3]"},
    {"INCREX n EX 100 ENX", "[:4, :1]"},
    {"EXPIRETIME n", ":9999999999"},
    {"INCREX n BYFLOAT -9.5 LBOUND 0.5 SATURATE PERSIST", "[\"0.5\", \"-3.5\"]"},
    {"TTL n", ":-1"},
    {"INCREX n", "-ERR value is not an integer or out of range"},
    {"INCREX n ENX", "-ERR ENX flag requires an expiration"},
    {"MSET x \"\\x0f\" y \"\\x33\" z \"\\x55\"", "+OK"},
    {"BITOP DIFF to x y z", ":1"},
    {"BITFIELD_RO to GET u8 0", "[:8]"},
    {"BITOP DIFF1 to x y z", ":1"},
    {"BITFIELD_RO to GET u8 0", "[:112]"},
    {"BITOP ANDOR to x y z", ":1"},
    {"BITFIELD_RO to GET u8 0", "[:7]"},
    {"BITOP ONE to x y z", ":1"},
    {"BITFIELD_RO to GET u8 0", "[:104]"},
    {"BITOP DIFF to x", "-ERR BITOP DIFF must be called with at least two source keys."},
    {"SET k foobar", "+OK"},
    {"BITCOUNT k 1", ":22"},
};

static const struct exchange collections[] = {
    {"ZADD {z}1 1 a 2 b", ":2"},
    {"ZADD {z}2 5 b", ":1"},
    {"ZUNION 2 {z}1 {z}2 WEIGHTS 2 3 AGGREGATE COUNT WITHSCORES", "[\"a\", \"2\", \"b\", \"5\"]"},
    {"ZSCAN {z}2 0 NOSCORES", "[\"0\", [\"b\"]]"},
    {"HSETEX h XX FIELDS 1 f v", ":0"},
    {"HSETEX h NX FIELDS 1 f v", ":1"},
    {"HSETEX h NX FIELDS 1 g v", ":0"},
    {"HSETEX h XX FNX FIELDS 1 g v", ":1"},
    {"GEOADD g 13.361389 38.115556 Palermo 15.087269 37.502669 Catania 17.24 38.78 far", ":3"},
    {"GEOSEARCH g BYPOLYGON 4 12 37 16 37 16 39 12 39 ASC WITHDIST",
     "[[\"Palermo\", \"56987.4933\"], [\"Catania\", \"111411.0839\"]]"},
    {"GEOSEARCH g BYPOLYGON 3 12 37 16 37 16 39", "[\"Catania\"]"},
    {"GEOSEARCH g BYPOLYGON 4 12 37 16 37 16 39", "-ERR GEOSEARCH BYPOLYGON must have *"},
    {"GEOSEARCH g FROMMEMBER far BYPOLYGON 3 12 37 16 37 16 39", "-ERR syntax error"},
    {"EVAL \"cjson.decode_array_with_array_mt(true) return cjson.encode(cjson.decode('[[],{}]'))\" "
     "0",
     "\"[[],{}]\""},
    {"EVAL \"return cjson.encode(cjson.decode('[[],{}]'))\" 0", "\"[{},{}]\""},
};

#define ENTRY(id, deliveries) "[\"" id "\", [\"f\", \"v\"], :*, :" deliveries "]"

static const struct exchange groups[] = {
    {"XGROUP CREATE s g 0 MKSTREAM", "+OK"},
    {"EVAL \"for i = 1, 5 do redis.call('XADD', KEYS[1], i, 'f', 'v') end\" 1 s", "nil"},
    {"XREADGROUP GROUP g ann COUNT 4 STREAMS s >", "*\"4-0\"*"},
    {"XNACK s g FAIL IDS 2 3-0 5-0", ":1"},
    {"XNACK s g SILENT IDS 1 1-0", ":1"},
    {"XNACK s g FATAL IDS 1 2-0", ":1"},
    {"XNACK s g LOUD IDS 1 2-0", "-ERR mode must be SILENT, FAIL, or FATAL"},
    {"XPENDING s g", "[:4, \"1-0\", \"4-0\", [[\"ann\", \"1\"]]]"},
    {"XPENDING s g IDLE 3600000 - + 2",
     "[[\"1-0\", \"\", :-1, :0], [\"2-0\", \"\", :-1, :9223372036854775807]]"},
    {"XPENDING s g - + 9 \"\"", "[]"},
    {"XINFO STREAM s FULL", "*\"pel-count\", :4, \"nacked-count\", :3, *"},
    {"EVAL \"return redis.call('RESTORE', KEYS[1], 0, redis.call('DUMP', KEYS[1]), 'REPLACE')\" 1 "
     "s",
     "+OK"},
    {"XREADGROUP GROUP g bob COUNT 2 CLAIM 3600000 STREAMS s >",
     "[[\"s\", [" ENTRY("3-0", "1") ", " ENTRY("1-0", "0") "]]]"},
    {"XAUTOCLAIM s g bob 3600000 - JUSTID", "[\"0-0\", [\"2-0\"], []]"},
    {"XCLAIM s g ann 0 4-0 IDLE 7200000 JUSTID", "[\"4-0\"]"},
    {"XREADGROUP GROUP g cy CLAIM 3600000 STREAMS s >",
     "[[\"s\", [[\"4-0\", [\"f\", \"v\"], :72*, :1], [\"5-0\", [\"f\", \"v\"], :0, :0]]]]"},
    {"XREADGROUP GROUP g cy CLAIM 3600000 STREAMS s >", "nil*"},
    {"XPENDING s g", "[:5, \"1-0\", \"5-0\", [[\"bob\", \"3\"], [\"cy\", \"2\"]]]"},
    {"XREAD CLAIM 1 STREAMS s 0", "-ERR The CLAIM option is only supported by XREADGROUP. *"},
};

#define RECORDS(producers, ids, added, repeated)                                                   \
    "*\"pids-tracked\", :" #producers ", \"iids-tracked\", :" #ids ", \"iids-added\", :" #added    \
    ", \"iids-duplicates\", :" #repeated ", *"

static const struct exchange producers[] = {
    {"XADD s 9999999999999-1 f v", "\"9999999999999-1\""},
    {"XINFO STREAM s", "*\"recorded-first-entry-id\", \"9999999999999-1\", \"groups\", *"},
    {"XIDMPRECORD s p first 9999999999999-1", "+OK"},
    {"XIDMPRECORD s p second 9999999999999-2", "-ERR No such message in stream"},
    {"XADD s IDMP p first * f other", "\"9999999999999-1\""},
    {"XADD s IDMP p first 9999999999999-5 f v", "-ERR * only with auto-generated IDs"},
    /* It is the id that Redis makes of this field and value. */
    {"XIDMPRECORD s q \"n\\x95r\\x9e\\xe7'\\xf0\\x81J\\xed\\xff\\xbaUs\\x00y\" 9999999999999-1",
     "+OK"},
    {"XADD s IDMPAUTO q * f v", "\"9999999999999-1\""},
    {"XADD s IDMPAUTO q * a 1 b 2", "\"9999999999999-*"},
    {"XADD s IDMPAUTO q * b 2 a 1", "\"9999999999999-*"},
    {"XLEN s", ":2"},
    {"XTRIM s MAXLEN 0", ":2"},
    {"EVAL \"return redis.call('RESTORE', KEYS[1], 0, redis.call('DUMP', KEYS[1]), 'REPLACE')\" 1 "
     "s",
     "+OK"},
    {"XADD s IDMP p first * f v", "\"9999999999999-1\""},
    {"XINFO STREAM s", RECORDS(2, 3, 3, 4)},
    {"XCFGSET s IDMP-MAXSIZE 0", "-ERR IDMP-MAXSIZE must be between 1 and 10000 entries"},
    {"XCFGSET s IDMP-MAXSIZE 2", "+OK"},
    {"XINFO STREAM s", RECORDS(0, 0, 3, 4)},
    {"EVAL \"for _, id in ipairs{'a', 'b', 'a', 'c', 'b', 'a'} do "
     "redis.call('XADD', KEYS[1], 'IDMP', 'p', id, '*', 'f', 'v') end\" 1 s",
     "nil"},
    {"XLEN s", ":4"},
    {"XINFO STREAM s", "*\"idmp-duration\", :100, \"idmp-maxsize\", :2, " RECORDS(1, 2, 7, 6)},
    {"XADD old 1-1 f v", "\"1-1\""},
    {"XIDMPRECORD old p expired 1-1", "+OK"},
    {"XADD old IDMP p expired * f v", "\"*"},
    {"XLEN old", ":2"},
};

static const struct {
    const struct exchange *rows;
    size_t count;
} tables[] = {{strings, COUNT(strings)},
              {collections, COUNT(collections)},
              {groups, COUNT(groups)},
              {producers, COUNT(producers)}};

START_TEST(replies_are_the_same_in_each_kind_of_database) {
    for (size_t i = 0; i < COUNT(tables); i++) {
        struct client client;
        open_empty(&client, _i);
        client_play(&client, tables[i].rows, tables[i].count);
        client_close(&client);
    }
}
END_TEST

START_TEST(replies_are_the_same_in_transactions) {
    for (size_t i = 0; i < COUNT(tables); i++) {
        struct client client;
        open_empty(&client, 1);
        for (const struct exchange *row = tables[i].rows; row < tables[i].rows + tables[i].count;
             row++) {
            char pattern[4 * TEXT_BYTES];
            (void)snprintf(pattern, sizeof pattern, "[%s]", row->reply);
            expect(&client, "+OK", "MULTI");
            expect(&client, "+QUEUED", "%s", row->command);
            expect(&client, pattern, "EXEC");
        }
        client_close(&client);
    }
}
END_TEST

START_TEST(scripts_can_call_them) {
    static const struct exchange table[] = {
        {"EVAL \"return {redis.call('MSETEX', 2, 'a', 1, 'b', 2, 'EX', 100), "
         "redis.call('INCREX', 'a', 'BYINT', 4), redis.call('SET', 'b', 3, 'IFEQ', 2), "
         "redis.call('DELEX', 'b', 'IFDEQ', redis.call('DIGEST', 'b')), "
         "redis.call('DELIFEQ', 'a', 5)}\" 0",
         "[:1, [:5, :4], +OK, :1, :1]"},
        {"EVAL \"redis.call('XGROUP', 'CREATE', 's', 'g', 0, 'MKSTREAM') "
         "local id = redis.call('XADD', 's', 'IDMPAUTO', 'p', '*', 'f', 'v') "
         "redis.call('XREADGROUP', 'GROUP', 'g', 'a', 'STREAMS', 's', '>') "
         "redis.call('XNACK', 's', 'g', 'FAIL', 'IDS', 1, id) return "
         "redis.call('XREADGROUP', 'GROUP', 'g', 'b', 'CLAIM', 9999999, 'STREAMS', 's', '>')\" 0",
         "[[\"s\", [" ENTRY("*", "1") "]]]"},
        {"EVAL \"return redis.REDIS_VERSION\" 0", "\"8.4.0\""},
    };
    struct client client;
    struct client other;
    open_empty(&client, 1);
    PLAY(&client, table);
    client_open(&other, cluster->nodes[2].port);
    expect(&client, "\"e0e1f9fabfc9d4800c877a703b823ac0578ff8db\"", "SCRIPT LOAD \"return 1\"");
    expect(&other, "\"return 1\"", "SCRIPT SHOW E0E1F9FABFC9D4800C877A703B823AC0578FF8DB");
    expect(&other, "-NOSCRIPT No matching script.", "SCRIPT SHOW abc");
    client_close(&other);
    client_close(&client);
}
END_TEST

START_TEST(rules_of_users_hold_for_them) {
    static const struct exchange table[] = {
        {"ACL SETUSER u on nopass ~own:* %R~read:* +@string +@read -delifeq", "+OK"},
        {"ACL DRYRUN u MSETEX 2 own:1 other own:2 other EX 5", "+OK"},
        {"ACL DRYRUN u MSETEX 2 own:1 v other v", "*'other' key*"},
        {"ACL DRYRUN u DIGEST read:1", "+OK"},
        {"ACL DRYRUN u DELEX read:1 IFEQ v", "*'read:1' key*"},
        {"ACL DRYRUN u INCREX read:1", "*'read:1' key*"},
        {"ACL DRYRUN u DELIFEQ own:1 v", "*'delifeq' command*"},
        {"ACL DRYRUN u XNACK own:1 g FAIL IDS 1 1", "*'xnack' command*"},
        {"COMMAND GETKEYS XREADGROUP GROUP g c CLAIM 5 STREAMS a b > >", "[\"a\", \"b\"]"},
        {"COMMAND GETKEYSANDFLAGS SET k v IFEQ old", "[[\"k\", [+RW, +update]]]"},
        {"ACL DELUSER u", ":1"},
    };
    struct client client;
    open_empty(&client, 0);
    PLAY(&client, table);
    client_close(&client);
}
END_TEST

/* ---- connections ----------------------------------------------------------------------------- */

static size_t count_listed(struct client *client, const char *filters) {
    size_t count = 0;
    const char *lines = ask(client, "CLIENT LIST %s", filters);
    ck_assert_msg(lines[0] == '"', "%s: %s", filters, lines);
    for (const char *at = lines; (at = strstr(at, " laddr=")) != NULL; at++)
        count++;
    return count;
}

START_TEST(filters_choose_connections) {
    static const struct {
        const char *filters;
        size_t count;
    } cases[] = {{"", 2},
                 {"NAME worker", 1},
                 {"NOT-NAME worker SKIPME yes", 0},
                 {"LIB-NAME lib LIB-VER 1.0", 1},
                 {"LIB-NAME lib NOT-LIB-VER 1.0", 0},
                 {"DB 1 FLAGS T CAPA r", 1},
                 {"NOT-DB 1 NOT-FLAGS T NOT-CAPA r TYPE normal USER default", 1},
                 {"IP 127.0.0.1 NOT-ID 999998 999999", 2},
                 {"IP 127.0.0", 0},
                 {"ID 999999 TYPE normal", 0},
                 {"IDLE 100000", 0},
                 {"MAXAGE 100000", 0}};
    static const struct exchange setup[] = {
        {"CLIENT SETNAME worker", "+OK"},
        {"CLIENT SETINFO LIB-NAME lib", "+OK"},
        {"CLIENT SETINFO LIB-VER 1.0", "+OK"},
        {"CLIENT NO-TOUCH ON", "+OK"},
        {"CLIENT CAPA other redirect", "+OK"},
        {"SELECT 1", "+OK"},
        {"WATCH a b a", "+OK"},
        {"CLIENT INFO", "* multi=-1 watch=2 *"},
        {"CLIENT LIST FLAGS Q", "-ERR Unknown flags found in the provided filter: Q"},
        {"CLIENT KILL MAXAGE 0", "-ERR maxage should be greater than 0"},
        {"CLIENT KILL NOT-MAXAGE 1", "-ERR syntax error"}};
    struct client admin;
    struct client worker;
    client_open(&admin, cluster->nodes[0].port);
    client_open(&worker, cluster->nodes[0].port);
    PLAY(&worker, setup);
    WAIT_FOR(count_listed(&admin, "") == 2); /* those of earlier tests have been closed */
    for (size_t i = 0; i < COUNT(cases); i++)
        ck_assert_msg(count_listed(&admin, cases[i].filters) == cases[i].count, "%s",
                      cases[i].filters);
    expect_soon(&admin, ":1", "CLIENT KILL MAXAGE 1");
    expect(&worker, "closed", "PING");
    client_close(&worker);
    client_close(&admin);
}
END_TEST

/* ---- streams --------------------------------------------------------------------------------- */

START_TEST(a_waiting_consumer_claims_what_becomes_idle_or_is_released) {
    struct client client;
    struct raw waiter;
    open_empty(&client, 0);
    raw_open(&waiter, cluster->nodes[1].port);
    expect(&client, "+OK", "XGROUP CREATE s g 0 MKSTREAM");
    expect(&client, "\"1-0\"", "XADD s 1 f v");
    expect(&client, "*\"1-0\"*", "XREADGROUP GROUP g ann STREAMS s >");
    raw_command(&waiter, "XREADGROUP GROUP g bob BLOCK 0 CLAIM 200 STREAMS s >");
    raw_expect(&waiter, "[[\"s\", [" ENTRY("1-0", "1") "]]]");
    raw_command(&waiter, "XREADGROUP GROUP g cy BLOCK 10 CLAIM 3600000 STREAMS s >");
    raw_expect(&waiter, "nil*");
    raw_command(&waiter, "XREADGROUP GROUP g cy BLOCK 0 CLAIM 3600000 STREAMS s >");
    WAIT_FOR(node_info(&cluster->nodes[1], "blocked_clients") == 1);
    expect(&client, ":1", "XNACK s g FAIL IDS 1 1-0");
    raw_expect(&waiter, "[[\"s\", [" ENTRY("1-0", "2") "]]]");
    raw_close(&waiter);
    client_close(&client);
}
END_TEST

static long long dump_length(struct client *client) {
    return strtoll(ask(client, "EVAL \"return #redis.call('DUMP', KEYS[1])\" 1 s") + 1, NULL, 10);
}

START_TEST(records_of_producers_that_have_gone_are_removed) {
    struct client client;
    open_empty(&client, 1);
    expect(&client, "\"1-0\"", "XADD s 1 f v");
    expect(&client, "nil",
           "EVAL \"for i = 1, 2000 do redis.call('XIDMPRECORD', KEYS[1], i, 'x', 1) end\" 1 s");
    ck_assert_int_lt(dump_length(&client), 1000);
    client_close(&client);
}
END_TEST

START_TEST(a_stream_takes_the_settings_of_the_configuration) {
    struct client clients[NODES];
    for (int i = 0; i < NODES; i++) {
        client_open(&clients[i], cluster->nodes[i].port);
        expect(&clients[i], "+OK", "CONFIG SET stream-idmp-duration 7000 stream-idmp-maxsize 7");
    }
    expect(clients, "\"*", "XADD configured IDMP p a * f v");
    expect(clients, "*\"idmp-duration\", :7000, \"idmp-maxsize\", :7, *",
           "XINFO STREAM configured");
    for (int i = 0; i < NODES; i++) {
        expect(&clients[i], "+OK", "CONFIG SET stream-idmp-duration 100 stream-idmp-maxsize 100");
        client_close(&clients[i]);
    }
}
END_TEST

/* Each node is the owner of some of the streams. */
START_TEST(an_addition_is_recognised_after_a_takeover) {
    enum { STREAMS = 12 };
    struct cluster *own = cluster_start(NODES, "");
    char ids[STREAMS][TEXT_BYTES];
    struct client client;
    client_open(&client, own->nodes[1].port);
    for (int i = 0; i < STREAMS; i++)
        (void)snprintf(ids[i], sizeof ids[i], "%s", ask(&client, "XADD s%d IDMP p a * f v", i));
    node_kill(&own->nodes[0]);
    for (int i = 0; i < STREAMS; i++) {
        ck_assert_int_eq(ids[i][0], '"');
        expect_soon(&client, ids[i], "XADD s%d IDMP p a * f v", i);
        expect(&client, ":1", "XLEN s%d", i);
    }
    client_close(&client);
    cluster_free(&own);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("newer_commands");
    TCase *shared = run_group(suite, start, stop);
    tcase_add_loop_test(shared, replies_are_the_same_in_each_kind_of_database, 0,
                        STRICT_DATABASE + 1);
    tcase_add_test(shared, replies_are_the_same_in_transactions);
    tcase_add_test(shared, scripts_can_call_them);
    tcase_add_test(shared, rules_of_users_hold_for_them);
    tcase_add_test(shared, filters_choose_connections);
    tcase_add_test(shared, a_waiting_consumer_claims_what_becomes_idle_or_is_released);
    tcase_add_test(shared, records_of_producers_that_have_gone_are_removed);
    tcase_add_test(shared, a_stream_takes_the_settings_of_the_configuration);
    tcase_add_test(run_group(suite, NULL, NULL), an_addition_is_recognised_after_a_takeover);
    return run_tests(suite);
}
