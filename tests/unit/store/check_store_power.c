/* Both engines on disk on a disk that loses what was not synced, and on one that fails: over the steps of a scripted life. The life
 * has merges, journal switches and resets, a change of mode, a close and a new start. RD_LONG=yes: every step with every kind of loss, every
 * operation failing; else a part of them. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/prng.h"
#include "store/common/timing.h"
#include "store/directory/open.h"
#include "store/recovery/table_salvage.h"
#include "tests/lib/run.h"
#include "tests/lib/shim_vfs.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/must.h"

enum { KEYS = 24, COMMITS = 60, VALUE = 150 };

static struct rig rig;
static char reason[STORE_REASON_BYTES];

static void setup(void) {
    rig = (struct rig){.engine = RIG_BLOCKS, .vfs = SHIM_VFS, .memtable_bytes = 4500};
    shim_register();
    rig_make_dir(&rig);
}

/* The rows are more than a memtable holds, so the table gets runs. */
static void setup_runs(void) {
    setup();
    rig.memtable_bytes = 2400;
}

static void setup_sqlite(void) {
    setup();
    rig.engine = RIG_SQLITE;
}

static void teardown(void) {
    rig.vfs = NULL;
    rig_close(&rig);
    shim_clear();
}

/* Commit n puts keys n % KEYS and n * 7 % KEYS with the number n, erased if n is a multiple of 5. */
static void keys_of(unsigned n, unsigned keys[2]) {
    keys[0] = n % KEYS;
    keys[1] = (n * 7 + 3) % KEYS;
    if (keys[0] == keys[1]) {
        keys[1] = (keys[1] + 1) % KEYS;
    }
}

static void model_apply(unsigned model[KEYS], unsigned n) {
    unsigned keys[2];
    keys_of(n, keys);
    for (int i = 0; i < 2; i++) {
        model[keys[i]] = n % 5 == 0 ? 0 : n;
    }
}

/* Of the rows of commit n, or of none if that is 0. */
static uint64_t due_of(unsigned n) {
    return n % 4 == 0 ? 0 : 1 + n % 7;
}

/* True if a scan of due rows finds just those of the model that have a time. */
static bool lists_due(const unsigned model[KEYS]) {
    struct rig_rows due = rig_scan_due(&rig, INT64_MAX, KEYS);
    size_t missing = 0;
    for (unsigned key = 0; key < KEYS; key++) {
        missing += due_of(model[key]) != 0;
    }
    for (size_t i = 0; i < due.count; i++) {
        unsigned key;
        memcpy(&key, due.rows[i].key, sizeof key);
        missing -= due.rows[i].due_ms == due_of(model[key]);
    }
    rig_rows_free(&due);
    return missing == 0;
}

static enum rd_err commit(unsigned model[KEYS], unsigned n) {
    unsigned keys[2];
    uint8_t value[VALUE];
    keys_of(n, keys);
    memset(value, (int)n, sizeof value);
    memcpy(value, &n, sizeof n);
    for (int i = 0; i < 2; i++) {
        struct store_key at =
            rig_key(STORE_OBJECTS, (uint16_t)(keys[i] * 600), &keys[i], sizeof keys[i], NULL, 0);
        bool is = n % 5 != 0;
        bool was = model[keys[i]] != 0;
        rig.old_digest = model[keys[i]];
        rig.new_digest = is ? n : 0;
        (void)rig_put_object(&rig, at, is ? value : NULL, sizeof value, is ? due_of(n) : 0, was,
                             is);
    }
    return rig_commit(&rig);
}

