/* The RDB form of a string: a type byte, the string, two bytes of version and eight of CRC-64, these little-endian.
 *
 * A string is its length and its bytes; or, when the length's first two bits say so, a small integer or LZF-compressed
 * bytes. Lengths come from whoever sent the payload: nothing is allocated before they were compared with what is there. */
#include "exec/types/rdb/rdb_string.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "exec/types/rdb/rdb_types.h"

#define FOOTER_BYTES 10
#define INT8 0xC0
#define INT16 0xC1
#define INT32 0xC2
#define LZF 0xC3

/* A CRC is linear, so the entries for the eight bits of a byte make those for all bytes. */
#define CRC_2(x, a) (x), (x) ^ (a)
#define CRC_4(x, a, b) CRC_2(x, a), CRC_2((x) ^ (b), a)
#define CRC_16(x, a, b, c, d)                                                                      \
    CRC_4(x, a, b), CRC_4((x) ^ (c), a, b), CRC_4((x) ^ (d), a, b), CRC_4((x) ^ (c) ^ (d), a, b)
#define CRC_64(x, a, b, c, d, e, f)                                                                \
    CRC_16(x, a, b, c, d), CRC_16((x) ^ (e), a, b, c, d), CRC_16((x) ^ (f), a, b, c, d),           \
        CRC_16((x) ^ (e) ^ (f), a, b, c, d)
#define CRC_TABLE(a, b, c, d, e, f, g, h)                                                          \
    {CRC_64(UINT64_C(0), a, b, c, d, e, f), CRC_64(g, a, b, c, d, e, f),                           \
     CRC_64(h, a, b, c, d, e, f), CRC_64((g) ^ (h), a, b, c, d, e, f)}

/* Slicing by eight: crc_tables[k][b] is the CRC of the byte b with k zeros behind it. The last
 * number of the first table is the polynomial, with its bits reversed. */
static const uint64_t crc_tables[8][256] = {
    CRC_TABLE(0x7ad870c830358979, 0xf5b0e190606b12f2, 0xc038e5739841b68f, 0xab28ecb46814fe75,
              0x7d08ff3b88be6f81, 0xfa11fe77117cdf02, 0xdf7adabd7a6e2d6f, 0x95ac9329ac4bc9b5),
    CRC_TABLE(0x89e99ffd73bddf69, 0x388a19a9bfec2db9, 0x711433537fd85b72, 0xe22866a6ffb0b6e4,
              0xef09eb1ea7f6fea3, 0xf54af06e177a6e2d, 0xc1ccc68f76634f31, 0xa8c0ab4db4510d09),
    CRC_TABLE(0xf4125129ce4038be, 0xc37d8400c417e217, 0xada22e52d0b85745, 0x701d7af6f9e73de1,
              0xe03af5edf3ce7bc2, 0xeb2ccd88bf0b64ef, 0xfd00bd4226815ab5, 0xd1585cd715952601),
    CRC_TABLE(0x8ce168638c796306, 0x329bf69440655567, 0x6537ed2880caaace, 0xca6fda510195559c,
              0xbf8692f15bbd3853, 0x545403b1efede3cd, 0xa8a80763dfdbc79a, 0x7a092894e7201c5f),
    CRC_TABLE(0x3504e58b9ba6dd1e, 0x6a09cb17374dba3c, 0xd413962e6e9b7478, 0x837e0a0f85a17b9b,
              0x2da5324c53d5645d, 0x5b4a6498a7aac8ba, 0xb694c9314f559174, 0x4670b431c63cb183),
    CRC_TABLE(0xe39d1389931b9354, 0xec6301407ea0b5c3, 0xf39f24d3a5d6f8ed, 0xcc676ff4133a62b1,
              0xb397f9bb7ee35609, 0x4c76d525a5513f79, 0x98edaa4b4aa27ef2, 0x1a8272c5cdd36e8f),
    CRC_TABLE(0x62a95de6e302eff2, 0xc552bbcdc605dfe4, 0xa1fc51c8d49c2ca3, 0x68a185c2f1afca2d,
              0xd1430b85e35f945a, 0x89df31589e28bbdf, 0x38e744e264c6e4d5, 0x71ce89c4c98dc9aa),
    CRC_TABLE(0x381d0015c96f4444, 0x703a002b92de8888, 0xe074005725bd1110, 0xebb126fd13edb14b,
              0xfc3b6ba97f4cf1fd, 0xd32ff101a60e7091, 0x8d06c450148b7249, 0x3154aef3718177f9),
};

uint64_t rdb_crc64(uint64_t crc, const void *bytes, size_t len) {
    const uint8_t *at = bytes;
    for (; len >= 8; len -= 8, at += 8) {
        uint64_t rest = crc;
        crc = 0;
#pragma GCC unroll 8
        for (unsigned i = 0; i < 8; i++) {
            crc ^= crc_tables[7 - i][(rest >> 8 * i ^ at[i]) & 255];
        }
    }
    for (size_t i = 0; i < len; i++) {
        crc = crc >> 8 ^ crc_tables[0][(crc ^ at[i]) & 255];
    }
    return crc;
}

