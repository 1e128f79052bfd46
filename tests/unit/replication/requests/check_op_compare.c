/* replication/op_compare: reads that only ask another home whether it has the same. One node of three; the test is its store's memory and its
 * peers. */
#include <string.h>

#include "replication/version/codec.h"
#include "tests/lib/node_rig.h"
#include "tests/lib/node_rig_oom.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/object_text.h"

static struct rig rig;
static char keys[3][16]; /* of this node */
static uint64_t digest;  /* of the row that was stored last */

static void start(bool read_repair) {
    struct node_conf conf = rig_conf();
    conf.read_repair = read_repair;
    rig_reset(&rig);
    rig_start_born(&rig, &conf, 2, true);
    for (unsigned i = 0; i < 3; i++)
        rig_key(&rig, true, i, keys[i]);
    rig_show_rows(&rig);
}

static void setup(void) {
    start(false); /* no read is chosen for it */
}

static void teardown(void) {
    rig_drop_frames(&rig);
    rig_reset(&rig);
}

static void store(const char *key, const char *text) {
    struct object object = object_of(text);
    digest = object_digest(&object);
    rig_set_object(&rig, key, &object);
    object_free(&object);
}

static size_t waiting(enum wire_kind kind) {
    return rig_waiting(&rig, 1, kind) + rig_waiting(&rig, 2, kind);
}

/* Ends the turn and takes the one COMPARE that it sends; `peer`: to whom. */
static struct wire_msg take_compare(unsigned *peer) {
    rig_turn_end(&rig);
    ck_assert_uint_eq(waiting(WIRE_COMPARE), 1);
    *peer = rig_waiting(&rig, 1, WIRE_COMPARE) == 1 ? 1 : 2;
    return rig_take(&rig, *peer, WIRE_COMPARE);
}

/* The peer says which are the same: a bit for each. */
static void answer(unsigned peer, uint64_t id, const char *bits, size_t len) {
    struct wire_msg msg = {.kind = WIRE_COMPARE_ANSWER};
    msg.compare_answer.id = id;
    msg.compare_answer.same = (struct resp_slice){(const uint8_t *)bits, len};
    rig_say(&rig, peer, &msg);
}

/* The reply is there and shows this object, or nothing if it is NULL. */
static void expect(uint64_t tag, const char *text) {
    char shown[OBJECT_TEXT_BYTES];
    struct client_reply *reply = rig_reply(&rig, tag);
    ck_assert_int_eq(reply->err, RD_OK);
    if (text == NULL)
        ck_assert(object_is_empty(&reply->object));
    else
        ck_assert_str_eq(object_text(&reply->object, shown), text);
    client_reply_free(reply);
}

START_TEST(the_reads_of_a_turn_ask_together) {
    unsigned peer;
    store(keys[0], "A3 | A3@9=hello");
    uint64_t first = rig_get(&rig, keys[0], 2), second = rig_get(&rig, keys[1], 0);
    ck_assert_uint_eq(waiting(WIRE_KINDS), 0);
    ck_assert_uint_eq(rig_stats(&rig).requests_in_flight, 2);
    struct wire_msg msg = take_compare(&peer);
    ck_assert_uint_eq(waiting(WIRE_KINDS), 0);
    ck_assert_uint_eq(msg.compare.keys.len, 2 * (8 + 2 + 1) + strlen(keys[0]) + strlen(keys[1]));
    ck_assert_uint_eq(bytes_get_u64(msg.compare.keys.data), digest);
    ck_assert(!rig_replied(&rig, first));
    store(keys[0], "A4 | A4@10=later"); /* what is shown is what the other home has confirmed */
    answer(peer, msg.compare.id, "\3", 1);
    expect(first, "A3 | A3@9=hello");
    expect(second, NULL);
    ck_assert_uint_eq(rig_stats(&rig).requests_in_flight, 0);
    answer(peer, msg.compare.id, "\3", 1);
    ck_assert_uint_eq(rig_stats(&rig).late_answers, 1);
}
END_TEST

