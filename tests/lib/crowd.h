/* Keys as somebody chooses them who wants to harm: as many as he likes with one hash, or with one place (replication/values/ring/key_order.h).
 * XXH3 of 8 bytes can be turned back, and what it is to multiply by zero is without effect.
 */
#ifndef RD_TESTS_LIB_CROWD_H
#define RD_TESTS_LIB_CROWD_H

#include <stdint.h>
#include <stdio.h>

#define CROWD_KEY_BYTES 8
#define CROWD_MOST 32768 /* hashes that differ only in bits that are in no place */

/* Solves x ^ rotl(x, 49) ^ rotl(x, 24) = y: 64 steps lead back to the start, so 63 lead back by one. */
static inline uint64_t crowd_unmix(uint64_t y) {
    for (int i = 0; i < 63; i++) {
        y = y ^ (y << 49 | y >> 15) ^ (y << 24 | y >> 40);
    }
    return y;
}

/* The number that gives 1 when multiplied by the odd `number` (Newton's method). */
static inline uint64_t crowd_inverse(uint64_t number) {
    uint64_t inverse = number;
    for (int i = 0; i < 6; i++) {
        inverse *= 2 - number * inverse;
    }
    return inverse;
}

/* Writes key `n` of those whose hash in `slot` begins with the upper 49 bits of `hash`. */
static inline void crowd_key(uint16_t slot, uint64_t hash, unsigned n,
                             uint8_t out[CROWD_KEY_BYTES]) {
    const uint64_t back = crowd_inverse(0x9fb21c651e98df25u);
    const uint64_t secret = 0x1cad21f72c81017cu ^ 0xdb979083e96dd4deu;
    uint64_t x = (hash & ~(uint64_t)(CROWD_MOST - 1)) | n % CROWD_MOST;
    x = x ^ x >> 28 ^ x >> 56;
    x *= back;
    x ^= (x >> 35) + CROWD_KEY_BYTES;
    x = crowd_unmix(x * back);
    x ^= secret - (slot | (uint64_t)__builtin_bswap32(slot) << 32);
    for (int i = 0; i < 4; i++) {
        out[i] = (uint8_t)(x >> (32 + 8 * i));
        out[4 + i] = (uint8_t)(x >> (8 * i));
    }
}

/* The slot of all names that crowd_twin writes. */
#define CROWD_TWIN_SLOT 16287
#define CROWD_TWIN_BYTES 32

/* Writes name `n` of those, text without a zero byte, that have all 64 bits of their hash in common. The first 8 bytes are what XXH3 takes from its first
 * factor, which so is 0, whatever the next 8 are. */
static inline void crowd_twin(unsigned n, char out[CROWD_TWIN_BYTES + 1]) {
    const uint64_t secret = 0xbe4ba423396cfeb8u + CROWD_TWIN_SLOT;
    for (int i = 0; i < 8; i++) {
        out[i] = (char)(secret >> (8 * i));
    }
    snprintf(out + 8, CROWD_TWIN_BYTES - 7, "%08u{x}0123456789abc", n % 100000000);
}

#endif
