/* replication/mirror: what follows a place to who is to get it. */
#include "replication/replica/mirror.h"

#include "replication/node/node_private.h"
#include "tests/lib/node_rig_places.h"
#include "tests/lib/run.h"

#define PARTITION 5
#define TAKER 1 /* both as peer and as member */
#define PATIENCE_US 500000

static struct rig rig;
static struct mirror mirror;
static struct blob *key, *row;

static void setup(void) {
    struct node_conf conf = rig_conf();
    rig_reset(&rig);
    rig_start_born(&rig, &conf, 2, true);
    ck_assert_uint_eq(rig_peer_of(&rig, TAKER), TAKER);
    mirror_init(&mirror, &rig.node->core, &rig.node->peers);
    ck_assert_int_eq(blob_new("key", 3, &key), RD_OK);
    ck_assert_int_eq(blob_new("row", 3, &row), RD_OK);
    ck_assert_int_eq(mirror_give(&mirror, PARTITION, TAKER), RD_OK);
}

static void teardown(void) {
    mirror_check(&mirror);
    mirror_free(&mirror);
    blob_unref(key);
    blob_unref(row);
    rig_reset(&rig);
}

/* Sends a row as a step of the node would. Returns the id of the frame; 0: none was sent. */
static uint64_t send(uint64_t batch) {
    struct wire_msg msg;
    rig.node->core.effects = &rig.effects;
    ck_assert(mirror_send(&mirror, PARTITION, key, row, batch));
    rig.node->core.effects = NULL;
    mirror_check(&mirror);
    rig_step(&rig, &(struct event){.kind = EV_TURN_END});
    return rig_find(&rig, TAKER, WIRE_WRITE, &msg) ? msg.write.id : 0;
}

START_TEST(an_answer_counts_once_and_from_the_taker_only) {
    struct mirrored out;
    uint64_t first = send(10), second = send(11);
    ck_assert_uint_ne(first, second);
    ck_assert(!mirror_answered(&mirror, second, TAKER + 1, RD_OK, &out));
    ck_assert(mirror_answered(&mirror, second, TAKER, RD_OK, &out));
    ck_assert(out.batch == 11 && out.partition == PARTITION && out.key == key);
    blob_unref(out.key);
    ck_assert(!mirror_answered(&mirror, second, TAKER, RD_OK, &out));
    ck_assert(mirror_answered(&mirror, first, TAKER, RD_OK, &out));
    blob_unref(out.key);
}
END_TEST

/* The answer to a frame that was forgotten says nothing about the one that has its place. */
START_TEST(a_late_answer_is_nobody_elses) {
    struct mirrored out;
    uint64_t old = send(10);
    mirror_forget(&mirror, PARTITION);
    uint64_t new = send(11);
    ck_assert(!mirror_answered(&mirror, old, TAKER, RD_OK, &out));
    ck_assert(mirror_answered(&mirror, new, TAKER, RD_OK, &out));
    blob_unref(out.key);
}
END_TEST

START_TEST(what_cannot_be_sent_is_lost) {
    rig_cut(&rig, TAKER);
    ck_assert_uint_eq(send(10), 0);
    ck_assert(mirror.any_lost);
    ck_assert_uint_eq(mirror.flags[PARTITION], MIRROR_LOST);
}
END_TEST

START_TEST(what_has_no_answer_in_time_is_lost) {
    ck_assert_uint_ne(send(10), 0);
    rig_elapse(&rig, PATIENCE_US / 1000 - 100);
    mirror_give_up(&mirror, PATIENCE_US);
    ck_assert(!mirror.any_lost);
    rig_elapse(&rig, 200);
    mirror_give_up(&mirror, PATIENCE_US);
    ck_assert_uint_eq(mirror.flags[PARTITION], MIRROR_LOST);
}
END_TEST

START_TEST(nothing_follows_a_place_that_stays) {
    ck_assert(!mirror_send(&mirror, PARTITION + 1, key, row, 1));
    ck_assert_int_eq(mirror_take(&mirror, PARTITION + 1, TAKER), RD_OK);
    ck_assert(!mirror_send(&mirror, PARTITION + 1, key, row, 1)); /* it comes */
    ck_assert(mirror_is_between(&mirror, PARTITION + 1, TAKER));
    ck_assert_int_eq(mirror_take(&mirror, PARTITION + 1, MEMBER_NONE), RD_OK);
    ck_assert_int_eq(mirror_give(&mirror, PARTITION, MEMBER_NONE), RD_OK);
    ck_assert(!mirror_send(&mirror, PARTITION, key, row, 1));
    ck_assert_uint_eq(mirror.giving + mirror.taking, 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("mirror");
    TCase *tcase = tcase_create("mirror");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, an_answer_counts_once_and_from_the_taker_only);
    tcase_add_test(tcase, a_late_answer_is_nobody_elses);
    tcase_add_test(tcase, what_cannot_be_sent_is_lost);
    tcase_add_test(tcase, what_has_no_answer_in_time_is_lost);
    tcase_add_test(tcase, nothing_follows_a_place_that_stays);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
