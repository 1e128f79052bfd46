/* The background budget: never more than the rate over time, nothing while the loop is behind for long. */
#include <check.h>

#include "base/prng.h"
#include "replication/core/pacing/budget.h"
#include "tests/lib/run.h"

#define RATE 1000000
#define MANY 1000 /* requests */

START_TEST(spends_no_more_than_the_rate) {
    struct budget budget;
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    budget_init(&budget, RATE, 0);
    uint64_t now_us = 0, largest = 1 + prng_below(&prng, 100000);
    while (now_us < 20000000) {
        now_us += prng_below(&prng, 3000);
        if (budget_open(&budget, now_us))
            budget_spend(&budget, prng_below(&prng, largest) + 1);
        uint64_t most = now_us * RATE / 1000000 + RATE / 1000 * BUDGET_BURST_MS + largest + 1;
        ck_assert_uint_le(budget.spent, most);
    }
    ck_assert_uint_ge(budget.spent, largest < 3000 ? 0 : 20 * RATE * 9 / 10);
}
END_TEST

START_TEST(a_late_loop_gets_a_rest) {
    struct budget budget;
    budget_init(&budget, RATE, 0);
    for (unsigned i = 0; i < 100; i++)
        budget_lag(&budget, BUDGET_LAG_US + 1);
    ck_assert_uint_eq(budget.allowed, RATE / BUDGET_LEAST_SHARE + 1);
    budget_lag(&budget, 0);
    ck_assert_uint_eq(budget.allowed, 2 * (RATE / BUDGET_LEAST_SHARE + 1));
    for (unsigned i = 0; i < 100; i++)
        budget_lag(&budget, 0);
    ck_assert_uint_eq(budget.allowed, RATE);
}
END_TEST

START_TEST(one_large_piece_is_paid_for_later) {
    struct budget budget;
    budget_init(&budget, RATE, 0);
    ck_assert(budget_open(&budget, 0));
    budget_spend(&budget, 5 * RATE);
    ck_assert(!budget_open(&budget, 0));
    for (unsigned second = 1; second < 5; second++)
        ck_assert(!budget_open(&budget, second * 1000000 - 300000));
    ck_assert(budget_open(&budget, 5000000));
}
END_TEST

START_TEST(without_a_rate_there_is_no_limit) {
    struct budget budget;
    budget_init(&budget, 0, 0);
    budget_spend(&budget, UINT64_MAX / 4);
    budget_lag(&budget, 1000000);
    ck_assert(budget_open(&budget, 0));
    budget_set_rate(&budget, RATE);
    ck_assert_uint_eq(budget.allowed, RATE);
}
END_TEST

/* Works as long as it may, each 100 us; returns for how long in all. */
static uint64_t work_until(struct budget *budget, uint64_t now_us, uint64_t end_us,
                           uint64_t late_us) {
    uint64_t worked_us = 0;
    for (; now_us < end_us; now_us += 100) {
        if (budget_due_us(budget) + late_us <= now_us)
            budget_next_slice(budget, now_us);
        while (budget_open(budget, now_us) && worked_us < 10 * end_us) {
            budget_work(budget, 50);
            worked_us += 50;
        }
    }
    return worked_us;
}

START_TEST(beside_clients_it_works_in_slices) {
    struct budget budget;
    budget_init(&budget, 0, 0);
    for (unsigned i = 0; i < 1000; i++, budget_work(&budget, 100))
        ck_assert(budget_open(&budget, 1000000));
    ck_assert_uint_eq(budget_due_us(&budget), UINT64_MAX);
    budget_note_requests(&budget, MANY, 1000000);
    uint64_t until_us = 1000000 + BUDGET_CLIENTS_US;
    uint64_t worked_us = work_until(&budget, 1000000, until_us, 0);
    uint64_t slices = BUDGET_CLIENTS_US / BUDGET_PULSE_US;
    ck_assert_uint_ge(worked_us, (slices - 1) * BUDGET_SLICE_US);
    ck_assert_uint_le(worked_us, (slices + 1) * (BUDGET_SLICE_US + 50));
    ck_assert(budget_open(&budget, until_us)); /* the clients have gone */
}
END_TEST

