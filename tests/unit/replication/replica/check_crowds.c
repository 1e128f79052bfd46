/* replication/replica: a place takes only so many new keys (KEY_POSITION_MOST), but all that other replicas have. */
#include "replication/values/ring/key_order.h"
#include "tests/lib/crowd.h"
#include "tests/lib/node_rig_words.h"
#include "tests/lib/run.h"
#include "tests/unit/object_text.h"

static struct rig rig;

static void setup(void) {
    struct node_conf conf = rig_conf();
    rig_start_born(&rig, &conf, 2, true);
}

static void teardown(void) {
    ck_assert_uint_eq(rig.unanswered, 0);
    rig_settle(&rig);
    ck_assert_uint_eq(rig_stats(&rig).keys_in_flight, 0);
    rig_reset(&rig);
}

/* _i = 1: the node may look at the store's memory. */
START_TEST(places_take_only_so_many_new_keys) {
    struct node_conf conf = rig_conf();
    uint64_t tags[KEY_POSITION_MOST + 8];
    char key[CROWD_TWIN_BYTES + 1];
    conf.n = conf.r = conf.w = 1;
    rig_reset(&rig);
    rig_start_born(&rig, &conf, 0, false);
    if (_i == 1)
        rig_show_rows(&rig);
    for (unsigned n = 0; n < KEY_POSITION_MOST + 8; n++) {
        crowd_twin(n, key);
        tags[n] = rig_set(&rig, key, "v");
    }
    uint64_t other = rig_set(&rig, "other", "v");
    rig_settle(&rig);
    rig_expect(&rig, other, RD_OK);
    for (unsigned n = 0; n < KEY_POSITION_MOST + 8; n++) {
        crowd_twin(n, key);
        rig_expect(&rig, tags[n], n < KEY_POSITION_MOST ? RD_OK : RD_ECROWDED);
        ck_assert((rig_row(&rig, 0, key) != NULL) == (n < KEY_POSITION_MOST));
    }
    crowd_twin(0, key); /* what is there can be written */
    tags[0] = rig_set(&rig, key, "w");
    rig_settle(&rig);
    rig_expect(&rig, tags[0], RD_OK);
}
END_TEST

/* The store says that there is no row, and too many others. */
START_TEST(a_full_place_takes_what_others_have) {
    uint64_t tag = rig_set(&rig, "k", "v");
    rig_got(&rig, RD_ECROWDED);
    rig_check_error(&rig, tag, RD_ECROWDED,
                    "32 other keys have the same hash as this one, which happens only if somebody "
                    "chooses such names; nothing was written");
    ck_assert(!node_has_dirty_rows(rig.node));
    ck_assert_uint_eq(rig_waiting(&rig, 1, WIRE_KINDS), 0);
    struct object object = object_of("A1 | A1@9=a");
    struct buf bytes = {0};
    ck_assert_int_eq(object_encode(&object, &bytes), RD_OK);
    const struct wire_msg write = {.kind = WIRE_WRITE,
                                   .write = {.id = 9,
                                             .round = 1,
                                             .key = rig_slice("k"),
                                             .object = {buf_data(&bytes), buf_len(&bytes)}}};
    rig_say(&rig, 1, &write);
    rig_turn_end(&rig);
    rig_got(&rig, RD_ECROWDED);
    rig_settle(&rig);
    rig_check_stored(&rig, "k", "A1 | A1=a");
    buf_free(&bytes);
    object_free(&object);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("crowds");
    TCase *tcase = tcase_create("crowds");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_loop_test(tcase, places_take_only_so_many_new_keys, 0, 2);
    tcase_add_test(tcase, a_full_place_takes_what_others_have);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
