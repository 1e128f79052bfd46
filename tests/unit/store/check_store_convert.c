/* store/convert: both ways (_i is the engine that it goes to), interrupted at each step that
 * changes the folder, and refused. */
#include <signal.h>
#include <sqlite3.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "store/common/disk.h"
#include "store/directory/convert.h"
#include "store/directory/open.h"
#include "store/store_engine.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/must.h"

enum { ROWS = 200, KILLED = 42 };

static struct rig rig;
static char reason[STORE_REASON_BYTES];
static char path[PATH_MAX];
static unsigned steps_left; /* 0: the process does not die */

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker's names */
int __real_rename(const char *from, const char *to);
int __wrap_rename(const char *from, const char *to);
int __real_unlink(const char *name);
int __wrap_unlink(const char *name);
int __real_unlinkat(int folder, const char *name, int flags);
int __wrap_unlinkat(int folder, const char *name, int flags);
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

static void step(void) {
    if (steps_left > 0 && --steps_left == 0) {
        _exit(KILLED);
    }
}

int __wrap_rename(const char *from, const char *to) {
    step();
    return __real_rename(from, to);
}

int __wrap_unlink(const char *name) {
    step();
    return __real_unlink(name);
}

int __wrap_unlinkat(int folder, const char *name, int flags) {
    step();
    return __real_unlinkat(folder, name, flags);
}

static bool on_work(void *arg, const char *what, double share) {
    (void)arg, (void)what, (void)share;
    step();
    return true;
}

static void teardown(void) {
    rig_close(&rig);
}

/* Row n is in each of the spaces in turn; every third object is a tombstone, every fifth is due. */
static struct store_key address(const unsigned *n) {
    enum store_space space = *n % 10 == 1 ? STORE_HINTS : *n % 50 == 2 ? STORE_META : STORE_OBJECTS;
    space = *n % 10 == 3 ? STORE_NODES : *n % 50 == 4 ? STORE_DROPPED : space;
    return rig_key(space, space == STORE_META ? 0 : (uint16_t)(*n % 16384), n, sizeof *n, NULL, 0);
}

static void fill(enum store_engine engine, unsigned rows) {
    rig_open(&rig, engine == STORE_ENGINE_SQLITE ? RIG_SQLITE : RIG_BLOCKS);
    store_set_level(rig.store, 8);
    for (unsigned n = 0; n < rows; n++) {
        rig.new_digest = n + 1;
        MUST(rig_put_object(&rig, address(&n), &n, sizeof n, n % 5 == 0 ? n + 1 : 0, false,
                            n % 3 != 0) == RD_OK);
    }
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    store_close(&rig.store);
}

static void expect_all(unsigned rows) {
    uint64_t live = 0;
    ck_assert_msg(rig_start(&rig, reason) == RD_OK, "%s", reason);
    for (unsigned n = 0; n < rows; n++) {
        const struct store_key at = address(&n);
        const struct blob *value = NULL;
        struct blob *read = NULL;
        uint64_t digest = n + 1;
        store_get(rig.store, &at, RIG_TOKEN);
        MUST(rig_get_answer(&rig, &read) == RD_OK && memcmp(read->bytes, &n, sizeof n) == 0);
        blob_unref(read);
        (void)store_peek(rig.store, &at, &value, &digest);
        MUST(at.space != STORE_OBJECTS || digest == n + 1);
        live += at.space == STORE_OBJECTS && n % 3 != 0;
    }
    struct rig_rows due = rig_scan_due(&rig, rows, rows);
    ck_assert_uint_eq(due.count, rows / 5);
    rig_rows_free(&due);
    ck_assert_uint_eq(store_live_count(rig.store, 0, 16383), live);
    ck_assert_uint_eq(rig.store->level, 8);
    store_close(&rig.store);
}

static enum rd_err convert(enum store_engine engine) {
    const struct store_conf conf = {
        .dir = rig.dir, .engine = engine, .journal_bytes = 1 << 20, .watch = {on_work, NULL}};
    FILE *nowhere = fopen("/dev/null", "w");
    enum rd_err err = store_convert(&conf, nowhere, reason);
    fclose(nowhere);
    return err;
}

static void expect_only(enum store_engine engine) {
    ck_assert_int_eq(store_engine_in(rig.dir, STORE_ENGINES), engine);
    ck_assert_int_ne(access(disk_path(path, rig.dir, "converting"), F_OK), 0);
    ck_assert_int_eq(access(disk_path(path, rig.dir, "journal1"), F_OK) == 0,
                     engine == STORE_ENGINE_BLOCKS);
}

static enum store_engine other_than(int engine) {
    return engine == STORE_ENGINE_SQLITE ? STORE_ENGINE_BLOCKS : STORE_ENGINE_SQLITE;
}

