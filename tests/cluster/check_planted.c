/* The checkers are checked: each planted bug is found by the scenario of its name, or within a
 * bounded number of seeds, and without one nothing is. */
#include "sim/fuzz.h"
#include "sim/scenarios/scenario.h"

#include "tests/lib/run.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/wait.h>
#include <unistd.h>

enum { MOST_SEEDS = 100 };

/* Where the first seeds do not find it: one that did when it was last looked for. If it does not any more, all are tried. */
static const uint64_t tried_first[PLANTED_COUNT] = {
    [PLANTED_REUSED_DOT_AFTER_RESTART] = 11,
    [PLANTED_DOTS_NOT_BURNT] = 95,
    [PLANTED_REAP_UNCHECKED] = 14,
};

static const char *const names[] = {
#define PLANTED_NAME(name, text) #name,
    PLANTED_BUGS(PLANTED_NAME)
#undef PLANTED_NAME
};

/* What goes wrong at the cap of hints needs one that is reached, and a hole in the proof of reaping one that is made often. */
static enum plan_mode mode_for(int bug) {
    switch (bug) {
    case PLANTED_HINT_DROPPED_AT_CAP:
        return PLAN_TIGHT;
    case PLANTED_EARLY_REAP:
    case PLANTED_REAP_UNCHECKED:
        return PLAN_REAPING;
    case PLANTED_OTHER_PARTS_DROPPED:
        return PLAN_COUNTING;
    default:
        return PLAN_AS_DRAWN;
    }
}

/* In a process of its own: a bug may also be found by an assertion of the node. */
static bool found_by(uint64_t seed, int bug) {
    pid_t child = fork();
    ck_assert_int_ge(child, 0);
    if (child == 0) {
        struct fuzz_result result;
        signal(SIGABRT, SIG_DFL);
        fuzz_run(&(struct fuzz_order){.seed = seed, .mode = mode_for(bug), .planted = bug},
                 &result);
        if (!result.passed) {
            printf("%-26s seed %llu: %.100s\n", names[bug], (unsigned long long)seed,
                   result.violation);
            fflush(stdout);
        }
        _exit(result.passed ? 0 : 1);
    }
    int status = 0;
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    return !(WIFEXITED(status) && WEXITSTATUS(status) == 0);
}

/* Those of owners, of trees and of strict databases need rare schedules, so each has a scenario: of
 * its name, behind `prefix`. NULL: this one has none. */
static const struct scenario *scenario_for(int bug, const char *prefix) {
    static const struct scenario *(*const lists[])(size_t * count) = {
        scenario_list_owners, scenario_list_trees, scenario_list_strict_logs,
        scenario_list_strict_members, scenario_list_strict_switch};
    char name[64];
    if (bug == PLANTED_LATE_WRITE && prefix[0] == 0) {
        return scenario_find("machine_is_suspended");
    }
    snprintf(name, sizeof name, "%s%s", prefix,
             bug == PLANTED_REPEAT_IN_A_NEW_LOG         ? "repeat_after_restarts"
             : bug == PLANTED_DELETED_TREE_LEAVES_NODES ? "row_number_used_again"
                                                        : names[bug]);
    for (size_t k = 0; k < sizeof lists / sizeof *lists; k++) {
        size_t count;
        const struct scenario *list = lists[k](&count);
        for (size_t i = 0; i < count; i++) {
            if (strcasecmp(list[i].name, name) == 0) {
                return &list[i];
            }
        }
    }
    return NULL;
}

/* For whoever works on one checker or scenario. NULL: all are tried. */
static const char *only_bug(void) {
    return getenv("PLANTED");
}

static bool fails_with(const struct scenario *scenario, int bug) {
    pid_t child = fork();
    ck_assert_int_ge(child, 0);
    if (child == 0) {
        struct world_conf conf;
        signal(SIGABRT, SIG_DFL);
        if (only_bug() == NULL) {
            close(STDERR_FILENO); /* the story */
        }
        cluster_conf(&conf, 1);
        conf.node.planted_bug = bug;
        scenario->tell(cluster_make(&conf));
        _exit(0);
    }
    int status = 0;
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    return !(WIFEXITED(status) && WEXITSTATUS(status) == 0);
}

START_TEST(is_found) {
    const char *only = only_bug();
    if (only != NULL && strcmp(only, names[_i]) != 0) {
        return;
    }
    const struct scenario *scenario = scenario_for(_i, ""), *strict = scenario_for(_i, "strict_");
    ck_assert_msg(strict == NULL || fails_with(strict, _i), "%s is not found in a strict database",
                  names[_i]);
    if (scenario != NULL) {
        ck_assert_msg(fails_with(scenario, _i), "%s is not found by its scenario", names[_i]);
        return;
    }
    bool from_one = test_long() || tried_first[_i] == 0;
    for (uint64_t n = from_one ? 1 : 0; n <= MOST_SEEDS; n++) {
        uint64_t seed = n > 0 ? n : tried_first[_i];
        if (found_by(seed, _i)) {
            printf("%-26s found by seed %llu\n", names[_i], (unsigned long long)seed);
            return;
        }
    }
    ck_abort_msg("%s is not found by %d seeds", names[_i], MOST_SEEDS);
}
END_TEST

START_TEST(finds_nothing_where_nothing_is) {
    for (uint64_t seed = 1; seed <= 10; seed++) {
        ck_assert(!found_by(seed, PLANTED_NONE));
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("planted");
    TCase *tcase = tcase_create("planted");
    tcase_set_timeout(tcase, 300);
    tcase_add_loop_test(tcase, is_found, PLANTED_NONE + 1, PLANTED_COUNT);
    if (only_bug() == NULL) {
        tcase_add_test(tcase, finds_nothing_where_nothing_is);
    }
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
