/* exec/types/rdb_collection: collections come back as they went, packed ones as Redis writes
 * them are read, and payloads that lie do no harm. That Redis reads ours, and we what it writes of
 * any kind, is tested by redis-tests/types/check_differential_random. */
#include "exec/types/rdb/rdb_collection.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "exec/types/collections.h"
#include "exec/types/list/list_edit.h"
#include "exec/types/rdb/rdb_packed.h"
#include "exec/types/rdb/rdb_stream.h"
#include "exec/types/rdb/rdb_string.h"
#include "exec/types/rdb/rdb_types.h"
#include "exec/types/shown_order.h"
#include "replication/values/elements/zset_member.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"
#include "tools/transfer/rdb_file.h"

#define MOST 300

static struct resp_slice text(const char *bytes) {
    return (struct resp_slice){(const uint8_t *)bytes, strlen(bytes)};
}

static void fill(struct elements *elements, struct prng *prng) {
    uint64_t count = 1 + prng_below(prng, MOST);
    for (uint64_t i = 0; i < count; i++) {
        char name[32], value[80];
        snprintf(name, sizeof name, "%lld", (long long)(prng_u64(prng) >> prng_below(prng, 64)));
        snprintf(value, sizeof value, "%0*d", (int)prng_below(prng, 70) + 1, (int)i);
        struct resp_slice kept = elements_keep(elements, name, strlen(name));
        struct resp_slice other = elements_keep(elements, value, strlen(value));
        if (elements->kind == KIND_LIST)
            MUST(list_push(elements, prng_chance(prng, 1, 2), other) == RD_OK);
        else if (elements->kind == KIND_ZSET)
            zset_put(elements, kept, (double)(int64_t)prng_u64(prng) / 1000);
        else
            MUST(elements_put(elements, kept, elements->kind == KIND_SET ? text("") : other, 0) ==
                 RD_OK);
    }
}

static void expect_equal(const struct elements *a, const struct elements *b) {
    ck_assert_int_eq(a->kind, b->kind);
    ck_assert_uint_eq(elements_count(a), elements_count(b));
    for (uint32_t i = 0; i < elements_count(a); i++) {
        const struct element *left = elements_at(a, i), *right = elements_at(b, i);
        MUST(a->kind == KIND_LIST || resp_slice_compare(left->name, right->name) == 0);
        MUST(resp_slice_compare(left->value, right->value) == 0);
    }
}

START_TEST(they_come_back) {
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    for (int round = 0; round < test_share(50); round++) {
        struct elements elements, back;
        struct buf payload = {0};
        elements_init(&elements, (enum kind)_i, 7);
        elements_init(&back, KIND_STRING, 8);
        fill(&elements, &prng);
        ck_assert_int_eq(rdb_dump_elements(&elements, &payload), RD_OK);
        struct resp_slice bytes = {buf_data(&payload), buf_len(&payload)};
        ck_assert(rdb_collects(bytes));
        ck_assert_int_eq(rdb_restore_elements(bytes, 1000, &back), RD_OK);
        expect_equal(&elements, &back);
        buf_free(&payload);
        elements_free(&elements);
        elements_free(&back);
    }
}
END_TEST

/* What a payload holds, as text: name=value, or the values of a list. NULL: it is refused. */
static const char *restore(const uint8_t *bytes, size_t len) {
    static char out[400];
    struct elements elements;
    struct buf payload = {0};
    elements_init(&elements, KIND_STRING, 1);
    MUST(buf_append(&payload, bytes, len) == RD_OK && rdb_close(&payload, 0) == RD_OK);
    struct resp_slice all = {buf_data(&payload), buf_len(&payload)};
    enum rd_err err = rdb_restore_elements(all, 1 << 20, &elements);
    MUST(err == RD_OK || err == RD_EPROTO);
    out[0] = 0;
    struct shown_order order;
    shown_order_find(&elements, false, &order);
    for (uint32_t i = 0; err == RD_OK && i < order.count; i++) {
        const struct element *at = shown_order_at(&order, i);
        const char *name = (const char *)at->name.data, *value = (const char *)at->value.data;
        size_t used = strlen(out);
        if (elements.kind == KIND_LIST)
            snprintf(out + used, sizeof out - used, "%.*s ", (int)at->value.len, value);
        else if (elements.kind == KIND_ZSET)
            snprintf(out + used, sizeof out - used, "%.*s=%g ", (int)at->name.len, name,
                     zset_score(at));
        else
            snprintf(out + used, sizeof out - used, "%.*s=%.*s ", (int)at->name.len, name,
                     (int)at->value.len, value);
    }
    shown_order_free(&order);
    elements_free(&elements);
    buf_free(&payload);
    return err == RD_OK ? out : NULL;
}

