/* Integers of a fixed width, as they stand in frames and on disks: big-endian, unless the name says
 * `le`. And where two strings of bytes begin to differ. */
#ifndef RD_REPLICATION_VERSION_BYTES_H
#define RD_REPLICATION_VERSION_BYTES_H

#include <endian.h>
#include <stdint.h>
#include <string.h>

/* Writes `value` at `at`, which has room for 8 bytes. */
static inline void bytes_put_u64(uint8_t *at, uint64_t value) {
    uint64_t big = htobe64(value);
    memcpy(at, &big, sizeof big);
}

/* Reads the 8 bytes at `at`. */
static inline uint64_t bytes_get_u64(const uint8_t *at) {
    uint64_t big;
    memcpy(&big, at, sizeof big);
    return be64toh(big);
}

/* The same of 4 bytes. */
static inline void bytes_put_u32(uint8_t *at, uint32_t value) {
    const uint32_t ordered = htobe32(value);
    memcpy(at, &ordered, sizeof ordered);
}

/* Reads what bytes_put_u32 has written. */
static inline uint32_t bytes_get_u32(const uint8_t *at) {
    uint32_t ordered;
    memcpy(&ordered, at, sizeof ordered);
    return be32toh(ordered);
}

/* The same of 2 bytes. */
static inline void bytes_put_u16(uint8_t *at, uint16_t value) {
    const uint16_t ordered = htobe16(value);
    memcpy(at, &ordered, sizeof ordered);
}

/* Reads what bytes_put_u16 has written. */
static inline uint16_t bytes_get_u16(const uint8_t *at) {
    uint16_t ordered;
    memcpy(&ordered, at, sizeof ordered);
    return be16toh(ordered);
}

/* The same of 8 bytes, little-endian. */
static inline void bytes_put_le64(uint8_t *at, uint64_t value) {
    const uint64_t ordered = htole64(value);
    memcpy(at, &ordered, sizeof ordered);
}

/* Reads what bytes_put_le64 has written. */
static inline uint64_t bytes_get_le64(const uint8_t *at) {
    uint64_t ordered;
    memcpy(&ordered, at, sizeof ordered);
    return le64toh(ordered);
}

/* The same of 4 bytes, little-endian: what indexes are made of. */
static inline void bytes_put_le32(uint8_t *at, uint32_t value) {
    uint32_t little = htole32(value);
    memcpy(at, &little, sizeof little);
}

/* Reads what bytes_put_le32 has written. */
static inline uint32_t bytes_get_le32(const uint8_t *at) {
    uint32_t little;
    memcpy(&little, at, sizeof little);
    return le32toh(little);
}

/* How many bytes are the same at the beginning of both, `len` at most. */
static inline size_t bytes_common_len(const uint8_t *a, const uint8_t *b, size_t len) {
    size_t at = 0;
    for (size_t step = 16384; step >= 256; step /= 8) {
        while (len - at >= step && memcmp(a + at, b + at, step) == 0) {
            at += step;
        }
    }
    for (; len - at >= 32; at += 32) {
        uint64_t left[4], right[4];
        memcpy(left, a + at, sizeof left);
        memcpy(right, b + at, sizeof right);
        if (((left[0] ^ right[0]) | (left[1] ^ right[1]) | (left[2] ^ right[2]) |
             (left[3] ^ right[3])) != 0) {
            break;
        }
    }
    while (len - at >= 8 && memcmp(a + at, b + at, 8) == 0) {
        at += 8;
    }
    while (at < len && a[at] == b[at]) {
        at++;
    }
    return at;
}

#endif
