/* replication/layout: a status only rises, each place has one history, and whoever hears the same in any order knows the same. */
#include "replication/cluster/layout.h"

#include <string.h>

#include "base/prng.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

#define PLACES 12

static struct node_id name(unsigned i) {
    struct node_id id;
    memset(id.bytes, (int)(i * 7 + 1), sizeof(id.bytes));
    return id;
}

static bool raise_to(struct layout *layout, unsigned node, enum layout_status status) {
    struct node_id id = name(node);
    bool changed;
    ck_assert_int_eq(layout_raise(layout, &id, status, &changed), RD_OK);
    return changed;
}

static void give(struct layout *layout, uint32_t place, unsigned node) {
    struct node_id id = name(node);
    ck_assert_int_eq(layout_promise(layout, place, PLACES, node == 0 ? NULL : &id), RD_OK);
    layout_give(layout, place);
}

static void expect_holder(const struct layout *layout, uint32_t place, unsigned node) {
    struct node_id expected = name(node);
    const struct node_id *holder;
    ck_assert(layout_holder(layout, place, &holder));
    if (node == 0)
        ck_assert_ptr_null(holder);
    else
        ck_assert_mem_eq(holder->bytes, expected.bytes, NODE_ID_BYTES);
}

static struct resp_slice packed(const struct layout *layout, bool for_disk, struct buf *out) {
    buf_reset(out, 0);
    ck_assert_int_eq(layout_pack(layout, for_disk, out), RD_OK);
    return resp_slice_of(out);
}

static bool tell(struct layout *to, const struct layout *from) {
    struct buf bytes = {0};
    bool changed;
    ck_assert_int_eq(layout_merge(to, packed(from, false, &bytes), PLACES, 1, &changed), RD_OK);
    buf_free(&bytes);
    return changed;
}

START_TEST(a_status_only_rises) {
    struct layout layout = {0};
    struct node_id one = name(1), two = name(2);
    ck_assert_int_eq(layout_status(&layout, &one), LAYOUT_UNKNOWN);
    ck_assert(raise_to(&layout, 1, LAYOUT_MEMBER));
    uint64_t hash = layout.hash;
    ck_assert(!raise_to(&layout, 1, LAYOUT_JOINING) && !raise_to(&layout, 1, LAYOUT_MEMBER));
    ck_assert_uint_eq(layout.hash, hash);
    ck_assert(!layout_is_gone(&layout, &one));
    ck_assert(raise_to(&layout, 1, LAYOUT_LEFT) && raise_to(&layout, 2, LAYOUT_GIVEN_UP));
    ck_assert(layout_is_gone(&layout, &one) && layout_is_gone(&layout, &two));
    ck_assert(raise_to(&layout, 2, LAYOUT_TAKING)); /* it had got a place after all */
    ck_assert(!layout_is_gone(&layout, &two));
    layout_free(&layout);
}
END_TEST

START_TEST(news_of_a_place_void_its_promise) {
    struct layout heir = {0}, dead = {0};
    struct node_id two = name(2);
    give(&dead, 3, 1);
    ck_assert_int_eq(layout_promise(&heir, 3, PLACES, &two), RD_OK);
    ck_assert(tell(&heir, &dead));
    layout_give(&heir, 3);
    ck_assert_uint_eq(heir.hash, dead.hash);
    layout_free(&heir);
    layout_free(&dead);
}
END_TEST

START_TEST(a_place_goes_when_that_is_on_disk) {
    struct layout layout = {0}, disk = {0}, other = {0};
    struct buf bytes = {0};
    struct node_id one = name(1);
    const struct node_id *holder;
    bool changed;
    ck_assert(!layout_holder(&layout, 3, &holder));
    ck_assert_int_eq(layout_promise(&layout, 3, PLACES, &one), RD_OK);
    ck_assert(!layout_holder(&layout, 3, &holder)); /* for everybody it is as it was, */
    ck_assert(!tell(&other, &layout));
    ck_assert_int_eq(layout_merge(&disk, packed(&layout, true, &bytes), PLACES, 1, &changed),
                     RD_OK);
    expect_holder(&disk, 3, 1); /* but not after a restart */
    layout_give(&layout, 3);
    expect_holder(&layout, 3, 1);
    ck_assert_uint_eq(layout.hash, disk.hash);
    ck_assert(tell(&other, &layout));
    expect_holder(&other, 3, 1);
    give(&other, 3, 0); /* there is one home less */
    ck_assert(tell(&layout, &other) && !tell(&other, &layout));
    expect_holder(&layout, 3, 0);
    layout_free(&layout);
    layout_free(&disk);
    layout_free(&other);
    buf_free(&bytes);
}
END_TEST

