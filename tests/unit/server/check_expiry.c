/* server/expiry: from when on the log speaks of certificates that end, and what it says. */
#include "server/expiry.h"

#include <string.h>

#include "net/tls.h"
#include "tests/lib/run.h"

#define DAY 86400
#define NOW INT64_C(1800000000) /* 2027-01-15 08:00 UTC */

static const struct {
    int64_t left_s;
    const char *said; /* a part of the line; NULL: there is none */
} ends[] = {
    {INT64_C(3650) * DAY, NULL},
    {30 * DAY + 1, NULL},
    {30 * DAY - 1, "expires on 2027-02-14 07:59 UTC (days left: 29)"},
    {DAY, "expires on 2027-01-16 08:00 UTC (days left: 1)"},
    {1, "(days left: 0)"},
    {0, "expired on 2027-01-15 08:00 UTC"},
    {-400 * DAY, "expired on 2025-12-11 08:00 UTC"},
};

START_TEST(says_when) {
    char line[256];
    const int64_t ends_s = NOW + ends[_i].left_s;
    const struct tls_validity validity = {0, ends_s - INT64_C(30) * DAY, ends_s};
    expiry_describe(&validity, NOW, line);
    if (ends[_i].said == NULL) {
        ck_assert_str_eq(line, "");
    } else {
        ck_assert_msg(strstr(line, ends[_i].said) != NULL, "%s", line);
        ck_assert_msg(strstr(line, "CONFIG SET tls-cert-file") != NULL, "cut short: %s", line);
    }
}
END_TEST

START_TEST(says_that_it_is_too_early) {
    const struct tls_validity validity = {NOW + DAY, NOW + 4 * DAY, NOW + 5 * DAY};
    char line[256];
    expiry_describe(&validity, NOW, line);
    ck_assert_msg(strstr(line, "not valid before 2027-01-16 08:00 UTC") != NULL, "%s", line);
    ck_assert_msg(strstr(line, "CONFIG SET tls-cert-file") != NULL, "cut short: %s", line);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("expiry");
    TCase *tc = tcase_create("expiry");
    tcase_add_loop_test(tc, says_when, 0, sizeof ends / sizeof *ends);
    tcase_add_test(tc, says_that_it_is_too_early);
    suite_add_tcase(suite, tc);
    return test_run(suite);
}
