/* Client-side caching and MONITOR on real nodes. There are four, so that for some keys the client's
 * node is no replica. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

#define NODES 4
#define ALL ">[\"invalidate\", nil]"

static struct cluster *cluster;
static struct raw cache;     /* at node 0, in RESP3 */
static struct client writer; /* at node 1 */

static void say(struct raw *raw, const char *line, const char *reply) {
    raw_command(raw, line);
    raw_expect(raw, reply);
}

static void start(size_t nodes) {
    cluster = cluster_start(nodes, "");
    raw_open(&cache, cluster->nodes[0].port);
    say(&cache, "HELLO 3", "*");
    client_open(&writer, cluster->nodes[nodes > 1].port);
}

static void setup(void) {
    start(NODES);
}

/* One replica reports a write once: so what does not come can be asserted, too. */
static void setup_one(void) {
    start(1);
}

static void teardown(void) {
    raw_close(&cache);
    client_close(&writer);
    cluster_free(&cluster);
}

static bool invalidates(const char *reply, const char *key) {
    char text[80];
    snprintf(text, sizeof text, ">[\"invalidate\", [\"%s\"]]", key);
    return strcmp(reply, text) == 0;
}

static void expect_invalidation(const char *key) {
    const char *reply = raw_reply(&cache);
    ck_assert_msg(invalidates(reply, key), "%s instead of %s", reply, key);
}

/* The reply behind any invalidations. */
static const char *ask_cache(const char *line) {
    const char *reply;
    raw_command(&cache, line);
    do {
        reply = raw_reply(&cache);
    } while (reply[0] == '>');
    return reply;
}

/* The next line of MONITOR, with ' in place of its quotes and / in place of backslashes. */
static void expect_shown(const char *pattern) {
    char line[256];
    size_t len = 0;
    (void)raw_reply(&cache);
    const uint8_t *bytes = raw_bytes(&cache, &len);
    snprintf(line, sizeof line, "%.*s", (int)len - 2, (const char *)bytes);
    for (char *at = line; (at = strpbrk(at, "\"\\")) != NULL;) {
        *at = *at == '"' ? '\'' : '/';
    }
    ck_assert_msg(show_matches(pattern, line), "%s instead of %s", line, pattern);
}

static void expect_nothing(void) {
    say(&cache, "PING", "+PONG");
}

/* ---- one node -------------------------------------------------------------------------------- */

START_TEST(what_was_read_is_invalidated_once) {
    say(&cache, "CLIENT TRACKING on", "+OK");
    say(&cache, "MGET a b", "[nil, nil]");
    ck_assert_int_eq(client_info(&writer, "tracking_total_keys"), 2);
    expect(&writer, "*flags=t *redir=0 *", "CLIENT LIST");
    expect(&writer, "+OK", "MSET other 1 a 1");
    expect_invalidation("a");
    expect(&writer, "+OK", "SET a 2");
    expect_nothing();
    say(&cache, "SELECT 1", "+OK");
    say(&cache, "MULTI", "+OK");
    say(&cache, "HGET h f", "+QUEUED");
    say(&cache, "EXEC", "[nil]");
    say(&cache, "EVAL_RO \"return redis.call('llen', KEYS[1])\" 1 l", ":0");
    expect(&writer, ":1", "HSET h f 1"); /* another database */
    expect(&writer, "+OK", "SELECT 1");
    expect(&writer, ":1", "RPUSH l 1");
    expect_invalidation("l");
    expect(&writer, ":1", "HSET h f 1");
    expect_invalidation("h");
    expect(&writer, "+OK", "FLUSHDB");
    raw_expect(&cache, ALL);
    say(&cache, "GET a", "nil");
    say(&cache, "RESET", "+RESET");
    say(&cache, "CLIENT GETREDIR", ":-1");
    ck_assert_int_eq(client_info(&writer, "tracking_clients"), 0);
    ck_assert_int_eq(client_info(&writer, "tracking_total_keys"), 0);
}
END_TEST

#define FOLLOW "\"return redis.call('get', redis.call('get', KEYS[1]))\" 1 {p}current"

