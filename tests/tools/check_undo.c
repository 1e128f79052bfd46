/* redynamo-tools undo, and restores of named keys, beside clients that keep writing. */
#include <inttypes.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"
#include "replication/collection/element/expiry.h"
#include "store/common/disk.h"
#include "tools/history/cut_log.h"
#include "tools/history/history_time.h"

#define PATIENT "partitions 16\nrequest-timeout 20000\n"
#define EACH(count, key, call) "EVAL \"for i = 1, " #count " do redis.call(" call ") end\" 1 " key
#define RIGHTS                                                                                     \
    "+@read +@write +@keyspace +@transaction +@connection +eval +info" /* as in the manual */
#define ARGS_BYTES ((size_t)4 * PROC_PATH)

/* The tool runs in `folder`, and keeps the history in its subfolder h. */
struct scene {
    struct cluster *cluster;
    int ports[CLUSTER_MAX_NODES]; /* that the application uses */
    char folder[PROC_PATH], history[PATH_MAX], output[PATH_MAX];
    pid_t keeper;
    struct client client;
    struct buf said;
    char span[128]; /* as options */
};

static void begin(struct scene *scene, size_t count, bool is_sharded, const char *directives) {
    *scene = (struct scene){0};
    proc_temp_dir(scene->folder);
    disk_path(scene->history, scene->folder, "h");
    disk_path(scene->output, scene->folder, "log");
    scene->cluster = cluster_start_standalone(count, directives, scene->ports);
    for (size_t i = 0; is_sharded && i < count; i++) {
        scene->ports[i] = scene->cluster->nodes[i].port;
    }
    client_open(&scene->client, scene->ports[0]);
}

/* `address_option` gets the first node. */
static pid_t start_tool(const struct scene *scene, const char *args, const char *address_option) {
    char line[2 * ARGS_BYTES];
    snprintf(line, sizeof line, "TMPDIR=. exec %s %s %s 127.0.0.1:%d",
             proc_built("src/redynamo-tools"), args, address_option, scene->ports[0]);
    const char *words[] = {"/bin/sh", "-c", line, NULL};
    return proc_start((char *const *)words, scene->folder, scene->output);
}

static void keep_history(struct scene *scene) {
    scene->keeper = start_tool(scene, "backup h --follow", "--from");
}

static void stop_keeping(struct scene *scene) {
    kill(scene->keeper, SIGTERM);
    ck_assert_int_eq(proc_wait(scene->keeper), 0);
    scene->keeper = 0;
}

static void back_up(const struct scene *scene, const char *args) {
    ck_assert_int_eq(proc_wait(start_tool(scene, args, "--from")), 0);
}

static void finish(struct scene *scene) {
    if (scene->keeper != 0) {
        stop_keeping(scene);
    }
    client_close(&scene->client);
    cluster_free(&scene->cluster);
    buf_free(&scene->said);
}

static int run_tool(struct scene *scene, const char *args) {
    return proc_run(&scene->said, "cd %s && TMPDIR=. %s %s --to 127.0.0.1:%d", scene->folder,
                    proc_built("src/redynamo-tools"), args, scene->ports[0]);
}

static bool has_said(struct scene *scene, const char *pattern) {
    return show_matches(pattern, show_text(&scene->said));
}

/* The tool must end with `status`, and what it says must match `pattern`. */
__attribute__((format(printf, 4, 5))) static void
tool(struct scene *scene, int status, const char *pattern, const char *format, ...) {
    char args[ARGS_BYTES];
    va_list list;
    va_start(list, format);
    vsnprintf(args, sizeof args, format, list);
    va_end(list);
    const int ended = run_tool(scene, args);
    ck_assert_msg(ended == status && has_said(scene, pattern), "%s: %d: %.1500s", args, ended,
                  show_text(&scene->said));
}

/* The time of the first complete cut that began after `since_ms`; 0: there is none. */
static uint64_t find_cut(const struct scene *scene, uint64_t since_ms) {
    char reason[STORE_REASON_BYTES];
    struct log_reader reader;
    uint64_t time_ms = 0;
    cut_log_open(&reader, scene->history, 1);
    while (time_ms == 0 && cut_log_next(&reader, reason) == RD_OK) {
        time_ms = reader.cut.began_ms > since_ms && reader.cut.is_complete ? reader.cut.time_ms : 0;
    }
    cut_log_close(&reader);
    return time_ms;
}

