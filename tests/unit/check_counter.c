/* Counters (values/counter.h, counting.h, floors.h, amount.h) against a model that keeps each
 * increment by itself. */
#include "replication/values/counter.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "replication/values/bundle.h"
#include "replication/values/counting.h"
#include "replication/collection/score.h"
#include "replication/values/score_order.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define OK(call) MUST((call) == RD_OK)

#define NOW_MS 1000
#define REPLICAS 3
#define STEPS 120

static const enum kind kinds[] = {KIND_STRING, KIND_HASH, KIND_ZSET};

/* A copy of a key, and who writes it. */
struct copy {
    enum kind kind;
    struct object object;
    struct actor actor;
    bool agreed;
};

static struct resp_slice slice_of(const char *text) {
    return (struct resp_slice){(const uint8_t *)text, strlen(text)};
}

static struct dot next_dot(const struct copy *copy) {
    return (struct dot){copy->actor, version_get(&copy->object.version, &copy->actor) + 1};
}

/* What a reader sees under that name, as a text; "": nothing. */
static const char *shown(const struct copy *copy, const char *name, char text[64]) {
    struct object object;
    struct elements elements;
    OK(object_copy(&copy->object, &object));
    OK(counter_fold_string(&object, NOW_MS));
    const struct sibling *winner = object_winner(&object, NOW_MS);
    OK(row_elements_read(&object, winner, NOW_MS, 0, &elements));
    const struct element *element = elements_find(&elements, slice_of(name));
    text[0] = 0;
    if (winner != NULL && winner->kind == KIND_STRING)
        snprintf(text, 64, "%.*s", (int)winner->value->len, (const char *)winner->value->bytes);
    else if (element != NULL && copy->kind == KIND_ZSET)
        snprintf(text, 64, "%.17g", score_get(element->value.data));
    else if (element != NULL)
        snprintf(text, 64, "%.*s", (int)element->value.len, (const char *)element->value.data);
    elements_free(&elements);
    object_free(&object);
    return text;
}

static void expect_shown(const struct copy *copy, const char *name, const char *wanted) {
    char text[64];
    ck_assert_str_eq(shown(copy, name, text), wanted);
}

/* The object is what its bytes say, and what its delta makes of the one before. */
static void check_bytes(const struct object *before, const struct object *object) {
    struct blob *row;
    struct object read;
    object_check(object);
    OK(object_encode_blob(object, &row));
    OK(object_decode(row->bytes, row->len, &read));
    MUST(object_digest(&read) == object_digest(object));
    object_free(&read);
    blob_unref(row);
    const struct blob *delta = object->bundle != NULL ? object->bundle->delta : NULL;
    if (delta != NULL) {
        OK(bundle_patch(before, (struct resp_slice){delta->bytes, delta->len}, &read));
        object_free(&read);
    }
}

/* SET, or DEL if `text` is NULL. */
static void replace_string(struct copy *copy, const char *text, uint64_t stamp) {
    struct object *object = &copy->object;
    const struct dot dot = next_dot(copy);
    struct blob *floors, *value = NULL;
    struct context all = {0};
    OK(counting_floors_after(object, NULL, text != NULL, &copy->actor, NOW_MS, &floors));
    OK(text != NULL ? blob_new(text, strlen(text), &value) : object_context(object, &all));
    OK(text != NULL
           ? object_overwrite(object, &(struct dot){dot.actor, dot.counter + 1}, stamp, value, 0)
           : object_remove(object, &all, stamp, NULL));
    OK(counting_leave_floors(object, floors, &dot, stamp));
    blob_unref(floors);
    blob_unref(value);
    context_free(&all);
}

