/* redynamo-tools export --rdb, with real servers that load its files: the installed Redis, and
 * those that $REDIS_SERVER and $VALKEY_SERVER name (bench/peers). */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"

enum { DONE, FAILED, USAGE, PARTLY }; /* exit statuses */

#define EACH(count, words) "EVAL \"for i = 1, " #count " do redis.call(" words ") end\" 1 "

struct scene {
    struct cluster *cluster;
    int ports[CLUSTER_MAX_NODES];
    struct client client; /* of a standalone-port */
    char dir[PROC_PATH];  /* gets dump.rdb */
    struct buf said;      /* by the last program */
    pid_t target_pid;
    int target_port;
    struct client target; /* of the server that has loaded the file */
};

static void start(struct scene *s, size_t nodes) {
    *s = (struct scene){0};
    s->cluster = cluster_start_standalone(nodes, "request-timeout 20000\n", s->ports);
    client_open(&s->client, s->ports[0]);
    proc_temp_dir(s->dir);
    expect_soon(&s->client, ":0", "DEL absent");
}

static void finish(struct scene *s) {
    client_close(&s->client);
    cluster_free(&s->cluster);
    buf_free(&s->said);
}

static void expect_said(struct scene *s, const char *pattern) {
    ck_assert_msg(show_matches(pattern, show_text(&s->said)), "%s", show_text(&s->said));
}

static void export(struct scene *s, const char *options, int status) {
    const int got = proc_run(&s->said, "(%s export --from 127.0.0.1:%d %s >%s/dump.rdb)",
                             proc_built("src/redynamo-tools"), s->ports[0], options, s->dir);
    ck_assert_msg(got == status, "status %d: %s", got, show_text(&s->said));
}

static void load(struct scene *s, const char *program) {
    char number[16];
    char log[PROC_PATH + 16];
    const int port = s->target_port = proc_port();
    snprintf(number, sizeof number, "%d", port);
    snprintf(log, sizeof log, "%s/log", s->dir);
    char *const argv[] = {(char *)program,           "--port", number, "--bind", "127.0.0.1",
                          "--sanitize-dump-payload", "yes",    NULL};
    s->target_pid = proc_start(argv, s->dir, log);
    WAIT_FOR(client_try_open(&s->target, port));
    expect_soon(&s->target, "+PONG", "PING");
}

static void unload(struct scene *s) {
    client_close(&s->target);
    kill(s->target_pid, SIGKILL);
    proc_wait(s->target_pid);
}

/* ---- what all servers have ------------------------------------------------------------------- */

static void fill(struct scene *s) {
    static const struct exchange table[] = {
        {"MSET \"bin\\x00\\xff\" \"\\x00\\r\\n\" \"\" \"\" number -12 c:early 1", "+OK"},
        {"SET session v PXAT 4102444800123", "+OK"},
        {"PFADD visitors a b c", ":1"},
        {"GEOADD places 13.4 52.5 berlin", ":1"},
        {"ZADD scores -inf low 1.5 middle", ":2"},
        {EACH(3000, "'SET', 'k' .. i, i") "k1", "nil"},
        {EACH(6000, "'RPUSH', KEYS[1], i") "list", "nil"},
        {EACH(6000, "'SADD', KEYS[1], i") "set", "nil"},
        {EACH(6000, "'HSET', KEYS[1], i, ('x'):rep(50)") "hash", "nil"},
        {EACH(6000, "'ZADD', KEYS[1], i / 4, i") "zset", "nil"},
        {EACH(6000, "'XADD', KEYS[1], i, 'f', i") "stream", "nil"},
        {"PEXPIREAT hash 4102444800456", ":1"},
        {"XGROUP CREATE stream g 100", "+OK"},
        {"XREADGROUP GROUP g ann COUNT 2 STREAMS stream >", "*102-0*"},
        {"XGROUP CREATECONSUMER stream g bob", ":1"},
        {"XDEL stream 101 6000", ":2"},
        {"XGROUP CREATE empty idle $ MKSTREAM", "+OK"},
        {"FUNCTION LOAD \"#!lua name=l\\nredis.register_function('five', function() return 5 "
         "end)\"",
         "\"l\""},
        {"SELECT 3", "+OK"},
        {"SET number 3", "+OK"},
        {"SELECT 0", "+OK"},
        {"SET c:late 2 PXAT 4102444800789", "+OK"},
        {"SADD gone a", ":1"},
        {"DEL gone", ":1"}};
    PLAY(&s->client, table);
}