static uint64_t await_cut(const struct scene *scene) {
    const uint64_t now_ms = proc_wall_ms();
    uint64_t time_ms = 0;
    WAIT_FOR((time_ms = find_cut(scene, now_ms)) != 0);
    WAIT_FOR(proc_wall_ms() > time_ms);
    return time_ms;
}

static void set_span(struct scene *scene, uint64_t since_ms, uint64_t until_ms) {
    snprintf(scene->span, sizeof scene->span, "--since %s --until %" PRIu64 ".%03u",
             history_time_show(since_ms).text, until_ms / 1000, (unsigned)(until_ms % 1000));
}

/* Makes scene->span that of the mistake. On a slow machine it may have a gap, and all is
 * repeated. */
static void make_mistake(struct scene *scene, const struct exchange *good, size_t good_count,
                         const struct exchange *bad, size_t bad_count) {
    uint64_t since_ms = 0;
    uint64_t until_ms = 0;
    do {
        expect(&scene->client, "+OK", "FLUSHALL");
        client_play(&scene->client, good, good_count);
        since_ms = await_cut(scene);
        client_play(&scene->client, bad, bad_count);
        until_ms = await_cut(scene);
    } while (until_ms - since_ms > CUT_GAP_MS);
    set_span(scene, since_ms, until_ms);
}

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))
#define MAKE_MISTAKE(scene, good, bad) make_mistake(scene, good, COUNT(good), bad, COUNT(bad))

/* ---- undo ------------------------------------------------------------------------------------ */

static const struct exchange shop[] = {
    {"MSET c:string good c:gone good c:same good c:back good c:untouched good c:x:1 good", "+OK"},
    {"SET c:ttl good PXAT 4102444800000", "+OK"},
    {"HSET c:hash a 1 b 2", ":2"},
    {"HSET c:trimmed a 1 b 2", ":2"},
    {"INCRBY c:counter 40", ":40"},
    {"XADD c:stream 1-1 f v", "\"1-1\""},
    {EACH(2500, "c:}large", "'RPUSH', KEYS[1], i"), "nil"},
};

static const struct exchange bad_deploy[] = {
    {"MSET c:string bad c:same bad c:new bad c:x:1 bad other bad", "+OK"},
    {"DEL c:gone c:back", ":2"},
    {"PERSIST c:ttl", ":1"},
    {"HSET c:hash a bad", ":0"},
    {"HSET c:trimmed a bad", ":0"},
    {"INCRBY c:counter 1000", ":1040"},
    {"XADD c:stream 2-1 f bad", "\"2-1\""},
    {"LTRIM c:}large 0 9", "+OK"},
};

/* Two of these leave the value as it was, and one makes no new dot. */
static const struct exchange later_writes[] = {
    {"SET c:same bad", "+OK"},  {"SET c:back later", "+OK"},      {"DEL c:back", ":1"},
    {"HDEL c:trimmed b", ":1"}, {"SET c:untouched later", "+OK"},
};

static const struct exchange undone[] = {
    {"MGET c:string c:gone c:new c:counter", "[\"good\", \"good\", nil, \"40\"]"},
    {"MGET c:same c:back c:untouched c:x:1 other", "[\"bad\", nil, \"later\", \"bad\", \"bad\"]"},
    {"PEXPIRETIME c:ttl", ":4102444800000"},
    {"HMGET c:hash a b", "[\"1\", \"2\"]"},
    {"HMGET c:trimmed a b", "[\"bad\", nil]"},
    {"XLEN c:stream", ":1"},
    {"LINDEX c:}large -1", "\"2500\""},
    {"TTL c:}large", ":-1"},
    {"KEYS redynamo*", "[]"},
};

#define CARTS "--prefix c: --exclude c:x:"
#define ELEVEN                                                                                     \
    "*11 keys changed then. 3 were written again later, and stay unless you add --replace.\n"

/* Of one node at a time. On a slow machine not each has a part in the span's cuts. */
static void expect_damage_refused(struct scene *scene) {
    char args[ARGS_BYTES];
    bool is_refused = false;
    stop_keeping(scene);
    snprintf(args, sizeof args, "undo b %s --force --dry-run", scene->span);
    for (int node = 1; node <= 3 && !is_refused; node++) {
        ck_assert_int_eq(
            proc_run(NULL, "cd %s && rm -rf b && cp -r h b && set -- b/*/*.full && rm -f $%d",
                     scene->folder, node),
            0);
        is_refused =
            run_tool(scene, args) == 1 && has_said(scene, "*is missing*Nothing was undone*");
    }
    ck_assert_msg(is_refused, "%s", show_text(&scene->said));
}

