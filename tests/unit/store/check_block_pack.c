/* store/block/block_pack: real objects come back as they were, and what follows from other bytes
 * is left out. */
#include <stdio.h>
#include <string.h>

#include "store/block/block_compress.h"
#include "store/block/block_pack.h"
#include "store/common/row.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"
#include "tests/unit/object_text.h"

enum { ROOM = 2 * BLOCK_LONG_BYTES, DUE_MS = 99 };

static uint8_t rows[ROOM];
static size_t rows_len;

static void setup(void) {
    rows_len = 0;
}

static void add_row(const char *key, uint16_t slot, const char *text, uint64_t due_ms) {
    struct object object = object_of(text);
    struct buf value = {0};
    MUST(object_encode(&object, &value) == RD_OK);
    struct block_row row = {
        .at = {.space = STORE_OBJECTS, .slot = slot, .key = (const uint8_t *)key},
        .digest = object_digest(&object),
        .due_ms = due_ms,
        .value = buf_data(&value),
        .value_len = buf_len(&value),
        .live = object.count > 0};
    row.at.key_len = strlen(key);
    row.place = row_place(&row.at);
    MUST(rows_len + block_row_bytes(&row) <= ROOM);
    block_row_write(&row, rows + rows_len);
    rows_len += block_row_bytes(&row);
    buf_free(&value);
    object_free(&object);
}

/* Returns the bytes of both parts. Any shorter part must be refused. */
static size_t pack_and_compare(void) {
    static uint8_t text[3 * ROOM];
    static uint8_t noise[3 * ROOM];
    static uint8_t again[ROOM];
    struct packer to = {.text = text, .noise = noise};
    ck_assert(block_pack((struct block_reader){STORE_OBJECTS, rows, rows + rows_len}, &to));
    const struct unpacker parts = {.text = bytes_between(text, to.text),
                                   .noise = bytes_between(noise, to.noise)};
    ck_assert(block_unpack(STORE_OBJECTS, parts, again, rows_len));
    ck_assert_mem_eq(again, rows, rows_len);
    for (struct unpacker cut = parts; cut.text.len-- > 0;) {
        MUST(!block_unpack(STORE_OBJECTS, cut, again, rows_len));
    }
    for (struct unpacker cut = parts; cut.noise.len-- > 0;) {
        MUST(!block_unpack(STORE_OBJECTS, cut, again, rows_len));
    }
    return parts.text.len + parts.noise.len;
}

START_TEST(objects_of_each_shape_come_back) {
    static const char *const objects[] = {"A1 | A1@30=v",
                                          "A300 | A300@117000000000000000=v/99",
                                          "A300 B.1:2 | A300@30=v1 B.1:2@20=v2/7 | deleted 10",
                                          "A3 B9 | A2@30~/99",
                                          "A1 | | deleted 117000000000000001",
                                          ""};
    static const char *const keys[] = {"user:1", "user:12", "user", "", "other", "other"};
    for (uint16_t i = 0; i < 6; i++) {
        add_row(keys[i], (uint16_t)(i / 2 * 5000), objects[i], _i == 0 || i % 2 == 0 ? DUE_MS : 0);
    }
    ck_assert_uint_lt(pack_and_compare(), rows_len);
}
END_TEST

static void add_sessions(void) {
    char key[32];
    char text[200];
    for (unsigned i = 0; i < 24; i++) {
        const unsigned long long now_ms = 1790000000000 + i * 7919ULL;
        const unsigned long long due_ms = now_ms + 86400000;
        (void)snprintf(key, sizeof key, "application:session:%u", i * 31);
        (void)snprintf(text, sizeof text, "A%u | A%u@%llu=%u%u%u%u%u/%llu", 70000 + i, 70000 + i,
                       now_ms << 16, i * 7654321, i * 1234567, i * 3456789, i * 5678901,
                       i * 9876543, due_ms);
        add_row(key, 7, text, due_ms);
    }
}

/* Before zstd: of each row's 130 bytes, 42 are its value and 8 its digest. */
START_TEST(what_follows_from_other_bytes_is_left_out) {
    add_sessions();
    ck_assert_uint_lt(pack_and_compare(), rows_len * 2 / 3);
}
END_TEST

START_TEST(cold_blocks_are_compressed_further) {
    struct block_compressor compressor = {.uses_zstd = true};
    add_sessions();
    MUST(block_compress(&compressor, rows, rows_len) == RD_OK);
    const size_t quick = buf_len(&compressor.out);
    compressor.is_cold = true;
    MUST(block_compress(&compressor, rows, rows_len) == RD_OK);
    ck_assert_uint_gt(buf_len(&compressor.out), 0);
    ck_assert_uint_lt(buf_len(&compressor.out), quick);
    block_compressor_free(&compressor);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("block_pack");
    TCase *tcase = tcase_create("pack");
    tcase_add_checked_fixture(tcase, setup, NULL);
    tcase_add_loop_test(tcase, objects_of_each_shape_come_back, 0, 2);
    tcase_add_test(tcase, what_follows_from_other_bytes_is_left_out);
    tcase_add_test(tcase, cold_blocks_are_compressed_further);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
