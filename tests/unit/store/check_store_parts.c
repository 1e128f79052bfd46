/* The parts that both engines are made of: store/row, store/batch, store/record, store/page, store/row_list; and store/cache, store/spare_memory. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/prng.h"
#include "sim/store/row_list.h"
#include "store/common/batch.h"
#include "store/common/cache.h"
#include "store/common/spare_memory.h"
#include "store/journal/record.h"
#include "store/page.h"
#include "tests/lib/crowd.h"
#include "tests/lib/oom.h"
#include "tests/lib/run.h"

/* An address of objects, written "slot" and two strings. */
static struct store_key at(uint16_t slot, const char *key, const char *sub) {
    return (struct store_key){STORE_OBJECTS, slot, key, strlen(key), sub, strlen(sub)};
}

static struct blob *blob_of(const char *text) {
    struct blob *blob = NULL;
    ck_assert_int_eq(blob_new(text, strlen(text), &blob), RD_OK);
    return blob;
}

/* ---- row ------------------------------------------------------------------------------------------- */

START_TEST(addresses_are_ordered) {
    uint8_t crowd[3][CROWD_KEY_BYTES];
    for (unsigned i = 0; i < 3; i++) {
        crowd_key(2, 5, i, crowd[i]);
    }
    const struct store_key all[] = {
        {STORE_OBJECTS, 0, NULL, 0, NULL, 0},     {STORE_OBJECTS, 0, "", 0, "a", 1},
        {STORE_OBJECTS, 0, "\0", 1, NULL, 0},     {STORE_OBJECTS, 0, "\0\0", 2, NULL, 0},
        {STORE_OBJECTS, 0, "a", 1, NULL, 0},      {STORE_OBJECTS, 0, "a", 1, "\0", 1},
        {STORE_OBJECTS, 0, "a", 1, "b", 1},       {STORE_OBJECTS, 0, "ab", 2, NULL, 0},
        {STORE_OBJECTS, 0, "a\xff", 2, NULL, 0},  {STORE_OBJECTS, 0, "\xff", 1, NULL, 0},
        {STORE_OBJECTS, 1, NULL, 0, NULL, 0},     {STORE_OBJECTS, 256, NULL, 0, NULL, 0},
        {STORE_OBJECTS, 16383, "z", 1, "z", 1},   {STORE_HINTS, 0, NULL, 0, NULL, 0},
        {STORE_LEAVES, 0, "a", 1, NULL, 0},       {STORE_OBJECTS, 2, crowd[0], 8, NULL, 0},
        {STORE_OBJECTS, 2, crowd[1], 8, NULL, 0}, {STORE_OBJECTS, 2, crowd[2], 8, NULL, 0},
    };
    enum { COUNT = sizeof all / sizeof all[0] };
    for (int i = 0; i < COUNT; i++) {
        for (int j = 0; j < COUNT; j++) {
            const struct store_key *a = &all[i], *b = &all[j];
            int order = row_compare(a, b);
            int expected = a->space != b->space           ? (a->space > b->space ? 1 : -1)
                           : row_place(a) != row_place(b) ? (row_place(a) > row_place(b) ? 1 : -1)
                           : i == j                       ? 0
                                                          : memcmp(a->key, b->key, 8);
            ck_assert_msg((order > 0) - (order < 0) == (expected > 0) - (expected < 0), "%d and %d",
                          i, j);
            ck_assert(row_same(a, b) == (i == j));
        }
    }
    /* Leaves rest on it, on disk and between nodes: another number is another format. */
    const struct store_key base = at(7, "ab", "c");
    ck_assert_uint_eq(row_hash(&base), UINT64_C(13529224995940883298));
}
END_TEST

/* ---- batch ----------------------------------------------------------------------------------------- */

static enum rd_err add(struct batch *batch, struct store_key where, const char *value,
                       uint64_t old_digest, bool was_live, bool is_live) {
    struct store_put put = {.at = where,
                            .value = value == NULL ? NULL : blob_of(value),
                            .old_digest = old_digest,
                            .new_digest = old_digest + 1,
                            .due_ms = UINT64_MAX,
                            .was_live = was_live,
                            .is_live = is_live};
    enum rd_err err = batch_put(batch, &put);
    blob_unref(put.value);
    return err;
}