/* _i: 1 for the sharded database. */
START_TEST(only_the_span_is_undone) {
    struct scene scene;
    begin(&scene, 3, _i == 1,
          _i == 1 ? PATIENT "write-quorum 3\npartitioner md5\n" : PATIENT "write-quorum 3\n");
    keep_history(&scene);
    MAKE_MISTAKE(&scene, shop, bad_deploy);
    PLAY(&scene.client, later_writes);
    tool(&scene, 3, ELEVEN "Would restore 7 keys.*Would delete 1 key.\n",
         "undo h %s " CARTS " --dry-run", scene.span);
    expect(&scene.client, "[\"bad\", \"bad\"]", "MGET c:string c:new");
    expect(&scene.client, "+OK", "ACL SETUSER ops on >pw ~c:* ~redynamo-restore:* " RIGHTS);
    tool(&scene, 3, ELEVEN "Restored 7 keys.*Deleted 1 key.\n",
         "undo h %s " CARTS " --user ops --pass pw", scene.span);
    ck_assert(has_said(&scene, "*db 0 key \"c:trimmed\": it was written later, and stays: now a "
                               "hash of 1 element, before a hash of 2 elements\n*"));
    PLAY(&scene.client, undone);
    tool(&scene, 3, ELEVEN "Restored 0 keys.*as they should be: 8.\n", "undo h %s " CARTS,
         scene.span);
    tool(&scene, 0, "*2 keys changed then.\nRestored 2 keys.\n",
         "undo h %s --only c:same --only c:back --only c:untouched --replace", scene.span);
    expect(&scene.client, "[\"good\", \"good\", \"later\"]", "MGET c:same c:back c:untouched");
    expect_damage_refused(&scene);
    scene.ports[0] = _i == 0 ? scene.cluster->nodes[0].port : scene.ports[0];
    tool(&scene, _i == 0, _i == 0 ? "*but in database 8193*" : "*Deleted 1 key.\n",
         "undo h %s --only other", scene.span);
    finish(&scene);
}
END_TEST

/* The pause holds the tool between its check of the keys and its write. At a standalone port it
 * would hold the clients of the other node too. */
START_TEST(a_write_beside_the_tool_stays) {
    static const struct exchange good[] = {{"MSET {t}a good {t}b good", "+OK"}};
    static const struct exchange bad[] = {{"MSET {t}a bad {t}b bad {t}c bad", "+OK"}};
    struct scene scene;
    struct client other;
    char args[ARGS_BYTES];
    begin(&scene, 2, true, PATIENT);
    keep_history(&scene);
    MAKE_MISTAKE(&scene, good, bad);
    expect(&scene.client, "+OK", "CLIENT PAUSE 600000 WRITE");
    snprintf(args, sizeof args, "undo h %s", scene.span);
    const pid_t undo = start_tool(&scene, args, "--to");
    expect_soon(&scene.client, "*cmd=exec*", "CLIENT LIST");
    client_open(&other, scene.ports[1]);
    expect(&other, "+OK", "MSET {t}b later {t}c later");
    expect(&scene.client, "+OK", "CLIENT UNPAUSE");
    ck_assert_int_eq(proc_wait(undo), 3);
    expect(&other, "[\"good\", \"later\", \"later\"]", "MGET {t}a {t}b {t}c");
    client_close(&other);
    finish(&scene);
}
END_TEST

/* A time between the write before and the next. */
static uint64_t moment(void) {
    proc_sleep_ms(20);
    const uint64_t now_ms = proc_wall_ms();
    proc_sleep_ms(20);
    return now_ms;
}

