/* Unsigned LEB128 integers (see varint.h). One value has one spelling: the decoder refuses a last
 * byte of zero and bits beyond 64, so that equal values give equal bytes wherever they are hashed
 * or compared. */
#include "replication/version/varint.h"

#include <assert.h>
#include <endian.h>
#include <string.h>

#define MORE_BITS UINT64_C(0x8080808080808080)

enum rd_err varint_put(struct buf *out, uint64_t value) {
    uint8_t *at;
    enum rd_err err = buf_reserve(out, VARINT_MAX_BYTES, &at);
    if (err != RD_OK) {
        return err;
    }
    buf_commit(out, varint_write(at, value));
    return RD_OK;
}

/* Puts the low 7 bits of each byte side by side. */
static uint64_t close_gaps(uint64_t word) {
    word = (word & 0x007f007f007f007f) | (word & 0x7f007f007f007f00) >> 1;
    word = (word & 0x00003fff00003fff) | (word & 0x3fff00003fff0000) >> 2;
    return (word & 0x000000000fffffff) | (word & 0x0fffffff00000000) >> 4;
}

enum rd_err varint_get_long(const uint8_t *bytes, size_t len, size_t *at, uint64_t *out) {
    assert(*at <= len);
    uint64_t word = MORE_BITS, value = 0;
    if (len - *at >= sizeof word) {
        memcpy(&word, bytes + *at, sizeof word);
    }
    const uint64_t ends = ~le64toh(word) & MORE_BITS;
    if (ends != 0) { /* all bytes at once: each time of expiry has six */
        const size_t last = (size_t)__builtin_ctzll(ends) / 8;
        if (last > 0 && bytes[*at + last] == 0) {
            return RD_EPROTO;
        }
        *out = close_gaps(le64toh(word) & (ends ^ (ends - 1)));
        *at += last + 1;
        return RD_OK;
    }
#pragma GCC unroll 10
    for (unsigned i = 0; i < VARINT_MAX_BYTES; i++) {
        if (*at + i >= len) {
            return RD_EPROTO;
        }
        uint8_t byte = bytes[*at + i];
        value |= (uint64_t)(byte & 0x7f) << (7 * i);
        if (byte & 0x80) {
            continue;
        }
        if (i > 0 && byte == 0) {
            return RD_EPROTO; /* not the shortest form */
        }
        if (i == VARINT_MAX_BYTES - 1 && byte > 1) {
            return RD_EPROTO; /* only one bit is left of 64 */
        }
        *at += i + 1;
        *out = value;
        return RD_OK;
    }
    return RD_EPROTO;
}