START_TEST(undeclared_keys_of_scripts_are_tracked) {
    char select[16];
    (void)snprintf(select, sizeof select, "SELECT %d", _i);
    expect(&writer, "+OK", "%s", select);
    say(&cache, select, "+OK");
    expect(&writer, "+OK", "MSET {p}current {p}1 {p}1 10");
    say(&cache, "CLIENT TRACKING on", "+OK");
    say(&cache, "EVAL_RO " FOLLOW, "\"10\"");
    expect(&writer, "+OK", "SET {p}1 11");
    expect_invalidation("{p}1");
    say(&cache, "MULTI", "+OK");
    say(&cache, "EVAL \"redis.call('set', '{p}2', 1) return redis.call('mget', '{p}3')\" 0",
        "+QUEUED");
    say(&cache, "EXEC", "[[nil]]");
    expect(&writer, "+OK", "MSET {p}2 only-written {p}3 read");
    expect_invalidation("{p}3");
    say(&cache, "EVAL \"redis.call('select', 5) return redis.call('exists', 'far')\" 0", ":0");
    expect(&writer, "+OK", "SET far 1");
    expect_nothing();
    expect(&writer, "+OK", "SELECT 5");
    expect(&writer, "+OK", "SET far 1");
    expect_invalidation("far");
    say(&cache, "CLIENT TRACKING off", "+OK");
    say(&cache, "CLIENT TRACKING on OPTIN", "+OK");
    say(&cache, "EVAL_RO " FOLLOW, "\"11\"");
    ck_assert_int_eq(client_info(&writer, "tracking_total_keys"), 0);
}
END_TEST

/* Here the notice is there before the key is known. */
START_TEST(a_key_that_changes_during_a_script_is_invalidated) {
    say(&cache, "CLIENT TRACKING on", "+OK");
    say(&cache,
        "EVAL \"local old = redis.call('get', 'k') redis.call('set', 'k', 1) return old\" 0",
        "nil");
    expect_invalidation("k");
    expect_nothing();
}
END_TEST

START_TEST(a_script_too_long_to_trace_empties_the_cache) {
    say(&cache, "CLIENT TRACKING on", "+OK");
    say(&cache, "EVAL \"redis.call('echo', ('x'):rep(5e6)) return redis.call('get', 'k')\" 0",
        "nil");
    raw_expect(&cache, ALL);
}
END_TEST

START_TEST(tracking_begins_in_a_transaction) {
    say(&cache, "MULTI", "+OK");
    say(&cache, "CLIENT TRACKING ON OPTIN", "+QUEUED");
    say(&cache, "CLIENT CACHING YES", "+QUEUED");
    say(&cache, "GET k", "+QUEUED");
    say(&cache, "EXEC", "[+OK, +OK, *]");
    expect(&writer, "+OK", "SET k v");
    raw_expect(&cache, ">[\"invalidate\", [\"k\"]]");
    say(&cache, "CLIENT TRACKING OFF", "+OK");
    say(&cache, "WATCH k", "+OK"); /* now the key is read before tracking begins */
    say(&cache, "MULTI", "+OK");
    say(&cache, "CLIENT TRACKING ON", "+QUEUED");
    say(&cache, "GET k", "+QUEUED");
    say(&cache, "EXEC", "[+OK, \"v\"]");
    raw_expect(&cache, ALL);
}
END_TEST

