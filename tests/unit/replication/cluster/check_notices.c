/* replication/cluster/broadcast/notices and reap/expirations: one node of three, whose peers are
 * played. */
#include <stdio.h>
#include <string.h>

#include "tests/lib/node_rig_words.h"
#include "tests/lib/run.h"
#include "tests/unit/object_text.h"

#define START_MS 100000000
#define STAMP_COUNTER_BITS 16

static struct rig rig;

static void setup(void) {
    struct node_conf conf = rig_conf();
    rig_start_born(&rig, &conf, 2, true);
    rig_show_rows(&rig);
    rig.now.wall_us = UINT64_C(1000) * START_MS;
}

static void teardown(void) {
    rig_reset(&rig);
}

static void give(enum notice_kind kind, uint64_t classes) {
    const struct notice notice = {.kind = kind, .classes = classes};
    rig_step(&rig, &(struct event){.kind = EV_NOTICE, .notice = &notice});
}

/* The notices since the last look. */
static void expect_notices(const char *text) {
    ck_assert_int_eq(buf_append(&rig.notices, "", 1), RD_OK);
    ck_assert_str_eq((const char *)buf_data(&rig.notices), text);
    buf_truncate(&rig.notices, 0);
}

static void say_listen(unsigned peer, uint64_t number, bool listens, bool tracks) {
    struct wire_msg msg = {.kind = WIRE_LISTEN};
    msg.listen.number = number;
    msg.listen.listens = listens;
    msg.listen.tracks = tracks;
    rig_say(&rig, peer, &msg);
    rig_drop_frames(&rig);
}

static void say_classes(unsigned peer, uint64_t stamp, uint64_t classes) {
    struct wire_msg msg = {.kind = WIRE_CLASSES};
    msg.classes.stamp = stamp;
    msg.classes.classes = classes;
    rig_say(&rig, peer, &msg);
}

static void confirm(unsigned peer) {
    struct wire_msg msg = {.kind = WIRE_HEARD};
    msg.heard.number = rig.node->messages.listen;
    rig_say(&rig, peer, &msg);
}

static void track(void) {
    give(NOTICE_TRACK, 0);
    ck_assert_uint_eq(rig_take(&rig, 1, WIRE_LISTEN).listen.tracks, 1);
    confirm(1);
    ck_assert_uint_eq(rig.heard, 0);
    confirm(2);
    ck_assert_uint_eq(rig.heard, 1);
    buf_truncate(&rig.notices, 0);
    rig_drop_frames(&rig);
}

/* The peers answer the node's reads with `text`; NULL: they have what it has. */
static void answer_reads(const char *text) {
    rig_settle(&rig);
    rig_turn_end(&rig);
    rig_settle(&rig);
    for (unsigned peer = 1; peer <= 2; peer++) {
        while (rig.peers[peer] != 0 && rig_waiting(&rig, peer, WIRE_READ) > 0) {
            const struct wire_msg read = rig_take(&rig, peer, WIRE_READ);
            struct wire_msg same = {.kind = WIRE_READ_ANSWER, .read_answer.same = 1};
            same.read_answer.id = read.read.id;
            if (text == NULL) {
                rig_say(&rig, peer, &same);
            } else {
                rig_answer_read(&rig, peer, &read, text);
            }
        }
    }
    rig_settle(&rig);
    rig_turn_end(&rig);
}

/* A peer sends its copy, as for a write, a repair or a hint. */
static void store(const char *key, const char *text) {
    static uint64_t id;
    struct wire_msg msg = {.kind = WIRE_WRITE};
    struct object object = object_of(text);
    struct blob *row = NULL;
    ck_assert_int_eq(object_encode_blob(&object, &row), RD_OK);
    msg.write.id = ++id;
    msg.write.key = rig_slice(key);
    msg.write.object = (struct resp_slice){row->bytes, row->len};
    rig_say(&rig, 2, &msg);
    answer_reads(NULL);
    blob_unref(row);
    object_free(&object);
}

/* The same with a stamp of `wall_ms` in `format`. */
static void store_at(const char *key, const char *format, uint64_t wall_ms) {
    char text[80];
    const int head = (int)strcspn(format, "%");
    snprintf(text, sizeof text, "%.*s%llu%s", head, format,
             (unsigned long long)wall_ms << STAMP_COUNTER_BITS, format + head + strlen("%llu"));
    store(key, text);
}

