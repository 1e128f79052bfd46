/* replication/transfer: a place leaves the node on the bench, or comes to it; the test plays those
 * who have the other part in it. What happens between whole nodes:
 * sim/scenarios/membership/scenario_moving.c. */
#include "replication/rebalance/transfer.h"

#include <stdio.h>

#include "replication/core/question.h"
#include "replication/node/node_private.h"
#include "tests/lib/node_rig_leaves.h"
#include "tests/lib/node_rig_places.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/run.h"

#define PEERS 3

static struct rig rig;
static struct rig_leaves leaves; /* all trees are empty, and so equal */

/* A place of the node that `taker` is to have, and the other home of the partition. */
static uint16_t partition;
static unsigned taker, other;

static void setup(void) {
    struct node_conf conf = rig_conf();
    conf.n = conf.r = conf.w = 2;
    rig_reset(&rig);
    rig_start_born(&rig, &conf, PEERS, true);
    rig_show_leaves(&rig, &leaves);
}

static void teardown(void) {
    ck_assert_uint_eq(rig.unanswered, 0);
    rig_reset(&rig);
}

static bool is_home(void) {
    return placement_is_home(&rig.node->placement, partition);
}

static void say(unsigned peer, enum transfer_step step, uint64_t number) {
    const uint8_t bytes[2] = {(uint8_t)(partition >> 8), (uint8_t)partition};
    struct wire_msg msg = {.kind = WIRE_TRANSFER};
    msg.transfer.step = step;
    msg.transfer.number = number;
    msg.transfer.partitions = (struct resp_slice){bytes, sizeof(bytes)};
    rig_say(&rig, peer, &msg);
}

/* What the peer was told of places last; false: nothing. */
static bool was_told(unsigned peer, struct wire_msg *out) {
    bool found = false;
    while (rig_find(&rig, peer, WIRE_TRANSFER, out))
        found = true;
    return found;
}

/* ---- giving ---------------------------------------------------------------------------------- */

/* Finds a partition that the node shares with one home that stays. */
static void find_place(void) {
    const struct placement *placement = &rig.node->placement;
    for (uint32_t p = 0; p < rig.conf.partitions; p++) {
        uint16_t homes[PREFLIST_MAX_N], wanted[PREFLIST_MAX_N];
        size_t count = placement_homes(placement, (uint16_t)p, homes);
        ck_assert_uint_eq(placement_wanted(placement, (uint16_t)p, wanted), count);
        uint16_t stays = homes[homes[0] == MEMBER_SELF];
        if (!preflist_contains(homes, count, MEMBER_SELF) ||
            !preflist_contains(wanted, count, stays))
            continue;
        partition = (uint16_t)p;
        other = rig_peer_of(&rig, stays);
        taker = rig_peer_of(&rig, wanted[wanted[0] == stays]);
        return;
    }
    ck_abort_msg("it has no such place");
}

/* The other home has stored that this node leaves. */
static void confirm_members(void) {
    struct wire_msg msg = {.kind = WIRE_TRANSFER};
    msg.transfer.step = TRANSFER_MEMBERS_STORED;
    msg.transfer.number = rig.node->transfer.birth->certificate.layout.member_hash;
    rig_say(&rig, other, &msg);
}

/* The node leaves, and the taker has asked for a place. Returns the number of the beginning. */
static uint64_t begin_giving(void) {
    struct wire_msg told;
    ck_assert_int_eq(transfer_leave(&rig.node->transfer), RD_OK);
    rig_play(&rig, 200);
    find_place();
    confirm_members();
    rig_drop_frames(&rig);
    say(taker, TRANSFER_TAKE, 0);
    rig_play(&rig, 200);
    ck_assert(was_told(taker, &told));
    ck_assert_uint_eq(told.transfer.step, TRANSFER_OPEN);
    rig_drop_frames(&rig);
    return told.transfer.number;
}

/* Writes a key of the partition; the other home acknowledges it. Returns the tag. */
static uint64_t write_there(struct wire_msg *followed) {
    char key[16];
    struct wire_msg write;
    rig_key_in(&rig, partition, key);
    uint64_t tag = rig_set(&rig, key, "v");
    rig_settle(&rig);
    ck_assert(rig_find(&rig, other, WIRE_WRITE, &write));
    rig_ack(&rig, other, &write);
    ck_assert(rig_find(&rig, taker, WIRE_WRITE, followed));
    ck_assert_int_eq(question_origin(followed->write.id), QUESTION_MIRROR);
    return tag;
}

START_TEST(what_is_stored_meanwhile_counts_when_the_taker_has_it) {
    struct wire_msg followed;
    begin_giving();
    uint64_t tag = write_there(&followed);
    ck_assert(!rig_replied(&rig, tag));
    rig_ack(&rig, taker, &followed);
    rig_expect(&rig, tag, RD_OK);
}
END_TEST

/* The taker finds by an exchange what was stored before, and that shows what is on disk. */
START_TEST(it_opens_when_what_came_before_is_on_disk) {
    char key[16];
    struct wire_msg write, told;
    ck_assert_int_eq(transfer_leave(&rig.node->transfer), RD_OK);
    rig_play(&rig, 200);
    find_place();
    rig_drop_frames(&rig);
    rig_key_in(&rig, partition, key);
    uint64_t tag = rig_set(&rig, key, "v");
    rig_load_all(&rig);
    ck_assert_uint_eq(rig_turn_end(&rig), 1);
    ck_assert(rig_find(&rig, other, WIRE_WRITE, &write));
    rig_ack(&rig, other, &write);
    say(taker, TRANSFER_TAKE, 0);
    rig_elapse_probed(&rig, 200, 0);
    ck_assert(!was_told(taker, &told));
    rig_play(&rig, 200);
    ck_assert(was_told(taker, &told));
    ck_assert_uint_eq(told.transfer.step, TRANSFER_OPEN);
    rig_expect(&rig, tag, RD_OK);
}
END_TEST