START_TEST(clients_opt_in_and_out) {
    say(&cache, "CLIENT TRACKING on OPTIN", "+OK");
    say(&cache, "GET a", "nil");
    say(&cache, "CLIENT CACHING yes", "+OK");
    say(&cache, "CLIENT TRACKINGINFO",
        "{\"flags\": ~[\"on\", \"optin\", \"caching-yes\"], \"redirect\": :0, \"prefixes\": []}");
    say(&cache, "GET b", "nil");
    say(&cache, "GET c", "nil");
    say(&cache, "CLIENT CACHING yes", "+OK");
    say(&cache, "MULTI", "+OK");
    say(&cache, "GET d", "+QUEUED");
    say(&cache, "EXEC", "[nil]");
    ck_assert_int_eq(client_info(&writer, "tracking_total_keys"), 2);
    expect(&writer, "+OK", "MSET a 1 b 1 c 1");
    expect_invalidation("b");
    expect(&writer, "+OK", "SET d 1");
    expect_invalidation("d");
    say(&cache, "CLIENT TRACKING off", "+OK");
    say(&cache, "CLIENT TRACKING on OPTOUT", "+OK");
    say(&cache, "CLIENT CACHING no", "+OK");
    say(&cache, "GET a", "\"1\"");
    say(&cache, "CLIENT CACHING no", "+OK");
    say(&cache, "NOSUCH", "-ERR unknown command*"); /* it has used that up */
    say(&cache, "GET b", "\"1\"");
    expect(&writer, ":2", "DEL a b");
    expect_invalidation("b");
    expect_nothing();
}
END_TEST

START_TEST(own_writes_are_left_out_with_noloop) {
    say(&cache, "CLIENT TRACKING on NOLOOP", "+OK");
    say(&cache, "MGET a n", "[nil, nil]");
    say(&cache, "SET a 1", "+OK");
    say(&cache, "INCR n", ":1");
    say(&cache, "GET a", "\"1\"");
    say(&cache, "SETNX a 2", ":0"); /* changes nothing, so the key stays tracked */
    expect(&writer, "+OK", "SET a 3");
    expect_invalidation("a");
    say(&cache, "CLIENT TRACKING off", "+OK");
    say(&cache, "CLIENT TRACKING on BCAST PREFIX a PREFIX b NOLOOP", "+OK");
    say(&cache, "SET a1 own", "+OK");
    expect(&writer, "+OK", "SET c 1");
    expect_nothing();
    expect(&writer, "+OK", "SET a1 other");
    expect_invalidation("a1");
    expect(&writer, "+OK", "SET a1 own"); /* the same value, but it has been told of another */
    expect_invalidation("a1");
    expect(&writer, ":1", "SADD b1 x");
    expect_invalidation("b1");
}
END_TEST

START_TEST(a_write_is_answered_before_its_invalidation) {
    static const struct exchange writes[] = {
        {"SET a 1", "+OK"},      {"INCR a", ":2"},
        {"MSET a 1 b 1", "+OK"}, {"EVAL \"return redis.call('del', 'a')\" 0", ":1"},
        {"RPUSH a x y", ":2"},   {"BLPOP a 0", "[\"a\", \"x\"]"},
        {"DEL a", ":1"},
    };
    say(&cache, _i == 0 ? "CLIENT TRACKING on" : "CLIENT TRACKING on BCAST PREFIX a", "+OK");
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        say(&cache, "EXISTS a", ":*");
        say(&cache, writes[i].command, writes[i].reply);
        expect_invalidation("a");
    }
    say(&cache, "EXISTS a", ":0");
    say(&cache, "MULTI", "+OK");
    say(&cache, "SET a 1", "+QUEUED");
    say(&cache, "EXEC", "[+OK]");
    expect_invalidation("a");
    expect_nothing();
}
END_TEST

START_TEST(bcast_sends_one_message_for_each_prefix) {
    say(&cache, "CLIENT TRACKING on BCAST PREFIX b: PREFIX a:", "+OK");
    if (_i == 0) {
        expect(&writer, "+OK", "MSET b:2 v a:2 v c v a:1 v b:1 v");
    } else {
        say(&cache, "MSET b:2 v a:2 v c v a:1 v b:1 v", "+OK");
    }
    raw_expect(&cache, ">[\"invalidate\", [\"a:1\", \"a:2\"]]");
    raw_expect(&cache, ">[\"invalidate\", [\"b:1\", \"b:2\"]]");
    expect_nothing();
}
END_TEST

START_TEST(bcast_names_only_keys_that_the_user_may_read) {
    static const char *const rules[] = {"~cart:* %W~session:*", "~* db=1",
                                        "~session:* db=2 (~cart:* db=1)"};
    expect(&writer, "+OK", "ACL SETUSER shop on >pw +@all %s", rules[_i]);
    say(&cache, "AUTH shop pw", "+OK");
    say(&cache, "CLIENT TRACKING on BCAST", "+OK");
    expect(&writer, "+OK", "SET session:token v");
    expect(&writer, "+OK", "SELECT 1");
    expect(&writer, "+OK", "SET cart:1 v");
    expect_invalidation("cart:1");
    expect_nothing();
}
END_TEST

