/* The fuzz as a test: some seeds hold, and a seed is the same run every time (every fifth is run
 * twice, in the long run each). `redynamo-sim fuzz` does the same with thousands. */
#include "sim/fuzz.h"

#include "tests/lib/run.h"

enum { SEEDS = 50 };

static void run_seed(uint64_t seed, struct fuzz_result *sum) {
    struct fuzz_result first, second;
    fuzz_run(&(struct fuzz_order){.seed = seed}, &first);
    ck_assert_msg(first.passed, "seed %d: %s", (int)seed, first.violation);
    ck_assert_uint_gt(first.acknowledged, 100);
    fuzz_add(sum, &first);
    if ((seed % 5 != 0 && !test_long()) || test_is_slow()) {
        return;
    }
    fuzz_run(&(struct fuzz_order){.seed = seed}, &second);
    ck_assert_uint_eq(first.trace_hash, second.trace_hash);
    ck_assert_uint_eq(first.steps, second.steps);
    ck_assert_uint_eq(first.requests, second.requests);
}

/* A run that passes says little if its faults have excused most of what it could check. */
static void expect_most_checked(const struct fuzz_result *sum) {
    for (int fact = 0; fact <= FACT_LAST_WRITE; fact++) {
        const uint64_t all = facts_total(&sum->facts, (enum fact)fact);
        const uint64_t checked = sum->facts.counts[fact][EXCUSE_NONE];
        ck_assert_msg(all >= 1000 && checked * 10 >= all * 9, "fact %d: %d of %d are checked", fact,
                      (int)checked, (int)all);
    }
    ck_assert_uint_gt(sum->facts.counts[FACT_STRICT][EXCUSE_NONE], 1000);
    ck_assert_uint_gt(sum->healthy * 2, sum->requests);
}

START_TEST(holds_and_repeats) {
    struct fuzz_result sum = {0};
    const int seeds = test_share(SEEDS);
    for (int seed = 1; seed <= seeds; seed++) {
        run_seed((uint64_t)seed, &sum);
    }
    if (seeds == SEEDS) {
        expect_most_checked(&sum);
    }
}
END_TEST

START_TEST(replies_are_those_of_one_node) {
    struct fuzz_result result;
    fuzz_run(&(struct fuzz_order){.seed = (uint64_t)_i, .mode = PLAN_SERIAL}, &result);
    ck_assert_msg(result.passed, "seed %d --serial: %s", _i, result.violation);
    ck_assert_uint_gt(result.facts.counts[FACT_SERIAL][EXCUSE_NONE], 100);
}
END_TEST

START_TEST(holds_without_a_sync_of_each_commit) {
    struct fuzz_result result;
    fuzz_run(&(struct fuzz_order){.seed = (uint64_t)_i, .mode = PLAN_UNSYNCED}, &result);
    ck_assert_msg(result.passed, "seed %d --unsynced: %s", _i, result.violation);
}
END_TEST

START_TEST(strict_replies_have_one_order) {
    struct fuzz_result result;
    fuzz_run(&(struct fuzz_order){.seed = (uint64_t)_i, .mode = PLAN_STRICT}, &result);
    ck_assert_msg(result.passed, "seed %d --strict: %s", _i, result.violation);
    ck_assert_uint_gt(result.facts.counts[FACT_STRICT][EXCUSE_NONE], 50);
}
END_TEST

START_TEST(holds_with_regions) {
    struct fuzz_result result;
    fuzz_run(&(struct fuzz_order){.seed = (uint64_t)_i, .mode = PLAN_REGIONS}, &result);
    ck_assert_msg(result.passed, "seed %d --regions: %s", _i, result.violation);
    ck_assert_uint_gt(result.sometimes[SOMETIMES_REGION_CUT], 0);
}
END_TEST

START_TEST(holds_while_keys_expire) {
    struct fuzz_result result;
    fuzz_run(&(struct fuzz_order){.seed = (uint64_t)_i, .mode = PLAN_EXPIRING}, &result);
    ck_assert_msg(result.passed, "seed %d --expiring: %s", _i, result.violation);
    ck_assert_uint_gt(result.facts.counts[FACT_EXPIRY][EXCUSE_NONE], 50);
}
END_TEST

