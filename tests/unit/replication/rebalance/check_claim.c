/* replication/claim: a fresh node asks for places. The member's side is in check_handshake. */
#include "replication/rebalance/claim.h"

#include <string.h>

#include "tests/lib/node_rig.h"
#include "tests/lib/run.h"

static struct rig rig;

/* Two seeds, at which members of a born cluster answer. */
static void setup(void) {
    static struct node_address seeds[2] = {{"10.0.0.1", 17001}, {"10.0.0.2", 17002}};
    struct node_conf conf = rig_conf();
    conf.seeds = seeds;
    conf.seed_count = 2;
    rig_store_identity(&rig);
    rig_start(&rig, &conf);
    rig_settle(&rig);
}

static void teardown(void) {
    rig_reset(&rig);
}

static uint64_t ask(const char *gone) {
    return rig_ask(
        &rig, (struct client_request){.op = CLIENT_REPLACE, .key = gone, .key_len = strlen(gone)});
}

static void expect(uint64_t tag, enum rd_err err, const char *text) {
    struct client_reply *reply = rig_reply(&rig, tag);
    ck_assert_int_eq(reply->err, err);
    ck_assert_msg(strstr(reply->text, text) != NULL, "%s", reply->text);
    client_reply_free(reply);
}

/* The node is dialling seed `seed`; there member `seed` + 1 answers, and demands a proof. Returns the link. */
static uint64_t meet(unsigned seed) {
    struct core core = {.conf = rig.conf, .self = rig_id(seed + 1)};
    struct certificate birth = {.cluster = rig_id(1)};
    struct handshake_facts mine, theirs;
    struct event event = {.kind = EV_LINK_UP};
    uint8_t proof[HASH_HMAC_BYTES];
    struct wire_msg msg;
    event.link_up.link = ++rig.next_link;
    event.link_up.host = "10.0.0.1";
    for (size_t i = 0; i < rig.dial_count; i++)
        if (rig.dials[i].dial.port == 17001 + seed)
            event.link_up.dial = rig.dials[i].dial.dial;
    ck_assert_uint_ne(event.link_up.dial, 0);
    rig_step(&rig, &event);
    struct wire_msg hello = rig_take_on(&rig, event.link_up.link, WIRE_HELLO);
    ck_assert(handshake_facts_of(&hello.hello, &theirs));
    prng_seed(&core.prng, rig.next_link);
    handshake_own(&core, &birth, &mine);
    handshake_prove("s", false, &theirs, &mine, proof);
    handshake_hello(&core, &mine, WIRE_CHALLENGE, proof, &msg);
    rig_say_on(&rig, event.link_up.link, &msg);
    return event.link_up.link;
}

static void refuse(uint64_t link, enum refusal why, const char *text) {
    struct wire_msg msg = {.kind = WIRE_REFUSE};
    msg.refuse.why = why;
    msg.refuse.text = rig_slice(text);
    rig_say_on(&rig, link, &msg);
}

START_TEST(it_asks_one_member_at_a_time) {
    rig_elapse(&rig, 50);
    uint64_t early = meet(0);
    rig_take_on(&rig, early, WIRE_PROOF); /* there is nothing to ask for yet */
    refuse(early, REFUSED_OUTCAST, "unknown");
    uint64_t tag = ask("ABcd");
    rig_elapse(&rig, 50);
    uint64_t first = meet(0);
    struct wire_msg claim = rig_take_on(&rig, first, WIRE_CLAIM);
    ck_assert_uint_eq(claim.claim.gone.len, 4);
    ck_assert_mem_eq(claim.claim.gone.data, "abcd", 4);
    struct members entry;
    ck_assert_int_eq(members_unpack(claim.claim.entry, &entry), RD_OK);
    ck_assert_uint_eq(entry.items[0].cluster_port, 17000);
    members_free(&entry);
    uint64_t second = meet(1);
    rig_take_on(&rig, second, WIRE_PROOF);
    refuse(second, REFUSED_CLAIM, "not asked"); /* means nothing */
    rig_elapse(&rig, 600);
    ck_assert(!rig_replied(&rig, tag));
    second = meet(1); /* the first one does not answer */
    rig_take_on(&rig, second, WIRE_CLAIM);
    refuse(second, REFUSED_CLAIM, "it lives");
    rig_elapse(&rig, 50);
    expect(tag, RD_EREFUSED, "it lives");
    tag = ask("12"); /* that was an answer: it may ask for others */
    rig_elapse(&rig, 50);
    ck_assert(!rig_replied(&rig, tag));
    rig_elapse(&rig, 5000);
    expect(tag, RD_ECLUSTERDOWN, "no member of a founded cluster");
}
END_TEST