START_TEST(the_place_is_the_takers_when_that_is_on_disk) {
    uint64_t number = begin_giving();
    say(taker, TRANSFER_FILLED, number);
    rig_elapse_probed(&rig, 200, 0);
    rig_turn_end(&rig);
    rig_elapse_probed(&rig, 200, 0);
    ck_assert(is_home()); /* the disk has not said yet that it knows */
    rig_play(&rig, 200);
    ck_assert(!is_home());
    uint16_t homes[PREFLIST_MAX_N];
    size_t count = placement_homes(&rig.node->placement, partition, homes);
    ck_assert_uint_eq(count, 2);
    ck_assert(rig_peer_of(&rig, homes[0]) == taker || rig_peer_of(&rig, homes[1]) == taker);
}
END_TEST

/* What it says belongs to an earlier beginning, since which something may have passed it by. */
START_TEST(who_was_filled_from_another_beginning_gets_nothing) {
    struct wire_msg told;
    uint64_t number = begin_giving();
    say(taker, TRANSFER_FILLED, number + 1);
    ck_assert(was_told(taker, &told));
    ck_assert_uint_eq(told.transfer.step, TRANSFER_NO);
    rig_play(&rig, 500);
    ck_assert(is_home());
}
END_TEST

START_TEST(without_the_taker_all_is_as_before) {
    struct wire_msg followed;
    begin_giving();
    uint64_t tag = write_there(&followed);
    rig_cut(&rig, taker);
    rig_play(&rig, 200);
    rig_expect(&rig, tag, RD_OK);
    ck_assert(is_home());
    ck_assert_uint_eq(mirror_to(&rig.node->transfer.mirror, partition), MEMBER_NONE);
}
END_TEST

/* Only who is to have it gets a place. */
START_TEST(others_get_nothing) {
    struct wire_msg told;
    ck_assert_int_eq(transfer_leave(&rig.node->transfer), RD_OK);
    rig_play(&rig, 200);
    find_place();
    rig_drop_frames(&rig);
    say(other, TRANSFER_TAKE, 0);
    ck_assert(was_told(other, &told));
    ck_assert_uint_eq(told.transfer.step, TRANSFER_NO);
    ck_assert_uint_eq(rig.node->transfer.mirror.giving, 0);
}
END_TEST

/* ---- taking ---------------------------------------------------------------------------------- */

START_TEST(a_place_is_taken_when_it_is_filled) {
    struct wire_msg told;
    rig_say_status(&rig, 1, PEERS, LAYOUT_LEAVING);
    rig_play(&rig, 200);
    ck_assert(was_told(PEERS, &told));
    ck_assert_uint_eq(told.transfer.step, TRANSFER_TAKE);
    ck_assert_uint_ge(told.transfer.partitions.len, 2);
    partition =
        (uint16_t)(told.transfer.partitions.data[0] << 8 | told.transfer.partitions.data[1]);
    ck_assert(!is_home());
    rig_drop_frames(&rig);
    say(PEERS, TRANSFER_OPEN, 7);
    rig_play(&rig, 500);
    while (rig_find(&rig, PEERS, WIRE_TRANSFER, &told))
        ck_assert_uint_ne(told.transfer.step, TRANSFER_FILLED); /* nothing was compared yet */
    ck_assert(!transfer_is_ready(&rig.node->transfer, partition));
    for (int i = 0; i < 100 && !transfer_is_ready(&rig.node->transfer, partition); i++) {
        rig_answer_same(&rig, PEERS);
        rig_play(&rig, 100);
    }
    bool filled = false;
    while (rig_find(&rig, PEERS, WIRE_TRANSFER, &told))
        filled = filled || (told.transfer.step == TRANSFER_FILLED && told.transfer.number == 7);
    ck_assert(filled);
    ck_assert(!is_home()); /* that is for the giver to say */
}
END_TEST

/* ---- messages -------------------------------------------------------------------------------- */

START_TEST(malformed_ones_are_refused) {
    static const uint8_t bytes[16] = {0, 1, 0xff, 0xff};
    static const struct {
        uint64_t step;
        size_t from, len, keys;
    } cases[] = {{TRANSFER_MEMBERS_STORED + 1, 0, 2, 0},
                 {TRANSFER_TAKE, 0, 3, 0},
                 {TRANSFER_TAKE, 2, 2, 0},
                 {TRANSFER_OPEN, 0, 2, 7}};
    struct wire_msg msg = {.kind = WIRE_TRANSFER};
    uint64_t link = rig.peers[1];
    msg.transfer.step = cases[_i].step;
    msg.transfer.partitions = (struct resp_slice){bytes + cases[_i].from, cases[_i].len};
    msg.transfer.keys = (struct resp_slice){bytes, cases[_i].keys};
    rig_say(&rig, 1, &msg);
    ck_assert(rig_closed(&rig, link));
}
END_TEST

int main(void) {
    Suite *suite = suite_create("transfer");
    TCase *tcase = tcase_create("transfer");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, what_is_stored_meanwhile_counts_when_the_taker_has_it);
    tcase_add_test(tcase, it_opens_when_what_came_before_is_on_disk);
    tcase_add_test(tcase, the_place_is_the_takers_when_that_is_on_disk);
    tcase_add_test(tcase, who_was_filled_from_another_beginning_gets_nothing);
    tcase_add_test(tcase, without_the_taker_all_is_as_before);
    tcase_add_test(tcase, others_get_nothing);
    tcase_add_test(tcase, a_place_is_taken_when_it_is_filled);
    tcase_add_loop_test(tcase, malformed_ones_are_refused, 0, 4);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
