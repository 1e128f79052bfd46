/* The filters of a flat table: they save reads, and never hide a row. */
#include <unistd.h>

#include "store/block/block_filters.h"
#include "store/blocks_engine/blocks_engine.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/must.h"

enum { ROWS = 16, KEYS = 1000 };

/* ---- one block ------------------------------------------------------------------------------- */

static const struct block_map one_list = {.count = 1};
static uint8_t bytes[BLOCK_BYTES];

/* A block with the places from `first` on. Sets the length in `ref`. */
static struct block_reader make_block(struct block_ref *ref, uint64_t first) {
    ref->bytes = 0;
    for (uint64_t place = first; place < first + ROWS; place++) {
        const struct block_row row = {.at = {.key = "k", .key_len = 1}, .place = place};
        block_row_write(&row, bytes + ref->bytes);
        ref->bytes += (uint32_t)block_row_bytes(&row);
    }
    return (struct block_reader){STORE_OBJECTS, bytes, bytes + ref->bytes};
}

static unsigned count_excluded(const struct block_filters *filters, const struct block_ref *ref,
                               uint64_t first, uint64_t count) {
    unsigned excluded = 0;
    for (uint64_t place = first; place < first + count; place++) {
        excluded += block_filters_exclude(filters, ref, place);
    }
    return excluded;
}

START_TEST(a_filter_excludes_only_what_its_block_lacks) {
    struct block_filters filters = {0};
    struct block_ref ref = {.unit = 0};
    const struct block_reader block = make_block(&ref, 0);
    ck_assert_uint_eq(count_excluded(&filters, &ref, 0, KEYS), 0);
    block_filters_learn(&filters, &one_list, &ref, block);
    ck_assert_uint_eq(count_excluded(&filters, &ref, 0, ROWS), 0);
    ck_assert_uint_gt(count_excluded(&filters, &ref, ROWS, KEYS), KEYS * 99 / 100);
    block_filters_forget(&filters);
    ck_assert_uint_eq(count_excluded(&filters, &ref, 0, KEYS), 0);
}
END_TEST

START_TEST(the_first_block_keeps_an_entry_to_itself) {
    struct block_filters filters = {0};
    struct block_ref first = {.unit = 3};
    block_filters_learn(&filters, &one_list, &first, make_block(&first, 0));
    struct block_ref second = {.unit = first.unit + filters.count};
    block_filters_learn(&filters, &one_list, &second, make_block(&second, ROWS));
    ck_assert_uint_eq(count_excluded(&filters, &second, 0, KEYS), 0);
    ck_assert_uint_eq(count_excluded(&filters, &first, 0, ROWS), 0);
    ck_assert_uint_gt(count_excluded(&filters, &first, ROWS, ROWS), 0);
    block_filters_forget(&filters);
}
END_TEST

START_TEST(memory_follows_the_map_up_to_a_limit) {
    const struct block_map map = {.count = _i == 0 ? 1 : 100000};
    struct block_filters filters = {0};
    struct block_ref ref = {0};
    block_filters_learn(&filters, &map, &ref, make_block(&ref, 0));
    ck_assert_uint_eq(filters.count, _i == 0 ? 2 * BLOCK_LIST_MAX : 65536);
    block_filters_forget(&filters);
}
END_TEST

START_TEST(no_filter_comes_of_damage_or_without_memory) {
    struct block_filters filters = {0};
    struct block_ref ref = {0};
    struct block_reader block = make_block(&ref, 0);
    oom_fail_at(1);
    block_filters_learn(&filters, &one_list, &ref, block);
    ck_assert(oom_stop());
    ck_assert_uint_eq(count_excluded(&filters, &ref, 0, KEYS), 0);
    block.end--;
    block_filters_learn(&filters, &one_list, &ref, block);
    ck_assert_uint_eq(count_excluded(&filters, &ref, 0, KEYS), 0);
    block_filters_forget(&filters);
}
END_TEST

/* ---- a store --------------------------------------------------------------------------------- */

static struct rig rig;

static void setup(void) {
    char reason[STORE_REASON_BYTES];
    rig = (struct rig){.engine = RIG_BLOCKS, .cache_bytes = 1};
    rig_make_dir(&rig);
    ck_assert_int_eq(rig_start(&rig, reason), RD_OK);
}

static void teardown(void) {
    rig_close(&rig);
}

static struct table *table(void) {
    return &((struct store_blocks *)rig.store)->reader;
}

/* Puts or erases the keys of one round. */
static void put_round(unsigned round, bool erase) {
    static const char value[100];
    for (unsigned key = round * KEYS; key < (round + 1) * KEYS; key++) {
        const struct store_key at = rig_key(STORE_OBJECTS, 1, &key, sizeof key, NULL, 0);
        MUST(rig_put(&rig, at, erase ? NULL : value, sizeof value) == RD_OK);
    }
}

/* How many keys of a round the table answers with `wanted`. `together`: as for a pipeline. */
static unsigned count_answers(unsigned round, bool together, enum rd_err wanted) {
    unsigned count = 0;
    for (unsigned key = round * KEYS; key < (round + 1) * KEYS; key++) {
        const struct store_key at = rig_key(STORE_OBJECTS, 1, &key, sizeof key, NULL, 0);
        const uint64_t place = row_place(&at);
        struct row_value row = {0};
        if (together) {
            table_expect(table(), STORE_OBJECTS, &place, 1);
        }
        count += table_get(table(), &at, place, true, &row) == wanted;
        blob_unref(row.value);
    }
    return count;
}

/* With an empty file, each read of a block is an error. */
START_TEST(a_block_is_read_in_vain_only_once) {
    put_round(0, false);
    ck_assert(rig_commit(&rig) == RD_OK && rig_merge(&rig) == RD_OK);
    ck_assert_uint_eq(count_answers(1, _i == 1, RD_ENOTFOUND), KEYS);
    ck_assert_uint_eq(count_answers(0, _i == 1, RD_OK), KEYS);
    ck_assert_int_eq(ftruncate(table()->fd, 0), 0);
    ck_assert_uint_gt(count_answers(2, _i == 1, RD_ENOTFOUND), KEYS * 97 / 100);
    ck_assert_uint_eq(count_answers(0, _i == 1, RD_ECORRUPT), KEYS);
}
END_TEST

/* All rows are equally long, so new blocks come to lie exactly where older ones did. */
START_TEST(no_filter_outlives_its_block) {
    for (unsigned round = 1; round <= 6; round++) {
        put_round(round - 1, true);
        put_round(round, false);
        ck_assert(rig_commit(&rig) == RD_OK && rig_merge(&rig) == RD_OK);
        ck_assert_uint_eq(count_answers(round, _i == 1, RD_OK), KEYS);
        ck_assert_uint_eq(count_answers(round + 1, _i == 1, RD_ENOTFOUND), KEYS);
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("block_filters");
    TCase *block = tcase_create("block");
    tcase_add_test(block, a_filter_excludes_only_what_its_block_lacks);
    tcase_add_test(block, the_first_block_keeps_an_entry_to_itself);
    tcase_add_loop_test(block, memory_follows_the_map_up_to_a_limit, 0, 2);
    tcase_add_test(block, no_filter_comes_of_damage_or_without_memory);
    suite_add_tcase(suite, block);
    TCase *store = tcase_create("store");
    tcase_set_timeout(store, 60);
    tcase_add_checked_fixture(store, setup, teardown);
    tcase_add_loop_test(store, a_block_is_read_in_vain_only_once, 0, 2);
    tcase_add_loop_test(store, no_filter_outlives_its_block, 0, 2);
    suite_add_tcase(suite, store);
    return test_run(suite);
}
