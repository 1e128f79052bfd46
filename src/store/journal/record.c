/* One commit as the journal keeps it; see record.h. Numbers of 8 bytes, big-endian:
 *
 *   row: head: flags (8 bits), IS_DELTA, HIGH_SPACE and slot (16), length of the key or LONG (8),
 *              length of the value (32)
 *        if LONG: length of the key; if HAS_SUB: length of the sub; objects only: old digest, new digest; if HAS_DUE: due time
 *        key, sub, value; if IS_PATCH in place of the value its patch (row_patch.h),
 *        or if IS_DELTA too a patch of release 0.2.0 (compat/old_patch.h), which is only read
 */
#include "store/journal/record.h"

#include <assert.h>
#include <string.h>

#include "replication/version/codec.h"

#define LONG 255u

enum {
    SPACE = 3, /* the two lowest bits of the space */
    ERASE = 4,
    WAS_LIVE = 8,
    IS_LIVE = 16,
    HAS_SUB = 32,
    HAS_DUE = 64,
    IS_PATCH = 128,
};

#define IS_DELTA 0x8000u
#define HIGH_SPACE 0x4000u /* the third bit of the space */

static_assert(SLOT_COUNT <= HIGH_SPACE, "slots leave those bits");
static_assert(STORE_SPACES <= 2 * (SPACE + 1), "a space has three bits");

struct mem_put record_put(const struct batch_row *row) {
    const struct blob *value = row->now.value;
    return (struct mem_put){
        .at = row->at,
        .hash = row->hash,
        .value = value == NULL ? NULL : value->bytes,
        .value_len = value == NULL ? 0 : value->len,
        .whole = row->now.value,
        .erase = value == NULL,
        .patched = row->patch != NULL,
        .live = row->now.live,
        .digest = row->now.digest,
        .due_ms = row->now.due_ms,
    };
}

/* What stands in the place of the value; NULL: nothing. */
static struct blob *written(const struct batch_row *row) {
    return row->patch != NULL ? row->patch : row->now.value;
}

size_t record_bytes(const struct batch *batch) {
    size_t bytes = 0;
    for (size_t i = 0; i < batch->count; i++) {
        const struct batch_row *row = &batch->rows[i];
        unsigned numbers = 1u + (row->at.key_len >= LONG) + (row->at.sub_len > 0) +
                           (row->now.due_ms != 0) + 2u * (row->at.space == STORE_OBJECTS);
        bytes += 8 * numbers + row->at.key_len + row->at.sub_len +
                 (written(row) == NULL ? 0 : written(row)->len);
    }
    return bytes;
}

/* All but the value. */
static inline uint8_t *put_head(uint8_t *to, const struct batch_row *row) {
    const struct store_key *at = &row->at;
    const struct blob *value = written(row);
    unsigned flags = ((unsigned)at->space & SPACE) | (value == NULL ? ERASE : 0) |
                     (row->was_live ? WAS_LIVE : 0) | (row->now.live ? IS_LIVE : 0) |
                     (at->sub_len > 0 ? HAS_SUB : 0) | (row->now.due_ms != 0 ? HAS_DUE : 0) |
                     (row->patch != NULL ? IS_PATCH : 0);
    uint64_t key_len = at->key_len < LONG ? at->key_len : LONG;
    uint64_t slot = at->slot | ((unsigned)at->space > SPACE ? HIGH_SPACE : 0);
    to = put_word(to, (uint64_t)flags << 56 | slot << 40 | key_len << 32 |
                          (value == NULL ? 0 : value->len));
    if (key_len == LONG) {
        to = put_word(to, at->key_len);
    }
    if (at->sub_len > 0) {
        to = put_word(to, at->sub_len);
    }
    if (at->space == STORE_OBJECTS) {
        to = put_word(to, row->old_digest);
        to = put_word(to, row->now.digest);
    }
    if (row->now.due_ms != 0) {
        to = put_word(to, row->now.due_ms);
    }
    to = put_bytes(to, (struct resp_slice){at->key, at->key_len});
    return put_bytes(to, (struct resp_slice){at->sub, at->sub_len});
}

void record_write(const struct batch *batch, uint8_t *to) {
    for (size_t i = 0; i < batch->count; i++) {
        const struct blob *value = written(&batch->rows[i]);
        to = put_head(to, &batch->rows[i]);
        to = value == NULL ? to : put_bytes(to, (struct resp_slice){value->bytes, value->len});
    }
}

