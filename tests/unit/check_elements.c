/* replication/elements: against an array with a place for every name there can be, and with
 * memory that runs out. */
#include "replication/values/elements.h"

#include <stdio.h>
#include <string.h>

#include "base/prng.h"
#include "replication/values/bundle.h"
#include "replication/values/row_elements.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define NAMES 4000
#define NAME_BYTES 5

/* What is known of a name: its value, 0: there is none. */
struct model {
    char names[NAMES][NAME_BYTES];
    uint32_t values[NAMES];
    bool put[NAMES], removed[NAMES], was[NAMES]; /* since the last elements_settle */
    bool replaced;
};

static struct resp_slice name_of(const struct model *model, uint32_t i) {
    return (struct resp_slice){(const uint8_t *)model->names[i], NAME_BYTES - 1};
}

static void model_init(struct model *model) {
    memset(model, 0, sizeof *model);
    for (uint32_t i = 0; i < NAMES; i++) {
        snprintf(model->names[i], NAME_BYTES, "%04u", i);
    }
}

static void put(struct model *model, struct elements *elements, uint32_t i, uint32_t value) {
    struct resp_slice bytes = elements_keep(elements, &value, sizeof value);
    MUST(elements_put(elements, name_of(model, i), bytes, value) == RD_OK);
    model->values[i] = value;
    model->put[i] = true;
    model->removed[i] = false;
}

static void take(struct model *model, struct elements *elements, uint32_t i) {
    MUST(elements_remove(elements, name_of(model, i)) == (model->values[i] != 0));
    model->removed[i] = model->was[i] && (model->removed[i] || model->values[i] != 0);
    model->put[i] = false;
    model->values[i] = 0;
}

static void settle(struct model *model, struct elements *elements) {
    elements_settle(elements);
    for (uint32_t i = 0; i < NAMES; i++) {
        model->put[i] = model->removed[i] = false;
        model->was[i] = model->values[i] != 0;
    }
    model->replaced = false;
}

static void clear(struct model *model, struct elements *elements) {
    elements_clear(elements);
    memset(model->values, 0, sizeof model->values);
    memset(model->put, 0, sizeof model->put);
    memset(model->removed, 0, sizeof model->removed);
    memset(model->was, 0, sizeof model->was);
    model->replaced = true;
}

static void compare(const struct model *model, const struct elements *elements) {
    uint32_t at = 0, change = 0;
    MUST(elements->replaced == model->replaced && elements_error(elements) == RD_OK);
    for (uint32_t i = 0; i < NAMES; i++) {
        struct resp_slice name = name_of(model, i);
        MUST(elements_index(elements, name) == at);
        const struct element *found = elements_find(elements, name);
        MUST((found != NULL) == (model->values[i] != 0));
        if (found != NULL) {
            MUST(elements_at(elements, at++) == found && found->expires_ms == model->values[i]);
            MUST(memcmp(found->value.data, &model->values[i], sizeof(uint32_t)) == 0);
        }
        if (model->put[i] || model->removed[i]) {
            const struct element *told = elements_change_at(elements, change++);
            MUST(resp_slice_compare(told->name, name) == 0 && told->removed == model->removed[i]);
            MUST(told->removed || told->expires_ms == model->values[i]);
        }
    }
    MUST(at == elements_count(elements) && change == elements_change_count(elements));
}

/* Phases that add, remove, go over all in order, and begin anew. */
START_TEST(is_like_an_array) {
    struct prng prng;
    struct model model;
    struct elements elements;
    prng_seed(&prng, (uint64_t)_i);
    model_init(&model);
    elements_init(&elements, KIND_HASH, 1);
    for (int phase = 0; phase < 12; phase++) {
        uint32_t adds = (uint32_t)prng_below(&prng, 10), steps = (uint32_t)prng_below(&prng, 6000);
        bool in_order = prng_chance(&prng, 1, 4);
        for (uint32_t step = 0; step < steps; step++) {
            uint32_t i = in_order ? step % NAMES : (uint32_t)prng_below(&prng, NAMES);
            if (prng_below(&prng, 10) < adds) {
                put(&model, &elements, i, 1 + (uint32_t)prng_below(&prng, 1000));
            } else {
                take(&model, &elements, i);
            }
        }
        compare(&model, &elements);
        if (prng_chance(&prng, 1, 3)) {
            settle(&model, &elements);
        } else if (prng_chance(&prng, 1, 6)) {
            clear(&model, &elements);
        }
    }
    elements_free(&elements);
}
END_TEST

