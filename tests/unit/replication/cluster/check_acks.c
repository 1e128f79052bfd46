/* replication/acks: what a commit stores for one peer is acknowledged in one frame. */
#include "replication/cluster/peers/acks.h"

#include "replication/version/bytes.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/run.h"
#include "tests/unit/object_text.h"

static struct rig rig;

static void setup(void) {
    struct node_conf conf = rig_conf();
    rig_reset(&rig);
    rig_start_born(&rig, &conf, 2, true);
}

static void teardown(void) {
    rig_reset(&rig);
}

static void say_write(unsigned peer, const char *name, uint64_t id) {
    struct object object = object_of("A1 | A1@9=a");
    struct buf bytes = {0};
    ck_assert_int_eq(object_encode(&object, &bytes), RD_OK);
    const struct wire_msg msg = {.kind = WIRE_WRITE,
                                 .write = {.id = id,
                                           .round = 2,
                                           .key = rig_slice(name),
                                           .object = {buf_data(&bytes), buf_len(&bytes)}}};
    rig_say(&rig, peer, &msg);
    buf_free(&bytes);
    object_free(&object);
}

START_TEST(acknowledgements_of_one_commit_leave_together) {
    uint64_t id, round;
    say_write(1, "k", 7);
    say_write(2, "l", 9);
    say_write(1, "m", 8);
    rig_load_all(&rig);
    rig_commit(&rig, RD_OK);
    struct wire_msg answer = rig_take(&rig, 1, WIRE_STORED);
    uint64_t sum = 0;
    for (int i = 0; i < 2; i++) {
        ck_assert(acks_next(&answer.stored.acks, &id, &round));
        ck_assert_uint_eq(round, 2);
        sum += id;
    }
    ck_assert_uint_eq(sum, 15);
    ck_assert(!acks_next(&answer.stored.acks, &id, &round));
    ck_assert_uint_eq(answer.stored.acks.len, 0);
    ck_assert_uint_eq(rig_take(&rig, 2, WIRE_STORED).stored.acks.len, 9);
    ck_assert_uint_eq(rig.frame_count, 0);
}
END_TEST

START_TEST(acknowledgements_that_came_together_count) {
    uint8_t list[18] = {0};
    uint64_t tag = rig_set(&rig, "k", "v");
    rig_load_all(&rig);
    rig_turn_end(&rig);
    uint64_t id = rig_take(&rig, 1, WIRE_WRITE).write.id;
    bytes_put_u64(list, id + 1000); /* of a request that has ended */
    bytes_put_u64(list + 9, id);
    list[8] = list[17] = 1;
    struct wire_msg msg = {.kind = WIRE_STORED, .stored.acks = {list, sizeof(list)}};
    rig_say(&rig, 1, &msg);
    rig_committed(&rig, RD_OK);
    rig_expect(&rig, tag, RD_OK);
    msg.stored.acks.len--;
    uint64_t link = rig.peers[1];
    rig_say(&rig, 1, &msg); /* cut off */
    ck_assert(rig_closed(&rig, link));
    rig_drop_frames(&rig);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("acks");
    TCase *tcase = tcase_create("acks");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, acknowledgements_of_one_commit_leave_together);
    tcase_add_test(tcase, acknowledgements_that_came_together_count);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
