/* replication/values/lapse: hashes whose fields expire one by one. Reads and writes that leave the
 * bundle in one piece must come to the same as those that look at each sibling. */
#include "replication/values/lapse.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "replication/values/row_elements.h"
#include "replication/values/lapse_times.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

enum { SITES = 2, STEPS = 300, MOST_EDITS = 3 };

enum verb { PUT, REMOVE, INCREMENT };

struct edit {
    enum verb verb;
    unsigned field;
    uint64_t expires_ms; /* of a field that is put */
};

struct command {
    uint64_t actor, now_ms;
    bool expires; /* the key gets `key_ms` */
    uint64_t key_ms;
    unsigned count;
    struct edit edits[MOST_EDITS];
};

static enum rd_err read_at(const struct object *object, uint64_t now_ms, struct elements *out) {
    enum rd_err err = row_elements_read(object, object_winner(object, now_ms), now_ms, 1, out);
    out->kind = KIND_HASH;
    return err;
}

static struct resp_slice keep_number(struct elements *elements, unsigned long number) {
    char text[24];
    return elements_keep(elements, text, (size_t)snprintf(text, sizeof text, "%lu", number));
}

static unsigned long number_in(struct resp_slice value) {
    char text[24];
    (void)snprintf(text, sizeof text, "%.*s", (int)value.len, (const char *)value.data);
    return strtoul(text, NULL, 10);
}

static void apply(struct elements *elements, const struct edit *edit) {
    const struct resp_slice name = keep_number(elements, edit->field);
    const struct element *old = elements_find(elements, name);
    const struct increment one = increment_whole(1);
    const uint64_t old_ms = old != NULL ? old->expires_ms : 0;
    const unsigned long sum = (old != NULL ? number_in(old->value) : 0) + 1;
    if (edit->verb == REMOVE)
        (void)elements_remove(elements, name);
    else if (edit->verb == PUT)
        (void)elements_put(elements, name, keep_number(elements, 7), edit->expires_ms);
    else
        (void)elements_increment(elements, name, keep_number(elements, sum), old_ms, &one);
}

static enum rd_err try_run(struct object *object, const struct command *command, bool layers) {
    const struct actor actor = {.incarnation = command->actor};
    const struct dot dot = {actor, version_get(&object->version, &actor) + 1};
    const uint64_t now_ms = command->now_ms;
    struct elements elements;
    struct dot last;
    struct row_change change = {.elements = &elements,
                                       .layering = {layers ? UINT64_MAX : 0, 2000}};
    change.was_ms = object_winner(object, now_ms) != NULL ? lifetime_of_key(object, now_ms) : 0;
    enum rd_err err = read_at(object, now_ms, &elements);
    for (unsigned i = 0; i < command->count && err == RD_OK; i++) {
        apply(&elements, &command->edits[i]);
        err = elements_error(&elements);
    }
    const bool is_there = elements_count(&elements) > 0;
    change.expires_ms = !is_there ? 0 : command->expires ? command->key_ms : change.was_ms;
    if (err == RD_OK &&
        (elements_change_count(&elements) > 0 || change.expires_ms != change.was_ms))
        err = row_elements_write(object, &change, &dot, now_ms << 16, now_ms, &last);
    elements_free(&elements);
    return err;
}

static void put(struct object *object, uint64_t now_ms, unsigned field, uint64_t expires_ms) {
    const struct command command = {
        .actor = 1, .now_ms = now_ms, .count = 1, .edits = {{PUT, field, expires_ms}}};
    MUST(try_run(object, &command, true) == RD_OK);
}

/* Field i expires at 10,000 + i, but the last one never. They are written before 10,000. */
static struct object new_hash(unsigned fields) {
    struct object object = {0};
    for (unsigned i = 0; i < fields; i++)
        put(&object, 1 + i, i, i + 1 < fields ? 10000 + i : 0);
    return object;
}

/* ---- what it costs --------------------------------------------------------------------------- */

START_TEST(a_write_sends_only_the_fields_that_come_and_lapse) {
    struct object hash = new_hash(2000);
    for (unsigned i = 0; i < 100; i++) {
        put(&hash, 10001 + 2 * i, 5000 + i, 20000);
        object_check(&hash);
        ck_assert_ptr_nonnull(hash.bundle->delta);
        ck_assert_uint_lt(hash.bundle->delta->len, 200);
    }
    ck_assert_uint_lt(hash.count, 2000 + 100 - 195);
    object_free(&hash);
}
END_TEST

