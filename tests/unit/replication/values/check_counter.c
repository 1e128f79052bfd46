/* Counters in strings (values/counter.h, counting.h, floors.h, amount.h) against a model that
 * keeps each increment by itself. */
#include "replication/values/counter.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "replication/values/counting.h"
#include "replication/values/object_elements.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define OK(call) MUST((call) == RD_OK)

#define NOW_MS 1000
#define REPLICAS 3
#define STEPS 120

/* A copy of a key, and who writes it. */
struct copy {
    struct object object;
    struct actor actor;
    bool agreed, has_far, has_span;
    uint64_t later_ms; /* its clock shows so much more than NOW_MS */
};

static struct resp_slice slice_of(const char *text) {
    return (struct resp_slice){(const uint8_t *)text, strlen(text)};
}

static struct dot next_dot(const struct copy *copy) {
    return (struct dot){copy->actor, version_get(&copy->object.version, &copy->actor) + 1};
}

static uint64_t now_of(const struct copy *copy) {
    return NOW_MS + copy->later_ms;
}

/* What a reader sees. */
struct view {
    char text[64]; /* "": nothing */
    uint64_t expires_ms;
};

static struct view view_of(const struct copy *copy) {
    struct object object;
    struct view view = {"", 0};
    OK(object_copy(&copy->object, &object));
    OK(counter_fold_string(&object, now_of(copy)));
    const struct sibling *winner = object_winner(&object, now_of(copy));
    if (winner != NULL) {
        snprintf(view.text, sizeof view.text, "%.*s", (int)winner->value->len,
                 (const char *)winner->value->bytes);
        view.expires_ms = winner->expires_ms;
    }
    object_free(&object);
    return view;
}

static void expect_shown(const struct copy *copy, const char *wanted) {
    const struct view view = view_of(copy);
    ck_assert_str_eq(view.text, wanted);
}

/* The object is what its bytes say. */
static void check_bytes(const struct object *object) {
    struct blob *row;
    struct object read;
    object_check(object);
    OK(object_encode_blob(object, &row));
    OK(object_decode(row->bytes, row->len, &read));
    MUST(object_digest(&read) == object_digest(object));
    object_free(&read);
    blob_unref(row);
}

/* SET, or DEL if `text` is NULL. */
static void set(struct copy *copy, const char *text, uint64_t stamp) {
    struct object *object = &copy->object;
    const struct dot dot = next_dot(copy);
    struct blob *floors, *value = NULL;
    struct context all = {0};
    OK(counting_floors_after(object, NULL, text != NULL, &copy->actor, now_of(copy), &floors));
    OK(text != NULL ? blob_new(text, strlen(text), &value) : object_context(object, &all));
    OK(text != NULL
           ? object_overwrite(object, &(struct dot){dot.actor, dot.counter + 1}, stamp, value, 0)
           : object_remove(object, &all, stamp, NULL));
    OK(counting_leave_floors(object, floors, &dot, stamp));
    blob_unref(floors);
    blob_unref(value);
    context_free(&all);
    check_bytes(object);
}

/* The change that makes `text` the value, as `increment` says. */
static struct counter_change change_of(const struct copy *copy, const char *text,
                                       struct increment increment) {
    const uint64_t expires_ms = view_of(copy).expires_ms;
    return (struct counter_change){.increment = increment,
                                   .value = slice_of(text),
                                   .was_ms = expires_ms,
                                   .expires_ms = expires_ms,
                                   .lag_ms = copy->has_span,
                                   .is_agreed = copy->agreed,
                                   .has_far = copy->has_far};
}

static void write_change(struct copy *copy, const struct counter_change *change, uint64_t stamp) {
    struct dot dot = next_dot(copy);
    OK(counting_write(&copy->object, change, stamp, now_of(copy), &dot));
    MUST(object_has_dot(&copy->object, &dot) && dot.counter + 1 == next_dot(copy).counter);
    check_bytes(&copy->object);
}

static void put(struct copy *copy, const char *text, struct increment increment, uint64_t stamp) {
    const struct counter_change change = change_of(copy, text, increment);
    write_change(copy, &change, stamp);
}

