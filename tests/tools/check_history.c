/* redynamo-tools backup --follow, restore --at and history, with running nodes. */
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"
#include "store/common/disk.h"
#include "tools/backup/backup.h"
#include "tools/backup/cluster_members.h"
#include "tools/history/cut_log.h"
#include "tools/history/history_time.h"

#define FEW "partitions 16\n"
#define FILL_HASH "EVAL 'for i = 1, 3000 do redis.call(\"hset\", KEYS[1], i, ARGV[1] .. i) end' 1"

/* The tool runs in `folder`, and keeps the history in its subfolder h. */
struct scene {
    struct cluster *cluster;
    int ports[CLUSTER_MAX_NODES]; /* standalone */
    char folder[PROC_PATH], history[PATH_MAX], output[PATH_MAX];
    pid_t keeper;
    struct client client;
    struct buf said;
};

static void make_folder(struct scene *scene) {
    proc_temp_dir(scene->folder);
    disk_path(scene->history, scene->folder, "h");
    disk_path(scene->output, scene->folder, "log");
}

static void begin(struct scene *scene, size_t count, const char *directives) {
    *scene = (struct scene){0};
    make_folder(scene);
    scene->cluster = cluster_start_standalone(count, directives, scene->ports);
    client_open(&scene->client, scene->ports[0]);
}

static void keep(struct scene *scene, const char *duration) {
    char from[32];
    snprintf(from, sizeof from, "127.0.0.1:%d", scene->ports[0]);
    const char *words[] = {proc_built("src/redynamo-tools"),
                           "backup",
                           "h",
                           "--from",
                           from,
                           "--follow",
                           "--keep",
                           duration,
                           NULL};
    scene->keeper = proc_start((char *const *)words, scene->folder, scene->output);
}

static void stop_keeping(struct scene *scene, int signal) {
    kill(scene->keeper, signal);
    ck_assert_int_eq(proc_wait(scene->keeper), signal == SIGKILL ? 128 + SIGKILL : 0);
    scene->keeper = 0;
}

static void finish(struct scene *scene) {
    if (scene->keeper != 0) {
        stop_keeping(scene, SIGTERM);
    }
    client_close(&scene->client);
    cluster_free(&scene->cluster);
    buf_free(&scene->said);
}

/* The tool must end with `status`, and what it says must match `pattern`. */
__attribute__((format(printf, 4, 5))) static void
tool(struct scene *scene, int status, const char *pattern, const char *format, ...) {
    char args[4 * PROC_PATH];
    va_list list;
    va_start(list, format);
    vsnprintf(args, sizeof args, format, list);
    va_end(list);
    const int ended = proc_run(&scene->said, "cd %s && TMPDIR=. %s %s", scene->folder,
                               proc_built("src/redynamo-tools"), args);
    ck_assert_msg(ended == status && show_matches(pattern, show_text(&scene->said)),
                  "%s: %d: %.1500s", args, ended, show_text(&scene->said));
}

static void shell(const struct scene *scene, const char *line) {
    ck_assert_msg(proc_run(NULL, "cd %s && %s", scene->folder, line) == 0, "%s", line);
}

/* The time of the first cut that began after `since_ms`, has so many parts, and of which so many
 * count; 0: there is none. */
static uint64_t find_cut(const struct scene *scene, uint64_t since_ms, size_t parts, size_t count) {
    const unsigned oldest = backup_folder_numbers(scene->history, BACKUP_LOG_SUFFIX).first;
    char reason[STORE_REASON_BYTES];
    struct log_reader reader;
    uint64_t time_ms = 0;
    cut_log_open(&reader, scene->history, oldest);
    while (time_ms == 0 && cut_log_next(&reader, reason) == RD_OK) {
        const struct cut *cut = &reader.cut;
        if (cut->began_ms > since_ms && cut_part_count(cut) == parts &&
            cut_counting(cut) == count) {
            time_ms = cut->time_ms;
        }
    }
    cut_log_close(&reader);
    return time_ms;
}

