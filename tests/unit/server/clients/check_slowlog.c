/* The slow log: what is kept of arguments, which of them are secrets, and how many entries there are. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "resp/words.h"
#include "server/clients/common/slowlog.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

#define COUNT(a) (sizeof(a) / sizeof((a)[0]))

struct command {
    const char *name;
    const struct resp_slice *argv;
    size_t argc;
};

/* Adds an entry, of the arguments themselves or of a copy. */
static void add(struct slowlog *log, struct command command, struct slowlog_copy *copy,
                uint64_t took_us, size_t most) {
    const struct slowlog_fact fact = {.command = command.name,
                                      .argv = command.argv,
                                      .argc = command.argc,
                                      .copy = copy,
                                      .address = "1.2.3.4:5",
                                      .client_name = "joe",
                                      .wall_us = 7999999,
                                      .took_us = took_us};
    slowlog_add(log, &fact, most);
}

/* What SLOWLOG GET says, as bytes of RESP2 with spaces for line ends. */
static const char *show(const struct slowlog *log, size_t most, struct buf *out) {
    struct resp_writer writer;
    buf_truncate(out, 0);
    resp_writer_init(&writer, out, 2);
    slowlog_write(log, most, &writer);
    ck_assert_int_eq(resp_writer_end(&writer), RD_OK);
    ck_assert_int_eq(buf_append(out, "", 1), RD_OK);
    char *text = (char *)(uintptr_t)buf_data(out);
    size_t len = 0;
    for (const char *at = text; *at != '\0'; at++) {
        if (*at != '\r') {
            text[len++] = *at == '\n' ? ' ' : *at;
        }
    }
    text[len] = '\0';
    return text;
}

START_TEST(entries) {
    struct slowlog log = {0};
    struct buf out = {0};
    const struct resp_slice argv[] = {{(const uint8_t *)"GET", 3}, {(const uint8_t *)"", 0}};
    const struct command get = {"get", argv, 2};
    ck_assert_str_eq(show(&log, 10, &out), "*0 ");
    add(&log, get, NULL, 12, 2);
    ck_assert_str_eq(show(&log, 10, &out), "*1 *6 :0 :7 :12 *2 $3 GET $0  $9 1.2.3.4:5 $3 joe ");
    add(&log, get, NULL, 13, 2);
    add(&log, get, NULL, 14, 2);
    ck_assert_uint_eq(log.count, 2);
    ck_assert_ptr_nonnull(strstr(show(&log, 1, &out), "*1 *6 :2 :7 :14 "));
    ck_assert_ptr_nonnull(strstr(show(&log, SIZE_MAX, &out), " *6 :1 :7 :13 "));
    add(&log, get, NULL, 15, 0); /* as Redis: neither added nor trimmed */
    ck_assert_uint_eq(log.count, 2);
    add(&log, get, NULL, 16, 1);
    ck_assert_ptr_nonnull(strstr(show(&log, 5, &out), "*1 *6 :3 :7 :16 "));
    slowlog_clear(&log);
    ck_assert_str_eq(show(&log, 10, &out), "*0 ");
    for (unsigned n = 1; n <= 2; n++) {
        oom_fail_at(n);
        add(&log, get, NULL, 17, 1);
        ck_assert_int_eq(oom_stop(), 1);
        ck_assert_uint_eq(log.count, 0);
    }
    add(&log, get, NULL, 18, 1);
    ck_assert_ptr_nonnull(strstr(show(&log, 5, &out), "*1 *6 :4 :7 :18 "));
    slowlog_clear(&log);
    buf_free(&out);
}
END_TEST

START_TEST(long_commands_are_cut) {
    struct slowlog log = {0};
    struct buf out = {0};
    uint8_t bytes[200];
    struct resp_slice argv[40];
    char expected[512];
    memset(bytes, 'x', sizeof bytes);
    for (size_t i = 0; i < COUNT(argv); i++) {
        argv[i] = (struct resp_slice){bytes, i == 1 ? 128 : i == 2 ? 129 : 1};
    }
    for (size_t argc = 31; argc <= COUNT(argv); argc++) {
        add(&log, (struct command){"del", argv, argc}, NULL, 1, 1);
        const char *text = show(&log, 1, &out);
        snprintf(expected, sizeof expected,
                 " *%zu $1 x $128 %.128s $146 %.128s... (1 more bytes) $1 x", argc < 32 ? argc : 32,
                 (const char *)bytes, (const char *)bytes);
        ck_assert_msg(strstr(text, expected) != NULL, "%s", text);
        snprintf(expected, sizeof expected, "... (%zu more arguments) $9", argc - 31);
        ck_assert_msg((strstr(text, expected) != NULL) == (argc > 32), "%s", text);
    }
    slowlog_clear(&log);
    buf_free(&out);
}
END_TEST