/* The stamp of a write that took long may not fit its cut; then all is repeated. */
START_TEST(a_span_may_end_between_two_cuts) {
    struct scene scene;
    bool was_slow = true;
    begin(&scene, 1, false, PATIENT);
    keep_history(&scene);
    while (was_slow) {
        expect(&scene.client, "+OK", "FLUSHALL");
        expect(&scene.client, "+OK", "MSET during old after old");
        expect(&scene.client, ":2", "RPUSH queue old old");
        proc_sleep_ms(EXPIRY_LAG_MS); /* else the stamps that follow would be those of FLUSHALL */
        const uint64_t cut_ms = await_cut(&scene);
        const uint64_t began_ms = proc_wall_ms();
        expect(&scene.client, "+OK", "SET before good");
        expect(&scene.client, ":1", "HSET hash:before f good");
        const uint64_t since_ms = moment();
        expect(&scene.client, "+OK", "SET during bad");
        expect(&scene.client, ":1", "HSET hash:during f bad");
        expect(&scene.client, ":1", "DEL queue");
        expect(&scene.client, ":1", "HSET hash:both f bad");
        expect(&scene.client, ":9", "INCRBY counter 9");
        set_span(&scene, since_ms, moment());
        expect(&scene.client, "+OK", "SET after good");
        expect(&scene.client, ":1", "HSET hash:after f good");
        expect(&scene.client, ":1", "RPUSH queue good");
        expect(&scene.client, ":1", "HSET hash:both g good");
        expect(&scene.client, ":10", "INCR counter");
        was_slow =
            proc_wall_ms() - began_ms > CUT_LATE_MS || await_cut(&scene) - cut_ms > CUT_GAP_MS;
    }
    tool(&scene, 3, "*\"queue\": it was written later*\n5 keys changed then. 3 were*", "undo h %s",
         scene.span);
    expect(&scene.client, "[\"good\", \"old\", \"good\"]", "MGET before during after");
    expect(&scene.client, ":2", "EXISTS hash:before hash:after");
    expect(&scene.client, ":0", "EXISTS hash:during");
    finish(&scene);
}
END_TEST

/* With so many keys a flush is a truncation, and leaves no tombstones. */
static void fill_for_truncation(struct scene *scene) {
    expect(&scene->client, "nil", EACH(1000, "k", "'set', 'k' .. i, 'good'"));
    expect(&scene->client, "nil", EACH(3000, "hash", "'hset', KEYS[1], i, i"));
}

static void show_history(struct scene *scene, const char *args, const char *pattern) {
    ck_assert_int_eq(proc_run(&scene->said, "cd %s && %s history h %s", scene->folder,
                              proc_built("src/redynamo-tools"), args),
                     0);
    ck_assert_msg(has_said(scene, pattern), "%s: %.1500s", args, show_text(&scene->said));
}

START_TEST(a_truncation_is_undone) {
    struct scene scene;
    uint64_t since_ms = 0, until_ms = 0;
    begin(&scene, 3, false, PATIENT);
    keep_history(&scene);
    do {
        fill_for_truncation(&scene);
        since_ms = await_cut(&scene);
        expect(&scene.client, "+OK", "FLUSHDB");
        expect(&scene.client, "+OK", "MSET k1 bad new bad");
        until_ms = await_cut(&scene);
    } while (until_ms - since_ms > CUT_GAP_MS);
    set_span(&scene, since_ms, until_ms);
    expect(&scene.client, "+OK", "SET k2 later");
    show_history(&scene, "--prefix k", "*flushed: db 0*");
    show_history(&scene, "--only k3", "*\"good\"*deleted\n");
    tool(&scene, 3, "*\"k2\": it was written later*1002 keys changed then. 1 was*", "undo h %s",
         scene.span);
    expect(&scene.client, "[\"good\", \"later\", \"good\", nil]", "MGET k1 k2 k3 new");
    expect(&scene.client, ":3000", "HLEN hash");
    expect(&scene.client, "+OK", "FLUSHDB");
    tool(&scene, 0, "*Restored 2 keys*", "restore h --at %s --prefix ''",
         history_time_show(until_ms).text);
    tool(&scene, 3, "*Restored 1000 keys*", "restore h --at %s --prefix ''",
         history_time_show(since_ms).text);
    expect(&scene.client, ":1002", "DBSIZE");
    finish(&scene);
}
END_TEST