static void spread(struct scene *s) {
    expect_soon(&s->client, "+OK*", "DYNCLUSTER SPREAD c: FORCE");
    expect_soon(&s->client, "*prefix=c:,state=spread,*", "INFO databases");
    expect(&s->client, "+OK", "SET c:late 2 PXAT 4102444800789");
}

static void expect_filled(struct client *client) {
    static const struct exchange table[] = {
        {"DBSIZE", ":3015"},
        {"MGET \"bin\\x00\\xff\" \"\" number k3000", "[\"\\x00\\r\\n\", \"\", \"-12\", \"3000\"]"},
        {"MGET c:early c:late", "[\"1\", \"2\"]"},
        {"PEXPIRETIME c:late", ":4102444800789"},
        {"PEXPIRETIME session", ":4102444800123"},
        {"PEXPIRETIME hash", ":4102444800456"},
        {"PEXPIRETIME list", ":-1"},
        {"PFCOUNT visitors", ":3"},
        {"GEOSEARCH places FROMLONLAT 13.4 52.5 BYRADIUS 1 m", "[\"berlin\"]"},
        {"ZRANGE scores 0 -1 WITHSCORES", "[\"low\", \"-inf\", \"middle\", \"1.5\"]"},
        {"LRANGE list 5998 -1", "[\"5999\", \"6000\"]"},
        {"SCARD set", ":6000"},
        {"HLEN hash", ":6000"},
        {"HSTRLEN hash 6000", ":50"},
        {"ZRANGE zset 5998 5998 WITHSCORES", "[\"5999\", \"1499.75\"]"},
        {"XLEN stream", ":5998"},
        {"XINFO STREAM stream", "*\"last-generated-id\", \"6000-0\"*"},
        {"XPENDING stream g", "[:2, \"101-0\", \"102-0\", [[\"ann\", \"2\"]]]"},
        {"XINFO CONSUMERS stream g", "*\"ann\"*\"bob\"*"},
        {"XREADGROUP GROUP g bob COUNT 1 STREAMS stream >", "*\"103-0\", [\"f\", \"103\"]*"},
        {"XINFO GROUPS empty", "[[\"name\", \"idle\", *"},
        {"FCALL five 0", ":5"},
        {"SELECT 3", "+OK"},
        {"DBSIZE", ":1"},
        {"GET number", "\"3\""}};
    PLAY(client, table);
}

/* True if the last export has read each database as a snapshot. */
static bool was_snapshot(struct scene *s) {
    return !show_matches("*key by key*", show_text(&s->said));
}

/* First as a snapshot, then with spread keys. There a user without DUMP gets a collection in the
 * way of one that is too large for DUMP. */
START_TEST(every_server_loads_every_type) {
    const char *const programs[] = {"redis-server", getenv("REDIS_SERVER"),
                                    getenv("VALKEY_SERVER")};
    static const char *const ways[] = {"--rdb", "--rdb", "--rdb --user ann --pass pw"};
    struct scene s;
    start(&s, 3);
    fill(&s);
    expect(&s.client, "+OK",
           "ACL SETUSER ann on >pw ~* +@all -dump \"(+dump ~k* ~c:* ~bin* ~number ~session "
           "~visitors ~)\"");
    for (size_t way = 0; way < sizeof ways / sizeof *ways; way++) {
        if (way == 1) {
            ck_assert(!show_matches("*cmdstat_dump*", ask(&s.client, "INFO commandstats")));
            spread(&s);
        }
        export(&s, ways[way], DONE);
        ck_assert_int_eq(was_snapshot(&s), way == 0);
        expect_said(&s, "*Exported 3016 keys and 1 library*");
        for (size_t i = 0; i < sizeof programs / sizeof *programs; i++) {
            if (programs[i] != NULL) {
                load(&s, programs[i]);
                expect_filled(&s.target);
                unload(&s);
            }
        }
    }
    finish(&s);
}
END_TEST

