/* replication/core/key_deadlines, against an array. */
#include "replication/core/due/key_deadlines.h"

#include "base/prng.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

#define KEYS 200

static uint64_t earliest(const uint64_t times[KEYS]) {
    uint64_t first = KEY_DEADLINES_NEVER;
    for (size_t i = 0; i < KEYS; i++)
        first = times[i] < first ? times[i] : first;
    return first;
}

static bool takes_the_earliest(struct key_deadlines *deadlines, uint64_t times[KEYS],
                               uint64_t until_ms) {
    const uint64_t first = earliest(times);
    uint64_t at_ms = 0;
    struct blob *key = key_deadlines_take(deadlines, until_ms, &at_ms);
    if (key == NULL)
        return first > until_ms;
    const bool right = first <= until_ms && at_ms == first && times[key->bytes[0]] == first;
    times[key->bytes[0]] = KEY_DEADLINES_NEVER;
    blob_unref(key);
    return right;
}

START_TEST(random_steps_agree_with_an_array) {
    struct key_deadlines deadlines = {.seed = 1};
    struct prng prng;
    uint64_t times[KEYS];
    unsigned wrong = 0;
    prng_seed(&prng, 1);
    for (size_t i = 0; i < KEYS; i++)
        times[i] = KEY_DEADLINES_NEVER;
    for (int step = 0; step < 20000; step++) {
        const uint8_t name = (uint8_t)prng_below(&prng, KEYS);
        const struct resp_slice key = {&name, 1};
        const uint64_t at_ms = prng_below(&prng, 1000), action = prng_below(&prng, 5);
        if (action == 0) {
            key_deadlines_cancel(&deadlines, key);
            times[name] = KEY_DEADLINES_NEVER;
        } else if (action == 1) {
            wrong += !takes_the_earliest(&deadlines, times, at_ms);
        } else {
            oom_fail_at(1 + (unsigned)prng_below(&prng, 10));
            times[name] = key_deadlines_set(&deadlines, key, at_ms) == RD_OK ? at_ms : times[name];
            (void)oom_stop();
        }
        wrong += key_deadlines_of(&deadlines, key) != times[name];
    }
    for (size_t i = 0; i < KEYS; i++)
        wrong += !takes_the_earliest(&deadlines, times, 1000);
    ck_assert_uint_eq(wrong, 0);
    ck_assert_uint_eq(deadlines.count + deadlines.bytes, 0);
    key_deadlines_free(&deadlines);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("key_deadlines");
    TCase *tcase = tcase_create("key_deadlines");
    tcase_add_test(tcase, random_steps_agree_with_an_array);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
