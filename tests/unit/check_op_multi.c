/* replication/op_multi, together: a transaction at one node. All of it leaves in one frame and is stored in one commit, also where memory runs out. What
 * happens between nodes: src/sim/scenario_multi.c. */
#include "replication/requests/op_multi.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/requests/together.h"
#include "tests/lib/node_rig_oom.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/object_text.h"

static struct rig rig;
static char keys[2][48]; /* whose first home is the rig's node */

/* Appends the order to what each key holds. */
static enum rd_err append_to_all(void *arg, const struct rmw_input *in, struct rmw_output *out) {
    (void)arg;
    for (size_t i = 0; i < in->place_count; i++) {
        struct rmw_place *place = &in->places[i];
        size_t old = place->value != NULL ? place->value->len : 0;
        struct blob *next;
        enum rd_err err = blob_alloc(old + in->order->len, &next);
        if (err != RD_OK)
            return err;
        if (old > 0)
            memcpy(next->bytes, place->value->bytes, old);
        memcpy(next->bytes + old, in->order->bytes, in->order->len);
        blob_unref(place->value);
        place->value = next;
        place->changed = true;
    }
    return buf_append(&out->reply, "done", 4);
}

static void start(bool warm) {
    struct node_conf conf = rig_conf();
    char name[32];
    rig_start_born(&rig, &conf, 2, true);
    node_set_rmw(rig.node, append_to_all, NULL);
    if (warm)
        rig_show_rows(&rig);
    rig_key_here(&rig, "k", name);
    for (int i = 0; i < 2; i++)
        snprintf(keys[i], sizeof(keys[i]), "{%s}%d", name, i);
}

static uint64_t ask_of(const char *text, uint32_t r) {
    struct buf others = {0};
    struct blob *order;
    ck_assert_int_eq(client_reply_add_key(&others, rig_slice(keys[1])), RD_OK);
    ck_assert_int_eq(blob_new(text, strlen(text), &order), RD_OK);
    uint64_t tag =
        rig_ask(&rig, (struct client_request){.op = CLIENT_RMW,
                                              .r = r,
                                              .key = keys[0],
                                              .key_len = strlen(keys[0]),
                                              .value = order,
                                              .others = {buf_data(&others), buf_len(&others)}});
    blob_unref(order);
    buf_free(&others);
    return tag;
}

static uint64_t ask(const char *text) {
    return ask_of(text, 0);
}

static unsigned peer_of(const struct rig_frame *frame) {
    for (unsigned i = 1; i < RIG_MAX_PEERS; i++)
        if (rig.peers[i] == frame->link)
            return i;
    return 0;
}

/* The peer has the same of both keys. */
static void confirm(unsigned peer, const struct wire_msg *compare) {
    struct wire_msg answer = {.kind = WIRE_COMPARE_ANSWER};
    answer.compare_answer.id = compare->compare.id;
    answer.compare_answer.same = rig_slice("\x03");
    rig_say(&rig, peer, &answer);
}

/* Peers answer what was sent to them. `beside`: what they hold beside the first key in the first round; NULL: nothing. Returns how many TOGETHERs there
 * were. */
static unsigned answer_all(const char *beside) {
    unsigned together = 0;
    while (rig.frame_count > 0) {
        unsigned peer = peer_of(&rig.frames[0]);
        struct wire_msg msg = rig_take_on(&rig, rig.frames[0].link, rig.frames[0].msg.kind);
        struct wire_msg *list = NULL;
        size_t count = 0;
        if (peer != 0 && msg.kind == WIRE_READ)
            rig_answer_read(&rig, peer, &msg, NULL);
        if (peer != 0 && msg.kind == WIRE_COMPARE)
            confirm(peer, &msg);
        if (peer == 0 || msg.kind != WIRE_TOGETHER)
            continue;
        ck_assert_int_eq(together_split(msg.together.frames, &list, &count), RD_OK);
        ck_assert_uint_eq(count, 2);
        together++;
        for (size_t i = 0; i < count; i++)
            rig_answer_write(&rig, peer, &list[i], RD_OK,
                             i == 0 && list[i].write.round == 1 ? beside : NULL);
        free(list);
    }
    return together;
}

