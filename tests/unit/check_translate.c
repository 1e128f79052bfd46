/* compat/ against the code that writes old rows, on random histories of three replicas.
 *
 * `check_translate samples` prints some of these rows and patches, for check_old_rows.c. */
#include "compat/translate.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/prng.h"
#include "compat/old_patch.h"
#include "replication/values/bundle.h"
#include "replication/values/counter.h"
#include "replication/values/object_upgrade.h"
#include "replication/values/row_elements.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"
#include "tests/unit/shown_text.h"

#define OK(call) MUST((call) == RD_OK)

enum { REPLICAS = 3, STEPS = 120, SEEDS = 96, NAMES = 24, NOW_MS = 1000, LATER_MS = 3000 };

/* The bits of a seed say what its history has. */
enum { WITH_COUNTERS = 1, WITH_EXPIRY = 2, WITH_KINDS = 4, WITH_LAYERS = 8, WITH_SCORES = 16 };

struct history {
    unsigned seed;
    struct prng prng;
    struct object copies[REPLICAS];
    uint64_t stamp;
};

static bool has(const struct history *history, unsigned what) {
    return (history->seed & what) != 0;
}

static uint64_t draw(struct history *history, uint64_t count) {
    return prng_below(&history->prng, count);
}

static struct resp_slice slice_of(const struct blob *blob) {
    return (struct resp_slice){blob->bytes, blob->len};
}

static void print_hex(const struct blob *blob) {
    putchar(' ');
    for (size_t i = 0; i < blob->len; i++)
        printf("%02x", blob->bytes[i]);
}

/* ---- old writes ------------------------------------------------------------------------------ */

static void increment(struct history *history, struct elements *elements, struct resp_slice name) {
    const struct element *old = elements_find(elements, name);
    const bool is_score = elements->kind == KIND_ZSET;
    long double value = 0;
    char text[AMOUNT_TEXT_BYTES];
    if (old != NULL && is_score)
        value = score_get(old->value.data);
    else if (old != NULL && !amount_parse_float(old->value, &value))
        return;
    const bool is_whole = !is_score && draw(history, 3) > 0;
    const struct increment step = is_whole ? increment_whole(2) : increment_real(0.1, value + 0.1);
    value += is_whole ? 2 : 0.1;
    score_put((uint8_t *)text, (double)value);
    const size_t len = is_score ? SCORE_BYTES : amount_print_float(value, text);
    (void)elements_increment(elements, name, elements_keep(elements, text, len), 0, &step);
}

static void change_element(struct history *history, struct elements *elements) {
    char text[16];
    int len = snprintf(text, sizeof text, "%u", (unsigned)draw(history, NAMES));
    const struct resp_slice name = elements_keep(elements, text, (size_t)len);
    const uint64_t what = draw(history, 8);
    const uint64_t own_ms = has(history, WITH_EXPIRY) && what == 7 ? 2000 : 0;
    len = snprintf(text, sizeof text, what == 6 ? "v%u" : "%u", (unsigned)draw(history, 100));
    if (elements->kind == KIND_ZSET) {
        score_put((uint8_t *)text, (double)draw(history, 100));
        len = SCORE_BYTES;
    }
    if (what == 0 && elements_count(elements) > 1)
        (void)elements_remove(elements, name);
    else if (what < 5 && has(history, WITH_COUNTERS) && elements->kind != KIND_STREAM)
        increment(history, elements, name);
    else
        (void)elements_put(elements, name, elements_keep(elements, text, (size_t)len), own_ms);
}

