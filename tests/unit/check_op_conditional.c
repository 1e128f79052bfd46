/* replication/op_conditional: conditional writes beside a disk that fails, too little memory, and
 * peers that talk nonsense. One node of three; the test is its store and its peers. What goes on
 * between nodes is in src/sim/scenario_conditional.c. */
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "replication/requests/together.h"
#include "replication/values/page.h"
#include "tests/lib/node_rig.h"
#include "tests/lib/node_rig_oom.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

static struct rig rig;
static char key[32]; /* this node is its first home */

/* The key is to hold the order; if that begins with "+", as a member of a set. */
static enum rd_err compute(void *arg, const struct rmw_input *in, struct rmw_output *out) {
    (void)arg;
    if (in->order->bytes[0] == '+') {
        const struct resp_slice member = {in->order->bytes, in->order->len};
        in->elements->kind = KIND_SET;
        out->change = RMW_ELEMENTS;
        (void)elements_put(in->elements, member, (struct resp_slice){0}, 0);
        return elements_error(in->elements);
    }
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
    struct node_conf conf = rig_conf();
    conf.inline_elements = 1;
    rig_start_born(&rig, &conf, 2, true);
    node_set_rmw(rig.node, compute, NULL);
    rig_show_rows(&rig);
    rig_key_here(&rig, "k", key);
    rig_calm_down(&rig);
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

/* ---- collections with pages ------------------------------------------------------------------ */

/* The peer answers the next frame that it was sent, as one that has the same as this node. `err`:
 * what it says to a conditional write. */
static void answer_next(unsigned peer, enum rd_err err) {
    const struct wire_msg msg = rig_take(&rig, peer, rig.frames[0].msg.kind);
    struct wire_msg *list = NULL, same = {.kind = WIRE_READ_ANSWER};
    size_t count = 0;
    if (msg.kind == WIRE_WRITE) {
        rig_ack(&rig, peer, &msg);
    } else if (msg.kind == WIRE_READ) {
        same.read_answer.id = msg.read.id;
        same.read_answer.same = msg.read.digest != 0;
        same.read_answer.err = msg.read.digest != 0 ? RD_OK : RD_ENOTFOUND;
        rig_say(&rig, peer, &same);
    } else if (msg.kind == WIRE_COMPARE) {
        same = (struct wire_msg){.kind = WIRE_COMPARE_ANSWER};
        same.compare_answer.id = msg.compare.id;
        same.compare_answer.same = rig_slice("\xff");
        rig_say(&rig, peer, &same);
    } else if (msg.kind == WIRE_TOGETHER) {
        ck_assert_int_eq(together_split(msg.together.frames, &list, &count), RD_OK);
        const bool refuses = err != RD_OK && list[0].write.condition.len > 0;
        for (size_t i = 0; i < (refuses ? 1 : count); i++)
            rig_answer_write(&rig, peer, &list[i], refuses ? err : RD_OK, NULL);
        free(list);
    }
}

/* Both peers answer until nothing more is sent. `first`, `second`: as `err` above. */
static void answer_all(enum rd_err first, enum rd_err second) {
    for (rig_settle(&rig); rig.frame_count > 0; rig_settle(&rig)) {
        const bool is_first = rig.frames[0].link == rig.peers[1];
        if (is_first || rig.frames[0].link == rig.peers[2])
            answer_next(is_first ? 1 : 2, is_first ? first : second);
        else
            (void)rig_take_on(&rig, rig.frames[0].link, rig.frames[0].msg.kind);
    }
}

/* `key` becomes another one, a set with a member in a page. */
static void make_pages(void) {
    rig_key_here(&rig, "set", key);
    for (int i = 0; i < 2; i++) {
        const uint64_t tag = ask_for(i == 0 ? "+a" : "+b");
        answer_all(RD_OK, RD_OK);
        rig_expect(&rig, tag, RD_OK);
    }
}

static uint64_t row_digest(struct resp_slice name) {
    const struct blob *row = rig_row_of(&rig, 0, name);
    return hash_xxh64(row->bytes, row->len, 0);
}

static uint64_t root_digest(void) {
    struct buf name = {0};
    ck_assert_int_eq(page_key(rig_slice(key), (struct page_id){.kind = KIND_SET}, &name), RD_OK);
    const uint64_t digest = row_digest(resp_slice_of(&name));
    buf_free(&name);
    return digest;
}

/* The same as for one key, and the own disk gets all objects or none. Both peers take the write,
 * one refuses it, or both do. */
START_TEST(without_memory_no_page_stays_reserved) {
    struct oom_steps oom = {.fired = true};
    for (unsigned long n = 1; oom.fired; n++) {
        teardown();
        setup();
        make_pages();
        const struct node_stats before = rig_stats(&rig);
        const uint64_t root = root_digest(), head = row_digest(rig_slice(key));
        oom = (struct oom_steps){.left = n};
        oom_steps_watch(&oom, &rig);
        const uint64_t tag = ask_for("+c");
        answer_all(_i > 0 ? RD_EAGAIN : RD_OK, _i > 1 ? RD_EAGAIN : RD_OK);
        oom.left = 0;
        oom_stop();
        if (!oom.fired) {
            ck_assert_uint_eq(rig_stats(&rig).conditional_writes, before.conditional_writes + 1);
            ck_assert_uint_eq(rig_stats(&rig).conditional_refusals, _i > 1);
            rig_expect(&rig, tag, RD_OK);
            break;
        }
        rig_elapse(&rig, 2000);
        rig_settle(&rig);
        ck_assert(rig_replied(&rig, tag));
        ck_assert_uint_eq(rig_stats(&rig).keys_in_flight, 0);
        ck_assert((root_digest() == root) == (row_digest(rig_slice(key)) == head));
    }
}
END_TEST

/* The write before has been acknowledged by both peers, and then its commit fails here. */
START_TEST(a_reserved_page_is_lost) {
    make_pages();
    const uint64_t root = root_digest(), head = row_digest(rig_slice(key));
    const uint64_t first = ask_for("+c");
    while (rig.frame_count > 0)
        answer_next(rig.frames[0].link == rig.peers[1] ? 1 : 2, RD_OK);
    rig_expect(&rig, first, RD_OK);
    const uint64_t second = ask_for("+d");
    rig_committed(&rig, RD_EIO);
    answer_next(rig.frames[0].link == rig.peers[1] ? 1 : 2, RD_OK);
    rig_expect(&rig, second, RD_EUNKNOWN);
    rig_settle(&rig);
    ck_assert(root_digest() == root && row_digest(rig_slice(key)) == head);
}
END_TEST

/* Of two writes in one frame only one has a condition, or both have and it does not hold. */
START_TEST(conditions_are_for_all_or_none) {
    static const uint8_t bytes[WIRE_CONDITION_BYTES];
    const uint64_t link = rig.peers[1];
    const struct blob *row = rig_row(&rig, 0, key);
    struct wire_msg together = {.kind = WIRE_TOGETHER};
    struct buf frames = {0};
    char other[40];
    snprintf(other, sizeof other, "{%s}", key);
    for (int i = 0; i < 2; i++) {
        struct wire_msg msg = {.kind = WIRE_WRITE};
        struct blob *frame;
        msg.write.id = 7 + i;
        msg.write.round = 1;
        msg.write.key = rig_slice(i == 0 ? key : other);
        msg.write.object = (struct resp_slice){row->bytes, row->len};
        msg.write.condition = (struct resp_slice){bytes, i == _i ? 0 : sizeof bytes};
        ck_assert_int_eq(wire_encode(&msg, &frame), RD_OK);
        ck_assert_int_eq(buf_append(&frames, frame->bytes, frame->len), RD_OK);
        blob_unref(frame);
    }
    together.together.frames = resp_slice_of(&frames);
    rig_say(&rig, 1, &together);
    rig_settle(&rig);
    buf_free(&frames);
    ck_assert(rig_closed(&rig, link) == (_i < 2));
    if (_i == 2) {
        ck_assert_uint_eq(rig_waiting(&rig, 1, WIRE_WRITE_ANSWER), 1);
        ck_assert_uint_eq(rig_take(&rig, 1, WIRE_WRITE_ANSWER).write_answer.err, RD_EAGAIN);
    }
    ck_assert_ptr_null(rig_row(&rig, 0, other));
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
    tcase_add_loop_test(tcase, without_memory_no_page_stays_reserved, 0, 3);
    tcase_add_test(tcase, a_reserved_page_is_lost);
    tcase_add_loop_test(tcase, conditions_are_for_all_or_none, 0, 3);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
