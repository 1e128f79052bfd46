/* The blocks of a run: compressed where that pays, and without gaps between them. */
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "base/prng.h"
#include "store/common/row.h"
#include "store/table/run.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

enum { PAGE = 4096, LONGEST = BLOCK_COMPRESS_MOST + 1 };

static FILE *file;
static struct block_writer writer;
static struct block_room room;
static struct prng prng;
static uint8_t noise[LONGEST], text[LONGEST]; /* half of the text is zeros */

static void setup(void) {
    file = tmpfile();
    MUST(file != NULL && block_writer_init(&writer, fileno(file)) == RD_OK);
    writer.compresses = true;
    prng_seed(&prng, 1);
    prng_fill(&prng, noise, sizeof noise);
    for (size_t i = 0; i < LONGEST; i++) {
        text[i] = i % 128 < 64 ? noise[i] : 0;
    }
}

static void teardown(void) {
    block_room_free(&room);
    block_writer_free(&writer);
    MUST(fclose(file) == 0);
}

static struct block_ref put(const uint8_t *bytes, size_t len) {
    struct block_ref ref;
    MUST(block_write_dense(&writer, 1, bytes, len, &ref) == RD_OK && ref.bytes == len);
    return ref;
}

static bool compresses(const uint8_t *bytes, size_t len) {
    const struct block_ref ref = put(bytes, len);
    return block_is_compressed(&ref);
}

static void expect(const struct block_ref *ref, const uint8_t *bytes) {
    struct block_reader block;
    MUST(block_read(writer.fd, ref, STORE_OBJECTS, true, &room, &block) == RD_OK);
    MUST(block.end - block.at == ref->bytes && memcmp(block.at, bytes, ref->bytes) == 0);
}

START_TEST(blocks_of_awkward_sizes_waste_no_room) {
    static const size_t lens[] = {1700, 2100, 4200};
    struct block_ref ref;
    for (int i = 0; i < 1000; i++) {
        ref = put(noise, lens[_i]);
    }
    ck_assert_uint_le(block_behind(&ref), 1005 * lens[_i]);
}
END_TEST

/* Its room has to be of use when it alone is replaced. */
START_TEST(a_long_block_begins_a_page) {
    (void)put(noise, 100);
    const struct block_ref ref = put(noise, BLOCK_ALONE_BYTES + 1);
    ck_assert_uint_eq(block_start(&ref), PAGE);
    ck_assert_uint_eq(put(noise, 100).unit, 1);
}
END_TEST

/* A power failure may destroy all of a page that is being written. */
START_TEST(no_page_of_an_older_block_is_written) {
    enum { BLOCKS = 400, LEN = 5000 };
    static bool is_kept[BLOCKS * 8];
    struct block_map kept = {0};
    for (int merge = 0; merge < 2; merge++) {
        for (int i = 0; i < BLOCKS; i++) {
            const struct block_ref ref = put(text, 1 + prng_below(&prng, LEN));
            const bool stays = merge == 0 && i % 9 == 0;
            MUST(!stays || block_map_add(&kept, &ref) == RD_OK);
            for (uint64_t n = block_start(&ref) / PAGE; n * PAGE < block_behind(&ref); n++) {
                MUST(merge == 0 || !is_kept[n]);
                is_kept[n] |= stays;
            }
        }
        MUST(block_writer_sync(&writer) == RD_OK);
        block_writer_reset(&writer);
        MUST(block_writer_keep(&writer, &kept) == RD_OK);
    }
    block_writer_cut(&writer, &kept, 1);
    for (uint32_t i = 0; i < kept.lists[0]->count; i++) {
        expect(&kept.lists[0]->refs[i], text);
    }
    block_map_drop(&kept);
}
END_TEST

START_TEST(only_what_pays_is_compressed) {
    const struct block_ref longest = put(text, BLOCK_COMPRESS_MOST);
    ck_assert_uint_lt(block_stored(&longest), BLOCK_COMPRESS_MOST * 3 / 5);
    ck_assert(!compresses(text, LONGEST));
    memset(noise, 0, 400);
    ck_assert(!compresses(noise, 2000));
    ck_assert(compresses(noise, 1000));
    writer.compresses = false;
    ck_assert(!compresses(text, 2000));
    MUST(block_writer_sync(&writer) == RD_OK);
    expect(&longest, text);
}
END_TEST

START_TEST(attempts_become_rare_only_while_all_fail) {
    unsigned tried = 0, missed = 0;
    for (int i = 0; i < 10000; i++) {
        tried += writer.compressor.skips == 0;
        MUST(!compresses(noise, 200));
    }
    ck_assert_uint_lt(tried, 500);
    while (!compresses(text, 2000)) {
        MUST(++missed < 32);
    }
    for (int i = 0; i < 100; i++) {
        MUST(compresses(i % 4 == 0 ? text : noise, 2000) == (i % 4 == 0));
    }
}
END_TEST

