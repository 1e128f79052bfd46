/* store/late and store/nowait under the blocks engine: rows that a disk has to bring. Here the system says of as many pages as a test
 * wants that they are not in memory. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "store/backup/backup_stream.h"
#include "store/blocks_engine/store_blocks.h"
#include "store/memtable/memtable.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"

enum { ROWS = 300, VALUE_BYTES = 300 };

static struct rig rig;
static pthread_t loop;
static unsigned refused;
static size_t loop_bytes;   /* that the loop has asked files for */
static atomic_bool cold;    /* no page of the table is in memory, */
static bool warms;          /* until a thread has read one */
static unsigned loop_waits; /* its reads that would wait for the disk */

ssize_t __real_preadv64v2(int fd, const struct iovec *into, int count, off_t at, int flags);
ssize_t __wrap_preadv64v2(int fd, const struct iovec *into, int count, off_t at, int flags);

/* Only the loop's thread reads in this way. */
ssize_t __wrap_preadv64v2(int fd, const struct iovec *into, int count, off_t at, int flags) {
    if (!cold) {
        loop_bytes += into->iov_len;
        return __real_preadv64v2(fd, into, count, at, flags);
    }
    refused++;
    errno = EAGAIN;
    return -1;
}

static atomic_uint brought; /* pieces of the table that were asked for with a row */

int __real_posix_fadvise64(int fd, off_t at, off_t len, int advice);
int __wrap_posix_fadvise64(int fd, off_t at, off_t len, int advice);

int __wrap_posix_fadvise64(int fd, off_t at, off_t len, int advice) {
    atomic_fetch_add(&brought, !pthread_equal(pthread_self(), loop));
    return __real_posix_fadvise64(fd, at, len, advice);
}

static atomic_bool broken; /* nothing of a file can be read */
static unsigned tries;     /* of the loop, meanwhile */

ssize_t __real_pread64(int fd, void *to, size_t len, off_t at);
ssize_t __wrap_pread64(int fd, void *to, size_t len, off_t at);

ssize_t __wrap_pread64(int fd, void *to, size_t len, off_t at) {
    if (pthread_equal(pthread_self(), loop)) {
        loop_bytes += len;
        loop_waits += cold;
    } else if (warms) {
        cold = false;
    }
    if (!atomic_load(&broken)) {
        return __real_pread64(fd, to, len, at);
    }
    if (pthread_equal(pthread_self(), loop)) {
        tries++;
    }
    errno = EIO;
    return -1;
}

static atomic_bool stuck; /* no sync of the merger comes to an end */

static atomic_uint large_commits; /* so far; above 0, `stuck` ends when one of them has to wait */
static atomic_bool dies_waiting;  /* or the process does */

int __real_fdatasync(int fd);
int __wrap_fdatasync(int fd);

int __wrap_fdatasync(int fd) {
    unsigned seen = 0, idle_ms = 0;
    while (atomic_load(&stuck) && !pthread_equal(pthread_self(), loop)) {
        poll(NULL, 0, 1);
        const unsigned now = atomic_load(&large_commits);
        idle_ms = now == seen ? idle_ms + 1 : 0;
        seen = now;
        if (seen > 0 && idle_ms == 500) {
            if (dies_waiting) {
                _exit(0);
            }
            stuck = false;
        }
    }
    return __real_fdatasync(fd);
}

static void setup(void) {
    rig = (struct rig){0};
    refused = tries = loop_waits = 0;
    warms = false;
    brought = 0;
    cold = false;
    broken = false;
    stuck = false;
    loop = pthread_self();
}

static void teardown(void) {
    stuck = false;
    rig_close(&rig);
}

static struct store_key key_of(const unsigned *n) {
    return rig_key(STORE_OBJECTS, (uint16_t)(*n * 50), n, sizeof *n, NULL, 0);
}

static void put(unsigned n, unsigned value) {
    ck_assert_int_eq(rig_put(&rig, key_of(&n), &value, sizeof value), RD_OK);
}

/* All rows, each with its number as value, in the table and nowhere else. */
static void make_rows(enum rig_engine engine) {
    rig_open(&rig, engine);
    for (unsigned n = 0; n < ROWS; n++) {
        put(n, n);
    }
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    ck_assert_int_eq(store_blocks_merge(rig.store), RD_OK);
    rig_reopen(&rig);
    cold = true;
}

struct answers {
    unsigned count[ROWS];
    unsigned value[ROWS];
    unsigned total, wrong;
};

