/* redynamo-tools backup --follow over time: wrong clocks, shares, copies, pauses and upgrades. */
#include <fcntl.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bounds.h"
#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"
#include "store/common/disk.h"
#include "tools/backup/backup_folder.h"
#include "tools/history/cut_log.h"
#include "tools/history/history_time.h"
#include "tools/history/row_spool.h"

/* One node. The tool runs in `folder`, and keeps the history in its subfolder h. */
struct scene {
    struct cluster *cluster;
    char tools[PATH_MAX]; /* the program that runs in the background */
    char from[32];
    char folder[PROC_PATH], history[PATH_MAX], output[PATH_MAX];
    pid_t keeper;
    struct client client;
    struct buf said;
};

static void use_tools_of_this_build(struct scene *scene) {
    snprintf(scene->tools, sizeof scene->tools, "%s", proc_built("src/redynamo-tools"));
}

static void begin_with(struct scene *scene, struct cluster *cluster) {
    *scene = (struct scene){.cluster = cluster};
    proc_temp_dir(scene->folder);
    disk_path(scene->history, scene->folder, "h");
    disk_path(scene->output, scene->folder, "log");
    use_tools_of_this_build(scene);
    snprintf(scene->from, sizeof scene->from, "127.0.0.1:%d", cluster->nodes[0].port);
    client_open(&scene->client, cluster->nodes[0].port);
    expect_soon(&scene->client, "+OK", "SET k first");
}

static void begin(struct scene *scene) {
    begin_with(scene, cluster_start(1, ""));
}

static pid_t start_backup(const struct scene *scene, const char *folder, const char *option) {
    const char *words[] = {scene->tools, "backup", folder, "--from", scene->from, option, NULL};
    return proc_start((char *const *)words, scene->folder, scene->output);
}

static void stop_keeping(struct scene *scene) {
    kill(scene->keeper, SIGTERM);
    ck_assert_int_eq(proc_wait(scene->keeper), 0);
    scene->keeper = 0;
}