/* What the store holds, as a model; false if a value is not what was written. */
static bool look(unsigned found[KEYS]) {
    for (unsigned key = 0; key < KEYS; key++) {
        struct store_key at =
            rig_key(STORE_OBJECTS, (uint16_t)(key * 600), &key, sizeof key, NULL, 0);
        struct blob *blob = NULL;
        enum rd_err err = rig_get(&rig, at, &blob);
        found[key] = 0;
        if (err == RD_OK) {
            uint8_t value[VALUE];
            memcpy(&found[key], blob->bytes, sizeof found[key]);
            memset(value, (int)found[key], sizeof value);
            memcpy(value, &found[key], sizeof found[key]);
            bool same = blob->len == VALUE && memcmp(value, blob->bytes, VALUE) == 0;
            blob_unref(blob);
            if (!same) {
                return false;
            }
        } else if (err != RD_ENOTFOUND) {
            return false;
        }
    }
    return lists_due(found);
}

/* Is it the state after some commit from `first` to `last`? Returns which, or -1. */
static int state_of(const unsigned found[KEYS], unsigned first, unsigned last) {
    unsigned model[KEYS] = {0};
    for (unsigned n = 0; n <= last; n++) {
        if (n > 0) {
            model_apply(model, n);
        }
        if (n >= first && memcmp(model, found, sizeof model) == 0) {
            return (int)n;
        }
    }
    return -1;
}

/* Rows that are there for a while: the room that they took is given back. */
static void put_ballast(bool there) {
    static const uint8_t bytes[3 * 4096];
    for (unsigned i = 0; i < 12; i++) {
        struct store_key at = rig_key(STORE_HINTS, 7, &i, sizeof i, NULL, 0);
        (void)rig_put(&rig, at, there ? bytes : NULL, sizeof bytes);
    }
}

static off_t room_taken(void) {
    struct stat file;
    char path[400];
    snprintf(path, sizeof path, "%s/data.blocks", rig.dir);
    ck_assert_int_eq(stat(path, &file), 0);
    return file.st_blocks * 512;
}

static void start(void) {
    enum rd_err err = rig_start(&rig, reason);
    ck_assert_msg(err == RD_OK, "%s", reason);
}

/* The scripted life. Marks each commit that was acknowledged; strongly, what must survive a power failure in any mode. */
static void live(enum store_fsync mode) {
    unsigned model[KEYS] = {0};
    rig.fsync = mode;
    start();
    for (unsigned n = 1; n <= COMMITS; n++) {
        if (n == 8 || n == 12) {
            put_ballast(n == 8);
        }
        ck_assert_int_eq(commit(model, n), RD_OK);
        model_apply(model, n);
        shim_mark(n, false);
        if (mode == STORE_FSYNC_ALWAYS) {
            shim_mark(n, true);
        }
        if (n % 16 == 0 && mode != STORE_FSYNC_ALWAYS) {
            ck_assert_int_eq(store_set_fsync(rig.store, STORE_FSYNC_ALWAYS), RD_OK);
            shim_mark(n, true);
            ck_assert_int_eq(store_set_fsync(rig.store, mode), RD_OK);
        }
        if (n == COMMITS / 2) {
            store_close(&rig.store);
            start();
        }
        if (n % 9 == 0) {
            ck_assert_int_eq(rig_merge(&rig), RD_OK);
            ck_assert(n != 9 || rig.engine == RIG_SQLITE || room_taken() > 100000);
        }
    }
    struct store_stats stats;
    store_stats(rig.store, &stats);
    ck_assert((stats.runs > 0) == (rig.memtable_bytes < KEYS * VALUE));
    store_close(&rig.store);
    ck_assert(rig.engine == RIG_SQLITE || room_taken() < 50000);
}

static void empty_dir(void) {
    DIR *dir = opendir(rig.dir);
    ck_assert_ptr_nonnull(dir);
    for (struct dirent *entry; (entry = readdir(dir)) != NULL;) {
        char name[400];
        snprintf(name, sizeof name, "%s/%s", rig.dir, entry->d_name);
        unlink(name);
    }
    closedir(dir);
}

static void expect_sound(const char *when) {
    char text[2000] = "";
    FILE *file = fmemopen(text, sizeof text, "w");
    uint64_t problems = store_check(rig.dir, file);
    fclose(file);
    ck_assert_msg(problems == 0, "%s: %s", when, text);
}

