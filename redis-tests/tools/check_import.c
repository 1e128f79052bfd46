/* redynamo-tools import and export, with RDB files that real servers have written
 * (fixtures/rdb/make), and with a running Redis. */
#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"
#include "tests/lib/certificates.h"

enum { DONE, FAILED, USAGE, PARTLY }; /* exit statuses */
enum { FUNCTIONS = 1, TIMED = 2, DATABASES = 4, NEWEST = 8 };

static const struct {
    const char *name;
    unsigned has;
} files[] = {{"redis-8.8.0", FUNCTIONS | TIMED | DATABASES | NEWEST},
             {"redis-6.2.6", DATABASES},
             {"redis-7.0.15", FUNCTIONS | DATABASES},
             {"redis-7.2.11", FUNCTIONS | DATABASES},
             {"redis-7.4.7", FUNCTIONS | TIMED | DATABASES},
             {"redis-7.4.7-cluster", FUNCTIONS | TIMED},
             {"valkey-9.1.0", FUNCTIONS | TIMED | DATABASES}};
enum {
    REDIS_8_8,
    REDIS_6_2,
    REDIS_7_0,
    REDIS_7_2,
    REDIS_7_4,
    FILES = sizeof files / sizeof *files
};

static struct cluster *cluster;
static struct client client;
static struct buf said;
static int port;
static char dir[PROC_PATH];

static void start(size_t nodes, const char *directives) {
    cluster = cluster_start(nodes, directives);
    port = cluster->nodes[0].port;
    client_open(&client, cluster->nodes[nodes - 1].port);
    proc_temp_dir(dir);
}

static void finish(void) {
    client_close(&client);
    cluster_free(&cluster);
    buf_free(&said);
}

static const char *path_of(int file) {
    char name[100];
    snprintf(name, sizeof name, "redis-tests/fixtures/rdb/%s.rdb", files[file].name);
    return proc_source(name);
}

/* Runs the tool, and demands its exit status. */
#define run_tool(status, format, ...)                                                              \
    do {                                                                                           \
        char tool[PROC_PATH];                                                                      \
        snprintf(tool, sizeof tool, "%s", proc_built("src/redynamo-tools"));                       \
        int got = proc_run(&said, "%s " format, tool, __VA_ARGS__);                                \
        ck_assert_msg(got == (status), "status %d: %s", got, show_text(&said));                    \
    } while (0)

#define expect_said(text) ck_assert_msg(strstr(show_text(&said), text), "%s", show_text(&said))

static void import_file(int file, const char *options, int status) {
    run_tool(status, "import %s --to 127.0.0.1:%d %s", path_of(file), port, options);
}

/* What fixtures/rdb/commands.txt leaves in a server that knows the commands of `has`. */
static void expect_data(struct client *c, unsigned has) {
    static const struct exchange everywhere[] = {
        {"GET greeting", "\"hello\""},
        {"PTTL greeting", ":-1"},
        {"GET empty", "\"\""},
        {"GET number", "\"-123456\""},
        {"GET \"bin\\x00\\xff\"", "\"\\x00\\x01\\r\\n\""},
        {"GETRANGE compressed 4999 -1", "\"\\x00end\""},
        {"PEXPIRETIME session", ":4102444800123"},
        {"PFCOUNT visitors", ":3"},
        {"LRANGE list 0 -1", "[\"a\", \"1\", \"-70000\", \"\", \"9007199254740993\"]"},
        {"LRANGE long-list 4 -1", "[\"5\", \"6\", \"7\", \"8\", \"9\", \"ten\"]"},
        {"SMISMEMBER integers 1 2 3 70000", "[:1, :0, :1, :1]"},
        {"SMISMEMBER set a b c", "[:1, :1, :0]"},
        {"SCARD large-set", ":6"},
        {"HMGET hash a b", "[\"1\", \"two\"]"},
        {"HMGET large-hash a e", "[\"1\", \"5\"]"},
        {"PEXPIRETIME large-hash", ":4102444800456"},
        {"ZRANGE zset 0 -1 WITHSCORES", "[\"b\", \"-inf\", \"a\", \"1.5\"]"},
        {"ZRANGE large-zset 3 -1 WITHSCORES", "[\"d\", \"4\", \"e\", \"5.25\"]"},
        {"XRANGE stream - 2",
         "[[\"1-1\", [\"a\", \"1\"]], [\"2-0\", [\"b\", \"3\", \"c\", \"4\"]]]"},
        {"XPENDING stream workers", "[:2, \"1-1\", \"2-0\", *\"ann\"*"},
        {"XINFO GROUPS empty-stream", "[[\"name\", \"idle\", *"},
        {"HMGET large-timed a b e", "[\"1\", \"2\", \"5\"]"}};
    static const struct exchange timed[] = {
        {"HPEXPIRETIME timed FIELDS 3 a b c", "[:4102444800000, :4102444800789, :-1]"},
        {"HPEXPIRETIME large-timed FIELDS 3 a b c", "[:4102444800000, :4102444800789, :-1]"}};
    static const struct exchange databases[] = {
        {"SELECT 3", "+OK"}, {"GET greeting", "\"third\""}, {"EXISTS soon", ":0"}};
    static const struct exchange expired[] = {{"HGETALL fading", "[\"b\", \"2\"]"},
                                              {"EXISTS faded", ":0"}};
    PLAY(c, everywhere);
    if (has & FUNCTIONS) {
        expect(c, ":5", "FCALL add 0 2 3");
    }
    if (has & TIMED) {
        PLAY(c, timed);
    }
    if (has & DATABASES) {
        PLAY(c, databases);
        client_play(c, expired, has & TIMED ? 2 : 0);
        expect(c, "+OK", "SELECT 0");
    }
}

