/* server/commands/give_back: for how long a node tries to put an element back. */
#include "server/commands/keys/give_back.h"

#include "tests/lib/run.h"

#define ENDLESS 1000

static unsigned count_retries(struct give_back_tries *tries, enum rd_err err) {
    unsigned count = 0;
    while (count < ENDLESS && give_back_try_again(tries, err)) {
        count++;
    }
    return count;
}

START_TEST(lack_of_space_uses_up_no_tries) {
    struct give_back_tries tries = {0};
    ck_assert_uint_eq(count_retries(&tries, RD_ENOSPACE), ENDLESS);
    ck_assert_uint_eq(count_retries(&tries, RD_EFULL), ENDLESS);
    ck_assert_uint_eq(count_retries(&tries, RD_ENOQUORUM), 59);
}
END_TEST

START_TEST(what_may_have_been_written_is_not_sent_again) {
    struct give_back_tries tries = {0};
    ck_assert_uint_eq(count_retries(&tries, RD_EUNKNOWN), 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("give_back");
    TCase *tcase = tcase_create("give_back");
    tcase_add_test(tcase, lack_of_space_uses_up_no_tries);
    tcase_add_test(tcase, what_may_have_been_written_is_not_sent_again);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