/* Makes `*out` a collection of about every second name. At each end one is left free. */
static void make_bundle(struct model *model, struct prng *prng, struct object *out) {
    const struct dot first = {.actor = {.incarnation = 1}, .counter = 1};
    struct elements elements;
    struct dot last;
    elements_init(&elements, KIND_HASH, 1);
    for (uint32_t i = 0; i < NAMES; i++) {
        if (i == 1 || i == NAMES - 2 || (i > 0 && i < NAMES - 1 && prng_chance(prng, 1, 2))) {
            put(model, &elements, i, 1 + i);
        }
    }
    const struct row_change change = {.elements = &elements};
    *out = (struct object){0};
    MUST(row_elements_write(out, &change, &first, 1, 0, &last) == RD_OK && out->bundle != NULL);
    settle(model, &elements);
    elements_free(&elements);
}

/* The first looks at a long bundle read only a few elements, wherever these lie in their blocks. */
START_TEST(a_few_of_a_long_bundle) {
    struct prng prng;
    struct model begun;
    struct object object;
    prng_seed(&prng, (uint64_t)_i);
    model_init(&begun);
    make_bundle(&begun, &prng, &object);
    for (uint32_t round = 0; round < 20; round++) {
        struct model model = begun;
        struct elements elements;
        const uint32_t near = round * (NAMES - 150) / 19;
        elements_init(&elements, KIND_HASH, 1);
        elements_borrow(&elements, object.bundle, true);
        for (int step = 0; step < 12; step++) {
            const uint32_t i = near + (uint32_t)prng_below(&prng, 150);
            const uint32_t at = elements_index(&elements, name_of(&model, i));
            if (step % 3 == 0 && model.values[i] != 0) {
                MUST(elements_at(&elements, at)->expires_ms == model.values[i]);
            } else if (prng_chance(&prng, 1, 2)) {
                put(&model, &elements, i, 5000);
            } else {
                take(&model, &elements, i);
            }
        }
        compare(&model, &elements);
        elements_free(&elements);
    }
    object_free(&object);
}
END_TEST

/* Behind what there is, in more than one block; or in between. */
START_TEST(many_are_added_at_once) {
    static struct element all[NAMES];
    struct model model;
    struct elements elements;
    model_init(&model);
    elements_init(&elements, KIND_HASH, 1);
    for (uint32_t half = 0; half < 2; half++) {
        for (uint32_t k = 0; k < NAMES / 2; k++) {
            const uint32_t i = _i == 0 ? half * NAMES / 2 + k : 2 * k + half;
            model.values[i] = 1 + i;
            all[k] = (struct element){.name = name_of(&model, i),
                                      .value = {(const uint8_t *)&model.values[i], sizeof i},
                                      .expires_ms = 1 + i};
        }
        ck_assert_int_eq(elements_add_all(&elements, all, NAMES / 2), RD_OK);
    }
    settle(&model, &elements);
    compare(&model, &elements);
    elements_free(&elements);
}
END_TEST

START_TEST(what_is_filled_in_is_no_change) {
    struct model model;
    struct elements elements;
    model_init(&model);
    elements_init(&elements, KIND_SET, 1);
    for (uint32_t i = 0; i < NAMES; i++) {
        MUST(elements_put(&elements, name_of(&model, i * 7 % NAMES), (struct resp_slice){0}, 0) ==
             RD_OK);
    }
    ck_assert_uint_eq(elements_count(&elements), NAMES);
    ck_assert_uint_eq(elements_change_count(&elements), 0);
    for (uint32_t i = 0; i < NAMES; i++) {
        MUST(resp_slice_compare(elements_at(&elements, i)->name, name_of(&model, i)) == 0);
    }
    elements_free(&elements);
}
END_TEST

/* Adds and removes some; returns the first error. */
static enum rd_err use(struct elements *elements) {
    struct model model;
    model_init(&model);
    for (uint32_t i = 0; i < 1500; i++) {
        elements_put(elements, name_of(&model, i), (struct resp_slice){0}, 0);
    }
    for (uint32_t i = 0; i < 20; i++) {
        elements_put(elements, name_of(&model, i * 90), elements_keep(elements, "value", 5), 0);
        elements_remove(elements, name_of(&model, i * 70));
    }
    return elements_error(elements);
}

