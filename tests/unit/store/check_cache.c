/* store/cache: no call does the work of many, however many entries there are. The store's tests see to it that reads are right. */
#include "store/common/cache.h"

#include <string.h>

#include "store/common/row.h"
#include "tests/lib/run.h"

enum { ROWS = 20000, ENTRY_BYTES = 64 };

static struct cache cache;

static void teardown(void) {
    cache_free(&cache);
}

static struct store_key address(const uint32_t *number) {
    return (struct store_key){
        .space = STORE_OBJECTS, .slot = 1, .key = (const void *)number, .key_len = sizeof *number};
}

/* Offers row i, whose value is its number. */
static void add(uint32_t i) {
    struct blob *value = NULL;
    struct store_key at = address(&i);
    ck_assert_int_eq(blob_new(&i, sizeof i, &value), RD_OK);
    cache_add(&cache, &at, row_place(&at), &(struct row_value){.value = value});
    blob_unref(value);
}

static bool is_there(uint32_t i) {
    struct store_key at = address(&i);
    struct blob *value = cache_get(&cache, &at, row_place(&at));
    return value != NULL && value->len == sizeof i && memcmp(value->bytes, &i, sizeof i) == 0;
}

/* Buckets that all grow at once would stop everybody: half a second with four million entries. */
START_TEST(it_grows_by_little) {
    unsigned missing = 0;
    cache_init(&cache, UINT64_MAX / 2, 7);
    for (uint32_t i = 0; i < ROWS; i++) {
        size_t before = cache.index.count;
        add(i);
        ck_assert(before == 0 || cache.index.count <= before + 2);
    }
    cache_check(&cache);
    ck_assert_uint_gt(cache.index.count, ROWS);
    for (uint32_t i = 0; i < ROWS; i++) {
        missing += !is_there(i);
    }
    ck_assert_uint_eq(missing, 0);
}
END_TEST

START_TEST(it_shrinks_in_steps_and_stays_of_use) {
    enum { SMALL_BYTES = 100000 };
    unsigned steps = 0;
    cache_init(&cache, UINT64_MAX / 2, 7);
    uint32_t count = 0;
    struct blob *value = NULL;
    ck_assert_int_eq(blob_alloc(4000, &value), RD_OK);
    memset(value->bytes, 0, value->len);
    for (; cache.bytes < 80U << 20; count++) {
        const struct store_key at = address(&count);
        cache_add(&cache, &at, row_place(&at), &(struct row_value){.value = value});
    }
    blob_unref(value);
    for (; cache.bytes > SMALL_BYTES; steps++) {
        ck_assert_uint_lt(steps, 1000);
        cache_resize(&cache, SMALL_BYTES);
        cache_check(&cache);
    }
    ck_assert_uint_gt(steps, 1);
    ck_assert_uint_le(hash_index_bytes(&cache.index), SMALL_BYTES / 10);
    for (uint32_t i = 0; i < 4; i++) { /* a full one takes what is missed twice */
        if (!is_there(count + i / 2)) {
            add(count + i / 2);
        }
    }
    ck_assert(is_there(count) && is_there(count + 1));
}
END_TEST

/* A full one keeps within its limit, and takes in what is missed twice. */
START_TEST(it_stays_within_its_limit) {
    cache_init(&cache, 100000, 7);
    for (uint32_t i = 0; i < ROWS; i++) {
        add(i);
        ck_assert_uint_le(cache.bytes, cache.limit_bytes);
    }
    cache_check(&cache);
    ck_assert_uint_gt(cache.bytes, cache.limit_bytes * 9 / 10);
    unsigned once = 0; /* one of 128 finds the mark of another */
    for (uint32_t i = ROWS; i < ROWS + 100; i++) {
        bool full = cache.bytes + ENTRY_BYTES > cache.limit_bytes;
        add(i);
        if (is_there(i)) {
            once += full;
            continue;
        }
        ck_assert(full);
        add(i);
        ck_assert(is_there(i));
    }
    ck_assert_uint_le(once, 5);
    cache_check(&cache);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("cache");
    TCase *tcase = tcase_create("cache");
    tcase_add_checked_fixture(tcase, NULL, teardown);
    tcase_add_test(tcase, it_grows_by_little);
    tcase_add_test(tcase, it_shrinks_in_steps_and_stays_of_use);
    tcase_add_test(tcase, it_stays_within_its_limit);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