/* ---- files ----------------------------------------------------------------------------------- */

START_TEST(files_of_real_servers) {
    start(_i == REDIS_8_8 ? 3 : 1, "");
    import_file(_i, "", files[_i].has & NEWEST ? PARTLY : DONE);
    expect_data(&client, files[_i].has);
    if (files[_i].has & NEWEST) {
        expect_said("db 0 key \"array\": it is an array");
        expect_said("db 0 key \"vectors\": its type vectorset belongs to a module");
        expect_said("Imported 24 keys and 1 library of functions. Already expired: 1. Left out "
                    "and listed: 2.");
        expect(&client, "[\"length\", :1, *\"iids-added\", :1, *", "XINFO STREAM once");
        expect(&client, "[[\"2-0\", \"\", :-1, :1]]", "XPENDING stream workers 2 2 1");
        expect(&client, "[\"2-0\"]", "XCLAIM stream workers bob 999999999999 1-1 2-0 JUSTID");
    }
    finish();
}
END_TEST

START_TEST(what_is_there_stays_unless_replaced) {
    start(1, "");
    expect(&client, "+OK", "SET \"bin\\x00\\xff\" mine");
    import_file(REDIS_7_0, "", PARTLY);
    expect_said("db 0 key \"bin\\x00\\xff\": the key exists already; --replace");
    expect(&client, "\"mine\"", "GET \"bin\\x00\\xff\"");
    import_file(REDIS_7_0, "", PARTLY);
    expect_said("library \"#!lua name=sums\": ERR Library 'sums' already exists");
    import_file(REDIS_7_0, "--replace", DONE);
    expect_data(&client, files[REDIS_7_0].has);
    finish();
}
END_TEST

/* A file with one key of `bytes` zeros, and "small" behind it. It has no checksum. */
static void write_large(const char *path, size_t bytes) {
    static const char end[] = "\0\5small\1v\xff\0\0\0\0\0\0\0";
    FILE *file = fopen(path, "wb");
    ck_assert_ptr_nonnull(file);
    fprintf(file, "REDIS0009%c\5large\x80%c%c%c%c", 0, 0, (int)(bytes >> 16), 0, 0);
    ck_assert_int_eq(fseek(file, (long)bytes, SEEK_CUR), 0);
    fwrite(end, 1, sizeof end, file);
    fclose(file);
}

START_TEST(what_does_not_fit_is_listed) {
    char path[PROC_PATH + 16];
    start(1, "databases 2\nproto-max-bulk-len 1mb\n");
    import_file(REDIS_6_2, "", PARTLY);
    expect_said("db 3 key \"greeting\": its database cannot be selected: ERR DB index is out of");
    expect_data(&client, 0);
    snprintf(path, sizeof path, "%s/large.rdb", dir);
    write_large(path, 2 << 20);
    run_tool(PARTLY, "import %s --to 127.0.0.1:%d", path, port);
    expect_said("db 0 key \"large\": it has 2097152 bytes, and the server's proto-max-bulk-len is");
    expect(&client, "\"v\"", "GET small");
    finish();
}
END_TEST

static void import_composed(int status, const char *name) {
    char path[100];
    (void)snprintf(path, sizeof path, "redis-tests/fixtures/rdb/composed-%s.rdb", name);
    expect(&client, "+OK", "FLUSHALL");
    run_tool(status, "import %s --to 127.0.0.1:%d", proc_source(path), port);
    expect(&client, "\"1\"", "GET first");
}

START_TEST(the_newest_formats_are_read) {
    start(1, "");
    import_composed(DONE, "redis-8.10");
    expect(&client, "[\"41\", \"Ada\"]", "HMGET packed age name");
    expect(&client, "[\"42\", \"Bob\"]", "HMGET array age name");
    expect(&client, "[\"only\", \"one\"]", "HGETALL other");
    expect(&client, "[\"43\", \"Cy\"]", "HMGET own-packed age name");
    expect(&client, "[\"44\", \"Di\"]", "HMGET own-array age name");
    import_composed(PARTLY, "valkey-9.2");
    expect_said("key \"paths\": it is a path hash");
    expect(&client, ":3", "DBSIZE");
    import_composed(PARTLY, "valkey-later");
    expect_said("Warning: the source has RDB version 82");
    expect_said("the key \"novel\" of type 24 in db 0");
    expect(&client, ":1", "DBSIZE");
    finish();
}
END_TEST

