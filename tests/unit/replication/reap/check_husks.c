/* replication/husks: one node of three whose rows expire; the peers say what time it is for them. */
#include <stdio.h>

#include "tests/lib/node_rig_leaves.h"
#include "tests/lib/node_rig_oom.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/object_text.h"

#define PEERS 2
#define START_MS 100000000
#define EXPIRES_MS (START_MS + 20000)
#define WHOLE "A1 | A1@5=value/100020000"
#define CROWDED "A1 B1 C1 D1 E1 F1 | A1@6553600000000" /* START_MS */
#define HUSK "A1 | A1@5~/100020000"

static struct rig rig;
static struct rig_leaves leaves;
static char key[16];
static int64_t ahead_ms[PEERS + 1]; /* the clocks of the peers */
static bool silent;                 /* they do not say */

static void setup(void) {
    struct node_conf conf = rig_conf();
    conf.tombstone_grace_ms = 86400000;
    rig_reset(&rig);
    rig_start_born(&rig, &conf, PEERS, true);
    rig_show_leaves(&rig, &leaves);
    rig.now.wall_us = UINT64_C(1000) * START_MS;
    rig_key(&rig, true, 0, key);
    ahead_ms[1] = ahead_ms[2] = 0;
    silent = false;
}

static void teardown(void) {
    ck_assert_uint_eq(rig.unanswered, 0);
    rig_reset(&rig);
}

static void gossip(void) {
    for (unsigned peer = 1; peer <= PEERS && !silent; peer++) {
        struct wire_msg msg = {.kind = WIRE_GOSSIP};
        msg.gossip.hash = 1;
        msg.gossip.wall_ms = (uint64_t)((int64_t)(rig.now.wall_us / 1000) + ahead_ms[peer]);
        if (rig.peers[peer] != 0)
            rig_say(&rig, peer, &msg);
    }
}

/* Lets time pass until the node's clock shows `wall_ms`; disks are quick. */
static void play_until(uint64_t wall_ms) {
    while (rig.now.wall_us / 1000 < wall_ms) {
        gossip();
        rig_elapse_probed(&rig, 100, 0);
        while (rig.scan_count > 0)
            rig_scanned(&rig, RD_OK);
        rig_settle(&rig);
        rig_drop_frames(&rig);
    }
}

static void expect_stored(const char *text) {
    char one[OBJECT_TEXT_BYTES];
    struct object object = rig_object(&rig, key);
    ck_assert_str_eq(object_text(&object, one), text);
    object_free(&object);
}

START_TEST(an_expired_value_goes_a_minute_later) {
    rig_put_object(&rig, key, WHOLE);
    play_until(EXPIRES_MS + 59000);
    expect_stored(WHOLE);
    play_until(EXPIRES_MS + 62000);
    expect_stored(HUSK);
    uint64_t tag = rig_get(&rig, key, 1);
    rig_settle(&rig);
    struct client_reply *reply = rig_reply(&rig, tag);
    ck_assert_ptr_null(object_winner(&reply->object, 0));
    client_reply_free(reply);
    rig_drop_frames(&rig);
}
END_TEST

/* With a small grace the row may be forgotten soon, so there is no use in waiting. */
START_TEST(a_small_grace_is_waited_for_instead) {
    node_set_tombstone_grace(rig.node, 5000);
    rig_put_object(&rig, key, WHOLE);
    play_until(EXPIRES_MS + 4000);
    expect_stored(WHOLE);
    play_until(EXPIRES_MS + 7000);
    expect_stored(HUSK);
}
END_TEST

START_TEST(most_clocks_must_agree) {
    static const struct {
        int64_t ahead_ms[PEERS + 1];
        bool silent, gone;
    } cases[] = {
        {{0, 0, 0}, true, false},
        {{0, -3600000, -3600000}, false, false},
        {{0, -3600000, 0}, false, true},
        {{0, 3600000, 0}, false, true},
    };
    silent = cases[_i].silent;
    memcpy(ahead_ms, cases[_i].ahead_ms, sizeof ahead_ms);
    rig_put_object(&rig, key, WHOLE);
    play_until(EXPIRES_MS + 59000);
    expect_stored(WHOLE);
    play_until(EXPIRES_MS + 70000);
    expect_stored(cases[_i].gone ? HUSK : WHOLE);
}
END_TEST

/* All clocks are two hours ahead for 50 seconds. What has expired by them does not come back when
 * they are set right: it goes at once then, before its time. */
START_TEST(nothing_returns_when_clocks_are_set_back) {
    const uint64_t wrong_ms = START_MS + 7200000;
    play_until(START_MS + 10000);
    rig_put_object(&rig, key, WHOLE);
    rig.now.wall_us = UINT64_C(1000) * wrong_ms;
    play_until(wrong_ms + 50000);
    expect_stored(WHOLE);
    rig.now.wall_us = UINT64_C(1000) * START_MS;
    play_until(START_MS + 10000);
    expect_stored(HUSK);
    rig_put_object(&rig, key, "A1 | A1@5=value/100080000");
    play_until(START_MS + 60000);
    expect_stored("A1 | A1@5=value/100080000"); /* what comes later has its time */
}
END_TEST