START_TEST(an_empty_cluster_gives_a_file_without_keys) {
    struct scene s;
    start(&s, 1);
    export(&s, "--rdb", DONE);
    load(&s, "redis-server");
    expect(&s.target, ":0", "DBSIZE");
    unload(&s);
    finish(&s);
}
END_TEST

/* ---- what only some have --------------------------------------------------------------------- */

static void fill_with_newer(struct scene *s) {
    static const struct exchange table[] = {{"HSET h a 1 b 2", ":2"},
                                            {"HPEXPIREAT h 4102444800789 FIELDS 1 a", "[:1]"},
                                            {"PEXPIREAT h 4102444900000", ":1"},
                                            {"XADD s 4102444800000-0 f v", "\"4102444800000-0\""},
                                            {"XIDMPRECORD s p a 4102444800000-0", "+OK"},
                                            {"XGROUP CREATE s g $", "+OK"},
                                            {"XNACK s g FAIL IDS 1 4102444800000-0 FORCE", ":1"}};
    PLAY(&s->client, table);
}

static void expect_newer(struct client *client, bool has_field_times, bool has_stream_extras) {
    expect(client, "[\"1\", \"2\"]", "HMGET h a b");
    expect(client, ":4102444900000", "PEXPIRETIME h");
    expect(client, "[:1, \"4102444800000-0\", *", "XPENDING s g");
    if (has_field_times) {
        expect(client, "[:4102444800789, :-1]", "HPEXPIRETIME h FIELDS 2 a b");
    }
    if (has_stream_extras) {
        expect(client, "\"4102444800000-0\"", "XADD s IDMP p a * f v");
        expect(client, "*\"nacked-count\", :1, *", "XINFO STREAM s FULL");
    }
}

START_TEST(what_the_oldest_format_lacks_is_listed) {
    struct scene s;
    start(&s, 1);
    fill_with_newer(&s);
    expect(&s.client, ":1", "BF.ADD filter item");
    expect(&s.client, "nil", EACH(1, "'XADD', KEYS[1], 1, 'f', ('x'):rep(16378)") "awkward");
    export(&s, "--rdb", PARTLY);
    expect_said(&s, "*key \"h\": the file has it without the TTLs of its fields*--for*");
    expect_said(&s, "*key \"s\": the file has it without what IDMP and XNACK*");
    expect_said(&s, "*key \"filter\": it is a Bloom filter*");
    expect_said(&s, "*key \"awkward\": *export without --rdb*");
    expect_said(&s, "*Exported 2 keys*listed: 4.*");
    load(&s, "redis-server");
    expect_newer(&s.target, false, false);
    unload(&s);
    finish(&s);
}
END_TEST

static const struct {
    const char *options, *header;
    const char *variable; /* that may name such a server */
    bool has_field_times, has_stream_extras;
} targets[] = {{"--rdb --for redis-7.2.11", "REDIS0010", "REDIS_SERVER", false, false},
               {"--rdb --for valkey-8.1", "REDIS0010", "VALKEY_SERVER", false, false},
               {"--rdb --for Redis-8", "REDIS0012", "REDIS_SERVER", true, false},
               {"--rdb --for redis-8.6", "REDIS0013", "REDIS_SERVER", true, false},
               {"--rdb --for redis-8.10", "REDIS0014", "REDIS_SERVER", true, true},
               {"--rdb --for valkey-9", "VALKEY080", "VALKEY_SERVER", true, false}};

/* The import reads all of these formats too. */
START_TEST(a_file_for_one_server_has_all_that_it_reads) {
    struct scene s;
    start(&s, 1);
    fill_with_newer(&s);
    export(&s, targets[_i].options, targets[_i].has_stream_extras ? DONE : PARTLY);
    ck_assert(show_matches("*TTLs*", show_text(&s.said)) != targets[_i].has_field_times);
    ck_assert_int_eq(proc_run(&s.said, "head -c 9 %s/dump.rdb", s.dir), 0);
    expect_said(&s, targets[_i].header);
    const char *program = getenv(targets[_i].variable);
    if (program != NULL) {
        load(&s, program);
        expect_newer(&s.target, targets[_i].has_field_times, targets[_i].has_stream_extras);
        unload(&s);
    }
    expect(&s.client, ":2", "DEL h s");
    ck_assert_int_eq(proc_run(NULL, "%s import %s/dump.rdb --to 127.0.0.1:%d",
                              proc_built("src/redynamo-tools"), s.dir, s.ports[0]),
                     DONE);
    expect_newer(&s.client, targets[_i].has_field_times, targets[_i].has_stream_extras);
    finish(&s);
}
END_TEST

