/* A table with sorted runs against an array of rows: many runs, damage, snapshots, no memory. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"
#include "store/recovery/table_salvage.h"
#include "store/table/due_scan.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"
#include "tests/unit/table_words.h"

static const struct store_range objects = {.space = STORE_OBJECTS, .last_slot = SLOT_COUNT - 1};
static off_t bad_at = -1, bad_len = 1; /* these bytes of the file of blocks cannot be read */

ssize_t real_read(int fd, void *to, size_t len, off_t at) __asm__("__real_pread64");
ssize_t faulty_read(int fd, void *to, size_t len, off_t at) __asm__("__wrap_pread64");

ssize_t faulty_read(int fd, void *to, size_t len, off_t at) {
    if (at >= bad_at && at < bad_at + bad_len) {
        errno = EIO;
        return -1;
    }
    const bool is_cut = bad_at > at && bad_at < at + (off_t)len;
    return real_read(fd, to, is_cut ? (size_t)(bad_at - at) : len, at);
}

static size_t disk_room = SIZE_MAX;

ssize_t real_write(int fd, const void *from, size_t len, off_t at) __asm__("__real_pwrite64");
ssize_t faulty_write(int fd, const void *from, size_t len, off_t at) __asm__("__wrap_pwrite64");

ssize_t faulty_write(int fd, const void *from, size_t len, off_t at) {
    len = len > disk_room && disk_room > 0 ? disk_room : len;
    if (len > disk_room) {
        errno = ENOSPC;
        return -1;
    }
    disk_room -= len;
    return real_write(fd, from, len, at);
}

/* One row in `share` is written, or now and then erased. */
static void put_share(unsigned share, size_t most_len) {
    for (unsigned i = 0; i < ROWS; i++) {
        if (prng_chance(&prng, 1, share)) {
            put(i, prng_chance(&prng, 1, 5), 1 + prng_below(&prng, most_len));
        }
    }
}

/* Sections with a large old run, and three small ones that replace and erase some of its rows. */
static void make_runs(void) {
    put_share(1, 400);
    merge();
    merge();
    for (unsigned i = 0; i < 3; i++) {
        for (unsigned n = i; n < ROWS; n += 19) {
            put(n, n % 5 == 0, 200 + prng_below(&prng, 400));
        }
        writer.policy.room = RUNS_ROOM_FOR_NONE;
        merge();
    }
    writer.policy.room = RUNS_ROOM_FOR_MANY;
    ck_assert_uint_gt(reader.sections.count, 2);
    ck_assert_uint_eq(reader.sections.all[1].count, 4);
}

static unsigned most_runs(void) {
    unsigned most = 0;
    for (size_t i = 0; i < reader.sections.count; i++) {
        most = reader.sections.all[i].count > most ? reader.sections.all[i].count : most;
    }
    return most;
}

/* With odd _i a merge compacts only where it must. */
START_TEST(many_runs_agree_with_an_array) {
    unsigned most = 0;
    prng_seed(&prng, (uint64_t)_i);
    put_share(1, 600);
    merge();
    for (int round = 0; round < 50; round++) {
        put_share(70, round % 8 == 7 ? 9000 : 300);
        if (_i % 2 == 1 && round > 2) {
            writer.policy.room = RUNS_ROOM_FOR_NONE;
        }
        merge();
        most = most_runs() > most ? most_runs() : most;
        if (round % 10 == 9) {
            reopen();
        }
        expect_all(now);
    }
    expect_gets(now, 1);
    ck_assert_uint_lt(sections_stored_bytes(&reader.sections), sections_bytes(&reader.sections));
    ck_assert_uint_ge(most, _i % 2 == 1 ? SECTION_RUNS_MOST : 16);
    ck_assert_uint_le(most, _i % 2 == 1 ? SECTION_RUNS_MOST : 18);
}
END_TEST

