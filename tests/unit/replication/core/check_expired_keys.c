/* replication/core/expired_keys, against an array. */
#include "replication/core/expired_keys.h"

#include <stdio.h>

#include "base/prng.h"
#include "replication/values/ring/database.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

enum { KEYS = 300, DATABASES = 2, STEPS = 20000, PHASE_STEPS = 2000 };

struct model {
    struct expired_keys set;
    bool has[DATABASES][KEYS];
    uint64_t counts[DATABASES];
};

/* All keys lie in the slot of database 1. */
static void change(struct model *model, uint32_t database, unsigned number, bool adds) {
    char text[16];
    uint8_t key[DATABASE_HEAD_BYTES + sizeof text];
    (void)snprintf(text, sizeof text, "%u", number);
    const struct row_name row = {database_slot(1),
                                 {key, database_write_key(database, resp_slice_text(text), key)}};
    (adds ? expired_keys_add : expired_keys_remove)(&model->set, &row);
    model->counts[database] += (uint64_t)adds - model->has[database][number];
    model->has[database][number] = adds;
}

static uint64_t count(const struct model *model, enum expired_group group) {
    const uint16_t slot = database_slot(1);
    return KEYS - expired_keys_correct(&model->set, group, slot, slot, KEYS);
}

/* Phases of adding and of removing make the tables grow and shrink. */
START_TEST(random_steps_agree_with_an_array) {
    struct model model = {};
    struct prng prng;
    unsigned wrong = 0;
    prng_seed(&prng, 1);
    for (unsigned step = 0; step < STEPS; step++) {
        const bool adds = (prng_below(&prng, 20) > 0) == (step / PHASE_STEPS % 2 == 0);
        change(&model, (uint32_t)prng_below(&prng, DATABASES), (unsigned)prng_below(&prng, KEYS),
               adds);
        wrong += count(&model, KEYS_OF_DATABASE_0) != model.counts[0] ||
                 count(&model, KEYS_ABOVE) != model.counts[1];
    }
    ck_assert_uint_eq(wrong, 0);
    change(&model, 1, 0, true);
    expired_keys_drop_database(&model.set, 1);
    ck_assert_uint_eq(count(&model, KEYS_ABOVE), 0);
    ck_assert_uint_eq(expired_keys_count(&model.set), model.counts[0]);
    expired_keys_clear(&model.set);
}
END_TEST

START_TEST(without_memory_one_key_is_left_out) {
    for (unsigned n = 1;; n++) {
        struct model model = {};
        oom_fail_at(n);
        for (unsigned number = 0; number < KEYS; number++) {
            change(&model, 1, number, true);
        }
        const bool has_failed = oom_stop();
        ck_assert_uint_eq(count(&model, KEYS_ABOVE), KEYS - has_failed);
        expired_keys_clear(&model.set);
        if (!has_failed) {
            break;
        }
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("expired_keys");
    TCase *tcase = tcase_create("expired_keys");
    tcase_add_test(tcase, random_steps_agree_with_an_array);
    tcase_add_test(tcase, without_memory_one_key_is_left_out);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