/* Waits for a cut from now on in which so many nodes count. */
static struct history_time_text await_cut(const struct scene *scene, size_t count) {
    const uint64_t now_ms = proc_wall_ms();
    uint64_t time_ms = 0;
    WAIT_FOR((time_ms = find_cut(scene, now_ms, count, count)) != 0);
    WAIT_FOR(proc_wall_ms() > time_ms);
    return history_time_show(time_ms);
}

/* ---- as the manual does it ------------------------------------------------------------------- */

static const struct exchange early_writes[] = {
    {"MSET price ten cart:ann milk gone v", "+OK"},
    {"SETRANGE long 20000 end", ":20003"},
    {FILL_HASH " large old", "nil"},
};

static const struct exchange later_writes[] = {
    {"SET price \"\\x1b[2J\"", "+OK"},
    {"DEL gone", ":1"},
    {"HSET cart:bob tea 2", ":1"},
    {"INCRBY visits 42", ":42"},
    {"SETRANGE long 5 a", ":20003"},
    {"SETRANGE long 6 b", ":20003"},
    {"HSET large 7 first", ":0"},
    {"HSET large 7 second", ":0"},
    {"HDEL large 8", ":1"},
    {"SELECT 3", "+OK"},
    {"RPUSH list a b", ":2"},
    {"SELECT 0", "+OK"},
};

static const struct exchange good_state[] = {
    {"MGET price cart:ann gone visits", "[\"\\x1b[2J\", \"milk\", nil, \"42\"]"},
    {"HGETALL cart:bob", "[\"tea\", \"2\"]"},
    {"GETRANGE long 5 6", "\"ab\""},
    {"HMGET large 7 8 3000", "[\"second\", nil, \"old3000\"]"},
    {"HLEN large", ":2999"},
    {"DBSIZE", ":6"},
    {"SELECT 3", "+OK"},
    {"LRANGE list 0 -1", "[\"a\", \"b\"]"},
    {"SELECT 0", "+OK"},
};

static void expect_good_state(int port) {
    struct client client;
    client_open(&client, port);
    expect_soon(&client, ":1", "EXISTS price");
    PLAY(&client, good_state);
    client_close(&client);
}

static void restore_elsewhere(struct scene *scene, const char *history, const char *at) {
    int port = 0;
    struct cluster *other = cluster_start_standalone(1, "", &port);
    tool(scene, 0, "*Restored 7 keys*", "restore %s --at %s --to 127.0.0.1:%d", history, at, port);
    expect_good_state(port);
    cluster_free(&other);
}

static void look_back(struct scene *scene, const char *good) {
    tool(scene, 0, "20*Z to 20*Z\n", "history h");
    tool(scene, 2, "*take no patterns*", "history h --prefix 'cart:*'");
    tool(scene, 0, "*  string \"ten\"\n*  string \"\\x1b[2J\"\n*  deleted\n*",
         "history h --only price");
    tool(scene, 0, "*  does not exist\n*  hash of 1 element: \"tea\" \"2\"\n*",
         "history h --only cart:bob");
    tool(scene, 0, "*hash of 3000 elements\n*hash of 2999 elements\n",
         "history h --only large --until %s", good);
    tool(scene, 0, "*Z  string \"\\x00\\x00\\x00\\x00\\x00ab*... (20003 bytes)\n*",
         "history h --only long --since %s", good);
    tool(scene, 0, "*Z  written: 0  deleted: 1\n*", "history h --prefix cart:a --since %s", good);
    tool(scene, 0, "*Z  written  db 3  \"list\"\n*", "history h --prefix l --keys --db all");
    tool(scene, 1, "*no cut in that time*", "history h --prefix '' --since 2999-01-01T00:00Z");
}