/* A vector with more idle entries than there are homes is of interest to a reaper long before the value has expired: the value goes all the same. */
START_TEST(a_crowded_vector_keeps_no_value) {
    rig_put_object(&rig, key, CROWDED "=value/100020000");
    play_until(EXPIRES_MS + 59000);
    expect_stored(CROWDED "=value/100020000");
    play_until(EXPIRES_MS + 62000);
    expect_stored(CROWDED "~/100020000");
}
END_TEST

START_TEST(a_crowded_vector_is_no_reason_to_write) {
    rig_put_object(&rig, key, CROWDED "=value");
    struct blob *row = blob_ref(rig_row(&rig, 0, key));
    play_until(EXPIRES_MS + 70000);
    ck_assert_ptr_eq(rig_row(&rig, 0, key), row);
    blob_unref(row);
}
END_TEST

/* What comes late never lies there whole; the living value beside it does. */
START_TEST(what_comes_late_is_stored_as_a_husk) {
    struct wire_msg write = {.kind = WIRE_WRITE};
    struct object object = object_of("A1 B1 | B1@9=new A1@5=value/100020000");
    struct buf bytes = {0};
    play_until(EXPIRES_MS + 70000);
    ck_assert_int_eq(object_encode(&object, &bytes), RD_OK);
    write.write.key = rig_slice(key);
    write.write.object = resp_slice_of(&bytes);
    rig_say(&rig, 1, &write);
    rig_settle(&rig);
    expect_stored("A1 B1 | B1@9=new A1@5~/100020000");
    buf_free(&bytes);
    object_free(&object);
}
END_TEST

/* A clock that was ahead, with all others, is set back: what is written then, and expires again, goes all the same. */
START_TEST(a_clock_is_set_back) {
    play_until(EXPIRES_MS + 200000);
    rig.now.wall_us = UINT64_C(1000) * START_MS;
    play_until(START_MS + 1000);
    rig_put_object(&rig, key, WHOLE);
    play_until(EXPIRES_MS + 59000);
    expect_stored(WHOLE);
    play_until(EXPIRES_MS + 62000);
    expect_stored(HUSK);
}
END_TEST

START_TEST(a_disk_that_refuses_is_tried_again) {
    rig_put_object(&rig, key, WHOLE);
    play_until(EXPIRES_MS + 60000);
    while (rig.commit_count == 0) {
        rig_elapse_probed(&rig, 10, 0);
        while (rig.scan_count > 0)
            rig_scanned(&rig, RD_OK);
        rig_load_all(&rig);
        rig_turn_end(&rig);
    }
    rig_committed(&rig, RD_EFULL);
    rig_settle(&rig);
    expect_stored(WHOLE);
    play_until(EXPIRES_MS + 75000);
    expect_stored(HUSK);
}
END_TEST

/* ---- without memory -------------------------------------------------------------------------- */

static struct oom_steps oom;

static void live(unsigned long failing) {
    setup();
    rig_put_object(&rig, key, WHOLE);
    play_until(EXPIRES_MS + 60000);
    oom = (struct oom_steps){.left = failing};
    oom_steps_watch(&oom, &rig);
    play_until(EXPIRES_MS + 62000);
    oom.left = 0;
    play_until(EXPIRES_MS + 130000);
    expect_stored(HUSK);
    teardown();
}

START_TEST(whatever_fails_it_goes_in_the_end) {
    oom_spare(sizeof(UT_hash_table), HASH_INITIAL_NUM_BUCKETS * sizeof(UT_hash_bucket));
    for (unsigned long n = 1; n == 1 || oom.fired; n++)
        live(n);
    oom_spare(0, 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("husks");
    TCase *tcase = tcase_create("husks");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, an_expired_value_goes_a_minute_later);
    tcase_add_test(tcase, a_small_grace_is_waited_for_instead);
    tcase_add_loop_test(tcase, most_clocks_must_agree, 0, 4);
    tcase_add_test(tcase, nothing_returns_when_clocks_are_set_back);
    tcase_add_test(tcase, a_crowded_vector_keeps_no_value);
    tcase_add_test(tcase, a_crowded_vector_is_no_reason_to_write);
    tcase_add_test(tcase, what_comes_late_is_stored_as_a_husk);
    tcase_add_test(tcase, a_clock_is_set_back);
    tcase_add_test(tcase, a_disk_that_refuses_is_tried_again);
    suite_add_tcase(suite, tcase);
    tcase = tcase_create("without memory");
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, whatever_fails_it_goes_in_the_end);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
