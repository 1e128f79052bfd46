/* replication/cluster/broadcast/messages: who is told that this node listens, and who gets which
 * messages. */
#include "replication/cluster/broadcast/messages.h"

#include <string.h>

#include "tests/lib/node_rig.h"
#include "tests/lib/run.h"

static struct rig rig;

static void setup(void) {
    struct node_conf conf = rig_conf();
    rig_start_born(&rig, &conf, 2, true);
}

static void teardown(void) {
    rig_reset(&rig);
}

static void listen_to_all(bool listens) {
    const struct event event = {.kind = EV_LISTEN, .listens = listens};
    rig_step(&rig, &event);
}

static void publish(const char *channel, const char *text, bool sharded) {
    const struct message message = {
        .sharded = sharded, .channel = rig_slice(channel), .text = rig_slice(text)};
    const struct event event = {.kind = EV_PUBLISH, .message = &message};
    rig_step(&rig, &event);
}

static void say_listen(unsigned peer, uint64_t number, uint64_t listens) {
    struct wire_msg msg = {.kind = WIRE_LISTEN};
    msg.listen.number = number;
    msg.listen.listens = listens;
    rig_say(&rig, peer, &msg);
}

static void say_heard(unsigned peer, uint64_t number) {
    struct wire_msg msg = {.kind = WIRE_HEARD};
    msg.heard.number = number;
    rig_say(&rig, peer, &msg);
}

static void say_message(unsigned peer, uint64_t number, const char *text) {
    struct wire_msg msg = {.kind = WIRE_MESSAGE};
    msg.message.number = number;
    msg.message.channel = rig_slice("c");
    msg.message.text = rig_slice(text);
    rig_say(&rig, peer, &msg);
}

/* All that clients were given so far. */
static void expect_messages(const char *text) {
    size_t len = buf_len(&rig.messages);
    const char *all = len == 0 ? "" : (const char *)buf_data(&rig.messages);
    ck_assert_msg(len == strlen(text) && memcmp(all, text, len) == 0, "%.*s instead of %s",
                  (int)len, all, text);
}

START_TEST(clients_wait_until_all_know) {
    listen_to_all(true);
    struct wire_msg first = rig_take(&rig, 1, WIRE_LISTEN);
    ck_assert_uint_eq(first.listen.listens, 1);
    ck_assert_uint_eq(rig_take(&rig, 2, WIRE_LISTEN).listen.number, first.listen.number);
    say_heard(1, first.listen.number);
    say_heard(2, first.listen.number + 1); /* of no such question */
    ck_assert_uint_eq(rig.heard, 0);
    say_heard(2, first.listen.number);
    ck_assert_uint_eq(rig.heard, 1);
}
END_TEST

START_TEST(nobody_waits_for_the_dead_or_for_ever) {
    listen_to_all(true);
    say_heard(1, rig_take(&rig, 1, WIRE_LISTEN).listen.number);
    if (_i == 0)
        rig_cut(&rig, 2);
    else
        rig_elapse(&rig, MESSAGES_PATIENCE_US / 1000 + 100);
    ck_assert_uint_eq(rig.heard, 1);
}
END_TEST

START_TEST(others_hear_later_that_nobody_listens) {
    listen_to_all(true);
    say_heard(1, rig_take(&rig, 1, WIRE_LISTEN).listen.number);
    say_heard(2, rig_take(&rig, 2, WIRE_LISTEN).listen.number);
    listen_to_all(false);
    listen_to_all(true); /* at once */
    ck_assert_uint_eq(rig.heard, 2);
    ck_assert_uint_eq(rig_waiting(&rig, 1, WIRE_LISTEN), 0);
    listen_to_all(false);
    say_message(1, 1, "unheard");
    expect_messages("");
    node_check(rig.node);
    rig.now.mono_us += MESSAGES_LINGER_US; /* the links stand, as after a pause */
    const struct event event = {.kind = EV_TIMER};
    rig_step(&rig, &event);
    while (rig_waiting(&rig, 1, WIRE_KINDS) > 0 && rig_waiting(&rig, 1, WIRE_LISTEN) == 0)
        rig_drop_frames(&rig);
    ck_assert_uint_eq(rig_waiting(&rig, 1, WIRE_LISTEN), 1);
}
END_TEST