START_TEST(a_bad_file_imports_nothing) {
    static const struct {
        const char *filter, *error;
    } cases[] = {{"head -c 700", "it is truncated"},
                 {"head -c -1", "truncated"},
                 {"sed s/hello/jello/", "its checksum is wrong"},
                 {"sed s/REDIS0010/REDIS0004/", "has RDB version 4"},
                 {"gzip", "is not an RDB file"},
                 {"sed '$s/$/*1\\r\\n$5\\r\\nMULTI\\r\\n/'", "append-only"},
                 {"head -c 0", "is empty"}};
    start(1, "");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        ck_assert_int_eq(
            proc_run(NULL, "LC_ALL=C %s <%s >%s/bad", cases[i].filter, path_of(REDIS_7_0), dir), 0);
        run_tool(FAILED, "import %s/bad --to 127.0.0.1:%d", dir, port);
        expect_said(cases[i].error);
    }
    run_tool(FAILED, "import %s/none --to 127.0.0.1:%d", dir, port);
    expect_said("No such file");
    run_tool(USAGE, "import %s/bad --from 127.0.0.1:%d --to 127.0.0.1:%d", dir, port, port);
    expect(&client, ":0", "DBSIZE");
    finish();
}
END_TEST

/* ---- servers --------------------------------------------------------------------------------- */

/* Starts a Redis that lacks the command `without`, and connects `redis` to it. */
static pid_t start_redis(int redis_port, const char *without, struct client *redis) {
    char number[16];
    char log[PROC_PATH + 16];
    snprintf(number, sizeof number, "%d", redis_port);
    snprintf(log, sizeof log, "%s/redis.log", dir);
    char *const argv[] = {"redis-server",     "--port",        number, "--bind", "127.0.0.1",
                          "--rename-command", (char *)without, "",     NULL};
    pid_t pid = proc_start(argv, dir, log);
    WAIT_FOR(client_try_open(redis, redis_port));
    return pid;
}

static void stop_redis(pid_t pid, struct client *redis) {
    client_close(redis);
    kill(pid, SIGKILL);
    proc_wait(pid);
}

/* To Redis, and from there into the emptied cluster again; more keys than one SCAN brings. */
START_TEST(there_and_back_again) {
    struct client redis;
    int redis_port = proc_port();
    start(3, "");
    pid_t pid = start_redis(redis_port, "SYNC", &redis);
    import_file(REDIS_7_0, "", DONE);
    ck_assert_int_eq(
        proc_run(NULL, "seq 700 | sed 's/.*/SET k& v/' | redis-cli -p %d --pipe", port), 0);
    run_tool(0, "export --from 127.0.0.1:%d | redis-cli -p %d --pipe", port, redis_port);
    expect_said("Exported 723 keys and 1 library");
    expect_data(&redis, files[REDIS_7_0].has);
    expect(&client, "+OK", "FLUSHALL");
    expect(&client, "+OK", "FUNCTION FLUSH");
    expect(&redis, "+OK", "ACL SETUSER reader on >secret ~* +@read +@connection +function|list");
    run_tool(DONE,
             "import --from 127.0.0.1:%d --from-user reader --from-pass secret "
             "--to 127.0.0.1:%d",
             redis_port, port);
    expect_said("Imported 723 keys and 1 library");
    expect_data(&client, files[REDIS_7_0].has);
    stop_redis(pid, &redis);
    finish();
}
END_TEST

/* Imports what matches `pattern` in the folder of Redis's append-only files. */
static void import_append_only(const char *pattern, int status) {
    run_tool(status, "import %s/appendonlydir/%s --to 127.0.0.1:%d --replace", dir, pattern, port);
    if (status == FAILED) {
        expect_said("append-only");
        expect_said("Name the folder");
    }
}

START_TEST(an_append_only_base_does_not_pass_for_all_data) {
    static const char *const parts[] = {"*.base.rdb", "*.incr.aof"};
    struct client redis;
    int redis_port = proc_port();
    start(1, "");
    pid_t pid = start_redis(redis_port, "SYNC", &redis);
    expect(&redis, "+OK", "SET balance old");
    expect(&redis, "+OK", "CONFIG SET appendfsync always appendonly yes");
    WAIT_FOR(proc_run(NULL, "grep -qs base %s/appendonlydir/*.manifest", dir) == 0);
    import_append_only("*.base.rdb", DONE); /* nothing has been written since */
    expect(&client, "\"old\"", "GETDEL balance");
    expect(&redis, "+OK", "SET balance new");
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        import_append_only(parts[i], FAILED);
    }
    ck_assert_int_eq(proc_run(NULL, "cd %s/appendonlydir && cp *.base.rdb copy", dir), 0);
    import_append_only("copy", FAILED);
    expect(&client, ":0", "DBSIZE");
    stop_redis(pid, &redis);
    finish();
}
END_TEST

/* Into a pipe, redis-cli cannot take back the mark that ends a diskless transfer. */
START_TEST(a_dump_that_redis_cli_has_piped_is_read) {
    struct client redis;
    int redis_port = proc_port();
    start(1, "");
    pid_t pid = start_redis(redis_port, "MONITOR", &redis);
    expect(&redis, "+OK", "CONFIG SET repl-diskless-sync yes repl-diskless-sync-delay 0");
    expect(&redis, "+OK", "SET k v");
    ck_assert_int_eq(
        proc_run(NULL, "redis-cli -p %d --rdb - 2>/dev/null | cat >%s/piped", redis_port, dir), 0);
    run_tool(DONE, "import %s/piped --to 127.0.0.1:%d", dir, port);
    expect(&client, "\"v\"", "GET k");
    stop_redis(pid, &redis);
    finish();
}
END_TEST