/* Made by hand from the forms that rdb_packed.c describes. */
START_TEST(packed_ones_are_read) {
    static const uint8_t intset[] = {11, 12, 2, 0, 0, 0, 2, 0, 0, 0, 0xfe, 0xff, 5, 0};
    static const uint8_t listpack[] = {16,   20,   20, 0,    0,   0, 4,    0,    0x81, 'a', 2,
                                       0xdf, 0xff, 2,  0x81, 'b', 2, 0xf1, 0x39, 0x30, 3,   0xff};
    static const uint8_t ziplist[] = {10, 20, 20,   0, 0, 0,   16,  0, 0,    0,    3,
                                      0,  0,  0xf2, 2, 2, 'h', 'i', 4, 0xfe, 0x80, 0xff};
    static const uint8_t old_scores[] = {3, 2, 1, 'a', 3, '1', '.', '5', 1, 'b', 255};
    ck_assert_str_eq(restore(intset, sizeof intset), "-2= 5= ");
    ck_assert_str_eq(restore(listpack, sizeof listpack), "a=-1 b=12345 ");
    ck_assert_str_eq(restore(ziplist, sizeof ziplist), "1 hi -128 ");
    ck_assert_str_eq(restore(old_scores, sizeof old_scores), "a=1.5 b=-inf ");
}
END_TEST

/* A list of an item of 16,383 bytes and "b", as Redis 7 writes it and as Redis 8.8 does. */
START_TEST(both_forms_of_a_length_are_read) {
    static const struct resp_slice backs[] = {{(const uint8_t *)"\x00\xff\xff", 3},
                                              {(const uint8_t *)"\x7f\xff", 2}};
    static const uint8_t string[16378], rest[] = {0x81, 'b', 2, 0xff};
    uint8_t head[] = {0, 0, 0, 0, 2, 0, 0xf0, 0, 0, 0, 0};
    const size_t bytes = sizeof head + sizeof string + backs[_i].len + sizeof rest;
    struct buf payload = {0};
    struct elements elements;
    rdb_put_le(head, bytes, 4);
    rdb_put_le(head + 7, sizeof string, 4);
    MUST(buf_append(&payload, (const uint8_t[]){RDB_LIST_LISTPACKS, 1, 2}, 3) == RD_OK &&
         rdb_put_count(&payload, bytes) == RD_OK &&
         buf_append(&payload, head, sizeof head) == RD_OK &&
         buf_append(&payload, string, sizeof string) == RD_OK &&
         buf_append(&payload, backs[_i].data, backs[_i].len) == RD_OK &&
         buf_append(&payload, rest, sizeof rest) == RD_OK && rdb_close(&payload, 0) == RD_OK);
    elements_init(&elements, KIND_STRING, 1);
    MUST(rdb_restore_elements(resp_slice_of(&payload), 1 << 20, &elements) == RD_OK);
    MUST(elements_count(&elements) == 2 && elements_at(&elements, 0)->value.len == sizeof string);
    MUST(resp_slice_compare(elements_at(&elements, 1)->value, text("b")) == 0);
    elements_free(&elements);
    buf_free(&payload);
}
END_TEST

