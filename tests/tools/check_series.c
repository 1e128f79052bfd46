/* Incremental backups that rest on the summary of their series (tools/backup/backup_summary.h).
 * `verify`, which reads all rows and never looks at a summary, is the judge. */
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/prng.h"
#include "redis-tests/lib/client.h"
#include "redis-tests/lib/cluster.h"
#include "redis-tests/lib/run.h"
#include "redis-tests/lib/show.h"
#include "store/common/disk.h"
#include "tools/backup/backup_summary.h"

#define KEYS 8000
#define TOOLS "src/redynamo-tools"

struct scene {
    struct cluster *cluster;
    struct client client;
    char folder[PROC_PATH]; /* the series is in its folder b */
    char series[PATH_MAX];
    struct buf said;
};

/* Returns the exit status; scene->said has the output. */
__attribute__((format(printf, 2, 3))) static int shell(struct scene *scene, const char *format,
                                                       ...) {
    char line[4 * PROC_PATH];
    va_list list;
    va_start(list, format);
    vsnprintf(line, sizeof line, format, list);
    va_end(list);
    buf_free(&scene->said);
    return proc_run(&scene->said, "cd %s && %s", scene->folder, line);
}

/* The number behind `text` in the last output. */
static long long said_number(struct scene *scene, const char *text) {
    const char *at = strstr(show_text(&scene->said), text);
    ck_assert_msg(at != NULL, "no %s in: %.1000s", text, show_text(&scene->said));
    return at != NULL ? strtoll(at + strlen(text), NULL, 10) : 0;
}

/* The output has "rchar: " too, with all that the tool has read from files and from the node. */
static int back_up_with(struct scene *scene, const char *tools) {
    return shell(scene, "%s backup b --from 127.0.0.1:%d && cat /proc/$$/io", tools,
                 scene->cluster->nodes[0].port);
}

static void back_up(struct scene *scene) {
    ck_assert_msg(back_up_with(scene, proc_built(TOOLS)) == 0, "%.1000s", show_text(&scene->said));
}

/* After a backup, which has counted the keys too. */
static void verify(struct scene *scene) {
    const long long keys = said_number(scene, "keys: ");
    ck_assert_msg(shell(scene, "%s verify b", proc_built(TOOLS)) == 0, "%.1000s",
                  show_text(&scene->said));
    ck_assert_int_eq(said_number(scene, "keys: "), keys);
}

/* Database 1 gets the keys 1 and so on. `server` may be NULL. */
static void begin(struct scene *scene, const char *server, const char *engine, int value_bytes) {
    char directives[128];
    snprintf(directives, sizeof directives, "request-timeout 60000\nstorage-engine %s\n", engine);
    *scene = (struct scene){.cluster = cluster_start_as(server, 1, directives)};
    proc_temp_dir(scene->folder);
    disk_path(scene->series, scene->folder, "b");
    client_open(&scene->client, scene->cluster->nodes[0].port);
    expect(&scene->client, "+OK", "SELECT 1");
    for (int first = 1; first <= KEYS; first += 500) {
        expect(&scene->client, "nil",
               "EVAL \"for i = %d, %d do redis.call('SET', i, string.rep('v', %d)) end\" 0", first,
               first + 499, value_bytes);
    }
}

static void end(struct scene *scene) {
    client_close(&scene->client);
    cluster_free(&scene->cluster);
    buf_free(&scene->said);
}

static void change_a_few(struct scene *scene, int round) {
    for (int key = 1; key <= KEYS; key += 100) {
        expect(&scene->client, "+OK", "SET %d %d", key, round);
    }
}

/* The files have 32 MB, and the node's leaves come as 4 MB. _i: 1 if the summary is lost. */
START_TEST(few_changes_make_little_work) {
    struct scene scene;
    begin(&scene, NULL, "blocks", 4000);
    back_up(&scene);
    const long long full = said_number(&scene, "bytes fetched, ");
    if (_i == 1) {
        ck_assert_int_eq(shell(&scene, "rm b/" BACKUP_SUMMARY_NAME), 0);
        back_up(&scene);
        ck_assert_int_gt(said_number(&scene, "rchar: "), full);
    }
    change_a_few(&scene, 0);
    back_up(&scene);
    ck_assert_int_lt(said_number(&scene, "checked\n"), full / 20);
    ck_assert_int_lt(said_number(&scene, "rchar: "), full / 2);
    verify(&scene);
    end(&scene);
}
END_TEST