static void on_get(void *arg, uint64_t token, enum rd_err err, struct blob *value) {
    struct answers *answers = arg;
    answers->total++;
    answers->count[token]++;
    if (err != RD_OK || value->len != sizeof answers->value[0]) {
        answers->wrong++;
        return;
    }
    memcpy(&answers->value[token], value->bytes, value->len);
}

static void on_commit(void *arg, uint64_t token, enum rd_err err) {
    (void)token;
    ((struct answers *)arg)->wrong += err != RD_OK;
}

static void on_scan(void *arg, uint64_t token, enum rd_err err, const struct store_row *rows,
                    size_t count, bool end) {
    (void)arg;
    (void)token;
    (void)rows;
    ck_abort_msg("a scan of %zu rows, %d %d", count, (int)err, end);
}

/* Collects as a driver does: when the descriptor says so. */
static void collect(struct answers *answers) {
    static const struct store_handler handler = {on_get, on_commit, on_scan};
    while (store_pending(rig.store) > 0) {
        struct pollfd wake = {.fd = store_wake_fd(rig.store), .events = POLLIN};
        if (store_poll(rig.store, &handler, answers, 7) == 0) {
            ck_assert_int_eq(poll(&wake, 1, 20000), 1);
        }
    }
}

START_TEST(each_row_comes_once) {
    struct answers answers = {0};
    make_rows(RIG_BLOCKS);
    for (unsigned n = 0; n < ROWS; n++) {
        struct store_key at = key_of(&n);
        const struct blob *value;
        uint64_t digest;
        ck_assert(!store_peek(rig.store, &at, &value, &digest));
        store_get(rig.store, &at, n);
    }
    collect(&answers);
    ck_assert_uint_ge(refused, ROWS);
    ck_assert_uint_eq(answers.total, ROWS);
    ck_assert_uint_eq(answers.wrong, 0);
    ck_assert_uint_eq(brought, ROWS); /* so few fit any memory */
    for (unsigned n = 0; n < ROWS; n++) {
        ck_assert(answers.count[n] == 1 && answers.value[n] == n);
    }
    struct pollfd wake = {.fd = store_wake_fd(rig.store), .events = POLLIN};
    ck_assert_int_eq(poll(&wake, 1, 0), 0); /* nobody is woken for nothing */
    store_blocks_verify(rig.store);
}
END_TEST

/* Rows are committed, and merged, while they are being read: whatever the reader is told, later the newest is served. */
START_TEST(a_late_row_never_hides_a_newer_one) {
    struct answers answers = {0};
    make_rows(RIG_SMALL);
    for (unsigned round = 1; round <= 20; round++) {
        for (unsigned n = 0; n < ROWS; n += 10) {
            struct store_key at = key_of(&n);
            store_get(rig.store, &at, n);
            put(n, round * ROWS + n);
            store_commit(rig.store, 0);
        }
        collect(&answers);
        ck_assert_uint_eq(answers.wrong, 0);
        for (unsigned n = 0; n < ROWS; n += 10) {
            unsigned now = round * ROWS + n;
            ck_assert(answers.value[n] == now || answers.value[n] == now - ROWS ||
                      (round == 1 && answers.value[n] == n));
            rig_expect(&rig, key_of(&n), &now, sizeof now);
        }
        store_blocks_verify(rig.store);
    }
    ck_assert_uint_gt(refused, 0);
}
END_TEST

START_TEST(a_store_closes_with_rows_on_their_way) {
    make_rows(RIG_BLOCKS);
    for (unsigned n = 0; n < ROWS; n++) {
        struct store_key at = key_of(&n);
        store_get(rig.store, &at, n);
    }
    ck_assert_uint_eq(store_pending(rig.store), ROWS);
    store_close(&rig.store);
    cold = false;
    char reason[STORE_REASON_BYTES];
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    for (unsigned n = 0; n < ROWS; n += 50) {
        rig_expect(&rig, key_of(&n), &n, sizeof n);
    }
}
END_TEST

START_TEST(without_memory_the_loop_waits_itself) {
    struct answers answers = {0};
    make_rows(RIG_BLOCKS);
    unsigned n = 7;
    struct store_key at = key_of(&n);
    oom_fail_at(1);
    store_get(rig.store, &at, n);
    ck_assert(oom_stop());
    collect(&answers);
    ck_assert(answers.total == 1 && answers.wrong == 0 && answers.value[n] == n);
}
END_TEST