/* Three nodes give away what they hold, and hear of each other what seeds say: in the end all know the same, by their hashes as by their bytes. */
START_TEST(whoever_hears_the_same_knows_the_same) {
    struct layout nodes[3] = {{0}};
    unsigned holder[PLACES];
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    for (unsigned i = 0; i < PLACES; i++)
        holder[i] = i % 3;
    for (unsigned step = 0; step < 200; step++) {
        unsigned a = (unsigned)prng_below(&prng, 3), b = (unsigned)prng_below(&prng, 3);
        uint32_t place = (uint32_t)prng_below(&prng, PLACES);
        if (prng_chance(&prng, 1, 3))
            (void)tell(&nodes[a], &nodes[b]);
        else if (prng_chance(&prng, 1, 4))
            (void)raise_to(&nodes[a], b, (enum layout_status)(1 + prng_below(&prng, LAYOUT_LEFT)));
        else if (holder[place] == a) {
            (void)tell(&nodes[b], &nodes[a]); /* the taker knows what it gets */
            give(&nodes[a], place, b + 1);
            (void)tell(&nodes[b], &nodes[a]);
            holder[place] = b;
        }
    }
    for (unsigned i = 0; i < 6; i++)
        (void)tell(&nodes[(i + 1) % 3], &nodes[i % 3]);
    for (unsigned i = 0; i < 3; i++) {
        struct layout fresh = {0};
        ck_assert_uint_eq(nodes[i].hash, nodes[0].hash);
        ck_assert_uint_eq(nodes[i].member_hash, nodes[0].member_hash);
        ck_assert(!tell(&nodes[i], &nodes[0]));
        (void)tell(&fresh, &nodes[i]);
        ck_assert_uint_eq(fresh.hash, nodes[0].hash);
        layout_free(&fresh);
        for (uint32_t place = 0; place < PLACES; place++) {
            const struct node_id *at;
            if (layout_holder(&nodes[i], place, &at))
                expect_holder(&nodes[i], place, holder[place] + 1);
        }
    }
    for (unsigned i = 0; i < 3; i++)
        layout_free(&nodes[i]);
}
END_TEST

static void make_some(struct layout *layout) {
    (void)raise_to(layout, 4, LAYOUT_MEMBER);
    (void)raise_to(layout, 2, LAYOUT_LEAVING);
    give(layout, 1, 4);
    give(layout, 7, 2);
    give(layout, 7, 4);
    give(layout, 11, 0);
}

/* Bytes that a seed has damaged are refused, or are some other layout; what is refused has changed nothing. */
START_TEST(noise_is_refused_or_makes_sense) {
    struct layout from = {0};
    struct buf bytes = {0};
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    make_some(&from);
    size_t len = packed(&from, false, &bytes).len;
    for (unsigned round = 0; round < 2000; round++) {
        struct layout to = {0}, again = {0};
        uint8_t copy[256];
        bool changed;
        ck_assert_uint_le(len, sizeof(copy));
        memcpy(copy, buf_data(&bytes), len);
        for (unsigned i = 0; i <= prng_below(&prng, 3); i++)
            copy[prng_below(&prng, len)] = (uint8_t)prng_below(&prng, 256);
        struct resp_slice noise = {copy, prng_chance(&prng, 1, 2) ? len : prng_below(&prng, len)};
        enum rd_err err = layout_merge(&to, noise, PLACES, 1, &changed);
        ck_assert(err == RD_OK || err == RD_EPROTO);
        if (err == RD_EPROTO)
            ck_assert(!changed && to.hash == 0 && to.member_count == 0 && to.places == NULL);
        (void)tell(&again, &to);
        ck_assert_uint_eq(again.hash, to.hash);
        layout_free(&to);
        layout_free(&again);
    }
    layout_free(&from);
    buf_free(&bytes);
}
END_TEST

START_TEST(without_memory_it_is_told_again) {
    struct layout from = {0};
    struct buf bytes = {0};
    make_some(&from);
    struct resp_slice all = packed(&from, false, &bytes);
    for (unsigned n = 1;; n++) {
        struct layout to = {0};
        bool changed;
        oom_fail_at(n);
        enum rd_err err = layout_merge(&to, all, PLACES, 1, &changed);
        bool failed = oom_stop();
        ck_assert_int_eq(err, failed ? RD_ENOMEM : RD_OK);
        ck_assert_int_eq(layout_merge(&to, all, PLACES, 1, &changed), RD_OK);
        ck_assert_uint_eq(to.hash, from.hash);
        layout_free(&to);
        if (!failed)
            break;
    }
    layout_free(&from);
    buf_free(&bytes);
}
END_TEST

/* One node has moved a place that the other, which has widened its layout, has not heard of. */
START_TEST(layouts_of_two_widths_merge) {
    struct replica_record record = {
        .version = 1, .step = REPLICAS_ANNOUNCED, .founded_n = 1, .old_n = 1};
    struct layout narrow = {0}, wide = {0};
    ck_assert_ptr_null(replica_table_parse(resp_slice_text("1"), &record.old_table));
    ck_assert_ptr_null(replica_table_parse(resp_slice_text("3"), &record.new_table));
    give(&narrow, 2, 1);
    give(&wide, 5, 2);
    ck_assert_int_eq(layout_set_record(&wide, &record, PLACES), RD_OK);
    ck_assert(tell(&wide, &narrow) && tell(&narrow, &wide) && !tell(&wide, &narrow));
    ck_assert_uint_eq(narrow.hash, wide.hash);
    expect_holder(&narrow, 2 * 3, 1);
    expect_holder(&narrow, 5 * 3, 2);
    layout_check(&narrow);
    layout_free(&narrow);
    layout_free(&wide);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("layout");
    TCase *tcase = tcase_create("layout");
    tcase_add_test(tcase, a_status_only_rises);
    tcase_add_test(tcase, a_place_goes_when_that_is_on_disk);
    tcase_add_test(tcase, news_of_a_place_void_its_promise);
    tcase_add_loop_test(tcase, whoever_hears_the_same_knows_the_same, 0, 20);
    tcase_add_loop_test(tcase, noise_is_refused_or_makes_sense, 0, 4);
    tcase_add_test(tcase, without_memory_it_is_told_again);
    tcase_add_test(tcase, layouts_of_two_widths_merge);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