/* Makes `text` (NULL: nothing) the value of that name, as `increment` says. */
static enum rd_err try_to_write(struct copy *copy, const char *name, const char *text,
                                struct increment increment, uint64_t stamp) {
    struct object *object = &copy->object;
    struct elements elements;
    const struct row_change change = {.elements = &elements, .agreed = copy->agreed};
    const struct dot dot = next_dot(copy);
    struct dot last;
    uint8_t score[SCORE_BYTES];
    enum rd_err err = row_elements_read(object, object_winner(object, NOW_MS), NOW_MS, 0, &elements);
    if (err != RD_OK)
        return err;
    elements.kind = copy->kind;
    score_put(score, text == NULL ? 0 : strtod(text, NULL));
    if (text == NULL)
        (void)elements_remove(&elements, slice_of(name));
    else
        (void)elements_increment(&elements, slice_of(name),
                                 copy->kind == KIND_ZSET ? (struct resp_slice){score, sizeof score}
                                                         : slice_of(text),
                                 0, &increment);
    err = elements_error(&elements);
    if (err == RD_OK && elements_change_count(&elements) > 0)
        err = row_elements_write(object, &change, &dot, stamp, NOW_MS, &last);
    elements_free(&elements);
    return err;
}

static void put(struct copy *copy, const char *name, const char *text, struct increment increment,
                uint64_t stamp) {
    struct object before;
    OK(object_copy(&copy->object, &before));
    if (copy->kind == KIND_STRING && !increment.adds)
        replace_string(copy, text, stamp);
    else
        OK(try_to_write(copy, name, text, increment, stamp));
    if (!object_equal(&before, &copy->object))
        check_bytes(&before, &copy->object);
    object_free(&before);
}

static void set(struct copy *copy, const char *name, const char *text, uint64_t stamp) {
    put(copy, name, text, (struct increment){.adds = false}, stamp);
}

static void add(struct copy *copy, const char *name, long long step, uint64_t stamp) {
    char text[64];
    long long sum = strtoll(shown(copy, name, text), NULL, 10) + step;
    snprintf(text, sizeof text, "%lld", sum);
    put(copy, name, text,
        copy->kind == KIND_ZSET ? increment_real(step, sum) : increment_whole(step), stamp);
}

/* ---- against the model ----------------------------------------------------------------------- */

/* What step i has written, and what each replica knows of it. */
struct model {
    struct {
        const char *name;
        long long base, step;
    } writes[STEPS];
    enum { UNKNOWN, THERE, GONE } bases[REPLICAS][STEPS], steps[REPLICAS][STEPS];
};

static void model_remove(struct model *model, size_t r, const char *name) {
    for (size_t i = 0; i < STEPS; i++) {
        if (model->writes[i].name == name && model->bases[r][i] == THERE)
            model->bases[r][i] = GONE;
        if (model->writes[i].name == name && model->steps[r][i] == THERE)
            model->steps[r][i] = GONE;
    }
}

/* An increment drops all bases but the newest. */
static void model_choose_base(struct model *model, size_t r, const char *name) {
    bool met = false;
    for (size_t i = STEPS; i-- > 0;)
        if (model->writes[i].name == name && model->bases[r][i] == THERE) {
            model->bases[r][i] = met ? GONE : THERE;
            met = true;
        }
}

