/* store/block: rows of all shapes, written, read and found; and bytes that are no rows. */
#include "store/block/block.h"

#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "store/common/row.h"
#include "tests/lib/crowd.h"
#include "tests/lib/run.h"
#include "tests/unit/must.h"

enum { ROWS = 40, LONGEST = 70000 };

static uint8_t noise[2 * LONGEST];
static struct prng prng;

static void setup(void) {
    prng_seed(&prng, 1);
    prng_fill(&prng, noise, sizeof noise);
}

static bool same(const struct block_row *a, const struct block_row *b) {
    return a->at.space == b->at.space && row_same(&a->at, &b->at) && a->place == b->place &&
           a->digest == b->digest && a->due_ms == b->due_ms && a->live == b->live &&
           a->value_len == b->value_len &&
           (a->value_len == 0 || memcmp(a->value, b->value, a->value_len) == 0);
}

/* Writes rows into memory that has no byte more, for a sanitizer to see. */
static uint8_t *write_all(const struct block_row *rows, size_t count, size_t *len) {
    *len = 0;
    for (size_t i = 0; i < count; i++) {
        *len += block_row_bytes(&rows[i]);
    }
    uint8_t *bytes = malloc(*len);
    uint8_t *to = bytes;
    MUST(bytes != NULL);
    for (size_t i = 0; i < count; i++) {
        block_row_write(&rows[i], to);
        to += block_row_bytes(&rows[i]);
    }
    return bytes;
}

/* ---- shapes ---------------------------------------------------------------------------------------- */

static void write_and_read(const struct block_row *row) {
    struct block_row out;
    size_t len;
    uint8_t *bytes = write_all(row, 1, &len);
    struct block_reader reader = {row->at.space, bytes, bytes + len};
    MUST(block_find(reader, &row->at, row->place, &out) == RD_OK && same(row, &out));
    MUST(block_next(&reader, &out) == RD_OK && same(row, &out));
    MUST((out.at.sub == NULL) == (out.at.sub_len == 0));
    MUST(reader.at == reader.end && block_next(&reader, &out) == RD_ENOTFOUND);
    free(bytes);
}

/* _i: the space. */
START_TEST(rows_of_all_shapes) {
    static const size_t keys[] = {0, 1, 254, 255, 256, LONGEST};
    static const size_t subs[] = {0, 1, 300};
    static const size_t values[] = {0, 1, 255, 65534, 65535, 65536, LONGEST};
    for (size_t i = 0; i < 6 * 3 * 7 * 4; i++) {
        struct block_row row = {
            .at = {.space = (enum store_space)_i,
                   .slot = (uint16_t)(i * 53 % 16384),
                   .key = noise + i,
                   .key_len = keys[i % 6],
                   .sub = noise + 7,
                   .sub_len = subs[i / 6 % 3]},
            .value = noise + 2 * i,
            .value_len = values[i / 18 % 7],
            .due_ms = i / 126 % 2 == 0 ? 0 : UINT64_MAX - i,
            .live = i / 252 == 1,
        };
        row.at.sub = row.at.sub_len == 0 ? NULL : row.at.sub;
        row.digest = _i == STORE_OBJECTS ? UINT64_MAX - 5 * i : 0;
        row.place = row_place(&row.at);
        write_and_read(&row);
    }
}
END_TEST

/* ---- finding --------------------------------------------------------------------------------------- */

static int row_order(const void *a, const void *b) {
    const struct block_row *left = a;
    const struct block_row *right = b;
    return row_compare(&left->at, &right->at);
}

/* Sorted rows; each fourth is in a crowd that shares a place, some differ in their sub only. */
static void make_rows(struct block_row rows[ROWS], uint8_t keys[ROWS][CROWD_KEY_BYTES]) {
    for (unsigned i = 0; i < ROWS; i++) {
        uint16_t slot = (uint16_t)(i / 15);
        crowd_key(slot, i % 4 == 0 ? 77 : prng_u64(&prng), i, keys[i]);
        rows[i] = (struct block_row){
            .at = {STORE_OBJECTS, slot, keys[i], CROWD_KEY_BYTES, NULL, 0},
            .value = noise + i,
            .value_len = (size_t)prng_below(&prng, 30),
            .digest = prng_u64(&prng),
            .due_ms = prng_below(&prng, 3),
            .live = i % 2 == 0,
        };
        if (i % 5 == 1) {
            rows[i].at = rows[i - 1].at;
            rows[i].at.sub = "sub";
            rows[i].at.sub_len = 1 + i % 3;
        }
        rows[i].place = row_place(&rows[i].at);
    }
    qsort(rows, ROWS, sizeof *rows, row_order);
}

static enum rd_err find(struct block_reader reader, struct store_key at, uint64_t place) {
    struct block_row out;
    return block_find(reader, &at, place, &out);
}

