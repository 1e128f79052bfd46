/* store/store_blocks: what a start makes of what killed processes and failed commits have left, and what the next start makes of that. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "store/blocks_engine/store_blocks.h"
#include "store/recovery/table_salvage.h"
#include "tests/lib/run.h"
#include "tests/lib/shim_vfs.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/must.h"

enum { BLOCK = 4096, KEYS = 1000 };

static struct rig rig;
static char reason[STORE_REASON_BYTES];

static void setup(void) {
    rig = (struct rig){.engine = RIG_BLOCKS, .vfs = SHIM_VFS, .memtable_bytes = 1 << 20};
    shim_register();
    rig_make_dir(&rig);
}

static void teardown(void) {
    rig.vfs = NULL;
    rig_close(&rig);
    shim_clear();
}

static struct store_key address(unsigned *key) {
    return rig_key(STORE_OBJECTS, (uint16_t)*key, key, sizeof *key, NULL, 0);
}

/* Row `key` gets the value `key`. */
static enum rd_err put(unsigned key) {
    rig.old_digest = 0;
    rig.new_digest = key + 1;
    MUST(rig_put_object(&rig, address(&key), &key, sizeof key, 0, false, true) == RD_OK);
    return rig_commit(&rig);
}

static void wait_for(pid_t pid) {
    int status;
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert_int_eq(status, 0);
}

/* The engine has merged journal1, and not emptied it yet, when it is killed; journal0 has what came since. */
static void first_life(void) {
    MUST(rig_start(&rig, reason) == RD_OK);
    MUST(put(1) == RD_OK);
    MUST(store_blocks_merge(rig.store) == RD_OK); /* journal0 is emptied, journal1 active */
    MUST(put(2) == RD_OK);
    /* Fill the memtable so that it rotates by itself; then wait until that is merged. */
    static uint8_t large[1 << 20];
    unsigned key = 1000;
    rig.new_digest = 7;
    MUST(rig_put_object(&rig, address(&key), large, sizeof large, 0, false, true) == RD_OK);
    MUST(rig_commit(&rig) == RD_OK);
    MUST(put(3) == RD_OK); /* journal0 */
    struct store_stats stats = {0};
    while (stats.merges < 2) {
        usleep(1000);
        store_stats(rig.store, &stats);
    }
    MUST(put(4) == RD_OK);
    _exit(0);
}

/* The next one is killed as well, a moment after its start. */
static void second_life(void) {
    if (rig_start(&rig, reason) != RD_OK) {
        fprintf(stderr, "second start: %s\n", reason);
        _exit(1);
    }
    MUST(put(5) == RD_OK);
    usleep(300000);
    _exit(0);
}

START_TEST(two_kills) {
    rig.fsync = (enum store_fsync)_i;
    pid_t pid = fork();
    if (pid == 0) {
        first_life();
    }
    wait_for(pid);
    pid = fork();
    if (pid == 0) {
        second_life();
    }
    wait_for(pid);
    enum rd_err err = rig_start(&rig, reason);
    ck_assert_msg(err == RD_OK, "third start: %s", reason);
    for (unsigned key = 1; key <= 5; key++) {
        struct blob *blob = NULL;
        err = rig_get(&rig, address(&key), &blob);
        ck_assert_msg(err == RD_OK, "mode %d, key %u: %s", _i, key, rd_err_name(err));
        blob_unref(blob);
    }
}
END_TEST

/* A synced commit fails though all of it was written; then the node is stopped, and started again. */
START_TEST(a_failed_commit_and_a_clean_stop) {
    rig.fsync = STORE_FSYNC_ALWAYS;
    MUST(rig_start(&rig, reason) == RD_OK);
    MUST(put(1) == RD_OK);
    shim_fail_flushes(true);
    ck_assert_int_eq(put(2), RD_EIO);
    shim_fail_flushes(false);
    store_close(&rig.store);
    enum rd_err err = rig_start(&rig, reason);
    ck_assert_msg(err == RD_OK, "%s", reason);
}
END_TEST