START_TEST(who_has_something_else_is_read) {
    unsigned peer;
    store(keys[0], "A3 | A3@9=hello");
    store(keys[1], "A3 | A3@9=same");
    uint64_t first = rig_get(&rig, keys[0], 2), second = rig_get(&rig, keys[1], 2);
    struct wire_msg msg = take_compare(&peer);
    answer(peer, msg.compare.id, "\2", 1);
    expect(second, "A3 | A3@9=same");
    ck_assert(!rig_replied(&rig, first));
    rig_load_all(&rig);
    ck_assert_uint_eq(waiting(WIRE_READ), 1);
    peer = rig_waiting(&rig, 1, WIRE_READ) == 1 ? 1 : 2;
    msg = rig_take(&rig, peer, WIRE_READ);
    rig_answer_read(&rig, peer, &msg, "A4 | A4@10=newer");
    expect(first, "A4 | A4@10=newer");
}
END_TEST

/* A set, between two strings in the same frame: confirmed, or read if it is not. */
static struct object set_of_one(void) {
    uint8_t room[16];
    const struct ormap_change put = {.name =
                                         element_key_write(KIND_SET, resp_slice_text("m"), room)};
    const struct ormap_write write = {.dot = dot_of("A3"), .stamp = 9, .changes = &put, .count = 1};
    struct object set = object_of("A3 |");
    struct collection *blank = NULL;
    ck_assert_int_eq(collection_new_blank((struct resp_slice){0}, &blank), RD_OK);
    ck_assert_int_eq(
        collection_write(blank, KIND_SET, &write, &TREE_ACCESS_ONE_LEAF, &set.collection), RD_OK);
    collection_unref(blank);
    return set;
}

START_TEST(a_collection_is_compared_too) {
    unsigned peer;
    struct object set = set_of_one();
    rig_set_object(&rig, keys[0], &set);
    store(keys[1], "A3 | A3@9=hello");
    const uint64_t tags[] = {rig_get(&rig, keys[1], 2), rig_get(&rig, keys[0], 2),
                             rig_get(&rig, keys[1], 2)};
    struct wire_msg msg = take_compare(&peer);
    answer(peer, msg.compare.id, _i == 0 ? "\7" : "\5", 1);
    expect(tags[0], "A3 | A3@9=hello");
    expect(tags[2], "A3 | A3@9=hello");
    rig_load_all(&rig);
    ck_assert_uint_eq(waiting(WIRE_READ), _i);
    if (_i == 1) {
        peer = rig_waiting(&rig, 1, WIRE_READ) == 1 ? 1 : 2;
        msg = rig_take(&rig, peer, WIRE_READ);
        rig_answer_read(&rig, peer, &msg, NULL);
    }
    struct client_reply *reply = rig_reply(&rig, tags[1]);
    ck_assert(reply->err == RD_OK && object_equal(&reply->object, &set));
    client_reply_free(reply);
    object_free(&set);
}
END_TEST

START_TEST(a_late_answer_is_not_waited_for) {
    unsigned peer;
    store(keys[0], "A3 | A3@9=hello");
    uint64_t tag = rig_get(&rig, keys[0], 2);
    struct wire_msg msg = take_compare(&peer), read;
    rig_elapse(&rig, 1);
    rig_load_all(&rig);
    ck_assert_uint_eq(waiting(WIRE_READ), 0);
    rig_elapse(&rig, rig.conf.request_timeout_ms / 4);
    rig_load_all(&rig);
    ck_assert_uint_eq(waiting(WIRE_READ), 2); /* the other one answers in its place */
    answer(peer, msg.compare.id, "\1", 1);
    ck_assert(!rig_replied(&rig, tag));
    read = rig_take(&rig, 3 - peer, WIRE_READ);
    rig_answer_read(&rig, 3 - peer, &read, "A3 | A3@9=hello");
    expect(tag, "A3 | A3@9=hello");
}
END_TEST