START_TEST(what_cannot_be_is_refused) {
    static const uint8_t twice[] = {2, 2, 1, 'a', 1, 'a'}, empty[] = {2, 0},
                         more[] = {2, 1, 1, 'a', 0};
    static const uint8_t no_number[] = {5, 1, 1, 'a', 0, 0, 0, 0, 0, 0, 0xf8, 0x7f};
    static const uint8_t unknown[] = {15, 1, 1, 'a'}, stream[] = {21, 1, 1, 'a'};
    /* Valkey's hash with expiries, in a payload that has a version of Redis. */
    static const uint8_t foreign[] = {22, 1, 1, 'a', 1, 'b', 1, 0, 0, 0, 0, 0, 0, 0};
    ck_assert_ptr_null(restore(foreign, sizeof foreign));
    ck_assert_ptr_null(restore(twice, sizeof twice));
    ck_assert_ptr_null(restore(empty, sizeof empty));
    ck_assert_ptr_null(restore(more, sizeof more));
    ck_assert_ptr_null(restore(no_number, sizeof no_number));
    ck_assert_ptr_null(restore(unknown, sizeof unknown));
    ck_assert_ptr_null(restore(stream, sizeof stream));
}
END_TEST

/* Of a payload in that version, with or without its checksum. */
static enum rd_err restore_as(const char *bytes, size_t len, unsigned version, bool has_checksum) {
    struct buf payload = {0};
    struct elements elements;
    MUST(buf_append(&payload, bytes, len) == RD_OK && rdb_close_as(&payload, 0, version) == RD_OK);
    if (!has_checksum) {
        buf_truncate(&payload, buf_len(&payload) - 8);
        MUST(buf_append(&payload, &(uint64_t){0}, 8) == RD_OK);
    }
    elements_init(&elements, KIND_STRING, 1);
    const enum rd_err err = rdb_restore_elements(resp_slice_of(&payload), 1 << 16, &elements);
    elements_free(&elements);
    buf_free(&payload);
    return err;
}

START_TEST(types_go_by_the_version) {
    static const char set[] = "\2\1\1a", timed[] = "\30\1\0\0\0\0\0\0\0\1\0\1f\1v";
    static const char compact[] = "\37\1\2\1f\1g\1v\1w";
    static const char spare_value[] = "\35\1\1\1f\15\15\0\0\0\3\0\0\1\1\1\2\1\377";
    ck_assert_int_eq(restore_as(set, sizeof set - 1, 16, true), RD_OK);
    ck_assert_int_eq(restore_as(set, sizeof set - 1, 82, true), RD_OK);
    ck_assert_int_eq(restore_as(set, sizeof set - 1, 14, false), RD_ECORRUPT);
    ck_assert_int_eq(restore_as(timed, sizeof timed - 1, 12, true), RD_OK);
    ck_assert_int_eq(restore_as(timed, sizeof timed - 1, 82, true), RD_EPROTO);
    ck_assert_int_eq(restore_as(compact, sizeof compact - 1, 15, false), RD_OK);
    ck_assert_int_eq(restore_as(compact, sizeof compact - 3, 15, true), RD_EPROTO);
    ck_assert_int_eq(restore_as(spare_value, sizeof spare_value - 1, 15, true), RD_EPROTO);
}
END_TEST

/* With the right checksum a payload may say anything. */
START_TEST(lies_do_no_harm) {
    struct prng prng;
    prng_seed(&prng, (uint64_t)_i);
    for (int round = 0; round < test_share(4000); round++) {
        uint8_t bytes[64];
        size_t len = 2 + prng_below(&prng, sizeof bytes - 2);
        prng_fill(&prng, bytes, len);
        bytes[0] = (uint8_t)_i;
        if (prng_chance(&prng, 2, 3)) { /* a packed string whose head is nearly right */
            bytes[1] = (uint8_t)(len - 2);
            memset(bytes + 2, 0, len < 12 ? len - 2 : 10);
            bytes[2] = (uint8_t)(len - 2);
        }
        (void)restore(bytes, len);
    }
}
END_TEST

/* ---- whole files, which real servers have written -------------------------------------------- */

/* Reads a file and decodes its collections; returns how many of them were right, or -1. */
static int decode(struct resp_slice bytes) {
    struct rdb_file file;
    struct rdb_entry entry;
    int right = 0;
    if (rdb_file_open(bytes, &file) != RD_OK) {
        MUST(file.error[0] != 0);
        rdb_file_close(&file);
        return -1;
    }
    while (rdb_file_next(&file, &entry) == RD_OK) {
        struct buf payload = {0};
        struct elements elements;
        elements_init(&elements, KIND_STRING, 1);
        MUST(rdb_file_payload(&file, &entry, &payload) == RD_OK);
        MUST(rdb_file_longest_string(resp_slice_of(&payload)) == entry.longest_bytes);
        right += rdb_restore_elements(resp_slice_of(&payload), 1 << 16, &elements) == RD_OK;
        elements_free(&elements);
        buf_free(&payload);
    }
    rdb_file_close(&file);
    return right;
}

