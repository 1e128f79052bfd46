/* replication/scrub alone, with a store of one slot that the test plays. What it has to do with
 * exchanges: check_exchange. */
#include "replication/repair/scrub.h"

#include <string.h>

#include "replication/version/bytes.h"
#include "tests/lib/run.h"
#include "tests/unit/object_text.h"

#define SLOT 77
#define LEAVES 2

static struct core core;
static struct effects effects;
static struct placement placement;
static struct budget budget;
static struct scrub scrub;
static uint16_t places[16]; /* all are the node's own */
static uint64_t leaves[LEAVES];

static struct blob *values[LEAVES];
static struct scanned_row rows[LEAVES]; /* "0" and "1", one in each leaf */

static unsigned leaf_of(void *arg, uint16_t slot, struct resp_slice key) {
    (void)arg, (void)slot;
    return key.data[0] - (unsigned)'0';
}

static uint64_t leaf_share(void *arg, uint16_t slot, struct resp_slice key, uint64_t digest) {
    (void)arg;
    return digest + slot + key.data[0];
}

static void read_leaves(void *arg, uint16_t first, uint16_t last, uint64_t *out) {
    (void)arg;
    ck_assert_uint_eq(first, last);
    memset(out, 0, sizeof(leaves));
    if (first == SLOT)
        memcpy(out, leaves, sizeof(leaves));
}

static struct blob *value_of(const char *text) {
    struct object object = object_of(text);
    struct buf bytes = {0};
    struct blob *value;
    ck_assert_int_eq(object_encode(&object, &bytes), RD_OK);
    ck_assert_int_eq(blob_new(buf_data(&bytes), buf_len(&bytes), &value), RD_OK);
    object_free(&object);
    buf_free(&bytes);
    return value;
}

static void setup(void) {
    core = (struct core){.conf = {.partitions = 16, .n = 1, .anti_entropy = true},
                         .now = {.mono_us = 1000000},
                         .effects = &effects,
                         .view = {.leaves = read_leaves,
                                  .leaf_of = leaf_of,
                                  .leaf_share = leaf_share,
                                  .leaves_per_slot = LEAVES}};
    placement = (struct placement){.partitions = 16, .n = 1, .places = places};
    budget_init(&budget, 0, core.now.mono_us);
    core.budget = &budget;
    scrub_init(&scrub, &(struct cluster){.core = &core, .placement = &placement});
    for (int i = 0; i < LEAVES; i++) {
        uint64_t digest;
        values[i] = value_of(i == 0 ? "A1 | A1@5=a" : "B1 | B1@6=b");
        rows[i] = (struct scanned_row){
            .slot = SLOT, .key = {(const uint8_t *)(i == 0 ? "0" : "1"), 1}, .value = values[i]};
        ck_assert(scrub_digest(&rows[i], &digest));
        leaves[i] = leaf_share(NULL, SLOT, rows[i].key, digest);
    }
}

static void teardown(void) {
    scrub_free(&scrub);
    effects_free(&effects);
    for (int i = 0; i < LEAVES; i++)
        blob_unref(values[i]);
}

/* The token of the scan that was asked for; 0: none was. */
static uint64_t scan_asked(void) {
    uint64_t token = 0;
    for (size_t i = 0; i < effects.count; i++)
        if (effects.items[i].kind == EFF_STORE_SCAN) {
            ck_assert_uint_eq(effects.items[i].store_scan.first_slot, SLOT);
            token = effects.items[i].store_scan.token;
        }
    effects_clear(&effects);
    return token;
}

static void begin(uint64_t *token) {
    scrub_want(&scrub, SLOT);
    scrub_tick(&scrub);
    *token = scan_asked();
    ck_assert_uint_ne(*token, 0);
}

START_TEST(leaves_that_are_right_stay) {
    uint64_t token;
    begin(&token);
    scrub_scanned(&scrub, token, RD_OK, rows, LEAVES, true);
    ck_assert(!scrub_dirty(&scrub));
    ck_assert_uint_eq(scan_asked(), 0);
}
END_TEST

/* A page may end among erased rows, with only the name of one. */
START_TEST(erased_rows_are_passed_in_steps) {
    const struct scanned_row place = {
        .slot = SLOT, .key = {(const uint8_t *)"1x", 2}, .err = RD_ENOTFOUND};
    uint64_t token;
    leaves[1] ^= 0xabcd;
    begin(&token);
    scrub_scanned(&scrub, token, RD_OK, &place, 1, false);
    scrub_tick(&scrub);
    ck_assert_uint_eq(effects.count, 1);
    ck_assert(effects.items[0].store_scan.positions);
    ck_assert_mem_eq(effects.items[0].store_scan.after_key->bytes, "1x", 2);
    scrub_scanned(&scrub, scan_asked(), RD_OK, rows, LEAVES, true);
    ck_assert_ptr_null(scrub_take_damaged(&scrub));
    ck_assert_uint_eq(scrub_flush(&scrub), 1);
}
END_TEST

