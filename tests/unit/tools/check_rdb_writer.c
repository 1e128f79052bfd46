/* The writer of RDB files. redis-tests/tools/check_export_rdb gives its files to real servers. */
#include <stdio.h>

#include "exec/types/rdb/rdb_string.h"
#include "tests/lib/run.h"
#include "tools/transfer/library_fit.h"
#include "tools/transfer/rdb_writer.h"

enum { KEYS = 5000 };

/* Returns how many of them gave `expected`. */
static size_t add_keys(struct rdb_writer *writer, uint64_t db, enum rd_err expected,
                       struct buf *out) {
    struct buf payload = {0};
    size_t count = 0;
    ck_assert_int_eq(rdb_dump("v", 1, &payload), RD_OK);
    for (unsigned i = 0; i < KEYS; i++) {
        char name[16];
        snprintf(name, sizeof name, "%u", i);
        const struct transfer_key key = {
            .db = db, .name = resp_slice_text(name), .payload = resp_slice_of(&payload)};
        count += rdb_writer_key(writer, &key, out) == expected;
    }
    buf_free(&payload);
    return count;
}

/* SCAN may find a key twice, and Redis does not start with such a file. */
START_TEST(a_key_is_written_once_in_each_database) {
    struct rdb_writer writer = {.version = RDB_VERSION_WRITTEN};
    struct buf out = {0};
    ck_assert_uint_eq(add_keys(&writer, 0, RD_OK, &out), KEYS);
    const size_t len = buf_len(&out);
    ck_assert_uint_eq(add_keys(&writer, 0, RD_EEXIST, &out), KEYS);
    ck_assert_uint_eq(buf_len(&out), len);
    ck_assert_uint_eq(add_keys(&writer, 1, RD_OK, &out), KEYS);
    ck_assert_int_eq(rdb_writer_end(&writer, &out), RD_OK);
    const size_t summed = buf_len(&out) - 8;
    ck_assert_uint_eq(rdb_get_le(buf_data(&out) + summed, 8), rdb_crc64(0, buf_data(&out), summed));
    rdb_writer_free(&writer);
    buf_free(&out);
}
END_TEST

static bool is_added(struct library_fit *fit, const char *first, const char *second) {
    char code[256];
    const char *flaw = NULL;
    (void)snprintf(code, sizeof code,
                   "#!lua name=%s\nlocal function f() end redis.register_function('%s', f) "
                   "redis.register_function('%s', f)",
                   first, first, second);
    ck_assert_int_eq(library_fit_add(fit, resp_slice_text(code), &flaw), RD_OK);
    return flaw == NULL;
}

/* The two sides of a network partition can load such libraries. */
START_TEST(no_function_is_in_two_libraries) {
    struct library_fit fit = {0};
    ck_assert(is_added(&fit, "add", "get"));
    ck_assert(!is_added(&fit, "put", "GET"));
    ck_assert(is_added(&fit, "put", "gets"));
    library_fit_free(&fit);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("rdb_writer");
    TCase *cases = tcase_create("rdb_writer");
    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, a_key_is_written_once_in_each_database);
    tcase_add_test(cases, no_function_is_in_two_libraries);
    suite_add_tcase(suite, cases);
    return test_run(suite);
}
