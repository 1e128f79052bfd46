/* store_compact compresses with zstd what was written without, as after an upgrade, and fills the
 * pages of the catalogue. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/prng.h"
#include "store/block/block_memo.h"
#include "store/blocks_engine/blocks_engine.h"
#include "store/common/disk.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/must.h"

enum { ROWS = 4000, VALUE_BYTES = 400, LONG_EVERY = 500, LONG_BYTES = 20000, MEMTABLE = 60000 };

static struct rig rig;

static void teardown(void) {
    rig_close(&rig);
}

/* Every other row is an object, the others are nodes. */
static struct store_key address(const unsigned *number) {
    return rig_key(*number % 2 == 0 ? STORE_OBJECTS : STORE_NODES, (uint16_t)*number, number,
                   sizeof *number, NULL, 0);
}

/* Random letters out of four: zstd leaves a quarter of them, and LZ4 more than half. */
static size_t make_value(unsigned number, bool is_noise, uint8_t value[LONG_BYTES]) {
    const size_t len = number % LONG_EVERY < 2 ? LONG_BYTES : VALUE_BYTES;
    struct prng prng;
    prng_seed(&prng, number);
    prng_fill(&prng, value, len);
    for (size_t i = 0; !is_noise && i < len; i++) {
        value[i] = (uint8_t)('a' + value[i] % 4);
    }
    return len;
}

static void fill(bool is_noise) {
    uint8_t value[LONG_BYTES];
    for (unsigned i = 0; i < ROWS; i++) {
        MUST(rig_put(&rig, address(&i), value, make_value(i, is_noise, value)) == RD_OK);
        MUST(i % 100 != 99 || rig_commit(&rig) == RD_OK);
    }
    rig_reopen(&rig);
}

static void start(bool is_uncompressed, bool stays_flat) {
    rig = (struct rig){.engine = RIG_BLOCKS,
                       .memtable_bytes = MEMTABLE,
                       .uncompressed = is_uncompressed,
                       .stays_flat = stays_flat};
    rig_make_dir(&rig);
    MUST(rig_start(&rig, (char[STORE_REASON_BYTES]){0}) == RD_OK);
}

static struct store_stats stats(void) {
    struct store_stats out;
    store_stats(rig.store, &out);
    return out;
}

static void compact(void) {
    MUST(store_compact(rig.store));
    while (stats().is_compacting) {
        store_tidy(rig.store);
        usleep(200);
    }
}

static void change_to_zstd(void) {
    rig.uncompressed = false;
    rig.uses_zstd = true;
    rig_reopen(&rig);
}

/* Returns how many rows are damaged; all others must be right. */
static unsigned read_all(void) {
    uint8_t value[LONG_BYTES];
    unsigned damaged = 0;
    for (unsigned i = 0; i < ROWS; i++) {
        struct blob *found = NULL;
        const size_t len = make_value(i, false, value);
        const enum rd_err err = rig_get(&rig, address(&i), &found);
        MUST(err != RD_OK || (found->len == len && memcmp(found->bytes, value, len) == 0));
        damaged += err != RD_OK;
        blob_unref(found);
    }
    return damaged;
}

/* _i: 0 for a flat table, 1 for runs without compression, 2 for runs with LZ4. */
START_TEST(an_old_table_shrinks_once_and_in_parts) {
    start(_i < 2, _i == 0);
    fill(false);
    const uint64_t before = stats().row_bytes;
    change_to_zstd();
    compact();
    ck_assert_uint_lt(stats().row_bytes, before * 6 / 10);
    ck_assert_uint_gt(stats().saved_bytes, before / 2);
    ck_assert_uint_gt(stats().merges, 3);
    ck_assert(rig.store->reserve.packed_share > 0.2 && rig.store->reserve.packed_share < 0.6);
    rig_reopen(&rig);
    ck_assert_uint_eq(read_all(), 0);
    rig_verify(&rig);
    compact();
    ck_assert_uint_eq(stats().merge_bytes, 0);
}
END_TEST

START_TEST(flat_blocks_that_do_not_compress_are_not_written_again) {
    start(true, true);
    fill(true);
    change_to_zstd();
    compact();
    ck_assert_uint_lt(stats().merge_bytes, ROWS * VALUE_BYTES / 20);
}
END_TEST

/* It must not get a right checksum. */
START_TEST(a_damaged_old_block_stays_damaged) {
    static const uint8_t junk[8] = "damaged";
    char path[PATH_MAX];
    start(true, true);
    fill(false);
    const struct block_map *map = &((struct store_blocks *)rig.store)->reader.maps[STORE_NODES];
    const off_t at = (off_t)block_start(&map->lists[0]->refs[1]);
    const int fd = open(disk_path(path, rig.dir, BLOCK_FILE), O_WRONLY | O_CLOEXEC);
    MUST(fd >= 0 && pwrite(fd, junk, sizeof junk, at + 100) == sizeof junk && close(fd) == 0);
    change_to_zstd();
    compact();
    const unsigned damaged = read_all();
    ck_assert_uint_gt(damaged, 0);
    ck_assert_uint_le(damaged, BLOCK_BYTES / VALUE_BYTES);
}
END_TEST

