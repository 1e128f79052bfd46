/* core/question: names say who asked, and are what peers of protocol 12 expect. */
#include "replication/core/question.h"

#include "tests/lib/run.h"

static const struct {
    enum question_origin origin;
    uint64_t number, place, name;
} cases[] = {
    {QUESTION_REQUEST, 1, 1, UINT64_C(0x0000000100000001)},
    {QUESTION_REQUEST, INT32_MAX, 0x3fffffff, UINT64_C(0x7fffffff3fffffff)},
    {QUESTION_EXCHANGE, 0, 0, UINT64_C(0x8000000000000000)},
    {QUESTION_EXCHANGE, 5, 32767, UINT64_C(0x8000000500007fff)},
    {QUESTION_HINT, 0, 63, UINT64_C(0x000000008000003f)},
    {QUESTION_HINT, INT32_MAX, 0, UINT64_C(0x7fffffff80000000)},
    {QUESTION_MIRROR, 9, 65535, UINT64_C(0x000000094000ffff)},
};

START_TEST(names_are_taken_apart_again) {
    uint64_t name = question_name(cases[_i].origin, cases[_i].number, cases[_i].place);
    ck_assert_uint_eq(name, cases[_i].name);
    ck_assert_int_eq(question_origin(name), cases[_i].origin);
    ck_assert_uint_eq(question_number(name), cases[_i].number);
    ck_assert_uint_eq(question_index(name), cases[_i].place);
}
END_TEST

START_TEST(nobody_has_no_name) {
    ck_assert_int_eq(question_origin(0), QUESTION_NOBODY);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("question");
    TCase *tcase = tcase_create("question");
    tcase_add_loop_test(tcase, names_are_taken_apart_again, 0, sizeof(cases) / sizeof(cases[0]));
    tcase_add_test(tcase, nobody_has_no_name);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