START_TEST(a_link_that_breaks_takes_no_read_with_it) {
    unsigned peer;
    store(keys[0], "A3 | A3@9=hello");
    uint64_t asked = rig_get(&rig, keys[0], 2);
    take_compare(&peer);
    uint64_t open = rig_get(&rig, keys[0], 2);
    rig_cut(&rig, peer);
    rig_turn_end(&rig);
    rig_load_all(&rig);
    ck_assert_uint_eq(rig_waiting(&rig, 3 - peer, WIRE_READ), 2);
    for (int i = 0; i < 2; i++) {
        struct wire_msg msg = rig_take(&rig, 3 - peer, WIRE_READ);
        rig_answer_read(&rig, 3 - peer, &msg, "A3 | A3@9=hello");
    }
    expect(asked, "A3 | A3@9=hello");
    expect(open, "A3 | A3@9=hello");
}
END_TEST

/* Drops what a read has begun. */
static void forget(uint64_t tag) {
    rig_elapse(&rig, 2 * rig.conf.request_timeout_ms);
    rig_load_all(&rig);
    client_reply_free(rig_reply(&rig, tag));
    rig_drop_frames(&rig);
}

static bool compares(const struct client_request *request) {
    uint64_t tag = rig_ask(&rig, *request);
    rig_turn_end(&rig);
    bool asked = waiting(WIRE_COMPARE) == 1;
    forget(tag);
    rig_reset(&rig);
    setup();
    return asked;
}

START_TEST(only_what_is_in_memory_and_plain) {
    struct client_request request = {.op = CLIENT_READ, .key = keys[0], .key_len = 0, .r = 2};
    request.key_len = strlen(keys[0]);
    ck_assert(compares(&request));
    rig.cold = true;
    ck_assert(!compares(&request));
    store(keys[0], "A3 B1 | A3@9=hello B1@8=hallo");
    ck_assert(!compares(&request));
    request.r = 3;
    ck_assert(!compares(&request));
    request.r = 2;
    request.monotonic = true;
    ck_assert(!compares(&request));
    request.monotonic = false;
    request.thorough = true;
    ck_assert(!compares(&request));
    request.thorough = false;
    uint64_t write = rig_set(&rig, keys[0], "in flight");
    uint64_t read = rig_ask(&rig, request);
    rig_load_all(&rig);
    rig_turn_end(&rig);
    ck_assert_uint_eq(waiting(WIRE_COMPARE), 0);
    rig_settle(&rig);
    forget(read);
    client_reply_free(rig_reply(&rig, write));
}
END_TEST

/* Takes all frames that wait and says that all keys are the same; returns how many frames. */
static size_t confirm_all(void) {
    size_t frames = 0;
    for (; waiting(WIRE_COMPARE) > 0; frames++) {
        unsigned peer = rig_waiting(&rig, 1, WIRE_COMPARE) > 0 ? 1 : 2;
        struct wire_msg msg = rig_take(&rig, peer, WIRE_COMPARE);
        const struct compare *compare = rig.node->compares.items[msg.compare.id % COMPARES_MAX];
        answer(peer, msg.compare.id, "\377\377\377\377\377\377\377\377",
               (compare->reads->count + 7) / 8);
    }
    return frames;
}

START_TEST(many_reads_take_more_frames) {
    uint64_t tags[GLANCES_MAX + 1];
    for (unsigned i = 0; i <= GLANCES_MAX; i++)
        tags[i] = rig_get(&rig, keys[0], 2);
    rig_turn_end(&rig);
    ck_assert_uint_eq(confirm_all(), 2);
    for (unsigned i = 0; i <= GLANCES_MAX; i++)
        expect(tags[i], NULL);
}
END_TEST

