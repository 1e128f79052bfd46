/* Databases above 0; see database.h.
 *
 * A head is '{', 12 fixed bytes, the number as two times 7 bits, '}'. The two bytes of the number
 * have their highest bit set, so that the head is a hash tag to whoever only knows of these. The
 * head of a spread key is 14 fixed bytes and the same two, and so has no brace. */
#include "replication/values/ring/database.h"

#include <assert.h>
#include <string.h>

#define FIXED_BYTES 13
#define SPREAD_FIXED_BYTES 14
#define NUMBER_BITS 7
#define HIGH_BIT 0x80

static const uint8_t fixed[FIXED_BYTES] = {'{', 0,   0xff, 'r', 'e',  'd', 'y',
                                           'n', 'a', 'm',  'o', 0xff, 0};

static const uint8_t escape[DATABASE_HEAD_BYTES] = {DATABASE_ESCAPE_FIRST_BYTE,
                                                    0xd1,
                                                    0xdc,
                                                    0x9b,
                                                    0xfe,
                                                    0xf8,
                                                    0xe1,
                                                    0xb7,
                                                    0x8f,
                                                    0xc8,
                                                    0xb0,
                                                    0x98,
                                                    0xb2,
                                                    0xd9,
                                                    0xc8,
                                                    0xb9};

/* Drawn after the last release that stored such names without an escape, so no key has them. */
static const uint8_t spread_fixed[SPREAD_FIXED_BYTES] = {DATABASE_ESCAPE_FIRST_BYTE,
                                                         0x0c,
                                                         0x42,
                                                         0x90,
                                                         0xcd,
                                                         0xaa,
                                                         0x01,
                                                         0x47,
                                                         0x01,
                                                         0xc7,
                                                         0xbd,
                                                         0xc2,
                                                         0x86,
                                                         0xb8};

static_assert(SPREAD_FIXED_BYTES + 2 == DATABASE_HEAD_BYTES, "two bytes follow");
static_assert(FIXED_BYTES + 3 == DATABASE_HEAD_BYTES, "two bytes and the end of the tag follow");
static_assert(DATABASE_MOST == 1 << 2 * NUMBER_BITS, "two bytes name each database");

static void write_number(uint32_t number, uint8_t out[2]) {
    assert(number > 0 && number < DATABASE_MOST);
    out[0] = (uint8_t)(HIGH_BIT | number >> NUMBER_BITS);
    out[1] = (uint8_t)(HIGH_BIT | number);
}

/* 0: the bytes are no number. */
static uint32_t read_number(const uint8_t bytes[2]) {
    return (bytes[0] & bytes[1] & HIGH_BIT) != 0
               ? (uint32_t)(bytes[0] & ~HIGH_BIT) << NUMBER_BITS | (bytes[1] & ~HIGH_BIT)
               : 0;
}

void database_head(uint32_t number, uint8_t out[DATABASE_HEAD_BYTES]) {
    memcpy(out, fixed, FIXED_BYTES);
    write_number(number, out + FIXED_BYTES);
    out[FIXED_BYTES + 2] = '}';
}

void database_spread_head(uint32_t number, uint8_t out[DATABASE_HEAD_BYTES]) {
    memcpy(out, spread_fixed, SPREAD_FIXED_BYTES);
    write_number(number, out + SPREAD_FIXED_BYTES);
}

uint32_t database_read(struct resp_slice key) {
    if (key.len < DATABASE_HEAD_BYTES || memcmp(key.data, fixed, FIXED_BYTES) != 0) {
        return 0;
    }
    return key.data[FIXED_BYTES + 2] == '}' ? read_number(key.data + FIXED_BYTES) : 0;
}

uint32_t database_read_spread(struct resp_slice key) {
    if (key.len < DATABASE_HEAD_BYTES || memcmp(key.data, spread_fixed, SPREAD_FIXED_BYTES) != 0) {
        return 0;
    }
    return read_number(key.data + SPREAD_FIXED_BYTES);
}

void database_swap_head(uint8_t *key) {
    const struct resp_slice head = {key, DATABASE_HEAD_BYTES};
    const uint32_t whole = database_of(head);
    if (whole != 0) {
        database_spread_head(whole, key);
    } else {
        database_head(database_spread_of(head), key);
    }
}

bool database_read_escapes(struct resp_slice name) {
    while (name.len >= sizeof escape && memcmp(name.data, escape, sizeof escape) == 0) {
        name = (struct resp_slice){name.data + sizeof escape, name.len - sizeof escape};
    }
    return database_selected(name) != 0;
}

size_t database_write_key(uint32_t number, struct resp_slice name, uint8_t *out) {
    size_t head = DATABASE_HEAD_BYTES;
    if (number != 0) {
        database_head(number, out);
    } else if (database_needs_escape(name)) {
        memcpy(out, escape, sizeof escape);
    } else {
        head = 0;
    }
    if (name.len > 0) {
        memcpy(out + head, name.data, name.len);
    }
    return head + name.len;
}

enum rd_err database_append_key(struct buf *out, uint32_t number, struct resp_slice name) {
    uint8_t *room = NULL;
    const enum rd_err err = buf_reserve(out, DATABASE_HEAD_BYTES + name.len, &room);
    if (err == RD_OK) {
        buf_commit(out, database_write_key(number, name, room));
    }
    return err;
}

/* A stored key that would need an escape as a name begins with a head or with an escape. */
struct resp_slice database_shown(struct resp_slice key) {
    if (!database_needs_escape(key)) {
        return key;
    }
    return (struct resp_slice){key.data + DATABASE_HEAD_BYTES, key.len - DATABASE_HEAD_BYTES};
}

/* The bits of the number the other way round: 1 lies in the middle, 2 and 3 in the middle of the
 * halves. */
uint16_t database_slot(uint32_t number) {
    assert(number > 0 && number < DATABASE_MOST);
    uint32_t bits = (number & 0x5555) << 1 | (number >> 1 & 0x5555);
    bits = (bits & 0x3333) << 2 | (bits >> 2 & 0x3333);
    bits = (bits & 0x0f0f) << 4 | (bits >> 4 & 0x0f0f);
    bits = (bits & 0x00ff) << 8 | bits >> 8;
    return (uint16_t)(bits >> (16 - 2 * NUMBER_BITS));
}

uint32_t database_in_slot(uint16_t slot) {
    assert(slot < DATABASE_MOST);
    return slot == 0 ? 0 : database_slot(slot);
}