static void add(struct copy *copy, long long step, uint64_t stamp) {
    struct view view = view_of(copy);
    snprintf(view.text, sizeof view.text, "%lld", strtoll(view.text, NULL, 10) + step);
    put(copy, view.text, increment_whole(step), stamp);
}

static void expire(struct copy *copy, uint64_t expires_ms, uint64_t stamp) {
    struct counter_change change = change_of(copy, "", (struct increment){.adds = false});
    change.expires_ms = expires_ms;
    write_change(copy, &change, stamp);
}

/* ---- against the model ----------------------------------------------------------------------- */

/* What step i has written, and what each replica knows of it. */
struct model {
    struct {
        long long base, step;
    } writes[STEPS];
    enum { UNKNOWN, THERE, GONE } bases[REPLICAS][STEPS], steps[REPLICAS][STEPS];
};

static void model_remove(struct model *model, size_t r) {
    for (size_t i = 0; i < STEPS; i++) {
        if (model->bases[r][i] == THERE)
            model->bases[r][i] = GONE;
        if (model->steps[r][i] == THERE)
            model->steps[r][i] = GONE;
    }
}

/* An increment drops all bases but the newest. */
static void model_choose_base(struct model *model, size_t r) {
    bool met = false;
    for (size_t i = STEPS; i-- > 0;)
        if (model->bases[r][i] == THERE) {
            model->bases[r][i] = met ? GONE : THERE;
            met = true;
        }
}

static bool model_agrees(const struct model *model, size_t r, const struct copy *copy) {
    long long base = 0, sum = 0;
    bool there = false;
    char wanted[64] = "";
    for (size_t i = 0; i < STEPS; i++) {
        base = model->bases[r][i] == THERE ? model->writes[i].base : base;
        sum += model->steps[r][i] == THERE ? model->writes[i].step : 0;
        there |= model->bases[r][i] == THERE || model->steps[r][i] == THERE;
    }
    if (there)
        snprintf(wanted, sizeof wanted, "%lld", base + sum);
    const struct view view = view_of(copy);
    return strcmp(view.text, wanted) == 0;
}

static void merge(struct model *model, struct copy *copies, size_t to, size_t from) {
    if (to != from)
        OK(object_merge(&copies[to].object, &copies[from].object, NULL));
    for (size_t i = 0; i < STEPS; i++) {
        if (model->bases[to][i] < model->bases[from][i])
            model->bases[to][i] = model->bases[from][i];
        if (model->steps[to][i] < model->steps[from][i])
            model->steps[to][i] = model->steps[from][i];
    }
}

/* An increment, a SET, a deletion, or one of the latter and an increment in one write. */
static void write_any(struct model *model, struct copy *copy, size_t r, size_t i,
                      struct prng *prng) {
    uint64_t drawn = prng_below(prng, 10), stamp = 1 + i;
    long long base = drawn % 2 == 0 ? 0 : (long long)prng_below(prng, 1000000);
    long long step = drawn < 2 ? 0 : (long long)prng_below(prng, 2000) - 1000;
    struct increment increment = increment_whole(step);
    char text[64];
    snprintf(text, sizeof text, "%lld", base + step);
    increment.from = drawn == 2 ? INCREMENT_FROM_NOTHING : INCREMENT_FROM_WRITTEN;
    if (drawn < 4)
        model_remove(model, r);
    else
        model_choose_base(model, r);
    if (drawn < 2)
        set(copy, drawn == 0 ? NULL : text, stamp);
    else if (drawn < 4)
        put(copy, text, increment, stamp);
    else
        add(copy, step, stamp);
    model->writes[i].base = base;
    model->writes[i].step = step;
    model->bases[r][i] = drawn == 1 || drawn == 3 ? THERE : UNKNOWN;
    model->steps[r][i] = drawn >= 2 ? THERE : UNKNOWN;
}