/* As if the checksum were right. The sanitizers see whether it stays within its memory. */
START_TEST(bytes_that_do_not_expand_are_damage) {
    const struct block_ref good = put(text, BLOCK_BYTES);
    uint8_t bytes[BLOCK_BYTES];
    struct block_reader block;
    unsigned refused = 0;
    for (int i = 0; i < 5000; i++) {
        struct block_ref ref = good;
        memcpy(bytes, buf_data(&writer.compressor.out), block_stored(&ref));
        ref.bytes = i % 2 == 0 ? good.bytes + 1 : good.bytes - 1;
        MUST(block_open(&ref, STORE_OBJECTS, bytes, &room, &block) == RD_ECORRUPT);
        block_room_free(&room);
        ref = good;
        prng_fill(&prng, bytes + prng_below(&prng, block_stored(&ref)), 8);
        ref.checksum = hash_xxh64(bytes, block_stored(&ref), 0);
        refused += block_open(&ref, STORE_OBJECTS, bytes, &room, &block) == RD_ECORRUPT;
    }
    ck_assert_uint_gt(refused, 100);
}
END_TEST

/* Fills `text` with a block of similar rows; returns its length. */
static size_t make_rows(void) {
    size_t len = 0;
    while (len < BLOCK_BYTES) {
        char key[32], value[128];
        struct block_row row = {.at = {.space = STORE_OBJECTS, .key = (const uint8_t *)key},
                                .value = (const uint8_t *)value,
                                .live = true};
        row.at.key_len =
            (size_t)snprintf(key, sizeof key, "user:%u", (unsigned)prng_below(&prng, 100000));
        row.value_len = (size_t)snprintf(value, sizeof value,
                                         "{\"plan\":\"free\",\"country\":\"NL\",\"points\":%u}",
                                         (unsigned)prng_below(&prng, 1000));
        row.place = row_place(&row.at);
        block_row_write(&row, text + len);
        len += block_row_bytes(&row);
    }
    return len;
}

START_TEST(packed_rows_come_back_as_they_were_or_not_at_all) {
    const struct buf *out = &writer.compressor.out;
    uint8_t bytes[2 * BLOCK_BYTES], rows[2 * BLOCK_BYTES];
    const size_t len = make_rows();
    writer.compressor.uses_zstd = true;
    MUST(compresses(text, len) && buf_data(out)[0] == STORE_OBJECTS);
    MUST(block_expand(&writer.compressor.zstd, buf_data(out), buf_len(out), rows, len) == RD_OK);
    for (int i = 0; i < 5000; i++) {
        memcpy(bytes, buf_data(out), buf_len(out));
        prng_fill(&prng, bytes + 1 + prng_below(&prng, buf_len(out) - 1), 1);
        const enum rd_err err =
            block_expand(&writer.compressor.zstd, bytes, buf_len(out), rows, len);
        MUST(err == RD_ECORRUPT || (err == RD_OK && memcmp(rows, text, len) == 0));
    }
}
END_TEST

START_TEST(an_index_with_impossible_lengths_is_refused) {
    const struct block_ref refs[] = {{.bytes = 100, .dense = 50 * BLOCK_BYTES + 7},
                                     {.bytes = 100, .dense = 101 * BLOCK_BYTES},
                                     {.bytes = LONGEST, .dense = 50 * BLOCK_BYTES}};
    struct sorted_run *run = NULL, *again = NULL;
    struct buf index = {0};
    MUST(run_new(&run) == RD_OK && run_add(run, &refs[_i], 1) == RD_OK);
    MUST(run_encode(run, &index) == RD_OK);
    MUST(run_decode(buf_data(&index), buf_len(&index), &again) == (_i == 0 ? RD_OK : RD_ECORRUPT));
    ck_assert(again == NULL || block_behind(&again->map.lists[0]->refs[0]) == 57);
    run_unref(&run);
    run_unref(&again);
    buf_free(&index);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("block_dense");
    TCase *tcase = tcase_create("block_dense");
    tcase_set_timeout(tcase, 60);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_loop_test(tcase, blocks_of_awkward_sizes_waste_no_room, 0, 3);
    tcase_add_test(tcase, a_long_block_begins_a_page);
    tcase_add_test(tcase, no_page_of_an_older_block_is_written);
    tcase_add_test(tcase, only_what_pays_is_compressed);
    tcase_add_test(tcase, attempts_become_rare_only_while_all_fail);
    tcase_add_test(tcase, bytes_that_do_not_expand_are_damage);
    tcase_add_test(tcase, packed_rows_come_back_as_they_were_or_not_at_all);
    tcase_add_loop_test(tcase, an_index_with_impossible_lengths_is_refused, 0, 3);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
