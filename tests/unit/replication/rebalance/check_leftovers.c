/* replication/leftovers: copies of which the node is no home any more. */
#include "replication/rebalance/leftovers.h"

#include "replication/node/node_private.h"
#include "tests/lib/node_rig_leaves.h"
#include "tests/lib/node_rig_places.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/run.h"

#define PEERS 3
#define VALUE "A1 | A1@5=value"
#define QUIET_MS 10000

static struct rig rig;
static struct rig_leaves leaves;
static char own[16], foreign[16]; /* keys */
static unsigned home;             /* of the foreign one */
static unsigned silent;           /* this peer does not confirm the layout; 0: all do */

/* Of four members one is leaving, so that places move at all. */
static void setup(void) {
    struct node_conf conf = rig_conf();
    uint16_t homes[PREFLIST_MAX_N];
    uint32_t p = 0;
    conf.n = conf.r = conf.w = 2;
    rig_reset(&rig);
    rig_start_born(&rig, &conf, PEERS, true);
    rig_show_leaves(&rig, &leaves);
    rig_say_status(&rig, 1, PEERS, LAYOUT_LEAVING);
    rig_step(&rig, &(struct event){.kind = EV_TIMER});
    const struct placement *placement = &rig.node->placement;
    while (!placement_is_home(placement, (uint16_t)p))
        p++;
    rig_key_in(&rig, (uint16_t)p, own);
    for (p = 0;; p++) { /* one that will never be the node's */
        size_t count = placement_wanted(placement, (uint16_t)p, homes);
        if (!placement_is_home(placement, (uint16_t)p) &&
            !preflist_contains(homes, count, MEMBER_SELF))
            break;
    }
    placement_homes(placement, (uint16_t)p, homes);
    home = rig_peer_of(&rig, homes[0]);
    rig_key_in(&rig, (uint16_t)p, foreign);
    rig_put_object(&rig, own, VALUE);
    rig_put_object(&rig, foreign, VALUE);
    rig_count_leaves(&rig, &leaves);
    rig_drop_frames(&rig);
}

static void teardown(void) {
    rig_reset(&rig);
}

static void play(uint64_t ms) {
    for (uint64_t passed = 0; passed < ms; passed += 500) {
        rig_play(&rig, 500);
        for (unsigned peer = 1; peer <= PEERS; peer++)
            if (peer != silent)
                rig_echo_layout(&rig, peer);
        rig_drop_frames(&rig);
    }
}

START_TEST(they_go_when_nothing_has_moved_for_a_while) {
    play(QUIET_MS - 2000);
    ck_assert_ptr_nonnull(rig_row(&rig, 0, foreign));
    play(4000);
    ck_assert_ptr_null(rig_row(&rig, 0, foreign));
    ck_assert_ptr_nonnull(rig_row(&rig, 0, own));
}
END_TEST

/* It may have been away while the node became a home itself. */
START_TEST(they_stay_while_a_home_is_away) {
    rig_cut(&rig, home);
    play(2 * QUIET_MS);
    ck_assert_ptr_nonnull(rig_row(&rig, 0, foreign));
    rig_link(&rig, home, true);
    play(QUIET_MS - 2000);
    ck_assert_ptr_nonnull(rig_row(&rig, 0, foreign));
    play(4000);
    ck_assert_ptr_null(rig_row(&rig, 0, foreign));
}
END_TEST

START_TEST(they_stay_until_each_home_has_confirmed_the_layout) {
    silent = home;
    play(3 * QUIET_MS);
    ck_assert_ptr_nonnull(rig_row(&rig, 0, foreign));
    silent = 0;
    play(3000);
    ck_assert_ptr_null(rig_row(&rig, 0, foreign));
}
END_TEST

/* Nothing shows that such a frame is not from before the home gave its place to the node. */
START_TEST(a_confirmation_counts_only_behind_the_answer_to_a_probe) {
    play(QUIET_MS - 1000);
    for (unsigned i = 0; i < 50; i++) {
        rig_elapse_probed(&rig, 50, home);
        for (unsigned peer = 1; peer <= PEERS; peer++)
            rig_echo_layout(&rig, peer);
        while (rig.scan_count > 0)
            rig_scanned(&rig, RD_OK);
        rig_settle(&rig);
        rig_drop_frames(&rig);
    }
    ck_assert_ptr_nonnull(rig_row(&rig, 0, foreign));
    play(3000);
    ck_assert_ptr_null(rig_row(&rig, 0, foreign));
}
END_TEST

/* What is forgotten here others may know: dots of the old names must not come again. */
START_TEST(the_node_gives_its_writes_new_names_afterwards) {
    uint64_t before = rig_stats(&rig).fresh_incarnations;
    play(QUIET_MS + 2000);
    ck_assert_ptr_null(rig_row(&rig, 0, foreign));
    rig_count_leaves(&rig, &leaves);
    play(1000);
    ck_assert_uint_eq(rig_stats(&rig).fresh_incarnations, before + 1);
    play(2000);
    ck_assert_uint_eq(rig_stats(&rig).fresh_incarnations, before + 1);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("leftovers");
    TCase *tcase = tcase_create("leftovers");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, they_go_when_nothing_has_moved_for_a_while);
    tcase_add_test(tcase, they_stay_while_a_home_is_away);
    tcase_add_test(tcase, they_stay_until_each_home_has_confirmed_the_layout);
    tcase_add_test(tcase, a_confirmation_counts_only_behind_the_answer_to_a_probe);
    tcase_add_test(tcase, the_node_gives_its_writes_new_names_afterwards);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