START_TEST(each_increment_counts_until_a_removal_has_seen_it) {
    struct model model = {0};
    struct copy copies[REPLICAS];
    struct prng prng;
    size_t wrong = 0;
    prng_seed(&prng, (uint64_t)_i);
    for (size_t r = 0; r < REPLICAS; r++)
        copies[r] = (struct copy){.actor = {r + 1, 1}};
    for (size_t i = 1; i < STEPS; i++) {
        size_t r = prng_below(&prng, REPLICAS);
        if (prng_chance(&prng, 1, 2))
            merge(&model, copies, r, prng_below(&prng, REPLICAS));
        copies[r].actor.epoch += prng_chance(&prng, 1, 12);
        wrong += !model_agrees(&model, r, &copies[r]);
        write_any(&model, &copies[r], r, i, &prng);
        wrong += !model_agrees(&model, r, &copies[r]);
    }
    ck_assert_uint_eq(wrong, 0);
    for (size_t r = 0; r < REPLICAS; r++)
        object_free(&copies[r].object);
}
END_TEST

/* ---- numbers --------------------------------------------------------------------------------- */

/* Two copies of a string that holds `base`. */
static void begin_two(struct copy two[2], const char *base) {
    two[0] = (struct copy){.actor = {1, 1}};
    two[1] = (struct copy){.actor = {2, 1}};
    set(&two[0], base, 1);
    OK(object_merge(&two[1].object, &two[0].object, NULL));
}

/* Merges both into the first. */
static void end_two(struct copy two[2], const char *wanted) {
    OK(object_merge(&two[0].object, &two[1].object, NULL));
    expect_shown(&two[0], wanted);
    object_free(&two[0].object);
    object_free(&two[1].object);
}

START_TEST(fractions_are_shown_as_their_writer_rounded_them) {
    struct copy two[2];
    begin_two(two, "100000000000000000000000");
    put(&two[0], "0", increment_real(-1e23L, 0), 2);
    put(&two[0], "0.25", increment_real(0.25L, 0.25L), 3); /* too little for its sum */
    end_two(two, "0.25");
    begin_two(two, "0.5");
    put(&two[0], "0.6", increment_real(0.1L, 0.6L), 2);
    put(&two[1], "0.7", increment_real(0.2L, 0.7L), 3);
    end_two(two, "0.8");
}
END_TEST

START_TEST(a_sum_beyond_64_bits_does_not_wrap) {
    struct copy two[2];
    begin_two(two, "-9223372036854775800");
    add(&two[0], -8, 2);
    add(&two[1], -8, 3);
    end_two(two, "-9223372036854775816");
}
END_TEST

START_TEST(of_a_text_and_an_increment_the_newer_is_shown) {
    struct copy two[2];
    begin_two(two, "5");
    set(&two[0], "text", 3);
    add(&two[1], 1, _i == 0 ? 2 : 4);
    end_two(two, _i == 0 ? "text" : "1");
}
END_TEST

/* ---- expiry ---------------------------------------------------------------------------------- */

/* Both have the base 5, and a part of each that adds 1. */
static void begin_counting(struct copy two[2]) {
    begin_two(two, "5");
    add(&two[0], 1, 2);
    add(&two[1], 1, 3);
    OK(object_merge(&two[0].object, &two[1].object, NULL));
    OK(object_merge(&two[1].object, &two[0].object, NULL));
}

START_TEST(an_expiry_outlasts_increments) {
    struct copy two[2];
    begin_counting(two);
    expire(&two[0], NOW_MS + 50, 4);
    add(&two[0], 1, 5);
    OK(object_merge(&two[1].object, &two[0].object, NULL));
    two[1].actor.epoch++;
    add(&two[1], 1, 6);
    two[1].later_ms = 50;
    expect_shown(&two[1], "9");
    ck_assert_uint_eq(view_of(&two[1]).expires_ms, NOW_MS + 50);
    two[0].later_ms = 51;
    end_two(two, "");
}
END_TEST

/* _i: 1 if the other one counts after the deadline. */
START_TEST(an_expire_with_a_span_takes_concurrent_increments) {
    struct copy two[2];
    begin_counting(two);
    two[0].has_span = true;
    expire(&two[0], NOW_MS + 50, 4);
    add(&two[0], 1, 5);
    add(&two[1], 10, _i == 0 ? 6 : (uint64_t)(NOW_MS + 60) << 16);
    two[0].later_ms = 70;
    end_two(two, "");
}
END_TEST

