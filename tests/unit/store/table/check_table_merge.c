/* store/table and store/table_merge against an array of rows: many merges of every kind, and after each all that a reader may ask. */
#include "store/compaction/table_merge.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/table_words.h"

static void put_batch(void) {
    unsigned from = (unsigned)prng_below(&prng, ROWS);
    switch (prng_below(&prng, 8)) {
    case 0: /* nothing at all */
        break;
    case 1: /* nearly all rows go */
        put_some(0, ROWS, 20, 97);
        break;
    case 2: /* a corner goes */
        put_some(from, 300, 0, 100);
        break;
    case 3:
    case 4: /* a corner changes */
        put_some(from, 100, 5, 10);
        break;
    case 5: /* much of all changes */
        put_some(0, ROWS, 2, 20);
        break;
    default: /* a few rows here and there */
        for (uint64_t n = prng_below(&prng, 12); n > 0; n--) {
            put_some((unsigned)prng_below(&prng, ROWS), 1, 0, 30);
        }
    }
}

/* _i: the seed. Transactions are rolled back, and the process ends between any two steps. */
START_TEST(merges_agree_with_an_array) {
    prng_seed(&prng, (uint64_t)_i);
    for (int round = 0; round < 25; round++) {
        put_batch();
        merge_rows();
        if (prng_chance(&prng, 1, 4)) {
            save(false);
            expect_all(now);
            if (prng_chance(&prng, 1, 2)) {
                reopen();
                expect_all(now);
            }
            merge_rows();
        }
        save(true);
        expect_gets(now, 5); /* the reader has the old table still */
        if (prng_chance(&prng, 1, 4)) {
            reopen();
            empty_memtable();
            memcpy(now, then, sizeof now);
        } else {
            adopt();
        }
        expect_all(now);
    }
    expect_gets(now, 1);
}
END_TEST

/* _i: all rows of a size; or all sizes. */
START_TEST(the_file_does_not_grow_without_bound) {
    static const size_t lens[] = {0, 20, 3000, 1500, 9000};
    struct stat file;
    for (int round = 0; round < 50; round++) {
        for (unsigned i = 0; i < ROWS; i++) {
            if (round == 0 || prng_chance(&prng, 1 + (unsigned)round % 5, 5)) {
                put(i, false, round > 0 ? now[i].len : _i == 0 ? any_len() : lens[_i]);
            }
        }
        merge();
    }
    uint64_t bytes = expect_blocks();
    ck_assert_int_eq(fstat(reader.fd, &file), 0);
    ck_assert_uint_le((uint64_t)file.st_size, 3 * bytes + 100 * BLOCK_BYTES);
}
END_TEST

/* All rows go but for a few all over the table, or (_i) those in front, or the last ones. */
START_TEST(the_file_gives_room_back) {
    struct stat file;
    for (unsigned i = 0; i < ROWS; i++) {
        put(i, false, 3000);
    }
    merge();
    ck_assert_int_eq(fstat(reader.fd, &file), 0);
    ck_assert_int_ge(file.st_blocks, ROWS * 3000 / 512);
    for (unsigned i = 0; i < ROWS; i++) {
        if (_i == 0 ? i % 100 != 0 : _i == 1 ? i > 30 : i < ROWS - 30) {
            put(i, true, 0);
        }
    }
    merge();
    table_merge_end(&writer);
    expect_all(now);
    ck_assert_int_eq(fstat(reader.fd, &file), 0);
    ck_assert_int_le(file.st_blocks, 2 * 30 * 2 * BLOCK_LONG_BYTES / 512);
    merge();
    expect_all(now);
}
END_TEST

/* Does it share its place with no other? */
static bool is_alone(unsigned i) {
    return (i == 0 || spots[i - 1].place != spots[i].place) &&
           (i + 1 == ROWS || spots[i + 1].place != spots[i].place);
}

/* Long rows among short ones that change all the time: they are not written again, or each merge would take as long as all of them do. */
START_TEST(long_rows_stay_where_they_are) {
    enum { EACH = 10 };
    uint32_t units[ROWS] = {0};
    const struct block_map *map = &reader.maps[STORE_OBJECTS];
    for (unsigned i = 0; i < ROWS; i++) {
        put(i, false, i % EACH == 0 ? 50000 : 100);
    }
    merge();
    for (unsigned i = 0; i < ROWS; i += EACH) {
        units[i] = block_map_at(map, block_map_seek(map, spots[i].place))->unit;
    }
    for (unsigned round = 1; round <= 6; round++) { /* more and more of the others change */
        for (unsigned i = 0; i < ROWS; i++) {
            if (i % EACH != 0 && i % EACH <= round * round) {
                put(i, prng_chance(&prng, 1, 5), 1 + prng_below(&prng, 1000));
            }
        }
        merge();
        expect_all(now);
        for (unsigned i = 0; i < ROWS && spots[i].at.space == STORE_OBJECTS; i += EACH) {
            const struct block_ref *ref = block_map_at(map, block_map_seek(map, spots[i].place));
            ck_assert(!is_alone(i) || ref->unit == units[i]);
        }
    }
}
END_TEST