START_TEST(documents_are_in_the_file_and_announced) {
    struct scene s;
    start(&s, 1);
    expect(&s.client, "+OK", "JSON.SET doc $ '{\"a\":[1,2]}'");
    export(&s, "--rdb", DONE);
    expect_said(&s, "*JSON documents in the file: 1. A server without a JSON module refuses*");
    ck_assert_int_eq(proc_run(NULL, "redis-check-rdb %s/dump.rdb", s.dir), 0);
    expect(&s.client, ":1", "DEL doc");
    ck_assert_int_eq(proc_run(NULL, "%s import %s/dump.rdb --to 127.0.0.1:%d",
                              proc_built("src/redynamo-tools"), s.dir, s.ports[0]),
                     DONE);
    expect(&s.client, "\"[[1,2]]\"", "JSON.GET doc $.a");
    finish(&s);
}
END_TEST

START_TEST(a_stream_is_left_out_only_for_releases_that_misread_it) {
    static const struct {
        const char *server;
        int status;
    } cases[] = {{"redis-8", PARTLY},     {"redis-8.6", DONE},      {"redis-8.8", PARTLY},
                 {"redis-8.8.4", PARTLY}, {"redis-8.8.5", DONE},    {"redis-8.10.3", PARTLY},
                 {"redis-8.10.4", DONE},  {"redis-8.12", DONE},     {"valkey-9", PARTLY},
                 {"valkey-9.0", DONE},    {"valkey-9.1.2", PARTLY}, {"valkey-9.1.3", DONE},
                 {"redis-7", DONE}};
    struct scene s;
    char options[64];
    start(&s, 1);
    expect(&s.client, "nil", EACH(2, "'XADD', KEYS[1], i, 'f', ('x'):rep(16378)") "awkward");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(options, sizeof options, "--rdb --for %s", cases[i].server);
        export(&s, options, cases[i].status);
    }
    load(&s, "redis-server");
    expect(&s.target, "[[\"2-0\", [\"f\", \"xxx*", "XRANGE awkward 2 +");
    unload(&s);
    finish(&s);
}
END_TEST

/* ---- what a server would refuse -------------------------------------------------------------- */

#define LIBRARY(name, code) "FUNCTION LOAD \"#!lua name=" name "\\n" code "\""

START_TEST(a_library_that_only_valkey_loads_is_listed) {
    struct scene s;
    start(&s, 1);
    expect(&s.client, "\"a\"",
           LIBRARY("a", "local api = server or redis api.register_function('one', function() "
                        "return 1 end)"));
    expect(&s.client, "\"b\"",
           LIBRARY("b", "local server = redis server.register_function('server', function() "
                        "return 2 end)"));
    export(&s, "--rdb", PARTLY);
    expect_said(&s, "*library \"#!lua name=a\": only Valkey loads it*and 1 library*");
    load(&s, "redis-server");
    expect(&s.target, ":2", "FCALL server 0");
    unload(&s);
    export(&s, "--rdb --for valkey-8", DONE);
    expect_said(&s, "*and 2 libraries*");
    if (getenv("VALKEY_SERVER") != NULL) {
        load(&s, getenv("VALKEY_SERVER"));
        expect(&s.target, ":1", "FCALL one 0");
        unload(&s);
    }
    finish(&s);
}
END_TEST

START_TEST(no_group_has_read_more_than_was_added) {
    static const struct exchange table[] = {{EACH(5, "'XADD', KEYS[1], i, 'f', i") "s", "nil"},
                                            {"XGROUP CREATE s g 0", "+OK"},
                                            {"XREADGROUP GROUP g c NOACK STREAMS s >", "*5-0*"},
                                            {"XTRIM s MAXLEN 0", ":5"},
                                            {"XSETID s 9 ENTRIESADDED 2", "+OK"}};
    struct scene s;
    start(&s, 1);
    PLAY(&s.client, table);
    export(&s, "--rdb", DONE);
    load(&s, "redis-server");
    expect(&s.target, "*\"entries-read\", :2, *", "XINFO GROUPS s");
    unload(&s);
    finish(&s);
}
END_TEST