static void refuse(struct scene *scene, const char *good) {
    static const char *const harms[][2] = {
        {"rm b/*/000001.full", "*the file with the number 1 is missing*"},
        {"for f in b/*/*.full; do printf XX | dd of=$f bs=1 seek=999 conv=notrunc; done",
         "*000001.full is damaged*"},
        {"printf XX | dd of=b/000001.log bs=1 seek=60 conv=notrunc", "*b/000001.log is damaged*"},
    };
    const int port = scene->ports[0];
    tool(scene, 2, "*choose a time*", "restore h --to 127.0.0.1:%d --prefix ''", port);
    tool(scene, 2, "*needs its zone*covers*", "restore h --at %.19s --to 127.0.0.1:%d", good, port);
    tool(scene, 1, "*begins at 20*", "restore h --at 2001-01-01T00:00Z --to 127.0.0.1:%d", port);
    tool(scene, 1, "*name its subfolder*", "restore h --at %s --dir new", good);
    tool(scene, 1, "*has a history*", "backup h --from 127.0.0.1:%d --all", port);
    expect(&scene->client, "+OK", "SET witness v");
    for (size_t i = 0; i < sizeof harms / sizeof harms[0]; i++) {
        shell(scene, "rm -rf b && cp -r h b");
        shell(scene, harms[i][0]);
        tool(scene, 1, harms[i][1], "restore b --at %s --to 127.0.0.1:%d --prefix '' --flush", good,
             port);
        tool(scene, 1, harms[i][1], "verify b");
    }
    expect(&scene->client, ":1", "DEL witness");
}

static void restore_dirs(struct scene *scene, const char *at) {
    struct cluster *cluster = scene->cluster;
    glob_t nodes;
    cluster_stop(cluster);
    ck_assert_int_eq(disk_glob(scene->history, "*/", &nodes), 0);
    ck_assert_uint_eq(nodes.gl_pathc, cluster->count);
    for (size_t i = 0; i < cluster->count; i++) {
        tool(scene, 0, "*has been restored*", "restore %s --at %s --dir %s/data --replace",
             nodes.gl_pathv[i], at, cluster->nodes[i].dir);
        node_launch(&cluster->nodes[i]);
    }
    globfree(&nodes);
    cluster_wait(cluster);
    expect_good_state(scene->ports[1]);
}

START_TEST(mistakes_are_undone) {
    struct scene scene;
    begin(&scene, 3, FEW);
    struct node *nodes = scene.cluster->nodes;
    const int port = scene.ports[0];
    PLAY(&scene.client, early_writes);
    ck_assert_int_eq(node_info(nodes, "last_cut_time"), -1);
    keep(&scene, "1h");
    (void)await_cut(&scene, 3);
    PLAY(&scene.client, later_writes);
    const struct history_time_text good = await_cut(&scene, 3);
    expect(&scene.client, "+OK", "FLUSHALL");
    node_kill(&nodes[2]);
    (void)await_cut(&scene, 2);
    tool(&scene, 0, "As of *, from 3 nodes.\n*Restored 7 keys*",
         "restore h --at %s --to 127.0.0.1:%d --prefix '' --db all", good.text, port);
    expect_good_state(port);

    const struct history_time_text without_one = await_cut(&scene, 2);
    expect(&scene.client, "+OK", "MSET cart:ann bad cart:new bad");
    tool(&scene, 0, "As of *, from 2 nodes.\nRestored 2 keys.\nDeleted 1 key.\n",
         "restore h --at %s --to 127.0.0.1:%d --prefix cart: --flush", without_one.text, port);
    expect_good_state(port);
    stop_keeping(&scene, SIGTERM);
    node_start(&nodes[2]);
    ck_assert_int_gt(node_info(&nodes[2], "last_backup_time"), 0);
    ck_assert_int_gt(node_info(nodes, "last_cut_time"), 0);

    look_back(&scene, good.text);
    refuse(&scene, good.text);
    tool(&scene, 0, "*keys: 7, checked\n", "verify h");
    restore_elsewhere(&scene, "h", good.text);
    expect(&scene.client, "+OK", "FLUSHALL");
    restore_dirs(&scene, good.text);
    finish(&scene);
}
END_TEST