START_TEST(holds_while_keys_move) {
    struct fuzz_result result;
    fuzz_run(&(struct fuzz_order){.seed = (uint64_t)_i, .mode = PLAN_MOVING}, &result);
    ck_assert_msg(result.passed, "seed %d --moving: %s", _i, result.violation);
    const enum fact fact = _i % 3 == 0 ? FACT_TAKEN : FACT_HANDED_OUT;
    ck_assert_uint_gt(result.facts.counts[fact][EXCUSE_NONE], 20);
}
END_TEST

START_TEST(holds_while_replica_counts_change) {
    struct fuzz_result result;
    fuzz_run(&(struct fuzz_order){.seed = 1, .mode = PLAN_RESIZING}, &result);
    ck_assert_msg(result.passed, "seed 1 --resizing: %s", result.violation);
    ck_assert_uint_gt(result.sometimes[SOMETIMES_RESIZED], 0);
}
END_TEST

START_TEST(holds_while_operators_slip) {
    struct fuzz_result result;
    fuzz_run(&(struct fuzz_order){.seed = 1, .mode = PLAN_SLIPS}, &result);
    ck_assert_msg(result.passed, "seed 1 --slips: %s", result.violation);
    ck_assert_uint_gt(result.sometimes[SOMETIMES_BEHIND], 0);
    ck_assert_uint_gt(result.sometimes[SOMETIMES_CLONE], 0);
}
END_TEST

START_TEST(holds_while_regions_go) {
    const int seed = _i == 0 ? 3 : 14;
    struct fuzz_result result;
    fuzz_run(&(struct fuzz_order){.seed = (uint64_t)seed, .mode = PLAN_REMOVING}, &result);
    ck_assert_msg(result.passed, "seed %d --removing: %s", seed, result.violation);
    ck_assert_uint_gt(result.sometimes[_i == 0 ? SOMETIMES_REGION_LEFT : SOMETIMES_REGION_LOST], 0);
    ck_assert_uint_gt(result.facts.counts[FACT_COUNTER][EXCUSE_NONE], 50);
}
END_TEST

START_TEST(differs_from_seed_to_seed) {
    struct fuzz_result first, second;
    fuzz_run(&(struct fuzz_order){.seed = 1}, &first);
    fuzz_run(&(struct fuzz_order){.seed = 2}, &second);
    ck_assert_uint_ne(first.trace_hash, second.trace_hash);
}
END_TEST

/* Looking at a run does not change it. */
START_TEST(is_not_changed_by_a_trace) {
    struct fuzz_result seen, unseen;
    FILE *nowhere = fopen("/dev/null", "w");
    ck_assert_ptr_nonnull(nowhere);
    fuzz_run(&(struct fuzz_order){.seed = 17, .trace = nowhere}, &seen);
    fuzz_run(&(struct fuzz_order){.seed = 17}, &unseen);
    fclose(nowhere);
    ck_assert_uint_eq(seen.trace_hash, unseen.trace_hash);
    ck_assert_uint_eq(seen.steps, unseen.steps);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("fuzz");
    TCase *tcase = tcase_create("fuzz");
    tcase_set_timeout(tcase, 600);
    tcase_add_test(tcase, holds_and_repeats);
    tcase_add_loop_test(tcase, replies_are_those_of_one_node, 1, 1 + test_share(10));
    tcase_add_loop_test(tcase, strict_replies_have_one_order, 1, 1 + test_share(8));
    if (!test_is_slow()) {
        tcase_add_test(tcase, differs_from_seed_to_seed);
        tcase_add_loop_test(tcase, holds_while_keys_expire, 1, 4);
        tcase_add_loop_test(tcase, holds_while_keys_move, 1, 5);
        tcase_add_test(tcase, holds_while_replica_counts_change);
        tcase_add_test(tcase, holds_while_operators_slip);
        tcase_add_loop_test(tcase, holds_while_regions_go, 0, 2);
        tcase_add_loop_test(tcase, holds_with_regions, 6, 7);
        tcase_add_loop_test(tcase, holds_without_a_sync_of_each_commit, 35, 45);
    }
    tcase_add_test(tcase, is_not_changed_by_a_trace);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
