/* replication/handshake: nodes of several releases find the newest protocol that both know, and
 * nobody between them can talk them into an older one. */
#include "replication/cluster/handshake.h"

#include <stdio.h>
#include <string.h>

#include "tests/lib/node_rig.h"
#include "tests/lib/run.h"
#include "tests/unit/greetings_12.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define RECORDED(text) text, sizeof(text) - 1

static struct rig rig;

static void setup(void) {
    struct node_conf conf = rig_conf();
    rig_start_born(&rig, &conf, 2, false);
}

static void teardown(void) {
    rig_reset(&rig);
}

/* ---- words ----------------------------------------------------------------------------------- */

/* The arguments of recorded bytes; they live as long as `frame`, which is to be released. */
static size_t split(const char *bytes, size_t len, struct blob **frame,
                    struct resp_slice argv[RIG_MAX_ARGS]) {
    ck_assert_int_eq(blob_new(bytes, len, frame), RD_OK);
    return rig_split(*frame, argv);
}

static struct handshake_facts facts_of(const struct wire_hello *hello) {
    struct handshake_facts facts;
    ck_assert(handshake_facts_of(hello, &facts));
    return facts;
}

static uint64_t connect_link(uint64_t dial) {
    struct event event = {.kind = EV_LINK_UP};
    event.link_up.link = ++rig.next_link;
    event.link_up.dial = dial;
    event.link_up.host = "10.0.0.9";
    rig_step(&rig, &event);
    return event.link_up.link;
}

/* A peer whose newest protocol is `newest`, and what it says of itself. */
struct peer_of {
    struct core core;
    struct handshake_facts mine, theirs;
    uint64_t link;
};

static struct peer_of make_peer(unsigned peer, uint64_t newest) {
    static struct certificate birth;
    struct peer_of made = {.core = {.conf = rig.conf, .self = rig_id(peer)}};
    birth.cluster = rig_id(0);
    made.core.conf.protocol = newest;
    prng_seed(&made.core.prng, peer + newest);
    handshake_own(&made.core, &birth, &made.mine);
    return made;
}

static void prove(struct peer_of *peer) {
    struct wire_msg msg = {.kind = WIRE_PROOF};
    uint8_t proof[HASH_HMAC_BYTES];
    handshake_prove(rig.conf.secret, true, &peer->mine, &peer->theirs, proof);
    msg.proof.proof = (struct resp_slice){proof, sizeof(proof)};
    rig_say_on(&rig, peer->link, &msg);
}

/* The peer dials the node; returns its answer. */
static struct wire_msg dial_node(struct peer_of *peer) {
    struct wire_msg msg;
    peer->link = connect_link(0);
    handshake_hello(&peer->core, &peer->mine, WIRE_HELLO, NULL, &msg);
    rig_say_on(&rig, peer->link, &msg);
    msg = rig_take_on(&rig, peer->link, WIRE_CHALLENGE);
    peer->theirs = facts_of(&msg.hello);
    return msg;
}

static void expect_refusal(uint64_t link, const char *text) {
    struct wire_msg refuse = rig_take_on(&rig, link, WIRE_REFUSE);
    ck_assert_msg(refuse.refuse.text.len == strlen(text) &&
                      memcmp(refuse.refuse.text.data, text, strlen(text)) == 0,
                  "%.*s", (int)refuse.refuse.text.len, (const char *)refuse.refuse.text.data);
    ck_assert(rig_closed(&rig, link));
    ck_assert_uint_eq(peers_reachable_count(&rig.node->peers), 0);
}

/* ---- what de37ad4 says and takes --------------------------------------------------------------- */

START_TEST(recorded_frames_are_read) {
    static const struct {
        const char *bytes;
        size_t len;
        enum wire_kind kind;
    } frames[] = {
        {RECORDED(unborn_hello), WIRE_HELLO},      {RECORDED(unborn_challenge), WIRE_CHALLENGE},
        {RECORDED(unborn_proof), WIRE_PROOF},      {RECORDED(unborn_welcome), WIRE_WELCOME},
        {RECORDED(born_hello), WIRE_HELLO},        {RECORDED(born_challenge), WIRE_CHALLENGE},
        {RECORDED(refused_for_name), WIRE_REFUSE},
    };
    for (size_t i = 0; i < COUNT(frames); i++) {
        struct resp_slice argv[RIG_MAX_ARGS];
        struct wire_msg msg;
        struct blob *frame, *again;
        size_t argc = split(frames[i].bytes, frames[i].len, &frame, argv);
        ck_assert_int_eq(wire_decode(argv, argc, &msg), RD_OK);
        ck_assert_int_eq(msg.kind, frames[i].kind);
        ck_assert_int_eq(wire_encode(&msg, &again), RD_OK);
        ck_assert_uint_eq(again->len, frames[i].len);
        ck_assert_mem_eq(again->bytes, frames[i].bytes, frames[i].len);
        blob_unref(again);
        blob_unref(frame);
    }
}
END_TEST