static void import_file(struct scene *s) {
    ck_assert_int_eq(proc_run(NULL, "%s import %s/dump.rdb --to 127.0.0.1:%d --replace",
                              proc_built("src/redynamo-tools"), s->dir, s->ports[0]),
                     DONE);
}

/* Valkey's file, without a checksum, has the hash h, whose field a expires at 2^52. */
START_TEST(a_field_expires_no_later_than_redis_allows) {
    struct scene s;
    start(&s, 1);
    ck_assert_int_eq(proc_run(NULL,
                              "(printf 'VALKEY080\\26\\1h\\1\\1a\\1v\\0\\0\\0\\0\\0\\0\\20\\0"
                              "\\377\\0\\0\\0\\0\\0\\0\\0\\0' >%s/dump.rdb)",
                              s.dir),
                     0);
    import_file(&s);
    export(&s, "--rdb --for valkey-9", DONE);
    import_file(&s);
    expect(&s.client, "[:4503599627370496]", "HPEXPIRETIME h FIELDS 1 a");
    export(&s, "", DONE);
    ck_assert_int_eq(proc_run(NULL, "grep -aq 70368744177663 %s/dump.rdb", s.dir), 0);
    export(&s, "--rdb --for redis-7.4", DONE);
    import_file(&s);
    expect(&s.client, "[:70368744177663]", "HPEXPIRETIME h FIELDS 1 a");
    if (getenv("REDIS_SERVER") != NULL) {
        load(&s, getenv("REDIS_SERVER"));
        expect(&s.target, "[:70368744177663]", "HPEXPIRETIME h FIELDS 1 a");
        unload(&s);
    }
    finish(&s);
}
END_TEST

/* ---- a pipe ---------------------------------------------------------------------------------- */

/* The server has 16 databases. */
START_TEST(a_pipe_writes_no_key_to_another_database) {
    static const struct exchange writes[] = {{"SET page zero", "+OK"},    {"SELECT 15", "+OK"},
                                             {"SET page fifteen", "+OK"}, {"SELECT 16", "+OK"},
                                             {"SET page 16", "+OK"},      {"SADD more a", ":1"},
                                             {"SELECT 15", "+OK"}};
    static const struct exchange reads[] = {{"GET page", "\"zero\""},
                                            {"DBSIZE", ":1"},
                                            {"SELECT 15", "+OK"},
                                            {"GET page", "\"fifteen\""},
                                            {"DBSIZE", ":3"}};
    const char *newest = getenv("REDIS_SERVER");
    struct scene s = {0};
    s.cluster = cluster_start_standalone(1, "request-timeout 20000\ndatabases 17\n", s.ports);
    client_open(&s.client, s.ports[0]);
    proc_temp_dir(s.dir);
    PLAY(&s.client, writes);
    fill_with_newer(&s);
    load(&s, newest != NULL ? newest : "redis-server");
    export(&s, "", DONE);
    ck_assert_int_eq(proc_run(NULL, "redis-cli -p %d --pipe <%s/dump.rdb", s.target_port, s.dir),
                     1);
    PLAY(&s.target, reads);
    expect_newer(&s.target, newest != NULL, newest != NULL);
    unload(&s);
    finish(&s);
}
END_TEST

/* ---- snapshots ------------------------------------------------------------------------------- */

static void expect_loaded(struct scene *s, const char *reply, const char *command) {
    load(s, "redis-server");
    expect(&s->target, reply, "%s", command);
    unload(s);
}