START_TEST(one_that_has_drifted_is_set_right) {
    uint64_t token;
    leaves[1] ^= 0xabcd;
    begin(&token);
    scrub_scanned(&scrub, token, RD_OK, rows, LEAVES, true);
    ck_assert(scrub_dirty(&scrub));
    ck_assert_uint_eq(scrub_flush(&scrub), 1);
    const struct effect *put = &effects.items[0];
    ck_assert_int_eq(put->kind, EFF_STORE_PUT);
    ck_assert_uint_eq(put->store_put.at.slot, SLOT);
    ck_assert_uint_eq(put->store_put.at.key->bytes[0], 1);
    ck_assert_uint_eq(bytes_get_u64(put->store_put.at.key->bytes + 1), 0xabcd);
    effects_clear(&effects);
    scrub_want(&scrub, SLOT);
    scrub_tick(&scrub);
    ck_assert_uint_eq(scan_asked(), 0); /* until that is stored it would be found again */
    scrub_stored(&scrub);
    scrub_tick(&scrub);
    ck_assert_uint_ne(scan_asked(), 0);
}
END_TEST

/* A write has come between the rows and the leaves: nothing can be said of that one. */
START_TEST(one_that_moves_meanwhile_is_read_again) {
    uint64_t token;
    leaves[0] ^= 1;
    begin(&token);
    leaves[0] ^= 2;
    scrub_scanned(&scrub, token, RD_OK, rows, LEAVES, true);
    ck_assert(!scrub_dirty(&scrub));
    uint64_t again = scan_asked();
    ck_assert(again != 0 && again != token);
    scrub_scanned(&scrub, token, RD_OK, rows, LEAVES, true); /* the first one, once more */
    ck_assert(!scrub_dirty(&scrub));
    scrub_scanned(&scrub, again, RD_OK, rows, LEAVES, true);
    ck_assert_uint_eq(scrub_flush(&scrub), 1);
    ck_assert_uint_eq(bytes_get_u64(effects.items[0].store_put.at.key->bytes + 1), 3);
}
END_TEST

/* It is left to the next round. */
START_TEST(one_that_never_rests_is_given_up) {
    uint64_t token;
    unsigned readings = 0;
    leaves[0] ^= 1;
    for (begin(&token); token != 0; token = scan_asked()) {
        ck_assert_uint_lt(readings++, 100);
        leaves[0] += 2;
        scrub_scanned(&scrub, token, RD_OK, rows, LEAVES, true);
        scrub_check(&scrub);
    }
    ck_assert(!scrub_dirty(&scrub));
}
END_TEST

/* Its leaf is right: the row is what has to be fetched. */
START_TEST(a_damaged_row_is_found) {
    uint64_t token;
    struct blob *damaged;
    ck_assert_int_eq(blob_new("?", 1, &damaged), RD_OK);
    rows[0].value = damaged;
    begin(&token);
    scrub_scanned(&scrub, token, RD_OK, rows, LEAVES, true);
    ck_assert(!scrub_dirty(&scrub));
    struct blob *key = scrub_take_damaged(&scrub);
    ck_assert(key != NULL && key->len == 1 && key->bytes[0] == '0');
    ck_assert_ptr_null(scrub_take_damaged(&scrub));
    blob_unref(key);
    blob_unref(damaged);
}
END_TEST

/* A slot that takes two pages is counted as one. */
START_TEST(pages_add_up) {
    uint64_t token;
    begin(&token);
    scrub_scanned(&scrub, token, RD_OK, rows, 1, false);
    scrub_tick(&scrub);
    token = scan_asked();
    ck_assert_uint_ne(token, 0);
    scrub_scanned(&scrub, token, RD_OK, rows + 1, 1, true);
    ck_assert(!scrub_dirty(&scrub));
}
END_TEST

int main(void) {
    Suite *suite = suite_create("scrub");
    TCase *tcase = tcase_create("scrub");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, leaves_that_are_right_stay);
    tcase_add_test(tcase, erased_rows_are_passed_in_steps);
    tcase_add_test(tcase, one_that_has_drifted_is_set_right);
    tcase_add_test(tcase, one_that_moves_meanwhile_is_read_again);
    tcase_add_test(tcase, one_that_never_rests_is_given_up);
    tcase_add_test(tcase, a_damaged_row_is_found);
    tcase_add_test(tcase, pages_add_up);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