/* Their proofs are what this release reckons for the same greetings. */
START_TEST(recorded_proofs_hold) {
    struct resp_slice argv[3][RIG_MAX_ARGS];
    struct wire_msg hello, challenge, proof;
    struct blob *frames[3];
    uint8_t expected[HASH_HMAC_BYTES];
    size_t argc = _i == 0 ? split(RECORDED(unborn_hello), &frames[0], argv[0])
                          : split(RECORDED(born_hello), &frames[0], argv[0]);
    ck_assert_int_eq(wire_decode(argv[0], argc, &hello), RD_OK);
    argc = _i == 0 ? split(RECORDED(unborn_challenge), &frames[1], argv[1])
                   : split(RECORDED(born_challenge), &frames[1], argv[1]);
    ck_assert_int_eq(wire_decode(argv[1], argc, &challenge), RD_OK);
    struct handshake_facts dialler = facts_of(&hello.hello), acceptor = facts_of(&challenge.hello);
    ck_assert_uint_eq(handshake_protocol(&dialler, &acceptor), 12);
    handshake_prove("hush", false, &dialler, &acceptor, expected);
    ck_assert_uint_eq(challenge.hello.proof.len, HASH_HMAC_BYTES);
    ck_assert_mem_eq(challenge.hello.proof.data, expected, HASH_HMAC_BYTES);
    argc = split(RECORDED(unborn_proof), &frames[2], argv[2]);
    ck_assert_int_eq(wire_decode(argv[2], argc, &proof), RD_OK);
    handshake_prove("hush", true, &dialler, &acceptor, expected);
    ck_assert_int_eq(memcmp(proof.proof.proof.data, expected, HASH_HMAC_BYTES) == 0, _i == 0);
    for (size_t i = 0; i < COUNT(frames); i++)
        blob_unref(frames[i]);
}
END_TEST

/* What the node says is what a node takes that knows no protocol but 12: as many fields, and the
 * number 12 in the first. */
START_TEST(greetings_can_be_read_by_the_oldest) {
    struct peer_of peer = make_peer(1, 12);
    struct wire_msg msg = dial_node(&peer);
    struct blob *frame;
    struct resp_slice argv[RIG_MAX_ARGS];
    ck_assert_int_eq(wire_encode(&msg, &frame), RD_OK);
    ck_assert_uint_eq(rig_split(frame, argv), 13);
    blob_unref(frame);
    ck_assert_uint_eq(msg.hello.protocol, 12);
    prove(&peer);
    rig_take_on(&rig, peer.link, WIRE_WELCOME);
    ck_assert_uint_eq(peers_protocol(&rig.node->peers, 1), 12);

    uint64_t link = connect_link(rig.dials[1].dial.dial);
    msg = rig_take_on(&rig, link, WIRE_HELLO);
    ck_assert_int_eq(wire_encode(&msg, &frame), RD_OK);
    ck_assert_uint_eq(rig_split(frame, argv), 13);
    blob_unref(frame);
    ck_assert_uint_eq(msg.hello.protocol, 12);
}
END_TEST

/* ---- the newest that both know ----------------------------------------------------------------- */

START_TEST(a_link_speaks_the_newest_that_both_know) {
    static const uint64_t newest[] = {12, 13, 14, 1000};
    struct peer_of peer = make_peer(1, newest[_i]);
    ck_assert_uint_eq(peers_protocol(&rig.node->peers, 1), 0);
    dial_node(&peer);
    prove(&peer);
    rig_take_on(&rig, peer.link, WIRE_WELCOME);
    ck_assert_uint_eq(peers_protocol(&rig.node->peers, 1),
                      newest[_i] < NODE_PROTOCOL_NEWEST ? newest[_i] : NODE_PROTOCOL_NEWEST);
    ck_assert_uint_eq(peers_protocol(&rig.node->peers, 2), 0);
    ck_assert_uint_eq(peers_protocol(&rig.node->peers, MEMBER_NONE), 0);
}
END_TEST

/* The peer answers a dial of the node as one that knows `newest`, with a valid proof; `said`: what
 * its greeting names. */
static uint64_t answer_dial(uint64_t newest, uint64_t said) {
    struct peer_of peer = make_peer(1, newest);
    uint8_t proof[HASH_HMAC_BYTES];
    uint64_t link = connect_link(rig.dials[0].dial.dial);
    struct wire_msg msg = rig_take_on(&rig, link, WIRE_HELLO);
    peer.theirs = facts_of(&msg.hello);
    ck_assert_uint_eq(peer.theirs.newest, NODE_PROTOCOL_NEWEST);
    if (said < newest)
        peer.theirs.newest = peer.theirs.oldest; /* somebody has changed the node's hello */
    handshake_prove(rig.conf.secret, false, &peer.theirs, &peer.mine, proof);
    handshake_hello(&peer.core, &peer.mine, WIRE_CHALLENGE, proof, &msg);
    msg.hello.newest = said > 12 ? said : 0;
    rig_say_on(&rig, link, &msg);
    return link;
}