START_TEST(bcast_empties_a_cache_that_was_filled_under_other_rights) {
    expect(&writer, "+OK", "ACL SETUSER shop on >pw +@all %s", _i == 0 ? "~*" : "~cart:*");
    say(&cache, _i == 0 ? "AUTH shop pw" : "AUTH default any", "+OK");
    say(&cache, "CLIENT TRACKING on BCAST", "+OK");
    say(&cache, "GET session:token", "nil");
    if (_i == 0) {
        expect(&writer, "+OK", "ACL SETUSER shop resetkeys ~cart:*");
    } else {
        say(&cache, "AUTH shop pw", "+OK");
    }
    expect(&writer, "+OK", "SET session:token 1");
    raw_expect(&cache, ALL);
    expect(&writer, "+OK", "SET session:token 2");
    expect(&writer, "+OK", "SET cart:1 v");
    expect_invalidation("cart:1");
}
END_TEST

START_TEST(invalidations_are_redirected) {
    struct raw target;
    char line[64];
    raw_open(&target, cluster->nodes[0].port);
    raw_command(&target, "CLIENT ID");
    snprintf(line, sizeof line, "CLIENT TRACKING on REDIRECT %s", raw_reply(&target) + 1);
    say(&target, "SUBSCRIBE __redis__:invalidate", "[\"subscribe\", *");
    say(&cache, line, "+OK");
    say(&cache, "MGET a b", "[nil, nil]");
    expect(&writer, "+OK", "SET a 1");
    raw_expect(&target, "[\"message\", \"__redis__:invalidate\", [\"a\"]]");
    expect_nothing();
    raw_close(&target);
    WAIT_FOR(client_info(&writer, "pubsub_clients") == 0);
    expect(&writer, "+OK", "SET b 1");
    raw_expect(&cache, ">[\"tracking-redir-broken\", :*]");
    say(&cache, "CLIENT TRACKINGINFO", "*\"broken_redirect\"*");
}
END_TEST

START_TEST(the_table_is_bounded) {
    expect(&writer, "+OK", "CONFIG SET tracking-table-max-keys 2");
    say(&cache, "CLIENT TRACKING on", "+OK");
    say(&cache, "MGET a b c", "[nil, nil, nil]");
    expect_invalidation("a"); /* behind the reply that has it */
    ck_assert_int_eq(client_info(&writer, "tracking_total_keys"), 2);
}
END_TEST

START_TEST(a_client_that_waits_is_told_at_once) {
    say(&cache, "CLIENT TRACKING on", "+OK");
    say(&cache, "GET a", "nil");
    raw_command(&cache, _i == 0 ? "BLPOP l 0" : "XREAD BLOCK 0 STREAMS s 0");
    WAIT_FOR(strstr(ask(&writer, "CLIENT LIST"), "flags=bt") != NULL);
    expect(&writer, "+OK", "SET a 1");
    expect_invalidation("a");
}
END_TEST