START_TEST(each_row_is_found_and_nothing_else) {
    struct block_row rows[ROWS];
    uint8_t keys[ROWS][CROWD_KEY_BYTES];
    size_t len;
    unsigned crowded = 0;
    make_rows(rows, keys);
    uint8_t *bytes = write_all(rows, ROWS, &len);
    const struct block_reader all = {STORE_OBJECTS, bytes, bytes + len};
    for (unsigned i = 0; i < ROWS; i++) {
        struct store_key at = rows[i].at;
        struct block_row out;
        MUST(block_find(all, &at, rows[i].place, &out) == RD_OK && same(&rows[i], &out));
        MUST(find(all, at, rows[i].place + 1) == RD_ENOTFOUND);
        MUST(find(all, at, rows[i].place - 1) == RD_ENOTFOUND);
        at.key_len--; /* others of the same place */
        MUST(find(all, at, rows[i].place) == RD_ENOTFOUND);
        at = rows[i].at;
        at.sub = "sux";
        at.sub_len = 3;
        MUST(find(all, at, rows[i].place) == RD_ENOTFOUND);
        at = rows[i].at;
        at.slot++;
        MUST(find(all, at, rows[i].place) == RD_ENOTFOUND);
        crowded += i > 0 && rows[i].place == rows[i - 1].place;
    }
    ck_assert_uint_ge(crowded, 5);
    ck_assert_int_eq(find((struct block_reader){.space = STORE_META}, rows[0].at, rows[0].place),
                     RD_ENOTFOUND);
    free(bytes);
}
END_TEST

/* ---- damage ---------------------------------------------------------------------------------------- */

/* Reads what there is: each row lies inside, and is one that could be written. Returns how many there are, before the end or the damage that `*err` tells of. */
static unsigned read_all(struct block_reader reader, enum rd_err *err) {
    unsigned count = 0;
    struct block_row row;
    const uint8_t *from = reader.at;
    while ((*err = block_next(&reader, &row)) == RD_OK) {
        const uint8_t *key = row.at.key;
        MUST(key >= from && row.value + row.value_len == reader.at && reader.at <= reader.end);
        MUST(key + row.at.key_len + row.at.sub_len == row.value);
        MUST((row.at.sub == NULL) == (row.at.sub_len == 0) && row.at.slot < 16384);
        write_and_read(&row);
        from = reader.at;
        count++;
    }
    MUST(*err == RD_ENOTFOUND || *err == RD_ECORRUPT);
    return count;
}

START_TEST(a_block_is_cut_off) {
    struct block_row rows[ROWS];
    uint8_t keys[ROWS][CROWD_KEY_BYTES];
    size_t len;
    make_rows(rows, keys);
    free(write_all(rows, 12, &len));
    size_t whole = 0;
    size_t end = 0; /* of the last whole row */
    for (size_t cut = 0; cut <= len; cut++) {
        size_t all;
        uint8_t *bytes = write_all(rows, 12, &all);
        uint8_t *part = malloc(cut);
        MUST(part != NULL);
        memcpy(part, bytes, cut);
        if (whole < 12 && cut == end + block_row_bytes(&rows[whole])) {
            end = cut;
            whole++;
        }
        enum rd_err err;
        struct block_reader reader = {STORE_OBJECTS, part, part + cut};
        MUST(read_all(reader, &err) == whole);
        MUST(err == (cut == end ? RD_ENOTFOUND : RD_ECORRUPT));
        MUST(find(reader, rows[11].at, rows[11].place) == (cut == len ? RD_OK : err));
        free(part);
        free(bytes);
    }
    ck_assert_uint_eq(whole, 12);
}
END_TEST

/* _i: the space. */
START_TEST(altered_bytes) {
    struct block_row rows[ROWS];
    uint8_t keys[ROWS][CROWD_KEY_BYTES];
    size_t len;
    unsigned corrupt = 0;
    make_rows(rows, keys);
    uint8_t *bytes = write_all(rows, 8, &len);
    for (int n = 0; n < test_share(10000); n++) {
        uint8_t *altered = malloc(len);
        MUST(altered != NULL);
        memcpy(altered, bytes, len);
        for (uint64_t left = 1 + prng_below(&prng, 3); left > 0; left--) {
            uint8_t *at = &altered[prng_below(&prng, len)];
            *at = prng_chance(&prng, 1, 4) ? 255 : *at ^ (uint8_t)(1 << prng_below(&prng, 8));
        }
        enum rd_err err;
        struct block_reader reader = {(enum store_space)_i, altered, altered + len};
        (void)read_all(reader, &err);
        corrupt += err == RD_ECORRUPT;
        (void)find(reader, rows[7].at, rows[7].place);
        struct block_row sole;
        const size_t first = block_row_bytes(rows);
        reader.end = altered + prng_below(&prng, first + 1);
        MUST(!block_sole_row(reader, first, &sole) ||
             (const uint8_t *)sole.at.key + sole.at.key_len + sole.at.sub_len <= reader.end);
        free(altered);
    }
    ck_assert_uint_gt(corrupt, 0);
    free(bytes);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("block");
    TCase *tcase = tcase_create("block");
    tcase_add_checked_fixture(tcase, setup, NULL);
    tcase_add_loop_test(tcase, rows_of_all_shapes, 0, STORE_SPACES);
    tcase_add_test(tcase, each_row_is_found_and_nothing_else);
    tcase_add_test(tcase, a_block_is_cut_off);
    tcase_add_loop_test(tcase, altered_bytes, 0, STORE_SPACES);
    suite_add_tcase(suite, tcase);
    return test_run(suite);
}