/* The same without a stop: the journal is merged while the process lives, and what came since is in the other one. */
static void fail_and_go_on(void) {
    MUST(rig_start(&rig, reason) == RD_OK);
    MUST(put(1) == RD_OK);
    shim_fail_flushes(true);
    MUST(put(2) == RD_EIO);
    shim_fail_flushes(false);
    MUST(store_blocks_merge(rig.store) == RD_OK);
    MUST(put(3) == RD_OK);
    _exit(0);
}

START_TEST(a_failed_commit_and_a_kill) {
    rig.fsync = STORE_FSYNC_ALWAYS;
    pid_t pid = fork();
    if (pid == 0) {
        fail_and_go_on();
    }
    wait_for(pid);
    enum rd_err err = rig_start(&rig, reason);
    ck_assert_msg(err == RD_OK, "%s", reason);
    unsigned key = 3;
    rig_expect(&rig, address(&key), &key, sizeof key);
}
END_TEST

/* Begins a trace with the files as they are; what the journals hold behind their first block is with the system, not on disk. `lost`: nor will it get there: the system
 * takes it for written. */
static void trace_what_is_there(bool lost) {
    static const char *const names[] = {"data.db", "data.db-wal", "data.blocks", "journal0",
                                        "journal1"};
    static uint8_t bytes[4 << 20];
    for (int i = 0; i < 5; i++) {
        char path[100];
        snprintf(path, sizeof path, "%s/%s", rig.dir, names[i]);
        int fd = open(path, O_RDONLY);
        ssize_t len = read(fd, bytes, sizeof bytes);
        ck_assert(len >= 0 && (size_t)len < sizeof bytes);
        close(fd);
        size_t safe = i < 3 ? (size_t)len : BLOCK;
        shim_note_write(path, bytes, safe, 0, true);
        shim_note_write(path, bytes + safe, (size_t)len - safe, safe, false);
        if (lost) {
            shim_note_loss(path);
        }
    }
}

/* Closes the store and opens what is left of it if power fails at step `at` of the trace. */
static void lose_power(size_t at) {
    struct shim_image *image = shim_image_new();
    store_close(&rig.store);
    for (size_t step = 0; step < at; step++) {
        shim_image_step(image);
    }
    rig.vfs = NULL;
    rig_close(&rig);
    rig_make_dir(&rig);
    shim_image_write(image, rig.dir, SHIM_LOSE_ALL, 1);
    shim_image_free(image);
    ck_assert_msg(rig_start(&rig, reason) == RD_OK, "%s", reason);
}

static void put_and_die(void) {
    MUST(rig_start(&rig, reason) == RD_OK);
    MUST(put(1) == RD_OK);
    _exit(0);
}

/* With `everysec`, what a killed process had acknowledged gets to the disk soon after the next start, though nobody writes. */
START_TEST(an_idle_start_after_a_kill) {
    rig.fsync = STORE_FSYNC_EVERYSEC;
    pid_t pid = fork();
    if (pid == 0) {
        put_and_die();
    }
    wait_for(pid);
    trace_what_is_there(false);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    size_t started = shim_steps();
    while (shim_steps() == started) { /* or the test's time is over */
        usleep(10000);
    }
    unsigned key = 1;
    lose_power(started + 1);
    rig_expect(&rig, address(&key), &key, sizeof key);
}
END_TEST

static void put_many_and_die(void) {
    MUST(rig_start(&rig, reason) == RD_OK);
    for (unsigned key = 0; key < KEYS; key++) {
        MUST(put(key) == RD_OK);
    }
    _exit(0);
}

/* The sync of a killed process had failed, which nobody told the next one. What that serves it must
 * have brought to disk: at once, or a second later. _i: its mode. */
