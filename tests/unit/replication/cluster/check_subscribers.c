/* replication/cluster/broadcast/subscribers: one node of three, whose peers are played. */
#include "replication/cluster/broadcast/subscribers.h"

#include <string.h>

#include "tests/lib/node_rig_words.h"
#include "tests/lib/run.h"

static struct rig rig;

static void setup(void) {
    struct node_conf conf = rig_conf();
    rig_start_born(&rig, &conf, 2, true);
}

static void teardown(void) {
    rig_reset(&rig);
}

static void change(const char *name, uint64_t subscribers) {
    const struct subscriber_count count = {CHANNEL_PLAIN, rig_slice(name), subscribers};
    const struct notice notice = {
        .kind = NOTICE_SUBSCRIBERS, .count = &count, .change = rig.node->subscribers.change + 1};
    rig_step(&rig, &(struct event){.kind = EV_NOTICE, .notice = &notice});
    rig_turn_end(&rig);
}

static uint64_t known(void) {
    return rig.node->subscribers.known;
}

static uint64_t elsewhere(const char *name) {
    return subscriber_counts_get(node_live(rig.node)->subscribers, CHANNEL_PLAIN, rig_slice(name));
}

/* Gives the frame for `peer` back as that peer's own, and then the node's acknowledgement: so the
 * node counts `elsewhere` what the peer would. Returns the bytes of its counts. */
static size_t reflect(unsigned peer) {
    struct wire_msg msg = rig_take(&rig, peer, WIRE_SUBSCRIBERS);
    const size_t bytes = msg.subscribers.counts.len;
    rig_say(&rig, peer, &msg);
    msg = rig_take(&rig, peer, WIRE_SUBSCRIBERS_ACK);
    rig_say(&rig, peer, &msg);
    rig_turn_end(&rig);
    return bytes;
}

static void say_count(unsigned peer, uint64_t number, uint64_t follows, const char *name) {
    struct wire_msg msg = {.kind = WIRE_SUBSCRIBERS};
    struct buf packed = {0};
    const struct subscriber_count count = {CHANNEL_PLAIN, rig_slice(name), 1};
    ck_assert_int_eq(subscriber_count_pack(&count, &packed), RD_OK);
    msg.subscribers.number = number;
    msg.subscribers.follows = follows;
    msg.subscribers.counts = resp_slice_of(&packed);
    rig_say(&rig, peer, &msg);
    buf_free(&packed);
}

START_TEST(a_change_is_known_when_all_have_it) {
    change("a", 3);
    change("b", 1); /* waits for the first frame */
    ck_assert_uint_eq(rig_waiting(&rig, 1, WIRE_SUBSCRIBERS), 1);
    reflect(1);
    reflect(1);
    ck_assert_uint_eq(known(), 0);
    reflect(2);
    ck_assert_uint_eq(known(), 1);
    reflect(2);
    ck_assert_uint_eq(known(), 2);
    ck_assert(elsewhere("a") == 6 && elsewhere("b") == 2);
    change("a", 0);
    reflect(1);
    ck_assert_uint_eq(elsewhere("a"), 3);
}
END_TEST

START_TEST(a_silent_member_is_waited_for_once_and_then_gets_all_anew) {
    change("a", 1);
    reflect(1);
    rig_drop_frames(&rig);
    rig_elapse_probed(&rig, MESSAGES_PATIENCE_US / 1000 + 100, 0);
    ck_assert_uint_eq(known(), 1);
    change("b", 1);
    reflect(1);
    ck_assert_uint_eq(known(), 2);
    for (int i = 0; i < 300 && rig_waiting(&rig, 2, WIRE_SUBSCRIBERS) == 0; i++) {
        rig_drop_frames(&rig);
        rig_elapse_probed(&rig, 50, 0);
    }
    reflect(2);
    ck_assert(elsewhere("a") == 2 && elsewhere("b") == 2);
}
END_TEST

