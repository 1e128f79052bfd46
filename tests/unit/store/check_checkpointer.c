/* store/checkpointer: no commit may meet the start of a checkpoint while the whole log has been
 * copied. Older versions of SQLite lose commits then. The linker sends the thread's checkpoints
 * through here, where commits are tried before and after each. */
#include "store/sqlite_engine/checkpointer.h"

#include <unistd.h>

#include "store/common/disk.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/must.h"

/* The test's thread leaves these alone while the checkpointer is busy. */
static struct {
    struct checkpointer *checkpointer;
    sqlite3 *writer;
    int pages;
    bool is_all_copied;
    unsigned schedule; /* a bit for each chance to commit, the lowest first */
    unsigned races, concurrent_commits;
} trial;

static int on_log(void *arg, sqlite3 *db, const char *name, int pages) {
    (void)arg, (void)db, (void)name;
    trial.pages = pages;
    trial.is_all_copied = false;
    return SQLITE_OK;
}

static void insert_row(void) {
    MUST(sqlite3_exec(trial.writer, "INSERT INTO t VALUES (1)", NULL, NULL, NULL) == SQLITE_OK);
}

/* False: commits are held back. */
static bool try_transaction(void) {
    const bool writes = (trial.schedule & 1) != 0;
    if (!checkpointer_enter(trial.checkpointer, false)) {
        return false;
    }
    trial.schedule >>= 1;
    if (writes) {
        insert_row();
        trial.concurrent_commits++;
    }
    checkpointer_leave(trial.checkpointer, trial.pages, false);
    return true;
}

int real_checkpoint(sqlite3 *db, const char *name, int mode, int *logged,
                    int *copied) __asm__("__real_sqlite3_wal_checkpoint_v2");
int watch_checkpoint(sqlite3 *db, const char *name, int mode, int *logged,
                     int *copied) __asm__("__wrap_sqlite3_wal_checkpoint_v2");

int watch_checkpoint(sqlite3 *db, const char *name, int mode, int *logged, int *copied) {
    const bool was_all_copied = trial.is_all_copied;
    trial.races += try_transaction() && was_all_copied;
    const int rc = real_checkpoint(db, name, mode, logged, copied);
    trial.is_all_copied = rc == SQLITE_OK && *logged == *copied;
    (void)try_transaction();
    return rc;
}

static sqlite3 *open_database(const char *dir) {
    char path[PATH_MAX];
    sqlite3 *db = NULL;
    MUST(sqlite3_open(disk_path(path, dir, "data.db"), &db) == SQLITE_OK);
    MUST(sqlite3_exec(db,
                      "PRAGMA synchronous=OFF; PRAGMA journal_mode=WAL;"
                      "CREATE TABLE IF NOT EXISTS t (n)",
                      NULL, NULL, NULL) == SQLITE_OK);
    return db;
}

/* Without rows it is a commit that has found the disk full. */
static void checkpoint_after(unsigned row_count) {
    MUST(checkpointer_enter(trial.checkpointer, true));
    for (unsigned i = 0; i < row_count; i++) {
        insert_row();
    }
    checkpointer_leave(trial.checkpointer, trial.pages, true);
    while (checkpointer_is_busy(trial.checkpointer)) {
        usleep(100);
    }
}

START_TEST(no_commit_meets_a_checkpoint_of_a_copied_log) {
    struct rig rig = {.engine = RIG_SQLITE};
    struct wal_sync *sync = NULL;
    char path[PATH_MAX];
    rig_make_dir(&rig);
    trial.writer = open_database(rig.dir);
    sqlite3_wal_hook(trial.writer, on_log, NULL);
    MUST(wal_sync_new(disk_path(path, rig.dir, "data.db-wal"), &sync) == RD_OK);
    MUST(checkpointer_new(open_database(rig.dir), 1000, sync, &trial.checkpointer) == RD_OK);
    for (unsigned round = 0; round < 4 * 16; round++) {
        trial.schedule = round / 4;
        checkpoint_after(round % 4);
    }
    ck_assert_uint_eq(trial.races, 0);
    ck_assert_uint_gt(trial.concurrent_commits, 16);
    ck_assert(checkpointer_drain(trial.checkpointer));
    checkpointer_free(&trial.checkpointer);
    wal_sync_free(&sync);
    sqlite3_close(trial.writer);
    rig_close(&rig);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("checkpointer");
    TCase *tcase = tcase_create("checkpointer");
    tcase_add_test(tcase, no_commit_meets_a_checkpoint_of_a_copied_log);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