/* Rows that come one after another, all over the table, do not leave it half empty. */
START_TEST(blocks_are_full) {
    const struct block_map *map = &reader.maps[STORE_OBJECTS];
    uint64_t bytes = 0;
    uint64_t room = 0;
    for (int round = 0; round < 12; round++) {
        for (unsigned i = 0; i < ROWS; i++) {
            if (prng_chance(&prng, 1, 4)) {
                put(i, false, 100);
            }
        }
        merge();
    }
    expect_all(now);
    for (struct block_position at = {0, 0}; block_map_at(map, at) != NULL;
         at = block_map_next(map, at)) {
        bytes += block_map_at(map, at)->bytes;
        room += BLOCK_BYTES;
    }
    ck_assert_uint_gt(room, 20 * BLOCK_BYTES);
    ck_assert_uint_ge(100 * bytes, 88 * room);
}
END_TEST

struct seen {
    const struct merge_progress *progress;
    uint64_t done;
    unsigned times, grew; /* in all, and with more rows through than the time before */
};

static void look(void *arg) {
    struct seen *seen = arg;
    seen->times++;
    seen->grew += seen->progress->done > seen->done;
    seen->done = seen->progress->done;
}

/* Where all blocks change they are merged in one go; others must see how far that is, or commits are held back for nothing. */
START_TEST(progress_shows) {
    struct merge_progress progress = {.rest = look};
    struct seen seen = {.progress = &progress};
    struct mem_sorted *rows;
    progress.arg = &seen;
    for (int round = 0; round < 2; round++) { /* a long row would be a place to stop at */
        for (unsigned i = 0; i < ROWS; i++) {
            put(i, false, 100);
        }
        if (round == 0) {
            merge();
        }
    }
    ck_assert_int_eq(memtable_sorted(&mem, &rows), RD_OK);
    ck_assert_int_eq(table_merge_rows(&writer, rows, mem.count, &progress), RD_OK);
    free(rows);
    ck_assert_uint_gt(seen.times, 20);
    ck_assert_uint_eq(seen.grew, seen.times);
    save(true);
    adopt();
    expect_all(now);
}
END_TEST

START_TEST(memory_runs_out) {
    struct mem_sorted *rows;
    struct stat before;
    struct stat after;
    struct merge_progress progress = {0};
    put_some(0, ROWS, 5, 0);
    merge();
    ck_assert_int_eq(fstat(reader.fd, &before), 0);
    put_some(0, ROWS, 2, 30);
    ck_assert_int_eq(memtable_sorted(&mem, &rows), RD_OK);
    for (unsigned n = 1;; n++) {
        oom_fail_at(n);
        enum rd_err err = table_merge_rows(&writer, rows, mem.count, &progress);
        if (!oom_stop()) {
            ck_assert_int_eq(err, RD_OK);
            ck_assert_uint_gt(n, 10);
            break;
        }
        ck_assert_int_eq(err, RD_ENOMEM);
        ck_assert_int_eq(fstat(reader.fd, &after), 0);
        ck_assert_int_le(after.st_size, before.st_size); /* what failed leaves the disk as it was */
        expect_gets(now, 50);
    }
    free(rows);
    expect_all(now);
    save(true);
    adopt();
    expect_all(now);
}
END_TEST

/* A reader needs memory for long rows only; without it the same read succeeds later. */
START_TEST(no_memory_for_a_long_row) {
    struct store_key at = address(&spots[5]);
    struct row_value row;
    struct table_scan scan;
    const struct store_range all = {.space = at.space, .last_slot = SLOT_COUNT - 1};
    put(5, false, 9000);
    merge();
    for (unsigned n = 1; n <= 2; n++) {
        oom_fail_at(n);
        enum rd_err err = table_get(&reader, &at, row_place(&at), true, &row);
        ck_assert_int_eq(oom_stop(), 1);
        ck_assert_int_eq(err, RD_ENOMEM);
    }
    ck_assert_int_eq(table_scan_begin(&reader, &all, NULL, false, &scan), RD_OK);
    oom_fail_at(1);
    enum rd_err err = table_scan_next(&scan, &(struct block_row){0}, &(uint16_t){0});
    ck_assert_int_eq(oom_stop(), 1);
    ck_assert_int_eq(err, RD_ENOMEM);
    expect_all(now);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("table_merge");
    TCase *tcase = tcase_create("table_merge");
    tcase_set_timeout(tcase, 60);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_loop_test(tcase, merges_agree_with_an_array, 0, test_long() ? 200 : test_share(8));
    tcase_add_loop_test(tcase, the_file_does_not_grow_without_bound, 0, test_long() ? 5 : 3);
    tcase_add_loop_test(tcase, the_file_gives_room_back, 0, 3);
    tcase_add_test(tcase, long_rows_stay_where_they_are);
    tcase_add_test(tcase, blocks_are_full);
    tcase_add_test(tcase, progress_shows);
    tcase_add_test(tcase, memory_runs_out);
    tcase_add_test(tcase, no_memory_for_a_long_row);
    suite_add_tcase(suite, tcase);
    TCase *runs = tcase_create("runs");
    tcase_set_timeout(runs, 60);
    tcase_add_checked_fixture(runs, setup_with_runs, teardown);
    tcase_add_loop_test(runs, merges_agree_with_an_array, 0, test_long() ? 200 : test_share(4));
    suite_add_tcase(suite, runs);
    return test_run(suite);
}
