/* replication/op_rmw: read-modify-writes at the home of their key; the test plays the other two.
 * What happens between whole nodes: src/sim/scenario_rmw.c. */
#include "replication/requests/op_rmw.h"

#include <string.h>

#include "tests/lib/node_rig_places.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/run.h"

#define PEERS 2

static struct rig rig;
static char key[32]; /* whose first home is the rig's node */
static unsigned computed;
static enum rd_err refusal; /* of the computation */

/* Appends the order to the value; "?" only looks. */
static enum rd_err append_order(void *arg, const struct rmw_input *in, struct rmw_output *out) {
    size_t old = in->value != NULL ? in->value->len : 0;
    (void)arg;
    computed++;
    if (refusal != RD_OK || in->order->bytes[0] == '?')
        return refusal;
    out->change = RMW_SET;
    enum rd_err err = blob_alloc(old + in->order->len, &out->value);
    if (err != RD_OK)
        return err;
    if (old > 0)
        memcpy(out->value->bytes, in->value->bytes, old);
    memcpy(out->value->bytes + old, in->order->bytes, in->order->len);
    return RD_OK;
}

static void setup(void) {
    struct node_conf conf = rig_conf();
    rig_reset(&rig);
    rig_start_born(&rig, &conf, PEERS, true);
    node_set_rmw(rig.node, append_order, NULL);
    rig_key_here(&rig, "k", key);
    computed = 0;
    refusal = RD_OK;
}

static void teardown(void) {
    ck_assert_uint_eq(rig.unanswered, 0);
    rig_reset(&rig);
}

static uint64_t ask(const char *text) {
    struct client_request request = {.op = CLIENT_RMW, .key = key, .key_len = strlen(key)};
    ck_assert_int_eq(blob_new(text, strlen(text), &request.value), RD_OK);
    uint64_t tag = rig_ask(&rig, request);
    blob_unref(request.value);
    return tag;
}

/* The other homes hold `text` (NULL: nothing) and say so. */
static void answer_reads(const char *text) {
    struct wire_msg read;
    rig_settle(&rig);
    for (unsigned peer = 1; peer <= PEERS; peer++)
        while (rig_find(&rig, peer, WIRE_READ, &read)) {
            ck_assert_uint_eq(read.read.turn, 1);
            rig_answer_read(&rig, peer, &read, text);
        }
    rig_settle(&rig);
}

/* They take what is written; `beside`: what the first has beside it, NULL: nothing. Returns how
 * many writes each got. */
static unsigned take_writes(const char *beside) {
    unsigned count = 0;
    struct wire_msg write;
    for (unsigned peer = 1; peer <= PEERS; peer++)
        while (rig_find(&rig, peer, WIRE_WRITE, &write)) {
            count += peer == 1;
            rig_answer_write(&rig, peer, &write, RD_OK, peer == 1 ? beside : NULL);
        }
    rig_settle(&rig);
    return count;
}

static void expect_value(const char *text) {
    struct object object = rig_object(&rig, key);
    ck_assert_uint_eq(object.count, 1);
    ck_assert_uint_eq(object.siblings[0].value->len, strlen(text));
    ck_assert_mem_eq(object.siblings[0].value->bytes, text, strlen(text));
    object_free(&object);
}

START_TEST(those_that_wait_share_the_next_turn) {
    uint64_t first = ask("a"), second = ask("b"), third = ask("c");
    answer_reads(NULL);
    ck_assert_uint_eq(computed, 1);
    ck_assert_uint_eq(take_writes(NULL), 1);
    rig_expect(&rig, first, RD_OK);
    expect_value("a");
    ck_assert(!rig_replied(&rig, second));
    answer_reads(NULL); /* they have the value by now, but need not be the first to say so */
    ck_assert_uint_eq(computed, 3);
    ck_assert_uint_eq(take_writes(NULL), 1);
    rig_expect(&rig, second, RD_OK);
    rig_expect(&rig, third, RD_OK);
    expect_value("abc");
}
END_TEST

/* A value that the computation has not seen comes to light when its result is written. */
START_TEST(what_stood_beside_it_is_computed_in) {
    uint64_t tag = ask("a");
    answer_reads(NULL);
    ck_assert_uint_eq(take_writes("B1 | B1@5=other"), 1);
    ck_assert(!rig_replied(&rig, tag));
    answer_reads("B1 | B1@5=other");
    ck_assert_uint_eq(take_writes(NULL), 1);
    rig_expect(&rig, tag, RD_OK);
    ck_assert_uint_eq(computed, 2);
    expect_value("othera");
}
END_TEST

START_TEST(nothing_is_written_where_nothing_changes) {
    refusal = _i == 0 ? RD_OK : RD_EREFUSED;
    uint64_t tag = ask("?");
    answer_reads("A1 | A1@5=a");
    ck_assert_uint_eq(computed, 1);
    rig_expect(&rig, tag, refusal);
    ck_assert_uint_eq(take_writes(NULL), 0);
}
END_TEST

/* Another home that has a turn of its own sees what this one writes. */
START_TEST(the_turn_of_another_home_waits) {
    struct wire_msg read = {.kind = WIRE_READ}, answer;
    struct object object;
    uint64_t tag = ask("a");
    answer_reads(NULL); /* it writes now */
    read.read.id = 5;
    read.read.turn = 1;
    read.read.key = rig_slice(key);
    rig_say(&rig, 2, &read);
    rig_settle(&rig);
    ck_assert(!rig_find(&rig, 2, WIRE_READ_ANSWER, &answer));
    take_writes(NULL);
    rig_expect(&rig, tag, RD_OK);
    ck_assert(rig_find(&rig, 2, WIRE_READ_ANSWER, &answer));
    ck_assert_int_eq(
        object_decode(answer.read_answer.object.data, answer.read_answer.object.len, &object),
        RD_OK);
    ck_assert_uint_eq(object.count, 1);
    object_free(&object);
}
END_TEST