START_TEST(so_do_long_values) {
    enum { READS = 20, BYTES = 2000 };
    char text[BYTES + 16] = "A3 | A3@9=";
    uint64_t tags[READS];
    size_t len = strlen(text);
    memset(text + len, 'v', BYTES);
    text[len + BYTES] = '\0';
    store(keys[0], text);
    for (unsigned i = 0; i < READS; i++)
        tags[i] = rig_get(&rig, keys[0], 2);
    rig_turn_end(&rig);
    ck_assert_uint_eq(waiting(WIRE_READ), 0);
    ck_assert_uint_eq(confirm_all(), 3); /* 8 and 8 and 4 */
    for (unsigned i = 0; i < READS; i++)
        expect(tags[i], text);
}
END_TEST

START_TEST(a_share_of_reads_compares_all_homes) {
    unsigned chosen = 0;
    start(true);
    for (unsigned i = 0; i < 64 * READ_CHECKED_SHARE; i++) {
        uint64_t tag = rig_get(&rig, keys[0], 2);
        rig_load_all(&rig);
        size_t reads = waiting(WIRE_READ);
        ck_assert(reads == 0 || reads == 2);
        chosen += reads == 2;
        for (unsigned peer = 1; reads > 0 && peer <= 2; peer++) {
            struct wire_msg msg = rig_take(&rig, peer, WIRE_READ);
            rig_answer_read(&rig, peer, &msg, NULL);
        }
        if (reads == 0) {
            unsigned peer;
            struct wire_msg msg = take_compare(&peer);
            answer(peer, msg.compare.id, "\1", 1);
        }
        expect(tag, NULL);
    }
    ck_assert_uint_gt(chosen, 32);
    ck_assert_uint_lt(chosen, 128);
}
END_TEST

/* ---- the home that is asked ----------------------------------------------------------------------- */

static void pack(struct buf *out, const char *key, uint64_t digest) {
    uint8_t head[10];
    uint16_t slot = slot_of_key(rig.conf.partitioner, key, strlen(key));
    bytes_put_u64(head, digest);
    head[8] = (uint8_t)(slot >> 8);
    head[9] = (uint8_t)slot;
    ck_assert_int_eq(buf_append(out, head, sizeof(head)), RD_OK);
    ck_assert_int_eq(append_number(out, strlen(key)), RD_OK);
    ck_assert_int_eq(buf_append(out, key, strlen(key)), RD_OK);
}

/* Asks about the keys and returns the answer's first bits. */
static unsigned bits_of(const struct buf *packed) {
    struct wire_msg msg = {.kind = WIRE_COMPARE};
    msg.compare.id = 77;
    msg.compare.keys = resp_slice_of(packed);
    rig_say(&rig, 1, &msg);
    msg = rig_take(&rig, 1, WIRE_COMPARE_ANSWER);
    ck_assert_uint_eq(msg.compare_answer.id, 77);
    ck_assert_uint_eq(msg.compare_answer.same.len, 1);
    return msg.compare_answer.same.data[0];
}

START_TEST(a_home_says_what_it_knows_at_once) {
    struct buf packed = {0};
    store(keys[0], "A3 | A3@9=hello");
    pack(&packed, keys[0], digest);
    pack(&packed, keys[0], digest + 1);
    pack(&packed, keys[0], 0);
    pack(&packed, keys[1], digest);
    pack(&packed, keys[1], 0);
    ck_assert_uint_eq(bits_of(&packed), 1 | 16);
    rig.cold = true;
    ck_assert_uint_eq(bits_of(&packed), 0);
    rig.cold = false;
    uint64_t write = rig_set(&rig, keys[0], "in flight");
    rig_drop_frames(&rig);
    ck_assert_uint_eq(bits_of(&packed), 16);
    rig_settle(&rig);
    forget(write);
    buf_free(&packed);
}
END_TEST

