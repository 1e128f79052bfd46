/* The store's index of times: a page of rows that are due costs what it shows, wherever it begins. */
#include <stdio.h>

#include "replication/core/store_port.h"
#include "store/blocks_engine/store_blocks.h"
#include "store/table/catalogue.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"

#define ROWS 6000
#define PAGE 100

#define KEPT 3500

static struct store_key key_of(unsigned i, char key[16]) {
    int len = snprintf(key, 16, "k%06u", i);
    return rig_key(STORE_OBJECTS, 7, key, (size_t)len, NULL, 0);
}

/* Rows that are due at the same time, all in the table. */
static void fill(struct rig *rig) {
    char key[16];
    for (unsigned i = 0; i < ROWS; i++) {
        ck_assert_int_eq(rig_put_object(rig, key_of(i, key), "v", 1, 50, false, true), RD_OK);
    }
    ck_assert_int_eq(rig_commit(rig), RD_OK);
    ck_assert_int_eq(store_blocks_merge(rig->store), RD_OK);
}

/* Keys that clients let expire in the same millisecond, and a cursor in the midst of them. SQLite says how many steps of its machine it took. */
START_TEST(a_page_does_not_pass_over_those_before_it) {
    struct rig rig = {0};
    struct catalogue catalogue;
    char key[16], reason[STORE_REASON_BYTES];
    enum rd_err err;
    rig_open(&rig, RIG_BLOCKS);
    fill(&rig);
    store_close(&rig.store);
    ck_assert_int_eq(
        catalogue_open(rig.dir, CATALOGUE_FILE, NULL, SQLITE_FILE_INSPECT, &catalogue, reason),
        RD_OK);
    const struct store_due behind = {50, key_of(ROWS / 2, key)};
    sqlite3_stmt *stmt = catalogue_scan_due(&catalogue, 60, &behind, &err);
    ck_assert_int_eq(err, RD_OK);
    for (unsigned i = 0; i < PAGE; i++) {
        ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
    }
    ck_assert_int_lt(sqlite3_stmt_status(stmt, SQLITE_STMTSTATUS_VM_STEP, 0), 40 * PAGE);
    sqlite3_reset(stmt);
    catalogue_close(&catalogue);
    rig_close(&rig);
}
END_TEST

/* Scans all that is due, page by page. */
static unsigned scan_all(struct rig *rig, unsigned *pages) {
    struct rig_rows rows = rig_scan_due(rig, 60, PAGE);
    unsigned found = 0;
    *pages = 1;
    while (!rows.end) {
        struct store_row last = rows.rows[rows.count - 1];
        const struct store_due behind = {
            last.due_ms, {.slot = last.slot, .key = last.key, .key_len = last.key_len}};
        ck_assert_uint_le(rows.count, 2);
        found += rows.rows[0].err == RD_OK;
        struct rig_rows next = rig_scan_due_behind(rig, &behind, 60, PAGE, SIZE_MAX);
        rig_rows_free(&rows);
        rows = next;
        ++*pages;
    }
    found += rows.count;
    rig_rows_free(&rows);
    return found;
}

/* All but one have been erased, and nothing was merged since: a scan does not pass over them in one go, and the next one does not pass over them again, up to that
 * one. */
START_TEST(many_that_are_gone_are_passed_over_in_pieces) {
    struct rig rig = {0};
    char key[16];
    unsigned pages, pages_again;
    rig_open(&rig, RIG_BLOCKS);
    fill(&rig);
    for (unsigned i = 0; i < ROWS; i++) {
        if (i != KEPT) {
            ck_assert_int_eq(rig_put_object(&rig, key_of(i, key), NULL, 0, 0, true, false), RD_OK);
        }
    }
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    ck_assert_uint_eq(scan_all(&rig, &pages), 1);
    ck_assert_uint_gt(pages, 4);
    ck_assert_uint_eq(scan_all(&rig, &pages_again), 1);
    ck_assert_uint_lt(pages_again, pages);
    ck_assert_int_eq(rig_put_object(&rig, key_of(KEPT, key), NULL, 0, 0, true, false), RD_OK);
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    ck_assert_uint_eq(scan_all(&rig, &pages), 0);
    ck_assert_uint_eq(scan_all(&rig, &pages), 0);
    ck_assert_uint_eq(pages, 1);
    /* What is written among them is seen, in memory and when it has come to the table. */
    ck_assert_int_eq(rig_put_object(&rig, key_of(1, key), "v", 1, 50, false, true), RD_OK);
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    ck_assert_uint_eq(scan_all(&rig, &pages), 1);
    ck_assert_int_eq(store_blocks_merge(rig.store), RD_OK);
    ck_assert_uint_eq(scan_all(&rig, &pages), 1);
    rig_close(&rig);
}
END_TEST

