/* replication/clocks: what time it is for most members. */
#include "replication/cluster/clocks.h"

#include "replication/cluster/member.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

#define NONE UINT64_MAX

/* The clocks of members 1 to 4 as they are heard; `count` members in all; the node's own shows 10000. */
static const struct {
    uint64_t shown[4];
    size_t count;
    uint64_t most;
} cases[] = {
    {{0}, 1, 10000},
    {{NONE}, 2, 0}, /* one of two is not most of them */
    {{9000}, 2, 9000},
    {{11000}, 2, 10000}, /* never ahead of the own */
    {{NONE, NONE}, 3, 0},
    {{NONE, 9000}, 3, 9000},
    {{8000, 9000}, 3, 9000},
    {{8000, 50000}, 3, 10000},
    {{2000, 1000}, 3, 2000},
    {{UINT64_MAX - 1, UINT64_MAX - 1}, 3, 10000},
    {{0, 0}, 3, 0},
    {{8000, 9000, NONE}, 4, 8000},
    {{8000, 9000, 7000, 6000}, 5, 8000},
};

START_TEST(most_have_come_to_it) {
    static const uint16_t members[] = {3, MEMBER_SELF, 1, 2, 4};
    static const uint16_t few[] = {MEMBER_SELF, 1, 2, 3, 4};
    struct clocks clocks = {0};
    struct instant now = {.mono_us = 5000000, .wall_us = 10000000};
    for (uint16_t i = 0; i + 1u < cases[_i].count; i++)
        if (cases[_i].shown[i] != NONE)
            clocks_heard(&clocks, i + 1, cases[_i].shown[i], now);
    const uint16_t *order = cases[_i].count == 5 ? members : few;
    ck_assert_uint_eq(clocks_most_ms(&clocks, order, cases[_i].count, now), cases[_i].most);
    clocks_free(&clocks);
}
END_TEST

/* A reading goes on with the monotonic clock, whatever becomes of the own wall clock; the next one takes its place. */
START_TEST(readings_go_on) {
    static const uint16_t members[] = {MEMBER_SELF, 1};
    struct clocks clocks = {0};
    clocks_heard(&clocks, 1, 9000, (struct instant){.mono_us = 1000000, .wall_us = 10000000});
    const struct instant later = {.mono_us = 3000000, .wall_us = 99000000};
    ck_assert_uint_eq(clocks_most_ms(&clocks, members, 2, later), 11000);
    clocks_heard(&clocks, 1, 500, later);
    ck_assert_uint_eq(clocks_most_ms(&clocks, members, 2, later), 500);
    clocks_free(&clocks);
}
END_TEST

/* The time in the middle is the same for all, whoever asks. Readings that come late change nothing
 * for some seconds, and a clock that has lost its time counts only alone. */
START_TEST(all_find_the_same_middle) {
    static const uint16_t members[] = {MEMBER_SELF, 1, 2};
    const uint64_t day = 1700000000000;
    struct clocks clocks = {0};
    struct instant now = {.mono_us = 5000000, .wall_us = (day + 20000) * 1000};
    int64_t zero = (int64_t)day - 5000;
    ck_assert_int_eq(clocks_middle_ms(&clocks, members, 3, now), CLOCK_UNHEARD);
    ck_assert_int_eq(clocks_middle_ms(&clocks, members, 1, now), zero + 20000);
    clocks_heard(&clocks, 1, day, now);
    ck_assert_int_eq(clocks_middle_ms(&clocks, members, 2, now), zero);
    ck_assert_int_eq(clocks_middle_ms(&clocks, members, 3, now), zero);
    clocks_heard(&clocks, 2, day + 7000, now);
    ck_assert_int_eq(clocks_middle_ms(&clocks, members, 3, now), zero + 7000);
    clocks_heard(&clocks, 2, day + 1000, now); /* it was under way for six seconds */
    ck_assert_int_eq(clocks_middle_ms(&clocks, members, 3, now), zero + 7000);
    ck_assert_int_eq(clocks_ahead_ms(&clocks, 2), zero + 7000);
    for (unsigned i = 1; i < 3; i++) { /* but if they stay so they are believed */
        now.mono_us += 5000000;
        clocks_heard(&clocks, 2, day + 1000 + i * 5000, now);
    }
    ck_assert_int_eq(clocks_ahead_ms(&clocks, 2), zero + 1000);
    clocks_free(&clocks);

    clocks_heard(&clocks, 1, 1000, now);
    clocks_heard(&clocks, 2, 0, now);
    ck_assert_int_eq(clocks_middle_ms(&clocks, members, 3, now),
                     (int64_t)(now.wall_us / 1000 - now.mono_us / 1000));
    clocks_free(&clocks);
}
END_TEST