START_TEST(wrong_options_get_the_errors_of_redis) {
    static const struct exchange table[] = {
        {"CLIENT TRACKING maybe", "-ERR syntax error"},
        {"CLIENT TRACKING on PREFIX", "-ERR syntax error"},
        {"CLIENT TRACKING on PREFIX a", "-ERR PREFIX option requires BCAST mode to be enabled"},
        {"CLIENT TRACKING on REDIRECT x", "-ERR value is not an integer or out of range"},
        {"CLIENT TRACKING on REDIRECT 9999", "-ERR The client ID you want redirect to does not*"},
        {"CLIENT TRACKING on OPTIN OPTOUT", "-ERR You can't use both OPTIN and OPTOUT"},
        {"CLIENT TRACKING on BCAST OPTIN", "-ERR OPTIN and OPTOUT are not compatible with BCAST"},
        {"CLIENT TRACKING on BCAST PREFIX ab PREFIX a",
         "-ERR Prefix 'ab' overlaps with another provided prefix 'a'.*"},
        {"CLIENT CACHING yes", "-ERR CLIENT CACHING can be called only when*"},
        {"CLIENT TRACKINGINFO", "[\"flags\", [\"off\"], \"redirect\", :-1, \"prefixes\", []]"},
        {"CLIENT TRACKING on BCAST PREFIX prefix PREFIX b", "+OK"},
        {"CLIENT TRACKING on BCAST PREFIX bc", "-ERR Prefix 'bc' overlaps with an existing*"},
        {"CLIENT TRACKING on", "-ERR You can't switch BCAST mode*"},
        {"CLIENT CACHING no", "-ERR CLIENT CACHING NO is only valid when*"},
        {"CLIENT TRACKINGINFO", "*[\"on\", \"bcast\"], *[\"prefix\", \"b\"]]"},
        {"SET b 1", "+OK"}, /* RESP2 without REDIRECT gets nothing */
        {"CLIENT GETREDIR", ":0"},
    };
    PLAY(&writer, table);
}
END_TEST

/* ---- MONITOR --------------------------------------------------------------------------------- */

static void expect_nothing_shown(void) {
    raw_command(&cache, "PING");
    expect_shown("*] 'PING'");
}

START_TEST(monitors_see_commands_but_no_passwords) {
    say(&cache, "MONITOR", "+OK");
    expect(&writer, "*flags=O *", "CLIENT LIST");
    expect(&writer, "+OK", "CONFIG SET requirepass secret");
    expect(&writer, "+OK", "AUTH secret");
    expect_shown("+*.* [0 127.0.0.1:*] 'AUTH' '(redacted)'");
    expect(&writer, "*", "HELLO 2 AUTH default secret SETNAME me");
    expect_shown("*'2' 'AUTH' '(redacted)' '(redacted)' 'SETNAME' 'me'");
    expect(&writer, "+OK", "CONFIG SET requirepass \"\"");
    expect(&writer, "+OK", "SELECT 3");
    expect(&writer, "+OK", "MULTI");
    expect(&writer, "+QUEUED", "SET k \"a\\r\\n\\x00\\\"\"");
    expect(&writer, "[+OK]", "EXEC");
    expect_shown("*'SELECT' '3'");
    expect_shown("*'MULTI'");
    expect_shown("* [3 *] 'SET' 'k' 'a/r/n/x00/''");
    expect_shown("*'EXEC'");
    raw_command(&cache, "RESET");
    expect_shown("*'RESET'");
    raw_expect(&cache, "+RESET");
    expect(&writer, "\"Redynamo *\\n\"", "LOLWUT VERSION 5");
    expect_nothing();
}
END_TEST

START_TEST(monitors_see_one_run_of_a_long_script) {
    expect(&writer, "+OK", "CONFIG SET busy-reply-threshold 1");
    say(&cache, "MONITOR", "+OK");
    expect(&writer, ":2",
           "EVAL \"redis.call('incr', KEYS[1]) local t = os.clock() while os.clock() < t + 0.05 do "
           "end return redis.call('incr', KEYS[1])\" 1 n");
    expect_shown("*'EVAL' *");
    expect_shown("* [0 lua] 'incr' 'n'");
    expect_shown("* [0 lua] 'incr' 'n'");
    expect_nothing_shown();
}
END_TEST

START_TEST(a_monitor_makes_no_script_fail) {
    say(&cache, "MONITOR", "+OK");
    expect(&writer, ":1",
           "EVAL \"redis.call('ping') redis.call('echo', ('x'):rep(5e6)) redis.call('ping') "
           "return 1\" 0");
    expect_shown("*'EVAL' *");
    expect_shown("* [0 lua] 'ping'");
    expect_shown("* [0 lua] '(further calls are not shown)'");
    expect_nothing_shown();
}
END_TEST