/* One power failure: what is left is a whole state, not before what was safe, not after what was asked for. */
static void fail_power(const struct shim_image *image, size_t step, enum shim_loss loss) {
    unsigned found[KEYS];
    unsigned acked = (unsigned)shim_image_mark(image, false);
    unsigned safe = (unsigned)shim_image_mark(image, true);
    char when[100];
    empty_dir();
    shim_image_write(image, rig.dir, loss, step);
    rig.vfs = NULL;
    enum rd_err err = rig_start(&rig, reason);
    snprintf(when, sizeof when, "step %zu, loss %d, acknowledged %u, safe %u", step, (int)loss,
             acked, safe);
    ck_assert_msg(err == RD_OK, "%s: %s", when, reason);
    ck_assert_msg(look(found), "%s: a damaged value", when);
    int state = state_of(found, safe, acked + 1);
    ck_assert_msg(state >= 0, "%s: a mix", when);
    store_close(&rig.store);
    if (step % 4 == 0) {
        expect_sound(when);
    }
}

START_TEST(power_failures_leave_a_prefix) {
    enum store_fsync mode = (enum store_fsync)(_i % 3);
    enum shim_loss loss = (enum shim_loss)(_i / 3);
    live(mode);
    struct shim_image *image = shim_image_new();
    size_t steps = shim_steps();
    ck_assert_uint_gt(steps, 200);
    size_t stride = test_long() ? 1 : loss == SHIM_LOSE_SOME ? 11 : 29;
    stride *= test_is_slow() ? 3 : 1;
    stride += rig.engine == RIG_SQLITE && !test_long() ? 4 * stride + 2 : 0; /* it has more steps */
    for (size_t step = 0; step < steps; step++) {
        shim_image_step(image);
        if (step % stride == 0) {
            fail_power(image, step, loss);
        }
    }
    shim_image_free(image);
}
END_TEST

/* A process that ends while its merge waits for the write-ahead log to be synced: what it wrote is with the system, not on disk. */
static void die_in_a_merge(void) {
    unsigned model[KEYS] = {0};
    enum { COMMIT = 3 }; /* the blocks are synced before, and the head of the log */
    start();
    for (unsigned n = 1; n <= 30; n++) {
        if (commit(model, n) != RD_OK || (n == 20 && rig_merge(&rig) != RD_OK)) {
            _exit(1);
        }
        model_apply(model, n);
    }
    shim_fail(SHIM_SYNC, COMMIT, true, false);
    _exit(rig_merge(&rig) == RD_EIO ? 0 : 1);
}

/* Begins a trace with the files as they are. `lost`: what the write-ahead log has will never get to
 * the disk, whatever the system says. */
static void trace_what_is_there(bool lost) {
    DIR *dir = opendir(rig.dir);
    ck_assert_ptr_nonnull(dir);
    for (struct dirent *entry; (entry = readdir(dir)) != NULL;) {
        static uint8_t bytes[32 << 20];
        char path[400];
        snprintf(path, sizeof path, "%s/%s", rig.dir, entry->d_name);
        if (strncmp(entry->d_name, "data.", 5) == 0 || strncmp(entry->d_name, "journal", 7) == 0) {
            int fd = open(path, O_RDONLY);
            ssize_t len = read(fd, bytes, sizeof bytes);
            ck_assert(len >= 0 && (size_t)len < sizeof bytes);
            close(fd);
            if (strstr(path, "-shm") == NULL) {
                shim_note_write(path, bytes, (size_t)len, 0, strstr(path, "-wal") == NULL);
            }
            if (lost && strstr(path, "-wal") != NULL) {
                shim_note_loss(path);
            }
        }
    }
    closedir(dir);
}

/* The next start finds what was merged, and empties the journal that has it, too: not before the merge is on disk. _i: 1: the sync that the merge waited for has failed,
 * which the next start does not hear of. */
