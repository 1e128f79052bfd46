/* base/id_set: it has what was added, and nothing else. */
#include "base/id_set.h"
#include "tests/lib/run.h"

enum { IDS = 5000 };

START_TEST(has_what_was_added) {
    struct id_set set = {.seed = 7};
    size_t wrong = 0;
    ck_assert(!id_set_has(&set, 0) && !id_set_has(&set, 1));
    for (uint64_t i = 0; i < 2 * (uint64_t)IDS; i++) { /* each one twice */
        wrong += id_set_add(&set, (i % IDS) << 33) != RD_OK;
    }
    for (uint64_t i = 0; i < 2 * (uint64_t)IDS; i++) {
        wrong += id_set_has(&set, i << 32) != (i % 2 == 0);
    }
    ck_assert_uint_eq(wrong, 0);
    ck_assert_uint_eq(set.count, IDS);
    id_set_clear(&set);
    ck_assert(!id_set_has(&set, 0) && !id_set_has(&set, UINT64_C(1) << 33));
    ck_assert_uint_eq(set.seed, 7);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("id_set");
    TCase *tcase = tcase_create("id_set");
    tcase_add_test(tcase, has_what_was_added);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
