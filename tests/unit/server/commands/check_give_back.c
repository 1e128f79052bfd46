/* server/commands/give_back: for how long a node tries to put an element back. */
#include "server/commands/keys/give_back.h"

#include "tests/lib/run.h"

START_TEST(what_has_not_been_written_is_sent_again) {
    ck_assert(give_back_may_repeat(RD_ENOSPACE));
    ck_assert(give_back_may_repeat(RD_EFULL));
    ck_assert(give_back_may_repeat(RD_ENOQUORUM));
}
END_TEST

START_TEST(what_may_have_been_written_or_never_can_be_is_not) {
    ck_assert(!give_back_may_repeat(RD_EUNKNOWN));
    ck_assert(!give_back_may_repeat(RD_EREMOVED));
}
END_TEST

int main(void) {
    Suite *suite = suite_create("give_back");
    TCase *tcase = tcase_create("give_back");
    tcase_add_test(tcase, what_has_not_been_written_is_sent_again);
    tcase_add_test(tcase, what_may_have_been_written_or_never_can_be_is_not);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