/* Three of the longer rows share a double block; the short ones fill single blocks well. */
START_TEST(blocks_are_well_filled) {
    uint64_t bytes = 0, room = 0, doubles = 0;
    for (int round = 0; round < 3; round++) {
        for (unsigned i = 0; i < ROWS; i++) {
            put(i, false, _i == 0 ? 150 : 1150);
        }
        merge();
    }
    for (size_t i = 0; i < reader.sections.count; i++) {
        const struct section *section = &reader.sections.all[i];
        const struct block_map *map = &section->runs[section->count - 1]->map;
        for (struct block_position at = {0, 0}; at.list < map->count;
             at = block_map_next(map, at)) {
            const uint32_t len = block_map_at(map, at)->bytes;
            bytes += len;
            room += (len + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
            doubles += len > BLOCK_BYTES ? len : 0;
        }
    }
    ck_assert_uint_gt(bytes, room * 3 / 4);
    ck_assert_int_eq(doubles > bytes / 2, _i == 1);
    reopen();
    expect_gets(now, 1);
    expect_all(now);
}
END_TEST

START_TEST(a_filter_that_errs_hides_nothing) {
    make_runs();
    const struct bloom *filter = &reader.sections.all[1].filters[3];
    memset(filter->buckets, 0xff, bloom_bytes(filter));
    expect_gets(now, 1);
}
END_TEST

static void flip_a_bit(const struct block_ref *ref) {
    const off_t where = (off_t)(block_start(ref) + prng_below(&prng, block_stored(ref)));
    uint8_t byte;
    MUST(pread(reader.fd, &byte, 1, where) == 1);
    byte ^= 4;
    MUST(pwrite(reader.fd, &byte, 1, where) == 1);
}

/* Takes the rows for which reads say `expected` out of the array. Returns how many there were. */
static unsigned forget_rows(enum rd_err expected) {
    unsigned lost = 0;
    for (unsigned i = 0; i < ROWS; i++) {
        const struct store_key at = address(&spots[i]);
        struct row_value row = {0};
        if (table_get(&reader, &at, spots[i].place, true, &row) == expected) {
            lost += now[i].there;
            now[i] = then[i] = (struct state){0};
        }
        blob_unref(row.value);
    }
    return lost;
}

/* A scan of `table` shows just the objects of `model`. Returns how many damaged blocks it met. */
static unsigned expect_objects(struct table *table, const struct state *model) {
    struct table_scan scan;
    struct block_row row;
    uint16_t last;
    unsigned damaged = 0;
    MUST(table_scan_begin(table, &objects, NULL, false, &scan) == RD_OK);
    for (unsigned i = 0; i <= ROWS; i++) {
        if (i == ROWS || (model[i].there && spots[i].at.space == STORE_OBJECTS)) {
            enum rd_err err;
            while ((err = table_scan_next(&scan, &row, &last)) == RD_ECORRUPT) {
                damaged++;
            }
            MUST(i == ROWS ? err == RD_ENOTFOUND : err == RD_OK && same(&row, i, &model[i]));
        }
    }
    return damaged;
}

static bool stop_at_once(void *arg, const char *what, double share) {
    (void)arg, (void)what, (void)share;
    return false;
}

/* It is interrupted behind each section and list. */
static void salvage(void) {
    const struct start_watch watch = {stop_at_once, NULL};
    enum rd_err err = RD_ECLOSED;
    close_table();
    for (int starts = 0; starts < 100 && err == RD_ECLOSED; starts++) {
        err = table_salvage(dir, NULL, &watch, reason);
    }
    ck_assert_msg(err == RD_OK, "%s", reason);
    open_table();
}

static enum rd_err try_merge(void) {
    struct mem_sorted *rows = NULL;
    struct merge_progress progress = {0};
    enum rd_err err = memtable_sorted(&mem, &rows);
    err = err == RD_OK ? table_merge_rows(&writer, rows, mem.count, &progress) : err;
    free(rows);
    return err;
}

/* _i % 4 is the run; _i & 4: the disk refuses the block; _i & 8: a salvage comes before a merge. */
START_TEST(damage_brings_back_no_old_version) {
    const bool is_refused = (_i & 4) != 0, is_salvaged = (_i & 8) != 0;
    make_runs();
    const struct block_ref bad = reader.sections.all[1].runs[_i % 4]->map.lists[0]->refs[0];
    flip_a_bit(&bad);
    const unsigned lost = forget_rows(RD_ECORRUPT);
    ck_assert(lost > 0 && lost < 40);
    ck_assert_uint_eq(expect_objects(&reader, now), 1);
    bad_at = is_refused ? (off_t)block_start(&bad) : -1;
    if (is_salvaged) {
        salvage();
        expect_gets(now, 1);
        expect_scans(now);
        expect_due(now);
    } else if (is_refused) {
        ck_assert_int_eq(try_merge(), RD_EIO);
        writer.notes.unread_since_us = 1; /* long ago */
    }
    merge_rows();
    ck_assert(writer.notes.lost_any == !is_salvaged);
    merge();
    bad_at = -1;
    expect_blocks();
    expect_gets(now, 1);
    expect_scans(now);
}
END_TEST

/* Nobody has seen the damage when a merge compacts the small runs alone (_i is 0), or looks for the
 * old due time of a row (1), as it does while a run has no due list. */
START_TEST(a_merge_that_finds_damage_takes_all_runs) {
    make_runs();
    const struct block_ref bad = reader.sections.all[1].runs[3]->map.lists[0]->refs[0];
    flip_a_bit(&bad);
    ck_assert_uint_gt(forget_rows(RD_ECORRUPT), 0);
    reopen();
    struct section *section = &reader.sections.all[1];
    memset(section->garbage_bytes, 0, sizeof section->garbage_bytes);
    section->garbage_bytes[3] = _i == 0 ? section->runs[3]->bytes : 0;
    if (_i == 1) {
        due_list_free(&section->runs[0]->due);
        writer.policy.room = RUNS_ROOM_FOR_NONE;
    }
    for (unsigned i = 0; _i == 1 && spots[i].place <= bad.first; i++) {
        if (spots[i].place == bad.first) {
            put(i, false, 10);
        }
    }
    merge();
    ck_assert(table_is_damaged(dir));
    expect_blocks();
    expect_gets(now, 1);
    salvage();
    expect_all(now);
}
END_TEST

/* The disk gives the block again, but the counts were made without it. Then its run has to be
 * compacted when there is no budget. */
START_TEST(a_block_that_was_given_up_stays_so) {
    make_runs();
    for (unsigned round = 0; round <= SECTION_RUNS_MOST; round++) {
        const struct section *section = &reader.sections.all[0];
        if (section->count == SECTION_RUNS_MOST) {
            run_lose(section->runs[SECTION_RUNS_MOST - 1], 0);
            ck_assert_uint_eq(forget_rows(RD_ENOTFOUND), 2);
            expect_gets(now, 1);
        }
        put(2 * round, false, 10);
        put(2 * round + 1, false, 10);
        writer.policy.room = RUNS_ROOM_FOR_NONE;
        merge();
    }
    ck_assert_uint_lt(reader.sections.all[0].count, 10);
    expect_gets(now, 1);
}
END_TEST

/* Far more blocks than TABLE_MOST_UNREAD lie in them. With _i 1 a salvage meets them. */
START_TEST(a_few_bad_pages_of_compressed_blocks_are_given_up) {
    memset(noise, 0, sizeof noise);
    put_share(1, 400);
    merge();
    for (unsigned i = 0; spots[i].at.space == STORE_OBJECTS; i++) {
        put(i, false, 1800);
    }
    merge();
    bad_at = (off_t)block_start(&reader.sections.all[0].runs[0]->map.lists[0]->refs[0]);
    bad_len = 16384;
    ck_assert_uint_gt(forget_rows(RD_EIO), TABLE_MOST_UNREAD * 3 / 2);
    if (_i == 1) {
        salvage();
    }
    for (size_t i = 0; i < reader.sections.count; i++) {
        reader.sections.all[i].runs[0]->is_damaged = true;
    }
    writer.spare_bytes = writer.policy.memtable_bytes *= 10;
    writer.notes.unread_since_us = 1; /* long ago */
    merge();
    bad_at = -1, bad_len = 1;
    expect_scans(now);
}
END_TEST

START_TEST(the_catalogue_has_a_copy_of_each_index) {
    sqlite3_int64 copies = 0;
    make_runs();
    flip_a_bit(&reader.sections.all[1].runs[2]->index);
    reopen();
    expect_all(now);
    merge();
    ck_assert_uint_eq(reader.sections.all[1].count, 1);
    ck_assert(!table_is_damaged(dir));
    MUST(sqlite_file_number(writer.catalogue.db, "SELECT count(*) FROM runs WHERE id >= 0",
                            &copies) == RD_OK);
    ck_assert_uint_eq((size_t)copies, sections_runs(&reader.sections));
}
END_TEST

/* As when the end of the file is cut off. */
START_TEST(losing_all_of_a_merge_costs_only_its_rows) {
    make_runs();
    for (size_t i = 0; i < reader.sections.count; i++) {
        const struct section *section = &reader.sections.all[i];
        const struct sorted_run *run = section->runs[section->count - 1];
        flip_a_bit(&run->index);
        for (uint32_t n = 0; n < run->map.lists[0]->count; n++) {
            flip_a_bit(&run->map.lists[0]->refs[n]);
        }
    }
    salvage();
    ck_assert_uint_lt(forget_rows(RD_ENOTFOUND), ROWS / 8);
    expect_scans(now);
    expect_due(now);
}
END_TEST

/* The new rows fit, but no compaction does. */
START_TEST(a_full_disk_puts_compactions_off) {
    make_runs();
    for (size_t i = 0; i < reader.sections.count; i++) {
        reader.sections.all[i].runs[0]->is_damaged = true;
    }
    put(0, false, 10);
    for (int tries = 1; tries <= 3; tries++) {
        disk_room = 10000;
        ck_assert_int_eq(try_merge(), tries < 3 ? RD_EFULL : RD_OK);
    }
    disk_room = SIZE_MAX;
    for (int merges = 0; merges < 4; merges++) {
        merge();
        expect_all(now);
    }
    ck_assert_uint_eq(most_runs(), 1);
}
END_TEST

static uint64_t bytes_on_disk(void) {
    struct stat file;
    MUST(fstat(reader.fd, &file) == 0);
    return (uint64_t)file.st_blocks * 512;
}

/* Else a smaller merge would fit, but the catalogue could not record it. */
START_TEST(a_merge_that_fills_the_disk_gives_its_holes_back) {
    enum { ROOM = 200000 };
    make_runs();
    for (int merges = 0; merges < 3; merges++) {
        put_share(1, 400);
        merge();
    }
    do {
        table_writer_shrink(&writer);
    } while (!writer.shrinking.done);
    const uint64_t before = bytes_on_disk();
    put_share(1, 400);
    disk_room = ROOM;
    ck_assert_int_eq(try_merge(), RD_EFULL);
    ck_assert_uint_lt(bytes_on_disk(), before + ROOM / 8);
    disk_room = SIZE_MAX;
    merge();
    expect_all(now);
}
END_TEST

START_TEST(a_lost_index_takes_the_older_runs_of_its_section) {
    struct table other;
    make_runs();
    flip_a_bit(&reader.sections.all[1].runs[2]->index);
    MUST(sqlite_file_run(writer.catalogue.db, "UPDATE runs SET checksum=1") == RD_OK);
    const size_t runs = sections_runs(&reader.sections);
    ck_assert_int_eq(table_open(dir, NULL, SQLITE_FILE_SHARE, &other, reason), RD_ECORRUPT);
    salvage();
    ck_assert_uint_eq(sections_runs(&reader.sections), runs - 3);
    ck_assert_uint_gt(forget_rows(RD_ENOTFOUND), 0);
    expect_all(now);
    put_share(2, 400);
    merge();
    expect_all(now);
}
END_TEST

/* Until the reader adopts a merge, the catalogue has entries without a name for tombstones that
 * its blocks lack. Each costs a read, so no step of a scan may pass many. */
START_TEST(a_scan_returns_for_each_entry_of_a_later_merge) {
    struct due_scan scan = {.table = &reader, .before_ms = MOST_DUE};
    struct block_row row;
    size_t entries = 0, steps = 0;
    writer.may_begin_runs = false;
    writer.uses_zstd = true;
    for (unsigned i = 0; i < 2 * ROWS; i++) {
        if (i == ROWS) {
            merge();
        }
        put(i % ROWS, false, 10);
        entries += i >= ROWS && then[i % ROWS].due != 0;
    }
    merge_rows();
    save(true);
    MUST(due_scan_begin(&scan) == RD_OK);
    while (due_scan_next(&scan, &row) == RD_OK) {
        steps++;
    }
    due_scan_end(&scan);
    ck_assert(entries > 0 && steps >= entries);
    adopt();
}
END_TEST

static void ignore_moment(void *arg) {
    (void)arg;
}

/* The rows that a backup gets. */
static size_t snapshot_rows(void) {
    const struct store_range range = {
        .space = STORE_OBJECTS, .last_slot = SLOT_COUNT - 1, .places = true};
    struct block_row row;
    size_t rows = 0, erasures = 0;
    enum rd_err err;
    table_snapshot_scan(&writer.snapshot, &range);
    while ((err = table_snapshot_next(&writer.snapshot, true, &row)) == RD_OK) {
        *(row.erased ? &erasures : &rows) += 1;
    }
    MUST(err == RD_ENOTFOUND && erasures > 0); /* these are shown, so that each call is short */
    return rows;
}

START_TEST(a_snapshot_outlives_compactions) {
    static struct state before[ROWS];
    make_runs();
    ck_assert(table_snapshot_want(&writer.snapshot, ignore_moment, NULL));
    table_snapshot_freeze(&writer.snapshot);
    merge();
    memcpy(before, now, sizeof now);
    for (int round = 0; round < 6; round++) {
        put_share(1, 400);
        merge();
    }
    ck_assert_int_eq(writer.snapshot.state, SNAPSHOT_READY);
    ck_assert_uint_eq(expect_objects(&writer.snapshot.table, before), 0);
    size_t rows = 0;
    for (unsigned i = 0; spots[i].at.space == STORE_OBJECTS; i++) {
        rows += before[i].there;
    }
    ck_assert_uint_eq(snapshot_rows(), rows);
    expect_all(now);
}
END_TEST

START_TEST(a_compaction_writes_no_long_row_again) {
    enum { LONG_ROW = 3 };
    struct block_sources before, after;
    make_runs();
    put(LONG_ROW, false, LONGEST);
    merge();
    table_where(&reader, STORE_OBJECTS, spots[LONG_ROW].place, &before);
    reader.sections.all[0].runs[0]->is_damaged = true;
    merge();
    table_where(&reader, STORE_OBJECTS, spots[LONG_ROW].place, &after);
    ck_assert(!reader.sections.all[0].runs[0]->is_damaged);
    ck_assert(after.count == 1 && after.refs[0].unit == before.refs[0].unit);
    expect_all(now);
}
END_TEST

/* In the merge that begins runs (_i is 0), or in one that compacts them; and in a start. */
START_TEST(memory_runs_out) {
    struct table other;
    enum rd_err err = RD_ENOMEM;
    if (_i == 1) {
        make_runs();
    }
    put_share(_i == 1 ? 20 : 1, 400);
    merge();
    put_share(3, 400);
    for (unsigned n = 1; err != RD_OK; n++) {
        oom_fail_at(n);
        err = try_merge();
        MUST(err == (oom_stop() ? RD_ENOMEM : RD_OK));
    }
    expect_all(now);
    merge();
    expect_all(now);
    err = RD_ENOMEM;
    for (unsigned n = 1; err != RD_OK; n++) {
        oom_fail_at(n);
        err = table_open(dir, NULL, SQLITE_FILE_SHARE, &other, reason);
        MUST(err == (oom_stop() ? RD_ENOMEM : RD_OK));
    }
    table_close(&other);
}
END_TEST

/* Filters are on disks: with other bits for a place, reads would miss rows that are there. */
START_TEST(filters_keep_their_bits_and_seldom_err) {
    enum { PLACES = 10000, OTHERS = 100000 };
    static uint64_t places[PLACES];
    struct bloom filter;
    unsigned yes = 0;
    for (unsigned i = 0; i < PLACES; i++) {
        places[i] = i;
    }
    MUST(bloom_build(places, PLACES, &filter) == RD_OK);
    for (unsigned i = 0; i < PLACES + OTHERS; i++) {
        const struct bloom_probe probe = bloom_probe(i);
        yes += bloom_may_have(&filter, &probe);
        MUST(i >= PLACES || yes == i + 1);
    }
    ck_assert_uint_lt(yes - PLACES, OTHERS / 600);
    ck_assert_uint_eq(hash_xxh64(filter.buckets, bloom_bytes(&filter), 0),
                      UINT64_C(15974058143099997225));
    bloom_free(&filter);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("table_runs");
    TCase *tcase = tcase_create("table_runs");
    tcase_set_timeout(tcase, 60);
    tcase_add_checked_fixture(tcase, setup_with_runs, teardown);
    tcase_add_loop_test(tcase, many_runs_agree_with_an_array, 0, test_long() ? 100 : 2);
    tcase_add_loop_test(tcase, damage_brings_back_no_old_version, 0, 16);
    tcase_add_loop_test(tcase, a_merge_that_finds_damage_takes_all_runs, 0, 2);
    tcase_add_loop_test(tcase, blocks_are_well_filled, 0, 2);
    tcase_add_test(tcase, a_filter_that_errs_hides_nothing);
    tcase_add_test(tcase, a_block_that_was_given_up_stays_so);
    tcase_add_loop_test(tcase, a_few_bad_pages_of_compressed_blocks_are_given_up, 0, 2);
    tcase_add_test(tcase, the_catalogue_has_a_copy_of_each_index);
    tcase_add_test(tcase, losing_all_of_a_merge_costs_only_its_rows);
    tcase_add_test(tcase, a_full_disk_puts_compactions_off);
    tcase_add_test(tcase, a_merge_that_fills_the_disk_gives_its_holes_back);
    tcase_add_test(tcase, a_lost_index_takes_the_older_runs_of_its_section);
    tcase_add_test(tcase, a_scan_returns_for_each_entry_of_a_later_merge);
    tcase_add_test(tcase, a_snapshot_outlives_compactions);
    tcase_add_test(tcase, a_compaction_writes_no_long_row_again);
    tcase_add_loop_test(tcase, memory_runs_out, 0, 2);
    tcase_add_test(tcase, filters_keep_their_bits_and_seldom_err);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