static void play_with(uint64_t ms, const char *peers_have) {
    for (uint64_t passed = 0; passed < ms; passed += 50) {
        rig_elapse_probed(&rig, 50, 0);
        while (rig.scan_count > 0)
            rig_scanned(&rig, RD_OK);
        answer_reads(peers_have);
        rig_drop_frames(&rig);
    }
}

static void play(uint64_t ms) {
    play_with(ms, NULL);
}

START_TEST(stored_rows_are_reported_to_who_tracks) {
    store("a", "A1 | A1@5=1");
    ck_assert_uint_eq(rig_waiting(&rig, 1, WIRE_CHANGED), 0);
    say_listen(1, 5, false, true);
    say_listen(1, 4, true, false); /* overtaken */
    track();
    store("a", "A1 | A1@5=1"); /* nothing new */
    store("a", "A2 | A2@6=2");
    store("b", "A1 | | deleted 7"); /* there was no row, but another replica may have a value */
    expect_notices("changed:a changed:b ");
    ck_assert_uint_eq(rig_waiting(&rig, 1, WIRE_CHANGED), 2);
    ck_assert_uint_eq(rig_waiting(&rig, 2, WIRE_CHANGED), 0);
    struct wire_msg msg = rig_take(&rig, 1, WIRE_CHANGED);
    rig_say(&rig, 1, &msg); /* what it sends it also understands */
    expect_notices("changed:a ");
}
END_TEST

START_TEST(caches_are_emptied_around_a_lost_link) {
    track();
    rig_cut(&rig, 1);
    expect_notices("all ");
    rig_link(&rig, 1, true);
    expect_notices("");
    confirm(1);
    expect_notices("all ");
    confirm(1);
    expect_notices("");
}
END_TEST

START_TEST(a_late_answer_empties_them_too) {
    give(NOTICE_TRACK, 0);
    confirm(1);
    play(MESSAGES_PATIENCE_US / 1000 + 100);
    ck_assert_uint_eq(rig.heard, 1);
    buf_truncate(&rig.notices, 0);
    confirm(2);
    expect_notices("all ");
}
END_TEST

START_TEST(the_newest_classes_win) {
    give(NOTICE_CLASSES, 5);
    uint64_t stamp = rig_take(&rig, 1, WIRE_CLASSES).classes.stamp;
    say_classes(1, stamp - 1, 7);
    say_classes(1, stamp, 4);
    expect_notices("");
    say_classes(1, stamp, 6);
    say_classes(1, stamp + 1000000, 3); /* of a clock that is ahead */
    expect_notices("classes:6 classes:3 ");
    rig_drop_frames(&rig);
    give(NOTICE_CLASSES, 1);
    ck_assert_uint_gt(rig_take(&rig, 2, WIRE_CLASSES).classes.stamp, stamp + 1000000);
}
END_TEST

/* A key of which this node is the first home replica, or is not. */
static const char *key_with(bool first, char out[16]) {
    uint16_t homes[PREFLIST_MAX_N];
    size_t count = 0;
    unsigned nth = 0;
    do {
        rig_key(&rig, true, nth++, out);
        node_preflist(rig.node, node_conf_partition(&rig.conf, rig_slice(out)), homes,
                      PREFLIST_MAX_N, &count);
    } while ((homes[0] == MEMBER_SELF) != first);
    return out;
}

START_TEST(the_first_home_announces_an_expiry) {
    char first[16], other[16], text[64];
    snprintf(text, sizeof text, "expired:%s ", key_with(true, first));
    give(NOTICE_OWN_CLASSES, 1);
    say_listen(1, 1, true, false);
    play(100);
    store(first, "A1 | A1@5=v/100001000");
    store(key_with(false, other), "A1 | A1@5=v/100001000");
    play(800);
    expect_notices("");
    play(300);
    expect_notices(text);
    store(first, "A2 | A2@6=v/100001100"); /* it has expired when it comes */
    expect_notices(text);
    store(first, "A3 | A3@7=v/100001210");
    rig.now.wall_us += 20000;
    store_at(first, "A4 | A4@%llu=v/100002000",
             START_MS + 1220); /* replaced before the next walk */
    expect_notices(text);
    store_at(first, "A5 | A5@%llu=v", START_MS + 1221); /* replaced in time */
    play(600);
    expect_notices("");
    play(900); /* the first home of the other key has not said that it has announced that */
    (void)snprintf(text, sizeof text, "expired:%s ", other);
    expect_notices(text);
}
END_TEST