/* The flush and the span lie between the same two cuts. */
START_TEST(a_truncation_before_the_span_stays) {
    struct scene scene;
    bool was_slow = true;
    begin(&scene, 1, false, PATIENT);
    keep_history(&scene);
    while (was_slow) {
        fill_for_truncation(&scene);
        const uint64_t cut_ms = await_cut(&scene);
        const uint64_t began_ms = proc_wall_ms();
        expect(&scene.client, "+OK", "FLUSHDB");
        const uint64_t since_ms = moment();
        expect(&scene.client, "+OK", "SET during bad");
        set_span(&scene, since_ms, moment());
        was_slow =
            proc_wall_ms() - began_ms > CUT_LATE_MS || await_cut(&scene) - cut_ms > CUT_GAP_MS;
    }
    tool(&scene, 0, "*\n1 key changed then.*", "undo h %s", scene.span);
    expect(&scene.client, ":0", "DBSIZE");
    finish(&scene);
}
END_TEST

START_TEST(a_flushall_is_undone_up_to_now) {
    struct scene scene;
    char args[ARGS_BYTES];
    uint64_t since_ms = 0;
    int status = 0;
    begin(&scene, 1, false, PATIENT);
    keep_history(&scene);
    do {
        expect(&scene.client, "+OK", "SELECT 3");
        expect(&scene.client, "+OK", "SET three good");
        expect(&scene.client, "+OK", "SELECT 0");
        expect(&scene.client, "+OK", "SET zero good");
        since_ms = await_cut(&scene);
        expect(&scene.client, "+OK", "FLUSHALL");
        proc_sleep_ms(5);
        snprintf(args, sizeof args, "undo h --since=%s", history_time_show(since_ms).text);
        status = run_tool(&scene, args);
    } while (has_said(&scene, "*has a gap*") || has_said(&scene, "*beyond the history*"));
    ck_assert_msg(status == 0 && has_said(&scene, "*2 keys changed then.\nRestored 2 keys.\n"),
                  "%s", show_text(&scene.said));
    expect(&scene.client, "\"good\"", "GET zero");

    stop_keeping(&scene);
    expect(&scene.client, "+OK", "SET zero later");
    tool(&scene, 1, "*give --until latest. Nothing was undone.\n",
         "undo h --since latest --until 9999999999");
    tool(&scene, 1, "*outside the history*", "undo h --since '9d ago'");
    tool(&scene, 1, "*span is empty*", "%s --until 1", args);
    tool(&scene, 2, "*in quotes*", "undo h --since 10m ago");
    tool(&scene, 2, "*: --at is not one of its options*", "%s --at=secret", args);
    const uint64_t stopped_ms = proc_wall_ms();
    WAIT_FOR(proc_wall_ms() > stopped_ms + CUT_GAP_MS);
    keep_history(&scene);
    (void)await_cut(&scene);
    tool(&scene, 1, "*has a gap in that span*", "%s", args);
    expect(&scene.client, "\"later\"", "GET zero");
    finish(&scene);
}
END_TEST

/* The tool connects, and then waits for the end of the span. */
START_TEST(an_idle_connection_is_opened_again) {
    struct scene scene;
    char args[ARGS_BYTES];
    int status = 0;
    begin(&scene, 1, false, PATIENT);
    keep_history(&scene);
    do {
        expect(&scene.client, "+OK", "SELECT 3");
        expect(&scene.client, "+OK", "SET three good");
        const uint64_t since_ms = await_cut(&scene);
        expect(&scene.client, "+OK", "SET three bad");
        set_span(&scene, since_ms, proc_wall_ms() + 3000);
        snprintf(args, sizeof args, "undo h %s --db 3", scene.span);
        expect(&scene.client, "+OK", "CONFIG SET timeout 1");
        status = run_tool(&scene, args);
        do {
            client_close(&scene.client);
            client_open(&scene.client, scene.ports[0]);
        } while (strcmp(ask(&scene.client, "CONFIG SET timeout 0"), "+OK") != 0);
    } while (has_said(&scene, "*has a gap*") || has_said(&scene, "*beyond the history*"));
    ck_assert_msg(status == 0, "%s", show_text(&scene.said));
    expect(&scene.client, "+OK", "SELECT 3");
    expect(&scene.client, "\"good\"", "GET three");
    finish(&scene);
}
END_TEST

/* ---- restore --------------------------------------------------------------------------------- */