START_TEST(a_compressed_string_that_is_too_long_names_the_limit) {
    struct client redis;
    int redis_port = proc_port();
    start(1, "proto-max-bulk-len 1mb\n");
    pid_t pid = start_redis(redis_port, "SYNC", &redis);
    expect(&redis, ":2000001", "SETRANGE bitmap 2000000 x");
    expect(&redis, "\"1-1\"",
           "EVAL \"return redis.call('xadd', 'log', '1-1', 'f', redis.call('get', 'bitmap'))\" 0");
    run_tool(PARTLY, "import --from 127.0.0.1:%d --to 127.0.0.1:%d", redis_port, port);
    ck_assert_msg(show_matches("*proto-max-bulk-len*proto-max-bulk-len*", show_text(&said)), "%s",
                  show_text(&said));
    ck_assert_int_eq(
        proc_run(&said, "redis-cli -p %d -D '' dump bitmap | redis-cli -p %d -x restore bitmap 0",
                 redis_port, port),
        0);
    expect_said("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
    stop_redis(pid, &redis);
    finish();
}
END_TEST

static void expect_awkward_stream(struct client *c) {
    static const struct exchange table[] = {
        {"XRANGE s - 1-1", "[[\"1-1\", [\"a\", \"1\", \"b\", \"\"]]]"},
        {"EVAL \"return #redis.call('xrange', KEYS[1], 2, 2)[1][2][2]\" 1 s", ":16378"},
        {"XLEN s", ":3"},
        {"EVAL \"return {unpack(redis.call('xinfo', 'stream', KEYS[1]), 7, 12)}\" 1 s",
         "[\"last-generated-id\", \"4-1\", \"max-deleted-entry-id\", \"4-1\", \"entries-added\", "
         ":4]"},
        {"PEXPIRETIME s", ":4102444800123"},
        {"XPENDING s g", "[:2, \"1-1\", \"2-1\", [[\"ann\", \"2\"]]]"},
        {"XREADGROUP GROUP g bob STREAMS s >", "[[\"s\", [[\"3-1\", [\"c\", \"3\"]]]]]"}};
    PLAY(c, table);
}

/* Debian's Redis has neither IDMP nor XNACK, and gets the rest. */
START_TEST(what_only_the_newest_redis_has_of_a_stream_is_exported_as_commands) {
    static const struct exchange table[] = {{"XADD s 4102444800000-0 f v", "\"4102444800000-0\""},
                                            {"XCFGSET s IDMP-MAXSIZE 7", "+OK"},
                                            {"XIDMPRECORD s p a 4102444800000-0", "+OK"},
                                            {"XGROUP CREATE s g $", "+OK"},
                                            {"XNACK s g FAIL IDS 1 4102444800000-0 FORCE", ":1"}};
    struct client redis;
    int redis_port = proc_port();
    start(1, "");
    pid_t pid = start_redis(redis_port, "SYNC", &redis);
    PLAY(&client, table);
    run_tool(DONE, "export --from 127.0.0.1:%d >%s/out", port, dir);
    (void)proc_run(NULL, "redis-cli -p %d --pipe <%s/out", redis_port, dir);
    expect(&redis, "[\"4102444800000-0\"]", "XCLAIM s g ann 3600000 4102444800000-0 JUSTID");
    expect(&client, ":1", "DEL s");
    ck_assert_int_eq(proc_run(NULL, "redis-cli -p %d --pipe <%s/out", port, dir), 0);
    expect(&client, "\"4102444800000-0\"", "XADD s IDMP p a * f v");
    expect(&client, "*\"idmp-maxsize\", :7, *\"nacked-count\", :1, *", "XINFO STREAM s FULL");
    stop_redis(pid, &redis);
    finish();
}
END_TEST

/* No listpack with a string of 16,378 bytes is read by both Redis 7 and Redis 8.8. */
START_TEST(a_stream_without_a_portable_payload_is_exported_as_commands) {
    static const struct exchange table[] = {
        {"XADD s 1-1 a 1 b \"\"", "\"1-1\""},
        {"EVAL \"return redis.call('xadd', KEYS[1], '2-1', 'f', string.rep('x', 16378))\" 1 s",
         "\"2-1\""},
        {"XGROUP CREATE s g 0", "+OK"},
        {"EVAL \"return #redis.call('xreadgroup', 'GROUP', 'g', 'ann', 'STREAMS', KEYS[1], '>')\" "
         "1 s",
         ":1"},
        {"XADD s 3-1 c 3", "\"3-1\""},
        {"XADD s 4-1 d 4", "\"4-1\""},
        {"XDEL s 4-1", ":1"},
        {"PEXPIREAT s 4102444800123", ":1"}};
    struct client redis;
    int redis_port = proc_port();
    start(1, "");
    pid_t pid = start_redis(redis_port, "SYNC", &redis);
    PLAY(&client, table);
    run_tool(DONE, "export --from 127.0.0.1:%d >%s/out", port, dir);
    ck_assert_int_eq(proc_run(NULL, "grep -aq XADD %s/out", dir), 0);
    ck_assert_int_eq(proc_run(NULL, "redis-cli -p %d --pipe <%s/out", redis_port, dir), 0);
    expect_awkward_stream(&redis);
    ck_assert_int_eq(proc_run(NULL, "redis-cli -p %d --pipe <%s/out", port, dir), 0);
    expect_awkward_stream(&client);
    stop_redis(pid, &redis);
    finish();
}
END_TEST

/* Redis 5 and 6 tell only how long a key has left. The time that the import waits for the cluster
 * must not be added to that, and the latest expiry that there is must not overflow. */
START_TEST(a_source_without_pexpiretime_prolongs_no_key) {
    struct client redis;
    int redis_port = proc_port();
    start(1, "");
    pid_t pid = start_redis(redis_port, "PEXPIRETIME", &redis);
    ck_assert_int_eq(proc_run(NULL,
                              "seq 300 | sed 's/.*/SET k& v PXAT 4102444800000\\n"
                              "SET far& v PXAT 9223372036854775807/' | redis-cli -p %d --pipe",
                              redis_port),
                     0);
    expect(&client, "+OK", "CLIENT PAUSE 200 WRITE");
    run_tool(DONE, "import --from 127.0.0.1:%d --to 127.0.0.1:%d", redis_port, port);
    expect_said("Imported 600 keys");
    ck_assert_int_eq(proc_run(&said,
                              "seq 300 | sed 's/.*/PEXPIRETIME k&/' | redis-cli -p %d | awk "
                              "'$1 > 4102444700000 && $1 <= 4102444800000 { n++ } "
                              "END { print n, \"in time\" }'",
                              port),
                     0);
    expect_said("300 in time");
    stop_redis(pid, &redis);
    finish();
}
END_TEST

START_TEST(an_export_has_the_expiries_of_fields) {
    start(1, "");
    import_file(REDIS_7_4, "", DONE);
    run_tool(FAILED, "export --from 127.0.0.1:%d 2>%s/err >/dev/full", port, dir);
    ck_assert_int_eq(proc_run(NULL, "grep -q 'Exported no keys' %s/err", dir), 0);
    run_tool(DONE, "export --from 127.0.0.1:%d >%s/out", port, dir);
    expect(&client, "+OK", "FLUSHALL");
    ck_assert_int_eq(proc_run(&said, "redis-cli -p %d --pipe <%s/out", port, dir), 0);
    expect_data(&client, files[REDIS_7_4].has);
    finish();
}
END_TEST

#define LARGE_COUNT 9000

static void expect_large(struct client *c) {
    static const struct exchange large[] = {
        {"SCARD set", ":9000"},
        {"HLEN hash", ":9000"},
        {"ZRANGE zset 8999 9000 WITHSCORES", "[\"*08999\", \"8999.25\"]"},
        {"LRANGE list 4999 5000", "[\"*04999\", \"*05000\"]"},
        {"LRANGE list 8999 9000", "[\"*08999\"]"},
        {"PEXPIRETIME set", ":4102444800000"},
        {"PEXPIRETIME hash", ":-1"},
        {"HMGET hash f1 f999", "[\"*01\", \"*0999\"]"},
        {"HPEXPIRETIME hash FIELDS 2 f998 f999", "[:-1, :4102444800123]"}};
    PLAY(c, large);
}

static void make_large(struct client *c) {
    for (int from = 0; from < LARGE_COUNT; from += 1000) {
        expect(
            c, "nil",
            "EVAL \"local s, h = {}, {} for i = %d, %d do s[#s + 1] = string.format('%%040d', i) "
            "h[#h + 1] = 'f' .. i h[#h + 1] = s[#s] end redis.call('SADD', KEYS[1], unpack(s)) "
            "redis.call('HSET', KEYS[2], unpack(h))\" 2 set hash",
            from, from + 999);
        expect(c, "nil",
               "EVAL \"local l, z = {}, {} for i = %d, %d do z[#z + 1] = i + 0.25 "
               "l[#l + 1] = string.format('%%040d', i) z[#z + 1] = l[#l] end "
               "redis.call('RPUSH', KEYS[1], unpack(l)) redis.call('ZADD', KEYS[2], unpack(z))\" "
               "2 list zset",
               from, from + 999);
    }
    expect(c, ":1", "PEXPIREAT set 4102444800000");
    expect(c, "[:1]", "HPEXPIREAT hash 4102444800123 FIELDS 1 f999");
}

/* A user without DUMP stands in for keys that are too large for it. */
START_TEST(large_collections_go_in_pieces) {
    struct cluster *source = cluster_start(1, "request-timeout 20000\n");
    struct client from;
    int from_port = source->nodes[0].port;
    start(1, "request-timeout 20000\n");
    client_open(&from, from_port);
    expect(&from, "+OK", "SELECT 1");
    expect(&client, "+OK", "SELECT 1");
    make_large(&from);
    expect(&client, ":1", "SADD set mine");
    run_tool(PARTLY, "import --from 127.0.0.1:%d --to 127.0.0.1:%d", from_port, port);
    expect(&client, ":1", "SCARD set");
    run_tool(DONE, "import --from 127.0.0.1:%d --to 127.0.0.1:%d --replace", from_port, port);
    expect_said("Imported 4 keys");
    expect_large(&client);
    expect(&client, "*cmdstat_sadd:calls=5,*", "INFO commandstats");

    expect(&client, "+OK", "ACL SETUSER ann on >pw ~* +@all -dump -hset -dyncluster|backup");
    run_tool(DONE, "export --from 127.0.0.1:%d --user ann --pass pw >%s/out", port, dir);
    expect(&from, ":4", "DEL set hash zset list");
    ck_assert_int_eq(proc_run(&said, "redis-cli -p %d --pipe <%s/out", from_port, dir), 0);
    expect_large(&from);

    run_tool(PARTLY, "import --from 127.0.0.1:%d --to 127.0.0.1:%d --replace --user ann --pass pw",
             from_port, port);
    expect_said("db 1 key \"hash\": NOPERM");
    expect_said("Imported 3 keys and");
    expect_large(&client);
    expect(&client, ":4", "DBSIZE");
    client_close(&from);
    cluster_free(&source);
    finish();
}
END_TEST

static void expect_long_stream(struct client *c) {
    static const struct exchange table[] = {
        {"XLEN s", ":5999"},
        {"XRANGE s 5999 +", "[[\"5999-0\", [\"f\", \"5999x*\"]]]"},
        {"EVAL \"return #redis.call('xrange', KEYS[1], '3000-1', '3000-1')[1][2]\" 1 s", ":4200"},
        {"XINFO STREAM s", "*\"last-generated-id\", \"6000-0\", \"max-deleted-entry-id\", "
                           "\"6000-0\", \"entries-added\", :6001*"},
        {"PEXPIRETIME s", ":4102444800123"},
        {"XPENDING s g", "[:2, \"101-0\", \"102-0\", [[\"ann\", \"2\"]]]"},
        {"XINFO GROUPS s", "*\"last-delivered-id\", \"102-0\"*"}};
    PLAY(c, table);
}

/* One entry has too many fields for the script. A user without DUMP stands in as above. */
START_TEST(a_long_stream_goes_in_pieces) {
    static const struct exchange table[] = {
        {"EVAL \"local w = {} for i = 1, 4200 do w[i] = i end for i = 1, 6000 do "
         "redis.call('XADD', 's', i, 'f', i .. ('x'):rep(99)) "
         "if i == 3000 then redis.call('XADD', 's', '3000-1', unpack(w)) end end\" 0",
         "nil"},
        {"XDEL s 5 6000", ":2"},
        {"XGROUP CREATE s g 100", "+OK"},
        {"XREADGROUP GROUP g ann COUNT 2 STREAMS s >", "*102-0*"},
        {"PEXPIREAT s 4102444800123", ":1"}};
    struct client redis;
    int redis_port = proc_port();
    start(1, "request-timeout 20000\n");
    pid_t pid = start_redis(redis_port, "SYNC", &redis);
    PLAY(&redis, table);
    run_tool(DONE, "import --from 127.0.0.1:%d --to 127.0.0.1:%d", redis_port, port);
    expect_long_stream(&client);
    expect(&client, "*cmdstat_xsetid:calls=1,*", "INFO commandstats");
    expect(&client, "+OK", "ACL SETUSER ann on >pw ~* +@all -dump");
    run_tool(DONE, "export --from 127.0.0.1:%d --user ann --pass pw >%s/out", port, dir);
    expect(&redis, ":1", "DEL s");
    ck_assert_int_eq(proc_run(&said, "redis-cli -p %d --pipe <%s/out", redis_port, dir), 0);
    expect_long_stream(&redis);
    stop_redis(pid, &redis);
    finish();
}
END_TEST

/* Idle consumers fill most of the first piece. One entry is deleted, so XCLAIM cannot bring it. */
START_TEST(many_pending_entries_go_in_pieces) {
    static const struct exchange writes[] = {
        {"EVAL \"for i = 1, 1000 do redis.call('XADD', 's', i, 'f', i) end "
         "for _, g in ipairs{'g', 'h'} do redis.call('XGROUP', 'CREATE', 's', g, 0) "
         "redis.call('XREADGROUP', 'GROUP', g, 'ann', 'STREAMS', 's', '>') end\" 0",
         "nil"},
        {"EVAL \"for i = 1, 1000 do "
         "redis.call('XGROUP', 'CREATECONSUMER', 's', 'g', i .. ('x'):rep(997)) end\" 0",
         "nil"},
        {"XCLAIM s h bob 0 900 TIME 1000 RETRYCOUNT 7 JUSTID", "[\"900-0\"]"},
        {"XDEL s 1", ":1"}};
    static const struct exchange pending[] = {
        {"XPENDING s g", "[:1000, \"1-0\", \"1000-0\", [[\"ann\", \"1000\"]]]"},
        {"XPENDING s h", "[:1000, *[[\"ann\", \"999\"], [\"bob\", \"1\"]]]"},
        {"XPENDING s h IDLE 999999999 - + 5 bob", "[[\"900-0\", \"bob\", :*, :7]]"}};
    struct client redis;
    int redis_port = proc_port();
    start(1, "request-timeout 20000\nproto-max-bulk-len 1mb\n");
    pid_t pid = start_redis(redis_port, "SYNC", &redis);
    PLAY(&redis, writes);
    run_tool(DONE, "import --from 127.0.0.1:%d --to 127.0.0.1:%d", redis_port, port);
    PLAY(&client, pending);
    expect(&client, "*cmdstat_eval:calls=4,*", "INFO commandstats"); /* three claim */
    stop_redis(pid, &redis);
    finish();
}
END_TEST

/* Redis compresses this list to a few KB. One of 2 million elements can stay below 256 KB, and
 * RESTORE would refuse it. */
START_TEST(a_compressed_collection_goes_in_pieces) {
    struct client redis;
    int redis_port = proc_port();
    start(1, "request-timeout 20000\n");
    pid_t pid = start_redis(redis_port, "SYNC", &redis);
    expect(&redis, "nil",
           "EVAL \"for i = 1, 3000 do redis.call('RPUSH', 'list', ('x'):rep(99)) end\" 0");
    run_tool(DONE, "import --from 127.0.0.1:%d --to 127.0.0.1:%d", redis_port, port);
    expect(&client, ":3000", "LLEN list");
    expect(&client, "*cmdstat_rpush:calls=1,*", "INFO commandstats");
    stop_redis(pid, &redis);
    finish();
}
END_TEST

/* Together these fields do not fit into the first piece. */
START_TEST(many_fields_with_expiries_go_in_pieces) {
    struct cluster *source = cluster_start(1, "request-timeout 20000\n");
    struct client from;
    start(1, "request-timeout 20000\nproto-max-bulk-len 1mb\n");
    client_open(&from, source->nodes[0].port);
    expect(&from, "nil",
           "EVAL \"for i = 1, 10 do redis.call('HSETEX', KEYS[1], 'PXAT', '4102444800000', "
           "'FIELDS', 1, i, ('x'):rep(2e5)) end\" 1 hash");
    run_tool(DONE, "import --from 127.0.0.1:%d --to 127.0.0.1:%d", source->nodes[0].port, port);
    for (int field = 1; field <= 10; field++) {
        expect(&client, "[:4102444800000]", "HPEXPIRETIME hash FIELDS 1 %d", field);
    }
    client_close(&from);
    cluster_free(&source);
    finish();
}
END_TEST

/* Both keys are far larger than what one element may be. */
START_TEST(keys_above_max_object_size_are_copied) {
    struct cluster *source = cluster_start(1, "max-object-size 1mb\nrequest-timeout 20000\n");
    struct client from;
    start(1, "request-timeout 20000\n");
    client_open(&from, source->nodes[0].port);
    for (int first = 0; first < 4000; first += 20)
        expect(&from, "nil",
               "EVAL \"for i = %d, %d do local long = i .. ('x'):rep(2000) "
               "redis.call('RPUSH', KEYS[1], long) redis.call('HSET', KEYS[2], i, long) end\" "
               "2 {a}list {a}hash",
               first, first + 19);
    run_tool(DONE, "import --from 127.0.0.1:%d --to 127.0.0.1:%d", source->nodes[0].port, port);
    expect(&client, ":4000", "LLEN {a}list");
    expect(&client, "\"3999x*", "LINDEX {a}list -1");
    expect(&client, ":4000", "HLEN {a}hash");
    client_close(&from);
    cluster_free(&source);
    finish();
}
END_TEST

START_TEST(errors_repeat_no_password) {
    static const char *const calls[] = {"--pass=SECRET export",
                                        "restore b --to 127.0.0.1:1 --pass=SECRET",
                                        "export --from redis://ann:SECRET@127.0.0.1:1",
                                        "import redis://ann:SECRET@127.0.0.1:1 --to 127.0.0.1:1"};
    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
        ck_assert_int_ne(proc_run(&said, "%s %s", proc_built("src/redynamo-tools"), calls[i]), 0);
        expect_said("redynamo-tools");
        ck_assert_ptr_null(strstr(show_text(&said), "SECRET"));
    }
    buf_free(&said);
}
END_TEST

