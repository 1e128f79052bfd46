/* base/extended: what Arm computes in software, beside the results of x86. */
#include "base/extended.h"

#include <math.h>
#include <stdio.h>

#include "base/prng.h"
#include "tests/lib/run.h"

START_TEST(digits_are_those_of_redis_on_x86) {
    char text[64];
    snprintf(text, sizeof text, "%.17Lf",
             extended_add(extended_round(1000.1L), extended_round(0.1L)));
    ck_assert_str_eq(text, "1000.19999999999999996");
}
END_TEST

/* In 113 bits both sums are exactly halfway between two results. */
START_TEST(a_sum_is_rounded_once) {
    ck_assert(extended_add_quad(1, 0x1p-64L + 0x1p-127L) == 1 + 0x1p-63L);
    ck_assert(extended_add_quad(-1 - 0x1p-63L, 0x1p-127L - 0x1p-64L) == -1 - 0x1p-63L);
}
END_TEST

/* Long runs of equal bits make ties and carries frequent. */
static long double random_number(struct prng *prng, int exponent) {
    uint64_t bits = prng_below(prng, UINT64_MAX);
    bits >>= prng_below(prng, 64);
    bits = (prng_chance(prng, 1, 2) ? ~bits : bits) | UINT64_C(1) << 63;
    const long double size = ldexpl((long double)bits, exponent - (int)prng_below(prng, 80));
    return prng_chance(prng, 1, 2) ? size : -size;
}

START_TEST(sums_equal_those_of_the_processor) {
    static const int exponents[] = {0, LDBL_MIN_EXP - 50, LDBL_MAX_EXP - 64};
    struct prng prng;
    unsigned wrong = 0;
    prng_seed(&prng, 1);
    for (int i = 0; i < 100000; i++) {
        const long double a = random_number(&prng, exponents[_i]);
        const long double b = random_number(&prng, exponents[_i]);
        wrong += extended_add_quad(a, b) != (extended_quad)(a + b);
    }
    ck_assert_uint_eq(wrong, 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("extended");
    TCase *tcase = tcase_create("extended");
    tcase_add_test(tcase, digits_are_those_of_redis_on_x86);
    tcase_add_test(tcase, a_sum_is_rounded_once);
    if (!EXTENDED_IS_EMULATED) {
        tcase_add_loop_test(tcase, sums_equal_those_of_the_processor, 0, 3);
    }
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