static bool model_agrees(const struct model *model, size_t r, const struct copy *copy,
                         const char *name) {
    long long base = 0, sum = 0;
    bool there = false;
    char text[64], wanted[64] = "";
    for (size_t i = 0; i < STEPS; i++) {
        if (model->writes[i].name != name)
            continue;
        base = model->bases[r][i] == THERE ? model->writes[i].base : base;
        sum += model->steps[r][i] == THERE ? model->writes[i].step : 0;
        there |= model->bases[r][i] == THERE || model->steps[r][i] == THERE;
    }
    if (there)
        snprintf(wanted, sizeof wanted, "%lld", base + sum);
    return strcmp(shown(copy, name, text), wanted) == 0;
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
    const char *name = model->writes[i].name;
    uint64_t drawn = prng_below(prng, 10), stamp = 1 + i;
    long long base = drawn % 2 == 0 ? 0 : (long long)prng_below(prng, 1000000);
    long long step = drawn < 2 ? 0 : (long long)prng_below(prng, 2000) - 1000;
    struct increment increment =
        copy->kind == KIND_ZSET ? increment_real(step, 0) : increment_whole(step);
    char text[64];
    snprintf(text, sizeof text, "%lld", base + step);
    increment.from = drawn == 2 ? INCREMENT_FROM_NOTHING : INCREMENT_FROM_WRITTEN;
    if (drawn < 4)
        model_remove(model, r, name);
    else
        model_choose_base(model, r, name);
    if (drawn < 2)
        set(copy, name, drawn == 0 ? NULL : text, stamp);
    else if (drawn < 4)
        put(copy, name, text, increment, stamp);
    else
        add(copy, name, step, stamp);
    model->writes[i].base = base;
    model->writes[i].step = step;
    model->bases[r][i] = drawn == 1 || drawn == 3 ? THERE : UNKNOWN;
    model->steps[r][i] = drawn >= 2 ? THERE : UNKNOWN;
}

START_TEST(each_increment_counts_until_a_removal_has_seen_it) {
    static const char *const fields[] = {"a", "b", "c"}, *const nameless = "";
    struct model model = {0};
    struct copy copies[REPLICAS];
    struct prng prng;
    enum kind kind = kinds[_i % 3];
    size_t wrong = 0;
    prng_seed(&prng, (uint64_t)_i);
    for (size_t r = 0; r < REPLICAS; r++)
        copies[r] = (struct copy){.kind = kind, .actor = {r + 1, 1}};
    for (size_t i = 0; kind != KIND_STRING && _i % 2 == 0 && i < 70; i++) { /* so deltas are made */
        char name[8];
        snprintf(name, sizeof name, "%zu", i);
        add(&copies[0], name, 1, 1);
    }
    for (size_t i = 1; i < STEPS; i++) {
        size_t r = prng_below(&prng, REPLICAS);
        if (prng_chance(&prng, 1, 2))
            merge(&model, copies, r, prng_below(&prng, REPLICAS));
        copies[r].actor.epoch += prng_chance(&prng, 1, 12);
        model.writes[i].name = kind == KIND_STRING ? nameless : fields[prng_below(&prng, 3)];
        wrong += !model_agrees(&model, r, &copies[r], model.writes[i].name);
        write_any(&model, &copies[r], r, i, &prng);
        wrong += !model_agrees(&model, r, &copies[r], model.writes[i].name);
    }
    ck_assert_uint_eq(wrong, 0);
    for (size_t r = 0; r < REPLICAS; r++)
        object_free(&copies[r].object);
}
END_TEST

/* ---- numbers --------------------------------------------------------------------------------- */

/* Two copies of a string or field "a" that holds `base`. */
static void begin_two(struct copy two[2], enum kind kind, const char *base) {
    two[0] = (struct copy){.kind = kind, .actor = {1, 1}};
    two[1] = (struct copy){.kind = kind, .actor = {2, 1}};
    set(&two[0], "a", base, 1);
    OK(object_merge(&two[1].object, &two[0].object, NULL));
}

/* Merges both into the first. */
static void end_two(struct copy two[2], const char *name, const char *wanted) {
    OK(object_merge(&two[0].object, &two[1].object, NULL));
    expect_shown(&two[0], name, wanted);
    object_free(&two[0].object);
    object_free(&two[1].object);
}

START_TEST(fractions_are_shown_as_their_writer_rounded_them) {
    struct copy two[2];
    begin_two(two, KIND_HASH, "100000000000000000000000");
    put(&two[0], "a", "0", increment_real(-1e23L, 0), 2);
    put(&two[0], "a", "0.25", increment_real(0.25L, 0.25L), 3); /* too little for its sum */
    end_two(two, "a", "0.25");
    begin_two(two, KIND_HASH, "0.5");
    put(&two[0], "a", "0.6", increment_real(0.1L, 0.6L), 2);
    put(&two[1], "a", "0.7", increment_real(0.2L, 0.7L), 3);
    end_two(two, "a", "0.8");
}
END_TEST