/* Recorded with the first release that had histories; it ends in the good state. */
START_TEST(format_1_is_opened) {
    struct scene scene = {0};
    make_folder(&scene);
    ck_assert_int_eq(proc_run(NULL, "tar -xJf %s -C %s",
                              proc_source("redis-tests/fixtures/history-1.tar.xz"), scene.folder),
                     0);
    tool(&scene, 0, "*checked\n", "verify h set");
    tool(&scene, 0, "*  string \"ten\"\n*", "history h --only price");
    restore_elsewhere(&scene, "h", "latest");
    buf_free(&scene.said);
}
END_TEST

/* ---- what a cut has -------------------------------------------------------------------------- */

#define MOST_WRITES 20000

/* Write i sets the key n to i, from 1. */
struct writes {
    size_t count;
    uint64_t began_ms[MOST_WRITES], acknowledged_ms[MOST_WRITES];
};

static void write_until_cut(struct scene *scene, struct writes *writes, size_t count) {
    const uint64_t since_ms = proc_wall_ms();
    while (find_cut(scene, since_ms, count, count) == 0) {
        const size_t i = ++writes->count;
        ck_assert_uint_lt(i, MOST_WRITES);
        writes->began_ms[i] = proc_wall_ms();
        const bool is_done = strcmp(ask(&scene->client, "SET n %zu", i), "+OK") == 0;
        writes->acknowledged_ms[i] = is_done ? proc_wall_ms() : UINT64_MAX;
        proc_sleep_ms(10);
    }
}

static void expect_within(const struct writes *writes, const struct cut *cut, size_t value) {
    ck_assert_uint_le(value, writes->count);
    ck_assert_msg(writes->began_ms[value] <= cut->time_ms, "%zu is from the future", value);
    for (size_t i = value + 1; i <= writes->count; i++) {
        if (writes->acknowledged_ms[i] < cut->began_ms) {
            ck_abort_msg("%zu is missing", i);
        }
    }
}

static void check_each_cut(struct scene *scene, const struct writes *writes) {
    char reason[STORE_REASON_BYTES];
    struct log_reader reader;
    enum rd_err err = RD_OK;
    int port = 0;
    struct cluster *other = cluster_start_standalone(1, "", &port);
    struct client client;
    client_open(&client, port);
    cut_log_open(&reader, scene->history, 1);
    for (int checked = 0; checked < 20 && (err = cut_log_next(&reader, reason)) == RD_OK;) {
        if (reader.cut.is_complete) {
            tool(scene, 0, "*Restored 1 key*",
                 "restore h --at %s --to 127.0.0.1:%d --only n --flush",
                 history_time_show(reader.cut.time_ms).text, port);
            expect_within(writes, &reader.cut, strtoul(ask(&client, "GET n") + 1, NULL, 10));
            checked++;
        }
    }
    ck_assert(err == RD_OK || err == RD_EINCOMPLETE);
    cut_log_close(&reader);
    client_close(&client);
    cluster_free(&other);
}

/* The paused node's answer is newer than the cut that it was asked for. After each break the node's
 * state needs a new stream and a new backup, in this order. */
START_TEST(late_answer_is_newer) {
    struct scene scene;
    struct writes *writes = calloc(1, sizeof *writes);
    begin(&scene, 3, FEW);
    struct node *node = &scene.cluster->nodes[2];
    expect(&scene.client, "+OK", "SET n 0");
    keep(&scene, "1h");
    write_until_cut(&scene, writes, 3);
    const uint64_t paused_ms = proc_wall_ms();
    node_pause(node);
    write_until_cut(&scene, writes, 2);
    node_resume(node);
    write_until_cut(&scene, writes, 3);
    ck_assert_uint_ne(find_cut(&scene, paused_ms, 1, 0) + find_cut(&scene, paused_ms, 2, 0) +
                          find_cut(&scene, paused_ms, 3, 0),
                      0);
    node_kill(node);
    write_until_cut(&scene, writes, 2);
    node_start(node);
    write_until_cut(&scene, writes, 3);
    stop_keeping(&scene, SIGKILL);
    keep(&scene, "1h");
    write_until_cut(&scene, writes, 3);
    stop_keeping(&scene, SIGINT);
    check_each_cut(&scene, writes);
    tool(&scene, 0, "*a gap ends*", "history h --prefix n --keys");
    finish(&scene);
    free(writes);
}
END_TEST