void rdb_put_le(uint8_t *to, uint64_t number, size_t bytes) {
    for (size_t i = 0; i < bytes; i++) {
        to[i] = (uint8_t)(number >> (8 * i));
    }
}

uint64_t rdb_get_le(const uint8_t *from, size_t bytes) {
    uint64_t number = 0;
    for (size_t i = bytes; i-- > 0;) {
        number = number << 8 | from[i];
    }
    return number;
}

/* ---- writing --------------------------------------------------------------------------------------- */

/* The head of a count, or of a string of `len` bytes; returns its size. */
static size_t make_len(uint64_t len, uint8_t head[16]) {
    if (len < 64) {
        head[0] = (uint8_t)len;
        return 1;
    }
    if (len < 16384) {
        head[0] = (uint8_t)(0x40 | len >> 8);
        head[1] = (uint8_t)len;
        return 2;
    }
    size_t size = len <= UINT32_MAX ? 4 : 8;
    head[0] = size == 4 ? 0x80 : 0x81;
    for (size_t i = 1; i <= size; i++) {
        head[i] = (uint8_t)(len >> (8 * (size - i)));
    }
    return 1 + size;
}

/* The whole of a string that is a small integer; 0: it is none. */
static size_t make_integer(const void *bytes, size_t len, uint8_t head[16]) {
    int64_t number;
    if (len > 11 || text_i64(bytes, len, &number) != RD_OK || number < INT32_MIN ||
        number > INT32_MAX) {
        return 0;
    }
    size_t size = number >= INT8_MIN && number <= INT8_MAX     ? 1
                  : number >= INT16_MIN && number <= INT16_MAX ? 2
                                                               : 4;
    head[0] = size == 1 ? INT8 : size == 2 ? INT16 : INT32;
    rdb_put_le(head + 1, (uint64_t)number, size);
    return 1 + size;
}

enum rd_err rdb_put_count(struct buf *out, uint64_t count) {
    uint8_t head[16];
    return buf_append(out, head, make_len(count, head));
}

enum rd_err rdb_put_string(struct buf *out, const void *bytes, size_t len) {
    uint8_t head[16];
    size_t whole = make_integer(bytes, len, head);
    if (whole > 0) {
        return buf_append(out, head, whole);
    }
    enum rd_err err = rdb_put_count(out, len);
    return err == RD_OK ? buf_append(out, bytes, len) : err;
}

enum rd_err rdb_close_as(struct buf *out, size_t from, unsigned version) {
    uint8_t footer[FOOTER_BYTES];
    rdb_put_le(footer, version, 2);
    enum rd_err err = buf_append(out, footer, 2);
    if (err == RD_OK) {
        rdb_put_le(footer, rdb_crc64(0, buf_data(out) + from, buf_len(out) - from), 8);
        err = buf_append(out, footer, 8);
    }
    return err;
}

enum rd_err rdb_dump(const void *bytes, size_t len, struct buf *out) {
    static const uint8_t type = RDB_STRING;
    size_t from = buf_len(out);
    enum rd_err err = buf_append(out, &type, 1);
    err = err != RD_OK ? err : rdb_put_string(out, bytes, len);
    return err != RD_OK ? err : rdb_close(out, from);
}

/* ---- reading --------------------------------------------------------------------------------------- */

const uint8_t *rdb_take(struct rdb_reader *r, uint64_t bytes) {
    if (bytes > r->left) {
        return NULL;
    }
    const uint8_t *at = r->at;
    r->at += bytes;
    r->left -= bytes;
    return at;
}

/* Reads a length; `*special`: it is one of the forms that are not plain, and which. */
static bool read_len(struct rdb_reader *r, uint64_t *len, uint8_t *special) {
    const uint8_t *first = rdb_take(r, 1), *more;
    *special = 0;
    if (first == NULL) {
        return false;
    }
    size_t wide = *first == 0x80 ? 4 : *first == 0x81 ? 8 : 0;
    if (*first >> 6 == 0) {
        *len = *first;
    } else if (*first >> 6 == 1) {
        if ((more = rdb_take(r, 1)) == NULL) {
            return false;
        }
        *len = (uint64_t)(*first & 0x3f) << 8 | *more;
    } else if (*first >> 6 == 3) {
        *special = *first;
    } else {
        if (wide == 0 || (more = rdb_take(r, wide)) == NULL) {
            return false;
        }
        *len = 0;
        for (size_t i = 0; i < wide; i++) {
            *len = *len << 8 | more[i];
        }
    }
    return true;
}

