/* The record of spread prefixes: its rules through a change, its order, and its packed form. */
#include "replication/values/ring/spread_record.h"

#include <string.h>

#include "base/prng.h"
#include "replication/values/ring/database.h"
#include "tests/lib/run.h"

enum { DATABASE = 5, MUTATIONS = 20000 };

static const char *hold(struct spread_record *record, const char *prefix, bool is_outward) {
    return spread_record_hold(record, DATABASE, resp_slice_text(prefix), is_outward);
}

static void begin(struct spread_record *record, const char *prefix, bool is_outward) {
    ck_assert_ptr_null(hold(record, prefix, is_outward));
    record->number++;
    record->stage = SPREAD_HELD;
}

static const struct spread_rule *rule_of(const struct spread_record *record, const char *name) {
    return spread_rule_of_name(record, DATABASE, resp_slice_text(name));
}

START_TEST(a_prefix_goes_out_and_comes_back) {
    struct spread_record record = {0};
    begin(&record, "s:", true);
    const struct spread_rule *rule = rule_of(&record, "s:1");
    ck_assert(spread_rule_is_held(rule) && !spread_rule_is_out(rule) && !spread_rule_moves(rule));
    ck_assert_ptr_null(rule_of(&record, "s"));
    ck_assert_ptr_null(spread_rule_of_name(&record, DATABASE + 1, resp_slice_text("s:1")));
    spread_record_advance(&record, SPREAD_MOVING);
    ck_assert(!spread_rule_is_held(rule) && spread_rule_is_out(rule) && spread_rule_moves(rule));
    begin(&record, "s:", false);
    spread_record_advance(&record, SPREAD_CANCELLED);
    ck_assert_int_eq(rule->state, SPREAD_MOVES_OUT);
    spread_record_advance(&record, SPREAD_DONE);
    ck_assert_int_eq(rule->state, SPREAD_OUT);
    begin(&record, "s:", false);
    spread_record_advance(&record, SPREAD_MOVING);
    ck_assert(!spread_rule_is_out(rule) && spread_rule_moves(rule));
    spread_record_advance(&record, SPREAD_DONE);
    ck_assert_uint_eq(record.count, 0);
}
END_TEST

START_TEST(the_empty_prefix_has_all_names_but_the_empty_one) {
    struct spread_record record = {0};
    uint8_t key[DATABASE_HEAD_BYTES + 1] = {[DATABASE_HEAD_BYTES] = 'k'};
    begin(&record, "", true);
    spread_record_advance(&record, SPREAD_MOVING);
    database_head(DATABASE, key);
    ck_assert(spread_is_old_name(&record, (struct resp_slice){key, sizeof key}));
    ck_assert(!spread_is_old_name(&record, (struct resp_slice){key, DATABASE_HEAD_BYTES}));
    database_swap_head(key);
    ck_assert(!spread_is_old_name(&record, (struct resp_slice){key, sizeof key}));
    ck_assert(!spread_is_old_name(&record, resp_slice_text("k")));
    ck_assert_ptr_nonnull(hold(&record, "s:", true));
}
END_TEST

START_TEST(prefixes_have_limits) {
    struct spread_record record = {0};
    char prefix[SPREAD_PREFIX_BYTES + 2] = "";
    memset(prefix, 'x', SPREAD_PREFIX_BYTES + 1);
    ck_assert_ptr_nonnull(hold(&record, prefix, true));
    prefix[SPREAD_PREFIX_BYTES] = '\0';
    for (int i = 0; i <= SPREAD_MOST_RULES; i++) {
        prefix[0] = (char)('0' + i);
        ck_assert((hold(&record, prefix, true) == NULL) == (i < SPREAD_MOST_RULES));
    }
}
END_TEST

START_TEST(a_later_change_wins_over_any_stage) {
    const struct spread_record rising[] = {{0},
                                           {.number = 1, .author = 7, .stage = SPREAD_HELD},
                                           {.number = 1, .author = 7, .stage = SPREAD_DONE},
                                           {.number = 1, .author = 9, .stage = SPREAD_HELD},
                                           {.number = 2, .author = 1, .stage = SPREAD_HELD}};
    for (size_t i = 1; i < sizeof rising / sizeof *rising; i++) {
        ck_assert_int_lt(spread_record_compare(&rising[i - 1], &rising[i]), 0);
        ck_assert_int_gt(spread_record_compare(&rising[i], &rising[i - 1]), 0);
    }
}
END_TEST

/* True if `bytes` are refused, or give a record that survives packing. */
static bool is_read_soundly(struct resp_slice bytes, unsigned *accepted) {
    struct spread_record read;
    struct spread_record again;
    struct buf packed = {0};
    if (spread_record_unpack(bytes, &read) != RD_OK) {
        return true;
    }
    ++*accepted;
    const bool is_sound = spread_record_pack(&read, &packed) == RD_OK &&
                          spread_record_unpack(resp_slice_of(&packed), &again) == RD_OK &&
                          spread_record_compare(&read, &again) == 0 && read.count == again.count &&
                          memcmp(read.rules, again.rules, read.count * sizeof *read.rules) == 0;
    buf_free(&packed);
    return is_sound;
}

START_TEST(damaged_bytes_are_refused_or_sound) {
    struct spread_record record = {0};
    struct buf packed = {0};
    struct prng prng;
    uint8_t bytes[64];
    unsigned accepted = 0;
    prng_seed(&prng, 1);
    begin(&record, "cache:", true);
    spread_record_advance(&record, SPREAD_MOVING);
    begin(&record, "session:", true);
    ck_assert_int_eq(spread_record_pack(&record, &packed), RD_OK);
    const size_t len = buf_len(&packed);
    ck_assert_uint_le(len, sizeof bytes);
    ck_assert(is_read_soundly(resp_slice_of(&packed), &accepted) && accepted == 1);
    unsigned wrong = 0;
    for (unsigned i = 0; i < MUTATIONS; i++) {
        memcpy(bytes, buf_data(&packed), len);
        const size_t at = prng_below(&prng, len);
        bytes[at] = (uint8_t)prng_u64(&prng);
        const size_t kept = i % 2 == 0 ? len : prng_below(&prng, len);
        wrong += !is_read_soundly((struct resp_slice){bytes, kept}, &accepted);
    }
    ck_assert_uint_eq(wrong, 0);
    ck_assert(accepted > 1 && accepted < MUTATIONS);
    buf_free(&packed);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("spread record");
    TCase *tcase = tcase_create("spread record");
    tcase_add_test(tcase, a_prefix_goes_out_and_comes_back);
    tcase_add_test(tcase, the_empty_prefix_has_all_names_but_the_empty_one);
    tcase_add_test(tcase, prefixes_have_limits);
    tcase_add_test(tcase, a_later_change_wins_over_any_stage);
    tcase_add_test(tcase, damaged_bytes_are_refused_or_sound);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