START_TEST(rows_that_are_read_in_order_share_the_expansion_of_their_block) {
    uint8_t value[LONG_BYTES];
    start(true, false);
    change_to_zstd();
    fill(false);
    const struct block_memo *memo = ((struct store_blocks *)rig.store)->reader.got.memo;
    for (unsigned i = 0; i < ROWS; i++) {
        rig_expect(&rig, address(&i), value, make_value(i, false, value));
    }
    ck_assert_uint_gt(memo->expansions, 0);
    ck_assert_uint_lt(memo->expansions, ROWS / 2);
}
END_TEST

/* Makes every `step`th of ROWS objects with long keys due at `from_ms` plus its number. */
static void set_due_times(unsigned step, uint64_t from_ms) {
    for (unsigned i = 0; i < ROWS; i += step) {
        const unsigned key[64] = {i};
        const struct store_key at = rig_key(STORE_OBJECTS, 0, key, sizeof key, NULL, 0);
        MUST(rig_put_object(&rig, at, BYTES("value"), from_ms + i, step > 1, true) == RD_OK);
    }
    MUST(rig_commit(&rig) == RD_OK && rig_merge(&rig) == RD_OK);
}

/* The catalogue of a flat table, many times as large as a memtable. */
START_TEST(renewed_due_times_leave_no_room_in_the_catalogue) {
    start(false, true);
    set_due_times(1, 1);
    compact();
    const uint64_t before = disk_file_bytes(rig.dir, CATALOGUE_FILE);
    set_due_times(2, 1 + ROWS);
    compact();
    ck_assert_uint_lt(disk_file_bytes(rig.dir, CATALOGUE_FILE), before * 11 / 10);
    ck_assert_uint_eq(disk_file_bytes(rig.dir, CATALOGUE_FILE "-wal"), 0);
    struct rig_rows due = rig_scan_due(&rig, 1 + ROWS, ROWS);
    ck_assert_uint_eq(due.count, ROWS / 2 + 1);
    rig_rows_free(&due);
    rig_verify(&rig);
}
END_TEST

enum { MANY_ENTRIES = 50000, LONG_KEY_WORDS = 200 }; /* 40 MB, more than SQLite's cache holds */

static void put_many_entries(struct catalogue *catalogue) {
    MUST(catalogue_begin(catalogue) == RD_OK);
    for (unsigned i = 0; i < MANY_ENTRIES; i++) {
        const unsigned key[LONG_KEY_WORDS] = {i};
        const struct store_due due = {1 + i, rig_key(STORE_OBJECTS, 0, key, sizeof key, NULL, 0)};
        MUST(catalogue_put_due(catalogue, &due, row_place(&due.at)) == RD_OK);
    }
    MUST(catalogue_commit(catalogue) == RD_OK);
    MUST(sqlite_file_run(catalogue->db, "DELETE FROM due WHERE due % 4 = 0") == RD_OK);
}

struct repacking {
    bool gives_up; /* once it has seen its copy */
    bool has_seen_copy;
};

static int look_for_copy(void *arg) {
    struct repacking *repacking = arg;
    for (int fd = 0; fd < 64; fd++) {
        char link[32];
        char path[PATH_MAX] = "";
        (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
        repacking->has_seen_copy |= readlink(link, path, sizeof path - 1) > 0 &&
                                    strstr(path, strrchr(rig.dir, '/')) != NULL &&
                                    strstr(path, "(deleted)") != NULL;
    }
    return repacking->gives_up && repacking->has_seen_copy;
}

static sqlite3_int64 number_of(const struct catalogue *catalogue, const char *sql) {
    sqlite3_int64 number = 0;
    MUST(sqlite_file_number(catalogue->db, sql, &number) == RD_OK);
    return number;
}

START_TEST(a_large_catalogue_is_copied_in_its_folder_or_stays_as_it_is) {
    struct catalogue catalogue;
    struct repacking repacking = {.gives_up = _i == 1};
    rig = (struct rig){.engine = RIG_BLOCKS};
    rig_make_dir(&rig);
    MUST(catalogue_open(rig.dir, CATALOGUE_FILE, NULL, SQLITE_FILE_SERVE, &catalogue,
                        (char[STORE_REASON_BYTES]){0}) == RD_OK);
    put_many_entries(&catalogue);
    const sqlite3_int64 before = number_of(&catalogue, "PRAGMA page_count");
    catalogue_repack(&catalogue, rig.dir, look_for_copy, &repacking);
    const sqlite3_int64 after = number_of(&catalogue, "PRAGMA page_count");
    ck_assert(repacking.has_seen_copy);
    ck_assert(repacking.gives_up ? after == before : after < before * 9 / 10);
    ck_assert_int_eq(number_of(&catalogue, "SELECT count(*) FROM due"), MANY_ENTRIES / 4 * 3L);
    ck_assert_int_eq(catalogue_begin(&catalogue), RD_OK);
    catalogue_close(&catalogue);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("store_recompress");
    TCase *tcase = tcase_create("recompress");
    tcase_add_checked_fixture(tcase, NULL, teardown);
    tcase_add_loop_test(tcase, an_old_table_shrinks_once_and_in_parts, 0, 3);
    tcase_add_test(tcase, flat_blocks_that_do_not_compress_are_not_written_again);
    tcase_add_test(tcase, a_damaged_old_block_stays_damaged);
    tcase_add_test(tcase, rows_that_are_read_in_order_share_the_expansion_of_their_block);
    tcase_add_test(tcase, renewed_due_times_leave_no_room_in_the_catalogue);
    tcase_add_loop_test(tcase, a_large_catalogue_is_copied_in_its_folder_or_stays_as_it_is, 0, 2);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