/* Nothing reads the pipe while all keys are changed. _i 1: they are flushed too. */
START_TEST(writes_during_an_export_are_not_in_it) {
    static const char *const writes[] = {
        "EVAL \"for i = 1, 3000 do redis.call('SET', 'k' .. i, 'new') "
        "redis.call('DEL', 'l' .. i % 30) end\" 0",
        "FLUSHALL"};
    struct scene s;
    start(&s, 3);
    expect(&s.client, "nil", EACH(3000, "'SET', 'k' .. i, ('x'):rep(2000)") "k1");
    expect(&s.client, "nil", EACH(3000, "'RPUSH', 'l' .. i %% 30, ('x'):rep(200)") "k1");
    ck_assert_int_eq(proc_run(&s.said,
                              "(%s export --from 127.0.0.1:%d --rdb | (dd bs=9 count=1 status=none "
                              "&& redis-cli -p %d %s >&2 && cat) >%s/dump.rdb)",
                              proc_built("src/redynamo-tools"), s.ports[0], s.ports[0], writes[_i],
                              s.dir),
                     0);
    expect(&s.client, ":0", "EXISTS l1");
    expect_loaded(&s, ":6003000",
                  "EVAL \"local n = 0 for i = 1, 3000 do n = n + redis.call('STRLEN', 'k' .. i) "
                  "end for i = 0, 29 do n = n + redis.call('LLEN', 'l' .. i) end return n\" 0");
    finish(&s);
}
END_TEST

/* _i 1: in a strict database. */
START_TEST(an_export_has_the_writes_that_its_node_has_missed) {
    struct scene s = {0};
    s.cluster = cluster_start_standalone(
        3, "request-timeout 20000\nhinted-handoff no\nanti-entropy no\n", s.ports);
    client_open(&s.client, s.ports[1]);
    proc_temp_dir(s.dir);
    if (_i == 1) {
        expect_soon(&s.client, "+OK*", "DYNCLUSTER STRICT 0");
    }
    expect_soon(&s.client, "nil", EACH(100, "'SET', 'k' .. i, 'old'") "k1");
    node_stop(&s.cluster->nodes[0]);
    expect_soon(&s.client, "nil", EACH(300, "'SET', 'k' .. i, 'new'") "k1");
    expect(&s.client, ":1", "DEL k7");
    node_start(&s.cluster->nodes[0]);
    cluster_wait(s.cluster);
    export(&s, "--rdb", DONE);
    expect_said(&s, "*Exported 299 keys*");
    ck_assert(was_snapshot(&s));
    expect_loaded(&s, "[\"new\", nil, \"new\"]", "MGET k1 k7 k300");
    finish(&s);
}
END_TEST

/* Each node has some of the databases, so one of the two lacks database 0. */
START_TEST(a_database_is_read_at_a_node_that_has_it) {
    struct scene s = {0};
    s.cluster =
        cluster_start_standalone(2, "request-timeout 20000\nreplication-factor 1\n", s.ports);
    client_open(&s.client, s.ports[0]);
    proc_temp_dir(s.dir);
    expect_soon(&s.client, "+OK", "SET k v");
    for (size_t i = 0; i < 2; i++) {
        s.ports[0] = s.ports[i];
        export(&s, "--rdb", DONE);
        ck_assert(was_snapshot(&s));
        expect_loaded(&s, "\"v\"", "GET k");
    }
    ck_assert_int_eq(client_info(&s.client, "rdb_saves"), 0);
    finish(&s);
}
END_TEST

/* At this rate the sweep does not come to their rows. */
START_TEST(flushed_keys_are_not_exported) {
    struct scene s = {0};
    s.cluster = cluster_start_standalone(1, "request-timeout 20000\nhandoff-rate 1kb\n", s.ports);
    client_open(&s.client, s.ports[0]);
    proc_temp_dir(s.dir);
    expect_soon(&s.client, "nil", EACH(3000, "'SET', 'k' .. i, i") "k1");
    expect(&s.client, "nil", EACH(3000, "'SADD', 's' .. i, i") "k1");
    expect(&s.client, "+OK", "FLUSHDB");
    expect(&s.client, "+OK", "SET k2 later");
    export(&s, "--rdb", DONE);
    expect_said(&s, "Exported 1 key and*");
    finish(&s);
}
END_TEST