/* Without a checksum the decoders meet the damage themselves. Each copy has its exact size, so that
 * a sanitizer sees a read behind its end. */
START_TEST(damaged_files_do_no_harm) {
    static const struct {
        const char *name;
        int collections; /* at least */
    } files[] = {{"redis-6.2.6", 13},  {"redis-7.2.11", 13},       {"redis-8.8.0", 13},
                 {"valkey-9.1.0", 13}, {"composed-redis-8.10", 5}, {"composed-valkey-9.2", 1}};
    static uint8_t bytes[4096];
    const char *top = getenv("TOP_SRCDIR");
    char path[PATH_MAX];
    struct prng prng;
    int refused = 0;
    const int rounds = test_long() ? 10000 : test_share(1000);
    prng_seed(&prng, (uint64_t)_i);
    snprintf(path, sizeof path, "%s/redis-tests/fixtures/rdb/%s.rdb", top == NULL ? "." : top,
             files[_i].name);
    FILE *file = fopen(path, "rb");
    ck_assert_msg(file != NULL, "cannot open %s: run it by make check", path);
    const struct resp_slice whole = {bytes, fread(bytes, 1, sizeof bytes, file)};
    fclose(file);
    ck_assert_int_ge(decode(whole), files[_i].collections);
    for (size_t len = 0; len < whole.len; len++) {
        MUST(decode((struct resp_slice){whole.data, len}) == -1);
    }
    for (int round = 0; round < rounds; round++) {
        size_t len = round % 8 == 0 ? 20 + prng_below(&prng, whole.len - 20) : whole.len;
        struct blob *copy = NULL;
        MUST(blob_new(whole.data, len, &copy) == RD_OK);
        memcpy(copy->bytes + len - 9, "\xff\0\0\0\0\0\0\0", 9);
        for (uint64_t left = 1 + prng_below(&prng, 3); left > 0; left--) {
            copy->bytes[9 + prng_below(&prng, len - 18)] = (uint8_t)prng_u64(&prng);
        }
        refused += decode((struct resp_slice){copy->bytes, len}) < 0;
        blob_unref(copy);
    }
    ck_assert(refused > 0 && refused < rounds);
}
END_TEST

/* Appends a string in LZF: `head`, whose last `period` bytes are repeated for 264 * `runs` bytes,
 * then a byte 0xff. */
static void put_repeated(struct buf *out, struct resp_slice head, uint8_t period, uint32_t runs) {
    const uint8_t compressed = 0xc3, head_len = (uint8_t)(head.len - 1), last[] = {0, 0xff};
    const uint8_t run[] = {0xe0, 255, (uint8_t)(period - 1)};
    MUST(buf_append(out, &compressed, 1) == RD_OK &&
         rdb_put_count(out, 1 + head.len + runs * sizeof run + sizeof last) == RD_OK &&
         rdb_put_count(out, head.len + (uint64_t)runs * 264 + 1) == RD_OK &&
         buf_append(out, &head_len, 1) == RD_OK && buf_append(out, head.data, head.len) == RD_OK);
    for (uint32_t i = 0; i < runs; i++)
        MUST(buf_append(out, run, sizeof run) == RD_OK);
    MUST(buf_append(out, last, sizeof last) == RD_OK);
}

/* Frees the payload. Returns how many elements had been read when it was refused. */
static uint32_t expect_too_large(struct buf *payload) {
    struct elements elements;
    elements_init(&elements, KIND_STRING, 1);
    MUST(rdb_close(payload, 0) == RD_OK);
    ck_assert_int_eq(rdb_restore_for_client(resp_slice_of(payload), 16 << 20, &elements),
                     RD_ETOOLARGE);
    const uint32_t count = elements_count(&elements);
    elements_free(&elements);
    buf_free(payload);
    return count;
}