START_TEST(with_tls_and_a_password) {
    char directives[4 * PROC_PATH];
    char files_dir[PROC_PATH];
    int tls_port = proc_port();
    proc_temp_dir(files_dir);
    certificates_make(files_dir);
    snprintf(directives, sizeof directives,
             "tls-port %d\ntls-cert-file %s/node.crt\ntls-key-file %s/node.key\n"
             "tls-ca-cert-file %s/ca.crt\n",
             tls_port, files_dir, files_dir, files_dir);
    start(1, directives);
    expect(&client, "+OK", "CONFIG SET requirepass secret");
    import_file(REDIS_7_0, "--pass wrong", FAILED);
    expect_said("cannot log in to 127.0.0.1:");
    ck_assert_ptr_null(strstr(show_text(&said), "newline"));
    import_file(REDIS_7_0, "--pass 'secret\n'", FAILED);
    ck_assert_msg(show_matches("*WRONGPASS*ends with a newline*", show_text(&said)), "%s",
                  show_text(&said));
    port = tls_port;
    import_file(REDIS_7_0, "--tls --pass secret", FAILED); /* the authority is not known */
    expect_said("cannot use TLS with 127.0.0.1:");
    snprintf(directives, sizeof directives,
             "--tls --pass secret --cacert %s/ca.crt --cert %s/node.crt --key %s/node.key",
             files_dir, files_dir, files_dir);
    import_file(REDIS_7_0, directives, DONE);
    expect(&client, "+OK", "AUTH secret");
    expect_data(&client, files[REDIS_7_0].has);
    finish();
}
END_TEST