/* Large hashes have tree nodes. Flushed keys and forgotten collections leave rows to erase. */
static void change_at_random(struct scene *scene, struct prng *prng) {
    struct client *client = &scene->client;
    expect(client, "+OK", "SELECT %d", (int)prng_below(prng, 2));
    for (uint64_t count = prng_below(prng, 30); count > 0; count--) {
        const int key = (int)prng_below(prng, 2 * KEYS);
        const uint64_t kind = prng_below(prng, 10);
        if (kind < 4) {
            expect(client, "+OK", "SET %d %d", key, (int)count);
        } else if (kind < 6) {
            expect(client, ":*", "DEL %d", key);
        } else if (kind < 7) {
            expect(client, ":*", "DEL large%d", key % 3);
        } else if (kind < 9) {
            expect(client, ":*", "HSET large%d %d changed", key % 3, key % 600);
        } else {
            expect(client, "nil",
                   "EVAL \"for i = 1, 600 do redis.call('HSET', KEYS[1], i, string.rep('x', 300)) "
                   "end\" 1 large%d",
                   key % 3);
        }
    }
}

/* _i: 1 for sqlite. */
START_TEST(a_series_of_random_changes_is_whole) {
    struct scene scene;
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i + 1);
    begin(&scene, NULL, _i == 0 ? "blocks" : "sqlite", 200);
    for (int round = 0; round < 12; round++) {
        change_at_random(&scene, &prng);
        back_up(&scene);
        ck_assert_ptr_null(strstr(show_text(&scene.said), "Warning"));
        verify(&scene);
    }
    end(&scene);
}
END_TEST

/* ---- a table with many sorted runs ----------------------------------------------------------- */

#define MANY_KEYS 70000 /* enough for fine leaves */

static void set_keys(struct scene *scene, int first, int last, int step, char letter) {
    expect(&scene->client, "nil",
           "EVAL \"for i = %d, %d, %d do redis.call('SET', i, ('%c'):rep(200)) end\" 0", first,
           last, step, letter);
}

/* maxmemory makes memtables of 8 MB, and each backup merges one. No scrub reads meanwhile. */
static void begin_with_runs(struct scene *scene) {
    begin(scene, NULL, "blocks\nmaxmemory 128mb\nstorage-compression none\nanti-entropy no", 200);
    for (int first = KEYS + 1; first <= MANY_KEYS; first += 1000) {
        set_keys(scene, first, first + 999, 1, 'v');
    }
    WAIT_FOR(proc_run(NULL, "find %s/data -name data.leaves -size +49152c | grep -q .",
                      scene->cluster->nodes[0].dir) == 0);
    back_up(scene);
    ck_assert_int_gt(client_info(&scene->client, "store_runs"), 0);
}

/* One that has been merged is kept until nobody has written for a while. */
static void await_empty_memtables(struct scene *scene) {
    WAIT_FOR(client_info(&scene->client, "store_memtable_rows") == 0);
}

/* What the node has read from files. */
static long long count_read_bytes(struct scene *scene) {
    ck_assert_int_eq(shell(scene, "cat /proc/%d/io", (int)scene->cluster->nodes[0].pid), 0);
    return said_number(scene, "rchar: ");
}

/* A larger table has more runs, and a scan reads a block of each. So the work stays in proportion
 * only if the node finds changes without the older runs. 1% of the keys change each time: in the
 * even rounds they are in the memtable, and in the odd ones half are in the newest run. */