static void finish(struct scene *scene) {
    if (scene->keeper != 0) {
        stop_keeping(scene);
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

struct summary {
    size_t complete;       /* cuts */
    uint64_t last_ms;      /* of the last of them */
    uint64_t record_bytes; /* of the largest record */
};

static struct summary summarize(const struct scene *scene) {
    char reason[STORE_REASON_BYTES];
    struct summary summary = {0};
    struct log_reader reader;
    cut_log_open(&reader, scene->history, 1);
    while (cut_log_next(&reader, reason) == RD_OK) {
        summary.complete += reader.cut.is_complete;
        summary.last_ms = reader.cut.is_complete ? reader.cut.time_ms : summary.last_ms;
        summary.record_bytes = most(summary.record_bytes, reader.at - reader.cut_at);
    }
    cut_log_close(&reader);
    return summary;
}

/* Returns the time of a cut that has all writes so far. The next one may have begun before them. */
static struct history_time_text await_cut(const struct scene *scene) {
    const size_t before = summarize(scene).complete;
    WAIT_FOR(summarize(scene).complete >= before + 2);
    return history_time_show(summarize(scene).last_ms);
}

static struct history_time_text keep_until_cut(struct scene *scene) {
    scene->keeper = start_backup(scene, "h", "--follow");
    return await_cut(scene);
}

static void expect_restored(struct scene *scene, const char *history, const char *at,
                            const char *value) {
    tool(scene, 0, "*Restored 1 key*", "restore %s --at %s --to %s --only k --as copy --replace",
         history, at, scene->from);
    expect(&scene->client, value, "GET copy");
}

/* Each start begins a log, and a log that is not needed goes one log later. */
START_TEST(a_wrong_clock_deletes_nothing) {
    struct scene scene;
    begin(&scene);
    const struct history_time_text before = keep_until_cut(&scene);
    stop_keeping(&scene);
    expect(&scene.client, "+OK", "SET k ahead");
    setenv("SKEW_SECONDS", "172800", 1);
    setenv("LD_PRELOAD", proc_built("redis-tests/lib/skew.so"), 1);
    (void)keep_until_cut(&scene);
    stop_keeping(&scene);
    const struct history_time_text ahead = keep_until_cut(&scene);
    unsetenv("LD_PRELOAD");
    stop_keeping(&scene);
    ck_assert_uint_gt(summarize(&scene).last_ms, proc_wall_ms() + 86400000);
    (void)keep_until_cut(&scene);
    expect(&scene.client, "+OK", "SET k after");
    const struct history_time_text after = await_cut(&scene);
    stop_keeping(&scene);
    ck_assert_uint_lt(summarize(&scene).last_ms, proc_wall_ms() + 1000);

    ck_assert_uint_eq(proc_count_lines(scene.output, "The clock was set back"), 1);
    tool(&scene, 0, "*gap\n*the clock was set back\n*", "history h");
    tool(&scene, 0, "*\"first\"\n*\"ahead\"\n*\"after\"\n", "history h --only k --until %s",
         after.text);
    tool(&scene, 0, "*\"after\"\n", "history h --only k --since %s", ahead.text);
    tool(&scene, 0, "*", "history h --only k --since %s", after.text);
    ck_assert_ptr_null(strstr(show_text(&scene.said), "ahead"));
    expect_restored(&scene, "h", before.text, "\"first\"");
    expect_restored(&scene, "h", ahead.text, "\"ahead\"");
    expect_restored(&scene, "h", after.text, "\"after\"");
    expect_restored(&scene, "h", "latest", "\"after\"");
    finish(&scene);
}
END_TEST

/* The test stands in for a history that has run for a day. */
START_TEST(a_history_that_has_shrunk_is_reported) {
    struct scene scene;
    begin(&scene);
    struct node *node = scene.cluster->nodes;
    ck_assert_int_eq(node_info(node, "history_covered_seconds"), -1);
    expect(&scene.client, "-ERR syntax error", "DYNCLUSTER BACKUP SAVED CUT 1 -1 1");
    expect(&scene.client, "+OK", "DYNCLUSTER BACKUP SAVED CUT 1700000000 90000 86400");
    client_close(&scene.client);
    node_stop(node);
    node_start(node);
    client_open(&scene.client, node->port);
    ck_assert_int_eq(node_info(node, "history_covered_seconds"), 90000);
    ck_assert_int_eq(node_info(node, "history_missing_seconds"), 0);

    (void)keep_until_cut(&scene);
    WAIT_FOR(node_info(node, "history_missing_seconds") > 80000);
    ck_assert_int_gt(node_info(node, "history_begin_time"), 1700000000);
    proc_run(&scene.said, "%s status --from %s", scene.tools, scene.from);
    ck_assert(show_matches("*The history reaches back to 20*Z, and covers *. Its --keep is 24 h.\n"
                           "*Warnings:*The history has lost 2* h that --keep*",
                           show_text(&scene.said)));
    shell(&scene, "mv h elsewhere");
    ck_assert_int_eq(proc_wait(scene.keeper), 1);
    scene.keeper = 0;
    ck_assert_uint_eq(proc_count_lines(scene.output, "was deleted or moved"), 1);

    /* A shorter --keep ends the warning, and one that is longer again brings none. */
    WAIT_FOR(strcmp(ask(&scene.client, "DYNCLUSTER BACKUP SAVED CUT 1 3600 3600"), "+OK") == 0 &&
             node_info(node, "history_keep_seconds") == 3600);
    ck_assert_int_eq(node_info(node, "history_missing_seconds"), 0);
    expect(&scene.client, "+OK", "DYNCLUSTER BACKUP SAVED CUT 1 3601 604800");
    ck_assert_int_eq(node_info(node, "history_missing_seconds"), 0);
    finish(&scene);
}
END_TEST

START_TEST(a_backup_waits_for_another) {
    struct scene scene;
    struct client other;
    begin(&scene);
    client_open(&other, scene.cluster->nodes[0].port);
    expect(&other, "[*", "DYNCLUSTER BACKUP START");
    const pid_t waiting = start_backup(&scene, "b", "--all");
    WAIT_FOR(proc_count_lines(scene.output, "Waiting for another backup") == 1);
    client_close(&other);
    ck_assert_int_eq(proc_wait(waiting), 0);
    tool(&scene, 0, "*keys: 1, checked\n", "verify b");
    finish(&scene);
}
END_TEST

/* On SMB a deleted file keeps its name while it is open. */
START_TEST(a_backup_makes_no_name_twice) {
    struct scene scene;
    char path[PATH_MAX];
    char events[4096];
    size_t made = 0;
    size_t unfinished = 0;
    begin(&scene);
    const int watch = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    shell(&scene, "mkdir b");
    ck_assert_int_ge(inotify_add_watch(watch, disk_path(path, scene.folder, "b"),
                                       IN_CREATE | IN_DELETE), /* equal neighbours are merged */
                     0);
    tool(&scene, 0, "*checked*", "backup b --from %s", scene.from);
    const ssize_t len = read(watch, events, sizeof events);
    for (ssize_t at = 0; at < len;) {
        struct inotify_event event;
        memcpy(&event, events + at, sizeof event);
        made += event.mask == IN_CREATE;
        unfinished += event.mask == IN_CREATE && !strcmp(events + at + sizeof event, "unfinished");
        at += (ssize_t)(sizeof event + event.len);
    }
    ck_assert_uint_eq(made, 4); /* the lock, the fetched rows, the backup, and its summary */
    ck_assert_uint_eq(unfinished, 1);
    close(watch);
    finish(&scene);
}
END_TEST

/* Of another machine's locks, NFS shows only those of files. And they can be lost. */
START_TEST(a_second_writer_is_kept_out) {
    struct scene scene;
    char path[PATH_MAX];
    begin(&scene);
    (void)keep_until_cut(&scene);
    const int lock = open(disk_path(path, scene.history, BACKUP_LOCK_NAME), O_RDWR | O_CLOEXEC);
    ck_assert(lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) != 0);
    shell(&scene, "touch h/000002.log");
    ck_assert_int_eq(proc_wait(scene.keeper), 1);
    scene.keeper = 0;
    ck_assert_uint_eq(proc_count_lines(scene.output, "another backup has begun to write"), 1);
    ck_assert_int_eq(flock(lock, LOCK_EX), 0);
    tool(&scene, 1, "*another backup is writing*", "backup h --follow --from %s", scene.from);
    close(lock);
    finish(&scene);
}
END_TEST

START_TEST(lost_and_found_does_not_hide_another_cluster) {
    struct scene scene;
    begin(&scene);
    (void)prctl(PR_CAPBSET_DROP, CAP_DAC_OVERRIDE); /* so root's programs cannot read it either */
    (void)prctl(PR_CAPBSET_DROP, CAP_DAC_READ_SEARCH);
    shell(&scene, "mkdir h && mkdir -m 0 h/lost+found");
    (void)keep_until_cut(&scene);
    stop_keeping(&scene);
    struct cluster *other = cluster_start(1, "");
    tool(&scene, 1, "*backups of another cluster*", "backup h --follow --from 127.0.0.1:%d",
         other->nodes[0].port);
    shell(&scene, "rmdir h/lost+found");
    cluster_free(&other);
    finish(&scene);
}
END_TEST

/* rsync lists the files first, and copies a log as it is when its turn comes. */
START_TEST(a_copy_lists_only_what_it_can_restore) {
    struct scene scene;
    char pattern[128];
    begin(&scene);
    (void)keep_until_cut(&scene);
    stop_keeping(&scene);
    const struct history_time_text last = history_time_show(summarize(&scene).last_ms);
    expect(&scene.client, "+OK", "SET k later");
    const struct history_time_text later = keep_until_cut(&scene);
    stop_keeping(&scene);
    shell(&scene, "cp -r h copy && rm copy/*/000002.incr");
    snprintf(pattern, sizeof pattern, "Warning: *number 2 is missing.\n* to %s\n", last.text);
    tool(&scene, 0, pattern, "history copy");
    tool(&scene, 0, "*keys: 1, checked\n", "verify copy");
    expect_restored(&scene, "copy", "latest", "\"first\"");
    ck_assert_ptr_nonnull(strstr(show_text(&scene.said), "are passed over"));
    tool(&scene, 1, "*number 2 is missing*", "restore copy --at %s --dir new", later.text);
    finish(&scene);
}
END_TEST

#define VALUE_BYTES ((size_t)1 << 20)
#define VALUE_COUNT (3 * ROW_SPOOL_PIECE_BYTES / VALUE_BYTES)

static void write_random_values(struct client *client) {
    char *value = malloc(VALUE_BYTES);
    const int source = open("/dev/urandom", O_RDONLY | O_CLOEXEC);
    for (size_t i = 0; i < VALUE_COUNT; i++) {
        char key[32];
        ck_assert_int_eq(read(source, value, VALUE_BYTES), VALUE_BYTES);
        const size_t lens[] = {3, (size_t)snprintf(key, sizeof key, "large:%zu", i), VALUE_BYTES};
        freeReplyObject(client_call(client, 3, (const char *[]){"SET", key, value}, lens));
    }
    close(source);
    free(value);
}

/* The tool holds one record at a time. verify compares the result with the node's checksums. */
START_TEST(a_backlog_is_written_in_pieces) {
    struct scene scene;
    char pattern[64];
    begin(&scene);
    (void)keep_until_cut(&scene);
    kill(scene.keeper, SIGSTOP);
    write_random_values(&scene.client);
    expect(&scene.client, "+OK", "SET k last");
    kill(scene.keeper, SIGCONT);
    (void)await_cut(&scene);
    stop_keeping(&scene);
    ck_assert_uint_lt(summarize(&scene).record_bytes, ROW_SPOOL_PIECE_BYTES + VALUE_BYTES);
    snprintf(pattern, sizeof pattern, "*keys: %zu, checked\n", VALUE_COUNT + 1);
    tool(&scene, 0, pattern, "verify h");
    tool(&scene, 0, "*\"last\"\n", "history h --only k");
    tool(&scene, 0, "*written: *", "history h --prefix large: >lines && cat lines");
    shell(&scene, "test -z \"$(grep written lines | cut -d ' ' -f 1 | uniq -d)\"");
    shell(&scene, "! ls h/unfinished*");
    finish(&scene);
}
END_TEST

/* The tool is upgraded before the node, and goes on in the same folder. */
START_TEST(a_history_of_the_last_release_goes_on) {
    struct scene scene;
    char folder[PATH_MAX];
    struct cluster *cluster = cluster_make(1, "");
    struct node *node = cluster->nodes;
    node->program = node_last_server();
    node_start(node);
    begin_with(&scene, cluster);
    (void)backup_folder_split(node_last_server(), folder);
    disk_path(scene.tools, folder, "redynamo-tools");
    (void)keep_until_cut(&scene);
    expect(&scene.client, "+OK", "SET k old");
    const struct history_time_text old = await_cut(&scene);
    tool(&scene, 1, "*another backup is writing*", "backup h --follow --from %s", scene.from);
    stop_keeping(&scene);
    use_tools_of_this_build(&scene);
    const long long told_s = node_info(node, "last_cut_time");
    (void)keep_until_cut(&scene);
    WAIT_FOR(node_info(node, "last_cut_time") > told_s + 4);

    client_close(&scene.client);
    node_stop(node);
    node->program = NULL;
    node_start(node);
    client_open(&scene.client, node->port);
    WAIT_FOR(node_info(node, "history_covered_seconds") > 0);
    ck_assert_int_le(node_info(node, "history_begin_time"), told_s);
    stop_keeping(&scene);
    tool(&scene, 0, "*keys: 1, checked\n", "verify h");
    expect_restored(&scene, "h", old.text, "\"old\"");
    finish(&scene);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("history_upkeep");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_test(own, a_wrong_clock_deletes_nothing);
    tcase_add_test(own, a_history_that_has_shrunk_is_reported);
    tcase_add_test(own, a_backup_waits_for_another);
    tcase_add_test(own, a_backup_makes_no_name_twice);
    tcase_add_test(own, a_second_writer_is_kept_out);
    tcase_add_test(own, lost_and_found_does_not_hide_another_cluster);
    tcase_add_test(own, a_copy_lists_only_what_it_can_restore);
    tcase_add_test(own, a_backlog_is_written_in_pieces);
    if (node_last_server() != NULL) {
        tcase_add_test(own, a_history_of_the_last_release_goes_on);
    }
    return run_tests(suite);
}