START_TEST(it_waits_for_a_quorum) {
    char tool[PROC_PATH];
    char address[32];
    char log[PROC_PATH + 16];
    start(2, "request-timeout 1000\ngossip-interval 100\nfailure-timeout 1000\n");
    client_close(&client);
    client_open(&client, port);
    expect(&client, "+OK", "SET greeting before"); /* so both nodes count as replicas */
    node_kill(&cluster->nodes[1]);
    WAIT_FOR(strstr(ask(&client, "GET greeting"), "NOQUORUM") != NULL);
    expect(&client, "+OK", "CONFIG RESETSTAT");
    snprintf(tool, sizeof tool, "%s", proc_built("src/redynamo-tools"));
    snprintf(address, sizeof address, "127.0.0.1:%d", port);
    snprintf(log, sizeof log, "%s/import.log", dir);
    char *const argv[] = {tool,        "import", (char *)path_of(REDIS_6_2), "--to", address,
                          "--replace", NULL};
    pid_t pid = proc_start(argv, dir, log);
    WAIT_FOR(strstr(ask(&client, "INFO errorstats"), "NOQUORUM") != NULL);
    node_start(&cluster->nodes[1]);
    ck_assert_int_eq(proc_wait(pid), DONE);
    expect_data(&client, files[REDIS_6_2].has);
    finish();
}
END_TEST

