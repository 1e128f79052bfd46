/* replication/requests/common/awaited: which node hears that a key has elements, when several wait
 * for it. What becomes of lost words between whole nodes:
 * sim/scenarios/types/scenario_waiting.c. */
#include "replication/requests/common/awaited.h"

#include <stdio.h>
#include <string.h>

#include "replication/values/elements/elements.h"
#include "tests/lib/node_rig_places.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/run.h"

static struct rig rig;
static char key[32]; /* whose only home is the rig's node */

/* "+": adds an element; "-": removes one, if there is any, of the last key. */
static enum rd_err push_or_pop(void *arg, const struct rmw_input *in, struct rmw_output *out) {
    struct rmw_key *last = &in->keys[in->key_count - 1];
    struct elements *elements = last->elements;
    const struct rmw_update change = {.change = RMW_ELEMENTS};
    (void)arg, (void)out;
    if (in->payload->bytes[0] == '+') {
        uint8_t number[] = {(uint8_t)(1 + elements_count(elements))};
        elements->kind = KIND_LIST;
        const struct resp_slice name = elements_keep(elements, number, sizeof(number));
        (void)elements_put(elements, name, rig_slice("v"), 0);
        rmw_key_change(last, &change, in->now_ms);
    } else if (elements_count(elements) > 0) {
        (void)elements_remove(elements, elements_at(elements, 0)->name);
        rmw_key_change(last, &change, in->now_ms);
    }
    return elements_error(elements);
}

static void setup(void) {
    struct node_conf conf = rig_conf();
    conf.has_no_owners = true;
    conf.n = conf.r = conf.w = 1;
    rig_start_born(&rig, &conf, 2, true);
    node_set_rmw(rig.node, push_or_pop, NULL);
    rig_key_here(&rig, "k", key);
}

static void teardown(void) {
    ck_assert_uint_eq(rig.unanswered, 0);
    rig_reset(&rig);
}

/* A client of this node; its times are in seconds, 0: it does not wait. */
static void ask(const char *order, uint64_t waits_s, uint64_t behind_s) {
    struct client_request request = {.op = CLIENT_RMW,
                                     .key = key,
                                     .key_len = strlen(key),
                                     .waits_us = waits_s * 1000000,
                                     .behind_us = behind_s * 1000000};
    ck_assert_int_eq(blob_new(order, strlen(order), &request.value), RD_OK);
    uint64_t tag = rig_ask(&rig, request);
    blob_unref(request.value);
    rig_settle(&rig);
    rig_expect(&rig, tag, RD_OK);
}

/* One of a peer. */
static void ask_from(unsigned peer, const char *order, uint64_t waits_s) {
    static uint64_t id;
    struct wire_msg msg = {.kind = WIRE_FORWARD};
    msg.forward.id = ++id;
    msg.forward.flags = WIRE_FORWARD_RMW;
    msg.forward.key = rig_slice(key);
    msg.forward.value = rig_slice(order);
    msg.forward.waits_us = waits_s * 1000000;
    rig_say(&rig, peer, &msg);
    rig_settle(&rig);
    ck_assert(rig_find(&rig, peer, WIRE_FORWARD_ANSWER, &msg));
    ck_assert_uint_eq(msg.forward_answer.err, RD_OK);
}

/* A move of a peer's client: the key is the second of two. */
static void move_from(unsigned peer, uint64_t waits_s, uint64_t behind_s) {
    static uint64_t id = 1000;
    char first[40];
    struct buf others = {0};
    struct wire_msg msg = {.kind = WIRE_FORWARD};
    (void)snprintf(first, sizeof first, "a{%s}", key);
    ck_assert_int_eq(client_reply_add_key(&others, rig_slice(key)), RD_OK);
    msg.forward.id = ++id;
    msg.forward.flags = WIRE_FORWARD_RMW;
    msg.forward.key = rig_slice(first);
    msg.forward.others = resp_slice_of(&others);
    msg.forward.value = rig_slice("-");
    msg.forward.waits_us = waits_s * 1000000;
    msg.forward.behind_us = behind_s * 1000000;
    msg.forward.awaited_at = 2;
    rig_say(&rig, peer, &msg);
    buf_free(&others);
    rig_settle(&rig);
    ck_assert(rig_find(&rig, peer, WIRE_FORWARD_ANSWER, &msg));
    ck_assert_uint_eq(msg.forward_answer.err, RD_OK);
}

