/* Blocks of rows, as if their checksum were right: whatever is read lies inside, can be written and read again, and is found by its
 * address. The first byte is the space. */
#include "store/block/block.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "store/common/row.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool same(const struct block_row *a, const struct block_row *b) {
    return row_same(&a->at, &b->at) && a->place == b->place && a->digest == b->digest &&
           a->due_ms == b->due_ms && a->live == b->live && a->erased == b->erased &&
           a->value_len == b->value_len && memcmp(a->value, b->value, a->value_len) == 0;
}

static void must_lie_inside(const struct block_row *row, const uint8_t *from, const uint8_t *end) {
    const uint8_t *key = row->at.key;
    assert(key > from && key + row->at.key_len + row->at.sub_len == row->value);
    assert(row->value + row->value_len == end);
    assert(row->at.sub_len == 0 ? row->at.sub == NULL : row->at.sub == key + row->at.key_len);
}

static void must_come_back(const struct block_row *row) {
    struct block_row again;
    size_t len = block_row_bytes(row);
    uint8_t *bytes = malloc(len);
    assert(bytes != NULL);
    block_row_write(row, bytes);
    struct block_reader reader = {row->at.space, bytes, bytes + len};
    enum rd_err err = block_next(&reader, &again);
    assert(err == RD_OK && reader.at == reader.end && same(row, &again));
    free(bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size == 0) {
        return 0;
    }
    const struct block_reader all = {(enum store_space)(data[0] % STORE_SPACES), data + 1,
                                     data + size};
    struct block_reader reader = all;
    struct block_row row;
    struct block_row found;
    uint64_t most = 0;
    const uint8_t *from = reader.at;
    enum rd_err err;
    while ((err = block_next(&reader, &row)) == RD_OK) {
        must_lie_inside(&row, from, reader.at);
        must_come_back(&row);
        err = block_find(all, &row.at, row.place, &found);
        assert(err == RD_OK || ((err == RD_ENOTFOUND || err == RD_ECROWDED) &&
                                row.place < most)); /* out of order */
        assert(err != RD_OK || (row_same(&row.at, &found.at) && row.place == found.place));
        most = row.place > most ? row.place : most;
        from = reader.at;
    }
    assert(err == (from == all.end ? RD_ENOTFOUND : RD_ECORRUPT));
    assert(block_is_whole(all) == (err == RD_ENOTFOUND));
    return 0;
}
