/* The short ways of writing, bundle_write_one and counting_go_on: each makes the bytes that the
 * general way makes, or says that it cannot, and without memory it changes nothing. */
#include <stdio.h>

#include "base/prng.h"
#include "replication/values/bundle_pen.h"
#include "replication/values/counter.h"
#include "replication/values/counting.h"
#include "replication/values/row_elements.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define NOW_MS 1000
#define WRITES 400

struct write {
    struct elements elements;
    struct row_change change;
    struct dot dot;
    uint64_t stamp;
};

static bool have_same_bytes(const struct blob *a, const struct blob *b) {
    return a == NULL || b == NULL ? a == b
                                  : a->len == b->len && memcmp(a->bytes, b->bytes, a->len) == 0;
}

static void expect_same(const struct object *a, const struct object *b) {
    struct blob *left = NULL, *right = NULL;
    MUST(object_encode_blob(a, &left) == RD_OK && object_encode_blob(b, &right) == RD_OK);
    MUST(have_same_bytes(left, right) && object_digest(a) == object_digest(b));
    MUST(a->count == b->count && object_newest_stamp(a) == object_newest_stamp(b));
    if (a->bundle != NULL && b->bundle != NULL) {
        MUST(bundle_check(a) == RD_OK && have_same_bytes(a->bundle->delta, b->bundle->delta));
        MUST(a->bundle->forerunner == b->bundle->forerunner);
        MUST(sibling_compare(&a->bundle->newest, &b->bundle->newest) == 0);
        MUST(resp_slice_equal(bundle_head(a->bundle), bundle_head(b->bundle)));
        MUST(bundle_all_bytes(a->bundle) == bundle_all_bytes(b->bundle));
    }
    blob_unref(left);
    blob_unref(right);
}

static void begin(struct write *write, const struct object *object, uint64_t writer,
                  uint64_t stamp) {
    const struct actor actor = {.incarnation = writer};
    const uint64_t expires_ms = lifetime_of_key(object, NOW_MS);
    MUST(row_elements_read(object, object_winner(object, NOW_MS), NOW_MS, stamp,
                           &write->elements) == RD_OK);
    write->change = (struct row_change){
        .elements = &write->elements, .was_ms = expires_ms, .expires_ms = expires_ms};
    write->dot = (struct dot){actor, version_get(&object->version, &actor) + 1};
    write->stamp = stamp;
}

static struct resp_slice number(struct elements *elements, long long value) {
    char text[24];
    return elements_keep(elements, text, (size_t)snprintf(text, sizeof text, "%lld", value));
}

static void change_one(struct elements *elements, struct prng *prng, bool counts) {
    const struct resp_slice name = number(elements, (long long)prng_below(prng, 30));
    const struct resp_slice value = number(elements, (long long)prng_below(prng, 100000));
    const struct increment step = increment_whole(1);
    const uint32_t count = elements_count(elements);
    if (count > 0 && prng_chance(prng, 1, 3)) {
        const uint32_t at = prng_chance(prng, 1, 2) ? count - 1 : (uint32_t)prng_below(prng, count);
        MUST(elements_remove(elements, elements_at(elements, at)->name));
    } else if (counts && prng_chance(prng, 1, 2)) {
        MUST(elements_increment(elements, name, value, 0, &step) == RD_OK);
    } else {
        MUST(elements_put(elements, name, value, prng_chance(prng, 1, 400) ? 5000 : 0) == RD_OK);
    }
}

/* Returns whether the short way has taken it. */
static bool compare_ways(const struct object *object, const struct write *write,
                         const struct counting *plan) {
    struct object quick, general;
    struct dot last, general_last;
    MUST(object_copy(object, &quick) == RD_OK && object_copy(object, &general) == RD_OK);
    enum rd_err err = RD_ENOMEM;
    for (unsigned n = 1; n <= 2 && err == RD_ENOMEM; n++) { /* the bundle, and its row */
        oom_fail_at(n);
        err = bundle_write_one(&quick, &write->change, plan, &write->dot, write->stamp, &last);
        MUST(err == (oom_stop() ? RD_ENOMEM : RD_EAGAIN));
        expect_same(&quick, object);
    }
    if (err != RD_EAGAIN) {
        MUST(bundle_write_one(&quick, &write->change, plan, &write->dot, write->stamp, &last) ==
             RD_OK);
        MUST(bundle_write(&general, &write->change, plan, &write->dot, write->stamp,
                          &general_last) == RD_OK);
        MUST(dot_compare(&last, &general_last) == 0);
        expect_same(&quick, &general);
    }
    object_free(&quick);
    object_free(&general);
    return err != RD_EAGAIN;
}

