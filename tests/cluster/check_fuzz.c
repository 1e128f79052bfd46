/* The fuzz as a test: some seeds hold, and a seed is the same run every time (every fifth is run
 * twice, in the long run each). `redynamo-sim fuzz` does the same with thousands. */
#include "sim/fuzz.h"

#include "tests/lib/run.h"

enum { SEEDS = 50, MOST_TRIES = 60 };

static void run_seed(uint64_t seed, struct fuzz_result *sum) {
    struct fuzz_result first, second;
    fuzz_run(&(struct fuzz_order){.seed = seed}, &first);
    ck_assert_msg(first.passed, "seed %d: %s", (int)seed, first.violation);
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
    ck_assert_uint_gt(sum->sometimes[SOMETIMES_BLIND], 10000);
    ck_assert_uint_gt(sum->sometimes[SOMETIMES_BLIND_OUTDATED], 1000);
}

START_TEST(holds_and_repeats) {
    struct fuzz_result sum = {0};
    const int seeds = test_share(SEEDS);
    for (int seed = 1; seed <= seeds; seed++) {
        run_seed((uint64_t)seed, &sum);
    }
    ck_assert_uint_gt(sum.acknowledged, 1000 * (uint64_t)seeds);
    if (seeds == SEEDS) {
        expect_most_checked(&sum);
    }
}
END_TEST

/* What each mode is there for. No certain seed has to reach it, only one of the first
 * MOST_TRIES. */
static const struct purpose {
    enum plan_mode mode;
    enum fuzz_sometimes point; /* SOMETIMES_COUNT: none */
    enum fact fact;
    uint64_t least_checked; /* of `fact` */
} purposes[] = {
    {PLAN_SERIAL, SOMETIMES_COUNT, FACT_SERIAL, 100},
    {PLAN_STRICT, SOMETIMES_TAKEOVER, FACT_STRICT, 50},
    {PLAN_STRICT, SOMETIMES_PROLONGED, FACT_STRICT, 50},
    {PLAN_STRICT, SOMETIMES_FAILOVER, FACT_STRICT, 50},
    {PLAN_LEASES, SOMETIMES_LEASED_AT_OWNER, FACT_FORWARDS, 1000},
    {PLAN_LEASES, SOMETIMES_LEASED_AT_FOLLOWER, FACT_FORWARDS, 1000},
    {PLAN_LEASES, SOMETIMES_IN_A_ROUND, FACT_FORWARDS, 1000},
    {PLAN_LEASES, SOMETIMES_SUSPENDED, FACT_FORWARDS, 1000},
    {PLAN_LEASES, SOMETIMES_RESET, FACT_FORWARDS, 1000},
    {PLAN_LEASES, SOMETIMES_FAILOVER, FACT_FORWARDS, 1000},
    {PLAN_LEASES, SOMETIMES_EXPIRED, FACT_FORWARDS, 1000},
    {PLAN_LEASES, SOMETIMES_EVICTED, FACT_FORWARDS, 1000},
    {PLAN_LEASES, SOMETIMES_MOVED, FACT_FORWARDS, 1000},
    {PLAN_AS_DRAWN, SOMETIMES_LEASED, FACT_READ, 1},
    {PLAN_REGIONS, SOMETIMES_REGION_CUT, FACT_STRING, 1},
    {PLAN_EXPIRING, SOMETIMES_COUNT, FACT_EXPIRY, 50},
    {PLAN_MOVING, SOMETIMES_COUNT, FACT_HANDED_OUT, 20},
    {PLAN_MOVING, SOMETIMES_COUNT, FACT_TAKEN, 20},
    {PLAN_UNSYNCED, SOMETIMES_ROWS_DESTROYED, FACT_STRING, 1},
    {PLAN_RESIZING, SOMETIMES_RESIZED, FACT_STRING, 1},
    {PLAN_RESIZING, SOMETIMES_BLIND_IN_A_CHANGE, FACT_STRING, 1},
    {PLAN_SLIPS, SOMETIMES_BEHIND, FACT_STRICT, 1},
    {PLAN_SLIPS, SOMETIMES_CLONE, FACT_STRICT, 1},
    {PLAN_REMOVING, SOMETIMES_REGION_LEFT, FACT_COUNTER, 50},
    {PLAN_REMOVING, SOMETIMES_REGION_LOST, FACT_COUNTER, 50},
};

START_TEST(mode_serves_its_purpose) {
    const struct purpose *purpose = &purposes[_i];
    bool is_reached = false;
    for (uint64_t seed = 1; seed <= MOST_TRIES && !is_reached; seed++) {
        struct fuzz_result result;
        fuzz_run(&(struct fuzz_order){.seed = seed, .mode = purpose->mode}, &result);
        ck_assert_msg(result.passed, "seed %d of mode %d: %s", (int)seed, purpose->mode,
                      result.violation);
        is_reached = (purpose->point == SOMETIMES_COUNT || result.sometimes[purpose->point] > 0) &&
                     result.facts.counts[purpose->fact][EXCUSE_NONE] >= purpose->least_checked;
    }
    ck_assert_msg(is_reached, "no seed of mode %d reaches purpose %d", purpose->mode, _i);
}
END_TEST

START_TEST(few_failures_of_service_are_tolerated) {
    ck_assert_uint_eq(fuzz_tolerated(19), 1);
    ck_assert_uint_eq(fuzz_tolerated(380), 8);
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
    const int purpose_count = test_is_slow() ? 2 : sizeof purposes / sizeof *purposes;
    tcase_add_loop_test(tcase, mode_serves_its_purpose, 0, purpose_count);
    tcase_add_test(tcase, few_failures_of_service_are_tolerated);
    if (!test_is_slow()) {
        tcase_add_test(tcase, differs_from_seed_to_seed);
    }
    tcase_add_test(tcase, is_not_changed_by_a_trace);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
