/* server/key_names: which arguments of a command become stored names, and which stay. */
#include "exec/table/key_names.h"

#include <stdlib.h>

#include "replication/values/ring/database.h"
#include "resp/words.h"
#include "server/commands/command_rows.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

/* A command, and 'k' below each of its arguments that is a key. */
static const char *const lines[][2] = {
    {"get a", "    k"},
    {"set a a", "    k"},
    {"mset a 1 b 2", "     k   k"},
    {"ping a", ""},
    {"lmpop 2 a b left", "        k k"},
    {"lmpop 4 a b left", ""}, /* the number is wrong: it will be refused */
    {"zunionstore a 2 b c weights 1 2", "            k   k k"},
    {"sort a by b get # store c", "     k                  k"},
    {"georadius a 1 2 3 km storedist b", "          k                    k"},
    {"bitop and a b c", "          k k k"},
    {"object encoding a", "                k"},
};

static struct command_keys keys_of(const struct resp_words *words) {
    const struct command *parent;
    const struct command *row =
        command_resolve(command_rows(), words->items, words->count, &parent);
    return command_keys(row, words->items, words->count);
}

START_TEST(names_the_keys) {
    const char *line = lines[_i][0], *marks = lines[_i][1];
    struct resp_words words = {0};
    struct key_names names = {0};
    ck_assert_int_eq(resp_words_split(&words, (const uint8_t *)line, strlen(line), 32), RD_OK);
    const struct resp_slice *argv = words.items;
    struct command_keys keys = keys_of(&words);
    ck_assert_int_eq(key_names_make(&names, 7, &keys, &argv, words.count), RD_OK);
    size_t at = 0;
    for (size_t i = 0; i < words.count; i++) {
        bool is_key = at < strlen(marks) && marks[at] == 'k';
        ck_assert_uint_eq(database_of(argv[i]), is_key ? 7 : 0);
        ck_assert_int_eq(resp_slice_compare(database_shown(argv[i]), words.items[i]), 0);
        at += words.items[i].len + 1;
    }
    argv = words.items; /* and in database 0 all stay as they are */
    ck_assert_int_eq(key_names_make(&names, 0, &keys, &argv, words.count), RD_OK);
    ck_assert_ptr_eq(argv, words.items);
    key_names_trim(&names, 0);
    resp_words_free(&words);
}
END_TEST

START_TEST(escapes_names_that_begin_with_a_head) {
    uint8_t head[DATABASE_HEAD_BYTES];
    struct key_names names = {0};
    database_head(1, head);
    const struct resp_slice args[] = {
        {(const uint8_t *)"del", 3}, {(const uint8_t *)"a", 1}, {head, sizeof head}};
    const struct resp_slice *argv = args;
    const struct command_keys keys = {.first = 1, .step = 1, .count = 2};
    ck_assert_int_eq(key_names_make(&names, 0, &keys, &argv, 3), RD_OK);
    for (size_t i = 1; i < 3; i++) {
        ck_assert_uint_eq(database_of(argv[i]), 0);
        ck_assert_int_eq(resp_slice_compare(database_shown(argv[i]), args[i]), 0);
    }
    argv = args;
    ck_assert_int_eq(key_names_make(&names, 2, &keys, &argv, 3), RD_OK); /* there it is any name */
    ck_assert_int_eq(resp_slice_compare(database_shown(argv[2]), args[2]), 0);
    key_names_trim(&names, 0);
}
END_TEST

START_TEST(without_memory_nothing_changes) {
    struct key_names names = {0};
    const struct resp_slice args[] = {{(const uint8_t *)"get", 3}, {(const uint8_t *)"a", 1}};
    const struct resp_slice *argv = args;
    const struct command_keys keys = {.first = 1, .step = 1, .count = 1};
    oom_fail_at(1);
    enum rd_err err = key_names_make(&names, 1, &keys, &argv, 2);
    oom_stop();
    ck_assert_int_eq(err, RD_ENOMEM);
    ck_assert_ptr_eq(argv, args);
    ck_assert_int_eq(key_names_make(&names, 1, &keys, &argv, 2), RD_OK);
    key_names_trim(&names, 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("key_names");
    TCase *tcase = tcase_create("key_names");
    tcase_add_loop_test(tcase, names_the_keys, 0, sizeof lines / sizeof *lines);
    tcase_add_test(tcase, escapes_names_that_begin_with_a_head);
    tcase_add_test(tcase, without_memory_nothing_changes);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
