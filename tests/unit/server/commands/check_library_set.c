/* server/commands/library_set: libraries that exceed the limits, records that are damaged, and
 * memory that runs out. Beside Redis: redis-tests/commands/check_scripts.c. */
#include "server/commands/transactions/library_set.h"

#include <string.h>

#include "base/prng.h"
#include "server/script_clock.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

#define TWO_FUNCTIONS                                                                              \
    "#!lua name=lib\nredis.register_function('b', function() end) "                                \
    "redis.register_function{function_name='A', callback=function() end, description='', "         \
    "flags={'no-writes'}}"

static void ignore_log(void *arg, int level, struct resp_slice text) {
    (void)arg;
    (void)level;
    (void)text;
}

static enum rd_err load(struct library_set *set, const char *code, uint64_t most_cpu_us,
                        struct buf *error) {
    struct library_loader loader = {
        .most_cpu_us = most_cpu_us, .most_bytes = 1 << 16, .log = ignore_log};
    enum rd_err err = script_engine_new(script_clock_read_us, &loader.engine);
    if (err == RD_OK) {
        err = library_set_load(set, &loader, resp_slice_text(code), error);
    }
    script_engine_free(loader.engine);
    return err != RD_OK ? err : library_set_index(set);
}

#define PLENTY_US 10000000

START_TEST(limits_hold_while_a_library_loads) {
    static const struct {
        const char *code;
        uint64_t most_cpu_us;
        enum rd_err err;
        const char *reply;
    } cases[] = {
        {"#!lua name=a\nwhile true do end", 10000, RD_OK,
         "-ERR Error registering functions: ERR FUNCTION LOAD timeout"},
        {"#!lua name=a\nlocal s = ('x'):rep(2^30)", PLENTY_US, RD_OK,
         "-ERR the script was stopped: it needed more than 64 MB"},
        {"#!lua name=a\nlocal function f() return 1 + f() end f()", PLENTY_US, RD_OK,
         "-ERR Error registering functions: ERR user_function:2: stack overflow"},
        {"#!lua name=a\nfor i = 1, 1e9 do redis.register_function('f' .. i, function() end) end",
         PLENTY_US, RD_ETOOLARGE, ""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct library_set set = {0};
        struct buf error = {0};
        ck_assert_int_eq(load(&set, cases[i].code, cases[i].most_cpu_us, &error), cases[i].err);
        ck_assert_int_eq(buf_append(&error, "", 1), RD_OK);
        ck_assert_msg(resp_slice_begins(resp_slice_of(&error), cases[i].reply), "%s",
                      (const char *)buf_data(&error));
        ck_assert_uint_eq(set.count, 0);
        buf_free(&error);
        library_set_clear(&set);
    }
}
END_TEST

/* As after a partition. */
START_TEST(the_first_library_has_a_contested_name) {
    struct library_set set = {0};
    struct buf error = {0};
    ck_assert_int_eq(load(&set, TWO_FUNCTIONS, PLENTY_US, &error), RD_OK);
    ck_assert_ptr_null(library_set_duplicate(&set));
    ck_assert_int_eq(load(&set, "#!lua name=first\nredis.register_function('B', function() end)",
                          PLENTY_US, &error),
                     RD_OK);
    ck_assert_ptr_nonnull(library_set_duplicate(&set));
    ck_assert_ptr_eq(library_set_function(&set, resp_slice_text("b"))->library,
                     library_set_find(&set, resp_slice_text("first")));
    const struct library_function *a = library_set_function(&set, resp_slice_text("a"))->function;
    ck_assert_uint_eq(a->flags, LIBRARY_NO_WRITES);
    ck_assert(a->description.data != NULL && a->description.len == 0);
    ck_assert_ptr_null(library_set_function(&set, resp_slice_text("c")));
    library_set_clear(&set);
}
END_TEST

START_TEST(damaged_records_and_first_lines) {
    struct library_set good = {0}, set = {0};
    struct buf error = {0};
    struct prng prng;
    unsigned taken = 0, refused = 0, headers = 0;
    prng_seed(&prng, 7);
    ck_assert_int_eq(load(&good, TWO_FUNCTIONS, PLENTY_US, &error), RD_OK);
    const struct blob *record = good.libraries[0].record;
    const size_t code_at = (size_t)(good.libraries[0].code.data - record->bytes);
    for (int i = 0; i < 5000; i++) {
        struct blob *copy;
        struct library_header header;
        char wrong[SCRIPT_WRONG_BYTES];
        size_t len = i % 2 == 0 ? record->len : 1 + prng_below(&prng, record->len);
        (void)blob_new(record->bytes, len, &copy);
        copy->bytes[prng_below(&prng, len)] = (uint8_t)prng_below(&prng, i % 3 == 0 ? 256 : 40);
        enum rd_err err = library_set_add(&set, (struct resp_slice){copy->bytes, len});
        taken += err == RD_OK;
        refused += err == RD_EREFUSED;
        if (len > code_at) {
            const struct resp_slice code = {copy->bytes + code_at, len - code_at};
            headers += library_read_header(code, &header, wrong);
        }
        blob_unref(copy);
    }
    ck_assert_uint_eq(taken + refused, 5000);
    ck_assert(taken > 500 && refused > 500 && headers > 500);
    ck_assert_int_eq(library_set_index(&set), RD_OK);
    ck_assert_uint_eq(set.count, taken);
    library_set_clear(&set);
    library_set_clear(&good);
}
END_TEST

START_TEST(memory_runs_out) {
    bool failed = true;
    for (unsigned fail = 0; failed; fail++) {
        struct library_set set = {0};
        struct buf error = {0};
        oom_fail_at(fail);
        enum rd_err err = load(&set, TWO_FUNCTIONS, PLENTY_US, &error);
        failed = oom_stop() != 0;
        ck_assert(err == RD_OK || (failed && err == RD_ENOMEM));
        ck_assert(err != RD_OK || set.entry_count == 2);
        buf_free(&error);
        library_set_clear(&set);
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("library_set");
    TCase *tcase = tcase_create("library_set");
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, limits_hold_while_a_library_loads);
    tcase_add_test(tcase, the_first_library_has_a_contested_name);
    tcase_add_test(tcase, damaged_records_and_first_lines);
    tcase_add_test(tcase, memory_runs_out);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
