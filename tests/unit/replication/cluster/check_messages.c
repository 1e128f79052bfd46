/* replication/cluster/broadcast/messages: who is told that this node listens, and who gets which
 * messages. */
#include "replication/cluster/broadcast/messages.h"

#include <string.h>

#include "base/prng.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/rig_cluster.h"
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
    ck_assert_uint_eq(rig_take(&rig, 1, WIRE_PUBLISHED).published.number, 1);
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

/* ---- missed messages ------------------------------------------------------------------------- */

/* How many such words `text` has; it is empty afterwards. */
static size_t take_count(struct buf *text, const char *word) {
    const size_t count = buf_len(text) / strlen(word);
    ck_assert(buf_len(text) == count * strlen(word) &&
              (count == 0 || memcmp(buf_data(text), word, strlen(word)) == 0));
    buf_reset(text, 0);
    return count;
}

static void say_published(unsigned peer, uint64_t number, uint64_t age_us) {
    const struct wire_msg msg = {.kind = WIRE_PUBLISHED, .published = {number, age_us}};
    rig_say(&rig, peer, &msg);
}

static size_t notices_within_ms(uint64_t ms) {
    rig_elapse(&rig, ms);
    return take_count(&rig.notices, "missed ");
}

/* That is all that a peer of protocol 19 lets on. */
START_TEST(a_number_that_is_left_out_is_reported) {
    listen_to_all(true);
    say_message(1, 5, "a");
    say_message(1, 6, "b");
    ck_assert_uint_eq(notices_within_ms(100), 0);
    say_message(1, 8, "d");
    ck_assert_uint_eq(notices_within_ms(MESSAGES_HEALING_US / 1000 + 100), 1);
}
END_TEST

START_TEST(what_nobody_listened_to_is_not_missed) {
    listen_to_all(true);
    say_published(1, 40, 0); /* while the LISTEN was on its way */
    say_published(2, 0, 0);
    say_message(1, 41, "a");
    listen_to_all(false);
    rig_cut(&rig, 1);
    rig_elapse(&rig, 100);
    listen_to_all(true);
    rig_link(&rig, 1, true);
    say_published(1, 50, 50000);
    ck_assert_uint_eq(notices_within_ms(100), 0);
    say_published(1, 51, 50000);
    ck_assert_uint_eq(notices_within_ms(100), 1);
}
END_TEST

#define NODES 3

static size_t publish_some(struct rig_cluster *cluster, struct prng *prng, uint64_t one_in) {
    const struct message message = {.channel = rig_slice("c"), .text = rig_slice("m")};
    size_t count = 0;
    for (unsigned i = 0; i < NODES; i++) {
        if (prng_chance(prng, 1, one_in)) {
            rig_step(&cluster->nodes[i], &(struct event){.kind = EV_PUBLISH, .message = &message});
            count++;
        }
    }
    return count;
}

/* Cuts of any length, with messages on their way or without any. A node may begin to listen while
 * it is cut off. */
START_TEST(a_cut_is_reported_once_and_only_if_something_is_missed) {
    static struct rig_cluster cluster;
    const struct node_conf conf = rig_conf();
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i + 1);
    rig_cluster_start(&cluster, &conf, NODES);
    for (unsigned round = 0; round < 6; round++) {
        const unsigned cut = (unsigned)prng_below(&prng, NODES);
        size_t published = round > 0 ? publish_some(&cluster, &prng, 4) : 0;
        cluster.is_cut_off[cut] = true;
        rig_cluster_elapse(&cluster, 20);
        for (unsigned i = 0; i < NODES && round == 0; i++)
            rig_step(&cluster.nodes[i], &(struct event){.kind = EV_LISTEN, .listens = true});
        rig_cluster_settle(&cluster);
        for (uint64_t seconds = prng_below(&prng, 6); seconds > 0; seconds--) {
            published += publish_some(&cluster, &prng, 6);
            rig_cluster_elapse(&cluster, 1000);
        }
        cluster.is_cut_off[cut] = false;
        rig_cluster_elapse(&cluster, 2000);
        for (unsigned i = 0; i < NODES; i++) {
            const bool has_missed = take_count(&cluster.nodes[i].messages, "c=m ") < published;
            ck_assert_uint_eq(take_count(&cluster.nodes[i].notices, "missed "), has_missed);
        }
    }
    rig_cluster_free(&cluster);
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
    tcase_add_test(tcase, a_number_that_is_left_out_is_reported);
    tcase_add_test(tcase, what_nobody_listened_to_is_not_missed);
    tcase_add_loop_test(tcase, a_cut_is_reported_once_and_only_if_something_is_missed, 0, 12);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
