/* What a node logs: no news of an upgrade where there was none, and an end to each alarm. */
#include <stdio.h>

#include "replication/cluster/bootstrap/birth.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/run.h"

static struct rig rig;

static void start(unsigned peers) {
    const struct node_conf conf = rig_conf();
    rig_start_born(&rig, &conf, peers, false);
}

static void teardown(void) {
    rig_reset(&rig);
}

static bool is_logged_by_default(const char *text) {
    char line[64];
    snprintf(line, sizeof line, "%s (verbose)\n", text);
    return rig_logged(&rig, text) && !rig_logged(&rig, line);
}

/* 0: the only founder had an older release. 1: it had this one. */
START_TEST(a_new_level_is_news_only_after_an_upgrade) {
    char why[BIRTH_WHY_BYTES];
    start(0);
    struct birth *birth = &rig.node->birth;
    birth->certificate.level = LEVEL_HIGHEST - 1;
    member_set_level(&birth->certificate.members.items[0],
                     _i == 0 ? LEVEL_HIGHEST - 1 : LEVEL_HIGHEST);
    rig.node->core.effects = &rig.effects;
    ck_assert(birth_use_level(birth, LEVEL_HIGHEST, why));
    rig.node->core.effects = NULL;
    rig_elapse(&rig, 200);
    ck_assert_int_eq(birth_level(birth), LEVEL_HIGHEST);
    ck_assert_int_eq(rig_logged(&rig, "No node can go back"), _i == 0);
}
END_TEST

/* The first sign of life makes it only suspect, as when another member vouches for it. */
START_TEST(a_node_that_was_down_is_said_to_be_up) {
    start(1);
    rig_elapse(&rig, 6000);
    ck_assert(rig_logged(&rig, "is down"));
    struct peers *peers = &rig.node->peers;
    watch_vouched(&peers->failure, &peers->peers[1].watch, peers->failure.step_us);
    rig_elapse(&rig, 200);
    ck_assert_int_eq(peers->peers[1].watch.state, WATCH_SUSPECT);
    rig_link(&rig, 1, true);
    rig_elapse(&rig, 100);
    ck_assert(is_logged_by_default("is up"));
}
END_TEST

START_TEST(a_node_that_was_up_between_two_ticks_gets_a_new_warning) {
    start(1);
    rig_elapse(&rig, 6000);
    const unsigned warnings = rig.warnings;
    rig_link(&rig, 1, true);
    rig_cut(&rig, 1);
    rig_elapse(&rig, 12000);
    ck_assert_uint_eq(rig.warnings, warnings + 1);
}
END_TEST

/* 0: by too little for a warning. 1: by three seconds. */
START_TEST(clocks_that_were_set_back_are_said_to_have_caught_up) {
    start(0);
    rig_elapse(&rig, 2000);
    rig.now.wall_us -= _i == 0 ? 500000 : 3000000;
    rig_elapse(&rig, 2000);
    ck_assert_int_eq(rig_logged(&rig, "The clocks were set back"), _i == 1);
    ck_assert(!rig_logged(&rig, "follows the clocks again"));
    rig_elapse(&rig, 30000);
    ck_assert_int_eq(rig.node->time.pace, TIME_FOLLOWS);
    ck_assert_int_eq(rig_logged(&rig, "follows the clocks again"), _i == 1);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("log_lines");
    TCase *tcase = tcase_create("log_lines");
    tcase_add_checked_fixture(tcase, NULL, teardown);
    tcase_add_loop_test(tcase, a_new_level_is_news_only_after_an_upgrade, 0, 2);
    tcase_add_test(tcase, a_node_that_was_down_is_said_to_be_up);
    tcase_add_test(tcase, a_node_that_was_up_between_two_ticks_gets_a_new_warning);
    tcase_add_loop_test(tcase, clocks_that_were_set_back_are_said_to_have_caught_up, 0, 2);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
