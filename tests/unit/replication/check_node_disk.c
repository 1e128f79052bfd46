/* replication/node: a disk that takes no writes. */
#include "replication/node/node_testing.h"

#include <stdio.h>
#include <string.h>

#include "tests/lib/node_rig_words.h"
#include "tests/lib/run.h"

static struct rig rig;

static void setup(void) {
    const struct node_conf conf = rig_conf();
    rig_reset(&rig);
    rig_start_born(&rig, &conf, 2, true);
}

static void teardown(void) {
    rig_finish(&rig);
}

/* A write that the disk does not take. */
static void refuse(const char *key, enum rd_err err) {
    uint64_t tag = rig_set(&rig, key, "v");
    rig_load_all(&rig);
    rig_commit(&rig, err);
    rig_expect(&rig, tag, err);
    rig_load_all(&rig);
}

START_TEST(a_full_disk_coordinates_nothing) {
    struct wire_msg msg;
    refuse("k", RD_EFULL);
    rig_drop_frames(&rig);
    for (int i = 0; i < 5; i++) { /* each would leave an actor in the vectors of the peers */
        uint64_t tag = rig_set(&rig, "k", "v");
        ck_assert_uint_eq(rig.get_count, 0);
        unsigned peer = rig_waiting(&rig, 1, WIRE_FORWARD) > 0 ? 1 : 2;
        msg = rig_take(&rig, peer, WIRE_FORWARD); /* another home can take it */
        ck_assert_uint_eq(rig.frame_count, 0);
        struct wire_msg answer = {.kind = WIRE_FORWARD_ANSWER};
        answer.forward_answer.id = msg.forward.id;
        answer.forward_answer.handled = 1;
        rig_say(&rig, peer, &answer);
        rig_expect(&rig, tag, RD_OK);
    }
    msg = (struct wire_msg){.kind = WIRE_FORWARD};
    msg.forward.id = 9;
    msg.forward.key = rig_slice("k");
    rig_say(&rig, 1, &msg);
    msg = rig_take(&rig, 1, WIRE_FORWARD_ANSWER);
    ck_assert_uint_eq(msg.forward_answer.err, RD_EFULL);
    ck_assert_uint_eq(msg.forward_answer.handled, 0);
    rig_cut(&rig, 1);
    rig_cut(&rig, 2);
    uint64_t tag = rig_set(&rig, "k", "v");
    rig_check_error(&rig, tag, RD_EFULL,
                    "the disk rejects writes (no space left); nothing was written");
    tag = rig_get(&rig, "k", 1); /* reads go on */
    rig_load_all(&rig);
    rig_expect_object(&rig, tag, "|");
    ck_assert(rig_logged(&rig, "Local storage rejects writes (no space left)"));
}
END_TEST

/* It takes one write, and the next one not, again and again: the log hears of it once, and not that all is well. */
START_TEST(a_fickle_disk_fills_no_log) {
    unsigned lines = 0;
    for (int i = 0; i < 30; i++) {
        char key[16];
        snprintf(key, sizeof(key), "k%d", i);
        refuse(key, RD_EIO);
        rig_turn_end(&rig);
        rig_committed(&rig, RD_OK); /* it has looked again */
        rig_elapse(&rig, 100);
        rig_drop_frames(&rig);
    }
    for (const char *at = (const char *)buf_data(&rig.log); at != NULL; lines++)
        at = strstr(at + (lines > 0), "Local storage rejects writes");
    ck_assert_uint_eq(lines, 2); /* the last look found none */
    ck_assert(!rig_logged(&rig, "Local storage accepts writes again"));
    rig_elapse(&rig, 10000);
    ck_assert(rig_logged(&rig, "Local storage accepts writes again"));
}
END_TEST

START_TEST(a_disk_that_is_full_again_is_believed_later) {
    for (int i = 0; i < 2; i++) {
        refuse(i == 0 ? "k" : "l", RD_EFULL);
        rig_turn_end(&rig);
        rig_committed(&rig, RD_OK); /* an empty commit has fitted */
        ck_assert_int_eq(rig.node->core.store_err, i == 0 ? RD_OK : RD_EFULL);
        rig_drop_frames(&rig);
    }
    rig_elapse(&rig, 3000);
    rig_settle(&rig);
    ck_assert_int_eq(rig.node->core.store_err, RD_OK);
}
END_TEST