static redisReply *backup_step(struct client *client, int count, const char *step) {
    return client_call(client, count, (const char *[]){"DYNCLUSTER", "BACKUP", step, "NOW"}, NULL);
}

START_TEST(no_cut_counts_before_the_backup) {
    struct scene scene;
    struct client other;
    begin(&scene, 1, "");
    expect(&scene.client, "+OK", "SET k v");
    client_open(&other, scene.ports[0]);
    freeReplyObject(backup_step(&other, 3, "START"));
    keep(&scene, "1h");
    WAIT_FOR(find_cut(&scene, 0, 1, 0) != 0);
    tool(&scene, 1, "*no complete cut*", "restore h --at latest --dir new --force");
    tool(&scene, 1, "*another backup is writing*", "backup h --follow --from 127.0.0.1:%d",
         scene.ports[0]);
    ck_assert_int_eq(node_info(scene.cluster->nodes, "last_cut_time"), -1);
    freeReplyObject(backup_step(&other, 3, "FOLLOW")); /* ends its backup */
    client_close(&other);
    (void)await_cut(&scene, 1);
    tool(&scene, 0, "*has been restored*", "restore h --at latest --dir new");
    WAIT_FOR(node_info(scene.cluster->nodes, "last_cut_time") > 0);
    proc_run(&scene.said, "%s status --from 127.0.0.1:%d", proc_built("src/redynamo-tools"),
             scene.ports[0]);
    ck_assert(show_matches("*Last backup: * ago. Last cut of the history: * ago.*",
                           show_text(&scene.said)));

    /* The node loses its disk, and founds another cluster. */
    node_kill(scene.cluster->nodes);
    ck_assert_int_eq(proc_run(NULL, "rm %s/data/*", scene.cluster->nodes[0].dir), 0);
    node_start(scene.cluster->nodes);
    WAIT_FOR(proc_count_lines(scene.output, "backups of another cluster") > 0);
    tool(&scene, 0, "*keys: 1, checked\n", "verify h");
    finish(&scene);
}
END_TEST

/* So many that every partition gets some, whichever node has it. */
#define SPREAD_KEYS 200

static void write_spread_keys(struct client *client, const char *prefix) {
    for (int i = 0; i < SPREAD_KEYS; i++) {
        expect(client, "+OK", "SET %s%d v", prefix, i);
    }
}

/* Each key has one replica. An older state of the missing node would have the deleted keys. */
START_TEST(hints_count_and_old_states_do_not) {
    struct scene scene;
    struct client client;
    begin(&scene, 2, FEW "replication-factor 1\nread-quorum 1\nwrite-quorum 1\n");
    struct node *nodes = scene.cluster->nodes;
    struct cluster *other = cluster_start(1, "");
    client_open(&client, nodes->port);
    write_spread_keys(&client, "before:");
    keep(&scene, "1h");
    (void)await_cut(&scene, 2);
    const long long own = node_info(nodes, "sharded_keys");
    node_stop(&nodes[1]);
    cluster_wait(scene.cluster);
    write_spread_keys(&client, "after:");
    const uint64_t far_ms = proc_wall_ms() + CUT_GAP_MS;
    uint64_t time_ms = 0;
    WAIT_FOR((time_ms = find_cut(&scene, far_ms, 1, 1)) != 0);
    const struct history_time_text at = history_time_show(time_ms);
    const int port = other->nodes[0].port;
    tool(&scene, 1, "*ends at*--force*", "restore h --at %s --to 127.0.0.1:%d", at.text, port);
    tool(&scene, 0, "*from 1 node.\n*writes may be missing*",
         "restore h --at %s --to 127.0.0.1:%d --force", at.text, port);
    ck_assert_int_lt(own, SPREAD_KEYS);
    ck_assert_int_eq(node_info(other->nodes, "sharded_keys"), own + SPREAD_KEYS);
    WAIT_FOR(proc_count_lines(scene.output, "The history has a gap") > 0);
    client_close(&client);
    cluster_free(&other);
    finish(&scene);
}
END_TEST