START_TEST(requests_claim_time_in_proportion) {
    static const struct {
        uint64_t period_us, percent;
    } cases[] = {{20000, 5}, {2000, 50}, {1000, 100}, {100, 100}};
    struct budget budget;
    uint64_t claimed = 0;
    budget_init(&budget, 0, 0);
    for (uint64_t now_us = 0; now_us < 1000000; now_us += 100) {
        if (now_us % cases[_i].period_us == 0)
            budget_note_requests(&budget, 1, now_us);
        claimed += budget_has_clients(&budget, now_us);
    }
    ck_assert_uint_eq(claimed / 100, cases[_i].percent);
    ck_assert(!budget_has_clients(&budget, 1000000 + BUDGET_CLIENTS_US));
}
END_TEST

/* Clients that wait for the disk send few requests. */
START_TEST(a_late_commit_is_no_idle_time) {
    struct budget budget;
    budget_init(&budget, 0, 0);
    budget.commit_us = 1000;
    ck_assert(!budget_has_clients(&budget, 20000));
    budget_note_requests(&budget, 1, 20000);
    ck_assert(budget_has_clients(&budget, 50000));
}
END_TEST

/* One that begins 5 ms late is a fifth as long, and a rest of four times the delay follows. */
START_TEST(late_slices_are_short_and_rare) {
    struct budget budget;
    budget_init(&budget, 0, 0);
    budget_note_requests(&budget, MANY, 0);
    uint64_t worked_us = work_until(&budget, 0, BUDGET_CLIENTS_US, 5000);
    ck_assert_uint_ge(worked_us, BUDGET_SLICE_US);
    ck_assert_uint_le(worked_us, 12 * BUDGET_SLICE_US);
}
END_TEST

/* As one that comes late itself: a commit of 10 ms is 5 ms late. */
START_TEST(a_store_that_is_behind_gets_a_rest) {
    struct budget budget;
    budget_init(&budget, 0, 0);
    budget_note_requests(&budget, MANY, 20000);
    budget.commit_us = 10000;
    budget.held = true;
    budget.next_slice_us = 20000;
    budget_next_slice(&budget, 20000);
    ck_assert_int_le(budget.slice_us, BUDGET_SLICE_US / 5);
    ck_assert_uint_eq(budget.next_slice_us, 20000 + BUDGET_PULSE_US + 4 * 5000);
    budget.commit_us = 0;
    budget.next_slice_us = 50000;
    budget_next_slice(&budget, 50000);
    ck_assert_uint_eq(budget.next_slice_us, 50000 + BUDGET_PULSE_US);
}
END_TEST

/* However late they come, what is owed gets half of the time, about. */
START_TEST(what_is_owed_is_done_in_proportion) {
    static const uint64_t late_us[] = {0, 1000, 3000, 10000, 30000};
    struct budget budget;
    budget_init(&budget, 0, 0);
    budget.owed = true;
    budget_note_requests(&budget, MANY, 0);
    uint64_t worked_us = work_until(&budget, 0, BUDGET_CLIENTS_US, late_us[_i]);
    ck_assert_uint_ge(worked_us, BUDGET_CLIENTS_US * 2 / 5);
    ck_assert_uint_le(worked_us, BUDGET_CLIENTS_US * 2 / 3);
}
END_TEST

START_TEST(what_is_owed_keeps_a_part_of_the_rate) {
    struct budget budget;
    budget_init(&budget, RATE, 0);
    budget.owed = true;
    for (unsigned i = 0; i < 100; i++)
        budget_lag(&budget, BUDGET_LAG_US + 1);
    ck_assert_uint_eq(budget.allowed, RATE / BUDGET_OWED_SHARE + 1);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("budget");
    TCase *tcase = tcase_create("budget");
    tcase_add_loop_test(tcase, spends_no_more_than_the_rate, 0, 20);
    tcase_add_test(tcase, a_late_loop_gets_a_rest);
    tcase_add_test(tcase, one_large_piece_is_paid_for_later);
    tcase_add_test(tcase, without_a_rate_there_is_no_limit);
    tcase_add_test(tcase, beside_clients_it_works_in_slices);
    tcase_add_loop_test(tcase, requests_claim_time_in_proportion, 0, 4);
    tcase_add_test(tcase, a_late_commit_is_no_idle_time);
    tcase_add_test(tcase, late_slices_are_short_and_rare);
    tcase_add_test(tcase, a_store_that_is_behind_gets_a_rest);
    tcase_add_loop_test(tcase, what_is_owed_is_done_in_proportion, 0, 5);
    tcase_add_test(tcase, what_is_owed_keeps_a_part_of_the_rate);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