START_TEST(a_read_needs_few_allocations) {
    struct object hash = new_hash(5000);
    struct elements elements;
    oom_fail_at(10);
    const enum rd_err err = read_at(&hash, 10003, &elements);
    ck_assert_uint_eq(oom_stop(), 0);
    MUST(err == RD_OK && elements_count(&elements) < 5000);
    MUST(elements_find(&elements, resp_slice_text("1")) == NULL);
    MUST(elements_find(&elements, resp_slice_text("9")) != NULL);
    elements_free(&elements);
    object_free(&hash);
}
END_TEST

/* They are listed anew only when a write has made the row plain again. */
START_TEST(listed_times_outlast_writes) {
    struct object hash = new_hash(5000);
    struct lapse_times kept = {0};
    struct blob *last = NULL;
    unsigned lists = 0;
    lapse_times_offer(&kept, &hash, 9000);
    ck_assert_ptr_null(hash.bundle->times); /* nothing has expired */
    for (unsigned i = 0; i < 100; i++) {
        lapse_times_offer(&kept, &hash, 10001 + i);
        ck_assert_ptr_nonnull(hash.bundle->times);
        lists += hash.bundle->times != last;
        last = hash.bundle->times;
        put(&hash, 10001 + i, 6000 + i, 20000);
        object_check(&hash);
        ck_assert_uint_eq(hash.count, 5000);
    }
    ck_assert_uint_le(lists, 10);
    lapse_times_free(&kept);
    object_free(&hash);
}
END_TEST

START_TEST(a_sample_lives_as_long_as_the_hash) {
    struct object hash = new_hash(100), sample;
    put(&hash, 200, 99, 10500);
    put(&hash, 201, 3, 10001);
    MUST(object_decode_sample(hash.bundle->row->bytes, hash.bundle->row->len, &sample) == RD_OK);
    ck_assert_uint_eq(sample.count, 1);
    MUST(object_winner(&sample, 10499) != NULL && object_winner(&sample, 10501) == NULL);
    object_free(&sample);
    object_free(&hash);
}
END_TEST

START_TEST(without_memory_nothing_changes) {
    const struct command command = {
        .actor = 1, .now_ms = 10002, .count = 1, .edits = {{PUT, 50, 0}}};
    struct object hash = new_hash(40), wanted;
    MUST(object_copy(&hash, &wanted) == RD_OK && try_run(&wanted, &command, true) == RD_OK);
    bool failed = true;
    for (unsigned n = 1; failed; n++) {
        struct object copy;
        MUST(object_copy(&hash, &copy) == RD_OK);
        oom_fail_at(n);
        const enum rd_err err = try_run(&copy, &command, true);
        failed = oom_stop() != 0;
        MUST(err == RD_OK || err == RD_ENOMEM);
        MUST(object_digest(&copy) == object_digest(err == RD_OK ? &wanted : &hash));
        object_free(&copy);
    }
    object_free(&wanted);
    object_free(&hash);
}
END_TEST

/* ---- random lives ---------------------------------------------------------------------------- */

static void must_read_alike(const struct object *object, uint64_t now_ms) {
    struct object spread;
    struct elements found, wanted;
    MUST(object_copy_spread(object, &spread) == RD_OK);
    MUST(read_at(object, now_ms, &found) == RD_OK && read_at(&spread, now_ms, &wanted) == RD_OK);
    MUST(elements_count(&found) == elements_count(&wanted) && elements_change_count(&found) == 0);
    MUST(lapse_latest_ms(object, now_ms) == lapse_latest_ms(&spread, now_ms));
    MUST(elements_count(&found) == 0 ||
         lifetime_of_key(object, now_ms) == lifetime_of_key(&spread, now_ms));
    for (uint32_t i = 0; i < elements_count(&found); i++) {
        const struct element *a = elements_at(&found, i), *b = elements_at(&wanted, i);
        MUST(resp_slice_compare(a->name, b->name) == 0 && a->expires_ms == b->expires_ms);
        MUST(resp_slice_compare(a->value, b->value) == 0);
    }
    elements_free(&found);
    elements_free(&wanted);
    object_free(&spread);
}