/* The node's own copy has expired. */
START_TEST(an_expiry_that_others_know_better_is_not_announced) {
    static const char *const newer[] = {"A2 | A2@6=v/100900000", "A1 | | deleted 7"};
    char first[16];
    give(NOTICE_OWN_CLASSES, 1);
    say_listen(1, 1, true, false);
    store(key_with(true, first), "A1 | A1@5=v/100000200");
    if (_i == 2) {
        rig_cut(&rig, 1);
        rig_cut(&rig, 2);
    }
    play_with(500, newer[_i % 2]);
    expect_notices("");
}
END_TEST

/* Two writes replace an expired copy. The first may have renewed it, unless the node has been in
 * touch with its peers since that copy was written. */
START_TEST(a_replaced_copy_is_announced_if_no_write_was_missed) {
    char first[16];
    char text[64];
    snprintf(text, sizeof text, "expired:%s ", key_with(true, first));
    give(NOTICE_OWN_CLASSES, 1);
    say_listen(1, 1, true, false);
    play(500);
    store_at(first, "A1 | A1@%llu=v/100000510", _i == 0 ? START_MS + 500 : START_MS - 500);
    rig.now.wall_us += 20000;
    store_at(first, "A3 | A3@%llu=v", START_MS + 520);
    expect_notices(_i == 0 ? text : "");
}
END_TEST

/* Short names that expire one after the other were once taken for each other's repetitions. */
START_TEST(each_of_many_short_keys_is_announced) {
    unsigned announced = 0;
    give(NOTICE_OWN_CLASSES, 1);
    give(NOTICE_TRACK, 0);
    rig_step(&rig, &(struct event){.kind = EV_LISTEN, .listens = true});
    rig.node->core.conf.r = 1;
    rig_cut(&rig, 1);
    rig_cut(&rig, 2); /* so this node is the first home of all */
    play(100);
    for (int i = 10; i < 100; i++) {
        char key[16], text[64];
        snprintf(key, sizeof key, "m%d", i);
        snprintf(text, sizeof text, "A1 | A1@5=v/%d", START_MS + 500 + i);
        rig_put_object(&rig, key, text);
    }
    play(1000);
    ck_assert_int_eq(buf_append(&rig.notices, "", 1), RD_OK);
    const char *at = (const char *)buf_data(&rig.notices);
    for (; (at = strstr(at, "expired:")) != NULL; at++)
        announced++;
    ck_assert_uint_eq(announced, 90);
}
END_TEST

/* The row is due when the older sibling expires; the key is there until the newer one does. */
START_TEST(the_newest_sibling_decides) {
    char first[16], text[64];
    snprintf(text, sizeof text, "expired:%s ", key_with(true, first));
    give(NOTICE_OWN_CLASSES, 1);
    say_listen(1, 1, true, false);
    store(first, "A1 B1 | A1@5=old/100000200 B1@6=new/100000800");
    play(700);
    expect_notices("");
    if (_i == 1)
        store(first, "A2 B1 | A2@7=renewed");
    play(300);
    expect_notices(_i == 0 ? text : "");
}
END_TEST

START_TEST(the_older_sibling_has_expired_before_anybody_listens) {
    char first[16], text[64];
    snprintf(text, sizeof text, "expired:%s ", key_with(true, first));
    give(NOTICE_OWN_CLASSES, 1);
    store(first, "A1 B1 | A1@5=old/100000200 B1@6=new/100000800");
    play(400);
    say_listen(1, 1, true, false);
    play(600);
    expect_notices(text);
}
END_TEST

START_TEST(a_key_has_one_deadline_as_long_as_it_needs_it) {
    char first[16];
    give(NOTICE_OWN_CLASSES, 1);
    say_listen(1, 1, true, false);
    store(key_with(true, first), "A1 B1 | A1@5=old/100000100 B1@6=new/100900000");
    play(300);
    store(first, "A1 B2 | A1@5=old/100000100 B2@7=newer/100800000");
    ck_assert_uint_eq(rig.node->expirations.keys.count, 1);
    store(first, "A1 B3 | B3@8=alone/100800000");
    ck_assert_uint_eq(rig.node->expirations.keys.count, 0);
}
END_TEST

