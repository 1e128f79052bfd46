/* MurmurHash64A. See murmur.h. */
#include "exec/types/murmur.h"

#include <endian.h>
#include <string.h>

/* Up to 8 bytes, the lowest first. */
static uint64_t get_word(const uint8_t *bytes, size_t len) {
    uint64_t word = 0;
    memcpy(&word, bytes, len);
    return le64toh(word);
}

uint64_t murmur_64a(struct resp_slice bytes, uint64_t seed) {
    const uint64_t factor = UINT64_C(0xc6a4a7935bd1e995);
    const unsigned shift = 47;
    uint64_t hash = seed ^ bytes.len * factor;
    size_t at = 0;
    for (; bytes.len - at >= 8; at += 8) {
        uint64_t word = get_word(bytes.data + at, 8) * factor;
        hash = (hash ^ (word ^ word >> shift) * factor) * factor;
    }
    if (at < bytes.len) {
        hash = (hash ^ get_word(bytes.data + at, bytes.len - at)) * factor;
    }
    hash = (hash ^ hash >> shift) * factor;
    return hash ^ hash >> shift;
}