START_TEST(a_sum_beyond_64_bits_does_not_wrap) {
    struct copy two[2];
    begin_two(two, KIND_HASH, "-9223372036854775800");
    add(&two[0], "a", -8, 2);
    add(&two[1], "a", -8, 3);
    end_two(two, "a", "-9223372036854775816");
}
END_TEST

START_TEST(of_a_text_and_an_increment_the_newer_is_shown) {
    struct copy two[2];
    begin_two(two, KIND_STRING, "5");
    set(&two[0], "", "text", 3);
    add(&two[1], "", 1, _i == 0 ? 2 : 4);
    end_two(two, "", _i == 0 ? "text" : "1");
}
END_TEST

/* ---- bounds ---------------------------------------------------------------------------------- */

static uint32_t floor_count(const struct copy *copy) {
    struct floors floors;
    OK(floors_of(&copy->object, NOW_MS, &floors));
    uint32_t count = floors.count;
    floors_free(&floors);
    return count;
}

/* The lowest score by the order that is kept in memory; -1: there is none. */
static int lowest_kept_score(struct score_orders *orders, const struct copy *copy) {
    struct elements elements;
    OK(row_elements_read(&copy->object, object_winner(&copy->object, NOW_MS), NOW_MS, 0, &elements));
    score_orders_offer(orders, slice_of("key"), &elements);
    MUST(elements.orders != NULL);
    (void)score_order_of(&elements); /* a key gets one when it is asked for again */
    struct score_order *order = score_order_of(&elements);
    const int score = order != NULL ? (int)score_order_at(order, &elements, 0).score : -1;
    elements_free(&elements);
    return score;
}

START_TEST(the_order_is_kept_unless_a_floor_changes_a_score) {
    struct score_orders orders = {0};
    struct copy two[2];
    char name[8];
    begin_two(two, KIND_ZSET, "9");
    for (unsigned i = 0; i <= SCORE_ORDER_LEAST_MEMBERS; i++) {
        snprintf(name, sizeof name, "%u", i);
        add(&two[0], name, 5, 2 + i);
    }
    OK(object_merge(&two[1].object, &two[0].object, NULL));
    set(&two[1], "0", NULL, 1000);
    ck_assert_uint_eq(floor_count(&two[1]), 1);
    ck_assert_int_eq(lowest_kept_score(&orders, &two[1]), 5);
    add(&two[0], "0", 1, 1001); /* it has not seen the removal */
    OK(object_merge(&two[1].object, &two[0].object, NULL));
    set(&two[1], "b", "9", 1002); /* so that it is a bundle again */
    ck_assert_int_eq(lowest_kept_score(&orders, &two[1]), -1);
    score_orders_free(&orders);
    end_two(two, "0", "1");
}
END_TEST

START_TEST(floors_go_when_nobody_can_need_them) {
    struct copy two[2];
    char name[8];
    begin_two(two, KIND_HASH, "1");
    for (unsigned i = 0; i < 3 * COUNTING_FLOORS; i++) {
        snprintf(name, sizeof name, "%u", i);
        add(&two[0], name, 1, 2 + i);
    }
    OK(object_merge(&two[1].object, &two[0].object, NULL));
    for (unsigned i = 0; i < 3 * COUNTING_FLOORS; i++) {
        snprintf(name, sizeof name, "%u", i);
        two[1].agreed = i > 2 * COUNTING_FLOORS;
        set(&two[1], name, NULL, 1000 + i);
        ck_assert(two[1].agreed ? floor_count(&two[1]) <= COUNTING_FLOORS + 1
                                : floor_count(&two[1]) == i + 1);
    }
    OK(object_merge(&two[0].object, &two[1].object, NULL));
    ck_assert_uint_gt(floor_count(&two[0]), 0);
    add(&two[0], "a", 1, 2000); /* their own actor has seen them */
    ck_assert_uint_eq(floor_count(&two[0]), 0);
    end_two(two, "a", "2");
}
END_TEST