START_TEST(a_killed_merge_and_then_no_power) {
    unsigned found[KEYS];
    rig.fsync = STORE_FSYNC_ALWAYS;
    rig.memtable_bytes = 1 << 20;
    pid_t pid = fork();
    if (pid == 0) {
        die_in_a_merge();
    }
    int status;
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert_int_eq(status, 0);
    trace_what_is_there(_i == 1);
    shim_mark(30, false);
    shim_mark(30, true);
    size_t before = shim_steps();
    start();
    ck_assert(look(found));
    ck_assert_int_eq(state_of(found, 30, 30), 30);
    store_close(&rig.store);
    struct shim_image *image = shim_image_new();
    for (size_t step = 0, steps = shim_steps(); step < steps; step++) {
        shim_image_step(image);
        if (step >= before && (test_long() || (steps - step) % 5 == 1)) {
            fail_power(image, step, SHIM_LOSE_ALL);
            fail_power(image, step, SHIM_LOSE_SOME);
        }
    }
    shim_image_free(image);
}
END_TEST

/* Goes on behind commit `last`: merges, failures, changes of mode and new starts as `seed` says. Returns the last commit. */
static unsigned live_on(enum store_fsync mode, unsigned last, uint64_t seed) {
    unsigned model[KEYS] = {0};
    struct prng prng;
    prng_seed(&prng, seed);
    for (unsigned n = 1; n <= last; n++) {
        model_apply(model, n);
    }
    for (unsigned n = last + 1; n <= last + 30; n++) {
        shim_fail_flushes(prng_chance(&prng, 1, 12));
        enum rd_err err = commit(model, n);
        shim_fail_flushes(false);
        for (int tries = 0; tries < 10000 && err != RD_OK; tries++) {
            usleep(tries > 0 ? 1000 : 0);
            err = commit(model, n);
        }
        ck_assert_int_eq(err, RD_OK);
        model_apply(model, n);
        shim_mark(n, false);
        if (mode == STORE_FSYNC_ALWAYS) {
            shim_mark(n, true);
        }
        if (prng_chance(&prng, 1, 12) && rig_merge(&rig) != RD_OK) {
            /* the attempt that was under way may have met the flush that failed */
            ck_assert_int_eq(rig_merge(&rig), RD_OK);
        }
        if (prng_chance(&prng, 1, 12) && store_set_fsync(rig.store, STORE_FSYNC_ALWAYS) == RD_OK) {
            shim_mark(n, true);
            ck_assert_int_eq(store_set_fsync(rig.store, mode), RD_OK);
        }
        if (seed % 2 == 1 && prng_chance(&prng, 1, 25)) {
            store_close(&rig.store);
            start();
        }
    }
    return last + 30;
}

/* Power fails at step `at` of the trace. A new one begins with what is left; returns the commit whose state that is. */
static unsigned lose_power(size_t at, enum shim_loss loss) {
    unsigned found[KEYS];
    struct shim_image *image = shim_image_new();
    for (size_t step = 0; step < at; step++) {
        shim_image_step(image);
    }
    unsigned acked = (unsigned)shim_image_mark(image, false);
    unsigned safe = (unsigned)shim_image_mark(image, true);
    empty_dir();
    shim_image_write(image, rig.dir, loss, at);
    shim_image_free(image);
    shim_clear();
    shim_register();
    trace_what_is_there(false);
    shim_mark(acked, false); /* power may fail again while the store starts */
    shim_mark(safe, true);
    start();
    ck_assert(look(found));
    int state = state_of(found, safe, acked + 1);
    ck_assert_msg(state >= 0, "acknowledged %u, safe %u, loss %d: a mix", acked, safe, (int)loss);
    shim_mark((unsigned)state, false);
    shim_mark(rig.fsync == STORE_FSYNC_ALWAYS || safe > (unsigned)state ? (unsigned)state : safe,
              true);
    return (unsigned)state;
}