START_TEST(a_batch_joins_puts_of_one_row) {
    struct batch batch = {0};
    ck_assert_int_eq(add(&batch, at(2, "b", ""), "1", 10, false, true), RD_OK);
    ck_assert_int_eq(add(&batch, at(2, "a", ""), "2", 20, true, true), RD_OK);
    ck_assert_int_eq(add(&batch, at(2, "b", ""), "3", 11, true, false), RD_OK);
    ck_assert_int_eq(add(&batch, at(1, "z", "s"), NULL, 30, true, true), RD_OK);
    ck_assert_int_eq(add(&batch, at(2, "b", ""), "4", 12, false, true), RD_OK);
    ck_assert_uint_eq(batch.count, 3);
    const struct batch_row *b = &batch.rows[0];
    const struct batch_row *z = &batch.rows[2];
    ck_assert_mem_eq(z->at.key, "z", 1);
    ck_assert_mem_eq(z->at.sub, "s", 1);
    ck_assert_ptr_null(z->now.value);
    ck_assert(!z->now.live && z->now.digest == 0 && z->now.due_ms == 0); /* nothing is left */
    ck_assert_mem_eq(batch.rows[1].at.key, "a", 1);
    ck_assert_mem_eq(b->now.value->bytes, "4", 1); /* the last value, over what was first */
    ck_assert_uint_eq(b->old_digest, 10);
    ck_assert_uint_eq(b->now.digest, 13);
    ck_assert_uint_eq(b->now.due_ms, INT64_MAX);
    ck_assert(!b->was_live && b->now.live);
    batch_clear(&batch);
    ck_assert_uint_eq(batch.count, 0);
    batch_free(&batch);
}
END_TEST

/* _i: hashes count wholly, or in two bits. Each row has the digests of its first and last put. */
START_TEST(a_batch_agrees_with_an_array) {
    enum { ROWS = 300, PUTS = 2000 };
    struct batch batch = {.ignored = _i == 0 ? 0 : ~(uint64_t)3};
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    for (int life = 0; life < 3; life++) {
        uint64_t first[ROWS] = {0};
        uint64_t last[ROWS] = {0};
        size_t count = 0;
        for (unsigned n = 1; n <= PUTS; n++) {
            uint16_t i = (uint16_t)prng_below(&prng, ROWS);
            ck_assert_int_eq(add(&batch, at(i, "k", i % 2 == 0 ? "" : "s"), "v", n, true, true),
                             RD_OK);
            count += first[i] == 0;
            first[i] = first[i] == 0 ? n : first[i];
            last[i] = n + 1;
        }
        ck_assert_uint_eq(batch.count, count);
        for (size_t i = 0; i < count; i++) {
            const struct batch_row *row = &batch.rows[i];
            ck_assert_uint_eq(row->hash, row_hash(&row->at));
            ck_assert_uint_eq(row->old_digest, first[row->at.slot]);
            ck_assert_uint_eq(row->now.digest, last[row->at.slot]);
            first[row->at.slot] = 0; /* comes once */
        }
        batch_clear(&batch);
    }
    batch_free(&batch);
}
END_TEST

START_TEST(a_batch_without_memory_is_poisoned) {
    struct blob *value = blob_of("v");
    struct store_put put = {.at = at(1, "k", ""), .value = value};
    for (unsigned n = 1; n <= 3; n++) {
        struct batch batch = {0};
        oom_fail_at(n);
        enum rd_err err = batch_put(&batch, &put);
        ck_assert_int_eq(oom_stop(), 1);
        ck_assert_int_eq(err, RD_ENOMEM);
        ck_assert(batch.poisoned);
        ck_assert_int_eq(batch_put(&batch, &put), RD_ENOMEM); /* and stays it */
        ck_assert_uint_eq(value->refs, 1);
        batch_clear(&batch);
        ck_assert_int_eq(batch_put(&batch, &put), RD_OK);
        batch_free(&batch);
    }
    blob_unref(value);
}
END_TEST

/* ---- record ---------------------------------------------------------------------------------------- */

static void expect_row(const struct record_row *found, const struct batch_row *row) {
    const struct mem_put expected = record_put(row);
    const struct mem_put *put = &found->put;
    ck_assert(row_same(&put->at, &row->at));
    ck_assert_uint_eq(put->hash, row->hash);
    ck_assert(put->erase == expected.erase && put->live == expected.live);
    ck_assert(put->digest == expected.digest && put->due_ms == expected.due_ms);
    ck_assert(found->old_digest == row->old_digest && found->was_live == row->was_live);
    ck_assert_uint_eq(put->value_len, expected.value_len);
    ck_assert(put->value_len == 0 || memcmp(put->value, expected.value, put->value_len) == 0);
}