/* Returns whether something had lapsed, and the write has a delta all the same. */
static bool must_write_alike(struct object *object, const struct command *command, bool layers) {
    struct object before, spread, patched;
    MUST(object_copy(object, &before) == RD_OK && object_copy_spread(object, &spread) == RD_OK);
    MUST(try_run(object, command, layers) == RD_OK && try_run(&spread, command, false) == RD_OK);
    object_check(object);
    MUST(object_equal(object, &spread) && object->deleted_stamp == spread.deleted_stamp);
    const bool has_delta =
        object->bundle != NULL && object->bundle != before.bundle && object->bundle->delta != NULL;
    if (has_delta) {
        const struct blob *delta = object->bundle->delta;
        MUST(bundle_patch(&before, (struct resp_slice){delta->bytes, delta->len}, &patched) ==
             RD_OK);
        must_read_alike(&patched, command->now_ms);
        object_free(&patched);
    }
    const bool had_lapsed = has_delta && !bundle_is_alive(before.bundle, command->now_ms);
    object_free(&before);
    object_free(&spread);
    return had_lapsed;
}

/* Else the other actor's increment would count again with its next one. */
START_TEST(a_floor_stays_when_the_last_field_has_lapsed) {
    const struct command count = {
        .actor = 2, .now_ms = 2, .count = 1, .edits = {{INCREMENT, 1, 0}}};
    const struct command remove = {.actor = 1, .now_ms = 60, .count = 1, .edits = {{REMOVE, 1, 0}}};
    struct object hash = {0};
    put(&hash, 1, 2, 50);
    (void)must_write_alike(&hash, &count, false);
    (void)must_write_alike(&hash, &remove, false);
    ck_assert_uint_eq(hash.count, 1);
    object_free(&hash);
}
END_TEST

/* Few different times, so that many fields share the first one or the last. */
static uint64_t some_time(struct prng *prng, uint64_t now_ms, uint64_t within_ms) {
    return prng_chance(prng, 1, 5) ? 0 : (now_ms + prng_below(prng, within_ms)) / 4 * 4 + 4;
}

static struct command some_command(struct prng *prng, uint64_t now_ms, unsigned fields) {
    struct command command = {.now_ms = now_ms,
                              .expires = prng_chance(prng, 1, 12),
                              .key_ms = some_time(prng, now_ms, 600),
                              .count = (unsigned)prng_below(prng, MOST_EDITS + 1)};
    for (unsigned i = 0; i < command.count; i++)
        command.edits[i] = (struct edit){
            .verb = prng_chance(prng, 1, 2) ? PUT : (enum verb)prng_below(prng, INCREMENT + 1),
            .field = (unsigned)prng_below(prng, fields),
            .expires_ms = some_time(prng, now_ms, 100)};
    return command;
}

START_TEST(it_comes_to_the_same_as_sibling_by_sibling) {
    struct object sites[SITES] = {0};
    struct prng prng;
    const unsigned fields = _i % 3 == 0 ? 6 : 60;
    struct lapse_times kept = {.takes_short = _i / 2 % 2 == 0};
    unsigned quick = 0;
    uint64_t now_ms = 1;
    prng_seed(&prng, (uint64_t)_i);
    for (int step = 0; step < STEPS; step++) {
        const uint64_t at = prng_below(&prng, SITES);
        now_ms += 1 + (prng_chance(&prng, 1, 40) ? prng_below(&prng, 80) : 0);
        if (prng_chance(&prng, 1, 2))
            MUST(object_merge(&sites[at], &sites[(at + 1) % SITES], NULL) == RD_OK);
        lapse_times_offer(&kept, &sites[at], now_ms);
        must_read_alike(&sites[at], now_ms + prng_below(&prng, 10));
        struct command command = some_command(&prng, now_ms, fields);
        command.actor = at + 1;
        quick += must_write_alike(&sites[at], &command, _i % 2 == 0);
    }
    MUST(fields < 10 || (quick > 10 && (kept.uses > 10) == kept.takes_short));
    lapse_times_free(&kept);
    for (size_t i = 0; i < SITES; i++)
        object_free(&sites[i]);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("lapse");
    TCase *tcase = tcase_create("lapse");
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, a_write_sends_only_the_fields_that_come_and_lapse);
    tcase_add_test(tcase, a_read_needs_few_allocations);
    tcase_add_test(tcase, listed_times_outlast_writes);
    tcase_add_test(tcase, a_sample_lives_as_long_as_the_hash);
    tcase_add_test(tcase, without_memory_nothing_changes);
    tcase_add_test(tcase, a_floor_stays_when_the_last_field_has_lapsed);
    tcase_add_loop_test(tcase, it_comes_to_the_same_as_sibling_by_sibling, 0,
                        test_long() ? 600 : 24);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