static void write_elements(struct history *history, struct object *object, const struct dot *dot) {
    struct elements elements;
    struct dot last;
    OK(row_elements_read(object, object_winner(object, NOW_MS), NOW_MS, 1, &elements));
    if (elements_count(&elements) == 0)
        elements.kind = has(history, WITH_KINDS) && draw(history, 2) == 0 ? KIND_STREAM
                        : has(history, WITH_SCORES)                       ? KIND_ZSET
                                                                          : KIND_HASH;
    struct row_change change = {.elements = &elements,
                                .layering = {UINT64_MAX, has(history, WITH_LAYERS) ? 400 : 0}};
    change.was_ms = elements_count(&elements) > 0 ? lifetime_of_key(object, NOW_MS) : 0;
    const bool expires = has(history, WITH_EXPIRY) && draw(history, 8) == 0;
    change.expires_ms = expires ? draw(history, 3) * 2000 : change.was_ms;
    for (uint64_t i = 1 + draw(history, 3); i > 0; i--)
        change_element(history, &elements);
    if (elements_change_count(&elements) > 0 && elements_count(&elements) > 0)
        OK(row_elements_write(object, &change, dot, history->stamp, NOW_MS, &last));
    elements_free(&elements);
}

static void replace_all(const struct history *history, struct object *object,
                        const struct dot *dot) {
    struct blob *value = NULL;
    struct context all = {0};
    OK(blob_new("string", 6, &value));
    OK(object_context(object, &all));
    OK(has(history, WITH_KINDS) ? object_overwrite(object, dot, history->stamp, value, 0)
                                : object_remove(object, &all, history->stamp, NULL));
    context_free(&all);
    blob_unref(value);
}

/* ---- comparing ------------------------------------------------------------------------------- */

static void show_old(const struct object *object, uint64_t now_ms, struct buf *out) {
    struct elements elements;
    OK(row_elements_read(object, object_winner(object, now_ms), now_ms, 1, &elements));
    if (elements_count(&elements) == 0)
        OK(buf_printf(out, "none"));
    else
        shown_text_begin(out, elements.kind, lifetime_of_key(object, now_ms));
    for (uint32_t i = 0; i < elements_count(&elements); i++) {
        const struct element *at = elements_at(&elements, i);
        shown_text_add(out, elements.kind, (struct btree_entry){at->name, at->value},
                       at->expires_ms);
    }
    elements_free(&elements);
}

static void expect_alike(const struct object *old, const struct object *now, uint64_t now_ms) {
    const struct sibling *before = object_winner(old, now_ms), *after = object_winner(now, now_ms);
    struct buf wanted = {0}, found = {0};
    if (before != NULL && before->kind == KIND_STRING) {
        MUST(now_ms != NOW_MS || (after != NULL && dot_compare(&before->dot, &after->dot) == 0));
        return;
    }
    show_old(old, now_ms, &wanted);
    shown_text_of(now, now_ms, &found);
    if (!resp_slice_equal(resp_slice_of(&wanted), resp_slice_of(&found)))
        ck_abort_msg("at %d\nwanted %.*s\nfound  %.*s", (int)now_ms, (int)buf_len(&wanted),
                     buf_data(&wanted), (int)buf_len(&found), buf_data(&found));
    buf_free(&wanted);
    buf_free(&found);
}

static void print_row(const struct object *object, const struct blob *row) {
    struct buf shown = {0};
    show_old(object, NOW_MS, &shown);
    printf("row");
    print_hex(row);
    printf(" %016" PRIx64 " %.*s\n", object_digest(object), (int)buf_len(&shown), buf_data(&shown));
    buf_free(&shown);
}

/* The floors of an EXPIRE are not translated, so counters are compared only before its time. */
static void check_row(const struct history *history, const struct object *object, bool prints) {
    struct blob *row = NULL, *translated = NULL;
    struct object now;
    uint64_t digest = 0;
    OK(object_encode_blob(object, &row));
    MUST(old_row_has_elements(slice_of(row)) == object_has_old_elements(object));
    if (object_has_old_elements(object)) {
        OK(old_row_digest(slice_of(row), &digest));
        MUST(digest == object_digest(object));
        OK(old_row_translate(slice_of(row), &translated));
        OK(object_decode_blob(translated, false, &now));
        MUST(version_equal(&now.version, &object->version));
        MUST(now.deleted_stamp == object->deleted_stamp);
        expect_alike(object, &now, NOW_MS);
        if (!has(history, WITH_COUNTERS) && object_has_value(object))
            expect_alike(object, &now, LATER_MS);
        if (prints)
            print_row(object, row);
        object_free(&now);
    }
    blob_unref(row);
    blob_unref(translated);
}