/* LZF: a control byte below 32 is followed by that many literal bytes and one; else its upper three bits are a length (7: the next byte adds to it) and the rest, with the next byte, how far back the copy begins. */
static bool unpack(struct rdb_reader *r, uint8_t *to, size_t len) {
    size_t at = 0;
    while (r->left > 0) {
        unsigned control = *rdb_take(r, 1);
        if (control < 32) {
            const uint8_t *literal = rdb_take(r, control + 1);
            if (literal == NULL || len - at < control + 1) {
                return false;
            }
            memcpy(to + at, literal, control + 1);
            at += control + 1;
            continue;
        }
        size_t run = control >> 5;
        const uint8_t *more = rdb_take(r, run == 7 ? 2 : 1);
        if (more == NULL) {
            return false;
        }
        run += run == 7 ? *more++ : 0;
        size_t back = ((size_t)(control & 31) << 8 | *more) + 1;
        run += 2;
        if (back > at || len - at < run) {
            return false;
        }
        for (size_t i = 0; i < run; i++, at++) { /* what is copied may overlap its copy */
            to[at] = to[at - back];
        }
    }
    return at == len;
}

static enum rd_err read_packed(struct rdb_reader *r, uint64_t max_bytes, struct blob **out) {
    uint64_t packed, len;
    uint8_t special, special2;
    const uint8_t *bytes;
    if (!read_len(r, &packed, &special) || special != 0 || !read_len(r, &len, &special2) ||
        special2 != 0 || (bytes = rdb_take(r, packed)) == NULL || len > max_bytes ||
        len / 264 > packed || len == 0) {
        return RD_EPROTO;
    }
    struct blob *blob;
    enum rd_err err = blob_alloc(len, &blob);
    if (err != RD_OK) {
        return err;
    }
    struct rdb_reader inside = {bytes, packed};
    if (!unpack(&inside, blob->bytes, len)) {
        blob_unref(blob);
        return RD_EPROTO;
    }
    *out = blob;
    return RD_OK;
}

/* 0: that form is no integer. */
static size_t integer_bytes(uint8_t special) {
    return special == INT8 ? 1 : special == INT16 ? 2 : special == INT32 ? 4 : 0;
}

enum rd_err rdb_read_string(struct rdb_reader *r, uint64_t max_bytes, struct blob **out) {
    uint64_t len = 0;
    uint8_t special;
    if (!read_len(r, &len, &special)) {
        return RD_EPROTO;
    }
    if (special == 0) {
        const uint8_t *bytes = rdb_take(r, len);
        return bytes == NULL || len > max_bytes ? RD_EPROTO : blob_new(bytes, len, out);
    }
    if (special == LZF) {
        return read_packed(r, max_bytes, out);
    }
    size_t size = integer_bytes(special);
    const uint8_t *bytes = rdb_take(r, size);
    if (size == 0 || bytes == NULL) {
        return RD_EPROTO;
    }
    uint64_t bits = rdb_get_le(bytes, size);
    int64_t number = size == 1 ? (int8_t)bits : size == 2 ? (int16_t)bits : (int32_t)bits;
    char text[24];
    int text_len = snprintf(text, sizeof text, "%lld", (long long)number);
    return blob_new(text, (size_t)text_len, out);
}

bool rdb_read_count(struct rdb_reader *r, uint64_t *out) {
    uint8_t special;
    return read_len(r, out, &special) && special == 0;
}

bool rdb_skip_string(struct rdb_reader *r, uint64_t *len) {
    uint64_t stored = 0;
    uint8_t special;
    if (!read_len(r, &stored, &special) || special > LZF) {
        return false;
    }
    *len = stored = special == 0 ? stored : integer_bytes(special);
    return (special != LZF || (rdb_read_count(r, &stored) && rdb_read_count(r, len))) &&
           rdb_take(r, stored) != NULL;
}

unsigned rdb_version(const void *payload, size_t len) {
    return (unsigned)rdb_get_le((const uint8_t *)payload + len - FOOTER_BYTES, 2);
}

/* From 8.10 on, Redis leaves it out of the payloads that it makes for its replicas. */
static bool has_right_checksum(const uint8_t *payload, size_t len) {
    const uint64_t checksum = rdb_get_le(payload + len - 8, 8);
    const unsigned version = rdb_version(payload, len);
    return (checksum == 0 && version >= RDB_VERSION_8_10 && version < RDB_VERSION_VALKEY) ||
           checksum == rdb_crc64(0, payload, len - 8);
}

enum rd_err rdb_open(const void *payload, size_t len, struct rdb_reader *out, uint8_t *type) {
    const uint8_t *bytes = payload;
    if (len < FOOTER_BYTES || !has_right_checksum(bytes, len)) {
        return RD_ECORRUPT;
    }
    *out = (struct rdb_reader){bytes, len - FOOTER_BYTES};
    const uint8_t *first = rdb_take(out, 1);
    *type = first == NULL ? 0 : *first;
    return first == NULL ? RD_EPROTO : RD_OK;
}

enum rd_err rdb_restore(const void *payload, size_t len, uint64_t max_bytes, struct blob **out) {
    struct rdb_reader r;
    uint8_t type;
    enum rd_err err = rdb_open(payload, len, &r, &type);
    if (err != RD_OK) {
        return err;
    }
    struct rdb_reader ahead = r;
    uint64_t bytes;
    if (type != RDB_STRING || !rdb_skip_string(&ahead, &bytes)) {
        return RD_EPROTO;
    }
    return bytes > max_bytes ? RD_ETOOLARGE : rdb_read_string(&r, max_bytes, out);
}
