/* compat/ on rows and patches that the writer of release 0.2.0 has made.
 *
 * A line of old_rows.txt is "row", the row in hex, its digest, and what it showed at NOW_MS
 * (shown_text.h); or "patch", a row, and a patch of that row; or "merge", two concurrent rows, and
 * what that release showed of their merge at NOW_MS and at LATER_MS. */
#include <stdio.h>

#include "compat/old_patch.h"
#include "compat/translate.h"
#include "replication/values/object_elements.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"
#include "tests/unit/shown_text.h"

enum { NOW_MS = 1000, LATER_MS = 3000, HEX = 16, LEAST_SAMPLES = 4 };

typedef void sample_fn(struct blob *row, const char *rest);

static struct resp_slice slice_of(const struct blob *blob) {
    return (struct resp_slice){blob->bytes, blob->len};
}

/* Decodes the word at `*at`, and moves behind it. */
static struct blob *take_hex(const char **at) {
    const size_t len = strcspn(*at, " \n") / 2;
    struct blob *bytes = NULL;
    MUST(blob_alloc(len, &bytes) == RD_OK);
    for (size_t i = 0; i < len; i++, *at += 2)
        bytes->bytes[i] = (uint8_t)strtoul((char[]){(*at)[0], (*at)[1], 0}, NULL, HEX);
    ++*at;
    return bytes;
}

static void for_each(const char *word, sample_fn *check) {
    const char *top = getenv("TOP_SRCDIR");
    char path[4096], *line = NULL;
    size_t room = 0, count = 0;
    (void)snprintf(path, sizeof path, "%s/tests/unit/old_rows.txt", top == NULL ? "." : top);
    FILE *file = fopen(path, "re");
    ck_assert_ptr_nonnull(file);
    while (getline(&line, &room, file) > 0) {
        const char *rest = line + strlen(word) + 1;
        if (strncmp(line, word, strlen(word)) != 0)
            continue;
        struct blob *row = take_hex(&rest);
        check(row, rest);
        blob_unref(row);
        count++;
    }
    ck_assert_uint_ge(count, LEAST_SAMPLES);
    ck_assert_int_eq(fclose(file), 0);
    free(line);
}

static void expect_shown(struct blob *row, const char *rest) {
    struct blob *translated = NULL;
    struct object object;
    struct buf shown = {0};
    uint64_t digest = 0;
    MUST(old_row_has_elements(slice_of(row)));
    MUST(old_row_digest(slice_of(row), &digest) == RD_OK && digest == strtoull(rest, NULL, HEX));
    MUST(old_row_translate(slice_of(row), &translated) == RD_OK);
    MUST(object_decode_blob(translated, false, &object) == RD_OK);
    const struct sibling *winner = object_winner(&object, NOW_MS);
    if (winner != NULL && winner->kind != KIND_STRING && object_has_value(&object))
        shown_text_of(&object, NOW_MS, &shown);
    else
        MUST(buf_printf(&shown, "none") == RD_OK);
    MUST(buf_append(&shown, "\n", 2) == RD_OK);
    ck_assert_str_eq((const char *)buf_data(&shown), strchr(rest, ' ') + 1);
    buf_free(&shown);
    struct object decoded;
    uint64_t stored = 0;
    MUST(object_decode(row->bytes, row->len, &decoded) == RD_OK && object_equal(&decoded, &object));
    MUST(object_digest_of_row(row->bytes, row->len, &stored) == RD_OK && stored == digest);
    object_free(&decoded);
    object_free(&object);
    blob_unref(translated);
}

static void expect_damage_found(struct blob *row, const char *rest) {
    struct blob *translated = NULL;
    (void)rest;
    for (size_t i = 0; i < row->len; i++) {
        row->bytes[i] ^= 1;
        MUST(old_row_translate(slice_of(row), &translated) != RD_OK);
        row->bytes[i] ^= 1;
    }
}

static void expect_no_leak(struct blob *row, const char *rest) {
    struct blob *translated = NULL;
    enum rd_err err = RD_ENOMEM;
    (void)rest;
    for (unsigned nth = 1; err == RD_ENOMEM; nth++) {
        oom_fail_at(nth);
        err = old_row_translate(slice_of(row), &translated);
        (void)oom_stop();
    }
    MUST(err == RD_OK);
    blob_unref(translated);
}

static void expect_patched(struct blob *row, const char *rest) {
    struct blob *patch = take_hex(&rest), *patched = NULL, *other = NULL;
    struct old_row read;
    MUST(old_patch_apply(row, slice_of(patch), &patched) == RD_OK);
    MUST(old_row_read(slice_of(patched), &read) == RD_OK);
    MUST(old_patch_apply(patched, slice_of(patch), &other) == RD_ECORRUPT);
    for (size_t i = 0; i < patch->len; i++) {
        patch->bytes[i] ^= 1;
        MUST(old_patch_apply(row, slice_of(patch), &other) == RD_ECORRUPT);
        patch->bytes[i] ^= 1;
    }
    old_row_free(&read);
    blob_unref(patched);
    blob_unref(patch);
}

/* Rows with counters have "-": a floor that meets a later part is not translated. */
static void expect_merged(struct blob *row, const char *rest) {
    struct blob *other = take_hex(&rest);
    struct object a, b;
    struct buf shown = {0};
    MUST(object_decode_blob(row, false, &a) == RD_OK);
    MUST(object_decode_blob(other, false, &b) == RD_OK);
    MUST(object_merge(&a, &b, NULL) == RD_OK && object_merge(&b, &a, NULL) == RD_OK);
    MUST(object_merge(&a, &b, NULL) == RD_OK && object_digest(&a) == object_digest(&b));
    shown_text_of(&a, NOW_MS, &shown);
    MUST(buf_printf(&shown, " | ") == RD_OK);
    shown_text_of(&a, LATER_MS, &shown);
    MUST(buf_append(&shown, "\n", 2) == RD_OK);
    if (strcmp(rest, "-\n") != 0)
        ck_assert_str_eq((const char *)buf_data(&shown), rest);
    buf_free(&shown);
    object_free(&a);
    object_free(&b);
    blob_unref(other);
}

START_TEST(translated_rows_merge_as_they_did) {
    for_each("merge", expect_merged);
}
END_TEST

START_TEST(a_row_shows_what_it_showed) {
    for_each("row", expect_shown);
}
END_TEST

START_TEST(any_changed_byte_is_noticed) {
    for_each("row", expect_damage_found);
}
END_TEST

START_TEST(any_allocation_may_fail) {
    for_each("row", expect_no_leak);
}
END_TEST

START_TEST(a_patch_fits_only_its_row) {
    for_each("patch", expect_patched);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("old_rows");
    TCase *tcase = tcase_create("old_rows");
    tcase_add_test(tcase, a_row_shows_what_it_showed);
    tcase_add_test(tcase, translated_rows_merge_as_they_did);
    tcase_add_test(tcase, any_changed_byte_is_noticed);
    tcase_add_test(tcase, any_allocation_may_fail);
    tcase_add_test(tcase, a_patch_fits_only_its_row);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