START_TEST(a_slow_monitor_is_closed) {
    static char text[65536];
    const char *argv[] = {"ECHO", text};
    const size_t lengths[] = {4, sizeof text};
    expect(&writer, "+OK", "CONFIG SET client-output-buffer-limit \"pubsub 1mb 0 0\"");
    say(&cache, "MONITOR", "+OK");
    for (int i = 0; i < 1000 && client_info(&writer, "connected_clients") > 1; i++) {
        freeReplyObject(client_call(&writer, 2, argv, lengths));
    }
    ck_assert_int_eq(client_info(&writer, "client_output_buffer_limit_disconnections"), 1);
}
END_TEST

/* ---- four nodes ------------------------------------------------------------------------------ */

/* The scripts run at whichever node is home of their keys, and twice, as they do not name them. */
START_TEST(monitors_see_what_scripts_call) {
    struct client near;
    client_open(&near, cluster->nodes[0].port);
    say(&cache, "MONITOR", "+OK");
    for (int i = 0; i < 8; i++) {
        expect(&near, "\"1\"",
               "EVAL \"redis.call('set', ARGV[1], 1) redis.pcall('nosuch') "
               "redis.call('publish', 'c', 'm') return redis.call('GET', ARGV[1])\" 0 key%d",
               i);
        expect_shown("* [0 127.0.0.1:*] 'EVAL' *");
        expect_shown("+*.* [0 lua] 'set' 'key*' '1'");
        expect_shown("* [0 lua] 'publish' 'c' 'm'");
        expect_shown("* [0 lua] 'GET' 'key*'");
    }
    expect(&near, "nil", "EVAL \"redis.call('select', 2) return redis.call('get', 'k')\" 0");
    expect_shown("*'EVAL' *");
    expect_shown("* [2 lua] 'select' '2'");
    expect_shown("* [2 lua] 'get' 'k'");
    expect(&writer, "nil", "EVAL \"return redis.call('get', KEYS[1])\" 1 of-another-node");
    expect_nothing_shown();
    client_close(&near);
}
END_TEST

/* What a client library does: it keeps the last reply until that is invalidated. */
#define KEYS 16
struct local_copies {
    char values[KEYS][32]; /* empty: not cached */
    unsigned invalidations;
};

static bool take_push(struct local_copies *copies, const char *reply) {
    const char *name = strstr(reply, "\"key:");
    if (reply[0] != '>') {
        return false;
    }
    if (name == NULL) {
        memset(copies->values, 0, sizeof copies->values);
    }
    for (; name != NULL; name = strstr(name + 1, "\"key:")) {
        copies->values[strtol(name + 5, NULL, 10)][0] = '\0';
    }
    copies->invalidations++;
    return true;
}

static void take_reply(struct local_copies *copies, char out[32]) {
    const char *reply;
    do {
        reply = raw_reply(&cache);
    } while (take_push(copies, reply));
    snprintf(out, 32, "%s", reply);
}

static bool has_only(struct local_copies *copies, const char *value) {
    char pong[32];
    raw_command(&cache, "PING");
    take_reply(copies, pong);
    for (int i = 0; i < KEYS; i++) {
        if (copies->values[i][0] != '\0' && strcmp(copies->values[i], value) != 0) {
            return false;
        }
    }
    return true;
}

/* Reads and writes of the same keys are under way at once. After each round whatever is still
 * cached must be the last value. */
START_TEST(nothing_stale_stays_cached) {
    const char *read = _i < 2 ? "GET" : "EVAL_RO \"return redis.call('get', ARGV[1])\" 0";
    struct local_copies copies = {0};
    char line[80];
    say(&cache, _i != 1 ? "CLIENT TRACKING on" : "CLIENT TRACKING on BCAST PREFIX key:", "+OK");
    for (int round = 0; round < 60; round++) {
        int done = 0;
        for (int i = 0; i < KEYS; i++) {
            ck_assert_int_eq(redisAppendCommand(writer.redis, "SET key:%d %d", i, round), REDIS_OK);
            ck_assert_int_eq(redisBufferWrite(writer.redis, &done), REDIS_OK);
            snprintf(line, sizeof line, "%s key:%d", read, i);
            raw_command(&cache, line);
        }
        for (int i = 0; i < KEYS; i++) {
            void *reply = NULL;
            take_reply(&copies, copies.values[i]);
            ck_assert_int_eq(redisGetReply(writer.redis, &reply), REDIS_OK);
            freeReplyObject(reply);
        }
        snprintf(line, sizeof line, "\"%d\"", round);
        WAIT_FOR(has_only(&copies, line));
    }
    ck_assert_uint_gt(copies.invalidations, 0);
}
END_TEST