/* The peer has been told of the key, once, and nobody else has. */
static void expect_only(unsigned peer) {
    struct wire_msg msg;
    ck_assert_uint_eq(rig_waiting(&rig, 3 - peer, WIRE_FILLED), 0);
    ck_assert(rig_find(&rig, peer, WIRE_FILLED, &msg));
    ck_assert_int_eq(resp_slice_compare(msg.awaited.key, rig_slice(key)), 0);
    ck_assert_uint_eq(rig_waiting(&rig, peer, WIRE_FILLED), 0);
    ck_assert_uint_eq(buf_len(&rig.filled), 0);
}

/* Clients of this node were told of the key so often. */
static void expect_own(size_t times) {
    ck_assert_uint_eq(buf_len(&rig.filled), times * (strlen(key) + strlen(":0 ")));
    buf_reset(&rig.filled, 0);
}

static void say_pass(unsigned peer) {
    struct wire_msg msg = {.kind = WIRE_PASS};
    msg.awaited.key = rig_slice(key);
    rig_say(&rig, peer, &msg);
}

/* This node has been woken, and is remembered until it answers. */
static void expect_empty_after_pass(void) {
    ck_assert(awaited_any(&rig.node->co.awaited));
    rig_step(&rig, &(struct event){.kind = EV_PASS, .pass = {.key = rig_slice(key)}});
    ck_assert(!awaited_any(&rig.node->co.awaited));
}

static void expect_nobody(void) {
    ck_assert_uint_eq(rig_waiting(&rig, 1, WIRE_FILLED), 0);
    ck_assert_uint_eq(rig_waiting(&rig, 2, WIRE_FILLED), 0);
    expect_own(0);
}

START_TEST(who_waits_is_told_once) {
    ask("-", 0, 0);
    ask("+", 0, 0);
    ask("-", 1, 0); /* gets it at once */
    ask("+", 0, 0);
    ask("-", 0, 0);
    expect_nobody();
    ask("-", 1, 0);
    expect_nobody();
    ask("+", 0, 0);
    expect_own(1);
    ask("+", 0, 0);
    expect_nobody();
    expect_empty_after_pass();
}
END_TEST

START_TEST(who_waits_longest_is_told_first) {
    ask_from(1, "-", 30);
    ask("-", 10, 0);
    ask_from(2, "-", 40);
    ask("+", 0, 0);
    expect_only(2);
    ask_from(2, "-", 40); /* takes it: nothing is left */
    expect_nobody();
    ask("+", 0, 0);
    expect_only(1);
    ask("+", 0, 0);
    expect_own(1);
}
END_TEST

/* Its oldest client has timed out, and another one has come. */
START_TEST(a_node_does_not_keep_the_place_of_who_has_gone) {
    ask_from(2, "-", 40);
    ask_from(1, "-", 30);
    ask_from(2, "-", 1);
    ask("+", 0, 0);
    expect_only(1);
    ask("+", 0, 0);
    expect_only(2);
}
END_TEST

/* More elements come than were waited for; then those who take some leave others behind them. */
START_TEST(each_that_takes_one_wakes_the_next) {
    for (int i = 0; i < 4; i++)
        ask("+", 0, 0);
    ask("-", 20, 10); /* a client of this node is behind this one, */
    expect_own(1);
    ask("-", 10, 0); /* and takes one, too */
    expect_nobody();
    ask_from(1, "-", 0);
    ask("-", 30, 20); /* the last one */
    expect_nobody();
    ask("+", 0, 0);
    expect_own(1);
}
END_TEST

