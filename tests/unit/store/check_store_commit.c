/* store/commit_writer under the blocks engine: commits that a disk has still to take. Here it takes them when a test says so. */
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "store/blocks_engine/store_blocks.h"
#include "store/store_engine.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"

enum { MANY = 64 }; /* rows: so that no engine writes them itself */

static struct rig rig;
static pthread_t loop;
static atomic_bool stuck;     /* what the loop does not write itself stays on its way */
static atomic_bool broken;    /* or fails */
static atomic_uint elsewhere; /* so many writes were not the loop's */
static unsigned slow_ms;      /* each of the loop's takes so long */

ssize_t __real_pwrite64(int fd, const void *from, size_t len, off_t at);
ssize_t __wrap_pwrite64(int fd, const void *from, size_t len, off_t at);

ssize_t __wrap_pwrite64(int fd, const void *from, size_t len, off_t at) {
    if (pthread_equal(pthread_self(), loop)) {
        poll(NULL, 0, (int)slow_ms);
        return __real_pwrite64(fd, from, len, at);
    }
    atomic_fetch_add(&elsewhere, 1);
    while (atomic_load(&stuck)) {
        poll(NULL, 0, 1);
    }
    if (atomic_load(&broken)) {
        errno = EIO;
        return -1;
    }
    return __real_pwrite64(fd, from, len, at);
}

static struct store_key key_of(const unsigned *n) {
    return rig_key(STORE_OBJECTS, 7, n, sizeof *n, NULL, 0);
}

/* Rows 0..MANY - 1 with one letter as value. */
static void put_all(char letter) {
    for (unsigned n = 0; n < MANY; n++) {
        ck_assert_int_eq(rig_put_object(&rig, key_of(&n), &letter, 1, letter == 'a' ? 1 : 2,
                                        letter != 'a', true),
                         RD_OK);
    }
}

static void expect_all(const char *letter) {
    for (unsigned n = 0; n < MANY; n++) {
        rig_expect(&rig, key_of(&n), letter, 1);
    }
    ck_assert_uint_eq(store_live_count(rig.store, 7, 7), MANY);
}

/* All rows have an a; a commit that gives them a b is on its way, and stays there. */
static void setup(void) {
    stuck = broken = false;
    slow_ms = 0;
    loop = pthread_self();
    rig_open(&rig, RIG_BLOCKS);
    ck_assert_int_eq(store_set_fsync(rig.store, STORE_FSYNC_ALWAYS), RD_OK);
    rig.new_digest = 1;
    put_all('a');
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    rig.old_digest = 1;
    rig.new_digest = 2;
    stuck = true;
    put_all('b');
    store_commit(rig.store, RIG_TOKEN);
    ck_assert_uint_eq(store_pending(rig.store), 1);
}

static void teardown(void) {
    stuck = false;
    rig_close(&rig);
}

struct seen {
    unsigned gets, commits;
};

static void on_get(void *arg, uint64_t token, enum rd_err err, struct blob *value) {
    ck_assert_uint_eq(token, 1);
    ck_assert_int_eq(err, RD_ENOTFOUND);
    ck_assert_ptr_null(value);
    ((struct seen *)arg)->gets++;
}

static void on_commit(void *arg, uint64_t token, enum rd_err err) {
    ck_assert_uint_eq(token, RIG_TOKEN);
    ck_assert_int_eq(err, RD_OK);
    ((struct seen *)arg)->commits++;
}

static void on_scan(void *arg, uint64_t token, enum rd_err err, const struct store_row *rows,
                    size_t count, bool end) {
    (void)arg, (void)token, (void)rows;
    ck_abort_msg("a scan of %zu rows, %d %d", count, (int)err, end);
}

START_TEST(others_are_served_meanwhile) {
    static const struct store_handler handler = {on_get, on_commit, on_scan};
    const struct blob *value = NULL;
    struct seen seen = {0};
    unsigned other = MANY;
    uint64_t digest;
    struct store_key at = key_of(&other);
    struct pollfd wake = {.fd = store_wake_fd(rig.store), .events = POLLIN};
    ck_assert_uint_eq(store_poll(rig.store, &handler, &seen, 10), 0);
    ck_assert(store_peek(rig.store, &at, &value, &digest));
    ck_assert_ptr_null(value);
    store_get(rig.store, &at, 1);
    ck_assert_uint_eq(store_poll(rig.store, &handler, &seen, 10), 1);
    ck_assert_uint_eq(seen.gets, 1);
    ck_assert_int_eq(rig_put(&rig, at, "x", 1), RD_OK); /* of the next batch */
    ck_assert_int_eq(poll(&wake, 1, 0), 0);
    ck_assert_uint_eq(store_pending(rig.store), 1);
    stuck = false;
    ck_assert_int_eq(poll(&wake, 1, 20000), 1);
    ck_assert_uint_eq(store_poll(rig.store, &handler, &seen, 10), 1);
    ck_assert_uint_eq(seen.commits, 1);
    ck_assert_int_eq(poll(&wake, 1, 0), 0);
    expect_all("b");
    rig_expect_error(&rig, at, RD_ENOTFOUND);
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    rig_expect(&rig, at, "x", 1);
}
END_TEST