START_TEST(without_a_snapshot_keys_are_read_one_by_one) {
    struct scene s = {0};
    s.cluster = cluster_start_standalone(1, "storage-engine sqlite\n", s.ports);
    client_open(&s.client, s.ports[0]);
    proc_temp_dir(s.dir);
    expect_soon(&s.client, "+OK", "SET k v");
    export(&s, "--rdb", DONE);
    expect_said(&s, "Database 0 is read key by key*sqlite*Exported 1 key and*");
    expect(&s.client, "-ERR no export was started*", "DYNCLUSTER BACKUP KEYS ''");
    expect(&s.client, "-ERR DB index is out of range", "DYNCLUSTER BACKUP EXPORT 16383");
    finish(&s);
}
END_TEST

/* ---- failures -------------------------------------------------------------------------------- */

static void expect_no_whole_file(struct scene *s) {
    expect_said(s, "*The file is incomplete*");
    ck_assert_int_eq(proc_run(NULL, "test -s %s/dump.rdb", s->dir), 0);
    ck_assert_int_eq(proc_run(NULL, "redis-check-rdb %s/dump.rdb", s->dir), 1);
}

START_TEST(a_failed_export_leaves_no_whole_file) {
    struct scene s;
    start(&s, 1);
    expect(&s.client, "nil", EACH(300, "'SET', 'k' .. i, ('x'):rep(1000)") "k1");
    expect(&s.client, "+OK", "SET hidden v");
    expect(&s.client, "+OK", "ACL SETUSER ann on >pw ~k* +@all -dyncluster|backup");
    export(&s, "--rdb --user ann --pass pw", FAILED);
    expect_said(&s, "*key \"hidden\": NOPERM*could not be read*");
    expect_no_whole_file(&s);
    /* Nothing reads the pipe until the node is dead, so the export is not over by then. */
    expect(&s.client, "+OK", "SELECT 1");
    expect(&s.client, "+OK", "SET last v");
    (void)proc_run(&s.said,
                   "(%s export --from 127.0.0.1:%d --rdb | (head -c 9 && kill -9 %d && cat) "
                   ">%s/dump.rdb)",
                   proc_built("src/redynamo-tools"), s.ports[0], (int)s.cluster->nodes[0].pid,
                   s.dir);
    node_kill(&s.cluster->nodes[0]);
    expect_no_whole_file(&s);
    finish(&s);
}
END_TEST

START_TEST(an_unknown_server_is_refused) {
    static const char *const mistakes[] = {"--for redis-8",         "--rdb --for redis",
                                           "--rdb --for redis-6.2", "--rdb --for 8",
                                           "--rdb --for redis-8x",  "--rdb --for keydb-7"};
    struct scene s = {.ports = {proc_port()}};
    proc_temp_dir(s.dir);
    for (size_t i = 0; i < sizeof mistakes / sizeof *mistakes; i++) {
        export(&s, mistakes[i], USAGE);
        expect_said(&s, "*such as redis-8.2 or valkey-9*");
    }
    buf_free(&s.said);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("export_rdb");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, every_server_loads_every_type);
    tcase_add_test(own, an_empty_cluster_gives_a_file_without_keys);
    tcase_add_test(own, what_the_oldest_format_lacks_is_listed);
    tcase_add_loop_test(own, a_file_for_one_server_has_all_that_it_reads, 0,
                        sizeof targets / sizeof *targets);
    tcase_add_test(own, documents_are_in_the_file_and_announced);
    tcase_add_test(own, a_stream_is_left_out_only_for_releases_that_misread_it);
    tcase_add_test(own, a_library_that_only_valkey_loads_is_listed);
    tcase_add_test(own, no_group_has_read_more_than_was_added);
    tcase_add_test(own, a_field_expires_no_later_than_redis_allows);
    tcase_add_test(own, a_pipe_writes_no_key_to_another_database);
    tcase_add_loop_test(own, writes_during_an_export_are_not_in_it, 0, 2);
    tcase_add_loop_test(own, an_export_has_the_writes_that_its_node_has_missed, 0, 2);
    tcase_add_test(own, a_database_is_read_at_a_node_that_has_it);
    tcase_add_test(own, flushed_keys_are_not_exported);
    tcase_add_test(own, without_a_snapshot_keys_are_read_one_by_one);
    tcase_add_test(own, a_failed_export_leaves_no_whole_file);
    tcase_add_test(own, an_unknown_server_is_refused);
    return run_tests(suite);
}