/* In a life that began after a power failure, and again. _i: the seed. */
START_TEST(power_fails_again_and_again) {
    struct prng prng;
    unsigned last = 0;
    prng_seed(&prng, (uint64_t)_i);
    rig.fsync = (enum store_fsync)(_i % 3);
    rig.memtable_bytes = 2000 + prng_below(&prng, 6000);
    start();
    for (unsigned round = 0; round < 4; round++) {
        live_on(rig.fsync, last, (uint64_t)_i * 10 + round);
        size_t steps = shim_steps();
        store_close(&rig.store);
        size_t back = prng_below(&prng, steps < 150 ? steps / 2 : 120);
        last = lose_power(steps - back, (enum shim_loss)prng_below(&prng, 3));
    }
}
END_TEST

/* ---- failing disks --------------------------------------------------------------------------------- */

/* Commits while a disk may fail; returns the last commit that was acknowledged. After a failure the same commit is tried
 * again, later. */
static unsigned live_badly(unsigned model[KEYS]) {
    unsigned done = 0;
    for (unsigned tries = 0; tries < 40 && done < 25; tries++) {
        enum rd_err err = commit(model, done + 1);
        if (err == RD_OK) {
            model_apply(model, ++done);
        } else {
            ck_assert_msg(err == RD_EIO || err == RD_EFULL, "%s", rd_err_name(err));
        }
    }
    return done;
}

/* The n-th operation of a kind fails, for each n until none is left to fail; once, or for good. */
START_TEST(a_failing_disk_loses_nothing) {
    enum shim_op op = (enum shim_op)(_i % SHIM_OPS);
    bool for_good = _i / SHIM_OPS % 2 == 1;
    bool full = _i / SHIM_OPS / 2 == 1;
    bool failed = true;
    for (unsigned n = 1; failed && n < 400; n += test_long() ? 1 : 1 + n / 3) {
        unsigned model[KEYS] = {0};
        unsigned found[KEYS];
        rig.fsync = (enum store_fsync)(n % 3);
        start();
        shim_fail(op, n, for_good, full);
        unsigned done = live_badly(model);
        bool readable = look(found);
        failed = shim_stop();
        readable |= op == SHIM_READ && look(found);
        ck_assert(failed || done == 25);
        ck_assert(readable);
        ck_assert_int_eq(state_of(found, done, done), (int)done);
        enum rd_err err = RD_EIO;
        for (int tries = 0; tries < 10000 && err != RD_OK; tries++) { /* it heals by itself */
            usleep(tries > 0 ? 1000 : 0); /* commits do not wait for each attempt to merge */
            err = rig_commit(&rig);
        }
        ck_assert_int_eq(err, RD_OK);
        err = RD_EIO;
        for (int tries = 0; tries < 100 && err != RD_OK; tries++) {
            err = commit(model, done + 1);
        }
        ck_assert_int_eq(err, RD_OK);
        rig_verify(&rig);
        store_close(&rig.store);
        expect_sound("after a failure");
        start();
        ck_assert(look(found));
        ck_assert_int_eq(state_of(found, done + 1, done + 1), (int)done + 1);
        store_close(&rig.store);
        empty_dir();
        shim_clear();
    }
}
END_TEST

/* Rows of `count` keys, 1 KB each. */
static void put_kilobytes(unsigned count) {
    uint8_t value[1024];
    for (unsigned key = 0; key < count; key++) {
        struct store_key at =
            rig_key(STORE_OBJECTS, (uint16_t)(key % 16384), &key, sizeof key, NULL, 0);
        memset(value, (int)key, sizeof value);
        MUST(rig_put_object(&rig, at, value, sizeof value, 0, false, true) == RD_OK);
    }
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
}

static unsigned missing_kilobytes(unsigned count) {
    unsigned missing = 0;
    for (unsigned key = 0; key < count; key++) {
        struct store_key at =
            rig_key(STORE_OBJECTS, (uint16_t)(key % 16384), &key, sizeof key, NULL, 0);
        struct blob *blob = NULL;
        missing += rig_get(&rig, at, &blob) != RD_OK || blob->bytes[7] != (uint8_t)key;
        blob_unref(blob);
    }
    return missing;
}