/* Two clients wait at the first peer, and after them one at the second. */
START_TEST(moves_wait_like_pops) {
    move_from(1, 30, 0);
    move_from(2, 10, 0);
    ask("+", 0, 0);
    expect_only(1);
    move_from(1, 30, 20);
    expect_nobody();
    ask("+", 0, 0);
    expect_only(1);
    ask("+", 0, 0);
    expect_only(2);
}
END_TEST

START_TEST(who_does_not_want_it_passes_it_on) {
    ask_from(1, "-", 30);
    ask_from(2, "-", 20);
    ask("-", 10, 0);
    ask("+", 0, 0);
    expect_only(1);
    say_pass(1);
    expect_only(2);
    say_pass(2);
    expect_own(1);
    const struct event pass = {.kind = EV_PASS, .pass = {.key = rig_slice(key)}};
    rig_step(&rig, &pass);
    say_pass(2);
    expect_nobody();
}
END_TEST

START_TEST(a_peer_that_is_away_is_passed_over) {
    ask_from(1, "-", 30);
    ask_from(2, "-", 20);
    ask("+", 0, 0); /* the cluster's level rises, as long as all are there */
    expect_only(1);
    ask_from(1, "-", 30);
    ask_from(1, "-", 30);
    rig_drop_frames(&rig); /* a link that is gone looks like those of frames that were taken */
    rig_cut(&rig, 1);
    ask("+", 0, 0);
    expect_only(2);
}
END_TEST

START_TEST(what_peers_say_reaches_clients) {
    struct wire_msg msg = {.kind = WIRE_FILLED};
    msg.awaited.key = rig_slice("q");
    rig_say(&rig, 2, &msg);
    ck_assert_uint_eq(buf_len(&rig.filled), strlen("q:2 "));
    ck_assert_mem_eq(buf_data(&rig.filled), "q:2 ", strlen("q:2 "));
    const struct event pass = {.kind = EV_PASS, .pass = {.key = rig_slice("q"), .member = 2}};
    rig_step(&rig, &pass);
    ck_assert(rig_find(&rig, 2, WIRE_PASS, &msg));
    ck_assert_int_eq(resp_slice_compare(msg.awaited.key, rig_slice("q")), 0);
}
END_TEST

START_TEST(who_is_not_renewed_is_forgotten) {
    ask_from(1, "-", 30);
    rig.now.mono_us += AWAITED_KEEP_US / 2;
    ask("-", 1, 0);
    rig.now.mono_us += AWAITED_KEEP_US / 2 + 1000000;
    rig_step(&rig, &(struct event){.kind = EV_TIMER});
    rig_drop_frames(&rig);
    ask("+", 0, 0);
    expect_own(1);
    expect_empty_after_pass();
}
END_TEST

START_TEST(there_is_a_limit) {
    struct awaited *awaited = &rig.node->co.awaited;
    static uint8_t name[1u << 20];
    for (unsigned i = 0; i < 100; i++) {
        name[0] = (uint8_t)i;
        awaited_add(awaited, (struct resp_slice){name, sizeof(name)}, 1, 0);
        ck_assert_uint_le(awaited->bytes, AWAITED_MOST_BYTES);
    }
    ck_assert_uint_gt(awaited->bytes, AWAITED_MOST_BYTES / 2);
    awaited_check(awaited);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("awaited");
    TCase *tcase = tcase_create("awaited");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, who_waits_is_told_once);
    tcase_add_test(tcase, who_waits_longest_is_told_first);
    tcase_add_test(tcase, each_that_takes_one_wakes_the_next);
    tcase_add_test(tcase, a_node_does_not_keep_the_place_of_who_has_gone);
    tcase_add_test(tcase, moves_wait_like_pops);
    tcase_add_test(tcase, who_does_not_want_it_passes_it_on);
    tcase_add_test(tcase, a_peer_that_is_away_is_passed_over);
    tcase_add_test(tcase, what_peers_say_reaches_clients);
    tcase_add_test(tcase, who_is_not_renewed_is_forgotten);
    tcase_add_test(tcase, there_is_a_limit);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
