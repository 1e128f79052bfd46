/* store/wal_sync, alone and under the blocks engine, with an fdatasync that counts and fails on demand. Waiting means looking
 * until a count is reached; nothing depends on how long that takes. */
#include "store/common/wal_sync.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "store/blocks_engine/store_blocks.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"

static struct rig rig;
static struct wal_sync *sync_under_test;
static atomic_uint calls; /* of fdatasync by our own objects; SQLite's go to libc */
static atomic_bool fails;
static atomic_bool lingers;  /* the next one fails, late */
static atomic_bool answered; /* which it need not be longer than that */

int __real_fdatasync(int fd);
int __wrap_fdatasync(int fd);

int __wrap_fdatasync(int fd) {
    atomic_fetch_add(&calls, 1);
    if (atomic_exchange(&lingers, false)) {
        for (int i = 0; i < 300 && !atomic_load(&answered); i++) {
            usleep(1000);
        }
        errno = EIO;
        return -1;
    }
    if (atomic_load(&fails)) {
        errno = EIO;
        return -1;
    }
    return __real_fdatasync(fd);
}

static void wait_for_calls(unsigned count) {
    while (atomic_load(&calls) < count) {
        usleep(1000);
    }
    ck_assert_uint_eq(atomic_load(&calls), count);
}

static void setup(void) {
    char path[100];
    rig = (struct rig){.engine = RIG_BLOCKS};
    rig_make_dir(&rig);
    snprintf(path, sizeof path, "%s/wal", rig.dir);
    close(open(path, O_CREAT | O_WRONLY, 0600));
    ck_assert_int_eq(wal_sync_new(path, &sync_under_test), RD_OK);
    atomic_store(&calls, 0);
    atomic_store(&fails, false);
}

static void teardown(void) {
    wal_sync_free(&sync_under_test);
    ck_assert_ptr_null(sync_under_test);
    rig_close(&rig);
}

START_TEST(the_file_must_exist) {
    struct wal_sync *none = NULL;
    ck_assert_int_eq(wal_sync_new("/nowhere/at/all", &none), RD_EIO);
    ck_assert_ptr_null(none);
    wal_sync_free(&none);
}
END_TEST

START_TEST(what_was_written_is_synced_once) {
    wal_sync_enable(sync_under_test, true);
    for (unsigned round = 1; round <= 2; round++) {
        for (int i = 0; i < 100; i++) {
            wal_sync_written(sync_under_test);
        }
        wait_for_calls(round);
    }
    wal_sync_free(&sync_under_test);
    ck_assert_uint_eq(atomic_load(&calls), 2);
}
END_TEST

START_TEST(switched_off_it_only_remembers) {
    wal_sync_written(sync_under_test);
    wal_sync_enable(sync_under_test, false);
    wal_sync_written(sync_under_test);
    ck_assert_uint_eq(atomic_load(&calls), 0);
    wal_sync_enable(sync_under_test, true);
    wait_for_calls(1);
}
END_TEST

START_TEST(the_end_waits_for_no_second) {
    wal_sync_enable(sync_under_test, true);
    wal_sync_written(sync_under_test);
    wal_sync_free(&sync_under_test);
    ck_assert_uint_le(atomic_load(&calls), 1);
}
END_TEST

START_TEST(a_failure_stays_until_recovered) {
    atomic_store(&fails, true);
    wal_sync_enable(sync_under_test, true);
    wal_sync_written(sync_under_test);
    wait_for_calls(1);
    while (!wal_sync_failed(sync_under_test)) {
        usleep(1000);
    }
    atomic_store(&fails, false);
    ck_assert_int_eq(wal_sync_now(sync_under_test), RD_EIO); /* a later success proves nothing */
    ck_assert_uint_eq(atomic_load(&calls), 2);
    wal_sync_written(sync_under_test);
    ck_assert(wal_sync_failed(sync_under_test));
    wal_sync_recovered(sync_under_test);
    ck_assert(!wal_sync_failed(sync_under_test));
    wait_for_calls(3);
    ck_assert_int_eq(wal_sync_now(sync_under_test), RD_OK);
}
END_TEST