/* Rows of all shapes come back; of a record that ends early no row is believed. */
START_TEST(a_record_is_the_batch) {
    char longer[301];
    struct batch batch = {0};
    uint8_t bytes[2000];
    memset(longer, 'k', 300);
    longer[300] = 0;
    ck_assert_int_eq(add(&batch, at(16383, "b", ""), "1", 10, false, true), RD_OK);
    batch.rows[0].now.due_ms = 0;
    ck_assert_int_eq(add(&batch, at(0, longer, "sub"), longer, 20, true, true), RD_OK);
    longer[255] = 0;
    ck_assert_int_eq(add(&batch, at(7, longer, ""), NULL, 20, true, false), RD_OK);
    struct store_put hint = {.at = {STORE_HINTS, 3, "", 0, NULL, 0}, .value = blob_of("")};
    ck_assert_int_eq(batch_put(&batch, &hint), RD_OK);
    blob_unref(hint.value);
    size_t len = record_bytes(&batch);
    ck_assert_uint_lt(len, sizeof bytes);
    memset(bytes, 0xa5, sizeof bytes);
    record_write(&batch, bytes);
    ck_assert_uint_eq(bytes[len], 0xa5);
    size_t whole = 0;
    for (size_t part = 0; part <= len; part++) {
        struct record_reader reader;
        struct record_row row;
        size_t count = 0;
        if (record_open(bytes, part, &reader) != RD_OK) {
            continue;
        }
        for (; record_next(&reader, &row); count++) {
            expect_row(&row, &batch.rows[count]);
        }
        ck_assert_uint_eq(count, whole++);
    }
    ck_assert_uint_eq(whole, batch.count +
                                 1); /* cut between two rows, which the journal's checksum tells */
    batch_free(&batch);
}
END_TEST

/* ---- page ------------------------------------------------------------------------------------------ */

START_TEST(a_page_keeps_copies) {
    enum { COUNT = 100 };
    struct page page = {0};
    for (int i = 0; i < COUNT; i++) {
        char key[2] = {(char)i, 'k'};
        struct store_row row = {.slot = (uint16_t)i,
                                .key = key,
                                .key_len = (size_t)(i % 3),
                                .sub = i % 2 == 0 ? NULL : key,
                                .sub_len = (size_t)(i % 2),
                                .value = blob_of("12345")};
        ck_assert_int_eq(page_add(&page, &row), RD_OK);
    }
    page_seal(&page);
    ck_assert_uint_eq(page.count, COUNT);
    ck_assert_uint_eq(page.bytes, 99 + 50 + 5 * COUNT);
    for (int i = 0; i < COUNT; i++) {
        const struct store_row *row = &page.rows[i];
        ck_assert_ptr_nonnull(row->key);
        ck_assert(row->key_len == 0 || *(const char *)row->key == i);
        ck_assert(row->sub_len == 0 ? row->sub == NULL : *(const char *)row->sub == i);
    }
    page_free(&page);
    ck_assert_ptr_null(page.rows);
}
END_TEST

START_TEST(a_page_takes_the_value_on_error_too) {
    struct blob *value = blob_of("v");
    for (unsigned n = 1; n <= 2; n++) {
        struct page page = {0};
        struct store_row row = {.key = "k", .key_len = 1, .value = blob_ref(value)};
        oom_fail_at(n);
        enum rd_err err = page_add(&page, &row);
        ck_assert_int_eq(oom_stop(), 1);
        ck_assert_int_eq(err, RD_ENOMEM);
        ck_assert_uint_eq(value->refs, 1);
        page_free(&page);
    }
    blob_unref(value);
}
END_TEST

/* ---- row_list -------------------------------------------------------------------------------------- */

enum { PLACES = 200 };

/* The keys 0..PLACES-1 in their order. */
static uint8_t keys[PLACES];

static struct store_key key_at(unsigned place) {
    return (struct store_key){STORE_OBJECTS, 9, &keys[place], 1, NULL, 0};
}

static void order_keys(void) {
    for (unsigned i = 0; i < PLACES; i++) {
        const struct store_key own = {STORE_OBJECTS, 9, &(uint8_t){(uint8_t)i}, 1, NULL, 0};
        unsigned at = i;
        for (; at > 0; at--) {
            const struct store_key other = key_at(at - 1);
            if (row_compare(&other, &own) < 0) {
                break;
            }
            keys[at] = keys[at - 1];
        }
        keys[at] = (uint8_t)i;
    }
}

