/* replication/varint: one spelling for each number, nothing else accepted. */
#include "replication/version/varint.h"

#include "base/prng.h"
#include "replication/version/codec.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

#include <string.h>

static const struct {
    uint64_t value;
    size_t len;
    uint8_t bytes[VARINT_MAX_BYTES];
} spellings[] = {
    {0, 1, {0x00}},
    {1, 1, {0x01}},
    {127, 1, {0x7f}},
    {128, 2, {0x80, 0x01}},
    {300, 2, {0xac, 0x02}},
    {16384, 3, {0x80, 0x80, 0x01}},
    {UINT32_MAX, 5, {0xff, 0xff, 0xff, 0xff, 0x0f}},
    {UINT64_MAX >> 1, 9, {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f}},
    {UINT64_MAX, 10, {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01}},
};

START_TEST(spells_known_numbers) {
    struct buf buf = {0};
    ck_assert_int_eq(append_number(&buf, spellings[_i].value), RD_OK);
    ck_assert_uint_eq(buf_len(&buf), spellings[_i].len);
    ck_assert_mem_eq(buf_data(&buf), spellings[_i].bytes, spellings[_i].len);

    size_t at = 0;
    uint64_t value;
    ck_assert_int_eq(varint_get(buf_data(&buf), buf_len(&buf), &at, &value), RD_OK);
    ck_assert_uint_eq(value, spellings[_i].value);
    ck_assert_uint_eq(at, spellings[_i].len);
    buf_free(&buf);
}
END_TEST

START_TEST(refuses_what_is_cut_off) {
    for (size_t len = 0; len < spellings[_i].len; len++) {
        size_t at = 0;
        uint64_t value = 77;
        ck_assert_int_eq(varint_get(spellings[_i].bytes, len, &at, &value), RD_EPROTO);
        ck_assert_uint_eq(at, 0);
        ck_assert_uint_eq(value, 77);
    }
}
END_TEST

static const struct {
    size_t len;
    uint8_t bytes[12];
} bad[] = {
    {2, {0x80, 0x00}},
    {2, {0xff, 0x00}},
    {3, {0x80, 0x80, 0x00}},
    {10, {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x02}},
    {10, {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x00}},
    {11, {0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x01}},
    {11, {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x81, 0x00}},
};

START_TEST(refuses_longer_spellings_and_overflow) {
    size_t at = 0;
    uint64_t value;
    ck_assert_int_eq(varint_get(bad[_i].bytes, bad[_i].len, &at, &value), RD_EPROTO);
    ck_assert_uint_eq(at, 0);
}
END_TEST

START_TEST(reads_one_after_the_other) {
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    struct buf buf = {0};
    uint64_t values[200];
    for (int i = 0; i < 200; i++) {
        values[i] = prng_u64(&prng) >> prng_below(&prng, 64);
        ck_assert_int_eq(append_number(&buf, values[i]), RD_OK);
    }
    size_t at = 0;
    for (int i = 0; i < 200; i++) {
        uint64_t value;
        ck_assert_int_eq(varint_get(buf_data(&buf), buf_len(&buf), &at, &value), RD_OK);
        ck_assert_uint_eq(value, values[i]);
    }
    ck_assert_uint_eq(at, buf_len(&buf));
    buf_free(&buf);
}
END_TEST

START_TEST(accepts_only_what_it_would_write) {
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    for (int round = 0; round < 2000; round++) {
        uint8_t bytes[12];
        for (size_t i = 0; i < sizeof bytes; i++) {
            bytes[i] = (uint8_t)(prng_u64(&prng) & (prng_chance(&prng, 1, 2) ? 0xff : 0x80));
        }
        size_t at = 0;
        uint64_t value;
        if (varint_get(bytes, sizeof bytes, &at, &value) == RD_OK) {
            uint8_t again[VARINT_MAX_BYTES];
            ck_assert_uint_eq(varint_write(again, value), at);
            ck_assert_mem_eq(again, bytes, at);
        }
    }
}
END_TEST