START_TEST(only_who_listens_gets_messages) {
    publish("c", "lost", false);
    ck_assert_uint_eq(rig_waiting(&rig, 1, WIRE_MESSAGE), 0);
    expect_messages("");
    say_listen(1, 7, 1);
    ck_assert_uint_eq(rig_take(&rig, 1, WIRE_HEARD).heard.number, 7);
    publish("c", "hello", false);
    publish("", "", true);
    struct wire_msg msg = rig_take(&rig, 1, WIRE_MESSAGE);
    ck_assert_int_eq(resp_slice_compare(msg.message.channel, rig_slice("c")), 0);
    ck_assert_int_eq(resp_slice_compare(msg.message.text, rig_slice("hello")), 0);
    ck_assert_uint_eq(msg.message.sharded, 0);
    uint64_t number = msg.message.number;
    msg = rig_take(&rig, 1, WIRE_MESSAGE);
    ck_assert_uint_eq(msg.message.sharded, 1);
    ck_assert_uint_gt(msg.message.number, number);
    ck_assert_uint_eq(rig_waiting(&rig, 2, WIRE_MESSAGE), 0);
    say_listen(1, 8, 0);
    publish("c", "late", false);
    ck_assert_uint_eq(rig_waiting(&rig, 1, WIRE_MESSAGE), 0);
}
END_TEST

START_TEST(own_clients_get_messages) {
    listen_to_all(true);
    publish("c", "1", false);
    publish("c", "2", true);
    expect_messages("c=1 shard c=2 ");
}
END_TEST

/* Two links may bring them in another order. */
START_TEST(what_comes_late_is_dropped) {
    listen_to_all(true);
    say_message(1, 1, "a");
    say_message(1, 3, "c");
    say_message(1, 2, "b");
    say_message(1, 3, "c");
    say_message(2, 1, "x");
    say_message(1, 4, "d");
    expect_messages("c=a c=c c=x c=d ");
}
END_TEST

START_TEST(who_comes_back_is_told) {
    listen_to_all(true);
    rig_drop_frames(&rig);
    rig_cut(&rig, 1);
    say_listen(2, 1, 1);
    rig_link(&rig, 1, true);
    size_t told = 0;
    for (size_t i = 0; i < rig.frame_count; i++)
        told += rig.frames[i].link == rig.peers[1] && rig.frames[i].msg.kind == WIRE_LISTEN;
    ck_assert_uint_eq(told, 1);
}
END_TEST

START_TEST(nonsense_ends_the_link) {
    uint64_t link = rig.peers[1];
    struct wire_msg msg = {.kind = _i == 0 ? WIRE_LISTEN : WIRE_MESSAGE};
    if (_i == 0)
        msg.listen.listens = 2;
    else if (_i == 1)
        msg.message.sharded = msg.message.number = 2;
    rig_say(&rig, 1, &msg);
    ck_assert(rig_closed(&rig, link));
}
END_TEST

int main(void) {
    Suite *suite = suite_create("messages");
    TCase *tcase = tcase_create("messages");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, clients_wait_until_all_know);
    tcase_add_loop_test(tcase, nobody_waits_for_the_dead_or_for_ever, 0, 2);
    tcase_add_test(tcase, others_hear_later_that_nobody_listens);
    tcase_add_test(tcase, only_who_listens_gets_messages);
    tcase_add_test(tcase, own_clients_get_messages);
    tcase_add_test(tcase, what_comes_late_is_dropped);
    tcase_add_test(tcase, who_comes_back_is_told);
    tcase_add_loop_test(tcase, nonsense_ends_the_link, 0, 3);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
