/* replication/requests/common/together: writes of a peer that are stored in one commit. */
#include "replication/requests/common/together.h"

#include "tests/lib/node_rig_oom.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/object_text.h"

static struct rig rig;
static const char *const keys[] = {"{k}0", "{k}1"};

static void start(bool has_rows_in_memory) {
    const struct node_conf conf = rig_conf();
    rig_start_born(&rig, &conf, 2, true);
    if (has_rows_in_memory)
        rig_show_rows(&rig);
}

/* Peer 1 sends `text` for the first `count` keys, in one frame. */
static void say_writes(unsigned count, const char *text) {
    struct wire_msg together = {.kind = WIRE_TOGETHER}, write = {.kind = WIRE_WRITE};
    struct object sent = object_of(text);
    struct buf bytes = {0}, frames = {0};
    ck_assert_int_eq(object_encode(&sent, &bytes), RD_OK);
    object_free(&sent);
    write.write.round = 1;
    write.write.object = resp_slice_of(&bytes);
    for (unsigned i = 0; i < count; i++) {
        struct blob *frame;
        write.write.id = i + 1;
        write.write.key = rig_slice(keys[i]);
        ck_assert_int_eq(wire_encode(&write, &frame), RD_OK);
        ck_assert_int_eq(buf_append(&frames, frame->bytes, frame->len), RD_OK);
        blob_unref(frame);
    }
    together.together.frames = resp_slice_of(&frames);
    if (rig.peers[1] != 0)
        rig_say(&rig, 1, count == 1 ? &write : &together);
    buf_free(&frames);
    buf_free(&bytes);
}

/* Both keys hold the same, or neither holds anything. */
static void check_whole(void) {
    const struct blob *first = rig_row(&rig, 0, keys[0]), *second = rig_row(&rig, 0, keys[1]);
    ck_assert((first == NULL) == (second == NULL));
    if (first != NULL && second != NULL) {
        ck_assert_uint_eq(first->len, second->len);
        ck_assert_mem_eq(first->bytes, second->bytes, first->len);
    }
}

START_TEST(writes_of_a_peer) {
    start(_i == 1);
    say_writes(2, "A1 | A1@5=a");
    if (_i == 0) {
        ck_assert_uint_eq(rig.get_count, 2);
        rig_got(&rig, RD_OK);
        ck_assert_uint_eq(rig_turn_end(&rig), 0); /* the other copy is not at hand */
        rig_got(&rig, RD_OK);
    }
    ck_assert_uint_eq(rig_turn_end(&rig), 2);
    rig_committed(&rig, RD_OK);
    check_whole();
    say_writes(2, "A1 | A1@5=a"); /* once more: nothing changes */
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
    say_writes(2, "A1 | A1@5=a");
    for (unsigned i = 0; i < 2; i++) {
        struct wire_msg answer = rig_take(&rig, 1, WIRE_WRITE_ANSWER);
        ck_assert_uint_eq(answer.write_answer.id, i + 1);
        ck_assert_uint_eq(answer.write_answer.err, RD_ECLUSTERDOWN);
    }
    rig_finish(&rig);
}
END_TEST

START_TEST(without_memory_all_are_stored_or_none) {
    struct oom_steps oom = {0};
    oom_spare(sizeof(UT_hash_table), HASH_INITIAL_NUM_BUCKETS * sizeof(UT_hash_bucket));
    for (unsigned long n = 1; n == 1 || oom.fired; n++) {
        start(_i / 2 == 1);
        oom = (struct oom_steps){.left = n, .lasting = _i % 2 == 1};
        oom_steps_watch(&oom, &rig);
        for (int round = 0; round < 2; round++) {
            say_writes(2, round == 0 ? "A1 | A1@5=a" : "A2 | A2@7=b");
            rig_settle(&rig);
            check_whole();
        }
        rig_finish(&rig);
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
    Suite *suite = suite_create("together");
    TCase *tcase = tcase_create("together");
    tcase_add_loop_test(tcase, writes_of_a_peer, 0, 2);
    tcase_add_test(tcase, refused_writes_of_a_peer);
    tcase_add_loop_test(tcase, without_memory_all_are_stored_or_none, 0, 4);
    tcase_add_test(tcase, frames_that_lie);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