/* Both keys hold the same, or neither holds anything. */
static void check_whole(void) {
    struct object objects[2] = {0};
    bool there = rig_row(&rig, 0, keys[0]) != NULL;
    ck_assert_int_eq(there, rig_row(&rig, 0, keys[1]) != NULL);
    for (int i = 0; i < 2 && there; i++)
        objects[i] = rig_object(&rig, keys[i]);
    ck_assert_uint_eq(objects[0].count, objects[1].count);
    for (uint32_t i = 0; i < objects[0].count; i++) {
        const struct blob *a = objects[0].siblings[i].value, *b = objects[1].siblings[i].value;
        ck_assert(a->len == b->len && memcmp(a->bytes, b->bytes, a->len) == 0);
    }
    object_free(&objects[0]);
    object_free(&objects[1]);
}

START_TEST(one_frame_and_one_commit) {
    start(_i == 1);
    for (int round = 0; round < 2; round++) {
        uint64_t tag = ask("x");
        rig_settle(&rig);
        unsigned together = answer_all(NULL);
        rig_load_all(&rig); /* the own copies, if they were not at hand */
        ck_assert_uint_eq(rig_turn_end(&rig), 2);
        ck_assert_uint_eq(rig.commit_count, 1);
        rig_settle(&rig);
        together += answer_all(NULL);
        ck_assert_uint_eq(together, 2);
        struct client_reply *reply = rig_reply(&rig, tag);
        ck_assert(reply->err == RD_OK && buf_len(&reply->reply) == 4);
        client_reply_free(reply);
        check_whole();
    }
    rig_finish(&rig);
}
END_TEST

/* A replica keeps something beside one of them: all are computed once more. */
START_TEST(a_second_round) {
    start(false);
    uint64_t tag = ask("x");
    for (int i = 0; i < 4; i++) {
        rig_settle(&rig);
        answer_all("B1 | B1@5=other");
    }
    struct client_reply *reply = rig_reply(&rig, tag);
    ck_assert_int_eq(reply->err, RD_OK);
    client_reply_free(reply);
    ck_assert_uint_eq(rig_stats(&rig).second_rounds, 1);
    rig_finish(&rig);
}
END_TEST

/* All are to be computed once more, and too few replicas are left to be read. */
START_TEST(a_second_round_that_cannot_begin) {
    start(false);
    uint64_t tag = ask_of("x", 3);
    rig_settle(&rig);
    answer_all(NULL);   /* the reads */
    rig_load_all(&rig); /* now the writes leave */
    rig_cut(&rig, 2);
    ck_assert_uint_eq(answer_all("B1 | B1@5=other"), 1);
    ck_assert_uint_eq(rig_turn_end(&rig), 2);
    struct blob *rows[] = {blob_ref(rig.puts[0].value), blob_ref(rig.puts[1].value)};
    rig_settle(&rig);
    rig_expect(&rig, tag, RD_EUNKNOWN);
    ck_assert_uint_eq(rig_stats(&rig).second_rounds, 1);
    for (int i = 0; i < 2; i++) {
        ck_assert_uint_eq(rows[i]->refs, 2); /* the store's, and the one taken above */
        blob_unref(rows[i]);
    }
    rig_finish(&rig);
}
END_TEST

/* Two writes of a peer in one frame. */
static void say_together(const char *object) {
    struct buf frames = {0};
    struct wire_msg msg = {.kind = WIRE_TOGETHER};
    struct object sent = object_of(object);
    struct buf bytes = {0};
    ck_assert_int_eq(object_encode(&sent, &bytes), RD_OK);
    object_free(&sent);
    for (unsigned i = 0; i < 2; i++) {
        struct wire_msg write = {.kind = WIRE_WRITE};
        struct blob *frame;
        write.write.id = i + 1;
        write.write.round = 1;
        write.write.key = rig_slice(keys[i]);
        write.write.object = resp_slice_of(&bytes);
        ck_assert_int_eq(wire_encode(&write, &frame), RD_OK);
        ck_assert_int_eq(buf_append(&frames, frame->bytes, frame->len), RD_OK);
        blob_unref(frame);
    }
    msg.together.frames = resp_slice_of(&frames);
    if (rig.peers[1] != 0)
        rig_say(&rig, 1, &msg);
    buf_free(&frames);
    buf_free(&bytes);
}

