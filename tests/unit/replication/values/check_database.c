/* replication/database: names of keys above database 0, and that all of one lie in one slot. */
#include "replication/values/ring/database.h"

#include "base/prng.h"
#include "compat/ring/old_slot.h"
#include "replication/values/ring/slot.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

#define NAME_BYTES 24

static struct resp_slice put_key(uint8_t *at, uint32_t number, const uint8_t *name, size_t len) {
    database_head(number, at);
    memcpy(at + DATABASE_HEAD_BYTES, name, len);
    return (struct resp_slice){at, DATABASE_HEAD_BYTES + len};
}

START_TEST(each_database_has_one_slot) {
    struct prng prng;
    uint8_t key[DATABASE_HEAD_BYTES + NAME_BYTES], name[NAME_BYTES];
    prng_seed(&prng, 1);
    for (int p = PARTITIONER_CRC16; p <= PARTITIONER_MD5; p++) {
        for (uint32_t number = 1; number < DATABASE_MOST; number++) {
            size_t len = prng_below(&prng, NAME_BYTES + 1);
            for (size_t i = 0; i < len; i++) { /* braces, too */
                name[i] = (uint8_t)("{}\0a"[prng_below(&prng, 4)]);
            }
            struct resp_slice stored = put_key(key, number, name, len);
            struct resp_slice shown = database_shown(stored);
            MUST(database_of(stored) == number);
            MUST(shown.len == len && memcmp(shown.data, name, len) == 0);
            MUST(slot_of_key((enum partitioner)p, stored.data, stored.len) ==
                 database_slot(number));
            MUST(database_in_slot(database_slot(number)) == number);
        }
    }
}
END_TEST

/* Data on disk has these bytes: they never change. */
START_TEST(the_head_stays) {
    uint8_t head[DATABASE_HEAD_BYTES];
    database_head(1, head);
    ck_assert_mem_eq(head, "{\0\xffredynamo\xff\0\x80\x81}", DATABASE_HEAD_BYTES);
    database_head(DATABASE_MOST - 1, head);
    ck_assert_mem_eq(head, "{\0\xffredynamo\xff\0\xff\xff}", DATABASE_HEAD_BYTES);
}
END_TEST

START_TEST(other_names_are_of_database_0) {
    uint8_t key[DATABASE_HEAD_BYTES + 1];
    struct resp_slice stored = put_key(key, 1, (const uint8_t *)"k", 1);
    for (size_t i = 0; i < DATABASE_HEAD_BYTES; i++) { /* cut anywhere, or one byte is another */
        const struct resp_slice cut = {key, i};
        ck_assert_uint_eq(database_of(cut), 0);
        ck_assert_uint_eq(database_shown(cut).len, i);
        ck_assert_int_eq(database_needs_escape(cut), false);
        key[i] ^= 0x80;
        ck_assert_uint_eq(database_of(stored), 0);
        ck_assert_uint_eq(database_shown(stored).len, stored.len);
        ck_assert_int_eq(database_needs_escape(stored), false);
        key[i] ^= 0x80;
    }
    ck_assert_uint_eq(database_of(stored), 1);
}
END_TEST

/* Also a name that is escaped already: no two names get the same key. */
START_TEST(any_name_can_be_in_database_0) {
    uint8_t keys[4][5 * DATABASE_HEAD_BYTES];
    struct resp_slice name = put_key(keys[0], 1, (const uint8_t *)"k", 1);
    const uint16_t slot = slot_of_tag(PARTITIONER_CRC16, name.data, name.len);
    ck_assert(slot_is_of_old_key(slot, name) && !slot_is_of_old_key(database_slot(1), name));
    for (size_t i = 1; i < 4; i++) {
        const struct resp_slice key = {keys[i], database_write_key(0, name, keys[i])};
        ck_assert_uint_eq(key.len, name.len + DATABASE_HEAD_BYTES);
        ck_assert_uint_eq(database_of(key), 0);
        ck_assert_int_eq(resp_slice_compare(database_shown(key), name), 0);
        ck_assert_uint_eq(slot_of_key(PARTITIONER_CRC16, key.data, key.len), slot);
        ck_assert(!slot_is_of_old_key(slot, key));
        name = key;
    }
    ck_assert_mem_eq(keys[1], "\x85\xd1\xdc\x9b\xfe\xf8\xe1\xb7\x8f\xc8\xb0\x98\xb2\xd9\xc8\xb9{",
                     17);
}
END_TEST

START_TEST(a_spread_key_lies_in_the_slot_of_its_name) {
    uint8_t key[DATABASE_HEAD_BYTES + NAME_BYTES];
    for (uint32_t number = 1; number < DATABASE_MOST; number++) {
        const struct resp_slice stored = put_key(key, number, (const uint8_t *)"a{tag}", 6);
        database_swap_head(key);
        MUST(database_of(stored) == 0 && database_spread_of(stored) == number);
        MUST(database_selected(stored) == number);
        MUST(resp_slice_equal(database_shown(stored), resp_slice_text("a{tag}")));
        MUST(slot_of_key(PARTITIONER_CRC16, key, stored.len) ==
             slot_of_key(PARTITIONER_CRC16, "tag", 3));
        database_swap_head(key);
        MUST(database_of(stored) == number && database_spread_of(stored) == 0);
        MUST(database_selected(stored) == number);
    }
    database_spread_head(1, key); /* data on disk has these bytes */
    ck_assert_mem_eq(key, "\x85\x0c\x42\x90\xcd\xaa\x01\x47\x01\xc7\xbd\xc2\x86\xb8\x80\x81",
                     DATABASE_HEAD_BYTES);
}
END_TEST

START_TEST(no_name_is_mistaken_for_a_spread_key) {
    uint8_t keys[4][5 * DATABASE_HEAD_BYTES];
    struct resp_slice name = put_key(keys[0], 1, (const uint8_t *)"k", 1);
    database_swap_head(keys[0]);
    for (size_t i = 0; i < DATABASE_HEAD_BYTES; i++) {
        keys[0][i] ^= 0x80;
        ck_assert_uint_eq(database_selected(name), 0);
        keys[0][i] ^= 0x80;
    }
    for (size_t i = 1; i < 4; i++) {
        const struct resp_slice key = {keys[i], database_write_key(0, name, keys[i])};
        ck_assert_uint_eq(database_selected(key), 0);
        ck_assert_int_eq(resp_slice_compare(database_shown(key), name), 0);
        name = key;
    }
}
END_TEST

int main(void) {
    Suite *suite = suite_create("database");
    TCase *tcase = tcase_create("database");
    tcase_add_test(tcase, each_database_has_one_slot);
    tcase_add_test(tcase, the_head_stays);
    tcase_add_test(tcase, other_names_are_of_database_0);
    tcase_add_test(tcase, any_name_can_be_in_database_0);
    tcase_add_test(tcase, a_spread_key_lies_in_the_slot_of_its_name);
    tcase_add_test(tcase, no_name_is_mistaken_for_a_spread_key);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
