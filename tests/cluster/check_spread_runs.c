/* Random runs that spread prefixes under faults (sim/scenarios/spread/spread_run.h). */
#include "sim/scenarios/spread/spread_run.h"

#include "tests/lib/run.h"

enum { SEEDS_EACH = 4 };

START_TEST(nothing_is_lost_or_repeated) {
    struct spread_run_counts counts = {0};
    for (uint64_t i = 1; i <= SEEDS_EACH; i++) {
        spread_run((uint64_t)_i * SEEDS_EACH + i, &counts);
    }
    ck_assert_uint_ge(counts.changes, 4);
    ck_assert_uint_ge(counts.judged, 500);
    ck_assert_uint_gt(counts.held, 0);
    ck_assert_uint_gt(counts.joins, 0);
    unsigned kinds = 0;
    for (size_t i = 0; i < SPREAD_FAULTS; i++) {
        kinds += counts.faults[i] > 0;
    }
    ck_assert_uint_ge(kinds, SPREAD_FAULTS / 2);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("spread runs");
    TCase *tcase = tcase_create("seeds");
    tcase_set_timeout(tcase, 300);
    tcase_add_loop_test(tcase, nothing_is_lost_or_repeated, 0, test_long() ? 100 : test_share(4));
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