/* A disk takes half a minute to find out that it cannot read a sector. That is for the thread that reads to wait for; the loop must not try the same again. */
START_TEST(what_the_disk_cannot_read_stops_nobody) {
    struct answers answers = {0};
    make_rows(RIG_BLOCKS);
    broken = true;
    for (unsigned n = 0; n < 5; n++) {
        struct store_key at = key_of(&n);
        store_get(rig.store, &at, n);
    }
    collect(&answers);
    ck_assert(answers.total == 5 && answers.wrong == 5);
    ck_assert_uint_eq(tries, 0);
    broken = false;
    for (unsigned n = 0; n < 5; n++) {
        rig_expect(&rig, key_of(&n), &n, sizeof n);
    }
}
END_TEST

/* Looks at row `i`; the first 20 are there. */
static void expect_peek(unsigned i) {
    char key[16];
    const struct blob *value = NULL;
    uint64_t digest = 0;
    snprintf(key, sizeof key, "key%u", i);
    const struct store_key at = rig_key(STORE_OBJECTS, 7, key, strlen(key), NULL, 0);
    ck_assert(store_peek(rig.store, &at, &value, &digest));
    ck_assert_int_eq(value != NULL, i < 20);
    ck_assert(value == NULL || (value->len == 1 && value->bytes[0] == 'v' && digest == 3));
}

/* Wherever the rows are: in a memtable, in the table, in the cache. */
START_TEST(rows_are_prefetched_and_looked_at) {
    char keys[40][16];
    struct store_key rows[40];
    rig_open(&rig, RIG_BLOCKS);
    rig.new_digest = 3;
    for (unsigned i = 0; i < 40; i++) {
        snprintf(keys[i], sizeof keys[i], "key%u", i);
        rows[i] = rig_key(STORE_OBJECTS, 7, keys[i], strlen(keys[i]), NULL, 0);
        if (i < 20) {
            rig_put_object(&rig, rows[i], "v", 1, 0, false, true);
        }
    }
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    for (unsigned round = 0; round < 3; round++) {
        store_prefetch(rig.store, rows, 40, true);
        for (unsigned i = 0; i < 40; i++) {
            expect_peek(i);
        }
        ck_assert_int_eq(store_blocks_merge(rig.store), RD_OK);
    }
}
END_TEST

/* Blocks that were read ahead hold what the table was when they were. */
START_TEST(what_was_read_ahead_grows_old) {
    enum { SOME = 10 };
    unsigned numbers[SOME];
    struct store_key rows[SOME];
    struct blob *value;
    setenv("TMPDIR", ".", 1); /* the build's: what lies in memory is never read ahead */
    make_rows(RIG_BLOCKS);
    unsetenv("TMPDIR");
    cold = false;
    for (unsigned i = 0; i < SOME; i++) {
        numbers[i] = i;
        rows[i] = key_of(&numbers[i]);
        unsigned other = i + SOME;
        rig_expect(&rig, key_of(&other), &other, sizeof other); /* misses, so that it is worth it */
    }
    store_prefetch(rig.store, rows, SOME, true);
    rig_expect(&rig, rows[0], &numbers[0], sizeof numbers[0]);
    for (unsigned i = 0; i < SOME; i++) {
        ck_assert_int_eq(rig_put(&rig, rows[i], NULL, 0), RD_OK);
    }
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    ck_assert_int_eq(store_blocks_merge(rig.store), RD_OK);
    for (unsigned i = 0; i < SOME; i++) {
        ck_assert_int_eq(rig_get(&rig, rows[i], &value), RD_ENOTFOUND);
    }
}
END_TEST

/* Commits rows, a few at a time: each commit takes a page of the journal, which is not to be full first. */
static void commit_rows(unsigned from, unsigned to) {
    static const char value[VALUE_BYTES];
    for (unsigned n = from; n < to; n++) {
        ck_assert_int_eq(rig_put_object(&rig, key_of(&n), value, sizeof value, 0, false, true),
                         RD_OK);
        if (n % 8 == 0 || n + 1 == to) {
            ck_assert_int_eq(rig_commit(&rig), RD_OK);
        }
    }
}

static void expect_in_memory(unsigned count) {
    struct blob *value;
    cold = true;
    for (unsigned n = 0; n < count; n++) {
        ck_assert_int_eq(rig_get(&rig, key_of(&n), &value), RD_OK);
        blob_unref(value);
    }
    ck_assert_uint_eq(refused, 0);
    cold = false;
}