START_TEST(a_start_after_a_failed_sync) {
    rig.fsync = STORE_FSYNC_EVERYSEC;
    pid_t pid = fork();
    if (pid == 0) {
        put_many_and_die();
    }
    wait_for(pid);
    rig.fsync = (enum store_fsync)_i;
    trace_what_is_there(true);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    size_t started = shim_steps();
    while (rig.fsync == STORE_FSYNC_EVERYSEC && shim_steps() == started) {
        usleep(10000);
    }
    lose_power(started + (rig.fsync == STORE_FSYNC_EVERYSEC));
    for (unsigned key = 0; key < KEYS; key++) {
        rig_expect(&rig, address(&key), &key, sizeof key);
    }
}
END_TEST

/* Where SQLite has the format in the file: the last of four bytes. */
static void at_format(bool write, uint8_t *format) {
    char path[4096];
    snprintf(path, sizeof path, "%s/data.db", rig.dir);
    int fd = open(path, O_RDWR);
    ck_assert_int_eq(write ? pwrite(fd, format, 1, 63) : pread(fd, format, 1, 63), 1);
    close(fd);
}

/* The last format is taken over; the version that wrote it refuses the file from then on. */
START_TEST(an_older_format_is_brought_up_to_date) {
    uint8_t format = 6;
    MUST(rig_start(&rig, reason) == RD_OK);
    store_close(&rig.store);
    at_format(true, &format);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    store_close(&rig.store);
    at_format(false, &format);
    ck_assert_int_eq(format, 8);
}
END_TEST

static const char *const files[] = {"data.db",  "data.db-wal", "data.db-shm",   "data.blocks",
                                    "journal0", "journal1",    "redynamo.lock", "."};
enum { FILES = sizeof files / sizeof *files };

static void each_file(void (*act)(const char *path, int arg), int arg) {
    char path[200];
    for (int i = 0; i < FILES; i++) {
        snprintf(path, sizeof path, "%s/%s", rig.dir, files[i]);
        act(path, arg);
    }
}

static void give(const char *path, int user) {
    MUST(chown(path, (uid_t)user, (gid_t)user) == 0 || errno == ENOENT);
}

/* A store that a killed process has left, of a user who needs rights to write files: root does
 * not. */
static void become_ordinary(void) {
    enum { NOBODY = 65534 };
    if (geteuid() == 0) {
        each_file(give, NOBODY);
        MUST(setgid(NOBODY) == 0 && setuid(NOBODY) == 0);
    }
}

static void expect_refusal(const char *name) {
    char path[200];
    struct stat st;
    snprintf(path, sizeof path, "%s/%s", rig.dir, name);
    if (stat(path, &st) != 0) { /* a clean stop leaves no log */
        return;
    }
    MUST(chmod(path, st.st_mode & ~(mode_t)0222) == 0);
    enum rd_err err = rig_start(&rig, reason);
    if (err != RD_EIO || strstr(reason, name[0] == '.' ? rig.dir : path) == NULL) {
        fprintf(stderr, "%s is read-only: %s, %s\n", name, rd_err_name(err), reason);
        _exit(1);
    }
    MUST(chmod(path, st.st_mode) == 0);
}

/* What a node cannot write is said at its start, not when it has acknowledged what was to go there.
 * _i: the file; whether the last process was killed. */
START_TEST(a_read_only_file) {
    unsigned key = 1;
    pid_t pid = fork();
    if (pid == 0) {
        put_and_die();
    }
    wait_for(pid);
    if (_i < FILES) {
        ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
        store_close(&rig.store);
    }
    pid = fork();
    if (pid == 0) {
        become_ordinary();
        expect_refusal(files[_i % FILES]);
        _exit(rig_start(&rig, reason) == RD_OK ? 0 : 1);
    }
    wait_for(pid);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    rig_expect(&rig, address(&key), &key, sizeof key);
}
END_TEST