/* Whatever the lengths, and wherever the arguments lie: a copy says what they said, when they have gone. */
START_TEST(copies) {
    struct slowlog log = {0};
    struct slowlog_copy *copy = NULL;
    struct buf direct = {0}, out = {0};
    struct prng prng;
    uint8_t bytes[4096];
    struct resp_slice argv[40];
    prng_seed(&prng, 5);
    for (int n = 0; n < 2000; n++) {
        size_t argc = 1 + (size_t)prng_below(&prng, n % 4 == 0 ? 40 : 6), at = 0;
        for (size_t i = 0; i < sizeof bytes; i++) {
            bytes[i] = (uint8_t)('a' + prng_below(&prng, 26));
        }
        for (size_t i = 0; i < argc; i++) {
            size_t len = (size_t)prng_below(&prng, prng_below(&prng, 4) == 0 ? 300 : 30);
            at = prng_below(&prng, 20) == 0 ? (size_t)prng_below(&prng, 1000) : at + 6;
            at = at + len > sizeof bytes ? 0 : at;
            argv[i] = (struct resp_slice){bytes + at, len};
            at += len;
        }
        const struct command command = {"set", argv, argc};
        add(&log, command, NULL, 1, 1);
        const char *text = strstr(show(&log, 1, &direct), " :7 :1 ");
        slowlog_copy(&copy, argv, argc);
        memset(bytes, '!', sizeof bytes);
        add(&log, (struct command){0}, copy, 1, 1);
        ck_assert_str_eq(strstr(show(&log, 1, &out), " :7 :1 "), text);
    }
    size_t count = log.next_id;
    slowlog_copy_nothing(copy);
    add(&log, (struct command){0}, copy, 1, 1);
    ck_assert_uint_eq(log.next_id, count);
    slowlog_copy_free(&copy);
    slowlog_copy_free(&copy);
    slowlog_clear(&log);
    buf_free(&direct);
    buf_free(&out);
}
END_TEST

static const struct {
    const char *name, *line, *shown;
} secrets[] = {
    {"auth", "AUTH x", "*2 $4 AUTH $10 (redacted) $9"},
    {"auth", "AUTH joe a-long-password", "*3 $4 AUTH $10 (redacted) $10 (redacted) $9"},
    {"hello", "HELLO 3 SETNAME a Auth u p",
     "*7 $5 HELLO $1 3 $7 SETNAME $1 a $4 Auth $10 (redacted) $10 (redacted) $9"},
    {"config|set", "CONFIG SET timeout 5 RequirePass x cluster-secret y",
     "*8 $6 CONFIG $3 SET $7 timeout $1 5 $11 RequirePass $10 (redacted) $14 cluster-secret $10 "
     "(redacted) $9"},
    {"config|get", "CONFIG GET requirepass x", "*4 $6 CONFIG $3 GET $11 requirepass $1 x $9"},
};

START_TEST(secrets_are_not_kept) {
    struct slowlog log = {0};
    struct buf out = {0};
    struct resp_words words = {0};
    const char *line = secrets[_i].line;
    ck_assert_int_eq(resp_words_split(&words, (const uint8_t *)line, strlen(line), 100), RD_OK);
    add(&log, (struct command){secrets[_i].name, words.items, words.count}, NULL, 1, 1);
    const char *text = show(&log, 1, &out);
    ck_assert_msg(strstr(text, secrets[_i].shown) != NULL, "%s", text);
    slowlog_clear(&log);
    resp_words_free(&words);
    buf_free(&out);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("slowlog");
    TCase *tc = tcase_create("slowlog");
    tcase_add_test(tc, entries);
    tcase_add_test(tc, long_commands_are_cut);
    tcase_add_test(tc, copies);
    tcase_add_loop_test(tc, secrets_are_not_kept, 0, (int)COUNT(secrets));
    suite_add_tcase(suite, tc);
    return test_run(suite);
}
