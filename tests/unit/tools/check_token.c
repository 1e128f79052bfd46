/* The token of `setup`: it survives being mailed, and any damage is noticed. */
#include <check.h>
#include <string.h>

#include "tests/lib/run.h"
#include "tools/setup/token.h"

static void encode_sample(struct buf *out) {
    const struct token token = {.settings = "cluster-secret sesame\n",
                                .authority = "AUTHORITY",
                                .count = 2,
                                .nodes = {{"db1.example", "PEM"}, {"fd00::2", ""}}};
    ck_assert_int_eq(token_encode(&token, out), RD_OK);
}

static bool is_accepted(struct resp_slice text, char reason[REASON_BYTES]) {
    struct arena arena = {0};
    struct token token;
    const enum rd_err err = token_decode(text, &arena, &token, reason);
    arena_free(&arena);
    return err == RD_OK;
}

START_TEST(line_breaks_do_not_matter) {
    char reason[REASON_BYTES];
    struct buf line = {0};
    struct buf wrapped = {0};
    struct arena arena = {0};
    struct token token;
    encode_sample(&line);
    for (size_t i = 0; i < buf_len(&line); i++) {
        ck_assert_int_eq(
            buf_printf(&wrapped, "%s%c", i % 10 == 0 ? "\r\n " : "", buf_data(&line)[i]), RD_OK);
    }
    ck_assert_int_eq(token_decode(resp_slice_of(&wrapped), &arena, &token, reason), RD_OK);
    ck_assert_str_eq(token.settings, "cluster-secret sesame\n");
    ck_assert_str_eq(token.authority, "AUTHORITY");
    ck_assert_uint_eq(token.count, 2);
    ck_assert_str_eq(token.nodes[0].certificate, "PEM");
    ck_assert_str_eq(token.nodes[1].address, "fd00::2");
    arena_free(&arena);
    buf_free(&line);
    buf_free(&wrapped);
}
END_TEST

/* A mark at the beginning, and what stands before and behind each character. */
static const struct {
    const char *mark;
    size_t zeros_before, zeros_behind;
} encodings[] = {{"\xef\xbb\xbf", 0, 0}, {"\xff\xfe", 0, 1}, {"\xfe\xff", 1, 0}, {"\u00a0", 0, 0}};

START_TEST(any_editor_may_save_it) {
    char reason[REASON_BYTES];
    struct buf text = {0};
    struct buf saved = {0};
    size_t column = 0;
    encode_sample(&text);
    bool is_fine = buf_printf(&saved, "%s", encodings[_i].mark) == RD_OK;
    for (size_t i = 0; i < buf_len(&text); i++) {
        column = buf_data(&text)[i] == '\n' ? 0 : column + 1;
        is_fine &= column <= 64 && buf_append(&saved, "", encodings[_i].zeros_before) == RD_OK &&
                   buf_append(&saved, buf_data(&text) + i, 1) == RD_OK &&
                   buf_append(&saved, "", encodings[_i].zeros_behind) == RD_OK;
    }
    ck_assert(is_fine);
    ck_assert(is_accepted(resp_slice_of(&saved), reason));
    buf_free(&text);
    buf_free(&saved);
}
END_TEST

START_TEST(each_cut_and_each_flipped_bit_is_noticed) {
    char reason[REASON_BYTES];
    uint8_t copy[256];
    struct buf line = {0};
    size_t accepted = 0;
    encode_sample(&line);
    const size_t len = buf_len(&line) - 1; /* without its LF */
    ck_assert_uint_le(len, sizeof copy);
    memcpy(copy, buf_data(&line), len);
    for (size_t i = 0; i < len; i++) {
        accepted += is_accepted((struct resp_slice){copy, i}, reason);
        for (unsigned bit = 0; bit < 8 && copy[i] != '\n'; bit++) {
            copy[i] ^= (uint8_t)(1U << bit);
            accepted += is_accepted((struct resp_slice){copy, len}, reason);
            copy[i] ^= (uint8_t)(1U << bit);
        }
    }
    ck_assert_uint_eq(accepted, 0);
    ck_assert(is_accepted((struct resp_slice){copy, len}, reason));
    buf_free(&line);
}
END_TEST

/* Here '|' stands for a zero. */
static const char *const wrong_bodies[] = {
    "", "settings", "settings||", "||host|", "||host||rest", "||two words||", "||a\nbind||"};

START_TEST(a_wrong_body_is_refused) {
    char reason[REASON_BYTES];
    uint8_t body[32];
    struct buf line = {0};
    const size_t len = strlen(wrong_bodies[_i]);
    for (size_t i = 0; i < len; i++) {
        body[i] = wrong_bodies[_i][i] == '|' ? 0 : (uint8_t)wrong_bodies[_i][i];
    }
    ck_assert_int_eq(token_seal((struct resp_slice){body, len}, &line), RD_OK);
    ck_assert(!is_accepted(resp_slice_of(&line), reason));
    ck_assert_ptr_nonnull(strstr(reason, "damaged"));
    buf_free(&line);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("token");
    TCase *tests = tcase_create("token");
    tcase_add_test(tests, line_breaks_do_not_matter);
    tcase_add_loop_test(tests, any_editor_may_save_it, 0, sizeof encodings / sizeof encodings[0]);
    tcase_add_test(tests, each_cut_and_each_flipped_bit_is_noticed);
    tcase_add_loop_test(tests, a_wrong_body_is_refused, 0,
                        sizeof wrong_bodies / sizeof wrong_bodies[0]);
    suite_add_tcase(suite, tests);
    return test_run(suite);
}