START_TEST(and_so_does_one_that_was_dialled) {
    uint64_t link = answer_dial(_i == 0 ? 12 : 13, _i == 0 ? 12 : 13);
    rig_take_on(&rig, link, WIRE_PROOF);
    struct wire_msg msg = {.kind = WIRE_WELCOME};
    msg.welcome.seen_host = rig_slice("10.0.0.1");
    rig_say_on(&rig, link, &msg);
    ck_assert_uint_eq(peers_protocol(&rig.node->peers, 1), _i == 0 ? 12 : 13);
}
END_TEST

START_TEST(without_a_common_one_both_hear_why) {
    static const unsigned after = NODE_PROTOCOL_NEWEST + 1;
    struct peer_of peer = make_peer(1, 0);
    struct wire_msg msg;
    char theirs[32] = "11", text[120];
    handshake_hello(&peer.core, &peer.mine, WIRE_HELLO, NULL, &msg);
    msg.hello.protocol = _i == 0 ? 11 : after;
    msg.hello.newest = _i == 0 ? 0 : after + 1;
    if (_i == 1)
        snprintf(theirs, sizeof(theirs), "%u to %u", after, after + 1);
    snprintf(text, sizeof(text),
             "your protocol version is %s, mine is %d to %d: upgrade the node with the lower one",
             theirs, NODE_PROTOCOL_OLDEST, NODE_PROTOCOL_NEWEST);
    uint64_t link = connect_link(0);
    rig_say_on(&rig, link, &msg);
    expect_refusal(link, text);
}
END_TEST

/* ---- somebody in between ------------------------------------------------------------------------ */

#define CHANGED "your greeting was changed on its way: it lacks your newest protocol version"

START_TEST(nobody_pushes_two_newer_nodes_down) {
    if (_i == 0) { /* the hello of the peer has lost its newest protocol */
        struct peer_of peer = make_peer(1, 13);
        struct wire_msg msg;
        uint64_t link = connect_link(0);
        handshake_hello(&peer.core, &peer.mine, WIRE_HELLO, NULL, &msg);
        msg.hello.newest = 0;
        rig_say_on(&rig, link, &msg);
        expect_refusal(link, CHANGED);
    } else { /* that of the node has, and then the answer to it */
        expect_refusal(answer_dial(13, 12), CHANGED);
    }
}
END_TEST

/* From 13 on the proofs cover what the greetings name: one that was raised or lowered does not
 * hold. */
START_TEST(proofs_cover_the_versions) {
    struct peer_of peer = make_peer(1, 14);
    dial_node(&peer);
    peer.mine.newest = 13; /* it had said so, but it was changed on the way */
    prove(&peer);
    expect_refusal(peer.link, "your cluster-secret differs from mine");
}
END_TEST

/* ---- fields that nobody knows yet ---------------------------------------------------------------- */

/* A PING with a field, over a link to a node that is held at `own`. */
START_TEST(unknown_fields_are_passed_over_from_13_on) {
    struct node_conf conf = rig_conf();
    const struct resp_slice argv[] = {rig_slice("PING"), rig_slice("what may this be")};
    conf.protocol = _i == 0 ? 12 : 0;
    rig_reset(&rig);
    rig_start_born(&rig, &conf, 2, false);
    uint64_t link = rig_link(&rig, 1, true);
    rig_drop_frames(&rig);
    rig_frame(&rig, link, argv, 2);
    ck_assert_int_eq(rig_closed(&rig, link), _i == 0);
    ck_assert_uint_eq(rig_stats(&rig).frames_refused, _i == 0);
    if (_i == 1)
        rig_take_on(&rig, link, WIRE_PONG);
}
END_TEST

static Suite *make_suite(void) {
    Suite *suite = suite_create("protocol");
    TCase *tcase = tcase_create("protocol");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, recorded_frames_are_read);
    tcase_add_loop_test(tcase, recorded_proofs_hold, 0, 2);
    tcase_add_test(tcase, greetings_can_be_read_by_the_oldest);
    tcase_add_loop_test(tcase, a_link_speaks_the_newest_that_both_know, 0, 4);
    tcase_add_loop_test(tcase, and_so_does_one_that_was_dialled, 0, 2);
    tcase_add_loop_test(tcase, without_a_common_one_both_hear_why, 0, 2);
    tcase_add_loop_test(tcase, nobody_pushes_two_newer_nodes_down, 0, 2);
    tcase_add_test(tcase, proofs_cover_the_versions);
    tcase_add_loop_test(tcase, unknown_fields_are_passed_over_from_13_on, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite;
}

int main(void) {
    return test_run(make_suite());
}
