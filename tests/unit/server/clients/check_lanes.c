/* server/lanes: a claim runs only beside those that it may run beside, and never waits in vain. */
#include "server/clients/common/lanes.h"

#include "base/prng.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

#define OWNERS 40
#define MANY 5000

struct owner {
    struct lane_claim claim;
    uint64_t entered; /* order of entry; 0: not in */
    bool runs;
};

static void on_grant(void *arg) {
    struct owner *owner = arg;
    ck_assert(!owner->runs);
    owner->runs = true;
}

static void enter(struct lanes *lanes, struct owner *owner, struct lane_claim claim) {
    owner->claim = claim;
    owner->claim.owner = owner;
    owner->runs = lanes_enter(lanes, &owner->claim) && owner->claim.state != CLAIM_WAITS;
}

START_TEST(followers_go_when_the_one_before_is_chained) {
    struct lanes lanes;
    struct owner owners[4] = {0};
    ck_assert_int_eq(lanes_init(&lanes), RD_OK);
    for (size_t i = 0; i < 4; i++) {
        enter(&lanes, &owners[i], (struct lane_claim){.lane = 7, .can_follow = i < 3});
    }
    for (size_t i = 0; i < 3; i++) {
        ck_assert(owners[i].runs && !owners[i + 1].runs);
        ck_assert(lanes_follows(&owners[i].claim) == (i > 0));
        lanes_chain(&owners[i].claim, on_grant);
    }
    for (size_t i = 0; i < 4; i++) {
        ck_assert(owners[3].runs == (i == 3));
        lanes_leave(&lanes, &owners[i].claim, on_grant);
    }
    ck_assert_uint_eq(lanes.table.count, 0);
    lanes_free(&lanes);
}
END_TEST

START_TEST(only_tentative_reads_run_behind_a_tentative_one) {
    struct lanes lanes;
    struct owner owners[3] = {0};
    ck_assert_int_eq(lanes_init(&lanes), RD_OK);
    for (size_t i = 0; i < 3; i++) {
        enter(&lanes, &owners[i], (struct lane_claim){.reads = true, .is_tentative = i < 2});
    }
    for (size_t i = 0; i < 2; i++) {
        ck_assert(owners[1].runs && !owners[2].runs);
        ck_assert(lanes_follows_tentative(&owners[1].claim) == (i == 0));
        lanes_make_firm(&owners[i].claim, on_grant);
    }
    ck_assert(owners[2].runs);
    lanes_free(&lanes);
}
END_TEST

START_TEST(an_owner_claims_a_lane_once) {
    struct lanes lanes;
    struct lane_claim claims[] = {{.lane = 7, .owner = &lanes}, {.lane = 7, .owner = &lanes}};
    ck_assert_int_eq(lanes_init(&lanes), RD_OK);
    ck_assert(lanes_enter(&lanes, &claims[0]));
    ck_assert(!lanes_enter(&lanes, &claims[1]));
    lanes_free(&lanes);
}
END_TEST

/* The oracle looks at all that have entered before. */
static bool may_run(const struct owner *owners, const struct owner *of) {
    bool is_first = true, all_read = true, all_chained = true;
    for (const struct owner *at = owners; at < owners + OWNERS; at++) {
        if (at->entered != 0 && at->entered < of->entered && at->claim.lane == of->claim.lane) {
            is_first = false;
            all_read &= at->claim.state == CLAIM_READS;
            all_chained &= at->claim.state == CLAIM_CHAINED;
        }
    }
    return is_first || (all_read && of->claim.reads) || (all_chained && of->claim.can_follow);
}

START_TEST(agrees_with_a_naive_list) {
    struct prng prng;
    struct lanes lanes;
    struct owner owners[OWNERS] = {0};
    size_t wrong = 0;
    prng_seed(&prng, (uint64_t)_i);
    ck_assert_int_eq(lanes_init(&lanes), RD_OK);
    for (uint64_t step = 1; step < 2000; step++) {
        struct owner *owner = &owners[prng_below(&prng, OWNERS)];
        if (owner->entered == 0) {
            owner->entered = step;
            enter(&lanes, owner,
                  (struct lane_claim){.lane = prng_below(&prng, 6),
                                      .reads = prng_chance(&prng, 1, 2),
                                      .can_follow = prng_chance(&prng, 3, 4)});
        } else if (owner->runs && prng_chance(&prng, 1, 2)) {
            lanes_chain(&owner->claim, on_grant);
        } else if (owner->runs) {
            lanes_leave(&lanes, &owner->claim, on_grant);
            owner->entered = 0;
        }
        for (size_t i = 0; i < OWNERS; i++) {
            wrong += owners[i].entered != 0 && owners[i].runs != may_run(owners, &owners[i]);
        }
    }
    ck_assert_uint_eq(wrong, 0);
    lanes_free(&lanes);
}
END_TEST

START_TEST(grows_and_survives_a_failure_to_grow) {
    static struct owner owners[MANY];
    struct lanes lanes;
    size_t running = 0;
    oom_fail_at(1);
    const enum rd_err err = lanes_init(&lanes);
    ck_assert_int_eq(oom_stop(), 1);
    ck_assert_int_eq(err, RD_ENOMEM);
    ck_assert_int_eq(lanes_init(&lanes), RD_OK);
    oom_fail_at(1);
    for (uint64_t i = 0; i < MANY; i++) {
        enter(&lanes, &owners[i], (struct lane_claim){.lane = i});
    }
    ck_assert_int_eq(oom_stop(), 1);
    ck_assert_uint_ge(lanes.table.bucket_count, MANY);
    for (size_t i = 0; i < MANY; i++) {
        running += owners[i].runs;
        lanes_leave(&lanes, &owners[i].claim, on_grant);
    }
    ck_assert_uint_eq(running, MANY);
    ck_assert_uint_eq(lanes.table.count, 0);
    lanes_free(&lanes);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("lanes");
    TCase *tcase = tcase_create("lanes");
    tcase_add_test(tcase, followers_go_when_the_one_before_is_chained);
    tcase_add_test(tcase, only_tentative_reads_run_behind_a_tentative_one);
    tcase_add_test(tcase, an_owner_claims_a_lane_once);
    tcase_add_loop_test(tcase, agrees_with_a_naive_list, 0, 20);
    tcase_add_test(tcase, grows_and_survives_a_failure_to_grow);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