START_TEST(counts_go_with_the_links_and_come_back_in_frames) {
    static char name[SUBSCRIBERS_FRAME_BYTES / 2];
    rig_cut(&rig, 2);
    memset(name, 'x', sizeof name - 1);
    for (name[0] = 'a'; name[0] < 'f'; name[0]++) {
        change(name, 1);
        reflect(1);
    }
    ck_assert_uint_eq(known(), 5);
    name[0] = 'e';
    rig_cut(&rig, 1);
    ck_assert_uint_eq(elsewhere(name), 0);
    rig_link(&rig, 1, true);
    rig_drop_frames(&rig);
    rig_turn_end(&rig);
    for (int i = 0; i < 3; i++)
        ck_assert_uint_lt(reflect(1), SUBSCRIBERS_FRAME_BYTES + sizeof name);
    ck_assert_uint_eq(elsewhere(name), 1);
    ck_assert_uint_eq(rig_waiting(&rig, 1, WIRE_SUBSCRIBERS), 0);
}
END_TEST

START_TEST(frames_out_of_order_are_not_applied) {
    say_count(1, 5, 0, "a");
    say_count(1, 7, 6, "gap");
    say_count(1, 4, 0, "overtaken");
    ck_assert(elsewhere("a") == 1 && elsewhere("gap") == 0 && elsewhere("overtaken") == 0);
    ck_assert_uint_eq(rig_waiting(&rig, 1, WIRE_SUBSCRIBERS_ACK), 1);
    say_count(1, 8, 0, "anew");
    ck_assert(elsewhere("a") == 0 && elsewhere("anew") == 1);
}
END_TEST

/* A frame with the one channel `name`, which has SUBSCRIBERS_FRAME_BYTES, is full. */
static char *long_name(char first) {
    static char name[SUBSCRIBERS_FRAME_BYTES];
    memset(name, 'x', sizeof name - 1);
    name[0] = first;
    return name;
}

START_TEST(old_counts_hold_until_the_last_frame) {
    say_count(1, 1, 0, "stays");
    say_count(1, 2, 1, "goes");
    say_count(1, 3, 0, long_name('a'));
    say_count(1, 4, 0, long_name('b')); /* it begins again once more */
    ck_assert(elsewhere("stays") == 1 && elsewhere("goes") == 1);
    say_count(1, 5, 4, "stays");
    ck_assert(elsewhere("stays") == 1 && elsewhere("goes") == 0);
    ck_assert_uint_eq(elsewhere(long_name('a')), 0);
    ck_assert_uint_eq(elsewhere(long_name('b')), 1);
}
END_TEST

START_TEST(a_member_that_listens_is_awaited_until_its_last_frame) {
    struct wire_msg listen = {.kind = WIRE_LISTEN};
    listen.listen.number = listen.listen.listens = 1;
    ck_assert(!subscribers_are_awaited(&rig.node->subscribers));
    rig_say(&rig, 1, &listen);
    rig_drop_frames(&rig);
    ck_assert(subscribers_are_awaited(&rig.node->subscribers));
    change(long_name('a'), 1);
    ck_assert_uint_ge(reflect(1), SUBSCRIBERS_FRAME_BYTES);
    ck_assert(subscribers_are_awaited(&rig.node->subscribers));
    ck_assert_uint_eq(reflect(1), 0);
    ck_assert(!subscribers_are_awaited(&rig.node->subscribers));
}
END_TEST

START_TEST(malformed_counts_end_the_link) {
    struct wire_msg msg = {.kind = WIRE_SUBSCRIBERS};
    const uint64_t link = rig.peers[1];
    say_count(1, 1, 0, "a");
    msg.subscribers.number = 2;
    msg.subscribers.counts = rig_slice("no packed count");
    rig_say(&rig, 1, &msg);
    ck_assert(rig_closed(&rig, link));
    ck_assert_uint_eq(elsewhere("a"), 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("subscribers");
    TCase *tcase = tcase_create("subscribers");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, a_change_is_known_when_all_have_it);
    tcase_add_test(tcase, a_silent_member_is_waited_for_once_and_then_gets_all_anew);
    tcase_add_test(tcase, counts_go_with_the_links_and_come_back_in_frames);
    tcase_add_test(tcase, frames_out_of_order_are_not_applied);
    tcase_add_test(tcase, old_counts_hold_until_the_last_frame);
    tcase_add_test(tcase, a_member_that_listens_is_awaited_until_its_last_frame);
    tcase_add_test(tcase, malformed_counts_end_the_link);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