/* The test plays the cluster: it answers PING, DYNQUORUM, CONFIG GET, DYNPREFLIST, INFO, ACL LIST,
 * DYNCLUSTER IMPORT, INFO, two tries of one RESTORE, and INFO again. */
START_TEST(a_key_of_an_unanswered_try_is_not_called_an_old_one) {
    static const char replies[] = "+PONG\r\n*0\r\n*0\r\n-NOPERM no\r\n$0\r\n\r\n"
                                  "-NOPERM no\r\n:0\r\n$0\r\n\r\n"
                                  "-UNKNOWN timeout\r\n-BUSYKEY exists\r\n$0\r\n\r\n";
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    char from[32], to[32], log[PROC_PATH + 16];
    start(1, "");
    expect(&client, "+OK", "SET k v");
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert(bind(listener, (struct sockaddr *)&at, len) == 0 && listen(listener, 1) == 0 &&
              getsockname(listener, (struct sockaddr *)&at, &len) == 0);
    snprintf(from, sizeof from, "127.0.0.1:%d", port);
    snprintf(to, sizeof to, "127.0.0.1:%d", ntohs(at.sin_port));
    snprintf(log, sizeof log, "%s/import.log", dir);
    char *const argv[] = {
        (char *)proc_built("src/redynamo-tools"), "import", "--from", from, "--to", to, NULL};
    pid_t pid = proc_start(argv, dir, log);
    int fd = accept(listener, NULL, NULL);
    ck_assert_int_eq(write(fd, replies, sizeof replies - 1), sizeof replies - 1);
    ck_assert_int_eq(proc_wait(pid), PARTLY);
    ck_assert_int_eq(proc_run(NULL, "grep -q 'it has probably arrived' %s", log), 0);
    close(fd);
    close(listener);
    finish();
}
END_TEST