/* Which of the addresses 0..PLACES-1 are there, told by an array. */
START_TEST(a_list_agrees_with_an_array) {
    struct row_list list;
    struct row *linked[PLACES] = {0};
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    order_keys();
    row_list_init(&list, (uint64_t)_i);
    for (int step = 0; step < 3000; step++) {
        uint8_t place = (uint8_t)prng_below(&prng, PLACES);
        struct store_key where = key_at(place);
        if (linked[place] == NULL && prng_chance(&prng, 1, 2)) {
            struct row *row;
            ck_assert_int_eq(row_new(&list, &where, &row), RD_OK);
            row->now.value = blob_of("v");
            row_list_link(&list, row);
            linked[place] = row;
        } else if (linked[place] != NULL && prng_chance(&prng, 1, 3)) {
            row_list_unlink(&list, linked[place]);
            row_unref(linked[place]);
            linked[place] = NULL;
        }
        ck_assert_ptr_eq(row_list_find(&list, &where), linked[place]);
        unsigned behind = place + 1u;
        while (behind < PLACES && linked[behind] == NULL) {
            behind++;
        }
        struct row *next = behind < PLACES ? linked[behind] : NULL;
        ck_assert_ptr_eq(row_list_from(&list, &where, false), next);
        ck_assert_ptr_eq(row_list_from(&list, &where, true),
                         linked[place] != NULL ? linked[place] : next);
    }
    row_list_check(&list);
    struct row_list twin;
    ck_assert_int_eq(row_list_copy(&list, &twin), RD_OK);
    row_list_check(&twin);
    ck_assert_uint_eq(twin.count, list.count);
    row_list_clear(&list);
    row_list_check(&list);
    ck_assert_uint_eq(list.count, 0);
    for (unsigned i = 0; i < PLACES; i++) {
        uint8_t place = (uint8_t)i;
        struct store_key where = key_at(place);
        ck_assert((row_list_find(&twin, &where) != NULL) == (linked[i] != NULL));
    }
    row_list_clear(&twin);
}
END_TEST

/* ---- cache ----------------------------------------------------------------------------------------- */

enum { CACHE_BYTES = 100000, HOT = 100, COLD = 20000 };

/* Asks for row `n` as the engine does: what is not there is offered. */
static bool ask_cache(struct cache *cache, unsigned n) {
    char name[20];
    snprintf(name, sizeof name, "key:%u", n);
    const struct store_key key = at((uint16_t)(n % 100), name, "");
    uint64_t place = row_place(&key);
    struct blob *found = cache_get(cache, &key, place);
    if (found != NULL) {
        ck_assert_uint_eq(found->len, strlen(name));
        ck_assert_mem_eq(found->bytes, name, found->len);
        return true;
    }
    struct row_value row = {.value = blob_of(name)};
    cache_add(cache, &key, place, &row);
    blob_unref(row.value);
    return false;
}

/* Rows that are asked for once, ten times as many as fit, push out next to nothing that is asked for all the time. */
START_TEST(what_is_asked_for_once_leaves_the_cache_alone) {
    struct cache cache;
    unsigned missed = 0;
    cache_init(&cache, CACHE_BYTES, 7);
    for (unsigned i = 0; i < HOT; i++) {
        ask_cache(&cache, i);
    }
    for (unsigned i = 0; i < COLD; i++) {
        ask_cache(&cache, HOT + i);
        missed += !ask_cache(&cache, i % HOT);
    }
    cache_check(&cache);
    ck_assert_uint_gt(cache.count, 500); /* it is full */
    ck_assert_uint_le(missed, 2);
    ck_assert_uint_eq(cache.misses, HOT + COLD + missed);
    cache_free(&cache);
}
END_TEST

/* What was cold and is asked for again gets in, whatever was hot before. */
START_TEST(what_becomes_hot_gets_into_a_full_cache) {
    struct cache cache;
    cache_init(&cache, CACHE_BYTES, 7);
    for (unsigned i = 0; i < COLD; i++) {
        ask_cache(&cache, i);
    }
    struct prng prng;
    prng_seed(&prng, 1);
    for (unsigned i = 0; i < 20 * HOT;
         i++) { /* in no order: some share a mark, and must not always take turns */
        ask_cache(&cache, COLD + (unsigned)prng_below(&prng, HOT));
    }
    unsigned hits = 0;
    for (unsigned i = 0; i < HOT; i++) {
        hits += ask_cache(&cache, COLD + i);
    }
    ck_assert_uint_eq(hits, HOT);
    cache_check(&cache);
    cache_free(&cache);
}
END_TEST