static void expect_leaves(uint64_t digest) {
    uint64_t leaves[STORE_LEAVES_PER_SLOT], wanted[STORE_LEAVES_PER_SLOT] = {0};
    for (unsigned n = 0; n < MANY; n++) {
        const struct store_key at = key_of(&n);
        wanted[store_leaf_of(&at)] ^= store_leaf_share(&at, digest);
    }
    store_leaves(rig.store, 7, 7, leaves);
    ck_assert_mem_eq(leaves, wanted, sizeof leaves);
}

/* Nobody has been told that it is stored. */
START_TEST(leaves_are_of_commits_that_have_ended) {
    expect_leaves(1);
    ck_assert_uint_eq(store_pending(rig.store), 1);
    stuck = false;
    ck_assert_int_eq(rig_commit_answer(&rig), RD_OK);
    expect_leaves(2);
}
END_TEST

struct scanned {
    unsigned commits, pages;
    size_t rows[2];
};

static void on_commit_first(void *arg, uint64_t token, enum rd_err err) {
    struct scanned *seen = arg;
    ck_assert_uint_eq(token, RIG_TOKEN);
    ck_assert_int_eq(err, RD_OK);
    ck_assert_uint_eq(seen->pages, 0);
    seen->commits++;
}

static void on_page(void *arg, uint64_t token, enum rd_err err, const struct store_row *rows,
                    size_t count, bool end) {
    struct scanned *seen = arg;
    ck_assert_uint_eq(token, seen->pages);
    ck_assert_int_eq(err, RD_OK);
    ck_assert(end);
    for (size_t i = 0; i < count; i++) {
        ck_assert_mem_eq(rows[i].value->bytes, "b", 1);
    }
    seen->rows[seen->pages++] = count;
}

/* They see the commit, and nobody is held up by that: behind an address that is gone when they begin, and by due time. */
START_TEST(scans_are_put_off) {
    static const struct store_handler handler = {on_get, on_commit_first, on_page};
    static const struct store_range range = {
        .space = STORE_OBJECTS, .first_slot = 7, .last_slot = 7};
    struct scanned seen = {0};
    const unsigned first = 0;
    struct store_key behind = {.slot = 7, .key = malloc(sizeof first), .key_len = sizeof first};
    memcpy((void *)behind.key, &first, sizeof first);
    store_scan(rig.store, &range, &behind, 2 * MANY, 1 << 20, 0);
    free((void *)behind.key);
    store_scan_due(rig.store, UINT64_MAX, NULL, 2 * MANY, 1 << 20, 1);
    ck_assert_uint_eq(store_poll(rig.store, &handler, &seen, 10), 0);
    ck_assert_uint_eq(store_pending(rig.store), 3);
    stuck = false;
    store_await_commit(rig.store);
    ck_assert_uint_eq(store_poll(rig.store, &handler, &seen, 10), 3);
    ck_assert_uint_eq(seen.commits, 1);
    behind.key = &first;
    struct rig_rows rows = rig_scan(&rig, STORE_OBJECTS, 7, 7, &behind, 2 * MANY, 1 << 20);
    ck_assert_uint_gt(rows.count, 0);
    ck_assert_uint_eq(seen.rows[0], rows.count);
    ck_assert_uint_eq(seen.rows[1], MANY);
    rig_rows_free(&rows);
}
END_TEST

/* Those that nobody has been answered go with the store. */
START_TEST(a_scan_is_put_off_as_the_store_closes) {
    static const struct store_range range = {.space = STORE_OBJECTS, .last_slot = 100};
    store_scan(rig.store, &range, NULL, 10, 1 << 20, 1);
    stuck = false;
    rig_reopen(&rig);
    expect_all("b");
}
END_TEST

/* ---- whoever wants to see it waits ------------------------------------------------------------------ */

static void *let_go(void *arg) {
    poll(NULL, 0, 20);
    stuck = false;
    return arg;
}

static void see_by_peek(void) {
    const struct blob *value = NULL;
    unsigned n = MANY - 1;
    struct store_key at = key_of(&n);
    uint64_t digest = 0;
    ck_assert(store_peek(rig.store, &at, &value, &digest));
    ck_assert_uint_eq(digest, 2);
    ck_assert_mem_eq(value->bytes, "b", 1);
}

static void see_by_counts(void) {
    ck_assert_uint_eq(store_live_count(rig.store, 7, 7), MANY);
}

