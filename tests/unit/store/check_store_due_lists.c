/* The due lists of sorted runs, against an array: stale entries, damage, and the folders of
 * release 0.10.0, whose catalogue has all due times. */
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "store/blocks_engine/blocks_engine.h"
#include "store/directory/open.h"
#include "store/recovery/table_salvage.h"
#include "store/store.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/must.h"

enum { FEW = 2000, MANY = 30000, PAGE = 200, RECORDED_ROUNDS = 5, LONG_KEY = 300 };

static struct rig rig;
static unsigned keys;
static struct {
    uint64_t due_ms;
    bool is_there, is_live;
} model[MANY];

static void start() {
    char reason[STORE_REASON_BYTES];
    ck_assert_msg(rig_start(&rig, reason) == RD_OK, "%s", reason);
}

static void setup() {
    rig = (struct rig){.engine = RIG_BLOCKS, .memtable_bytes = 20000, .uses_zstd = true};
    keys = FEW;
    memset(model, 0, sizeof model);
    rig_make_dir(&rig);
}

static void teardown() {
    store_close(&rig.store);
    ck_assert_uint_eq(store_check(rig.dir, stdout), 0);
    rig_close(&rig);
}

static struct store_blocks *engine() {
    return (struct store_blocks *)rig.store;
}

/* Round 0 writes all keys, and later ones fewer. Some get no due time, keep theirs, become
 * tombstones or are erased. Without an open store only the model changes. */
static void write_round(unsigned round) {
    static const char value[40];
    uint8_t name[LONG_KEY] = {};
    for (unsigned key = round; key < keys; key += round == 0 ? 1 : 7 + round) {
        const unsigned dice = (key * 2654435761U + round * 40503U) >> 12;
        const bool was_live = model[key].is_live;
        /* Release 0.10.0 left the entry of a tombstone nameless if it came alive with its time. */
        const bool may_keep = model[key].due_ms != 0 && (was_live || round >= RECORDED_ROUNDS);
        model[key].is_there = dice % 11 != 0;
        model[key].is_live = model[key].is_there && dice % 5 != 0;
        if (!model[key].is_there || dice % 7 == 0) {
            model[key].due_ms = 0;
        } else if (dice % 3 != 0 || !may_keep) {
            model[key].due_ms = 1 + dice % 9001;
        }
        memcpy(name, &key, sizeof key);
        const size_t len = key % 97 == 0 ? LONG_KEY : sizeof key;
        const struct store_key at = rig_key(STORE_OBJECTS, key % 7, name, len, nullptr, 0);
        MUST(rig.store == nullptr ||
             rig_put_object(&rig, at, model[key].is_there ? value : nullptr, sizeof value,
                            model[key].due_ms, was_live, model[key].is_live) == RD_OK);
    }
    MUST(rig.store == nullptr || rig_commit(&rig) == RD_OK);
}

static void merge_rounds(unsigned count) {
    for (unsigned round = 0; round < count; round++) {
        write_round(round);
        MUST(rig.store == nullptr || rig_merge(&rig) == RD_OK);
    }
}

/* Counts the rows that must come. They are as the model says, and each is behind `*last`. */
static unsigned count_page(const struct rig_rows *page, bool names, struct store_due last) {
    unsigned count = 0;
    for (const struct store_row *row = page->rows; row < page->rows + page->count; row++) {
        const struct store_due here = {row->due_ms, rig_behind(row)};
        unsigned key = 0;
        memcpy(&key, row->key, sizeof key);
        MUST(here.due_ms != last.due_ms ? here.due_ms > last.due_ms
                                        : row_compare(&here.at, &last.at) > 0);
        last = here;
        if (row->err != RD_ENOTFOUND) {
            MUST(row->err == RD_OK && row->due_ms == model[key].due_ms);
            MUST(names ? row->is_live >= model[key].is_live : row->is_live == model[key].is_live);
            count += !names || model[key].is_live;
        }
    }
    return count;
}

/* A scan, of `names` alone or with values, finds what the model has. Returns its pages. */
static unsigned expect_scan(bool names) {
    const size_t max_bytes = names ? 0 : SIZE_MAX;
    struct rig_rows page = rig_scan_due_behind(&rig, nullptr, INT64_MAX, PAGE, max_bytes);
    unsigned found = count_page(&page, names, (struct store_due){});
    unsigned pages = 1;
    for (; !page.end; pages++) {
        MUST(page.err == RD_OK && page.count > 0);
        const struct store_row *last = &page.rows[page.count - 1];
        const struct store_due behind = {last->due_ms, rig_behind(last)};
        struct rig_rows next = rig_scan_due_behind(&rig, &behind, INT64_MAX, PAGE, max_bytes);
        found += count_page(&next, names, behind);
        rig_rows_free(&page);
        page = next;
    }
    rig_rows_free(&page);
    for (unsigned key = 0; key < keys; key++) {
        found -= model[key].due_ms != 0 && (!names || model[key].is_live);
    }
    ck_assert_uint_eq(found, 0);
    return pages;
}

static void expect_model() {
    (void)expect_scan(true);
    (void)expect_scan(false);
}

static sqlite3_int64 look_up(const char *sql) {
    sqlite3_int64 number = 0;
    MUST(sqlite_file_number(engine()->reader.catalogue.db, sql, &number) == RD_OK);
    return number;
}

/* Far more than a window holds. By their size alone the rows would stay flat. */
START_TEST(many_due_times_stay_out_of_the_catalogue) {
    keys = MANY;
    rig.memtable_bytes = 64 << 20;
    start();
    merge_rounds(4);
    ck_assert_int_eq(look_up("PRAGMA user_version"), 44);
    ck_assert_int_eq(look_up("SELECT count(*) FROM due"), 0);
    expect_model();
    write_round(4);
    expect_model();
    ck_assert_uint_gt(engine()->reader.due.all[2].used, 0);
}
END_TEST

