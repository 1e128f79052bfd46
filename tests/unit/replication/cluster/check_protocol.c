/* replication/handshake: nodes of several releases find the newest protocol that both know, and
 * those that are too old are told what to install. */
#include "replication/cluster/peers/handshake.h"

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
    prng_seed(&made.core.prng, peer + newest);
    handshake_own(&made.core, &birth, &made.mine);
    made.mine.newest = newest;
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

/* ---- what de37ad4 says and takes ------------------------------------------------------------- */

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

/* ---- the newest that both know --------------------------------------------------------------- */

START_TEST(a_link_speaks_the_newest_that_both_know) {
    static const uint64_t newest[] = {NODE_PROTOCOL_OLDEST, 1000};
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

/* The peer answers a dial of the node, with a valid proof. */
static void answer_dial(struct peer_of *peer) {
    uint8_t proof[HASH_HMAC_BYTES];
    peer->link = connect_link(rig.dials[0].dial.dial);
    struct wire_msg msg = rig_take_on(&rig, peer->link, WIRE_HELLO);
    ck_assert_uint_eq(msg.hello.protocol, 12); /* so that release 0.1.0 answers too */
    peer->theirs = facts_of(&msg.hello);
    handshake_prove(rig.conf.secret, false, &peer->theirs, &peer->mine, proof);
    handshake_hello(&peer->core, &peer->mine, WIRE_CHALLENGE, proof, &msg);
    rig_say_on(&rig, peer->link, &msg);
}

START_TEST(and_so_does_one_that_was_dialled) {
    struct peer_of peer = make_peer(1, 1000);
    answer_dial(&peer);
    rig_take_on(&rig, peer.link, WIRE_PROOF);
    struct wire_msg msg = {.kind = WIRE_WELCOME};
    msg.welcome.seen_host = rig_slice("10.0.0.1");
    rig_say_on(&rig, peer.link, &msg);
    ck_assert_uint_eq(peers_protocol(&rig.node->peers, 1), NODE_PROTOCOL_NEWEST);
}
END_TEST

START_TEST(without_a_common_one_both_hear_why) {
    static const unsigned after = NODE_PROTOCOL_NEWEST + 1;
    struct peer_of peer = make_peer(1, after + 1);
    struct wire_msg msg;
    char theirs[32], text[120];
    handshake_hello(&peer.core, &peer.mine, WIRE_HELLO, NULL, &msg);
    msg.hello.protocol = after;
    snprintf(theirs, sizeof(theirs), "%u to %u", after, after + 1);
    snprintf(text, sizeof(text),
             "your protocol version is %s, mine is %d to %d: upgrade the node with the lower one",
             theirs, NODE_PROTOCOL_OLDEST, NODE_PROTOCOL_NEWEST);
    uint64_t link = connect_link(0);
    rig_say_on(&rig, link, &msg);
    expect_refusal(link, text);
}
END_TEST

/* ---- older releases -------------------------------------------------------------------------- */

#define TOO_OLD                                                                                    \
    "your release is too old: upgrade all nodes to release 0.10.0 first, or stop them all and "    \
    "start this one"

/* Protocols 12 to 21, whichever side dials. */
START_TEST(an_old_peer_is_told_what_to_install) {
    struct peer_of peer = make_peer(1, 12 + (uint64_t)_i / 2);
    struct wire_msg msg;
    if (_i % 2 == 0) {
        peer.link = connect_link(0);
        handshake_hello(&peer.core, &peer.mine, WIRE_HELLO, NULL, &msg);
        rig_say_on(&rig, peer.link, &msg);
    } else {
        answer_dial(&peer);
    }
    expect_refusal(peer.link, TOO_OLD);
    ck_assert(rig_logged(&rig, TOO_OLD));
}
END_TEST

/* It still knows of that cluster after a restart. */
START_TEST(a_fresh_node_founds_no_cluster_beside_an_old_one) {
    struct node_conf conf = rig_conf();
    static const struct node_address seed = {.host = "10.0.0.9", .port = 17001};
    conf.seeds = &seed;
    conf.seed_count = 1;
    rig_reset(&rig);
    rig_start(&rig, &conf);
    rig_settle(&rig);
    rig_elapse(&rig, 200);
    struct peer_of peer = make_peer(1, 14);
    answer_dial(&peer);
    expect_refusal(peer.link, TOO_OLD);
    rig_elapse(&rig, 200);
    rig_settle(&rig);
    rig_expect(&rig, rig_set(&rig, "k", "v"), RD_ECLUSTERDOWN);
    rig_stop(&rig);
    rig_start(&rig, &conf);
    ck_assert(rig.node->peers.was_outcast);
}
END_TEST

/* ---- somebody in between --------------------------------------------------------------------- */

/* The proofs cover what the greetings name: one that was raised or lowered does not hold. */
START_TEST(proofs_cover_the_versions) {
    struct peer_of peer = make_peer(1, NODE_PROTOCOL_NEWEST + 1);
    dial_node(&peer);
    peer.mine.newest = NODE_PROTOCOL_NEWEST; /* it had said so, but it was changed on the way */
    prove(&peer);
    expect_refusal(peer.link, "your cluster-secret differs from mine");
}
END_TEST

/* ---- fields that nobody knows yet ------------------------------------------------------------ */

START_TEST(unknown_fields_are_passed_over) {
    const struct resp_slice argv[] = {rig_slice("PING"), rig_slice("1"),
                                      rig_slice("what may this be")};
    uint64_t link = rig_link(&rig, 1, true);
    rig_drop_frames(&rig);
    rig_frame(&rig, link, argv, 3);
    rig_take_on(&rig, link, WIRE_PONG);
}
END_TEST

static Suite *make_suite(void) {
    Suite *suite = suite_create("protocol");
    TCase *tcase = tcase_create("protocol");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, recorded_frames_are_read);
    tcase_add_loop_test(tcase, a_link_speaks_the_newest_that_both_know, 0, 2);
    tcase_add_test(tcase, and_so_does_one_that_was_dialled);
    tcase_add_test(tcase, without_a_common_one_both_hear_why);
    tcase_add_loop_test(tcase, an_old_peer_is_told_what_to_install, 0, 20);
    tcase_add_test(tcase, a_fresh_node_founds_no_cluster_beside_an_old_one);
    tcase_add_test(tcase, unknown_fields_are_passed_over);
    tcase_add_test(tcase, proofs_cover_the_versions);
    suite_add_tcase(suite, tcase);
    return suite;
}

int main(void) {
    return test_run(make_suite());
}
