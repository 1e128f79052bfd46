/* Scans for live rows: they show what an array says, and do not pass over many tombstones. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "store/common/place_set.h"
#include "tests/lib/run.h"
#include "tests/lib/store_rig.h"

enum { KEYS = 4000, FEW = 20, SLOT = 7, BATCH = 50, PAGE = 100 };
enum state { ABSENT, LIVE, DEAD };

struct model {
    struct rig rig;
    enum state states[KEYS];
};

/* A few keys lie in the slots beside the large one. */
static void put(struct model *model, unsigned i, enum state state) {
    char key[16];
    const int len = snprintf(key, sizeof key, "%u", i);
    const uint16_t slot = i % 500 == 1 ? SLOT - 1 : i % 500 == 2 ? SLOT + 1 : SLOT;
    model->rig.old_digest = model->states[i];
    model->rig.new_digest = state;
    (void)rig_put_object(&model->rig, rig_key(STORE_OBJECTS, slot, key, (size_t)len, NULL, 0),
                         state == ABSENT ? NULL : "v", state != ABSENT, 0, model->states[i] == LIVE,
                         state == LIVE);
    model->states[i] = state;
}

static void put_all_from(struct model *model, unsigned first, enum state state) {
    for (unsigned i = first; i < KEYS; i++) {
        put(model, i, state);
        if (i % BATCH == BATCH - 1)
            ck_assert_int_eq(rig_commit(&model->rig), RD_OK);
    }
}

static unsigned number_of(const struct store_row *row) {
    char key[16] = {0};
    memcpy(key, row->key, row->key_len);
    return (unsigned)strtoul(key, NULL, 10);
}

/* Expects each live key once. Returns the number of pages. */
static unsigned scan_all(struct model *model, size_t max_rows) {
    const struct store_range range = {
        .space = STORE_OBJECTS, .last_slot = 2 * SLOT, .places = true, .only_live = true};
    uint8_t seen[KEYS] = {0};
    struct rig_rows rows = {0};
    unsigned pages = 0, wrong = 0;
    for (; !rows.end; pages++) {
        const struct store_key behind =
            rows.count > 0 ? rig_behind(&rows.rows[rows.count - 1]) : (struct store_key){0};
        store_scan(model->rig.store, &range, &behind, max_rows, SIZE_MAX, RIG_TOKEN);
        rig_rows_free(&rows);
        rows = rig_scan_answer(&model->rig);
        ck_assert(rows.err == RD_OK && rows.count <= max_rows && (rows.end || rows.count > 0));
        for (size_t i = 0; i < rows.count; i++)
            seen[number_of(&rows.rows[i])] += rows.rows[i].err == RD_OK;
    }
    rig_rows_free(&rows);
    for (unsigned i = 0; i < KEYS; i++)
        wrong += seen[i] != (model->states[i] == LIVE);
    ck_assert_uint_eq(wrong, 0);
    return pages;
}

static struct model *begin_with_few_live(enum rig_engine engine) {
    struct model *model = calloc(1, sizeof *model);
    model->rig.fsync = STORE_FSYNC_NO;
    rig_open(&model->rig, engine);
    put_all_from(model, 0, LIVE);
    ck_assert_int_eq(rig_merge(&model->rig), RD_OK);
    put_all_from(model, FEW, DEAD);
    return model;
}

START_TEST(tombstones_cost_no_pages) {
    struct model *model = begin_with_few_live((enum rig_engine)_i);
    ck_assert_uint_eq(scan_all(model, PAGE), 1);
    rig_reopen(&model->rig);
    ck_assert_uint_gt(scan_all(model, PAGE), 1);
    ck_assert_uint_eq(scan_all(model, PAGE), 1);
    rig_close(&model->rig);
    free(model);
}
END_TEST

/* Restarts leave the index half built, and in the end most tombstones are gone. */
START_TEST(scans_follow_random_changes) {
    struct model *model = begin_with_few_live((enum rig_engine)_i);
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    for (unsigned round = 0; round < 24; round++) {
        if (round % 8 == 3)
            rig_reopen(&model->rig);
        if (round == 20)
            put_all_from(model, KEYS / 20, ABSENT);
        for (unsigned n = 0; n < BATCH; n++)
            put(model, (unsigned)prng_below(&prng, n % 2 == 0 ? 2 * FEW : KEYS),
                (enum state)prng_below(&prng, 3));
        ck_assert_int_eq(rig_commit(&model->rig), RD_OK);
        (void)scan_all(model, 1 + prng_below(&prng, PAGE));
    }
    rig_close(&model->rig);
    free(model);
}
END_TEST

START_TEST(a_set_of_places_is_like_an_array_of_counts) {
    enum { PLACES = 300 };
    unsigned counts[PLACES] = {0}, wrong = 0;
    struct place_set set = {0};
    struct prng prng;
    prng_seed(&prng, 1);
    for (unsigned step = 0; step < 20000; step++) {
        const uint64_t place = prng_below(&prng, PLACES);
        uint64_t next = prng_below(&prng, PLACES);
        if (prng_chance(&prng, step % 10000 < 3000 ? 7 : 1, 10)) {
            wrong += place_set_add(&set, place) != RD_OK;
            counts[place]++;
        } else {
            place_set_remove(&set, place);
            counts[place] -= counts[place] > 0;
        }
        const uint64_t found = place_set_next(&set, next);
        while (next < PLACES && counts[next] == 0)
            next++;
        wrong += found != (next < PLACES ? next : UINT64_MAX);
    }
    ck_assert_uint_eq(wrong, 0);
    place_set_free(&set);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("store live");
    TCase *tcase = tcase_create("live");
    tcase_set_timeout(tcase, 120);
    tcase_add_loop_test(tcase, tombstones_cost_no_pages, 0, RIG_ENGINES);
    tcase_add_loop_test(tcase, scans_follow_random_changes, 0, RIG_ENGINES);
    tcase_add_test(tcase, a_set_of_places_is_like_an_array_of_counts);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