/* The first one is never heard of until the end, and has the later stamp. */
START_TEST(of_two_gatherings_the_one_with_more_wins) {
    struct copy two[2];
    begin_two(two, kinds[_i], "1000");
    const char *name = kinds[_i] == KIND_STRING ? "" : "a";
    for (unsigned i = 0; i < COUNTING_PARTS; i++) {
        two[0].actor.epoch++;
        add(&two[0], name, 1, 100 + i);
    }
    OK(object_merge(&two[1].object, &two[0].object, NULL));
    add(&two[0], name, 10, 200);
    two[0].actor.epoch++;
    two[0].agreed = two[1].agreed = true;
    add(&two[1], name, 100, 9000);
    add(&two[0], name, 200, 300);
    ck_assert_uint_eq(object_count_values(&two[0].object), 1);
    ck_assert_uint_eq(two[0].object.count, 3); /* base, part, floors */
    end_two(two, name, "1314");
}
END_TEST

/* ---- errors ---------------------------------------------------------------------------------- */

START_TEST(without_memory_nothing_changes) {
    struct copy two[2];
    const char *name = kinds[_i] == KIND_STRING ? "" : "a";
    struct increment increment = increment_whole(2);
    enum rd_err err = RD_ENOMEM;
    begin_two(two, kinds[_i], "1");
    add(&two[0], name, 1, 2);
    two[0].actor.epoch++;
    increment.from = INCREMENT_FROM_WRITTEN;
    for (unsigned n = 1; err != RD_OK; n++) {
        expect_shown(&two[0], name, "2");
        oom_fail_at(n);
        err = try_to_write(&two[0], name, "9", increment, 3);
        oom_stop();
        ck_assert(err == RD_OK || err == RD_ENOMEM);
    }
    end_two(two, name, "9");
}
END_TEST

/* Whatever a peer sends as a part or as floors is refused, or is read without harm. */
START_TEST(damaged_parts_and_floors_do_no_harm) {
    struct copy two[2];
    struct prng prng;
    unsigned refused = 0, taken = 0;
    prng_seed(&prng, 1);
    begin_two(two, KIND_STRING, "1");
    put(&two[0], "", "1.5", increment_real(0.5L, 1.5L), 2);
    OK(object_merge(&two[1].object, &two[0].object, NULL));
    set(&two[1], "", "7", 3);
    put(&two[0], "", "2", increment_real(0.5L, 2), 4);
    OK(object_merge(&two[0].object, &two[1].object, NULL));
    for (unsigned i = 0; i < 3000; i++) {
        struct blob *value = two[0].object.siblings[prng_below(&prng, 3)].value;
        size_t at = prng_below(&prng, value->len);
        uint8_t was = value->bytes[at];
        struct buf row = {0};
        struct copy read = {.kind = KIND_STRING};
        char text[64];
        value->bytes[at] = (uint8_t)prng_u64(&prng);
        OK(object_encode(&two[0].object, &row));
        bool good = object_decode(buf_data(&row), buf_len(&row), &read.object) == RD_OK;
        refused += !good;
        taken += good && shown(&read, "", text) != NULL;
        value->bytes[at] = was;
        object_free(&read.object);
        buf_free(&row);
    }
    ck_assert(refused > 0 && taken > 0);
    end_two(two, "", "7.5");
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
    tcase_add_test(tcase, the_order_is_kept_unless_a_floor_changes_a_score);
    tcase_add_test(tcase, floors_go_when_nobody_can_need_them);
    tcase_add_loop_test(tcase, of_two_gatherings_the_one_with_more_wins, 0, 3);
    tcase_add_loop_test(tcase, without_memory_nothing_changes, 0, 2);
    tcase_add_test(tcase, damaged_parts_and_floors_do_no_harm);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