static void expect_count_at(struct scene *scene, size_t nodes, int count) {
    expect_soon(&scene->client, "+OK", "SET key:%d v", count);
    const struct history_time_text at = await_cut(scene, nodes);
    char pattern[64];
    snprintf(pattern, sizeof pattern, "*Restored %d keys*", count + 1);
    tool(scene, 0, pattern, "restore h --at %s --to 127.0.0.1:%d --prefix key: --as %d: --replace",
         at.text, scene->cluster->nodes[0].port, count);
}

START_TEST(members_join_leave_and_are_replaced) {
    struct scene scene = {.cluster = cluster_make(4, FEW)};
    struct node *nodes = scene.cluster->nodes;
    struct client leaver;
    make_folder(&scene);
    scene.cluster->count = 3;
    for (size_t i = 0; i < 4; i++) {
        node_configure(&nodes[i], scene.cluster,
                       FEW "request-timeout 1000\nfailure-timeout 2000\n");
    }
    for (size_t i = 0; i < 3; i++) {
        node_launch(&nodes[i]);
    }
    cluster_wait(scene.cluster);
    scene.ports[0] = nodes[1].port;
    client_open(&scene.client, nodes[0].port);
    for (int i = 0; i < 40; i++) {
        expect_soon(&scene.client, "+OK", "SET key:%d v", i);
    }
    keep(&scene, "1h");
    (void)await_cut(&scene, 3);
    scene.cluster->count = 4;
    node_start(&nodes[3]);
    expect_count_at(&scene, 4, 40);
    client_open(&leaver, nodes[1].port);
    expect_soon(&leaver, "+OK", "DYNCLUSTER LEAVE");
    client_close(&leaver);
    WAIT_FOR(proc_count_lines(scene.output, "is no longer a member") > 0);
    expect_count_at(&scene, 3, 41);
    node_kill(&nodes[2]);
    ck_assert_int_eq(proc_run(NULL, "rm %s/data/*", nodes[2].dir), 0);
    node_launch(&nodes[2]);
    expect_count_at(&scene, 3, 42);
    ck_assert_uint_gt(node_log_lines(&nodes[2], "This node has been rebuilt"), 0);
    finish(&scene);
}
END_TEST

/* ---- strict databases ------------------------------------------------------------------------ */

/* True if the node calls its cut whole, though no object in it has `value`. */
static bool hides_a_write(struct client *node, const char *value) {
    struct buf bytes = {0};
    struct change_row change;
    redisReply *reply = backup_step(node, 4, "CUT");
    ck_assert_uint_eq(reply->elements, 4);
    bool hides = reply->element[3]->integer != 0;
    do {
        freeReplyObject(reply);
        reply = backup_step(node, 3, "ROWS");
        ck_assert_int_eq(buf_append(&bytes, reply->str, reply->len), RD_OK);
    } while (reply->len > 0);
    freeReplyObject(reply);
    for (struct resp_slice rest = resp_slice_of(&bytes);
         change_row_take(&rest, &change) == RD_OK;) {
        const struct block_row *row = &change.row;
        hides &= row->at.space != STORE_OBJECTS || row->value == NULL ||
                 memmem(row->value, row->value_len, value, strlen(value)) == NULL;
    }
    buf_free(&bytes);
    return hides;
}

/* All but the owner have the write only in their logs, until they hear that it is committed. */
START_TEST(entry_only_in_the_vote) {
    struct scene scene;
    struct client nodes[3];
    begin(&scene, 3, FEW);
    expect_soon(&scene.client, "+OK", "DYNCLUSTER STRICT 0");
    expect_soon(&scene.client, "+OK", "SET k first");
    for (size_t i = 0; i < 3; i++) {
        client_open(&nodes[i], scene.ports[i]);
        expect(&nodes[i], "-ERR no history*", "DYNCLUSTER BACKUP CUT");
        freeReplyObject(backup_step(&nodes[i], 3, "FOLLOW"));
        expect(&nodes[i], "-ERR no backup*", "DYNCLUSTER BACKUP NEXT");
    }
    for (int round = 0; round < 30; round++) {
        char value[32];
        int hiding = 0;
        snprintf(value, sizeof value, "value-%d.", round);
        expect_soon(&scene.client, "+OK", "SET k %s", value);
        for (size_t i = 0; i < 3; i++) {
            hiding += hides_a_write(&nodes[i], value);
        }
        ck_assert_int_lt(hiding, 2);
    }
    keep(&scene, "1h");
    const struct history_time_text at = await_cut(&scene, 3);
    tool(&scene, 0, "*string \"value-29.\"\n", "history h --only k --since %s", at.text);
    for (size_t i = 0; i < 3; i++) {
        client_close(&nodes[i]);
    }
    finish(&scene);
}
END_TEST