/* The thread is being told of a loss when somebody else asks, who is told that all is well. */
START_TEST(a_failure_is_said_only_once) {
    atomic_store(&lingers, true);
    wal_sync_enable(sync_under_test, true);
    wal_sync_written(sync_under_test);
    wait_for_calls(1);
    enum rd_err err = wal_sync_now(sync_under_test);
    atomic_store(&answered, true);
    ck_assert_int_eq(err, RD_EIO);
}
END_TEST

START_TEST(a_ticket_is_done_only_after_a_sync_that_succeeds) {
    atomic_store(&fails, true);
    ck_assert(!wal_sync_behind(sync_under_test, 1, -1));
    while (!wal_sync_failed(sync_under_test)) {
        usleep(1000);
    }
    atomic_store(&fails, false);
    ck_assert(!wal_sync_behind(sync_under_test, 1, -1));
    wal_sync_recovered(sync_under_test);
    while (!wal_sync_behind(sync_under_test, 1, -1)) {
        usleep(1000);
    }
    ck_assert(!wal_sync_behind(sync_under_test, 2, -1));
}
END_TEST

/* A commit may come in front of any of them: it waits for 64 KB then, not for all. */
START_TEST(a_file_becomes_longer_in_small_pieces) {
    bool busy = true;
    uint64_t longer = 0;
    wal_sync_lengthen(sync_under_test, 0);
    while (busy) {
        usleep(1000);
        longer = wal_sync_length(sync_under_test, false, &busy);
    }
    ck_assert_uint_ge(longer, 1 << 20);
    ck_assert_uint_eq(atomic_load(&calls), longer >> 16);
    wal_sync_lengthen(sync_under_test, longer);
    ck_assert_uint_eq(wal_sync_length(sync_under_test, true, &busy), 2 * longer);
    ck_assert(!busy);
}
END_TEST

/* ---- under the engine ------------------------------------------------------------------------------ */

static void put(const char *value) {
    struct store_key at = rig_key(STORE_OBJECTS, 1, BYTES("k"), NULL, 0);
    ck_assert_int_eq(rig_put(&rig, at, value, strlen(value)), RD_OK);
}

static void expect(const char *value) {
    rig_expect(&rig, rig_key(STORE_OBJECTS, 1, BYTES("k"), NULL, 0), value, strlen(value));
}

/* A commit waits only a little for the merge that it needs; on a busy machine it takes several. */
static void commit_healing(const char *value) {
    enum rd_err err = RD_EIO;
    for (int tries = 0; tries < 100 && err != RD_OK; tries++) {
        put(value);
        err = rig_commit(&rig);
    }
    ck_assert_int_eq(err, RD_OK);
}

/* Refused each time; the reason is known once an attempt of the merge has ended, which a busy machine may take a while for. */
static void expect_full(void) {
    enum rd_err err = RD_EIO;
    for (int tries = 0; tries < 100 && err == RD_EIO; tries++) {
        put("new");
        err = rig_commit(&rig);
        expect("old");
    }
    ck_assert_int_eq(err, RD_EFULL);
}

static void start(enum store_fsync mode) {
    char reason[STORE_REASON_BYTES] = "";
    rig.fsync = mode;
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    atomic_store(&calls, 0);
    put("old");
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
}

START_TEST(everysec_syncs_what_was_committed) {
    start(STORE_FSYNC_EVERYSEC);
    wait_for_calls(1);
    put("new");
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    wait_for_calls(2);
    ck_assert_int_eq(rig_commit(&rig), RD_OK); /* of nothing */
    ck_assert_uint_eq(atomic_load(&calls), 2);
    store_close(&rig.store); /* the merge syncs the journal first and empties it then */
    ck_assert_uint_le(atomic_load(&calls), 4);
}
END_TEST