START_TEST(the_work_for_a_change_does_not_grow_with_the_runs) {
    struct scene scene;
    begin_with_runs(&scene);
    const long long full = said_number(&scene, "bytes fetched, ");
    await_empty_memtables(&scene);
    for (int round = 0; round < 4; round++) {
        set_keys(&scene, 1 + round, MANY_KEYS, 200, 'a');
        if (round % 2 == 1) {
            ck_assert_int_eq(shell(&scene, "%s backup other --from 127.0.0.1:%d", proc_built(TOOLS),
                                   scene.cluster->nodes[0].port),
                             0);
            await_empty_memtables(&scene);
        }
        set_keys(&scene, 101 + round, MANY_KEYS, 200, 'b');
        const long long read_before = count_read_bytes(&scene);
        back_up(&scene);
        ck_assert_int_lt(said_number(&scene, "checked\n"), full / 100 * 3 / 2);
        ck_assert_int_lt(count_read_bytes(&scene) - read_before, full / 100 * 3);
    }
    back_up(&scene);
    verify(&scene);
    end(&scene);
}
END_TEST

/* A recent row may be replaced or erased before the backup's moment, or name new tree nodes. */
START_TEST(recent_rows_that_change_meanwhile_are_not_kept) {
    char line[256];
    struct scene scene;
    struct prng prng;
    prng_seed(&prng, 3);
    begin_with_runs(&scene);
    snprintf(line, sizeof line,
             "exec redis-cli -p %d -n 1 -r -1 -i 0.001 EVAL \"local n = redis.call('INCR', 'n') "
             "redis.call('SET', n %% 300, n) redis.call('DEL', (n + 7) %% 300) "
             "redis.call('HSET', 'large0', n %% 900, n)\" 0",
             scene.cluster->nodes[0].port);
    const pid_t writer = proc_start((char *const[]){"sh", "-c", line, NULL}, NULL, "/dev/null");
    expect_soon(&scene.client, ":1", "EXISTS n");
    for (int round = 0; round < 8; round++) {
        change_at_random(&scene, &prng);
        back_up(&scene);
        ck_assert_ptr_null(strstr(show_text(&scene.said), "Warning"));
    }
    kill(writer, SIGKILL);
    proc_wait(writer);
    verify(&scene);
    end(&scene);
}
END_TEST

/* ---- damage, and other releases -------------------------------------------------------------- */

/* Damages the full backup as a disk does, without a trace in the file's times. */
static void rot(struct scene *scene, int offset) {
    char reason[STORE_REASON_BYTES];
    struct backup *backup = calloc(1, sizeof *backup);
    bool is_summarized = false;
    ck_assert_int_eq(backup_summary_open(backup, scene->series, 1, &is_summarized, reason), RD_OK);
    ck_assert(is_summarized);
    ck_assert_int_eq(
        shell(scene, "printf XXXX | dd bs=1 conv=notrunc seek=%d of=b/000001.full", offset), 0);
    buf_free(&backup->stamps);
    ck_assert_int_eq(backup_summary_save(backup, scene->series), RD_OK);
    backup_close(backup);
    free(backup);
}

/* _i 0: a program has written to the file. 1: the disk has, at rows that are replaced. 2: at rows
 * that never change, which shows when it is their turn. */
START_TEST(a_damaged_series_is_not_continued) {
    struct scene scene;
    int backups = 0;
    begin(&scene, NULL, "blocks", 200);
    back_up(&scene);
    if (_i == 0) {
        ck_assert_int_eq(
            shell(&scene, "printf XXXX | dd bs=1 conv=notrunc seek=1500000 of=b/000001.full"), 0);
    } else {
        rot(&scene, 1500000);
    }
    if (_i == 1) {
        expect(&scene.client, "+OK", "FLUSHDB");
    }
    while (backups < BACKUP_SUMMARY_TURNS && back_up_with(&scene, proc_built(TOOLS)) == 0) {
        backups++;
    }
    ck_assert_int_lt(backups, _i == 2 ? BACKUP_SUMMARY_TURNS : 1);
    ck_assert_int_eq(back_up_with(&scene, proc_built(TOOLS)), 1);
    ck_assert_int_gt(said_number(&scene, "000001.full is damaged, behind byte "), 1000000);
    ck_assert_ptr_nonnull(strstr(show_text(&scene.said), "--full makes"));
    end(&scene);
}
END_TEST