/* The node ends in any state of it. */
START_TEST(it_ends_with_the_node) {
    for (int steps = 0; steps < 5; steps++) {
        start(false);
        ask("x");
        ask("y");
        for (int i = 0; i < steps; i++) {
            if (i % 2 == 0)
                rig_settle(&rig);
            else
                answer_all(NULL);
        }
        say_together("A1 | A1@5=a");
        rig_reset(&rig);
    }
}
END_TEST

START_TEST(writes_of_a_peer) {
    start(_i == 1);
    say_together("A1 | A1@5=a");
    if (_i == 0) {
        ck_assert_uint_eq(rig.get_count, 2);
        rig_got(&rig, RD_OK);
        ck_assert_uint_eq(rig_turn_end(&rig), 0); /* the other copy is not at hand */
        rig_got(&rig, RD_OK);
    }
    ck_assert_uint_eq(rig_turn_end(&rig), 2);
    rig_committed(&rig, RD_OK);
    check_whole();
    say_together("A1 | A1@5=a"); /* once more: nothing changes */
    rig_load_all(&rig);
    ck_assert_uint_eq(rig_turn_end(&rig), 0);
    rig_finish(&rig);
}
END_TEST

/* A node that takes none of them says so for each: else the others would be waited for. */
START_TEST(refused_writes_of_a_peer) {
    struct node_conf conf = rig_conf();
    rig_reset(&rig);
    rig.conf = conf;
    rig_store_identity(&rig);
    rig_start(&rig, &conf);
    rig_settle(&rig);
    rig_link(&rig, 1, false);
    rig_drop_frames(&rig);
    snprintf(keys[0], sizeof(keys[0]), "{k}0");
    snprintf(keys[1], sizeof(keys[1]), "{k}1");
    say_together("A1 | A1@5=a");
    for (unsigned i = 0; i < 2; i++) {
        struct wire_msg answer = rig_take(&rig, 1, WIRE_WRITE_ANSWER);
        ck_assert_uint_eq(answer.write_answer.id, i + 1);
        ck_assert_uint_eq(answer.write_answer.err, RD_ECLUSTERDOWN);
    }
    rig_finish(&rig);
}
END_TEST

/* Whatever allocation fails, there is never a part of it in the store. */
START_TEST(memory_runs_out) {
    struct oom_steps oom = {0};
    oom_spare(sizeof(UT_hash_table), HASH_INITIAL_NUM_BUCKETS * sizeof(UT_hash_bucket));
    for (unsigned long n = 1; n == 1 || oom.fired; n++) {
        start(n % 2 == 0);
        oom = (struct oom_steps){.left = n, .lasting = _i == 1};
        oom_steps_watch(&oom, &rig);
        for (int round = 0; round < 3; round++) {
            ask("x");
            say_together(round == 0 ? "A1 | A1@5=a" : "A2 | A2@7=b");
            for (int i = 0; i < 4; i++) {
                rig_settle(&rig);
                check_whole();
                answer_all(NULL);
            }
        }
        rig_elapse(&rig, 600);
        rig_settle(&rig);
        check_whole();
        while (rig.reply_count > 0)
            client_reply_free(rig_reply(&rig, rig.replies[0].tag));
        ck_assert_uint_eq(rig.unanswered, 0);
        ck_assert_uint_eq(rig_stats(&rig).keys_in_flight, 0);
        rig_reset(&rig);
    }
}
END_TEST

START_TEST(frames_that_lie) {
    static const char *const wrong[] = {"", "x", "*1\r\n$4\r\nPING\r\n",
                                        "*1\r\n$5\r\nWRITE\r\n*1\r\n$5\r\nWRI",
                                        "*2\r\n$5\r\nWRITE\r\n$1\r\nx\r\n"};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct wire_msg *list;
        size_t count;
        ck_assert_int_eq(together_split(rig_slice(wrong[i]), &list, &count), RD_EPROTO);
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("op_multi");
    TCase *tcase = tcase_create("op_multi");
    tcase_add_loop_test(tcase, one_frame_and_one_commit, 0, 2);
    tcase_add_test(tcase, a_second_round);
    tcase_add_test(tcase, a_second_round_that_cannot_begin);
    tcase_add_test(tcase, it_ends_with_the_node);
    tcase_add_loop_test(tcase, writes_of_a_peer, 0, 2);
    tcase_add_test(tcase, refused_writes_of_a_peer);
    tcase_add_loop_test(tcase, memory_runs_out, 0, 2);
    tcase_add_test(tcase, frames_that_lie);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
