/* server/pace: the window follows how long answers take, against a model of a node that serves so many requests a second. */
#include "server/clients/common/pace.h"

#include "server/large_share.h"
#include "tests/lib/run.h"

#define TIMEOUT_US 500000

START_TEST(doubles_while_answers_come_in_time) {
    struct pace pace;
    pace_init(&pace);
    ck_assert_uint_eq(pace.window, PACE_FIRST);
    for (int i = 0; i < PACE_FIRST; i++) {
        pace_note(&pace, 2000, 1000, pace.window, TIMEOUT_US);
    }
    ck_assert_uint_eq(pace.window, 2 * PACE_FIRST);
    for (int i = 0; i < 1000000; i++) {
        pace_note(&pace, 2000, 1000, pace.window, TIMEOUT_US);
    }
    ck_assert_uint_eq(pace.window, PACE_MOST);
}
END_TEST

START_TEST(does_not_grow_unused) {
    struct pace pace;
    pace_init(&pace);
    for (int i = 0; i < 100000; i++) {
        pace_note(&pace, 2000, 1000, 10, TIMEOUT_US);
    }
    ck_assert_uint_eq(pace.window, PACE_FIRST);
}
END_TEST

START_TEST(a_late_window_is_cut_once) {
    struct pace pace;
    pace_init(&pace);
    for (int i = 0; i < 100; i++) {
        pace_note(&pace, 1000000 + (uint64_t)i, 500000 + (uint64_t)i, PACE_FIRST, TIMEOUT_US);
    }
    ck_assert_uint_eq(pace.window, PACE_FIRST / 4 * 3);
    for (uint64_t t = 2; t < 100; t++) {
        pace_note(&pace, t * 1000000, t * 1000000 - 400000, PACE_FIRST, TIMEOUT_US);
    }
    ck_assert_uint_eq(pace.window, PACE_LEAST);
}
END_TEST

/* A node that answers one request after the other, and a crowd that always wants more: once the pace has settled, no answer takes
 * as long as the timeout, and the node is never idle. */
START_TEST(settles_below_the_timeout) {
    static const uint64_t per_second[] = {500, 2000, 5000, 20000, 100000};
    uint64_t gap_us = 1000000 / per_second[_i];
    static uint64_t sent[PACE_MOST * 2];
    struct pace pace;
    pace_init(&pace);
    uint64_t now_us = 1000000, first = 0, last = 0, longest_us = 0;
    for (int answered = 0; answered < 200000; answered++) {
        while (last - first < pace.window) {
            sent[last++ % (PACE_MOST * 2)] = now_us;
        }
        now_us += gap_us;
        uint64_t since = sent[first++ % (PACE_MOST * 2)];
        if (answered > 20000 && now_us - since > longest_us) {
            longest_us = now_us - since;
        }
        pace_note(&pace, now_us, since, last - first + 1, TIMEOUT_US);
    }
    ck_assert_uint_lt(longest_us, TIMEOUT_US / 2);
    ck_assert_uint_ge(pace.window, PACE_LEAST);
}
END_TEST

/* ---- the share of large values ---- */

#define VALUE_BYTES (10 * LARGE_SHARE_BYTES)
#define TICK_US 1000
#define RUN_US UINT64_C(100000000)

/* Stores one row in a commit that takes `took_us`; returns the time at its end. */
static uint64_t commit(struct large_share *share, uint64_t bytes, uint64_t now_us,
                       uint64_t took_us) {
    large_share_row(share, bytes);
    large_share_begin(share, now_us);
    large_share_end(share, now_us + took_us);
    return now_us + took_us;
}

/* One client sends large values back to back, each of which takes `took_us` to store. With `small`
 * another one writes whenever the store is free. Returns how many large ones were stored. */
static uint64_t large_ones_stored(uint32_t percent, uint64_t took_us, bool small) {
    struct large_share share = {.percent = percent};
    uint64_t count = 0, now_us = RUN_US, since_us = now_us;
    while (now_us < 2 * RUN_US) {
        now_us = small ? commit(&share, 10, now_us, TICK_US) : now_us + TICK_US;
        if (large_share_admit(&share, VALUE_BYTES, since_us, now_us)) {
            since_us = now_us = commit(&share, VALUE_BYTES, now_us, took_us);
            count++;
        }
    }
    return count;
}

START_TEST(large_values_get_their_share) {
    static const struct {
        uint32_t percent;
        bool small;
        uint64_t took_us, each_us;
    } cases[] = {
        {10, true, 20000, 200000},
        {50, true, 20000, 40000},
        {100, true, 20000, 20000 + TICK_US},
        {10, false, 20000, 20000 + TICK_US},              /* alone they run at full speed */
        {10, true, 500000, 500000 + LARGE_SHARE_MOST_US}, /* and they never starve */
    };
    uint64_t count = large_ones_stored(cases[_i].percent, cases[_i].took_us, cases[_i].small);
    ck_assert_double_eq_tol((double)count, (double)RUN_US / (double)cases[_i].each_us, 2);
}
END_TEST

START_TEST(large_values_go_on_when_small_writes_stop) {
    struct large_share share = {.percent = 1};
    uint64_t now_us = commit(&share, 10, RUN_US, TICK_US);
    /* Longer than the quiet time, but no small write could be stored meanwhile. */
    now_us = commit(&share, VALUE_BYTES, now_us, 3 * LARGE_SHARE_QUIET_US);
    ck_assert(!large_share_admit(&share, VALUE_BYTES, now_us, now_us + LARGE_SHARE_QUIET_US - 1));
    ck_assert(large_share_admit(&share, VALUE_BYTES, now_us, now_us + LARGE_SHARE_QUIET_US));
}
END_TEST

START_TEST(a_busy_client_may_be_silent_for_longer) {
    struct large_share share = {.percent = 1};
    uint64_t now_us = RUN_US;
    for (int i = 0; i < 5000; i++) {
        now_us = commit(&share, 10, now_us, TICK_US);
    }
    now_us = commit(&share, VALUE_BYTES, now_us, 20000);
    uint64_t quiet_us = now_us + LARGE_SHARE_QUIET_MOST_US;
    ck_assert(!large_share_admit(&share, VALUE_BYTES, now_us, quiet_us - 1));
    ck_assert(large_share_admit(&share, VALUE_BYTES, now_us, quiet_us));
}
END_TEST

START_TEST(large_values_that_wait_go_one_by_one) {
    struct large_share share = {.percent = 10};
    uint64_t since_us = commit(&share, VALUE_BYTES, RUN_US, 20000);
    uint64_t now_us = commit(&share, 10, since_us + 180000, TICK_US);
    ck_assert(large_share_admit(&share, VALUE_BYTES, since_us, now_us));
    ck_assert(!large_share_admit(&share, VALUE_BYTES, since_us, now_us));
}
END_TEST

int main(void) {
    Suite *suite = suite_create("pace");
    TCase *tcase = tcase_create("pace");
    tcase_add_test(tcase, doubles_while_answers_come_in_time);
    tcase_add_test(tcase, does_not_grow_unused);
    tcase_add_test(tcase, a_late_window_is_cut_once);
    tcase_add_loop_test(tcase, settles_below_the_timeout, 0, 5);
    tcase_add_loop_test(tcase, large_values_get_their_share, 0, 5);
    tcase_add_test(tcase, large_values_go_on_when_small_writes_stop);
    tcase_add_test(tcase, a_busy_client_may_be_silent_for_longer);
    tcase_add_test(tcase, large_values_that_wait_go_one_by_one);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
