/* server/unreached: what is told of peers that stay away, by a clock of our own. */
#include "server/unreached.h"

#include "tests/lib/run.h"

#define SECOND 1000000ULL

START_TEST(the_first_failure_is_told_at_once) {
    struct unreached *u;
    ck_assert_int_eq(unreached_new(&u), RD_OK);
    ck_assert_uint_eq(unreached_note(u, 0, "a:1", "refused"), 1);
    ck_assert_uint_eq(unreached_note(u, 1, "a:2", "refused"), 1); /* each address by itself */
    ck_assert_uint_eq(unreached_note(u, 2, "a:1", "refused"), 0);
    unreached_free(&u);
    ck_assert_ptr_null(u);
}
END_TEST

/* A second apart for an hour: lines come more and more seldom, and leave no failure out. */
START_TEST(lines_grow_rare) {
    struct unreached *u;
    unsigned lines = 0, told = 0, last = 0;
    ck_assert_int_eq(unreached_new(&u), RD_OK);
    for (unsigned s = 0; s < 3600; s++) {
        unsigned count = unreached_note(u, s * SECOND, "a:1", "refused");
        if (count > 0) {
            ck_assert(lines == 0 || (s - last) * SECOND >= UNREACHED_LEAST_US);
            ck_assert_uint_le((s - last) * SECOND, UNREACHED_MOST_US);
            lines++;
            told = count;
            last = s;
        }
    }
    ck_assert_uint_eq(told, last + 1);
    ck_assert_uint_le(lines, 20);
    ck_assert_uint_ge(lines, 3600 * SECOND / UNREACHED_MOST_US);
    unreached_free(&u);
}
END_TEST

/* Another reason is news, but no more often than every few seconds. */
START_TEST(a_new_reason_is_told) {
    struct unreached *u;
    unsigned lines = 0;
    ck_assert_int_eq(unreached_new(&u), RD_OK);
    for (unsigned s = 0; s < 60; s++) {
        unreached_note(u, s * SECOND, "a:1", "refused");
    }
    ck_assert_uint_gt(unreached_note(u, 60 * SECOND, "a:1", "no such name"), 0);
    for (unsigned s = 0; s < 60; s++) {
        lines += unreached_note(u, (61 + s) * SECOND, "a:1", s % 2 == 0 ? "refused" : "late") > 0;
    }
    ck_assert_uint_ge(lines, 2);
    ck_assert_uint_le(lines, 60 * SECOND / UNREACHED_LEAST_US);
    unreached_free(&u);
}
END_TEST

START_TEST(what_is_over_is_forgotten) {
    struct unreached *u;
    ck_assert_int_eq(unreached_new(&u), RD_OK);
    for (unsigned s = 0; s < 1000; s++) {
        unreached_note(u, s * SECOND, "a:1", "refused");
    }
    ck_assert_uint_eq(unreached_note(u, 999 * SECOND + UNREACHED_OVER_US, "a:1", "refused"), 1);
    unreached_free(&u);
}
END_TEST

START_TEST(a_line_gets_one_all_clear) {
    struct unreached *u;
    ck_assert_int_eq(unreached_new(&u), RD_OK);
    ck_assert(!unreached_clear(u, "a:1"));
    for (unsigned s = 0; s < 40; s++) {
        unreached_note(u, s * SECOND, "a:1", "refused");
    }
    ck_assert(unreached_clear(u, "a:1"));
    ck_assert(!unreached_clear(u, "a:1"));
    ck_assert_uint_eq(unreached_note(u, 50 * SECOND, "a:1", "refused"), 1); /* it counts anew */
    unreached_free(&u);
}
END_TEST

START_TEST(a_peer_that_comes_and_goes_gets_few_lines) {
    struct unreached *u;
    unsigned lines = 0, all_clears = 0;
    ck_assert_int_eq(unreached_new(&u), RD_OK);
    for (unsigned s = 0; s < 60; s++) {
        lines += unreached_note(u, s * SECOND, "a:1", "refused") > 0;
        all_clears += unreached_clear(u, "a:1");
    }
    ck_assert_uint_eq(lines, 60 * SECOND / UNREACHED_LEAST_US);
    ck_assert_uint_eq(all_clears, lines);
    unreached_free(&u);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("unreached");
    TCase *tcase = tcase_create("unreached");
    suite_add_tcase(suite, tcase);
    tcase_add_test(tcase, the_first_failure_is_told_at_once);
    tcase_add_test(tcase, lines_grow_rare);
    tcase_add_test(tcase, a_new_reason_is_told);
    tcase_add_test(tcase, what_is_over_is_forgotten);
    tcase_add_test(tcase, a_line_gets_one_all_clear);
    tcase_add_test(tcase, a_peer_that_comes_and_goes_gets_few_lines);
    return test_run(suite);
}