/* The disk loses blocks while a merge goes on writing, and the system says so once, to who had it
 * begin. _i: with which number. */
START_TEST(a_merge_hears_early_that_blocks_are_lost) {
    static const int errnos[] = {EIO, ENODATA, EREMOTEIO, ENOLINK, ETIMEDOUT, EINVAL};
    enum { COUNT = 8000 };
    rig.memtable_bytes = 64 << 20;
    rig.fsync = STORE_FSYNC_ALWAYS;
    start();
    put_kilobytes(COUNT);
    (void)shim_lose_early(errnos[_i]);
    enum rd_err err = rig_merge(&rig);
    ck_assert_int_eq(shim_lose_early(0), 0);
    for (int tries = 0; tries < 100 && err != RD_OK; tries++) {
        err = rig_merge(&rig);
    }
    ck_assert_int_eq(err, RD_OK);
    struct shim_image *image = shim_image_new();
    for (size_t step = 0, steps = shim_steps(); step < steps; step++) {
        shim_image_step(image);
    }
    store_close(&rig.store);
    empty_dir();
    shim_image_write(image, rig.dir, SHIM_LOSE_ALL, 1);
    shim_image_free(image);
    start();
    ck_assert_uint_eq(missing_kilobytes(COUNT), 0);
}
END_TEST

/* Fills a store and closes it when nothing can be merged: its rows are in the journals. */
static void leave_journals(unsigned model[KEYS], enum store_fsync mode, uint64_t memtable_bytes) {
    rig.memtable_bytes = memtable_bytes;
    rig.fsync = mode;
    start();
    for (unsigned n = 1; n <= COMMITS; n++) {
        ck_assert_int_eq(commit(model, n), RD_OK);
        model_apply(model, n);
    }
    shim_fail(SHIM_WRITE, 1, true, false);
    store_close(&rig.store);
    (void)shim_stop();
}

/* Recovery and a clean close meet the failing operation: the start succeeds or says why not, and what was there stays. */
START_TEST(a_disk_that_fails_at_the_start) {
    enum shim_op op = (enum shim_op)(_i % SHIM_OPS);
    bool for_good = _i / SHIM_OPS == 1;
    bool failed = true;
    for (unsigned n = 1; failed && n < 400; n += test_long() ? 1 : 2 + n / 2) {
        unsigned model[KEYS] = {0};
        unsigned found[KEYS];
        leave_journals(model, STORE_FSYNC_EVERYSEC, 9000);
        shim_fail(op, n, for_good, false);
        enum rd_err err = rig_start(&rig, reason);
        ck_assert((err == RD_OK) == (rig.store != NULL));
        ck_assert_msg(err == RD_OK || (err == RD_EIO && reason[0] != 0), "%s: %s", rd_err_name(err),
                      reason);
        store_close(&rig.store);
        failed = shim_stop();
        ck_assert(failed || err == RD_OK);
        start();
        ck_assert(look(found));
        ck_assert_int_eq(state_of(found, COMMITS, COMMITS), COMMITS);
        store_close(&rig.store);
        expect_sound("after a failed start");
        empty_dir();
        shim_clear();
    }
}
END_TEST

/* Turns over a bit of a commit that was synced: each has a block of its own, behind that of the title. */
static void flip_a_bit_of(unsigned commit) {
    char path[200];
    uint8_t byte;
    off_t at = (off_t)commit * 4096 + 300;
    snprintf(path, sizeof path, "%s/journal0", rig.dir);
    int fd = open(path, O_RDWR);
    ck_assert_int_eq(pread(fd, &byte, 1, at), 1);
    byte ^= 1;
    ck_assert_int_eq(pwrite(fd, &byte, 1, at), 1);
    close(fd);
}