START_TEST(everything_arrives) {
    enum { MANY = 6000 }; /* more than a page */
    struct stat after;
    fill(other_than(_i), MANY);
    ck_assert_int_eq(chmod(disk_path(path, rig.dir, "data.db"), 0640), 0);
    ck_assert_msg(convert(_i) == RD_OK, "%s", reason);
    expect_only(_i);
    expect_all(MANY);
    ck_assert_int_eq(stat(disk_path(path, rig.dir, "data.db"), &after), 0);
    ck_assert_int_eq(after.st_mode & 0777, 0640);
}
END_TEST

START_TEST(a_crash_at_any_step_loses_nothing) {
    unsigned died_as[STORE_ENGINES] = {0};
    int status = 1;
    for (unsigned steps = 1; status != 0; steps += test_is_slow() ? 3 : 1) {
        fill(other_than(_i), ROWS);
        pid_t child = fork();
        if (child == 0) {
            steps_left = steps;
            _exit(convert(_i) == RD_OK ? 0 : 1);
        }
        ck_assert_int_eq(waitpid(child, &status, 0), child);
        ck_assert(status == 0 || (WIFEXITED(status) && WEXITSTATUS(status) == KILLED));
        died_as[store_engine_in(rig.dir, STORE_ENGINE_BLOCKS)] += status != 0;
        expect_all(ROWS);
        ck_assert_msg(convert(_i) == RD_OK, "step %u: %s", steps, reason);
        expect_only(_i);
        if (test_long() || steps % 4 == 0) {
            expect_all(ROWS);
        }
        rig_close(&rig);
    }
    ck_assert(died_as[STORE_ENGINE_BLOCKS] > 0 && died_as[STORE_ENGINE_SQLITE] > 0);
}
END_TEST

static void expect_refused(int engine, enum rd_err err, const char *said) {
    ck_assert_int_eq(convert(engine), err);
    ck_assert_msg(strstr(reason, said) != NULL, "%s", reason);
    expect_only(other_than(engine));
}

START_TEST(a_store_in_use_stays) {
    sqlite3 *reader = NULL;
    fill(other_than(_i), ROWS);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    expect_refused(_i, RD_EEXIST, "in use by another process");
    store_close(&rig.store);
    sqlite3_open_v2(disk_path(path, rig.dir, "data.db"), &reader, SQLITE_OPEN_READONLY, NULL);
    ck_assert_int_eq(sqlite3_exec(reader, "SELECT * FROM sqlite_master", NULL, NULL, NULL), 0);
    expect_refused(_i, RD_EEXIST, "is open in another program, such as sqlite3; close it there");
    sqlite3_close(reader);
    expect_all(ROWS);
}
END_TEST

START_TEST(without_room_it_stays) {
    enum { MANY = 6000 };
    struct rlimit usual;
    fill(other_than(_i), MANY);
    ck_assert_int_eq(getrlimit(RLIMIT_FSIZE, &usual), 0);
    const struct rlimit small = {64 << 10, usual.rlim_max};
    (void)signal(SIGXFSZ, SIG_IGN);
    MUST(setrlimit(RLIMIT_FSIZE, &small) == 0);
    enum rd_err err = convert(_i);
    MUST(setrlimit(RLIMIT_FSIZE, &usual) == 0);
    ck_assert_msg(err == RD_EFULL, "%s", reason);
    expect_only(other_than(_i));
    expect_all(MANY);
}
END_TEST

START_TEST(a_damaged_store_stays) {
    fill(other_than(_i), ROWS);
    const char *name = _i == STORE_ENGINE_SQLITE ? "data.blocks" : "data.db";
    FILE *file = fopen(disk_path(path, rig.dir, name), "r+b");
    ck_assert(file != NULL && fseek(file, (long)disk_file_bytes(rig.dir, name) / 2, SEEK_SET) == 0);
    for (uint64_t left = disk_file_bytes(rig.dir, name) / 2; left > 0; left--) {
        fputc(0xa5, file);
    }
    fclose(file);
    expect_refused(_i, RD_ECORRUPT, "the check found problems");
}
END_TEST

int main(void) {
    Suite *suite = suite_create("store, converted");
    TCase *tcase = tcase_create("convert");
    tcase_set_timeout(tcase, 300);
    tcase_add_checked_fixture(tcase, NULL, teardown);
    tcase_add_loop_test(tcase, everything_arrives, 0, STORE_ENGINES);
    tcase_add_loop_test(tcase, a_crash_at_any_step_loses_nothing, 0, STORE_ENGINES);
    tcase_add_loop_test(tcase, a_store_in_use_stays, 0, STORE_ENGINES);
    tcase_add_loop_test(tcase, without_room_it_stays, 0, STORE_ENGINES);
    tcase_add_loop_test(tcase, a_damaged_store_stays, 0, STORE_ENGINES);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