/* Waits for the key's invalidation, or that of all. */
static void await_invalidation(const char *key) {
    const char *reply;
    do {
        reply = raw_reply(&cache);
        ck_assert_msg(reply[0] == '>', "%s", reply);
    } while (!invalidates(reply, key) && strcmp(reply, ALL) != 0);
}

/* Reads until the reply says that it is gone: each time before, an invalidation has to come. */
static void expect_to_go(const char *line, const char *key) {
    while (strcmp(ask_cache(line), "nil") != 0) {
        await_invalidation(key);
    }
}

START_TEST(what_expires_is_invalidated) {
    say(&cache, "CLIENT TRACKING on", "+OK");
    expect(&writer, "+OK", "SET a 1 PX 400");
    expect_to_go("GET a", "a");
    expect(&writer, ":2", "HSET h f 1 stays 2");
    expect(&writer, "[:1]", "HPEXPIRE h 400 FIELDS 1 f");
    expect_to_go("HGET h f", "h");
    expect(&writer, ":1", "HSET h f 1");
    expect(&writer, "[:1]", "HPEXPIRE h 400 FIELDS 1 f");
    expect_to_go("EVAL_RO \"return redis.call('hget', KEYS[1], 'f')\" 1 h", "h");
    expect(&writer, ":1", "HSET h f 1");
    expect(&writer, "[:1]", "HPEXPIRE h 400 FIELDS 1 f");
    expect_to_go("EVAL_RO \"return redis.call('hget', 'h', 'f')\" 0", "h");
}
END_TEST

/* The hash is read at another node. As long as the field is there, a message has to follow. */
START_TEST(bcast_hears_of_a_field_that_expires) {
    expect(&writer, ":2", "HSET h f 1 stays 2");
    expect(&writer, "[:1]", "HPEXPIRE h 1000 FIELDS 1 f");
    (void)ask_cache("CLIENT TRACKING on BCAST");
    while (strcmp(ask(&writer, "HEXISTS h f"), ":1") == 0) {
        await_invalidation("h");
    }
}
END_TEST

START_TEST(undeclared_spread_keys_are_tracked) {
    expect(&writer, "+OK", "SELECT 1");
    expect(&writer, "+OK", "SET s:k 1");
    expect_soon(&writer, "+OK", "DYNCLUSTER SPREAD s:");
    for (size_t i = 0; i < NODES; i++) {
        WAIT_FOR(node_info(&cluster->nodes[i], "spread_prefixes") == 1 &&
                 node_info(&cluster->nodes[i], "spread_changing") == 0);
    }
    say(&cache, "SELECT 1", "+OK");
    say(&cache, "CLIENT TRACKING on", "+OK");
    ck_assert_str_eq(ask_cache("EVAL_RO \"return redis.call('get', 's:k')\" 0"), "\"1\"");
    expect(&writer, "+OK", "SET s:k 2");
    await_invalidation("s:k");
}
END_TEST

START_TEST(a_lost_link_empties_the_cache) {
    say(&cache, "CLIENT TRACKING on", "+OK");
    say(&cache, "GET a", "nil");
    node_kill(&cluster->nodes[3]);
    raw_expect(&cache, ALL);
    cluster_wait(cluster);
    ck_assert_str_eq(ask_cache("GET a"), "nil");
    node_start(&cluster->nodes[3]); /* it may take writes before it knows of this client */
    raw_expect(&cache, ALL);
    cluster_wait(cluster);
    ck_assert_str_eq(ask_cache("GET a"), "nil");
    expect(&writer, "+OK", "FLUSHALL");
    raw_expect(&cache, ALL);
}
END_TEST