/* A merge must not make rows slow that were written a moment ago: they stay in the cache. */
START_TEST(what_was_merged_stays_in_memory) {
    struct store_stats stats = {0};
    char reason[STORE_REASON_BYTES];
    rig = (struct rig){.engine = RIG_BLOCKS, .memtable_bytes = 64 << 10};
    rig_make_dir(&rig);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    static uint8_t bytes[VALUE_BYTES];
    const struct store_key at = {.key_len = sizeof(unsigned)};
    const size_t row = sizeof(struct mem_row) +
                       cache_put_bytes(&at, &(struct blob){.len = VALUE_BYTES, .bytes = bytes});
    unsigned full = (unsigned)((rig.memtable_bytes + row - 1) / row);
    commit_rows(0, full);
    commit_rows(full, full + 1); /* the first one of the next memtable */
    while (stats.merges == 0) {
        poll(NULL, 0, 1);
        store_stats(rig.store, &stats);
    }
    expect_in_memory(full + 1);
    unsigned more = full - full / 8; /* nearly as many again */
    commit_rows(full + 1, full + more);
    store_stats(rig.store, &stats);
    ck_assert_uint_eq(stats.memtable_rows, more); /* the first one has gone */
    ck_assert_uint_eq(stats.merges, 1);
    expect_in_memory(full + more);
}
END_TEST

enum { LARGE_BYTES = 1000000 };

/* Commits large rows while no merge ends, until one has had to wait. Returns the next row. */
static unsigned commit_until_one_waits(unsigned first, const char *value) {
    struct store_stats before, stats;
    unsigned n = first;
    store_stats(rig.store, &before);
    for (; stuck; n++) {
        store_stats(rig.store, &stats);
        ck_assert_uint_lt(stats.memtable_bytes, before.memtable_bytes + (44u << 20));
        large_commits++;
        ck_assert_int_eq(rig_put(&rig, key_of(&n), value, LARGE_BYTES), RD_OK);
        ck_assert_int_eq(rig_commit(&rig), RD_OK);
    }
    large_commits = 0;
    return n;
}

/* The disk is slow, and clients write faster than it takes a merge. What is not merged yet must not grow until there is no memory: commits wait, and none fails. */
START_TEST(a_slow_merge_does_not_fill_the_memory) {
    static char value[LARGE_BYTES];
    char reason[STORE_REASON_BYTES];
    rig = (struct rig){.engine = RIG_BLOCKS, .fsync = STORE_FSYNC_NO, .memtable_bytes = 1 << 20};
    rig_make_dir(&rig);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    stuck = true;
    const unsigned count = commit_until_one_waits(0, value);
    for (unsigned n = 0; n < count; n++) {
        rig_expect(&rig, key_of(&n), value, sizeof value);
    }
    store_blocks_verify(rig.store);
}
END_TEST

/* A process that was killed then, and starts again, takes its first commits at once: whoever waits for them does not wait for the merges. */
START_TEST(a_start_does_not_wait_for_slow_merges) {
    static char value[LARGE_BYTES];
    char reason[STORE_REASON_BYTES];
    int status;
    rig = (struct rig){.engine = RIG_BLOCKS, .fsync = STORE_FSYNC_NO, .memtable_bytes = 1 << 20};
    rig_make_dir(&rig);
    pid_t killed = fork();
    if (killed == 0) {
        stuck = dies_waiting = true;
        if (rig_start(&rig, reason) == RD_OK) {
            (void)commit_until_one_waits(0, value);
        }
        _exit(1);
    }
    ck_assert_int_eq(waitpid(killed, &status, 0), killed);
    ck_assert_int_eq(status, 0);
    stuck = true;
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
    unsigned count = ROWS / 2;
    ck_assert_int_eq(rig_put(&rig, key_of(&count), "v", 1), RD_OK);
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    (void)commit_until_one_waits(count, value); /* but not more than memory can bear */
}
END_TEST

enum { HUGE_ROW = 7, HUGE_BYTES = 1500000, HUGE_DUE_MS = 5 };

static void put_huge(uint8_t version) {
    static uint8_t bytes[HUGE_BYTES];
    const unsigned n = HUGE_ROW;
    memset(bytes, version, sizeof bytes);
    ck_assert_int_eq(
        rig_put_object(&rig, key_of(&n), bytes, sizeof bytes, HUGE_DUE_MS, false, false), RD_OK);
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
}