START_TEST(there_is_memory_for_files) {
    uint64_t all = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    ck_assert_uint_gt(spare_memory(), 0);
    ck_assert_uint_lt(spare_memory(), all);
}
END_TEST

static const struct {
    const char *list, *file, *text;
    uint64_t bytes;
} groups[] = {
    {"0::/\n", "memory.max", "1000\n", 1000},
    {"0::/a\n", "a/memory.max", "max\n", UINT64_MAX},
    {"0::/a/b\n", "a/memory.max", "2000\n", 2000},
    {"0::/a/b\n", "a/memory.high", "2500\n", 2500},
    {"5:cpu:/\n4:memory:/a\n0::/\n", "memory/a/memory.limit_in_bytes", "3000\n", 3000},
    {"4:memory:/docker/1f\n", "memory/memory.limit_in_bytes", "4000\n", 4000},
    {"4:memory:/\n", "memory/memory.limit_in_bytes", "9223372036854771712\n", UINT64_MAX},
    {"", "memory.max", "1000\n", UINT64_MAX},
};

static void write_text(const char *path, const char *text) {
    FILE *file = fopen(path, "we");
    ck_assert(file != NULL && fputs(text, file) >= 0 && fclose(file) == 0);
}

START_TEST(the_limit_of_a_container_is_found) {
    static const char *const folders[] = {"a", "memory", "memory/a"};
    char top[] = "/tmp/redynamo-groups-XXXXXX", list[64], path[128];
    ck_assert_ptr_nonnull(mkdtemp(top));
    for (size_t i = 0; i < 3; i++) {
        snprintf(path, sizeof path, "%s/%s", top, folders[i]);
        ck_assert_int_eq(mkdir(path, 0700), 0);
    }
    snprintf(list, sizeof list, "%s/list", top);
    snprintf(path, sizeof path, "%s/%s", top, groups[_i].file);
    write_text(list, groups[_i].list);
    write_text(path, groups[_i].text);
    struct memory_use use = {0};
    char stat[128];
    snprintf(stat, sizeof stat, "%.*s/memory.stat", (int)(strrchr(path, '/') - path), path);
    write_text(stat, "anon 100\nfile 7\nshmem 20\ntotal_rss 100\ntotal_shmem 20\n");
    spare_memory_add_groups(&use, list, top);
    ck_assert_int_eq(unlink(stat), 0);
    ck_assert(unlink(list) == 0 && unlink(path) == 0);
    for (size_t i = 3; i > 0; i--) {
        snprintf(path, sizeof path, "%s/%s", top, folders[i - 1]);
        ck_assert_int_eq(rmdir(path), 0);
    }
    ck_assert_int_eq(rmdir(top), 0);
    ck_assert_uint_eq(use.count > 0 ? use.limits[0].bytes : UINT64_MAX, groups[_i].bytes);
    ck_assert_uint_eq(use.limits[0].used_bytes, use.count > 0 ? 120 : 0);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("store parts");
    TCase *tcase = tcase_create("parts");
    tcase_add_test(tcase, addresses_are_ordered);
    tcase_add_test(tcase, a_batch_joins_puts_of_one_row);
    tcase_add_loop_test(tcase, a_batch_agrees_with_an_array, 0, 2);
    tcase_add_test(tcase, a_batch_without_memory_is_poisoned);
    tcase_add_test(tcase, a_record_is_the_batch);
    tcase_add_test(tcase, a_page_keeps_copies);
    tcase_add_test(tcase, a_page_takes_the_value_on_error_too);
    tcase_add_loop_test(tcase, a_list_agrees_with_an_array, 0, 10);
    tcase_add_test(tcase, what_is_asked_for_once_leaves_the_cache_alone);
    tcase_add_test(tcase, what_becomes_hot_gets_into_a_full_cache);
    tcase_add_test(tcase, there_is_memory_for_files);
    tcase_add_loop_test(tcase, the_limit_of_a_container_is_found, 0,
                        sizeof groups / sizeof *groups);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
