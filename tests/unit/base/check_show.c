/* base/show: what a terminal would obey becomes text, all else stays. */
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "base/show.h"
#include "tests/lib/run.h"

START_TEST(orders_become_text) {
    static const struct {
        const char *bytes, *shown;
    } table[] = {
        {"", ""},
        {"cart:7 'a\\b'", "cart:7 'a\\b'"},
        {"\x1b[2J", "\\x1b[2J"},
        {"a\r\nb\t\x7f", "a\\x0d\\x0ab\\x09\\x7f"},
        {"caf\xc3\xa9 \xe6\x97\xa5 \xf0\x9f\x9b\x92",
         "caf\xc3\xa9 \xe6\x97\xa5 \xf0\x9f\x9b\x92"}, /* é, a Chinese day, a shopping cart */
        {"\xc2\x9b"
         "2J",
         "\\xc2\\x9b2J"},                                      /* the same order in one character */
        {"\x9b", "\\x9b"},                                     /* and in one byte */
        {"a\xe2\x80\xa8z", "a\\xe2\\x80\\xa8z"},               /* a line separator */
        {"\xc0\x9b\xe0\x80\x9b", "\\xc0\\x9b\\xe0\\x80\\x9b"}, /* long forms of it */
        {"\xed\xa0\x80", "\\xed\\xa0\\x80"},                   /* a surrogate */
        {"\xf4\x90\x80\x80", "\\xf4\\x90\\x80\\x80"},          /* above all characters */
        {"end\xe6\x97", "end\\xe6\\x97"},                      /* cut off */
    };
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        char out[64];
        size_t len = strlen(table[i].bytes);
        ck_assert_uint_eq(show_plainly(out, sizeof out, table[i].bytes, len),
                          strlen(table[i].shown));
        ck_assert_str_eq(out, table[i].shown);
        ck_assert_int_eq(show_is_plain(table[i].bytes, len),
                         strcmp(table[i].bytes, table[i].shown) == 0);
    }
}
END_TEST

START_TEST(what_finds_no_room_is_cut_between_characters) {
    static const char *const wanted[] = {"", "a", "a", "a\xc3\xa9", "a\xc3\xa9", "a\xc3\xa9"};
    char out[16];
    for (size_t room = 1; room <= 6; room++) {
        memset(out, '!', sizeof out);
        ck_assert_uint_eq(show_plainly(out, room, "a\xc3\xa9\x1b", 4), strlen(wanted[room - 1]));
        ck_assert_str_eq(out, wanted[room - 1]);
        ck_assert_int_eq(out[room], '!');
    }
}
END_TEST

/* Whatever the bytes are: the outcome is plain, and showing it again changes nothing. */
START_TEST(any_bytes) {
    struct prng prng;
    size_t wrong = 0;
    prng_seed(&prng, 1);
    for (int i = 0; i < 20000; i++) {
        uint8_t bytes[24];
        char once[sizeof bytes * SHOW_MOST_PER_BYTE + 1], twice[sizeof once];
        size_t len = prng_below(&prng, sizeof bytes + 1);
        for (size_t at = 0; at < len; at++) {
            bytes[at] = (uint8_t)prng_u64(&prng);
        }
        size_t shown = show_plainly(once, sizeof once, bytes, len);
        wrong += !show_is_plain(once, shown) || shown < len ||
                 show_plainly(twice, sizeof twice, once, shown) != shown ||
                 strcmp(once, twice) != 0;
    }
    ck_assert_uint_eq(wrong, 0);
}
END_TEST

START_TEST(one_byte_among_plain_ones) {
    size_t wrong = 0;
    for (unsigned i = 0; i < 17 * 256; i++) {
        uint8_t bytes[] = "~ ~~  plain text~";
        uint8_t byte = (uint8_t)i;
        bytes[i / 256] = byte;
        wrong += show_is_plain(bytes, 17) != (byte >= ' ' && byte <= '~');
    }
    ck_assert_uint_eq(wrong, 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("show");
    TCase *tcase = tcase_create("show");
    tcase_add_test(tcase, orders_become_text);
    tcase_add_test(tcase, what_finds_no_room_is_cut_between_characters);
    tcase_add_test(tcase, any_bytes);
    tcase_add_test(tcase, one_byte_among_plain_ones);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
