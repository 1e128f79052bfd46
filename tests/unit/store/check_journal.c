/* store/journal: what is read is what was appended, in both ways of writing, whatever earlier rounds, failed appends and dropped ends have left
 * behind it; damage; a disk that fills up. _i: whether each append is synced at once, past the cache. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/prng.h"
#include "store/journal/journal.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/lib/shim_vfs.h"

enum { MOST = 400000, BLOCK = 4096 };

static char dir[64];
static uint8_t bytes[MOST];
static struct journal journal;
static char reason[STORE_REASON_BYTES];
static uint64_t least_bytes;

static enum rd_err open_it(void) {
    const struct journal_conf conf = {.dir = dir, .bytes = least_bytes};
    return journal_open(&conf, &journal, reason);
}

static const char *path(void) {
    static char text[100];
    snprintf(text, sizeof text, "%s/journal0", dir);
    return text;
}

static void set_up(void) {
    snprintf(dir, sizeof dir, "/tmp/rd-journal-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    least_bytes = 300000;
}

static void tear_down(void) {
    journal_close(&journal);
    ck_assert_int_eq(unlink(path()), 0);
    ck_assert_int_eq(rmdir(dir), 0);
    shim_clear();
}

/* Record `seq` as the test knows it. */
static size_t record(uint64_t seed, uint64_t seq) {
    struct prng prng;
    prng_seed(&prng, seed * 1000 + seq);
    size_t most = seq % 17 == 16 ? MOST : seq % 3 == 0 ? 9000 : 400;
    size_t len = (size_t)prng_below(&prng, most);
    prng_fill(&prng, bytes, len);
    return len;
}

static enum rd_err append_bytes(uint64_t seq, const void *from, size_t len, bool full) {
    uint8_t *room;
    ck_assert_int_eq(journal_room(&journal, len, &room), RD_OK);
    memcpy(room, from, len);
    return journal_append(&journal, seq, len, full);
}

/* The same record from pieces that lie apart, which `seq` cuts. */
static enum rd_err append_pieces(uint64_t seq, size_t len, bool full) {
    struct journal_write write;
    struct iovec *parts;
    uint8_t *shorts;
    const size_t first = len / (seq % 7 + 2), second = (len - first) / 2;
    ck_assert_int_eq(journal_gather(&journal, 4, first, &parts, &shorts), RD_OK);
    memcpy(shorts, bytes, first);
    parts[0] = (struct iovec){shorts, first};
    parts[1] = (struct iovec){bytes + first, second};
    parts[2] = (struct iovec){shorts + first, 0};
    parts[3] = (struct iovec){bytes + first + second, len - first - second};
    ck_assert_int_eq(journal_gathered_begin(&journal, seq, 4, len, full, &write), RD_OK);
    enum rd_err err = journal_write(&write);
    return journal_append_end(&journal, &write, err);
}

static enum rd_err append(uint64_t seed, uint64_t seq, bool full) {
    size_t len = record(seed, seq);
    return seq % 17 == 16 || seq % 5 == 2 ? append_pieces(seq, len, full)
                                          : append_bytes(seq, bytes, len, full);
}

/* Opens it and reads it to its end: records first..last of `seed`. */
static void expect_records(uint64_t seed, uint64_t first, uint64_t last) {
    journal_close(&journal);
    ck_assert_msg(open_it() == RD_OK, "%s", reason);
    struct journal_reader reader = journal_read(&journal, first - 1);
    struct journal_record found;
    uint64_t seq = first;
    enum rd_err err;
    for (; (err = journal_next(&reader, &found)) == RD_OK; seq++) {
        ck_assert_uint_eq(found.seq, seq);
        ck_assert_uint_eq(found.len, record(seed, seq));
        ck_assert(memcmp(found.bytes, bytes, found.len) == 0);
    }
    ck_assert_int_eq(err, RD_ENOTFOUND);
    ck_assert_uint_eq(seq, last + 1);
    ck_assert(journal.empty == (first > last));
    journal_read_end(&reader);
}