START_TEST(a_node_that_is_no_home_has_nothing_to_say) {
    struct node_conf conf = rig_conf();
    struct buf packed = {0};
    char other[16];
    rig_reset(&rig);
    rig_start_born(&rig, &conf, 4, true);
    rig_show_rows(&rig);
    pack(&packed, rig_key(&rig, false, 0, other), 0);
    ck_assert_uint_eq(bits_of(&packed), 0);
    buf_free(&packed);
}
END_TEST

START_TEST(what_cannot_be_understood_ends_the_link) {
    struct buf packed = {0};
    struct wire_msg msg = {.kind = WIRE_COMPARE};
    uint64_t link = rig.peers[1];
    pack(&packed, keys[0], 1);
    msg.compare.id = 1; /* cut off; then too many */
    msg.compare.keys = (struct resp_slice){buf_data(&packed), buf_len(&packed) - 1};
    rig_say(&rig, 1, &msg);
    ck_assert(rig_closed(&rig, link));
    link = rig.peers[2];
    for (unsigned i = 0; i < GLANCES_MAX; i++)
        pack(&packed, keys[0], 1);
    msg.compare.keys = resp_slice_of(&packed);
    rig_say(&rig, 2, &msg);
    ck_assert(rig_closed(&rig, link));
    buf_free(&packed);
}
END_TEST

START_TEST(an_answer_of_the_wrong_length_answers_nothing) {
    unsigned peer;
    uint64_t tag = rig_get(&rig, keys[0], 2);
    struct wire_msg msg = take_compare(&peer);
    answer(peer, msg.compare.id, "\1\1", 2);
    ck_assert(!rig_replied(&rig, tag));
    rig_load_all(&rig);
    msg = rig_take(&rig, 3 - peer, WIRE_READ); /* the link has gone, another home is asked */
    rig_answer_read(&rig, 3 - peer, &msg, NULL);
    expect(tag, NULL);
}
END_TEST

START_TEST(without_memory_it_is_a_usual_read) {
    struct oom_steps oom = {.fired = true};
    unsigned reads = 0;
    for (unsigned long n = 1; oom.fired; n++) {
        start(false);
        store(keys[0], "A3 | A3@9=hello");
        oom = (struct oom_steps){.left = n};
        oom_steps_watch(&oom, &rig);
        uint64_t tag = rig_get(&rig, keys[0], 2);
        rig_turn_end(&rig);
        rig_load_all(&rig);
        ck_assert_uint_eq(waiting(WIRE_READ) + waiting(WIRE_COMPARE), 1);
        reads += waiting(WIRE_READ) == 1;
        oom_stop();
        forget(tag);
    }
    ck_assert_uint_ge(reads, 3); /* for the compare, its answers, its frame */
}
END_TEST

int main(void) {
    Suite *suite = suite_create("op_compare");
    TCase *tcase = tcase_create("op_compare");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, the_reads_of_a_turn_ask_together);
    tcase_add_test(tcase, who_has_something_else_is_read);
    tcase_add_loop_test(tcase, a_collection_is_compared_too, 0, 2);
    tcase_add_test(tcase, a_late_answer_is_not_waited_for);
    tcase_add_test(tcase, a_link_that_breaks_takes_no_read_with_it);
    tcase_add_test(tcase, only_what_is_in_memory_and_plain);
    tcase_add_test(tcase, many_reads_take_more_frames);
    tcase_add_test(tcase, so_do_long_values);
    tcase_add_test(tcase, a_share_of_reads_compares_all_homes);
    tcase_add_test(tcase, a_home_says_what_it_knows_at_once);
    tcase_add_test(tcase, a_node_that_is_no_home_has_nothing_to_say);
    tcase_add_test(tcase, what_cannot_be_understood_ends_the_link);
    tcase_add_test(tcase, an_answer_of_the_wrong_length_answers_nothing);
    tcase_add_test(tcase, without_memory_it_is_a_usual_read);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