START_TEST(the_mode_no_leaves_it_alone) {
    start(STORE_FSYNC_NO);
    put("new");
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    ck_assert_uint_eq(atomic_load(&calls), 0);
    store_close(&rig.store); /* before a merge the journal is on disk in any case */
    ck_assert_uint_ge(atomic_load(&calls), 1);
}
END_TEST

START_TEST(the_mode_no_syncs_when_it_is_asked_to) {
    rig.engine = _i == 0 ? RIG_BLOCKS : RIG_SQLITE;
    const unsigned files = _i == 0 ? 2 : 1;
    start(STORE_FSYNC_NO);
    for (unsigned round = 1; round <= 2; round++) {
        for (uint64_t ticket = 0; !store_sync_behind(rig.store, &ticket);) {
            usleep(1000);
        }
        ck_assert_uint_eq(atomic_load(&calls), round * files);
    }
}
END_TEST

START_TEST(changing_to_always_syncs_first) {
    start(STORE_FSYNC_NO);
    atomic_store(&fails, true);
    ck_assert_int_eq(store_set_fsync(rig.store, STORE_FSYNC_ALWAYS), RD_EIO);
    ck_assert_uint_eq(atomic_load(&calls), 1);
    atomic_store(&fails, false);
    expect("old");
    commit_healing("new"); /* has all before it merged */
    expect("new");
    unsigned so_far = atomic_load(&calls);
    ck_assert_int_eq(store_set_fsync(rig.store, STORE_FSYNC_ALWAYS), RD_OK);
    ck_assert_uint_eq(atomic_load(&calls),
                      so_far + 2); /* what was appended, and the journal's space */
    ck_assert_int_eq(store_set_fsync(rig.store, STORE_FSYNC_ALWAYS), RD_OK);
    ck_assert_uint_eq(atomic_load(&calls), so_far + 2);
}
END_TEST

/* The limit also holds for the file in which Check notes each assertion, so it leaves room for
 * those of all tries. */
START_TEST(without_recovery_no_commit_succeeds) {
    struct store_stats stats;
    struct rlimit limit;
    static char value[600000];
    memset(value, 'x', sizeof value);
    start(STORE_FSYNC_NO);
    ck_assert_int_eq(
        rig_put(&rig, rig_key(STORE_OBJECTS, 2, BYTES("b"), NULL, 0), value, sizeof value), RD_OK);
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    atomic_store(&fails, true);
    ck_assert_int_eq(store_set_fsync(rig.store, STORE_FSYNC_ALWAYS), RD_EIO);
    atomic_store(&fails, false);
    signal(SIGXFSZ, SIG_IGN);
    getrlimit(RLIMIT_FSIZE, &limit);
    rlim_t before = limit.rlim_cur;
    limit.rlim_cur = sizeof value / 2; /* the merge cannot write the table */
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
    expect_full();
    expect_full();
    store_stats(rig.store, &stats);
    ck_assert(!stats.writable);
    limit.rlim_cur = before;
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
    commit_healing("new");
    expect("new");
}
END_TEST

int main(void) {
    Suite *suite = suite_create("wal_sync");
    TCase *tcase = tcase_create("wal_sync");
    tcase_set_timeout(tcase, 60);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, the_file_must_exist);
    tcase_add_test(tcase, what_was_written_is_synced_once);
    tcase_add_test(tcase, switched_off_it_only_remembers);
    tcase_add_test(tcase, the_end_waits_for_no_second);
    tcase_add_test(tcase, a_failure_stays_until_recovered);
    tcase_add_test(tcase, a_failure_is_said_only_once);
    tcase_add_test(tcase, a_file_becomes_longer_in_small_pieces);
    tcase_add_test(tcase, everysec_syncs_what_was_committed);
    tcase_add_test(tcase, the_mode_no_leaves_it_alone);
    tcase_add_test(tcase, a_ticket_is_done_only_after_a_sync_that_succeeds);
    tcase_add_loop_test(tcase, the_mode_no_syncs_when_it_is_asked_to, 0, 2);
    tcase_add_test(tcase, changing_to_always_syncs_first);
    tcase_add_test(tcase, without_recovery_no_commit_succeeds);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