/* _i: 1 if the increment is written at level 6. Release 0.5.0 let it outlive the SET. */
START_TEST(an_increment_goes_with_a_concurrent_set_ex) {
    struct copy two[2];
    begin_two(two, "5");
    set(&two[0], "7", 2);
    two[0].object.siblings[0].expires_ms = NOW_MS + 50;
    two[1].has_span = _i == 1;
    add(&two[1], 10, 3);
    two[0].later_ms = 51;
    end_two(two, _i == 1 ? "" : "10");
}
END_TEST

/* Each window of a rate limiter. _i: 1 if all replicas have each write before the next. */
START_TEST(only_the_last_expired_parts_are_kept) {
    struct copy two[2];
    begin_two(two, "0");
    two[0].has_span = true;
    two[0].agreed = _i == 1;
    for (uint64_t window = 0; window < 5; window++) {
        two[0].later_ms = 100 * window;
        add(&two[0], 1, 10 * window + 2);
        OK(object_merge(&two[1].object, &two[0].object, NULL));
        expect_shown(&two[1], "1"); /* although its clock stands still */
        expire(&two[0], now_of(&two[0]) + 50, 10 * window + 3);
        add(&two[0], 1, 10 * window + 4);
    }
    ck_assert_uint_eq(two[0].object.count, _i == 1 ? 2 : 4);
    end_two(two, "2");
}
END_TEST

/* GET finds it without decoding the row. */
START_TEST(a_renewed_string_stays_cheap) {
    char text[1000] = "";
    struct copy two[2];
    struct object_glance glance;
    struct blob *row = NULL;
    memset(text, 'v', sizeof text - 1);
    begin_two(two, text);
    two[0].has_span = true;
    expire(&two[0], NOW_MS + 20, 4);
    expire(&two[0], NOW_MS + 50, 5);
    OK(object_encode_blob(&two[0].object, &row));
    OK(object_glance(row->bytes, row->len, NOW_MS + 50, &glance));
    MUST(glance.found && glance.count == 1 && resp_slice_equal(glance.value, slice_of(text)));
    OK(object_glance(row->bytes, row->len, NOW_MS + 51, &glance));
    MUST(!glance.found && glance.expires_ms == NOW_MS + 50);
    blob_unref(row);
    two[0].later_ms = 51;
    end_two(two, "");
}
END_TEST

/* This and the next are about expiries without a span, which keep their meaning. */
START_TEST(an_expire_takes_only_what_it_has_seen) {
    struct copy two[2];
    begin_counting(two);
    expire(&two[0], NOW_MS + 50, 4);
    add(&two[1], 10, 5);
    two[0].later_ms = 51;
    end_two(two, "10");
}
END_TEST

START_TEST(the_newest_expire_counts) {
    struct copy two[2];
    begin_counting(two);
    expire(&two[0], NOW_MS + 50, 4);
    OK(object_merge(&two[1].object, &two[0].object, NULL));
    expire(&two[0], NOW_MS + 20, _i == 0 ? 5 : 7);
    expire(&two[1], 0, 6);
    two[0].later_ms = 51;
    end_two(two, _i == 0 ? "7" : "");
}
END_TEST

/* The other one has missed the EXPIRE, and goes on with its part. */
START_TEST(an_expired_counter_begins_anew) {
    struct copy two[2];
    begin_counting(two);
    expire(&two[0], NOW_MS + 50, 4);
    two[0].later_ms = two[1].later_ms = 51;
    add(&two[0], 100, 5);
    expect_shown(&two[0], "100");
    ck_assert_uint_eq(view_of(&two[0]).expires_ms, 0);
    add(&two[1], 10, 6);
    end_two(two, "110");
}
END_TEST

/* ---- bounds ---------------------------------------------------------------------------------- */

static uint32_t floor_count(const struct copy *copy) {
    struct floors floors;
    OK(floors_of(&copy->object, NOW_MS, 0, &floors));
    uint32_t count = floors.count;
    floors_free(&floors);
    return count;
}