/* The client's node has missed a write, and is the only replica that the client reads. */
START_TEST(what_repair_brings_is_invalidated) {
    /* An exchange waits for writes under way, for a multiple of request-timeout. */
    cluster = cluster_start(
        3, "hinted-handoff no\nanti-entropy no\nread-repair no\nrequest-timeout 1000\n");
    client_open(&writer, cluster->nodes[1].port);
    expect(&writer, "[\"n\", *", "DYNQUORUM W 3");
    expect(&writer, "+OK", "SET a old");
    node_stop(&cluster->nodes[0]);
    expect(&writer, "[\"n\", *", "DYNQUORUM W 2");
    expect(&writer, "+OK", "SET a new");
    node_start(&cluster->nodes[0]);
    cluster_wait(cluster);
    raw_open(&cache, cluster->nodes[0].port);
    say(&cache, "HELLO 3", "*");
    say(&cache, "DYNQUORUM R 1", "{\"n\": *");
    say(&cache, "CLIENT TRACKING on", "+OK");
    WAIT_FOR(strcmp(ask_cache("GET a"), "\"old\"") == 0);
    for (size_t i = 3; i-- > 0;) {
        client_close(&writer);
        client_open(&writer, cluster->nodes[i].port);
        expect(&writer, "+OK", "CONFIG SET anti-entropy-interval 100 anti-entropy yes");
    }
    expect(&writer, "[\"n\", *", "DYNQUORUM R 1");
    WAIT_FOR(strcmp(ask(&writer, "GET a"), "\"new\"") == 0);
    await_invalidation("a");
    teardown();
}
END_TEST

int main(void) {
    Suite *suite = suite_create("tracking");
    TCase *one = tcase_create("one node"), *four = tcase_create("four nodes");
    tcase_add_checked_fixture(one, setup_one, teardown);
    tcase_set_timeout(one, 120);
    tcase_add_test(one, what_was_read_is_invalidated_once);
    tcase_add_loop_test(one, undeclared_keys_of_scripts_are_tracked, 0, 2);
    tcase_add_test(one, a_key_that_changes_during_a_script_is_invalidated);
    tcase_add_test(one, a_script_too_long_to_trace_empties_the_cache);
    tcase_add_test(one, clients_opt_in_and_out);
    tcase_add_test(one, tracking_begins_in_a_transaction);
    tcase_add_test(one, own_writes_are_left_out_with_noloop);
    tcase_add_loop_test(one, a_write_is_answered_before_its_invalidation, 0, 2);
    tcase_add_loop_test(one, bcast_sends_one_message_for_each_prefix, 0, 2);
    tcase_add_loop_test(one, bcast_names_only_keys_that_the_user_may_read, 0, 3);
    tcase_add_loop_test(one, bcast_empties_a_cache_that_was_filled_under_other_rights, 0, 2);
    tcase_add_test(one, invalidations_are_redirected);
    tcase_add_test(one, the_table_is_bounded);
    tcase_add_loop_test(one, a_client_that_waits_is_told_at_once, 0, 2);
    tcase_add_test(one, wrong_options_get_the_errors_of_redis);
    tcase_add_test(one, monitors_see_commands_but_no_passwords);
    tcase_add_test(one, monitors_see_one_run_of_a_long_script);
    tcase_add_test(one, a_monitor_makes_no_script_fail);
    tcase_add_test(one, a_slow_monitor_is_closed);
    suite_add_tcase(suite, one);
    tcase_add_checked_fixture(four, setup, teardown);
    tcase_set_timeout(four, 120);
    tcase_add_loop_test(four, nothing_stale_stays_cached, 0, 3);
    tcase_add_test(four, monitors_see_what_scripts_call);
    tcase_add_test(four, what_expires_is_invalidated);
    tcase_add_test(four, bcast_hears_of_a_field_that_expires);
    tcase_add_test(four, undeclared_spread_keys_are_tracked);
    tcase_add_test(four, a_lost_link_empties_the_cache);
    suite_add_tcase(suite, four);
    TCase *own = tcase_create("repair");
    tcase_set_timeout(own, 120);
    tcase_add_test(own, what_repair_brings_is_invalidated);
    suite_add_tcase(suite, own);
    return run_tests(suite);
}