static bool is_long(const struct blob *value) {
    return value != NULL && value->len >= RECORD_LONG_BYTES;
}

size_t record_longs(const struct batch *batch, size_t *short_bytes) {
    size_t longs = 0, bytes = record_bytes(batch);
    for (size_t i = 0; i < batch->count; i++) {
        const struct blob *value = written(&batch->rows[i]);
        if (is_long(value)) {
            bytes -= value->len;
            longs++;
        }
    }
    *short_bytes = bytes;
    return longs;
}

size_t record_gather(const struct batch *batch, uint8_t *to, struct iovec *parts) {
    size_t count = 0;
    uint8_t *from = to;
    for (size_t i = 0; i < batch->count; i++) {
        struct blob *value = written(&batch->rows[i]);
        to = put_head(to, &batch->rows[i]);
        if (is_long(value)) {
            parts[count++] = (struct iovec){from, (size_t)(to - from)};
            parts[count++] = (struct iovec){value->bytes, value->len};
            from = to;
        } else if (value != NULL) {
            to = put_bytes(to, (struct resp_slice){value->bytes, value->len});
        }
    }
    parts[count++] = (struct iovec){from, (size_t)(to - from)};
    return count;
}

/* Reads one number if `there`, and there is one; else 0, or `*at` becomes NULL. */
static uint64_t get_number(const uint8_t **at, const uint8_t *end, bool there) {
    if (!there || *at == NULL) {
        return 0;
    }
    if (end - *at < 8) {
        *at = NULL;
        return 0;
    }
    *at += 8;
    return bytes_get_u64(*at - 8);
}

/* Reads one row; NULL if it is not whole. */
static const uint8_t *get_row(const uint8_t *at, const uint8_t *end, struct record_row *out) {
    uint64_t head = get_number(&at, end, true);
    unsigned flags = (unsigned)(head >> 56);
    unsigned space = (flags & SPACE) + ((head >> 40 & HIGH_SPACE) != 0 ? SPACE + 1 : 0);
    bool object = space == STORE_OBJECTS;
    uint64_t key_len = head >> 32 & 255;
    uint64_t value_len = head & UINT32_MAX;
    key_len = key_len == LONG ? get_number(&at, end, true) : key_len;
    uint64_t sub_len = get_number(&at, end, (flags & HAS_SUB) != 0);
    uint64_t old_digest = get_number(&at, end, object);
    uint64_t digest = get_number(&at, end, object);
    uint64_t due_ms = get_number(&at, end, (flags & HAS_DUE) != 0);
    bool is_delta = (flags & IS_PATCH) != 0 && (head >> 40 & IS_DELTA) != 0;
    uint16_t slot = (uint16_t)((head >> 40 & ~HIGH_SPACE) ^ (is_delta ? IS_DELTA : 0));
    if (at == NULL || space >= STORE_SPACES || slot >= SLOT_COUNT ||
        key_len > STORE_MAX_KEY_BYTES || sub_len > STORE_MAX_KEY_BYTES ||
        (uint64_t)(end - at) < key_len + sub_len + value_len) {
        return NULL;
    }
    *out = (struct record_row){
        .put = {.at = {.space = (enum store_space)space,
                       .slot = slot,
                       .key = at,
                       .key_len = (size_t)key_len,
                       .sub = sub_len == 0 ? NULL : at + key_len,
                       .sub_len = (size_t)sub_len},
                .value = at + key_len + sub_len,
                .value_len = (size_t)value_len,
                .erase = (flags & ERASE) != 0,
                .patched = (flags & IS_PATCH) != 0,
                .live = (flags & IS_LIVE) != 0,
                .digest = digest,
                .due_ms = due_ms},
        .old_digest = old_digest,
        .is_delta = is_delta,
        .was_live = (flags & WAS_LIVE) != 0,
    };
    return at + key_len + sub_len + value_len;
}

enum rd_err record_open(const void *bytes, size_t len, struct record_reader *out) {
    struct record_reader reader = {.at = bytes, .end = (const uint8_t *)bytes + len};
    struct record_row row;
    *out = reader;
    while (reader.at != NULL && reader.at < reader.end) {
        reader.at = get_row(reader.at, reader.end, &row);
    }
    return reader.at == NULL ? RD_ECORRUPT : RD_OK;
}

bool record_next(struct record_reader *reader, struct record_row *out) {
    if (reader->at == reader->end) {
        return false;
    }
    reader->at = get_row(reader->at, reader->end, out);
    out->put.hash = row_hash(&out->put.at);
    return true;
}