/* One of the rows is huge, and has been merged as 'a', 'b' and 'c'. */
static void make_huge_row(enum rig_engine engine) {
    make_rows(engine);
    for (int version = 'a'; version <= 'c'; version++) {
        put_huge((uint8_t)version);
        ck_assert_int_eq(store_blocks_merge(rig.store), RD_OK);
    }
    rig_reopen(&rig);
    cold = false;
    loop_bytes = 0;
}

static void expect_huge_first(struct rig_rows rows, uint8_t version) {
    ck_assert(rows.err == RD_OK && rows.count > 0 && rows.rows->value->len == HUGE_BYTES);
    ck_assert_uint_eq(rows.rows->value->bytes[HUGE_BYTES - 1], version);
    ck_assert_uint_eq(rows.rows->due_ms, HUGE_DUE_MS);
    rig_rows_free(&rows);
}

static void ask_from_huge(void) {
    const struct store_range range = {
        .space = STORE_OBJECTS, .first_slot = HUGE_ROW * 50, .last_slot = ROWS * 50};
    store_scan(rig.store, &range, NULL, ROWS, SIZE_MAX, RIG_TOKEN);
}

/* _i: with a flat table, and with runs. */
START_TEST(the_loop_scans_no_huge_row) {
    make_huge_row((enum rig_engine)_i);
    struct rig_rows before = rig_scan(&rig, STORE_OBJECTS, 0, ROWS * 50, NULL, ROWS, SIZE_MAX);
    ck_assert(before.count == HUGE_ROW && !before.end);
    rig_rows_free(&before);
    ask_from_huge();
    struct rig_rows rest = rig_scan_answer(&rig);
    ck_assert(rest.count == ROWS - HUGE_ROW && rest.end);
    const struct store_key cursor = rig_behind(rest.rows);
    struct rig_rows behind = rig_scan(&rig, STORE_OBJECTS, 0, ROWS * 50, &cursor, ROWS, SIZE_MAX);
    ck_assert_uint_eq(behind.count, rest.count - 1);
    rig_rows_free(&behind);
    expect_huge_first(rest, 'c');
    expect_huge_first(rig_scan_due(&rig, HUGE_DUE_MS, 1), 'c');
    ck_assert_uint_lt(loop_bytes, HUGE_BYTES);
    ask_from_huge(); /* the store closes while that is on its way */
}
END_TEST

/* _i: 0 with a cache that would keep the row, 1 with one that is too small. */
START_TEST(the_loop_gets_a_huge_row_only_if_the_cache_cannot) {
    const unsigned n = HUGE_ROW;
    struct blob *value = NULL;
    make_huge_row(RIG_BLOCKS);
    rig.cache_bytes = (uint64_t)HUGE_BYTES * (_i == 0 ? 16 : 4);
    rig_reopen(&rig);
    loop_bytes = 0;
    ck_assert_int_eq(rig_get(&rig, key_of(&n), &value), RD_OK);
    ck_assert_uint_eq(value->bytes[HUGE_BYTES - 1], 'c');
    blob_unref(value);
    ck_assert_int_eq(loop_bytes >= HUGE_BYTES, _i);
    const struct store_key at = key_of(&n);
    const struct blob *peeked = NULL;
    uint64_t digest = 0;
    ck_assert(store_peek(rig.store, &at, &peeked, &digest) && peeked->len == HUGE_BYTES);
}
END_TEST

static void on_first_byte(void *arg, uint64_t token, enum rd_err err, const struct store_row *rows,
                          size_t count, bool end) {
    (void)token, (void)end;
    ck_assert(err == RD_OK && count > 0);
    ((struct answers *)arg)->value[0] = rows->value->bytes[0];
}

/* _i: the new row is also merged before the scan goes on. */
START_TEST(a_huge_row_is_replaced_while_it_is_read) {
    static const struct store_handler handler = {on_get, on_commit, on_first_byte};
    static uint8_t newer[HUGE_BYTES];
    struct answers answers = {.value = {1}};
    const unsigned n = HUGE_ROW;
    make_huge_row(RIG_BLOCKS);
    ask_from_huge();
    ck_assert_int_eq(rig_put(&rig, key_of(&n), newer, sizeof newer), RD_OK);
    store_commit(rig.store, 0);
    ck_assert(_i == 0 || store_blocks_merge(rig.store) == RD_OK);
    while (store_pending(rig.store) > 0) {
        (void)store_poll(rig.store, &handler, &answers, 1);
    }
    ck_assert(answers.value[0] == 0 && answers.wrong == 0);
}
END_TEST