/* ---- tree nodes without their head ----------------------------------------------------------- */

/* Appends a cut that has the rows of one space of `rows`, and the leaves of `state`. */
static void add_cut(struct log_writer *writer, const struct backup *base, const struct backup *rows,
                    enum store_space space, const struct backup *state) {
    char reason[STORE_REASON_BYTES];
    struct cut_part part = {.node = base->node,
                            .stream = 1,
                            .backup_id = base->facts.id,
                            .counts = true,
                            .backup = 1,
                            .first_log = writer->number};
    struct cut cut = {.began_ms = writer->number, .time_ms = writer->number, .is_complete = true};
    struct buf sent = {0};
    struct buf stored = {0};
    struct run_merge merge;
    for (size_t i = 0; i < BACKUP_LEAVES; i++) {
        part.leaves_sum += bytes_get_u64(state->leaves + 8 * i);
    }
    for (run_merge_begin(&merge, rows->runs, rows->count, false); merge.row != NULL;
         run_merge_next(&merge)) {
        if (merge.row->at.space == space) {
            ck_assert_int_eq(change_row_append(&sent, &(struct change_row){.row = *merge.row}),
                             RD_OK);
        }
    }
    ck_assert_int_eq(run_merge_free(&merge, RD_OK, reason), RD_OK);
    ck_assert_int_eq(buf_append(&cut.parts, &part, sizeof part), RD_OK);
    ck_assert_int_eq(cut_rows_pack(&sent, 1, &stored), RD_OK);
    ck_assert_int_eq(cut_log_append(writer, &cut, resp_slice_of(&stored), reason), RD_OK);
    cut_free(&cut);
    buf_free(&sent);
    buf_free(&stored);
}

/* A history whose first log has the tree nodes of a hash, and whose second one has its head. The
 * backup of the second has neither. */
static void begin_with_staged_nodes(struct scene *scene) {
    char reason[STORE_REASON_BYTES];
    char name[NODE_FOLDER_HEX + 1];
    char path[PATH_MAX];
    struct backup before = {0};
    struct backup after = {0};
    begin(scene, 1, "");
    struct log_writer writer = {.folder = scene->history, .fd = -1};
    expect(&scene->client, "+OK", "SET k v");
    tool(scene, 0, "*", "backup before --from 127.0.0.1:%d", scene->ports[0]);
    expect(&scene->client, "nil", FILL_HASH " large v");
    tool(scene, 0, "*", "backup after --from 127.0.0.1:%d", scene->ports[0]);
    ck_assert_int_eq(backup_open(&before, disk_path(path, scene->folder, "before"), reason), RD_OK);
    ck_assert_int_eq(backup_open(&after, disk_path(path, scene->folder, "after"), reason), RD_OK);
    snprintf(path, sizeof path, "mkdir h && mv before h/%s",
             cluster_members_folder(name, &before.node));
    shell(scene, path);
    ck_assert_int_eq(cut_log_begin(&writer, reason), RD_OK);
    add_cut(&writer, &before, &after, STORE_NODES, &before);
    ck_assert_int_eq(cut_log_begin(&writer, reason), RD_OK);
    add_cut(&writer, &before, &after, STORE_OBJECTS, &after);
    ck_assert_int_eq(cut_log_begin(&writer, reason), RD_OK);
    add_cut(&writer, &before, &after, STORE_HINTS, &after); /* it lacks rows */
    close(writer.fd);
    backup_close(&before);
    backup_close(&after);
}