/* _i: 1 if they are tombstones. The second scan comes after another merge. */
START_TEST(stale_entries_are_passed_in_pieces_and_once) {
    static const char value[100];
    rig.memtable_bytes = 4 << 20;
    rig.uses_zstd = false;
    keys = MANY;
    start();
    for (unsigned step = 0; step < MANY + FEW; step++) {
        const unsigned key = step % MANY;
        const struct store_key at = rig_key(STORE_OBJECTS, 1, &key, sizeof key, nullptr, 0);
        model[key].is_live = _i == 0;
        model[key].due_ms = step < FEW ? 1 : step < MANY ? 0 : 2;
        MUST(rig_put_object(&rig, at, value, sizeof value, model[key].due_ms,
                            step >= MANY && _i == 0, _i == 0) == RD_OK);
        MUST(step + 1 != MANY || (rig_commit(&rig) == RD_OK && rig_merge(&rig) == RD_OK));
    }
    MUST(rig_commit(&rig) == RD_OK && rig_merge(&rig) == RD_OK);
    ck_assert_uint_gt(expect_scan(false), FEW / PAGE + 4);
    MUST(rig_put(&rig, rig_key(STORE_META, 0, "m", 1, nullptr, 0), "m", 1) == RD_OK);
    MUST(rig_commit(&rig) == RD_OK && rig_merge(&rig) == RD_OK);
    ck_assert_uint_eq(expect_scan(false), FEW / PAGE);
}
END_TEST

START_TEST(rows_stand_in_for_a_damaged_list_until_it_is_written_anew) {
    start();
    merge_rounds(RECORDED_ROUNDS);
    const struct due_list *list = &engine()->reader.sections.all[1].runs[0]->due;
    const off_t at = (off_t)block_start(&list->blocks[list->count / 2].ref);
    MUST(pwrite(engine()->reader.fd, "damage", 6, at) == 6);
    store_close(&rig.store);
    ck_assert_uint_eq(store_check(rig.dir, stdout), 1);
    start();
    expect_model();
    ck_assert(engine()->reader.due.met_damage);
    engine()->cleanup.since_us = timing_now_us() - 400000000; /* long ago */
    for (unsigned waited = 0; engine()->reader.due.met_damage; waited++) {
        MUST(waited < 60000);
        store_tidy(rig.store);
        usleep(1000);
    }
    expect_model();
    ck_assert(!engine()->reader.due.met_damage && !table_is_damaged(rig.dir));
}
END_TEST

/* What merge_rounds(RECORDED_ROUNDS) left with the store of format 33. */
static void unpack_old_folder() {
    char archive[4096];
    char *const words[] = {(char[]){"tar"}, (char[]){"-xJf"}, archive,
                           (char[]){"-C"},  rig.dir,          nullptr};
    const char *source = getenv("srcdir");
    pid_t pid = 0;
    int status = 0;
    (void)snprintf(archive, sizeof archive, "%s/tests/unit/format-33.tar.xz",
                   source != nullptr ? source : "../..");
    MUST(posix_spawnp(&pid, words[0], nullptr, nullptr, words, environ) == 0);
    MUST(waitpid(pid, &status, 0) == pid && status == 0);
    merge_rounds(RECORDED_ROUNDS);
}

/* Scans when the catalogue has the merge, and the reader does not yet. */
static void merge_and_scan_between() {
    store_compact(rig.store);
    const uint64_t settled = engine()->settled;
    for (unsigned waited = 0; !engine()->frozen && engine()->settled == settled; waited++) {
        MUST(waited < 60000);
        store_tidy(rig.store);
        usleep(1000);
    }
    while (merger_state(engine()->merger) == MERGE_RUNNING) {
        merger_wait(engine()->merger, 1000);
    }
    expect_model();
    MUST(rig_merge(&rig) == RD_OK);
}

/* _i: 1 with a restart after each merge, and 2 with a new catalogue as well. */
START_TEST(an_old_folder_gets_its_lists_bit_by_bit) {
    unsigned round = RECORDED_ROUNDS;
    unpack_old_folder();
    start();
    ck_assert_int_eq(look_up("PRAGMA user_version"), 33);
    for (; look_up("SELECT count(*) FROM due") > 0; round++) {
        MUST(round < 30);
        expect_model();
        write_round(round + 20);
        merge_and_scan_between();
        expect_model();
        if (_i > 0) {
            store_close(&rig.store);
            ck_assert_uint_eq(store_check(rig.dir, stdout), 0);
            MUST(_i == 1 || table_mark_damaged(rig.dir, true) == RD_OK);
            start();
        }
    }
    ck_assert_uint_gt(round, RECORDED_ROUNDS + (_i < 2));
    ck_assert_int_eq(look_up("PRAGMA user_version"), 44);
    expect_model();
}
END_TEST

int main() {
    Suite *suite = suite_create("store_due_lists");
    TCase *tcase = tcase_create("due_lists");
    tcase_set_timeout(tcase, 120);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, many_due_times_stay_out_of_the_catalogue);
    tcase_add_loop_test(tcase, stale_entries_are_passed_in_pieces_and_once, 0, 2);
    tcase_add_test(tcase, rows_stand_in_for_a_damaged_list_until_it_is_written_anew);
    tcase_add_loop_test(tcase, an_old_folder_gets_its_lists_bit_by_bit, 0, 3);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