START_TEST(a_question_without_an_answer) {
    uint64_t tag = ask("ab");
    rig_elapse(&rig, 50);
    rig_take_on(&rig, meet(0), WIRE_CLAIM);
    uint64_t again = ask("abc"), other = ask("cd");
    expect(other, RD_EREFUSED, "already asking");
    rig_elapse(&rig, 5100);
    expect(tag, RD_EUNKNOWN, "repeat");
    expect(again, RD_EUNKNOWN, "repeat");
    expect(ask("cd"), RD_EREFUSED, "named before");
    tag = ask("ab");
    ck_assert(!rig_replied(&rig, tag));
    rig_elapse(&rig, 5100);
    client_reply_free(rig_reply(&rig, tag));
}
END_TEST

START_TEST(who_can_ask_nobody_says_so) {
    struct node_conf conf = rig_conf();
    uint64_t tags[CLAIM_WAITERS];
    expect(ask(""), RD_EREFUSED, "40 hex digits");
    expect(ask("xyz"), RD_EREFUSED, "40 hex digits");
    expect(ask("00000000000000000000000000000000000000000"), RD_EREFUSED, "40 hex digits");
    for (unsigned i = 0; i < CLAIM_WAITERS; i++)
        tags[i] = ask("ab");
    expect(ask("ab"), RD_EREFUSED, "too many such commands are waiting");
    rig_elapse(&rig, 5100);
    for (unsigned i = 0; i < CLAIM_WAITERS; i++)
        expect(tags[i], RD_ECLUSTERDOWN, "");
    rig_reset(&rig);
    rig_store_identity(&rig);
    rig_start(&rig, &conf);
    rig_settle(&rig);
    expect(ask("ab"), RD_EREFUSED, "no seeds");
    rig_reset(&rig);
    rig_start_born(&rig, &conf, 2, true);
    expect(ask("22"), RD_EREFUSED, "a member already");
}
END_TEST

/* Members 1 to 3 say that this node has the places of member 3. */
static void tell_born(uint64_t link) {
    struct certificate birth = {.cluster = rig_id(1)};
    struct buf text = {0}, records = {0};
    struct wire_msg msg = {.kind = WIRE_BORN};
    struct node_id gone = rig_id(3), self = rig_id(0);
    bool is_new;
    for (unsigned i = 1; i <= 3; i++) {
        struct node_id id = rig_id(i);
        uint16_t index;
        ck_assert_int_eq(members_add(&birth.members, &id, &index), RD_OK);
        birth.members.items[index].generation = birth.members.items[index].vnodes = 1;
    }
    ck_assert_int_eq(successors_add(&birth.successors, &gone, &self, &is_new), RD_OK);
    ck_assert_int_eq(certificate_encode(&birth, "s", &text), RD_OK);
    ck_assert_int_eq(successors_pack(&birth.successors, &records), RD_OK);
    msg.born.certificate = resp_slice_of(&text);
    msg.born.successors = resp_slice_of(&records);
    rig_say_on(&rig, link, &msg);
    certificate_free(&birth);
    buf_free(&text);
    buf_free(&records);
}

START_TEST(done_is_what_is_on_disk) {
    uint64_t tag = ask("444"), again = ask("4");
    rig_elapse(&rig, 50);
    uint64_t link = meet(0);
    rig_take_on(&rig, link, WIRE_CLAIM);
    struct wire_msg welcome = {.kind = WIRE_WELCOME};
    rig_say_on(&rig, link, &welcome);
    tell_born(link);
    rig_turn_end(&rig);
    rig_elapse(&rig, 100);
    ck_assert(!rig_replied(&rig, tag));
    rig_settle(&rig);
    rig_elapse(&rig, 50);
    expect(tag, RD_OK, "");
    expect(again, RD_OK, "");
    tag = ask("44444444");
    rig_settle(&rig);
    rig_elapse(&rig, 50);
    expect(tag, RD_OK, "");
    expect(ask("33"), RD_EREFUSED, "a member already");
    struct member_view view;
    node_member(rig.node, 0, rig.now, &view);
    ck_assert_int_eq(view.status, MEMBER_JOINING);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("claim");
    TCase *tcase = tcase_create("claim");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, it_asks_one_member_at_a_time);
    tcase_add_test(tcase, a_question_without_an_answer);
    tcase_add_test(tcase, who_can_ask_nobody_says_so);
    tcase_add_test(tcase, done_is_what_is_on_disk);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