START_TEST(floors_go_when_nobody_can_need_them) {
    struct copy two[2];
    begin_two(two, "1");
    for (unsigned i = 0; i < 2 * COUNTING_FLOORS; i++) {
        two[0].actor.epoch++;
        add(&two[0], 1, 2 + i);
    }
    OK(object_merge(&two[1].object, &two[0].object, NULL));
    set(&two[1], NULL, 1000);
    add(&two[1], 1, 1001);
    ck_assert_uint_eq(floor_count(&two[1]), 2 * COUNTING_FLOORS);
    OK(object_merge(&two[0].object, &two[1].object, NULL));
    add(&two[0], 1, 1002); /* the actor of one has seen it */
    ck_assert_uint_eq(floor_count(&two[0]), 2 * COUNTING_FLOORS - 1);
    two[0].agreed = true;
    add(&two[0], 1, 1003);
    ck_assert_uint_eq(floor_count(&two[0]), 0);
    end_two(two, "3");
}
END_TEST

/* The first one is never heard of until the end, and has the later stamp. */
START_TEST(of_two_gatherings_the_one_with_more_wins) {
    struct copy two[2];
    begin_two(two, "1000");
    for (unsigned i = 0; i < COUNTING_PARTS; i++) {
        two[0].actor.epoch++;
        add(&two[0], 1, 100 + i);
    }
    OK(object_merge(&two[1].object, &two[0].object, NULL));
    add(&two[0], 10, 200);
    two[0].actor.epoch++;
    two[0].agreed = two[1].agreed = true;
    add(&two[1], 100, 9000);
    add(&two[0], 200, 300);
    ck_assert_uint_eq(object_count_values(&two[0].object), 1);
    ck_assert_uint_eq(two[0].object.count, 3); /* base, part, floors */
    end_two(two, "1314");
}
END_TEST

/* Both hold 1000 and five parts of 1, the newest of which is of the first one's actor. */
static void begin_crowded_regions(struct copy two[2]) {
    begin_two(two, "1000");
    add(&two[1], 1, 50);
    OK(object_merge(&two[0].object, &two[1].object, NULL));
    for (unsigned i = 0; i < COUNTING_PARTS; i++) {
        two[0].actor.epoch++;
        add(&two[0], 1, 100 + i);
    }
    OK(object_merge(&two[1].object, &two[0].object, NULL));
    two[0].agreed = two[1].agreed = two[0].has_far = two[1].has_far = true;
}

START_TEST(another_region_may_do_anything_beside_a_gathering) {
    static const char *const wanted[] = {"30", "37", "1135", "130"};
    struct copy two[2];
    begin_crowded_regions(two);
    add(&two[0], 10, 300);
    ck_assert_uint_eq(two[0].object.count, 4); /* base, sum, part, floors */
    expect_shown(&two[0], "1015");
    add(&two[0], 20, 301);
    if (_i != 2)
        set(&two[1], _i == 1 ? "7" : NULL, 200);
    if (_i >= 2)
        add(&two[1], 100, 201);
    end_two(two, wanted[_i]);
}
END_TEST

START_TEST(a_gathering_keeps_what_was_removed_of_its_own_part) {
    struct copy two[2];
    begin_two(two, "0");
    two[0].has_far = true;
    for (unsigned i = 0; i < COUNTING_PARTS; i++) {
        two[1].actor.epoch++;
        add(&two[1], 1, 10 + i);
    }
    struct copy remover = {.actor = {3, 1}};
    add(&two[0], 500, 20);
    OK(object_merge(&remover.object, &two[0].object, NULL));
    set(&remover, NULL, 21);
    add(&two[0], 10, 22);
    OK(object_merge(&two[0].object, &remover.object, NULL));
    OK(object_merge(&two[0].object, &two[1].object, NULL));
    object_free(&remover.object);
    two[0].agreed = true;
    add(&two[0], 100, 23);
    ck_assert_uint_eq(two[0].object.count, 3); /* sum, part, floors */
    end_two(two, "114");
}
END_TEST

/* ---- errors ---------------------------------------------------------------------------------- */

