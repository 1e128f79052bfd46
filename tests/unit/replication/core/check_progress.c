/* replication/progress: what was counted is told, and the rate is that of the last seconds. */
#include "replication/core/progress.h"

#include "tests/lib/run.h"

#define SECOND 1000000u

START_TEST(each_place_is_counted_anew) {
    struct progress progress = {0};
    ck_assert_uint_eq(progress_of(&progress, 3).keys, 0);
    progress_begin(&progress, 8, 3);
    progress_expect(&progress, 3, 5);
    progress_add(&progress, 3, 100);
    progress_add(&progress, 3, 20);
    progress_add(&progress, 7, 1);
    struct progress_part part = progress_of(&progress, 3);
    ck_assert(part.told && part.expected == 5 && part.keys == 2 && part.bytes == 120);
    progress_begin(&progress, 8, 3);
    part = progress_of(&progress, 3);
    ck_assert(!part.told && part.keys == 0 && part.bytes == 0);
    ck_assert_uint_eq(progress_of(&progress, 7).keys, 1);
    progress_free(&progress);
}
END_TEST

/* A minute without anything, 50 keys per second for 20, then 10 for another 20. */
START_TEST(the_rate_is_that_of_the_last_seconds) {
    struct progress progress = {0};
    uint64_t keys, bytes, now_us = 60 * SECOND;
    progress_start(&progress, now_us);
    progress_begin(&progress, 1, 0);
    for (unsigned second = 0; second < 40; second++) {
        for (unsigned i = 0; i < (second < 20 ? 50 : 10); i++)
            progress_add(&progress, 0, 7);
        now_us += SECOND;
        progress_tick(&progress, now_us);
        progress_rate(&progress, now_us, &keys, &bytes);
        if (second < 20)
            ck_assert_uint_eq(keys, 50);
        if (second >= 30)
            ck_assert_uint_eq(keys, 10);
        ck_assert_uint_eq(bytes / 7, keys);
    }
    progress_free(&progress);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("progress");
    TCase *all = tcase_create("all");
    tcase_add_test(all, each_place_is_counted_anew);
    tcase_add_test(all, the_rate_is_that_of_the_last_seconds);
    suite_add_tcase(suite, all);
    return test_run(suite);
}