START_TEST(flush_deletes_only_after_all_is_restored) {
    struct scene scene;
    begin(&scene, 2, true, PATIENT "replication-factor 1\nread-quorum 1\nwrite-quorum 1\n");
    expect(&scene.client, "+OK", "MSET a:1 old a:2 old b:1 old login:1 old");
    expect(&scene.client, ":2000001", "SETRANGE b:long 2000000 x");
    for (int i = 0; i < 100; i++) { /* so that each node has keys, whichever partitions it got */
        expect(&scene.client, "+OK", "SET login:spare:%d old", i);
    }
    back_up(&scene, "backup all --all");
    back_up(&scene, "backup one");
    expect(&scene.client, "+OK", "MSET a:1 new a:3 new b:2 new c:1 new login:1 new login:2 new");
    expect(&scene.client, "+OK", "ACL SETUSER app on >pw ~* +@all -@dangerous +info");

    tool(&scene, 1, "*give --force. Nothing was restored.\n", "restore one --prefix '' --flush");
    tool(&scene, 3, "*only in the backups that are missing*",
         "restore one --prefix '' --replace --dry-run");
    tool(&scene, 1, "*NOPERM*No key was deleted*",
         "restore all --prefix a: --flush --user app --pass pw");
    tool(&scene, 2, "*take no patterns*",
         "restore all --prefix '' --exclude 'a:*' --flush --force");
    tool(&scene, 2, "*take no patterns*", "restore all --prefix 'a:*'");
    tool(&scene, 2, "*take no patterns*", "undo all --since '1m ago' --only 'a:*'");
    tool(&scene, 1, "*no such key*No key was deleted*", "restore all --prefix c: --flush");
    tool(&scene, 3, "*prefix \"c:\": the backups have no such key*No key was deleted*",
         "restore all --only a:2 --prefix c: --flush");
    tool(&scene, 0, "*Would restore 2 keys.\nWould delete 1 key.\n",
         "restore all --prefix a: --prefix a:3 --flush --force --dry-run");
    expect(&scene.client, "+OK", "CONFIG SET proto-max-bulk-len 1mb");
    tool(&scene, 3, "*Restored 1 key.*No key was deleted*", "restore all --prefix b: --flush");
    expect(&scene.client, "[\"new\", \"new\", \"new\", \"new\"]", "MGET a:1 a:3 b:2 c:1");

    tool(&scene, 0, "*Restored 3 keys.\nDeleted 3 keys.\n",
         "restore all --prefix '' --db all --exclude login: --exclude b:long --flush");
    expect(&scene.client, "[\"old\", nil, nil, nil, \"new\", \"new\"]",
           "MGET a:1 a:3 b:2 c:1 login:1 login:2");
    finish(&scene);
}
END_TEST

static const struct exchange large_keys[] = {
    {EACH(12000, "queue", "'RPUSH', KEYS[1], i"), "nil"},
    {"PEXPIREAT queue 4102444800000", ":1"},
    {EACH(2500, "stream", "'XADD', KEYS[1], i, 'f', i"), "nil"},
    {"XGROUP CREATE stream g 0", "+OK"},
    {"XREADGROUP GROUP g me COUNT 2 STREAMS stream >", "*2-0*"},
    {EACH(2500, "zset", "'ZADD', KEYS[1], i / 3, i"), "nil"},
    {EACH(2500, "hash", "'HSET', KEYS[1], i, i"), "nil"},
    {"HPEXPIREAT hash 4070908800000 FIELDS 1 2400", "[:1]"},
    {"JSON.SET document $ '{\"b\":[1,2.5],\"a\":null}'", "+OK"},
    {"BF.ADD filter a", ":1"},
    {"SADD set a b c", ":3"},
};

static bool has_no_length(struct client *client) {
    const char *length = ask(client, "LLEN queue");
    ck_assert_msg(strcmp(length, ":0") == 0 || strcmp(length, ":12000") == 0, "%s", length);
    return strcmp(length, ":0") == 0;
}