START_TEST(what_was_appended_is_read) {
    bool full = _i == 1;
    ck_assert_int_eq(open_it(), RD_OK);
    for (uint64_t seed = 0; seed < 3; seed++) { /* rounds: each overwrites the one before */
        uint64_t first = seed * 70 + 1;
        for (uint64_t seq = first; seq < first + 60; seq++) {
            bool other_way = seq % 20 > 15;
            ck_assert_int_eq(append(seed, seq, full != other_way), RD_OK);
        }
        ck_assert_uint_gt(journal_bytes(&journal), 60 * 100);
        expect_records(seed, first, first + 59);
        ck_assert_int_eq(append(seed, first + 60, full), RD_OK); /* behind them */
        ck_assert_int_eq(append(seed, first + 61, !full), RD_OK);
        expect_records(seed, first, first + 61);
        ck_assert_int_eq(journal_reset(&journal), RD_OK);
        ck_assert_uint_eq(journal_bytes(&journal), 0);
        expect_records(seed, first + 62, first + 61);
    }
}
END_TEST

START_TEST(large_records) {
    size_t len = 9000000;
    uint8_t *large = malloc(len);
    ck_assert_ptr_nonnull(large);
    memset(large, 'x', len);
    ck_assert_int_eq(open_it(), RD_OK);
    ck_assert_int_eq(append_bytes(1, large, len, _i == 1), RD_OK);
    ck_assert_uint_ge(journal.room_bytes, len); /* for the next one */
    ck_assert_int_eq(append(7, 2, _i == 1), RD_OK);
    journal_close(&journal);
    ck_assert_int_eq(open_it(), RD_OK);
    struct journal_reader reader = journal_read(&journal, 0);
    struct journal_record found;
    ck_assert_int_eq(journal_next(&reader, &found), RD_OK);
    ck_assert_uint_eq(found.len, len);
    ck_assert(memcmp(found.bytes, large, len) == 0);
    ck_assert_int_eq(journal_next(&reader, &found), RD_OK);
    ck_assert_uint_eq(found.len, record(7, 2));
    ck_assert_int_eq(journal_next(&reader, &found), RD_ENOTFOUND);
    journal_read_end(&reader);
    ck_assert_int_eq(append_bytes(3, large, len, _i == 1), RD_OK);
    ck_assert_int_eq(journal_reset(&journal), RD_OK);
    ck_assert_uint_lt(journal.room_bytes, len); /* given back */
    free(large);
}
END_TEST

/* A synced one begins in a block of its own, an other one where the last ended. */
START_TEST(a_commit_is_one_write) {
    shim_register();
    ck_assert_int_eq(open_it(), RD_OK);
    for (uint64_t seq = 1; seq <= 40; seq++) {
        size_t before = shim_steps();
        uint64_t held = journal_bytes(&journal);
        ck_assert_int_eq(append_bytes(seq, bytes, 1000, _i == 1), RD_OK);
        ck_assert_uint_eq(shim_steps() - before, _i == 1 ? 2 : 1); /* the write; and its sync */
        uint64_t grown = journal_bytes(&journal) - held;
        ck_assert_uint_le(grown, _i == 1 ? BLOCK : 1040);
    }
}
END_TEST

/* ---- what is left in the file ---------------------------------------------------------------------- */

/* Turns over a bit of the record that is `what` all over. */
static void damage(uint8_t what) {
    static uint8_t all[300000];
    uint8_t text[100];
    memset(text, what, sizeof text);
    int fd = open(path(), O_RDWR);
    ssize_t size = pread(fd, all, sizeof all, 0);
    const uint8_t *found = memmem(all, (size_t)size, text, sizeof text);
    ck_assert_ptr_nonnull(found);
    text[0] ^= 1;
    ck_assert_int_eq(pwrite(fd, text, 1, found - all + 50), 1);
    close(fd);
}

static uint64_t read_all(uint64_t merged, enum rd_err expected) {
    journal_close(&journal);
    ck_assert_int_eq(open_it(), RD_OK);
    struct journal_reader reader = journal_read(&journal, merged);
    struct journal_record found;
    uint64_t last = 0;
    enum rd_err err;
    while ((err = journal_next(&reader, &found)) == RD_OK) {
        ck_assert(found.len == 0 || found.bytes[0] == 'a' + found.seq);
        last = found.seq;
    }
    ck_assert_int_eq(err, expected);
    journal_read_end(&reader);
    return last;
}