START_TEST(memory_runs_out_cleanly) {
    for (unsigned n = 1;; n++) {
        struct elements elements;
        elements_init(&elements, KIND_HASH, 1);
        oom_fail_at(n);
        enum rd_err err = use(&elements);
        bool failed = oom_stop() != 0;
        elements_free(&elements);
        ck_assert_int_eq(err, failed ? RD_ENOMEM : RD_OK);
        if (!failed) {
            ck_assert_uint_gt(n, 10);
            break;
        }
    }
}
END_TEST

#define STEPS 12 /* four things to do, with three names from `near` on */

static void step_near(struct model *model, struct elements *elements, uint32_t step,
                      uint32_t near) {
    const uint32_t i = near + step % 3, what = step / 3;
    uint32_t before = 0;
    for (uint32_t k = 0; k < i; k++) {
        before += model->values[k] != 0;
    }
    if (what == 0) {
        put(model, elements, i, 5000 + model->values[i]);
    } else if (what == 1) {
        take(model, elements, i);
    } else {
        const struct element *found = what == 2 && model->values[i] != 0
                                          ? elements_at(elements, before)
                                          : elements_find(elements, name_of(model, i));
        MUST((found == NULL) == (model->values[i] == 0));
        MUST(found == NULL || found->expires_ms == model->values[i]);
    }
}

/* The first look and the first change need no indexes. Any two steps: in a new key, and at each end
 * of a bundle. */
START_TEST(the_first_steps_are_like_all) {
    struct prng prng;
    struct model begun;
    struct object object = {0};
    prng_seed(&prng, (uint64_t)_i);
    model_init(&begun);
    if (_i > 0) {
        make_bundle(&begun, &prng, &object);
    }
    for (uint32_t round = 0; round < STEPS * STEPS; round++) {
        struct model model = begun;
        struct elements elements;
        MUST(row_elements_read(&object, object_winner(&object, 0), 0, 1, &elements) == RD_OK);
        step_near(&model, &elements, round / STEPS, _i == 1 ? 0 : NAMES - 3);
        step_near(&model, &elements, round % STEPS, _i == 1 ? 0 : NAMES - 3);
        for (uint32_t i = 0; _i > 0 && i < elements_change_count(&elements); i++) {
            const struct element *change = elements_change_at(&elements, i);
            bool found, is_there;
            const uint32_t at = bundle_index(object.bundle, change->name, &is_there);
            MUST(elements_change_place(&elements, change, object.bundle, &found) == at);
            MUST(found == is_there && change->fresh == !found);
        }
        compare(&model, &elements);
        elements_free(&elements);
    }
    object_free(&object);
}
END_TEST

/* A command goes on with the count that it was told. */
START_TEST(indexes_without_memory_are_an_error) {
    struct prng prng;
    struct model model;
    struct object object;
    prng_seed(&prng, 1);
    model_init(&model);
    make_bundle(&model, &prng, &object);
    for (unsigned n = 1; n <= 4; n++) {
        struct elements elements;
        MUST(row_elements_read(&object, object_winner(&object, 0), 0, 1, &elements) == RD_OK);
        MUST(elements_put(&elements, resp_slice_text("new"), resp_slice_text("x"), 0) == RD_OK);
        const uint32_t count = elements_count(&elements);
        oom_fail_from(n);
        const bool answers =
            elements_at(&elements, count - 1) != NULL && elements_at(&elements, 0) != NULL;
        const bool has_failed = oom_stop();
        ck_assert(has_failed && answers && elements_error(&elements) == RD_ENOMEM);
        ck_assert_uint_eq(elements_count(&elements), count);
        elements_free(&elements);
    }
    object_free(&object);
}
END_TEST

static Suite *make_suite(void) {
    Suite *suite = suite_create("elements");
    TCase *tcase = tcase_create("elements");
    tcase_add_loop_test(tcase, is_like_an_array, 0, test_share(20));
    tcase_add_loop_test(tcase, a_few_of_a_long_bundle, 0, test_share(10));
    tcase_add_loop_test(tcase, many_are_added_at_once, 0, 2);
    tcase_add_test(tcase, what_is_filled_in_is_no_change);
    tcase_add_test(tcase, memory_runs_out_cleanly);
    tcase_add_loop_test(tcase, the_first_steps_are_like_all, 0, 3);
    tcase_add_test(tcase, indexes_without_memory_are_an_error);
    suite_add_tcase(suite, tcase);
    return suite;
}

int main(void) {
    return test_run(make_suite());
}
