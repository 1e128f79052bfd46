/* The verdict on a slow part: when it comes, and when it goes. */
#include <check.h>

#include "replication/cluster/peers/outlier.h"
#include "tests/lib/run.h"

enum { FLOOR_US = 20000, FAST_US = 1000, SLOW_US = 200000, NEVER = 5000 };

struct bench {
    struct outlier outlier;
    uint64_t now_us;
};

static bool count(struct bench *bench, uint64_t own_us, uint64_t peers_us) {
    bench->now_us += OUTLIER_ROUND_US;
    return outlier_count(&bench->outlier, (struct outlier_round){own_us, peers_us, FLOOR_US},
                         bench->now_us);
}

static unsigned rounds_to_change(struct bench *bench, uint64_t own_us, uint64_t peers_us) {
    unsigned rounds = 1;
    while (rounds < NEVER && !count(bench, own_us, peers_us)) {
        rounds++;
    }
    return rounds;
}

START_TEST(only_a_long_time_beside_short_ones_is_slow) {
    struct bench bench = {0};
    ck_assert_uint_eq(rounds_to_change(&bench, FLOOR_US - 1, 1), NEVER);
    ck_assert_uint_eq(rounds_to_change(&bench, SLOW_US, SLOW_US / 3), NEVER);
    ck_assert_uint_eq(rounds_to_change(&bench, SLOW_US, FAST_US), 12);
    ck_assert_uint_eq(rounds_to_change(&bench, SLOW_US, SLOW_US / 3), NEVER);
    ck_assert_uint_eq(rounds_to_change(&bench, FLOOR_US - 1, 1), NEVER);
    ck_assert_uint_eq(rounds_to_change(&bench, SLOW_US, SLOW_US), 40);
}
END_TEST

/* Of two seconds in ten. */
START_TEST(stalls_change_no_verdict) {
    struct bench bench = {0};
    unsigned changes = 0;
    if (_i == 1) {
        (void)rounds_to_change(&bench, SLOW_US, FAST_US);
    }
    for (unsigned round = 0; round < NEVER; round++) {
        changes += count(&bench, round % 40 < 8 ? SLOW_US : FAST_US, FAST_US);
    }
    ck_assert_uint_eq(changes, 0);
}
END_TEST

START_TEST(relapses_lengthen_the_recovery) {
    static const unsigned rounds[] = {40, 80, 160, 320, 640, 1280, 1280};
    struct bench bench = {0};
    for (size_t i = 0; i < sizeof rounds / sizeof *rounds; i++) {
        (void)rounds_to_change(&bench, SLOW_US, FAST_US);
        ck_assert_uint_eq(rounds_to_change(&bench, FAST_US, FAST_US), rounds[i]);
    }
    (void)rounds_to_change(&bench, FAST_US, FAST_US);
    (void)rounds_to_change(&bench, SLOW_US, FAST_US);
    ck_assert_uint_eq(rounds_to_change(&bench, FAST_US, FAST_US), 40);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("outlier");
    TCase *tcase = tcase_create("outlier");
    tcase_add_test(tcase, only_a_long_time_beside_short_ones_is_slow);
    tcase_add_loop_test(tcase, stalls_change_no_verdict, 0, 2);
    tcase_add_test(tcase, relapses_lengthen_the_recovery);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