static void append_letters(uint64_t first, uint64_t last, bool full) {
    for (uint64_t seq = first; seq <= last; seq++) {
        memset(bytes, 'a' + (int)seq, 700);
        ck_assert_int_eq(append_bytes(seq, bytes, 700, full), RD_OK);
    }
}

/* A power failure may take any record that was not synced. Those behind it are no continuation, neither now nor when another one has taken its
 * place and number. */
START_TEST(what_is_behind_a_gap_is_gone) {
    ck_assert_int_eq(open_it(), RD_OK);
    append_letters(1, 9, false);
    damage('a' + 5);
    ck_assert_uint_eq(read_all(0, RD_ENOTFOUND), 4);
    append_letters(5, 5, false);
    ck_assert_uint_eq(read_all(0, RD_ENOTFOUND), 5);
}
END_TEST

/* A synced record cannot be behind a gap unless the disk has lost something. */
START_TEST(damage_is_no_end) {
    ck_assert_int_eq(open_it(), RD_OK);
    append_letters(1, 9, true);
    damage('a' + 5);
    ck_assert_uint_eq(read_all(0, RD_ECORRUPT), 4);
    ck_assert_uint_eq(read_all(9, RD_ENOTFOUND), 4); /* all of it is elsewhere */
}
END_TEST

/* The last one may be what was being written when the power went. */
START_TEST(a_torn_end) {
    ck_assert_int_eq(open_it(), RD_OK);
    append_letters(1, 9, _i == 1);
    damage('a' + 9);
    ck_assert_uint_eq(read_all(0, RD_ENOTFOUND), 8);
    append_letters(9, 10, _i == 1);
    ck_assert_uint_eq(read_all(0, RD_ENOTFOUND), 10);
}
END_TEST

/* An earlier round's records stay in the file, but belong to no later one. */
START_TEST(rounds_do_not_mix) {
    ck_assert_int_eq(open_it(), RD_OK);
    append_letters(1, 9, _i == 1);
    ck_assert_int_eq(journal_reset(&journal), RD_OK);
    ck_assert_uint_eq(read_all(9, RD_ENOTFOUND), 0);
    append_letters(10, 11, _i == 1);
    ck_assert_uint_eq(read_all(9, RD_ENOTFOUND), 11);
}
END_TEST

/* ---- opening --------------------------------------------------------------------------------------- */

static void overwrite(off_t at, const void *from, size_t len) {
    int fd = open(path(), O_RDWR);
    ck_assert_int_eq(pwrite(fd, from, len, at), len);
    close(fd);
}

START_TEST(what_is_no_journal_is_refused) {
    static const char text[] = "#!/bin/sh\nexit 0\n";
    struct stat st;
    ck_assert_int_eq(open_it(), RD_OK);
    append_letters(1, 1, true);
    journal_close(&journal);
    overwrite(0, text, sizeof text);
    ck_assert_int_eq(open_it(), RD_ECORRUPT);
    ck_assert_ptr_nonnull(strstr(reason, "damaged, or not a journal"));
    ck_assert_ptr_null(journal.path);
    overwrite(0, (uint8_t[BLOCK]){0}, BLOCK);
    ck_assert_int_eq(open_it(), RD_ECORRUPT); /* there is a record */
    overwrite(BLOCK, (uint8_t[BLOCK]){0}, BLOCK);
    ck_assert_int_eq(open_it(), RD_OK); /* as if the first start had not got far */
    append_letters(1, 1, true);
    ck_assert_uint_eq(read_all(0, RD_ENOTFOUND), 1);
    ck_assert_int_eq(stat(path(), &st), 0);
    ck_assert_int_ge(st.st_size, 300000);
}
END_TEST

/* An append that finds no room leaves nothing, and those before and behind it are all there. */
START_TEST(a_full_disk) {
    const struct rlimit tight = {.rlim_cur = 500000, .rlim_max = RLIM_INFINITY};
    const struct rlimit wide = {.rlim_cur = RLIM_INFINITY, .rlim_max = RLIM_INFINITY};
    signal(SIGXFSZ, SIG_IGN);
    ck_assert_int_eq(open_it(), RD_OK);
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &tight), 0);
    uint64_t seq = 1;
    enum rd_err err;
    while ((err = append(5, seq, _i == 1)) == RD_OK) {
        seq++;
    }
    ck_assert_int_eq(err, RD_EFULL);
    ck_assert_int_eq(append(5, seq, _i == 1), RD_EFULL);
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &wide), 0);
    ck_assert_int_eq(append(5, seq, _i == 1), RD_OK);
    ck_assert_int_eq(append(5, seq + 1, _i == 1), RD_OK);
    expect_records(5, 1, seq + 1);
}
END_TEST