START_TEST(staged_before_the_backup) {
    static const char format[] = "--to 127.0.0.1:%d --db 8193 --only large --as copy --flush";
    struct scene scene;
    char options[128];
    begin_with_staged_nodes(&scene);
    snprintf(options, sizeof options, format, scene.ports[0]);
    tool(&scene, 0, "*Restored 1 key*", "restore h --at 1970-01-01T00:00:00.002Z %s", options);
    tool(&scene, 1, "*differ from the node's Merkle tree*", "restore h --at latest %s", options);
    expect(&scene.client, ":3000", "HLEN copy");
    shell(&scene, "rm h/000001.log");
    tool(&scene, 3, "*damaged in the backups*", "restore h --at 1970-01-01T00:00:00.002Z %s",
         options);
    finish(&scene);
}
END_TEST

START_TEST(unreached_nodes_are_not_restored) {
    struct scene scene;
    begin_with_staged_nodes(&scene);
    tool(&scene, 0, "*has been restored*", "restore h --at 1970-01-01T00:00:00.001Z --dir new");
    ck_assert_int_eq(proc_run(&scene.said, "%s --check-store %s/new",
                              proc_built("src/redynamo-server"), scene.folder),
                     0);
    ck_assert_ptr_nonnull(strstr(show_text(&scene.said), " 0 tree nodes"));
    finish(&scene);
}
END_TEST

/* ---- deleting -------------------------------------------------------------------------------- */

static bool has_first_files(const struct scene *scene) {
    return proc_run(NULL, "ls %s/000001.log || ls %s/*/000001.full", scene->history,
                    scene->history) == 0;
}

/* With 1 the history is to be kept for an hour, but its disk is small. */
START_TEST(the_oldest_history_is_deleted) {
    struct scene scene;
    begin(&scene, 1, "storage-engine sqlite\n");
    shell(&scene, "mkdir h");
    if (_i == 1 &&
        (unshare(CLONE_NEWNS) != 0 || mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
         mount("tmpfs", scene.history, "tmpfs", 0, "size=1m") != 0)) {
        fprintf(stderr, "check_history: skipped, no permission to mount a small disk\n");
        finish(&scene);
        return;
    }
    expect(&scene.client, "+OK", "SET k v");
    keep(&scene, _i == 0 ? "1s" : "1h");
    (void)await_cut(&scene, 1);
    if (_i == 0) {
        WAIT_FOR(!has_first_files(&scene));
    } else {
        expect(&scene.client, ":40001", "SETRANGE k 40000 v");
        for (int i = 0; i < 2; i++) { /* an incremental backup so large that a full one follows */
            stop_keeping(&scene, SIGTERM);
            keep(&scene, "1h");
            (void)await_cut(&scene, 1);
        }
        shell(&scene, "head -c 900000 /dev/zero >h/ballast");
        WAIT_FOR(proc_count_lines(scene.output, "the oldest history was deleted") > 0);
        WAIT_FOR(!has_first_files(&scene));
    }
    expect(&scene.client, "+OK", "SET later v");
    const struct history_time_text at = await_cut(&scene, 1);
    stop_keeping(&scene, SIGTERM);
    tool(&scene, 0, "*", "history h --only later --since %s", at.text);
    tool(&scene, 0, "*keys: 2, checked\n", "verify h");
    finish(&scene);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("history");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, mistakes_are_undone);
    tcase_add_test(own, format_1_is_opened);
    tcase_add_test(own, late_answer_is_newer);
    tcase_add_test(own, no_cut_counts_before_the_backup);
    tcase_add_test(own, hints_count_and_old_states_do_not);
    tcase_add_test(own, members_join_leave_and_are_replaced);
    tcase_add_test(own, entry_only_in_the_vote);
    tcase_add_test(own, staged_before_the_backup);
    tcase_add_test(own, unreached_nodes_are_not_restored);
    tcase_add_loop_test(own, the_oldest_history_is_deleted, 0, 2);
    return run_tests(suite);
}
