/* The record of truncations: its join, and its packed form. */
#include "replication/values/truncations.h"

#include <string.h>

#include "replication/version/codec.h"
#include "replication/version/hlc.h"
#include "tests/lib/run.h"

static bool are_equal(const struct truncations *a, const struct truncations *b) {
    return a->has_any == b->has_any && memcmp(a->stamps, b->stamps, sizeof a->stamps) == 0;
}

START_TEST(each_scope_has_an_index_of_its_own) {
    ck_assert_uint_eq(truncation_index(0), TRUNCATION_INDEXES);
    ck_assert_uint_eq(truncation_index(TRUNCATION_DATABASES), TRUNCATION_INDEXES);
    ck_assert_uint_eq(truncation_index(TRUNCATION_SCATTERED + TRUNCATION_DATABASES),
                      TRUNCATION_INDEXES);
    for (uint32_t i = 0; i < TRUNCATION_INDEXES; i++) {
        const uint32_t first = truncation_is_scattered(i) ? TRUNCATION_SCATTERED : 0;
        ck_assert_uint_eq(truncation_index(first + truncation_database(i)), i);
    }
}
END_TEST

START_TEST(a_join_never_lowers_a_stamp) {
    const struct truncations a = {true, {[0] = 5, [7] = 9}};
    const struct truncations b = {true, {[7] = 3, [TRUNCATION_INDEXES - 1] = 1}};
    const struct truncations both = {true, {[0] = 5, [7] = 9, [TRUNCATION_INDEXES - 1] = 1}};
    struct truncations joined = {0};
    ck_assert(truncations_join(&joined, _i == 0 ? &a : &b));
    ck_assert(truncations_join(&joined, _i == 0 ? &b : &a));
    ck_assert(!truncations_join(&joined, &a) && !truncations_join(&joined, &b));
    ck_assert(!truncations_join(&joined, &(struct truncations){0}));
    ck_assert(are_equal(&joined, &both));
}
END_TEST

START_TEST(a_packed_record_is_read_again) {
    const struct truncations records[] = {
        {0}, {true, {[0] = 1, [TRUNCATION_INDEXES - 1] = HLC_MAX_STAMP - 1}}};
    struct buf packed = {0};
    struct truncations read;
    ck_assert_int_eq(truncations_pack(&records[_i], &packed), RD_OK);
    const struct resp_slice bytes = {buf_data(&packed), buf_len(&packed)};
    ck_assert_int_eq(truncations_unpack(bytes, &read), RD_OK);
    ck_assert(are_equal(&read, &records[_i]));
    buf_free(&packed);
}
END_TEST

static const struct {
    size_t count;
    uint64_t numbers[4];
} damaged[] = {
    {1, {3}},                     /* no stamp */
    {2, {3, 0}},                  /* the stamp of none */
    {2, {3, HLC_MAX_STAMP}},      /* no write could follow */
    {2, {TRUNCATION_INDEXES, 1}}, /* no index */
    {4, {3, 1, 3, 2}},            /* twice */
    {4, {3, 1, 2, 1}},            /* out of order */
};

START_TEST(damaged_bytes_are_refused) {
    struct buf packed = {0};
    struct truncations read;
    for (size_t i = 0; i < damaged[_i].count; i++) {
        ck_assert_int_eq(append_number(&packed, damaged[_i].numbers[i]), RD_OK);
    }
    const struct resp_slice bytes = {buf_data(&packed), buf_len(&packed)};
    ck_assert_int_eq(truncations_unpack(bytes, &read), RD_EPROTO);
    buf_free(&packed);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("truncations");
    TCase *tcase = tcase_create("truncations");
    tcase_add_test(tcase, each_scope_has_an_index_of_its_own);
    tcase_add_loop_test(tcase, a_join_never_lowers_a_stamp, 0, 2);
    tcase_add_loop_test(tcase, a_packed_record_is_read_again, 0, 2);
    tcase_add_loop_test(tcase, damaged_bytes_are_refused, 0, sizeof damaged / sizeof damaged[0]);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