/* A list of 7.9 million ones in 180 KB, and one of 60 elements of 15.8 MB in 11 MB. */
START_TEST(what_unpacks_to_too_much_is_refused) {
    const uint32_t runs = 60000;
    uint8_t listpack[] = {0, 0, 0, 0, 0xff, 0xff, 1, 1};
    struct buf payload = {0};
    rdb_put_le(listpack, sizeof listpack + (uint64_t)runs * 264 + 1, 4);
    MUST(buf_append(&payload, (const uint8_t[]){RDB_LIST_LISTPACKS, 1, 2}, 3) == RD_OK);
    put_repeated(&payload, (struct resp_slice){listpack, sizeof listpack}, 2, runs);
    ck_assert_uint_eq(expect_too_large(&payload), VALUE_MOST_STORED);
    MUST(buf_append(&payload, (const uint8_t[]){RDB_LIST, 60}, 2) == RD_OK);
    for (int i = 0; i < 60; i++)
        put_repeated(&payload, text("a"), 1, runs);
    ck_assert_uint_eq(expect_too_large(&payload), 16);
}
END_TEST

/* Ten entries, all deleted, each with a value of `value`. */
static enum rd_err read_deleted_entries(const char *value, uint64_t all_bytes) {
    static const uint8_t id[16];
    static const uint64_t head[] = {0, 10, 1, 7, 0}; /* live, deleted, one field named 7, end */
    struct rdb_listpack node = {0};
    struct buf payload = {0};
    struct elements elements;
    for (size_t i = 0; i < sizeof head / sizeof *head; i++)
        rdb_listpack_number(&node, head[i]);
    for (uint64_t i = 1; i <= 10; i++) {
        rdb_listpack_number(&node, RDB_ENTRY_DELETED | RDB_ENTRY_SAME_FIELDS);
        rdb_listpack_number(&node, i);
        rdb_listpack_number(&node, 0);
        rdb_listpack_string(&node, text(value));
        rdb_listpack_number(&node, 4);
    }
    MUST(rdb_put_count(&payload, 1) == RD_OK && rdb_put_count(&payload, sizeof id) == RD_OK &&
         buf_append(&payload, id, sizeof id) == RD_OK &&
         rdb_listpack_end(&node, &payload) == RD_OK &&
         buf_append(&payload, (const uint8_t[]){0, 10, 0, 0}, 4) == RD_OK); /* length, id, groups */
    struct rdb_reader reader = {buf_data(&payload), buf_len(&payload)};
    elements_init(&elements, KIND_STRING, 1);
    const enum rd_err err = rdb_read_stream(&reader, RDB_STREAM_5, 1 << 20, all_bytes, &elements);
    elements_free(&elements);
    buf_free(&payload);
    return err;
}

/* The first has 55 items in 130 bytes, the second as many in 650. */
START_TEST(deleted_entries_of_a_stream_count) {
    static const char fifty[] = "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx";
    ck_assert_int_eq(read_deleted_entries("", 500), RD_OK);
    ck_assert_int_eq(read_deleted_entries("", 400), RD_ETOOLARGE);
    ck_assert_int_eq(read_deleted_entries(fifty, 700), RD_OK);
    ck_assert_int_eq(read_deleted_entries(fifty, 500), RD_ETOOLARGE);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("rdb");
    TCase *tcase = tcase_create("collections");
    tcase_add_loop_test(tcase, they_come_back, KIND_HASH, KIND_LIST + 1);
    tcase_add_test(tcase, packed_ones_are_read);
    tcase_add_loop_test(tcase, both_forms_of_a_length_are_read, 0, 2);
    tcase_add_test(tcase, what_cannot_be_is_refused);
    tcase_add_test(tcase, types_go_by_the_version);
    if (!test_is_slow())
        tcase_add_test(tcase, what_unpacks_to_too_much_is_refused);
    tcase_add_test(tcase, deleted_entries_of_a_stream_count);
    tcase_add_loop_test(tcase, lies_do_no_harm, 0, 34);
    tcase_add_loop_test(tcase, damaged_files_do_no_harm, 0, 6);
    tcase_set_timeout(tcase, 120);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