/* Changes one byte of a section, or shortens it. With `seed` its checksum is made to fit. */
static void spoil_section(const char *path, const struct buf *whole, uint64_t seed,
                          struct prng *prng) {
    uint8_t *bytes = malloc(buf_len(whole));
    uint64_t head[2];
    size_t at = strlen("Redynamo backup summary 1\n");
    memcpy(bytes, buf_data(whole), buf_len(whole));
    memcpy(head, bytes + at, sizeof head);
    for (uint64_t skipped = prng_below(prng, 10); skipped > 0; skipped--) {
        at += sizeof head + head[0];
        memcpy(head, bytes + at, sizeof head);
    }
    if (head[0] > 0) {
        bytes[at + sizeof head + prng_below(prng, head[0] < 64 ? head[0] : 64)] ^=
            (uint8_t)(1U << prng_below(prng, 8));
    }
    head[0] -= prng_below(prng, 4) == 0 && head[0] > 0;
    head[1] = hash_xxh64(bytes + at + sizeof head, head[0], seed + at);
    memcpy(bytes + at, head, sizeof head);
    FILE *file = fopen(path, "w");
    ck_assert(file != NULL && fwrite(bytes, buf_len(whole), 1, file) == 1 && fclose(file) == 0);
    free(bytes);
}

/* One that is damaged is not used. One that is made up must only not crash the tool. */
START_TEST(a_spoiled_summary_does_no_harm) {
    char path[PATH_MAX];
    char reason[STORE_REASON_BYTES];
    struct scene scene;
    struct prng prng;
    struct backup *backup = calloc(1, sizeof *backup);
    prng_seed(&prng, 1);
    begin(&scene, NULL, "blocks", 1);
    expect(&scene.client, "nil", "EVAL \"for i = 1, 2000 do redis.call('HSET', 'h', i, i) end\" 0");
    back_up(&scene);
    ck_assert_int_eq(shell(&scene, "cat b/" BACKUP_SUMMARY_NAME), 0);
    struct buf whole = scene.said;
    scene.said = (struct buf){0};
    ck_assert_int_eq(backup_open_files(backup, scene.series, 1, reason), RD_OK);
    const uint64_t id = backup->facts.id;
    for (int round = 0; round < 40; round++) {
        bool is_summarized = false;
        const bool fits = round % 4 != 3;
        backup_close(backup);
        spoil_section(disk_path(path, scene.series, BACKUP_SUMMARY_NAME), &whole, fits ? id : 0,
                      &prng);
        const enum rd_err err =
            backup_summary_open(backup, scene.series, 1, &is_summarized, reason);
        ck_assert(fits || !is_summarized);
        ck_assert(is_summarized || (err == RD_OK && backup->keys == KEYS + 1));
    }
    back_up(&scene);
    verify(&scene);
    backup_close(backup);
    free(backup);
    buf_free(&whole);
    end(&scene);
}
END_TEST

/* The tools of both releases take turns. _i: 1 if the node has the last release. */
START_TEST(a_series_is_shared_with_the_last_release) {
    char folder[PATH_MAX];
    char last_tools[PATH_MAX];
    struct scene scene;
    (void)backup_folder_split(node_last_server(), folder);
    disk_path(last_tools, folder, "redynamo-tools");
    begin(&scene, _i == 1 ? node_last_server() : NULL, "blocks", 200);
    for (int round = 0; round < 5; round++) {
        change_a_few(&scene, round);
        ck_assert_int_eq(back_up_with(&scene, round % 3 == 0 ? last_tools : proc_built(TOOLS)), 0);
        verify(&scene);
    }
    ck_assert_int_eq(shell(&scene, "%s verify b/000005.incr", last_tools), 0);
    end(&scene);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("series");
    TCase *own = run_group(suite, NULL, NULL);
    tcase_add_loop_test(own, few_changes_make_little_work, 0, 2);
    tcase_add_loop_test(own, a_series_of_random_changes_is_whole, 0, 2);
    tcase_add_test(own, the_work_for_a_change_does_not_grow_with_the_runs);
    tcase_add_test(own, recent_rows_that_change_meanwhile_are_not_kept);
    tcase_add_loop_test(own, a_damaged_series_is_not_continued, 0, 3);
    tcase_add_test(own, a_spoiled_summary_does_no_harm);
    if (node_last_server() != NULL) {
        tcase_add_loop_test(own, a_series_is_shared_with_the_last_release, 0, 2);
    }
    return run_tests(suite);
}
