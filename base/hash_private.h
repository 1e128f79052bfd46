/* XXH3 as xxhash's header defines it, compiled into each file that includes this one: hash_xxh.c
 * for any processor, and hash_xxh_avx2.c for those with AVX2. */
#ifndef RD_BASE_HASH_PRIVATE_H
#define RD_BASE_HASH_PRIVATE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

/* Feeds the parts to a state that has been reset, one after the other. */
static inline void xxh_add_parts(XXH3_state_t *state, const struct iovec *parts, size_t count) {
    for (size_t i = 0; i < count; i++) {
        if (parts[i].iov_len > 0) {
            /* Both widths of the hash take their input by the same function. */
            (void)XXH3_64bits_update(state, parts[i].iov_base, parts[i].iov_len);
        }
    }
}

/* As hash_xxh64_parts. */
static inline uint64_t xxh64_of_parts(const struct iovec *parts, size_t count, uint64_t seed) {
    XXH3_state_t state;
    XXH3_INITSTATE(&state);
    (void)XXH3_64bits_reset_withSeed(&state, seed);
    xxh_add_parts(&state, parts, count);
    return XXH3_64bits_digest(&state);
}

/* As hash_xxh128_parts. */
static inline void xxh128_of_parts(const struct iovec *parts, size_t count, uint64_t out[2]) {
    XXH3_state_t state;
    XXH3_INITSTATE(&state);
    (void)XXH3_128bits_reset(&state);
    xxh_add_parts(&state, parts, count);
    const XXH128_hash_t hash = XXH3_128bits_digest(&state);
    out[0] = hash.low64;
    out[1] = hash.high64;
}

#ifdef __x86_64__
/* The functions of hash.h with the same results, for a processor that has AVX2. */
uint64_t hash_xxh64_avx2(const void *bytes, size_t len, uint64_t seed);
uint64_t hash_xxh64_parts_avx2(const struct iovec *parts, size_t count, uint64_t seed);
void hash_xxh128_parts_avx2(const struct iovec *parts, size_t count, uint64_t out[2]);
#endif

#endif
