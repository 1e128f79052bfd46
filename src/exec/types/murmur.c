/* MurmurHash64A. See murmur.h. */
#include "exec/types/murmur.h"

#include "exec/types/rdb/rdb_string.h"

uint64_t murmur_64a(struct resp_slice bytes, uint64_t seed) {
    const uint64_t factor = UINT64_C(0xc6a4a7935bd1e995);
    const unsigned shift = 47;
    uint64_t hash = seed ^ bytes.len * factor;
    size_t at = 0;
    for (; bytes.len - at >= 8; at += 8) {
        uint64_t word = rdb_get_le(bytes.data + at, 8) * factor;
        hash = (hash ^ (word ^ word >> shift) * factor) * factor;
    }
    if (at < bytes.len) {
        hash = (hash ^ rdb_get_le(bytes.data + at, bytes.len - at)) * factor;
    }
    hash = (hash ^ hash >> shift) * factor;
    return hash ^ hash >> shift;
}