/* Commits that were acknowledged as synced, and one in front of them that cannot be read: no start pretends that they never were. */
START_TEST(damage_in_front_of_synced_commits) {
    unsigned model[KEYS] = {0};
    leave_journals(model, STORE_FSYNC_ALWAYS, 1 << 20); /* all in the first one */
    flip_a_bit_of(COMMITS - 1);
    ck_assert_int_eq(rig_start(&rig, reason), RD_ECORRUPT);
    ck_assert_msg(strstr(reason, "a commit is damaged or missing") != NULL, "%s", reason);
    ck_assert_uint_gt(store_check(rig.dir, stderr), 0);
    flip_a_bit_of(COMMITS - 1); /* back */
    unsigned found[KEYS];
    start();
    ck_assert(look(found));
    ck_assert_int_eq(state_of(found, COMMITS, COMMITS), COMMITS);
}
END_TEST

/* Reads that fail are errors of that read, and no more. */
START_TEST(failing_reads_pass) {
    unsigned model[KEYS] = {0};
    rig.memtable_bytes = 1000;
    start();
    for (unsigned n = 1; n <= COMMITS; n++) {
        ck_assert_int_eq(commit(model, n), RD_OK);
        model_apply(model, n);
    }
    bool failed = true;
    for (unsigned n = 1; failed; n++) {
        unsigned found[KEYS];
        store_close(&rig.store);
        start();
        ck_assert_int_eq(rig_merge(&rig), RD_OK);
        shim_fail(SHIM_READ, n, _i == 1, false);
        bool readable = look(found);
        failed = shim_stop();
        ck_assert(readable || failed);
        ck_assert(look(found));
        ck_assert_int_eq(state_of(found, COMMITS, COMMITS), COMMITS);
    }
}
END_TEST

/* A scan comes to a block that the disk does not give, and will not get past it: the next start is to see whether it is lost. */
START_TEST(a_scan_meets_a_bad_sector) {
    unsigned model[KEYS] = {0};
    unsigned found[KEYS];
    start();
    for (unsigned n = 1; n <= COMMITS; n++) {
        ck_assert_int_eq(commit(model, n), RD_OK);
        model_apply(model, n);
    }
    store_close(&rig.store);
    start();
    shim_fail(SHIM_READ, 1, true, false);
    struct rig_rows rows = rig_scan(&rig, STORE_OBJECTS, 0, 16383, NULL, KEYS, SIZE_MAX);
    ck_assert_uint_eq(rows.count, 0);
    rig_rows_free(&rows);
    ck_assert(shim_stop());
    ck_assert(table_is_damaged(rig.dir));
    store_close(&rig.store);
    start();
    ck_assert(!table_is_damaged(rig.dir));
    ck_assert(look(found));
    ck_assert_int_eq(state_of(found, COMMITS, COMMITS), COMMITS);
}
END_TEST

/* The sqlite engine: the system drops what a failed sync of the log was to cover, and later syncs
 * say that all is well. */
START_TEST(a_failed_sync_of_the_log_is_made_up_for) {
    unsigned model[KEYS] = {0};
    rig.engine = RIG_SQLITE;
    rig.fsync = STORE_FSYNC_NO;
    start();
    ck_assert_int_eq(commit(model, 1), RD_OK);
    model_apply(model, 1);
    shim_fail(SHIM_SYNC, 1, true, false);
    ck_assert_int_eq(store_set_fsync(rig.store, STORE_FSYNC_ALWAYS), RD_EIO);
    shim_note_loss("data.db-wal");
    ck_assert_int_eq(commit(model, 2), RD_EIO);
    ck_assert(shim_stop());
    ck_assert_int_eq(commit(model, 2), RD_OK);
    ck_assert_int_eq(store_set_fsync(rig.store, STORE_FSYNC_ALWAYS), RD_OK);
    shim_mark(2, false);
    shim_mark(2, true);
    size_t steps = shim_steps();
    store_close(&rig.store);
    ck_assert_uint_eq(lose_power(steps, SHIM_LOSE_ALL), 2);
}
END_TEST