/* Who wants no values gets the names of all, in the table and in memory. */
START_TEST(names_alone_are_not_read) {
    struct rig rig = {0};
    char key[16];
    rig_open(&rig, RIG_BLOCKS);
    fill(&rig);
    ck_assert_int_eq(rig_put_object(&rig, key_of(ROWS, key), "v", 1, 40, false, true), RD_OK);
    ck_assert_int_eq(rig_put_object(&rig, key_of(0, key), "v", 1, 0, true, true), RD_OK);
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    struct rig_rows rows = rig_scan_due_behind(&rig, NULL, 60, PAGE, 0);
    ck_assert_uint_eq(rows.count, PAGE);
    ck_assert(!rows.end);
    for (unsigned i = 0; i < PAGE; i++) {
        ck_assert(rows.rows[i].err == RD_OK && rows.rows[i].is_live);
        ck_assert_uint_eq(rows.rows[i].due_ms, i == 0 ? 40 : 50);
        ck_assert(i == 0 || rows.rows[i].value == NULL);
    }
    rig_rows_free(&rows);
    rig_close(&rig);
}
END_TEST

/* With zstd the name of a tombstone would have to be read from the table. */
START_TEST(names_alone_pass_over_tombstones) {
    enum { LIVE_EACH = 1000 };
    struct rig rig = {0};
    char key[16];
    unsigned live = 0;
    unsigned dead = 0;
    rig_open(&rig, RIG_BLOCKS);
    rig.uses_zstd = true;
    rig_reopen(&rig);
    for (unsigned i = 0; i < ROWS; i++) {
        ck_assert_int_eq(
            rig_put_object(&rig, key_of(i, key), "v", 1, 50, false, i % LIVE_EACH == 0), RD_OK);
    }
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    ck_assert_int_eq(store_blocks_merge(rig.store), RD_OK);
    struct rig_rows rows = rig_scan_due_behind(&rig, NULL, 60, PAGE, 0);
    for (bool is_last = false; !is_last;) {
        struct rig_rows page = rows;
        for (size_t i = 0; i < page.count; i++) {
            live += page.rows[i].is_live;
            dead += !page.rows[i].is_live;
        }
        is_last = page.end;
        if (!is_last) {
            const struct store_due behind = {50, rig_behind(&page.rows[page.count - 1])};
            rows = rig_scan_due_behind(&rig, &behind, 60, PAGE, 0);
        }
        rig_rows_free(&page);
    }
    ck_assert_uint_eq(live, ROWS / LIVE_EACH);
    ck_assert(dead > 0 && dead <= ROWS / SCAN_PASSED_ROWS); /* one ends each page */
    rows = rig_scan_due(&rig, 60, ROWS);
    ck_assert_uint_eq(rows.count, ROWS);
    rig_rows_free(&rows);
    rig_close(&rig);
}
END_TEST

/* A scan by address that asks for places stops as well; one that does not gets no row that is none. */
START_TEST(a_scan_by_address_stops_among_them_if_it_may) {
    struct store_range range = {.space = STORE_OBJECTS, .last_slot = 16383, .places = _i == 1};
    struct rig rig = {0};
    char key[16];
    rig_open(&rig, RIG_BLOCKS);
    fill(&rig);
    for (unsigned i = 0; i < ROWS; i++) {
        ck_assert_int_eq(rig_put_object(&rig, key_of(i, key), NULL, 0, 0, true, false), RD_OK);
    }
    ck_assert_int_eq(rig_commit(&rig), RD_OK);
    store_scan(rig.store, &range, NULL, PAGE, SIZE_MAX, RIG_TOKEN);
    struct rig_rows rows = rig_scan_answer(&rig);
    unsigned pages = 1;
    while (!rows.end) {
        struct store_row last = rows.rows[0];
        const struct store_key behind = {
            .slot = last.slot, .key = last.key, .key_len = last.key_len};
        ck_assert_uint_eq(rows.count, 1);
        ck_assert_int_eq(last.err, RD_ENOTFOUND);
        store_scan(rig.store, &range, &behind, PAGE, SIZE_MAX, RIG_TOKEN);
        rig_rows_free(&rows);
        rows = rig_scan_answer(&rig);
        pages++;
    }
    ck_assert_uint_eq(rows.count, 0);
    ck_assert_uint_eq(pages, _i == 1 ? ROWS / (SCAN_PASSED_ROWS + 1) + 1 : 1);
    rig_rows_free(&rows);
    rig_close(&rig);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("store due");
    TCase *tcase = tcase_create("due");
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, a_page_does_not_pass_over_those_before_it);
    tcase_add_test(tcase, many_that_are_gone_are_passed_over_in_pieces);
    tcase_add_test(tcase, names_alone_are_not_read);
    tcase_add_test(tcase, names_alone_pass_over_tombstones);
    tcase_add_loop_test(tcase, a_scan_by_address_stops_among_them_if_it_may, 0, 2);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