/* One member's time is no reason to go ahead, nor is what was said long ago. */
START_TEST(most_members_make_the_common_time) {
    static const uint16_t members[] = {MEMBER_SELF, 1, 2};
    struct clocks clocks = {0};
    struct instant now = {.mono_us = 5000000, .wall_us = 10000000};
    clocks_heard(&clocks, 1, 10000, now);
    clocks_heard_time(&clocks, 1, 90000);
    clocks_heard(&clocks, 2, 10000, now);
    ck_assert_uint_eq(clocks_common_time_ms(&clocks, members, 3, now), 0);
    clocks_heard_time(&clocks, 2, 70000);
    now.mono_us += 8000000;
    ck_assert_uint_eq(clocks_common_time_ms(&clocks, members, 3, now), 77000);
    now.mono_us += 8000000;
    ck_assert_uint_eq(clocks_common_time_ms(&clocks, members, 3, now), 0);
    clocks_free(&clocks);
}
END_TEST

START_TEST(without_memory_nothing_is_known) {
    static const uint16_t members[] = {MEMBER_SELF};
    struct clocks clocks = {0};
    const struct instant now = {.mono_us = 1000000, .wall_us = 10000000};
    oom_fail_at(1);
    clocks_heard(&clocks, 7, 9000, now);
    ck_assert_int_eq(oom_stop(), 1);
    ck_assert_uint_eq(clocks.count, 0);
    oom_fail_at(1);
    uint64_t most_ms = clocks_most_ms(&clocks, members, 1, now);
    ck_assert_int_eq(oom_stop(), 1);
    oom_fail_at(1);
    int64_t middle_ms = clocks_middle_ms(&clocks, members, 1, now);
    ck_assert_int_eq(oom_stop(), 1);
    ck_assert_int_eq(middle_ms, CLOCK_UNHEARD);
    ck_assert_uint_eq(most_ms, 0);
}
END_TEST

/* Members 1 and 2 are behind a link that takes two seconds each way. */
START_TEST(a_slow_link_makes_no_clock_slow) {
    static const uint16_t members[] = {MEMBER_SELF, 1, 2};
    static const int64_t ahead_ms[] = {0, -1500, 60000, -60000}; /* of the node's own clock */
    static const int64_t wanted_ms[] = {0, -1500, 2000, -2000};
    const int64_t zero = 1700000000000;
    struct clocks clocks = {0};
    struct instant now = {0};
    for (int64_t ms = 10000; ms < 60000; ms += 5000) {
        now = (struct instant){(uint64_t)ms * 1000, (uint64_t)(zero + ms + ahead_ms[_i]) * 1000};
        for (uint16_t member = 1; member <= 2; member++) {
            clocks_heard(&clocks, member, (uint64_t)(zero + ms - 2000), now);
            ck_assert(clocks_begin_probe(&clocks, member, (uint64_t)(zero + ms), now));
            clocks_answered(&clocks, member, now.mono_us,
                            (struct instant){.mono_us = now.mono_us + 4000000});
        }
    }
    ck_assert_int_eq(clocks_middle_ms(&clocks, members, 3, now), zero + wanted_ms[_i]);
    ck_assert_int_eq(clocks_nearest_ms(&clocks, 1, zero), zero);
    clocks_free(&clocks);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("clocks");
    TCase *tcase = tcase_create("clocks");
    tcase_add_loop_test(tcase, most_have_come_to_it, 0, sizeof cases / sizeof *cases);
    tcase_add_test(tcase, readings_go_on);
    tcase_add_test(tcase, all_find_the_same_middle);
    tcase_add_loop_test(tcase, a_slow_link_makes_no_clock_slow, 0, 4);
    tcase_add_test(tcase, most_members_make_the_common_time);
    tcase_add_test(tcase, without_memory_nothing_is_known);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