static void check_patch(const struct object *before, const struct object *after, bool prints) {
    struct blob *patch = after->bundle != NULL ? after->bundle->delta : NULL, *row = NULL;
    if (patch == NULL || before->bundle == NULL ||
        !bundle_delta_leads(patch, before->bundle->row, after->bundle->row))
        return;
    OK(old_patch_apply(before->bundle->row, slice_of(patch), &row));
    MUST(resp_slice_equal(slice_of(row), slice_of(after->bundle->row)));
    if (prints) {
        printf("patch");
        print_hex(before->bundle->row);
        print_hex(patch);
        putchar('\n');
    }
    blob_unref(row);
}

/* Replicas that translate first, and then exchange their rows until nothing changes, end with what
 * the old merge makes. With counters that holds only where no floor meets a later part. */
static void check_merge(const struct history *history, const struct object *left,
                        const struct object *right, const struct object *merged) {
    struct object a, b;
    OK(object_copy(left, &a));
    OK(object_copy(right, &b));
    OK(object_upgrade(&a));
    OK(object_upgrade(&b));
    OK(object_merge(&a, &b, NULL));
    OK(object_merge(&b, &a, NULL));
    OK(object_merge(&a, &b, NULL));
    MUST(object_digest(&a) == object_digest(&b));
    if (!has(history, WITH_COUNTERS)) {
        expect_alike(merged, &a, NOW_MS);
        expect_alike(merged, &a, LATER_MS);
    }
    object_free(&a);
    object_free(&b);
}

/* ---- histories ------------------------------------------------------------------------------- */

static void take_step(struct history *history, bool prints) {
    const uint64_t index = draw(history, REPLICAS), what = draw(history, 40);
    struct object *object = &history->copies[index], before;
    const struct object *other = &history->copies[(index + 1 + what % 2) % REPLICAS];
    const struct actor actor = {.incarnation = 7 + index};
    const struct dot dot = {actor, version_get(&object->version, &actor) + 1};
    history->stamp += UINT64_C(1) << 20;
    OK(object_copy(object, &before));
    if (what == 0) {
        replace_all(history, object, &dot);
    } else if (what < 10) {
        OK(object_merge(object, other, NULL));
        check_merge(history, &before, other, object);
    } else {
        write_elements(history, object, &dot);
        check_patch(&before, object, prints);
    }
    check_row(history, object, prints);
    object_free(&before);
}

/* A written row is a bundle only once it has been decoded. */
static void reload(struct object *object) {
    struct blob *row = NULL;
    if (object->bundle != NULL || object_is_empty(object))
        return;
    OK(object_encode_blob(object, &row));
    object_free(object);
    OK(object_decode_blob(row, false, object));
    blob_unref(row);
}

static void run_history(unsigned seed, bool prints) {
    struct history history = {.seed = seed};
    prng_seed(&history.prng, seed);
    for (unsigned step = 1; step <= STEPS; step++) {
        take_step(&history, prints && step == 40);
        for (unsigned i = 0; i < REPLICAS; i++)
            reload(&history.copies[i]);
    }
    for (unsigned i = 0; i < REPLICAS; i++) {
        if (object_make_husks(&history.copies[i], 10000) > 0) {
            struct object husk;
            OK(object_copy(&history.copies[i], &husk));
            OK(object_upgrade(&husk));
            MUST(!object_has_value(&husk) && object_has_expired(&husk, 10000));
            check_row(&history, &history.copies[i], prints);
            object_free(&husk);
        }
        object_free(&history.copies[i]);
    }
}

START_TEST(a_translated_row_shows_the_same) {
    run_history((unsigned)_i, false);
}
END_TEST

int main(int argc, char **argv) {
    (void)argv;
    Suite *suite = suite_create("translate");
    TCase *tcase = tcase_create("translate");
    tcase_add_loop_test(tcase, a_translated_row_shows_the_same, 0, SEEDS);
    suite_add_tcase(suite, tcase);
    for (unsigned seed = 0; argc > 1 && seed < 32; seed++)
        run_history(seed, true);
    return test_run(suite);
}