/* ---- turns that are confirmed ---------------------------------------------------------------- */

static void confirm(unsigned peer, const struct wire_msg *compare, const char *bits) {
    struct wire_msg msg = {.kind = WIRE_COMPARE_ANSWER};
    ck_assert_uint_eq(compare->compare.turns, 1);
    msg.compare_answer.id = compare->compare.id;
    msg.compare_answer.same = rig_slice(bits);
    rig_say(&rig, peer, &msg);
}

/* Two turns share one frame for each peer. An answer that comes twice is not that of two homes. */
START_TEST(all_homes_have_to_confirm) {
    rig_show_rows(&rig);
    uint64_t first = ask("?");
    rig_key_here(&rig, "other", key);
    uint64_t second = ask("a");
    rig_turn_end(&rig);
    const struct wire_msg one = rig_take(&rig, 1, WIRE_COMPARE),
                          two = rig_take(&rig, 2, WIRE_COMPARE);
    ck_assert_uint_eq(rig_waiting(&rig, 1, WIRE_KINDS) + rig_waiting(&rig, 2, WIRE_KINDS), 0);
    confirm(1, &one, "\3");
    confirm(1, &one, "\3");
    ck_assert_uint_eq(computed, 0);
    confirm(2, &two, "\1");
    rig_expect(&rig, first, RD_OK);
    ck_assert_uint_eq(computed, 1);
    answer_reads("A1 | A1@9=x");
    take_writes(NULL);
    rig_expect(&rig, second, RD_OK);
    rig_check_stored(&rig, key, "A1 Z.1:1 | Z.1:1=xa");
}
END_TEST

/* The same question about the same key: a reader's is confirmed, that of another turn is not. */
START_TEST(a_home_that_has_a_turn_confirms_none) {
    rig_show_rows(&rig);
    uint64_t tag = ask("?");
    rig_turn_end(&rig);
    struct wire_msg one = rig_take(&rig, 1, WIRE_COMPARE), two = rig_take(&rig, 2, WIRE_COMPARE);
    struct wire_msg question = one;
    question.compare.turns = (uint64_t)_i;
    rig_say(&rig, 1, &question);
    ck_assert_uint_eq(rig_take(&rig, 1, WIRE_COMPARE_ANSWER).compare_answer.same.data[0], 1 - _i);
    confirm(1, &one, "\1");
    confirm(2, &two, "\1");
    rig_expect(&rig, tag, RD_OK);
}
END_TEST

/* ---- a cluster of one node ------------------------------------------------------------------- */

static void setup_alone(void) {
    struct node_conf conf = rig_conf();
    rig_reset(&rig);
    rig_start_born(&rig, &conf, 0, true);
    node_set_rmw(rig.node, append_order, NULL);
    rig_show_rows(&rig);
    rig_key_here(&rig, "k", key);
    computed = 0;
    refusal = RD_OK;
}

/* Three commands go on from each other before the first is on disk, and share the commit's fate. */
START_TEST(commands_of_one_node_wait_only_for_the_commit) {
    const enum rd_err outcome = _i == 0 ? RD_OK : RD_EIO;
    rig_put_object(&rig, key, "A1 | A1@9=x");
    const uint64_t tags[] = {ask("a"), ask("b"), ask("?")};
    ck_assert_uint_eq(rig_turn_end(&rig), 1);
    ck_assert_uint_eq(computed, 3);
    ck_assert_uint_eq(rig.reply_count, 0);
    rig_committed(&rig, outcome);
    for (size_t i = 0; i < 3; i++)
        rig_expect(&rig, tags[i], outcome);
    rig_settle(&rig);
    rig_check_stored(&rig, key, _i == 0 ? "A1 Z.1:2 | Z.1:2=xab" : "A1 | A1=x");
}
END_TEST

START_TEST(one_node_gives_up_on_a_silent_disk) {
    uint64_t tag = ask("a");
    rig_turn_end(&rig);
    rig_elapse(&rig, CARGO_MOST_US / 1000 + 2 * (uint64_t)rig.conf.request_timeout_ms);
    rig_expect(&rig, tag, RD_EUNKNOWN);
    rig_settle(&rig);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("op_rmw");
    TCase *tcase = tcase_create("op_rmw");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, those_that_wait_share_the_next_turn);
    tcase_add_test(tcase, what_stood_beside_it_is_computed_in);
    tcase_add_loop_test(tcase, nothing_is_written_where_nothing_changes, 0, 2);
    tcase_add_test(tcase, the_turn_of_another_home_waits);
    tcase_add_test(tcase, all_homes_have_to_confirm);
    tcase_add_loop_test(tcase, a_home_that_has_a_turn_confirms_none, 0, 2);
    suite_add_tcase(suite, tcase);
    tcase = tcase_create("alone");
    tcase_add_checked_fixture(tcase, setup_alone, teardown);
    tcase_add_loop_test(tcase, commands_of_one_node_wait_only_for_the_commit, 0, 2);
    tcase_add_test(tcase, one_node_gives_up_on_a_silent_disk);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