START_TEST(without_memory_nothing_changes) {
    struct copy two[2];
    struct increment increment = increment_whole(2);
    enum rd_err err = RD_ENOMEM;
    begin_two(two, "1");
    add(&two[0], 1, 2);
    two[0].actor.epoch++;
    increment.from = INCREMENT_FROM_WRITTEN;
    struct counter_change change = change_of(&two[0], "9", increment);
    change.expires_ms = NOW_MS + 50;
    for (unsigned n = 1; err != RD_OK; n++) {
        struct dot dot = next_dot(&two[0]);
        expect_shown(&two[0], "2");
        oom_fail_at(n);
        err = counting_write(&two[0].object, &change, 3, NOW_MS, &dot);
        oom_stop();
        ck_assert(err == RD_OK || err == RD_ENOMEM);
    }
    end_two(two, "9");
}
END_TEST

/* Whatever a peer sends as a part or as floors is refused, or is read without harm. */
START_TEST(damaged_parts_and_floors_do_no_harm) {
    struct copy two[2];
    struct prng prng;
    unsigned refused = 0, taken = 0;
    prng_seed(&prng, 1);
    begin_two(two, "1");
    put(&two[0], "1.5", increment_real(0.5L, 1.5L), 2);
    OK(object_merge(&two[1].object, &two[0].object, NULL));
    set(&two[1], "7", 3);
    put(&two[0], "2", increment_real(0.5L, 2), 4);
    OK(object_merge(&two[0].object, &two[1].object, NULL));
    for (unsigned i = 0; i < 3000; i++) {
        struct blob *value = two[0].object.siblings[prng_below(&prng, 3)].value;
        size_t at = prng_below(&prng, value->len);
        uint8_t was = value->bytes[at];
        struct buf row = {0};
        struct copy read = {.agreed = false};
        value->bytes[at] = (uint8_t)prng_u64(&prng);
        OK(object_encode(&two[0].object, &row));
        bool good = object_decode(buf_data(&row), buf_len(&row), &read.object) == RD_OK;
        refused += !good;
        taken += good && view_of(&read).text[0] != 0;
        value->bytes[at] = was;
        object_free(&read.object);
        buf_free(&row);
    }
    ck_assert(refused > 0 && taken > 0);
    end_two(two, "7.5");
}
END_TEST

int main(void) {
    Suite *suite = suite_create("counter");
    TCase *tcase = tcase_create("counter");
    tcase_add_loop_test(tcase, each_increment_counts_until_a_removal_has_seen_it, 0,
                        test_long() ? 1500 : 60);
    tcase_add_test(tcase, fractions_are_shown_as_their_writer_rounded_them);
    tcase_add_test(tcase, a_sum_beyond_64_bits_does_not_wrap);
    tcase_add_loop_test(tcase, of_a_text_and_an_increment_the_newer_is_shown, 0, 2);
    tcase_add_test(tcase, an_expiry_outlasts_increments);
    tcase_add_loop_test(tcase, an_expire_with_a_span_takes_concurrent_increments, 0, 2);
    tcase_add_test(tcase, a_renewed_string_stays_cheap);
    tcase_add_loop_test(tcase, an_increment_goes_with_a_concurrent_set_ex, 0, 2);
    tcase_add_loop_test(tcase, only_the_last_expired_parts_are_kept, 0, 2);
    tcase_add_test(tcase, an_expire_takes_only_what_it_has_seen);
    tcase_add_loop_test(tcase, the_newest_expire_counts, 0, 2);
    tcase_add_test(tcase, an_expired_counter_begins_anew);
    tcase_add_test(tcase, floors_go_when_nobody_can_need_them);
    tcase_add_test(tcase, of_two_gatherings_the_one_with_more_wins);
    tcase_add_loop_test(tcase, another_region_may_do_anything_beside_a_gathering, 0, 4);
    tcase_add_test(tcase, a_gathering_keeps_what_was_removed_of_its_own_part);
    tcase_add_test(tcase, without_memory_nothing_changes);
    tcase_add_test(tcase, damaged_parts_and_floors_do_no_harm);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