/* Changes the byte at that distance from the start of the huge value. */
static void damage_huge(off_t distance) {
    static uint8_t file[5 * HUGE_BYTES];
    char path[100];
    (void)snprintf(path, sizeof path, "%s/data.blocks", rig.dir);
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    const ssize_t len = read(fd, file, sizeof file);
    const uint8_t *value = len > 0 ? memmem(file, (size_t)len, BYTES("cccccccccccc")) : NULL;
    ck_assert_ptr_nonnull(value);
    ck_assert_int_eq(pwrite(fd, "?", 1, value - file + distance), 1);
    close(fd);
}

/* _i: in its key, or in its value. */
START_TEST(a_scan_passes_a_damaged_huge_row) {
    make_huge_row(RIG_SMALL);
    damage_huge(_i == 0 ? -1 : HUGE_BYTES / 2);
    ask_from_huge();
    struct rig_rows rows = rig_scan_answer(&rig);
    ck_assert(rows.err == RD_OK && rows.end);
    ck_assert_uint_eq(rows.count, ROWS - HUGE_ROW - 1);
    rig_rows_free(&rows);
}
END_TEST

/* _i 1: the system keeps nothing that threads read, so in the end the loop has to wait. */
START_TEST(a_scan_waits_for_the_disk_beside_the_loop) {
    make_rows(RIG_BLOCKS);
    warms = _i == 0;
    struct rig_rows rows = rig_scan(&rig, STORE_OBJECTS, 0, SLOT_COUNT - 1, NULL, ROWS, SIZE_MAX);
    ck_assert_uint_eq(rows.count, ROWS);
    ck_assert_uint_gt(refused, 0);
    ck_assert_int_eq(loop_waits > 0, _i);
    rig_rows_free(&rows);
}
END_TEST

START_TEST(a_backup_rests_until_the_disk_has_brought_its_blocks) {
    struct backup_stream *stream = NULL;
    struct backup_portion portion = {0};
    struct resp_slice leaves;
    struct block_row row;
    unsigned rows = 0;
    make_rows(RIG_BLOCKS);
    ck_assert_int_eq(backup_stream_open(rig.store, &stream, &leaves), RD_OK);
    while (!portion.last) {
        ck_assert_int_eq(backup_stream_next(stream, NULL, 0, &portion), RD_OK);
        for (; backup_row_take(&portion.rows, &row) == RD_OK; rows++) {
            ck_assert(!cold);
        }
        cold = refused == 0;
        usleep((useconds_t)portion.wait_us);
    }
    ck_assert_uint_eq(rows, ROWS);
    ck_assert_uint_eq(refused, 1);
    backup_stream_close(stream);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("store, rows that a disk has to bring");
    TCase *tcase = tcase_create("late");
    tcase_set_timeout(tcase, 60);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, each_row_comes_once);
    tcase_add_test(tcase, rows_are_prefetched_and_looked_at);
    tcase_add_test(tcase, what_was_read_ahead_grows_old);
    tcase_add_test(tcase, what_was_merged_stays_in_memory);
    tcase_add_test(tcase, a_late_row_never_hides_a_newer_one);
    tcase_add_test(tcase, a_store_closes_with_rows_on_their_way);
    tcase_add_test(tcase, without_memory_the_loop_waits_itself);
    tcase_add_test(tcase, what_the_disk_cannot_read_stops_nobody);
    tcase_add_test(tcase, a_slow_merge_does_not_fill_the_memory);
    tcase_add_test(tcase, a_start_does_not_wait_for_slow_merges);
    tcase_add_loop_test(tcase, the_loop_scans_no_huge_row, RIG_BLOCKS, RIG_SMALL + 1);
    tcase_add_loop_test(tcase, the_loop_gets_a_huge_row_only_if_the_cache_cannot, 0, 2);
    tcase_add_loop_test(tcase, a_huge_row_is_replaced_while_it_is_read, 0, 2);
    tcase_add_loop_test(tcase, a_scan_passes_a_damaged_huge_row, 0, 2);
    tcase_add_loop_test(tcase, a_scan_waits_for_the_disk_beside_the_loop, 0, 2);
    tcase_add_test(tcase, a_backup_rests_until_the_disk_has_brought_its_blocks);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