static bool carry_out(struct object *object, const struct write *write) {
    struct counting plan;
    struct dot last;
    MUST(counting_plan(object, &write->change, &write->dot, write->stamp, NOW_MS, &plan) == RD_OK);
    const bool quick =
        bundle_takes(object, &write->change, &plan, &write->dot, write->stamp, NOW_MS) &&
        compare_ways(object, write, &plan);
    counting_free(&plan);
    MUST(row_elements_write(object, &write->change, &write->dot, write->stamp, NOW_MS, &last) ==
         RD_OK);
    return quick;
}

/* The bits of the number say: two writers, counters, expiry, layers. */
START_TEST(one_element_as_any_number) {
    struct object object = {0};
    struct prng prng;
    unsigned quick = 0;
    prng_seed(&prng, (uint64_t)_i);
    for (uint64_t i = 1; i <= WRITES; i++) {
        struct write write;
        begin(&write, &object, 1 + prng_below(&prng, 1 + (_i & 1)), 1000 * i);
        write.elements.kind = KIND_HASH;
        write.change.layering = (struct layering){UINT32_MAX, (_i & 8) != 0 ? 1024 : 0};
        for (int left = prng_chance(&prng, 1, 6) ? 8 : 1; left > 0; left--)
            change_one(&write.elements, &prng, (_i & 2) != 0);
        if ((_i & 4) != 0 && prng_chance(&prng, 1, 20))
            write.change.expires_ms = 9000 * prng_below(&prng, 3);
        quick += elements_change_count(&write.elements) > 0 && carry_out(&object, &write);
        elements_free(&write.elements);
        if (i % 80 == 0) /* floors, and fields that expire, would stay for long */
            object_free(&object);
    }
    ck_assert_uint_gt(quick, WRITES / 20);
    object_free(&object);
}
END_TEST

/* A replica makes the same row of the delta. A journal takes it only without a new actor. */
static void expect_delta(const struct object *old, const struct object *now) {
    const struct blob *delta = now->bundle->delta;
    struct object patched;
    MUST(delta != NULL);
    MUST(bundle_patch(old, (struct resp_slice){delta->bytes, delta->len}, &patched) == RD_OK);
    MUST(have_same_bytes(patched.bundle->row, now->bundle->row));
    MUST(bundle_delta_leads(delta, old->bundle->row, now->bundle->row) ==
         (old->version.count == now->version.count));
    object_free(&patched);
}

static void expect_searches(const struct bundle *a, const struct bundle *b,
                            struct resp_slice name) {
    struct bundle_search searches[] = {{.bundle = a, .name = name}, {.bundle = b, .name = name}};
    bundle_search_all(searches, 2);
    for (size_t i = 0; i < 2; i++) {
        bool found;
        MUST(searches[i].at == bundle_index(searches[i].bundle, name, &found));
        MUST(searches[i].found == found);
    }
}

/* Each writer writes twice, until there are more than a delta can add. With layers and without. The
 * digest has the dot of each element, so bundle_check sees a wrong actor. */
START_TEST(a_new_writer_renumbers_the_elements) {
    const struct increment step = increment_whole(1);
    struct object object = {0}, old;
    for (uint64_t i = 0; i < 2 * PEN_MOST_ACTORS + 6; i++) {
        struct write write;
        begin(&write, &object, 1 + (i / 2 + 50) * 7919 % 1000, 1000 * (i + 1));
        write.elements.kind = KIND_HASH;
        write.change.layering = (struct layering){UINT32_MAX, _i == 0 ? 0 : 8192};
        for (long long k = 0; k < (i == 0 ? 200 : 1); k++) {
            const struct resp_slice name = number(&write.elements, k + (long long)i * 37 % 230);
            MUST((i % 3 == 1 ? elements_increment(&write.elements, name, name, 0, &step)
                             : elements_put(&write.elements, name, name, 0)) == RD_OK);
        }
        MUST(object_copy(&object, &old) == RD_OK);
        (void)carry_out(&object, &write);
        MUST(object.bundle != NULL && bundle_check(&object) == RD_OK);
        if (i > 0 && object.version.count <= PEN_MOST_ACTORS)
            expect_delta(&old, &object);
        if (i > 0)
            expect_searches(old.bundle, object.bundle,
                            elements_change_at(&write.elements, 0)->name);
        elements_free(&write.elements);
        object_free(&old);
    }
    object_free(&object);
}
END_TEST

static const struct dot long_ago = {.actor = {.incarnation = 99}, .counter = 1};

/* Makes `*out` a copy with a string that has expired. That leads the general way, and changes
 * nothing else. */