int main(void) {
    Suite *suite = suite_create("import");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, files_of_real_servers, 0, FILES);
    tcase_add_test(own, what_is_there_stays_unless_replaced);
    tcase_add_test(own, what_does_not_fit_is_listed);
    tcase_add_test(own, a_bad_file_imports_nothing);
    tcase_add_test(own, the_newest_formats_are_read);
    tcase_add_test(own, there_and_back_again);
    tcase_add_test(own, an_append_only_base_does_not_pass_for_all_data);
    tcase_add_test(own, a_dump_that_redis_cli_has_piped_is_read);
    tcase_add_test(own, a_compressed_string_that_is_too_long_names_the_limit);
    tcase_add_test(own, a_stream_without_a_portable_payload_is_exported_as_commands);
    tcase_add_test(own, a_source_without_pexpiretime_prolongs_no_key);
    tcase_add_test(own, an_export_has_the_expiries_of_fields);
    tcase_add_test(own, large_collections_go_in_pieces);
    tcase_add_test(own, what_only_the_newest_redis_has_of_a_stream_is_exported_as_commands);
    tcase_add_test(own, a_long_stream_goes_in_pieces);
    tcase_add_test(own, many_pending_entries_go_in_pieces);
    tcase_add_test(own, a_compressed_collection_goes_in_pieces);
    tcase_add_test(own, many_fields_with_expiries_go_in_pieces);
    tcase_add_test(own, keys_above_max_object_size_are_copied);
    tcase_add_test(own, errors_repeat_no_password);
    tcase_add_test(own, with_tls_and_a_password);
    tcase_add_test(own, it_waits_for_a_quorum);
    tcase_add_test(own, a_key_of_an_unanswered_try_is_not_called_an_old_one);
    return run_tests(suite);
}