START_TEST(a_large_key_appears_whole) {
    struct scene scene;
    struct client *client = &scene.client;
    begin(&scene, 1, false, PATIENT);
    PLAY(client, large_keys);
    back_up(&scene, "backup b");
    expect(client, "+OK", "FLUSHALL");
    const pid_t killed = start_tool(&scene, "restore b --only queue", "--to");
    WAIT_FOR(strcmp(ask(client, "DBSIZE"), ":0") != 0);
    kill(killed, SIGKILL);
    (void)proc_wait(killed);
    (void)has_no_length(client);
    const pid_t again = start_tool(&scene, "restore b --prefix ''", "--to");
    WAIT_FOR(!has_no_length(client));
    ck_assert_int_eq(proc_wait(again), 0);
    expect(client, ":7", "DBSIZE");
    expect(client, ":4102444800000", "PEXPIRETIME queue");
    expect(client, ":-1", "TTL stream");
    tool(&scene, 0, "*Restored 0 keys.\n*as they should be: 7.\n", "restore b --prefix ''");

    expect(client, "+OK", "LSET queue 7000 other");
    tool(&scene, 3, "*stay as they are: 1.*", "restore b --only queue");
    expect(client, ":1", "DEL queue");
    expect(client, ":1", "RPUSH queue job");
    tool(&scene, 3,
         "*db 0 key \"queue\": it exists, and stays: now a list of 1 element, before a list of "
         "12000 elements\n*",
         "restore b --only queue");
    expect(client, "+OK", "ACL SETUSER narrow on >pw ~queue ~set " RIGHTS);
    tool(&scene, 3, "*key \"queue\": NOPERM*Restored 1 key.*",
         "restore b --only queue --only set --replace --user narrow --pass pw");
    expect(client, "[\"job\"]", "LRANGE queue 0 -1");
    expect(client, "+OK", "ACL SETUSER narrow ~stream ~redynamo-restore:*");
    tool(&scene, 0, "*Restored 2 keys.\n",
         "restore b --only queue --only stream --flush --user narrow --pass pw");
    finish(&scene);
}
END_TEST

START_TEST(staging_is_refreshed_as_advised) {
    struct scene scene;
    struct client client;
    begin(&scene, 1, false, PATIENT);
    expect(&scene.client, "+OK", "MSET cart:1 a cart:2 b login:1 secret");
    back_up(&scene, "backup b");
    struct cluster *staging = cluster_start_standalone(1, PATIENT, scene.ports);
    client_open(&client, scene.ports[0]);
    tool(&scene, 0, "*Would restore 3 keys.\n", "restore b --dry-run");
    tool(&scene, 0, "*Restored 2 keys.\n", "restore b --exclude login:");
    tool(&scene, 1, "*not empty; --prefix '' --db all --flush*", "restore b");
    tool(&scene, 0, "*as they should be: 2.\n", "restore b --exclude login: --merge");
    expect(&client, "+OK", "FLUSHALL");
    tool(&scene, 3, "*give --prefix '' --db all --flush.\n", "restore b --exclude login:");
    tool(&scene, 3, "*\"cart:2\"*now no key*give --prefix '' --db all --flush.\n",
         "restore b --exclude login: --merge");
    tool(&scene, 0, "*Restored 2 keys.\n",
         "restore b --exclude login: --prefix '' --db all --flush");
    expect(&client, "[\"a\", \"b\", nil]", "MGET cart:1 cart:2 login:1");
    client_close(&client);
    cluster_free(&staging);
    finish(&scene);
}
END_TEST

/* ---- spread keys ----------------------------------------------------------------------------- */

static void spread(struct scene *scene, const char *words) {
    expect_soon(&scene->client, "+OK", "DYNCLUSTER %s", words);
    WAIT_FOR(node_info(&scene->cluster->nodes[0], "spread_changing") == 0);
}

static const struct exchange small_shop[] = {
    {"MSET c:1 good c:2 good c:3 good c:gone good whole good", "+OK"},
    {EACH(2500, "c:large", "'RPUSH', KEYS[1], i"), "nil"}};

static const struct exchange small_mistake[] = {{"MSET c:1 bad c:2 bad c:3 bad c:new bad", "+OK"},
                                                {"SET whole bad", "+OK"},
                                                {"DEL c:gone", ":1"},
                                                {"LTRIM c:large 0 9", "+OK"}};

static void expect_small_shop(struct scene *scene, const char *third) {
    expect(&scene->client, "[\"good\", \"good\", \"good\", nil, \"good\"]",
           "MGET c:1 c:2 c:gone c:new whole");
    expect(&scene->client, third, "GET c:3");
    expect(&scene->client, ":2500", "LLEN c:large");
}

START_TEST(spread_keys_are_undone) {
    struct scene scene;
    begin(&scene, 1, false, PATIENT);
    spread(&scene, "SPREAD c: FORCE");
    keep_history(&scene);
    MAKE_MISTAKE(&scene, small_shop, small_mistake);
    expect(&scene.client, "+OK", "SET c:3 later");
    tool(&scene, 3, "*7 keys changed then. 1 was written again later*", "undo h --prefix '' %s",
         scene.span);
    expect_small_shop(&scene, "\"later\"");
    finish(&scene);
}
END_TEST

