/* replication/op_conditional: conditional writes beside a disk that fails, too little memory, and
 * peers that talk nonsense. One node of three; the test is its store and its peers. What goes on
 * between nodes is in src/sim/scenario_conditional.c. */
#include <string.h>

#include "tests/lib/node_rig.h"
#include "tests/lib/node_rig_oom.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

static struct rig rig;
static char key[32]; /* this node is its first home */

/* The key is to hold the order. */
static enum rd_err compute(void *arg, const struct rmw_input *in, struct rmw_output *out) {
    (void)arg;
    out->change = RMW_SET;
    return blob_new(in->order->bytes, in->order->len, &out->value);
}

/* A plain SET that both peers acknowledge, and that is not on the own disk yet. */
static uint64_t set_at_peers(const char *value) {
    const uint64_t tag = rig_set(&rig, key, value);
    rig_turn_end(&rig);
    for (unsigned peer = 1; peer <= 2; peer++) {
        const struct wire_msg write = rig_take(&rig, peer, WIRE_WRITE);
        rig_ack(&rig, peer, &write);
    }
    return tag;
}

static void setup(void) {
    const struct node_conf conf = rig_conf();
    rig_start_born(&rig, &conf, 2, true);
    node_set_rmw(rig.node, compute, NULL);
    rig_show_rows(&rig);
    rig_key_here(&rig, "k", key);
    rig_elapse_probed(&rig, 3100, 0);
    rig_settle(&rig);
    rig_drop_frames(&rig);
    const uint64_t tag = set_at_peers("old");
    rig_settle(&rig);
    rig_expect(&rig, tag, RD_OK);
}

static void teardown(void) {
    rig_drop_frames(&rig);
    rig_reset(&rig);
}

static uint64_t ask_for(const char *value) {
    struct client_request request = {.op = CLIENT_RMW, .key = key, .key_len = strlen(key)};
    ck_assert_int_eq(blob_new(value, strlen(value), &request.value), RD_OK);
    const uint64_t tag = rig_ask(&rig, request);
    blob_unref(request.value);
    rig_turn_end(&rig);
    return tag;
}

static struct wire_msg take_conditional(unsigned peer) {
    const struct wire_msg write = rig_take(&rig, peer, WIRE_WRITE);
    ck_assert_uint_eq(write.write.condition.len, WIRE_CONDITION_BYTES);
    return write;
}

static void expect_stored(const char *value) {
    struct object object = rig_object(&rig, key);
    ck_assert_uint_eq(object.count, 1);
    ck_assert_uint_eq(object.siblings[0].value->len, strlen(value));
    ck_assert_mem_eq(object.siblings[0].value->bytes, value, strlen(value));
    object_free(&object);
}

/* So two disks sync side by side, and not one after the other. */
START_TEST(two_peers_are_enough_without_the_own_disk) {
    const uint64_t tag = ask_for("new");
    const struct wire_msg first = take_conditional(1), second = take_conditional(2);
    ck_assert(!node_has_dirty_rows(rig.node));
    rig_ack(&rig, 1, &first);
    ck_assert(!rig_replied(&rig, tag));
    rig_ack(&rig, 2, &second);
    rig_expect(&rig, tag, RD_OK);
    rig_commit(&rig, _i == 0 ? RD_OK : RD_EIO);
    rig_settle(&rig);
    expect_stored(_i == 0 ? "new" : "old");
    ck_assert_uint_eq(rig_stats(&rig).fresh_incarnations, _i);
    ck_assert_uint_eq(rig_stats(&rig).requests_in_flight, 0);
}
END_TEST

/* The copy that it was computed from never reaches the own disk. Then its row is read again: in
 * time, too late, or in vain. In the last case the node may stop before anything is decided. */
START_TEST(the_reserved_copy_is_lost) {
    const uint64_t set = set_at_peers("between"), tag = ask_for("new");
    const struct wire_msg write = take_conditional(1);
    const uint64_t behind = rig_set(&rig, key, "behind");
    rig_committed(&rig, RD_EIO);
    rig_expect(&rig, set, RD_EIO);
    if (_i != 1) {
        rig_got(&rig, _i == 0 ? RD_OK : RD_EIO);
    }
    if (_i == 3) {
        return;
    }
    rig_ack(&rig, 1, &write);
    rig_settle(&rig);
    rig_expect(&rig, tag, RD_OK);
    ck_assert(rig_replied(&rig, behind) == (_i == 2)); /* else it waits for the peers */
    expect_stored(_i == 2 ? "new" : "behind");
}
END_TEST

/* Whatever fails, the client gets one answer, and the key is not left reserved. */
START_TEST(without_memory_nothing_stays_reserved) {
    struct oom_steps oom = {.fired = true};
    unsigned long n = 1;
    for (; oom.fired; n++) {
        teardown();
        setup();
        oom = (struct oom_steps){.left = n};
        oom_steps_watch(&oom, &rig);
        const uint64_t tag = ask_for("new");
        for (unsigned peer = 1; peer <= 2 && rig_waiting(&rig, peer, WIRE_WRITE) > 0; peer++) {
            const struct wire_msg write = rig_take(&rig, peer, WIRE_WRITE);
            rig_answer_write(&rig, peer, &write, peer == 1 || _i == 1 ? RD_EAGAIN : RD_OK, NULL);
        }
        oom.left = 0;
        oom_stop();
        rig_settle(&rig);
        rig_elapse(&rig, 2000);
        rig_settle(&rig);
        ck_assert(rig_replied(&rig, tag));
        ck_assert_uint_eq(rig_stats(&rig).keys_in_flight, 0);
    }
    ck_assert_uint_gt(n, 5);
}
END_TEST

/* A condition of another length, on a hint, or on a write that wants no answer. */
START_TEST(a_senseless_condition_ends_the_link) {
    static const uint8_t bytes[WIRE_CONDITION_BYTES + 1];
    const struct node_id target = rig_id(2);
    const uint64_t link = rig.peers[1];
    const struct blob *row = rig_row(&rig, 0, key);
    struct wire_msg msg = {.kind = WIRE_WRITE};
    msg.write.id = _i == 2 ? 0 : 7;
    msg.write.round = 1;
    msg.write.key = rig_slice(key);
    msg.write.object = (struct resp_slice){row->bytes, row->len};
    msg.write.condition = (struct resp_slice){bytes, WIRE_CONDITION_BYTES + (_i == 0)};
    msg.write.targets = (struct resp_slice){target.bytes, _i == 1 ? sizeof target.bytes : 0};
    rig_say(&rig, 1, &msg);
    rig_settle(&rig);
    ck_assert(rig_closed(&rig, link) == (_i < 3));
    if (_i == 3) { /* it makes sense, and does not hold */
        ck_assert_uint_eq(rig_take(&rig, 1, WIRE_WRITE_ANSWER).write_answer.err, RD_EAGAIN);
    }
    expect_stored("old");
}
END_TEST

int main(void) {
    Suite *suite = suite_create("op_conditional");
    TCase *tcase = tcase_create("op_conditional");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_loop_test(tcase, two_peers_are_enough_without_the_own_disk, 0, 2);
    tcase_add_loop_test(tcase, the_reserved_copy_is_lost, 0, 4);
    tcase_add_loop_test(tcase, without_memory_nothing_stays_reserved, 0, 2);
    tcase_add_loop_test(tcase, a_senseless_condition_ends_the_link, 0, 4);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