/* A long one is lengthened by a thread while records are written in front of that; the disk fills up meanwhile, and has room again. */
START_TEST(a_long_one_grows_before_it_is_full) {
    const struct rlimit tight = {.rlim_cur = 9 << 20, .rlim_max = RLIM_INFINITY};
    const struct rlimit wide = {.rlim_cur = RLIM_INFINITY, .rlim_max = RLIM_INFINITY};
    uint64_t seq = 1;
    least_bytes = 8 << 20;
    signal(SIGXFSZ, SIG_IGN);
    ck_assert_int_eq(open_it(), RD_OK);
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &tight), 0);
    while (append(6, seq, _i == 1 || seq % 5 > 0) == RD_OK) {
        seq++;
    }
    ck_assert_uint_gt(journal_bytes(&journal), 8 << 20);
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &wide), 0);
    while (journal_bytes(&journal) < 18 << 20) {
        ck_assert_int_eq(append(6, seq, _i == 1 || seq % 100 > 0), RD_OK);
        seq++;
    }
    expect_records(6, 1, seq - 1);
}
END_TEST

/* What makes the file longer leaves alone what was written behind its end. */
START_TEST(a_record_reaches_past_the_end) {
    size_t len = 9000000;
    uint8_t *large = malloc(len);
    ck_assert_ptr_nonnull(large);
    memset(large, 'x', len);
    least_bytes = 8 << 20;
    ck_assert_int_eq(open_it(), RD_OK);
    for (uint64_t seq = 1; seq <= 8; seq++) {
        ck_assert_int_eq(append_bytes(seq, large, len, _i == 1 || seq % 2 == 1), RD_OK);
    }
    journal_close(&journal);
    ck_assert_int_eq(open_it(), RD_OK);
    struct journal_reader reader = journal_read(&journal, 0);
    struct journal_record found;
    for (uint64_t seq = 1; seq <= 8; seq++) {
        ck_assert_int_eq(journal_next(&reader, &found), RD_OK);
        ck_assert_uint_eq(found.len, len);
        ck_assert(memcmp(found.bytes, large, len) == 0);
    }
    ck_assert_int_eq(journal_next(&reader, &found), RD_ENOTFOUND);
    journal_read_end(&reader);
    free(large);
}
END_TEST

START_TEST(memory_runs_out_while_it_opens) {
    enum rd_err err = RD_ENOMEM;
    int failed = 1;
    for (unsigned n = 1; failed > 0; n++) {
        oom_fail_at(n);
        err = open_it();
        failed = oom_stop();
        ck_assert_int_eq(err, failed > 0 ? RD_ENOMEM : RD_OK);
        ck_assert((journal.path == NULL) == (failed > 0));
        journal_close(&journal);
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("journal");
    TCase *tcase = tcase_create("journal");
    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_add_loop_test(tcase, what_was_appended_is_read, 0, 2);
    tcase_add_loop_test(tcase, large_records, 0, 2);
    tcase_add_loop_test(tcase, a_commit_is_one_write, 0, 2);
    tcase_add_test(tcase, what_is_behind_a_gap_is_gone);
    tcase_add_test(tcase, damage_is_no_end);
    tcase_add_loop_test(tcase, a_torn_end, 0, 2);
    tcase_add_loop_test(tcase, rounds_do_not_mix, 0, 2);
    tcase_add_test(tcase, what_is_no_journal_is_refused);
    tcase_add_loop_test(tcase, a_full_disk, 0, 2);
    tcase_add_loop_test(tcase, a_long_one_grows_before_it_is_full, 0, 2);
    tcase_add_loop_test(tcase, a_record_reaches_past_the_end, 0, 2);
    tcase_add_test(tcase, memory_runs_out_while_it_opens);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