static void see_by_merge(void) {
    ck_assert_int_eq(store_blocks_merge(rig.store), RD_OK);
}

static void see_by_mode(void) {
    ck_assert_int_eq(store_set_fsync(rig.store, STORE_FSYNC_EVERYSEC), RD_OK);
}

static void see_by_commit(void) {
    unsigned other = MANY;
    ck_assert_int_eq(rig_put(&rig, key_of(&other), "x", 1), RD_OK);
    store_commit(rig.store, RIG_TOKEN);
    ck_assert_uint_ge(store_pending(rig.store), 2);
    store_await_commit(rig.store);
}

static void see_by_start(void) {
    rig_reopen(&rig);
}

static void (*const looks[])(void) = {see_by_peek, see_by_counts, see_by_merge,
                                      see_by_mode, see_by_commit, see_by_start};

static void forget_get(void *arg, uint64_t token, enum rd_err err, struct blob *value) {
    (void)arg, (void)token, (void)err, (void)value;
}

static void forget_commit(void *arg, uint64_t token, enum rd_err err) {
    (void)arg, (void)token;
    ck_assert_int_eq(err, RD_OK);
}

START_TEST(who_wants_to_see_it_waits) {
    static const struct store_handler handler = {forget_get, forget_commit, on_scan};
    pthread_t other;
    ck_assert_int_eq(pthread_create(&other, NULL, let_go, NULL), 0);
    looks[_i]();
    ck_assert_int_eq(pthread_join(other, NULL), 0);
    store_poll(rig.store, &handler, NULL, 10);
    expect_all("b");
    rig_reopen(&rig);
    expect_all("b");
}
END_TEST

/* ---- disks that fail, and slow ones ----------------------------------------------------------------- */

START_TEST(what_cannot_be_written_is_not_there) {
    broken = true;
    stuck = false;
    ck_assert_int_eq(rig_commit_answer(&rig), RD_EIO);
    expect_all("a");
    broken = false;
    rig_reopen(&rig);
    expect_all("a");
    put_all('b');
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    rig_reopen(&rig);
    expect_all("b");
}
END_TEST

/* However little it is, the loop does not write it itself when that takes long. */
START_TEST(a_slow_disk_is_not_the_loop_s) {
    unsigned other = MANY, before = 0;
    stuck = false;
    ck_assert_int_eq(rig_commit_answer(&rig), RD_OK);
    slow_ms = 5;
    for (unsigned i = 0; i < 8; i++) {
        before = elsewhere;
        ck_assert_int_eq(rig_put(&rig, key_of(&other), &i, sizeof i), RD_OK);
        ck_assert_int_eq(rig_commit(&rig), RD_OK);
        if (elsewhere > before) {
            return;
        }
    }
    ck_abort_msg("it does");
}
END_TEST

/* Nor does it write a large row, though nobody waits for the disk; and both are there after a
 * restart, as is a small one between. */
START_TEST(a_large_row_is_not_the_loop_s) {
    static uint8_t value[2 << 20];
    unsigned large = MANY, small = MANY + 1, before;
    stuck = false;
    ck_assert_int_eq(rig_commit_answer(&rig), RD_OK);
    ck_assert_int_eq(store_set_fsync(rig.store, STORE_FSYNC_EVERYSEC), RD_OK);
    for (uint8_t i = 1; i <= 3; i++) {
        memset(value, i, sizeof value);
        before = elsewhere;
        ck_assert_int_eq(rig_put(&rig, key_of(&large), value, sizeof value), RD_OK);
        ck_assert_int_eq(rig_commit(&rig), RD_OK);
        ck_assert_uint_gt(elsewhere, before);
        before = elsewhere;
        ck_assert_int_eq(rig_put(&rig, key_of(&small), &i, 1), RD_OK);
        ck_assert_int_eq(rig_commit(&rig), RD_OK);
        ck_assert_uint_eq(elsewhere, before);
    }
    for (int life = 0; life < 2; life++) {
        rig_expect(&rig, key_of(&large), value, sizeof value);
        rig_expect(&rig, key_of(&small), value, 1);
        rig_reopen(&rig);
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("store, commits that a disk has still to take");
    TCase *tcase = tcase_create("commit");
    tcase_set_timeout(tcase, 60);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, others_are_served_meanwhile);
    tcase_add_test(tcase, leaves_are_of_commits_that_have_ended);
    tcase_add_test(tcase, scans_are_put_off);
    tcase_add_test(tcase, a_scan_is_put_off_as_the_store_closes);
    tcase_add_loop_test(tcase, who_wants_to_see_it_waits, 0, sizeof looks / sizeof *looks);
    tcase_add_test(tcase, what_cannot_be_written_is_not_there);
    tcase_add_test(tcase, a_slow_disk_is_not_the_loop_s);
    tcase_add_test(tcase, a_large_row_is_not_the_loop_s);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