static uint64_t count_none(void *arg, uint16_t first_slot, uint16_t last_slot) {
    (void)arg, (void)first_slot, (void)last_slot;
    return 0;
}

static uint64_t expiring(void) {
    return node_database(rig.node, 0).expiring;
}

/* Rows change behind the position of the walk that counts them, and ahead of it. */
START_TEST(keys_with_a_ttl_are_counted_as_they_are_stored) {
    enum { KEYS = SCAN_MAX_ROWS + 10 };
    struct due_count *count = &rig.node->reap.expiring;
    for (int i = 0; i < KEYS; i++) {
        char key[16], text[64];
        snprintf(key, sizeof key, "k%d", i);
        snprintf(text, sizeof text, "A1 | A1@5=v/%d", START_MS + 100000 + i);
        rig_put_object(&rig, key, text);
    }
    rig.node->core.view.live_count = count_none; /* without it nothing is counted */
    node_count_expiring(rig.node);
    while (!count->walk.walking)
        play(50);
    store("k0", "A2 | A2@6=v");
    store("k1", "A2 | A2@6=v/100900000");
    store("k260", "A2 | | deleted 7");
    store("k261", "A2 | A2@6=v/100050000");
    store("soon", "A1 | A1@5=v/100002000");
    play(100);
    ck_assert(!count->walk.walking);
    ck_assert_uint_eq(expiring(), KEYS - 1);
    store("k2", "A2 | A2@6=v");
    ck_assert_uint_eq(expiring(), KEYS - 2);
    play(3000);
    node_count_expiring(rig.node);
    play(2000);
    ck_assert_uint_eq(expiring(), KEYS - 3);
}
END_TEST

/* Any bytes are either a list of keys, or end the link. */
START_TEST(malformed_lists_end_the_link) {
    struct wire_msg msg = {.kind = WIRE_CHANGED};
    struct buf keys = {0};
    struct prng prng;
    uint8_t bytes[64];
    unsigned refused = 0;
    prng_seed(&prng, 1);
    track();
    ck_assert_int_eq(client_reply_add_key(&keys, rig_slice("key")), RD_OK);
    ck_assert_int_eq(client_reply_add_key(&keys, rig_slice("8 bytes.")), RD_OK);
    for (int i = 0; i < 200; i++) {
        uint64_t link = rig.peers[1];
        memcpy(bytes, buf_data(&keys), buf_len(&keys));
        bytes[prng_below(&prng, buf_len(&keys))] = (uint8_t)prng_below(&prng, 256);
        msg.changed.keys = (struct resp_slice){bytes, buf_len(&keys) - prng_below(&prng, 2)};
        rig_say(&rig, 1, &msg);
        if (rig_closed(&rig, link)) {
            refused++;
            rig_link(&rig, 1, true);
        }
        rig_drop_frames(&rig);
    }
    ck_assert(refused > 50 && refused < 200);
    buf_free(&keys);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("notices");
    TCase *tcase = tcase_create("notices");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, stored_rows_are_reported_to_who_tracks);
    tcase_add_test(tcase, caches_are_emptied_around_a_lost_link);
    tcase_add_test(tcase, a_late_answer_empties_them_too);
    tcase_add_test(tcase, the_newest_classes_win);
    tcase_add_test(tcase, the_first_home_announces_an_expiry);
    tcase_add_loop_test(tcase, an_expiry_that_others_know_better_is_not_announced, 0, 3);
    tcase_add_loop_test(tcase, a_replaced_copy_is_announced_if_no_write_was_missed, 0, 2);
    tcase_add_test(tcase, each_of_many_short_keys_is_announced);
    tcase_add_loop_test(tcase, the_newest_sibling_decides, 0, 2);
    tcase_add_test(tcase, the_older_sibling_has_expired_before_anybody_listens);
    tcase_add_test(tcase, a_key_has_one_deadline_as_long_as_it_needs_it);
    tcase_add_test(tcase, keys_with_a_ttl_are_counted_as_they_are_stored);
    tcase_add_test(tcase, malformed_lists_end_the_link);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