/* The quick readers and writers have paths of their own for short numbers, and for short input. */
START_TEST(the_codec_agrees_with_varints) {
    struct prng prng;
    unsigned wrong = 0;
    prng_seed(&prng, (uint64_t)_i);
    for (int round = 0; round < 20000; round++) {
        uint8_t bytes[12], again[VARINT_MAX_BYTES];
        for (size_t i = 0; i < sizeof bytes; i++) {
            bytes[i] = (uint8_t)(prng_u64(&prng) & (prng_chance(&prng, 1, 2) ? 0xff : 0x81));
            bytes[i] |= i < (size_t)round % sizeof bytes ? 0x80 : 0;
        }
        const size_t len = 1 + prng_below(&prng, sizeof bytes);
        struct resp_slice rest = {bytes, len};
        size_t at = 0;
        uint64_t value = 0, taken = 0;
        const bool is_number = varint_get(bytes, len, &at, &value) == RD_OK;
        wrong += take_number(&rest, &taken) != is_number || rest.len != len - at || taken != value;
        wrong += is_number && (varint_len(value) != at || put_number(again, value) != again + at ||
                               memcmp(again, bytes, at) != 0);
    }
    ck_assert_uint_eq(wrong, 0);
}
END_TEST

START_TEST(survives_a_failing_allocation) {
    struct buf buf = {0};
    oom_fail_at(1);
    enum rd_err err = append_number(&buf, 5);
    ck_assert_int_eq(oom_stop(), 1);
    ck_assert_int_eq(err, RD_ENOMEM);
    ck_assert_uint_eq(buf_len(&buf), 0);
}
END_TEST

START_TEST(fixed_widths_have_their_byte_order) {
    uint8_t bytes[26];
    bytes_put_u16(bytes, 0x0102);
    bytes_put_u32(bytes + 2, 0x03040506);
    bytes_put_u64(bytes + 6, 0x0708090a0b0c0d0e);
    bytes_put_le32(bytes + 14, 0x1211100f);
    bytes_put_le64(bytes + 18, 0x1a19181716151413);
    for (size_t i = 0; i < sizeof bytes; i++)
        ck_assert_uint_eq(bytes[i], i + 1);
    ck_assert_uint_eq(bytes_get_u16(bytes + 1), 0x0203);
    ck_assert_uint_eq(bytes_get_u32(bytes + 1), 0x02030405);
    ck_assert_uint_eq(bytes_get_le64(bytes + 1), 0x0908070605040302);
}
END_TEST

START_TEST(takes_what_was_put_and_nothing_cut_off) {
    uint8_t bytes[2 * VARINT_MAX_BYTES + 16];
    const uint8_t *end = put_string(put_word(put_number(bytes, 300), 7), resp_slice_text("abc"));
    ck_assert_mem_eq(bytes, "\xac\2\0\0\0\0\0\0\0\7\3abc", 14);
    for (const uint8_t *cut = bytes; cut <= end; cut++) {
        struct resp_slice rest = bytes_between(bytes, cut), string = {0};
        uint64_t number = 0, word = 0;
        const bool is_whole =
            take_number(&rest, &number) && take_word(&rest, &word) && take_string(&rest, &string);
        ck_assert(is_whole == (cut == end));
        ck_assert(!is_whole || (number == 300 && word == 7 && rest.len == 0 &&
                                resp_slice_equal(string, resp_slice_text("abc"))));
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("varint");
    TCase *tcase = tcase_create("varint");
    int spelling_count = (int)(sizeof spellings / sizeof *spellings);
    tcase_add_loop_test(tcase, spells_known_numbers, 0, spelling_count);
    tcase_add_loop_test(tcase, refuses_what_is_cut_off, 0, spelling_count);
    tcase_add_loop_test(tcase, refuses_longer_spellings_and_overflow, 0,
                        (int)(sizeof bad / sizeof *bad));
    tcase_add_loop_test(tcase, reads_one_after_the_other, 0, 5);
    tcase_add_loop_test(tcase, accepts_only_what_it_would_write, 0, 5);
    tcase_add_loop_test(tcase, the_codec_agrees_with_varints, 0, 2);
    tcase_add_test(tcase, survives_a_failing_allocation);
    tcase_add_test(tcase, fixed_widths_have_their_byte_order);
    tcase_add_test(tcase, takes_what_was_put_and_nothing_cut_off);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