/* The keys are spread, or else sharded. */
START_TEST(a_truncation_of_all_slots_is_undone) {
    struct scene scene;
    uint64_t since_ms = 0, until_ms = 0;
    begin(&scene, 1, _i == 1, PATIENT);
    if (_i == 0) {
        spread(&scene, "SPREAD c: FORCE");
    }
    keep_history(&scene);
    do {
        for (int i = 0; i < 1000; i++) {
            expect(&scene.client, "+OK", "SET c:%d good", i);
        }
        since_ms = await_cut(&scene);
        expect(&scene.client, "+OK", "FLUSHALL");
        until_ms = await_cut(&scene);
    } while (until_ms - since_ms > CUT_GAP_MS);
    set_span(&scene, since_ms, until_ms);
    show_history(&scene, "--prefix c:", "*flushed: db 0*");
    show_history(&scene, "--only c:3", "*\"good\"*deleted\n");
    tool(&scene, 0, "*Restored 1000 keys*", "undo h %s", scene.span);
    expect(&scene.client, "\"good\"", "GET c:3");
    finish(&scene);
}
END_TEST

/* To the history a move is a deletion under one name, and a write under the other. */
START_TEST(a_move_is_never_undone) {
    struct scene scene;
    begin(&scene, 1, false, PATIENT);
    keep_history(&scene);
    MAKE_MISTAKE(&scene, small_shop, small_mistake);
    char mistake[sizeof scene.span];
    memcpy(mistake, scene.span, sizeof mistake);
    const uint64_t before_ms = await_cut(&scene);
    spread(&scene, "SPREAD c: FORCE");
    const uint64_t after_ms = await_cut(&scene);
    set_span(&scene, before_ms, after_ms);
    /* On a slow machine the gap is what the tool names. */
    tool(&scene, 1, after_ms - before_ms > CUT_GAP_MS ? "*" : "*were spread*within that span*",
         "undo h --prefix c %s", scene.span);
    tool(&scene, 3, "*7 keys changed then. 5 were written again later*", "undo h --prefix '' %s",
         mistake);
    expect(&scene.client, "[\"bad\", \"good\"]", "MGET c:1 c:gone");
    tool(&scene, 0, "*7 keys changed then*", "undo h --prefix '' --replace %s", mistake);
    expect_small_shop(&scene, "\"good\"");
    tool(&scene, 0, "*Restored 1 key.\n", "restore h --at %s --only c:1 --replace",
         history_time_show(after_ms).text);
    expect(&scene.client, "\"bad\"", "GET c:1");
    expect(&scene.client, "+OK", "SET c:2 last");
    (void)await_cut(&scene);
    ck_assert_int_eq(proc_run(&scene.said, "cd %s && %s history h --only c:2 --since %s",
                              scene.folder, proc_built("src/redynamo-tools"),
                              history_time_show(before_ms).text),
                     0);
    ck_assert_msg(has_said(&scene, "*\"bad\"*\"last\"\n") && !has_said(&scene, "*deleted*"), "%s",
                  show_text(&scene.said));
    finish(&scene);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("undo");
    TCase *undo = run_group(suite, NULL, NULL);
    tcase_add_loop_test(undo, only_the_span_is_undone, 0, 2);
    tcase_add_test(undo, a_write_beside_the_tool_stays);
    tcase_add_test(undo, a_span_may_end_between_two_cuts);
    tcase_add_test(undo, a_flushall_is_undone_up_to_now);
    tcase_add_test(undo, a_truncation_is_undone);
    tcase_add_test(undo, a_truncation_before_the_span_stays);
    tcase_add_test(undo, an_idle_connection_is_opened_again);
    tcase_add_test(undo, flush_deletes_only_after_all_is_restored);
    tcase_add_test(undo, a_large_key_appears_whole);
    tcase_add_test(undo, staging_is_refreshed_as_advised);
    tcase_add_test(undo, spread_keys_are_undone);
    tcase_add_test(undo, a_move_is_never_undone);
    tcase_add_loop_test(undo, a_truncation_of_all_slots_is_undone, 0, 2);
    return run_tests(suite);
}
