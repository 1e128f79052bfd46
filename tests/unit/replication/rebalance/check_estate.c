/* replication/estate: what a removed member leaves, and when its heir may give it away. */
#include "replication/rebalance/estate.h"

#include "replication/node/node_private.h"
#include "tests/lib/node_rig_leaves.h"
#include "tests/lib/node_rig_places.h"
#include "tests/lib/run.h"

#define PEER 1

static struct rig rig;
static struct rig_leaves leaves; /* all trees are empty, and so equal */

START_TEST(an_estate_is_known_by_its_id) {
    struct members members = {0};
    struct node_id ids[3] = {rig_id(1), rig_id(2)};
    uint16_t index;
    ids[2] = estate_of(&ids[1]);
    for (uint16_t i = 0; i < 3; i++) {
        ck_assert_int_eq(members_add(&members, &ids[i], &index), RD_OK);
        ck_assert_uint_eq(index, i);
        ck_assert_int_eq(estate_is(&members, i), i == 2);
        ck_assert_uint_eq(estate_left_by(&members, i), i == 2 ? 1 : MEMBER_NONE);
    }
    ck_assert_uint_eq(estate_heir(&members, (const uint16_t[]){2, 1, 0}, 3), 1);
    ck_assert_uint_eq(estate_heir(&members, (const uint16_t[]){2}, 1), MEMBER_NONE);
    members_free(&members);
}
END_TEST

static bool is_covered(void) {
    bool covered;
    rig.node->core.effects = &rig.effects;
    covered = estates_covered(&rig.node->transfer.estates, 0);
    rig.node->core.effects = NULL;
    return covered;
}

/* The peer knows who is gone, or does not yet. */
static void is_aware(unsigned peer, bool aware) {
    rig.node->peers.peers[peer].incoming->aware = aware;
}

/* Lets the node compare with the peer to the end, if it wants to. */
/* The same when the peer has answered any question about its layout. */
static bool is_confirmed(void) {
    (void)is_covered();
    rig_play(&rig, 50);
    rig_echo_layout(&rig, PEER);
    return is_covered();
}

static void compare(void) {
    for (int i = 0; i < 30; i++) {
        rig_play(&rig, 100);
        rig_answer_same(&rig, PEER);
        rig_drop_frames(&rig);
    }
}

/* N=3, W=2: what the removed member acknowledged one of the two others has, or the heir. */
START_TEST(it_is_covered_by_an_exchange_that_began_later) {
    struct node_conf conf = rig_conf();
    rig_reset(&rig);
    rig_start_born(&rig, &conf, 2, true);
    rig_show_leaves(&rig, &leaves);
    is_aware(1, false);
    is_aware(2, false);
    node_repair(rig.node, UINT32_MAX);
    compare();
    ck_assert(!is_confirmed()); /* it did not know then */
    node_repair(rig.node, UINT32_MAX);
    for (int i = 0; i < 50 && !exchange_is_open(&rig.node->exchange, PEER); i++)
        rig_play(&rig, 100);
    ck_assert(exchange_is_open(&rig.node->exchange, PEER));
    is_aware(PEER, true);
    ck_assert(!is_covered());
    uint64_t passes = exchange_passes(&rig.node->exchange, PEER);
    while (exchange_passes(&rig.node->exchange, PEER) == passes) {
        rig_answer_same(&rig, PEER);
        rig_play(&rig, 10);
    }
    ck_assert(!is_confirmed()); /* that one had begun before */
    compare();
    ck_assert(!is_covered()); /* it may have given places away meanwhile */
    ck_assert(is_confirmed());
    rig_reset(&rig);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("estate");
    TCase *tcase = tcase_create("estate");
    tcase_add_test(tcase, an_estate_is_known_by_its_id);
    tcase_add_test(tcase, it_is_covered_by_an_exchange_that_began_later);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
