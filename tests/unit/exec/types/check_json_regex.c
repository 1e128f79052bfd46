/* exec/types/json/json_regex: a pattern means what it does in RedisJSON, or is refused. */
#include "exec/types/json/json_regex.h"

#include "tests/lib/run.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static const struct {
    const char *pattern, *matching, *other;
} patterns[] = {{"^[[:digit:]]+$", "2024", "x1"},
                {"^[[:alpha:]_]+$", "a_Z", "é"},
                {"[[:^space:]]", " a", " \t"},
                {"[^[:punct:][:cntrl:]]", "a", "!~\x7f"},
                {"(?i)[[:^upper:]]", "1", "aA"},
                {"(?s)a.b", "a\nb", "ab"},
                {"a.b", "aéb", "a\nb"},
                {"(?is)abc", "ABC", "AB"},
                {"(?m)^b$", "a\nb\nc", "ab\n"},
                {"^b$", "b", "b\n"},
                {"(?m)\\Ab\\z", "b", "a\nb"},
                {"(?i)é", "É", "E"},
                {"(?i)^ΟΔΟΣ$", "οδος", "οδο"},
                {"(?i)ς", "σ", "s"},
                {"(?i)^[а-я]+$", "МИР", "MIR"},
                {"(?i)i", "I", "İı"},
                {"(?i)[^a]", "b", "A"},
                {"a(?i)b|c", "C", "AB"},
                {"(a(?i)b)c", "aBc", "aBC"},
                {"(?i:a)b", "Ab", "AB"},
                {"(?i)a(?-i)b", "Ab", "AB"},
                {"^\\w+$", "José_1", "José!"},
                {"^[^\\W\\d]+$", "Straße", "a1"},
                {"^\\d$", "٣", "²"},
                {"\\s", "\xc2\xa0", "_"},
                {"\\bcaf\\b", "caf é", "café"},
                {"\\<a\\>", "b a b", "<ba>"},
                {"^\\p{Lu}\\pL\\PL$", "Éa1", "éa1"},
                {"^\\x41\\x{e9}\\u00e9\\a$", "Aéé\a", "A"},
                {"(?P<year>\\d{4})-(?<month>\\d\\d)", "2024-05", "24-05"},
                {"^[[\\]]+$", "[]", "a"},
                {"^[]a-]+$", "]-a", "b"},
                {"^(\\w+\\s?)*$", "plain words", "plain words of a note about a parcel!"}};

static bool finds(struct json_regex *regex, const char *text) {
    uint64_t work = 0;
    const bool is_found = json_regex_find(regex, resp_slice_text(text), UINT64_MAX, &work);
    ck_assert_uint_le(work, 3 * (strlen(text) + 1) * (json_regex_size(regex) + 1));
    return is_found;
}

START_TEST(patterns_match_as_in_redisjson) {
    struct json_regex regex = {0};
    size_t read_bytes = 0;
    for (size_t i = 0; i < COUNT(patterns); i++) {
        const char *pattern = patterns[i].pattern;
        ck_assert_msg(json_regex_compile(resp_slice_text(pattern), &regex, &read_bytes) == RD_OK,
                      "%s is refused", pattern);
        ck_assert_msg(finds(&regex, patterns[i].matching), "%s misses", pattern);
        ck_assert_msg(!finds(&regex, patterns[i].other), "%s matches too much", pattern);
    }
    json_regex_free(&regex);
}
END_TEST

/* RedisJSON has the first half of them. */
START_TEST(all_else_is_refused) {
    static const char *const refused[] = {
        "[a[bc]]", "[a-z&&[^b]]", "[a-z--b]", "[a--b]", "[a~~b]",   "(?x)a b", "(?-u)a",
        "(?R)a",   "\\p{Greek}",  "\\b{end}", "a**",    "[[:no:]]", "(",       "a)",
        "[a",      "(?=a)",       "(?<=a)b",  "(a)\\1", "\\x4",     "\\x{}",   "\\x{110000}",
        "\\p{",    "\\",          "a{,2}",    "[b-a]",  "(?<>a)"};
    struct json_regex regex = {0};
    size_t read_bytes = 0;
    for (size_t i = 0; i < COUNT(refused); i++)
        ck_assert_msg(json_regex_compile(resp_slice_text(refused[i]), &regex, &read_bytes) ==
                          RD_EPROTO,
                      "%s is not refused", refused[i]);
    json_regex_free(&regex);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("json_regex");
    TCase *tcase = tcase_create("patterns");
    tcase_add_test(tcase, patterns_match_as_in_redisjson);
    tcase_add_test(tcase, all_else_is_refused);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