/* Enough for a merge that takes a while. */
static enum rd_err commit_many(unsigned from) {
    unsigned count = test_is_slow() ? 100000 : 800000;
    for (unsigned key = from; key < from + count; key++) {
        struct store_key at =
            rig_key(STORE_OBJECTS, (uint16_t)(key % 16384), &key, sizeof key, NULL, 0);
        MUST(rig_put_object(&rig, at, "value", 5, 0, false, true) == RD_OK);
    }
    return rig_commit(&rig);
}

/* The memtables are full, and each attempt to merge takes long and fails. Writes are refused, but the loop has others to serve: it must not wait for each of them. */
START_TEST(a_slow_failing_merge_stops_nobody) {
    struct store_stats stats = {0};
    rig.memtable_bytes = 10 << 20;
    rig.fsync = STORE_FSYNC_ALWAYS;
    start();
    shim_clear();
    ck_assert_int_eq(commit_many(0), RD_OK);
    shim_fail(SHIM_SYNC, 1, true, false);
    ck_assert_int_eq(commit_many(1u << 30), RD_OK);
    while (stats.merge_errors == 0) {
        usleep(1000);
        store_stats(rig.store, &stats);
    }
    uint64_t began = timing_now_us();
    for (int i = 0; i < 30; i++) {
        ck_assert_int_eq(rig_commit(&rig), RD_EIO);
    }
    uint64_t us = timing_now_us() - began;
    uint64_t before = stats.merge_errors;
    store_stats(rig.store, &stats);
    ck_assert_uint_lt(us, 130000 * (stats.merge_errors - before + 2)); /* a wait for each attempt */
    ck_assert(shim_stop());
    enum rd_err err = RD_EIO;
    for (int tries = 0; tries < 10000 && err != RD_OK; tries++) {
        usleep(1000);
        err = rig_commit(&rig);
    }
    ck_assert_int_eq(err, RD_OK);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("store, power and disks");
    for (int sqlite = 0; sqlite < 2; sqlite++) {
        TCase *both = tcase_create(sqlite ? "sqlite" : "blocks");
        tcase_set_timeout(both, 600);
        tcase_add_checked_fixture(both, sqlite ? setup_sqlite : setup, teardown);
        tcase_add_loop_test(both, power_failures_leave_a_prefix, 0, 9);
        tcase_add_loop_test(both, power_fails_again_and_again, 0,
                            test_long() ? 360
                            : sqlite    ? 6
                                        : 12);
        tcase_add_loop_test(both, a_failing_disk_loses_nothing, 0, 4 * SHIM_OPS);
        tcase_add_loop_test(both, a_disk_that_fails_at_the_start, 0, 2 * SHIM_OPS);
        tcase_add_loop_test(both, failing_reads_pass, 0, 2);
        suite_add_tcase(suite, both);
    }
    TCase *runs = tcase_create("runs");
    tcase_set_timeout(runs, 600);
    tcase_add_checked_fixture(runs, setup_runs, teardown);
    const int some = 3 * SHIM_LOSE_SOME + STORE_FSYNC_ALWAYS;
    tcase_add_loop_test(runs, power_failures_leave_a_prefix, test_long() ? 0 : some,
                        test_long() ? 9 : some + 1);
    tcase_add_loop_test(runs, power_fails_again_and_again, 0, test_long() ? 120 : 3);
    tcase_add_loop_test(runs, a_failing_disk_loses_nothing, 0, (test_long() ? 4 : 1) * SHIM_OPS);
    suite_add_tcase(suite, runs);
    TCase *tcase = tcase_create("journals and merges");
    tcase_set_timeout(tcase, 300);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, damage_in_front_of_synced_commits);
    tcase_add_loop_test(tcase, a_killed_merge_and_then_no_power, 0, 2);
    tcase_add_loop_test(tcase, a_merge_hears_early_that_blocks_are_lost, 0, 6);
    tcase_add_test(tcase, a_failed_sync_of_the_log_is_made_up_for);
    tcase_add_test(tcase, a_scan_meets_a_bad_sector);
    tcase_add_test(tcase, a_slow_failing_merge_stops_nobody);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