START_TEST(a_disk_that_takes_writes_again_is_noticed) {
    refuse("k", RD_EFULL);
    rig_drop_frames(&rig);
    rig_turn_end(&rig);
    ck_assert_uint_eq(rig.commit_count, 1); /* an empty one, to see */
    ck_assert_uint_eq(rig.put_count, 0);
    rig_turn_end(&rig);
    ck_assert_uint_eq(rig.commit_count, 1);
    rig_committed(&rig, RD_EFULL);
    rig_turn_end(&rig);
    ck_assert_uint_eq(rig.commit_count, 0); /* not all the time */
    rig_elapse(&rig, 1000);
    rig_turn_end(&rig);
    ck_assert_uint_eq(rig.commit_count, 1);
    rig_committed(&rig, RD_OK);
    uint64_t tag = rig_set(&rig, "k", "w");
    rig_load_all(&rig);
    struct wire_msg one = rig_take(&rig, 1, WIRE_WRITE);
    rig_ack(&rig, 1, &one);
    rig_settle(&rig);
    rig_expect(&rig, tag, RD_OK);
    ck_assert_uint_eq(rig.commit_count, 0);
}
END_TEST

/* It says so to its clients, and tries once per second, not in each turn. */
START_TEST(a_node_that_starts_on_a_full_disk_waits_for_room) {
    const struct node_conf conf = rig_conf();
    unsigned tries = 0;
    rig_stop(&rig);
    rig_start(&rig, &conf);
    for (int i = 0; i < 1000; i++) {
        rig_turn_end(&rig);
        for (; rig.commit_count > 0; tries++)
            rig_committed(&rig, RD_EFULL);
        rig_elapse(&rig, 10);
    }
    ck_assert_uint_ge(tries, 10);
    ck_assert_uint_le(tries, 12);
    rig_expect(&rig, rig_set(&rig, "k", "v"), RD_ECLUSTERDOWN);
    rig_turn_end(&rig);
    ck_assert(!node_has_dirty_rows(rig.node));
    rig_elapse(&rig, 1000);
    rig_settle(&rig);
    ck_assert(rig.node->identity.durable);
}
END_TEST

/* Neither is what it learns about the others, such as a new address, tried in each turn. */
START_TEST(news_of_members_wait_for_room) {
    unsigned tries = 0;
    refuse("k", RD_EFULL);
    birth_members_changed(&rig.node->birth);
    for (int i = 0; i < 1000; i++) {
        rig_turn_end(&rig);
        for (; rig.commit_count > 0; tries++)
            rig_committed(&rig, RD_EFULL);
        rig_elapse(&rig, 1);
        rig_drop_frames(&rig);
    }
    ck_assert_uint_le(tries, 4);
    ck_assert(birth_dirty(&rig.node->birth));
    rig_elapse(&rig, 1000);
    rig_settle(&rig);
    ck_assert(!birth_dirty(&rig.node->birth));
}
END_TEST

START_TEST(what_peers_send_is_tried_on_a_full_disk) {
    refuse("k", RD_EIO);
    struct wire_msg write = rig_take(&rig, 1, WIRE_WRITE);
    rig_drop_frames(&rig);
    rig_say(&rig, 2, &write);
    rig_load_all(&rig);
    rig_commit(&rig, RD_OK);
    ck_assert_uint_eq(rig_take(&rig, 2, WIRE_WRITE_ANSWER).write_answer.err, RD_OK);
    ck_assert_int_eq(rig.node->core.store_err, RD_OK);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("node_disk");
    TCase *tcase = tcase_create("node_disk");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, a_full_disk_coordinates_nothing);
    tcase_add_test(tcase, a_fickle_disk_fills_no_log);
    tcase_add_test(tcase, a_disk_that_is_full_again_is_believed_later);
    tcase_add_test(tcase, a_disk_that_takes_writes_again_is_noticed);
    tcase_add_test(tcase, a_node_that_starts_on_a_full_disk_waits_for_room);
    tcase_add_test(tcase, news_of_members_wait_for_room);
    tcase_add_test(tcase, what_peers_send_is_tried_on_a_full_disk);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