static void copy_with_a_dead_one(const struct object *object, struct object *out) {
    struct sibling dead = {.dot = long_ago, .expires_ms = 1};
    MUST(blob_new("0", 1, &dead.value) == RD_OK && object_copy(object, out) == RD_OK);
    MUST(object_add(out, &(const struct sibling *){&dead}, 1) == RD_OK);
    blob_unref(dead.value);
}

static void expect_reading(const struct object *object, struct resp_slice value) {
    struct object quick, general;
    copy_with_a_dead_one(object, &general);
    MUST(object_copy(object, &quick) == RD_OK && counter_fold_string(&quick, NOW_MS) == RD_OK);
    MUST(counter_fold_string(&general, NOW_MS) == RD_OK);
    const struct sibling *only = quick.siblings;
    MUST(quick.count == 1 && only->summed && !only->part);
    MUST(only->expires_ms == object->siblings[0].expires_ms);
    MUST(resp_slice_equal((struct resp_slice){only->value->bytes, only->value->len}, value));
    expect_same(&quick, &general);
    object_free(&quick);
    object_free(&general);
}

/* Returns whether the short way has taken it. */
static bool increment_both_ways(struct object *object, const struct write *write) {
    struct object general;
    struct dot last;
    copy_with_a_dead_one(object, &general);
    MUST(counting_go_on(&general, &write->change, &write->dot, write->stamp, NOW_MS) == RD_EAGAIN);
    MUST(row_elements_write(&general, &write->change, &write->dot, write->stamp, NOW_MS, &last) ==
         RD_OK);
    const struct dot foreign = {.actor = {.incarnation = 50}, .counter = 1};
    MUST(counting_go_on(object, &write->change, &foreign, write->stamp, NOW_MS) == RD_EAGAIN);
    MUST(write->change.expires_ms == 0 ||
         counting_go_on(object, &write->change, &write->dot, write->stamp, 9001) == RD_EAGAIN);
    oom_fail_at(1);
    const enum rd_err err =
        counting_go_on(object, &write->change, &write->dot, write->stamp, NOW_MS);
    MUST(err == (oom_stop() ? RD_ENOMEM : RD_EAGAIN));
    MUST(row_elements_write(object, &write->change, &write->dot, write->stamp, NOW_MS, &last) ==
         RD_OK);
    MUST(err == RD_EAGAIN || dot_compare(&last, &write->dot) == 0);
    expect_same(object, &general);
    object_free(&general);
    return err == RD_ENOMEM;
}

/* The bits of the number say: a base, an expiry, fractions, up to six writers. */
START_TEST(a_simple_counter_as_any_other) {
    const uint64_t expires_ms = (_i & 2) != 0 ? 9000 : 0;
    struct object object = {0};
    struct prng prng;
    struct blob *base;
    long long sum = (_i & 1) != 0 ? 7 : 0;
    unsigned quick = 0;
    prng_seed(&prng, (uint64_t)_i);
    MUST(version_advance(&object.version, &long_ago) == RD_OK && blob_new("7", 1, &base) == RD_OK);
    if ((_i & 1) != 0)
        MUST(object_overwrite(&object, &(struct dot){{.incarnation = 1}, 1}, 1, base, expires_ms) ==
             RD_OK);
    for (uint64_t i = 1; i <= 200; i++) {
        const int64_t step = (int64_t)prng_below(&prng, 2000) - 1000;
        const struct increment increment =
            (_i & 4) != 0 ? increment_real((long double)step / 7, 0) : increment_whole(step);
        struct write write;
        begin(&write, &object, 1 + prng_below(&prng, (_i & 8) != 0 ? 1 + i / 40 : 1), 1000 * i);
        sum += step;
        const struct resp_slice value = number(&write.elements, sum);
        MUST(elements_increment(&write.elements, resp_slice_text(""), value, 0, &increment) ==
             RD_OK);
        write.change.expires_ms = expires_ms;
        write.change.agreed = i > 190;
        quick += increment_both_ways(&object, &write);
        expect_reading(&object, value);
        elements_free(&write.elements);
    }
    ck_assert_uint_ge(quick, (_i & 8) != 0 ? 150 : 199);
    blob_unref(base);
    object_free(&object);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("bundle_one");
    TCase *tcase = tcase_create("bundle_one");
    tcase_add_loop_test(tcase, one_element_as_any_number, 0, 32);
    tcase_add_loop_test(tcase, a_simple_counter_as_any_other, 0, 16);
    tcase_add_loop_test(tcase, a_new_writer_renumbers_the_elements, 0, 2);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
