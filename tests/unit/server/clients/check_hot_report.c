/* The summary of heavy keys beside exact counts, and reports on their way between nodes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "exec/table/transactions/order_name.h"
#include "exec/table/transactions/transaction.h"
#include "exec/types/value.h"
#include "server/clients/common/hot_report.h"
#include "tests/lib/run.h"

#define NAME_BYTES 32
#define HOT 20
#define ROUNDS 200000
#define COLD_PER_HOT 9
#define MUTATIONS 2000
#define DATABASES_BYTES 4 /* at the end of pack_example */

static void add(struct top_keys *keys, const char *prefix, size_t number, uint64_t weight) {
    char name[NAME_BYTES];
    (void)snprintf(name, sizeof name, "%s%zu", prefix, number);
    top_keys_add(keys, (struct top_key){resp_slice_text(name), weight, (uint16_t)(number % 4)});
}

/* The cold keys come first, and are fifty times as many as there are counters. */
START_TEST(hot_keys_stand_out_of_many_cold_ones) {
    struct top_keys keys = {0};
    struct top_key list[HOT];
    uint64_t exact[HOT] = {0};
    for (size_t i = 0; i < ROUNDS; i++) {
        add(&keys, "cold", i, 1 + i % 3);
        if (i >= ROUNDS / 2 && i % COLD_PER_HOT == 0) {
            add(&keys, "h", i % HOT, 1 + i % HOT);
            exact[i % HOT] += 1 + i % HOT;
        }
    }
    ck_assert_uint_eq(top_keys_list(&keys, list, HOT), HOT);
    for (size_t i = 0; i < HOT; i++) {
        char name[NAME_BYTES];
        (void)snprintf(name, sizeof name, "h%zu", HOT - 1 - i);
        ck_assert(resp_slice_equal(list[i].name, resp_slice_text(name)));
        ck_assert_uint_le(list[i].total, exact[HOT - 1 - i]);
        ck_assert_uint_ge(list[i].total, exact[HOT - 1 - i] / 2);
    }
    top_keys_free(&keys);
}
END_TEST

static void pack_example(struct buf *out, uint64_t elapsed_ms) {
    struct hot_report report = {.numbers = {[HOT_ID] = 3,
                                            [HOT_TRACKED] = 3,
                                            [HOT_COUNT] = 2,
                                            [HOT_RATIO] = 1,
                                            [HOT_ELAPSED_MS] = elapsed_ms,
                                            [HOT_ALL] = 4}};
    add(&report.keys[HOT_NET], "shared", 0, 3);
    add(&report.keys[HOT_NET], "own", elapsed_ms, 4);
    top_keys_add(&report.keys[HOT_CPU],
                 (struct top_key){resp_slice_text(""), 1, (uint16_t)elapsed_ms});
    ck_assert_int_eq(hot_report_pack(&report, out), RD_OK);
    hot_report_free(&report);
}

START_TEST(reports_add_up) {
    struct hot_report sum = {0};
    struct top_key top;
    for (uint64_t elapsed_ms = 2; elapsed_ms > 0; elapsed_ms--) {
        struct buf packed = {0};
        pack_example(&packed, elapsed_ms);
        ck_assert_uint_eq(hot_report_id(resp_slice_of(&packed)), 3);
        ck_assert(hot_report_add(&sum, resp_slice_of(&packed)));
        buf_free(&packed);
    }
    ck_assert(sum.numbers[HOT_ELAPSED_MS] == 2 && sum.numbers[HOT_ALL] / 2 == 4);
    ck_assert_uint_eq(top_keys_list(&sum.keys[HOT_NET], &top, 1), 1);
    ck_assert(resp_slice_equal(top.name, resp_slice_text("shared0")) && top.total / 2 == 3);
    ck_assert_uint_eq(top.database, 0);
    ck_assert_uint_eq(top_keys_list(&sum.keys[HOT_CPU], &top, 1), 1);
    ck_assert_uint_eq(top.database, TOP_KEYS_SEVERAL_DATABASES);
    hot_report_free(&sum);
}
END_TEST

