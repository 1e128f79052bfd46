/* replication/core/usage/spread_counts: a walk beside writes, compared with an array of keys. */
#include "replication/core/usage/spread_counts.h"

#include "base/prng.h"
#include "replication/values/ring/database.h"
#include "replication/values/ring/slot.h"
#include "tests/lib/run.h"

/* Key number i lies in slot i, and is of database 1 + i % 2. */
enum { KEYS = 200, PAGE = 7, SEEDS = 50 };

struct model {
    struct spread_counts counts;
    bool is_live[KEYS], is_stored[KEYS]; /* as last written; as the store shows it */
    uint8_t names[KEYS][DATABASE_HEAD_BYTES + 1];
    uint64_t batch; /* that is being made */
    struct prng prng;
};

static struct resp_slice name_of(const struct model *model, uint32_t key) {
    return (struct resp_slice){model->names[key], sizeof model->names[key]};
}

static void write_some(struct model *model) {
    for (uint64_t left = prng_below(&model->prng, 30); left > 0; left--) {
        const uint16_t key = (uint16_t)prng_below(&model->prng, KEYS);
        model->is_live[key] = !model->is_live[key];
        spread_counts_change(&model->counts, key, name_of(model, key), model->is_live[key],
                             model->batch);
    }
}

static void maybe_commit(struct model *model) {
    if (prng_below(&model->prng, 2) == 0)
        return;
    for (uint32_t key = 0; key < KEYS; key++)
        model->is_stored[key] = model->is_live[key];
    model->batch++;
}

static void walk_one_page(struct model *model) {
    const uint32_t first = model->counts.slot;
    bool shown[PAGE] = {};
    spread_counts_note_stored(&model->counts, model->batch - 1);
    write_some(model);
    maybe_commit(model);
    for (uint32_t i = 0; i < PAGE && first + i < KEYS; i++)
        shown[i] = model->is_stored[first + i];
    write_some(model);
    maybe_commit(model);
    for (uint32_t i = 0; i < PAGE; i++)
        if (shown[i])
            spread_counts_meet(&model->counts, (uint16_t)(first + i), name_of(model, first + i));
    spread_counts_advance(&model->counts, first + PAGE < KEYS ? first + PAGE : SLOT_COUNT, NULL);
}

static uint64_t count_keys(const struct model *model, uint32_t database) {
    return spread_counts_keys(&model->counts, &(struct slot_tally){0}, database, 0, SLOT_COUNT - 1,
                              0);
}

START_TEST(a_walk_beside_writes_counts_each_key_once) {
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct model model = {.batch = 1};
        uint64_t expected[2] = {0};
        prng_seed(&model.prng, seed);
        for (uint32_t key = 0; key < KEYS; key++) {
            database_spread_head(1 + key % 2, model.names[key]);
            model.names[key][DATABASE_HEAD_BYTES] = (uint8_t)key;
            model.is_live[key] = model.is_stored[key] = prng_below(&model.prng, 2) == 0;
        }
        spread_counts_begin(&model.counts);
        while (!model.counts.is_known)
            walk_one_page(&model);
        write_some(&model);
        for (uint32_t key = 0; key < KEYS; key++)
            expected[key % 2] += model.is_live[key];
        ck_assert_uint_eq(count_keys(&model, 1), expected[0]);
        spread_counts_flush(&model.counts, 1);
        ck_assert_uint_eq(count_keys(&model, 1), 0);
        ck_assert_uint_eq(count_keys(&model, 2), expected[1]);
        spread_counts_clear(&model.counts);
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("spread_counts");
    TCase *tcase = tcase_create("spread_counts");
    tcase_add_test(tcase, a_walk_beside_writes_counts_each_key_once);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
