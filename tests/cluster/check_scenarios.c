/* The scenarios of sim, each as a test; those that record a trace are compared with it.
 * This file is built twice: with SAMPLE for the quick run, and without it for the others. */
#include "sim/scenarios/scenario.h"

#include <stdio.h>
#include <string.h>

#include "tests/lib/golden.h"
#include "tests/lib/run.h"

static void compare(struct cluster *c, const char *name) {
    char file[64];
    if (cluster_story(c)[0] != 0) {
        snprintf(file, sizeof file, "%s.trace", name);
        expect_trace(c, file);
    }
}

/* Many rounds of, or much load through, what the other stories run too: what they measure sanitizers do not see. */
static const char *const large[] = {"asked_too_often",
                                    "background_beside_clients",
                                    "backups_of_different_ages",
                                    "bootstrap_race",
                                    "catching_up_follows_what_was_missed",
                                    "clocks_set_back",
                                    "copied_disk_started_twice_at_once",
                                    "cost_in_a_large_slot",
                                    "cost_of_exchange",
                                    "cut_under_load",
                                    "doubled_members_expire_apart",
                                    "far_writes_cause_no_recount",
                                    "forgetting_keeps_up",
                                    "former_home_says_nothing",
                                    "join_beside_busy_clients",
                                    "large_slot_is_not_read_again",
                                    "large_slot_is_streamed",
                                    "leave_under_load",
                                    "lossy_network",
                                    "many_hints_beside_busy_clients",
                                    "million_expiries",
                                    "overwritten_keys_are_streamed",
                                    "random_slips",
                                    "remove_interrupted",
                                    "remove_several_at_once",
                                    "remove_the_dead",
                                    "replace_asked_by_two",
                                    "replace_of_two",
                                    "replace_repeated",
                                    "replaced_elsewhere",
                                    "rmw_beside_many_writes",
                                    "rmw_home_comes_back",
                                    "scrub_pauses_after_a_large_slot",
                                    "strangers_introduced_by_a_leaver",
                                    "change_loses_a_member",
                                    "change_loses_a_voter",
                                    "strict_join_is_interrupted",
                                    "strict_leave_is_interrupted",
                                    "tree_moves_under_exchange",
                                    "two_claims",
                                    "wiped_beside_a_cut_under_load",
                                    "wiped_with_a_crowded_leaf"};

static bool is_large(const char *name) {
    for (size_t i = 0; i < sizeof large / sizeof *large; i++) {
        if (strcmp(large[i], name) == 0) {
            return true;
        }
    }
    return false;
}

/* Whether this program tells scenario `i`. */
static bool is_told(size_t i) {
    const bool is_in_sample = i % 6 == 0 && !is_large(scenario_at(i)->name);
#ifdef SAMPLE
    return is_in_sample;
#else
    return !is_in_sample;
#endif
}

START_TEST(holds) {
    const size_t count = scenario_count();
    ck_assert_int_lt(_i, (int)count);
    if (test_is_slow() && is_large(scenario_at((size_t)_i)->name)) {
        printf("%s: told without sanitizers only\n", scenario_at((size_t)_i)->name);
        return;
    }
    scenario_tell(scenario_at((size_t)_i), compare);
}
END_TEST

START_TEST(are_found_by_name) {
    const size_t count = scenario_count();
    for (size_t i = 0; i < sizeof large / sizeof *large; i++) {
        ck_assert_ptr_nonnull(scenario_find(large[i]));
    }
    for (size_t i = 0; i < count; i++) {
        ck_assert_ptr_eq(scenario_find(scenario_at(i)->name), scenario_at(i));
    }
    ck_assert_ptr_null(scenario_find("nothing_of_the_kind"));
}
END_TEST

int main(void) {
    const size_t count = scenario_count();
    Suite *suite = suite_create("scenarios");
    TCase *tcase = tcase_create("scenarios");
    tcase_set_timeout(tcase, 120);
    for (size_t i = 0; i < count; i++) {
        if (is_told(i)) {
            tcase_add_loop_test(tcase, holds, (int)i, (int)i + 1);
        }
    }
    tcase_add_test(tcase, are_found_by_name);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