/* Keys in the table, some of which have a newer value in the journals. */
static void put_twice_and_die(void) {
    MUST(rig_start(&rig, reason) == RD_OK);
    for (unsigned key = 0; key < KEYS; key++) {
        MUST(put(key) == RD_OK);
    }
    MUST(store_blocks_merge(rig.store) == RD_OK);
    for (unsigned key = 0; key < KEYS; key += 3) {
        rig.old_digest = key + 1;
        rig.new_digest = key + 2;
        MUST(rig_put_object(&rig, address(&key), "new", 3, 0, true, true) == RD_OK);
        MUST(rig_commit(&rig) == RD_OK);
    }
    _exit(0);
}

static void damage_a_block(void) {
    char path[100];
    snprintf(path, sizeof path, "%s/data.blocks", rig.dir);
    int fd = open(path, O_RDWR);
    ck_assert_int_eq(pwrite(fd, "damage", 6, 5 * BLOCK + 100), 6);
    close(fd);
    ck_assert_int_eq(table_mark_damaged(rig.dir, true), RD_OK);
}

struct watcher {
    const char *unwanted; /* what he puts an end to */
    unsigned looked;      /* so often he heard that all blocks are looked through */
};

static bool go_on(void *arg, const char *what, double share) {
    struct watcher *watcher = arg;
    (void)share;
    watcher->looked += strcmp(what, "looking through all blocks") == 0;
    return watcher->unwanted == NULL || strcmp(what, watcher->unwanted) != 0;
}

/* The blocks were looked through when a start was ended: the next one need not do that again, and
 * counts what is there. _i: when. */
START_TEST(a_start_is_ended_behind_the_longest_part) {
    static const char *const steps[] = {"reading the journals", "merging what the journals have"};
    struct watcher watcher = {.unwanted = steps[_i]};
    unsigned there = 0;
    pid_t pid = fork();
    if (pid == 0) {
        put_twice_and_die();
    }
    wait_for(pid);
    damage_a_block();
    rig.watch = (struct start_watch){go_on, &watcher};
    ck_assert_int_eq(rig_start(&rig, reason), RD_ECLOSED);
    ck_assert_uint_gt(watcher.looked, 0);
    watcher = (struct watcher){0};
    ck_assert_msg(rig_start(&rig, reason) == RD_OK, "%s", reason);
    ck_assert_uint_eq(watcher.looked, 0);
    for (unsigned key = 0; key < KEYS; key++) {
        struct blob *blob = NULL;
        enum rd_err err = rig_get(&rig, address(&key), &blob);
        ck_assert(err == RD_OK || (err == RD_ENOTFOUND && key % 3 != 0));
        there += err == RD_OK;
        blob_unref(blob);
    }
    ck_assert(there > KEYS / 2 && there < KEYS);
    ck_assert_uint_eq(store_live_count(rig.store, 0, 16383), there);
    ck_assert(!table_is_damaged(rig.dir));
    store_close(&rig.store);
    ck_assert_uint_eq(store_blocks_check(rig.dir, stderr), 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("store, starts after a kill");
    TCase *tcase = tcase_create("starts");
    tcase_set_timeout(tcase, 60);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_loop_test(tcase, two_kills, 0, 3);
    tcase_add_test(tcase, a_failed_commit_and_a_clean_stop);
    tcase_add_test(tcase, a_failed_commit_and_a_kill);
    tcase_add_test(tcase, an_idle_start_after_a_kill);
    tcase_add_loop_test(tcase, a_start_after_a_failed_sync, STORE_FSYNC_ALWAYS,
                        STORE_FSYNC_EVERYSEC + 1);
    tcase_add_loop_test(tcase, a_read_only_file, 0, 2 * FILES);
    tcase_add_loop_test(tcase, a_start_is_ended_behind_the_longest_part, 0, 2);
    tcase_add_test(tcase, an_older_format_is_brought_up_to_date);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