START_TEST(a_report_of_protocol_23_has_no_databases) {
    struct hot_report sum = {0};
    struct buf packed = {0};
    struct top_key top;
    pack_example(&packed, 1);
    ck_assert(hot_report_add(
        &sum, (struct resp_slice){buf_data(&packed), buf_len(&packed) - DATABASES_BYTES}));
    ck_assert_uint_eq(top_keys_list(&sum.keys[HOT_NET], &top, 1), 1);
    ck_assert_uint_eq(top.database, TOP_KEYS_UNKNOWN_DATABASE);
    ck_assert(hot_report_add(&sum, resp_slice_of(&packed)));
    ck_assert_uint_eq(top_keys_list(&sum.keys[HOT_NET], &top, 1), 1);
    ck_assert_uint_eq(top.database, 1);
    hot_report_free(&sum);
    buf_free(&packed);
}
END_TEST

START_TEST(a_damaged_report_is_refused_or_can_be_shown) {
    struct buf packed = {0};
    struct prng prng;
    size_t refused = 0;
    prng_seed(&prng, 1);
    pack_example(&packed, 1);
    const size_t len = buf_len(&packed);
    uint8_t *bytes = malloc(len);
    for (size_t cut = 0; cut < len; cut++)
        ck_assert_uint_eq(hot_report_id((struct resp_slice){buf_data(&packed), cut}),
                          cut == len - DATABASES_BYTES ? 3 : 0);
    for (size_t i = 0; i < MUTATIONS; i++) {
        struct hot_report sum = {0};
        struct buf shown = {0};
        struct resp_writer writer;
        memcpy(bytes, buf_data(&packed), len);
        bytes[prng_below(&prng, len)] = (uint8_t)prng_below(&prng, UINT8_MAX + 1);
        refused += !hot_report_add(&sum, (struct resp_slice){bytes, len});
        resp_writer_init(&writer, &shown, 3);
        hot_report_write(&sum, true, &writer);
        ck_assert_int_eq(resp_writer_end(&writer), RD_OK);
        buf_free(&shown);
        hot_report_free(&sum);
    }
    ck_assert(refused > 0 && refused < MUTATIONS);
    free(bytes);
    buf_free(&packed);
}
END_TEST

/* Takes the order. No beginning of it has the same name, unless that is EXEC. */
static void expect_name(struct blob *order, const char *command, size_t count) {
    struct resp_slice *argv = NULL;
    size_t argc = 0;
    ck_assert_int_eq(order_name(order, &argv, &argc), RD_OK);
    ck_assert(argc == count && resp_slice_equal(argv[0], resp_slice_text(command)));
    free(argv);
    for (size_t cut = 0; cut < order->len; cut++) {
        struct blob *part = NULL;
        ck_assert_int_eq(blob_new(order->bytes, cut, &part), RD_OK);
        if (order_name(part, &argv, &argc) == RD_OK) {
            ck_assert(resp_slice_equal(argv[0], resp_slice_text("EXEC")));
            free(argv);
        }
        blob_unref(part);
    }
    blob_unref(order);
}

START_TEST(an_order_is_named_by_its_command) {
    const struct resp_slice argv[] = {resp_slice_text("SORT"), resp_slice_text("k")};
    struct transaction transaction = {0};
    struct blob *order = NULL;
    ck_assert_int_eq(value_pack(argv, 2, 3, &order), RD_OK);
    expect_name(order, "SORT", 2);
    ck_assert_int_eq(transaction_watch(&transaction, argv[1], 1, UINT64_MAX), RD_OK);
    ck_assert_int_eq(transaction_add(&transaction, argv, 2, UINT64_MAX), RD_OK);
    ck_assert_int_eq(
        transaction_pack_scripted(&transaction, &(struct transaction_head){0}, 2, &order), RD_OK);
    expect_name(order, "SORT", 2);
    ck_assert_int_eq(transaction_add(&transaction, argv, 2, UINT64_MAX), RD_OK);
    ck_assert_int_eq(transaction_pack(&transaction, 2, &order), RD_OK);
    expect_name(order, "EXEC", 1);
    transaction_free(&transaction);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("hot_report");
    TCase *group = tcase_create("hot_report");
    tcase_add_test(group, hot_keys_stand_out_of_many_cold_ones);
    tcase_add_test(group, reports_add_up);
    tcase_add_test(group, a_report_of_protocol_23_has_no_databases);
    tcase_add_test(group, a_damaged_report_is_refused_or_can_be_shown);
    tcase_add_test(group, an_order_is_named_by_its_command);
    suite_add_tcase(suite, group);
    return test_run(suite);
}
