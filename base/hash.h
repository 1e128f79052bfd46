/* Hashes and random bytes: the only module that includes libcrypto and xxhash.
 *
 * Functions that wrap libcrypto abort the process if the library itself fails (a broken installation),
 * so callers need no error path for them.
 */
#ifndef RD_BASE_HASH_H
#define RD_BASE_HASH_H

#include <stddef.h>
#include <stdint.h>

#define HASH_MD5_BYTES 16
#define HASH_HMAC_BYTES 32

/* MD5 of `len` bytes, for placement only (the paper's hash), never for security. It needs no
 * libcrypto (md5.c). */
void hash_md5(const void *bytes, size_t len, uint8_t out[HASH_MD5_BYTES]);

#define HASH_SHA1_BYTES 20

/* SHA-1 of `len` bytes: the name that Redis gives a script, never for security. */
void hash_sha1(const void *bytes, size_t len, uint8_t out[HASH_SHA1_BYTES]);

#define HASH_SHA256_BYTES 32

/* SHA-256 of `len` bytes: what Redis keeps of a user's password. */
void hash_sha256(const void *bytes, size_t len, uint8_t out[HASH_SHA256_BYTES]);

/* HMAC-SHA-256 (RFC 2104) of `len` bytes under `key`. An empty key is allowed. */
void hash_hmac(const void *key, size_t key_len, const void *bytes, size_t len,
               uint8_t out[HASH_HMAC_BYTES]);

/* A key made of a password, in so many rounds that trying passwords takes long (PBKDF2 with
 * HMAC-SHA-256). */
void hash_stretch(const char *password, size_t len, const char *salt, size_t salt_len, int rounds,
                  uint8_t out[HASH_HMAC_BYTES]);

/* XXH3, 64 bits: digests, checksums, hash tables. Stable across machines. */
uint64_t hash_xxh64(const void *bytes, size_t len, uint64_t seed);

/* The same of `count` pieces of memory, as if they lay one behind the other. */
struct iovec;
uint64_t hash_xxh64_parts(const struct iovec *parts, size_t count, uint64_t seed);

/* XXH3, 128 bits, of such pieces: the low half, then the high one. */
void hash_xxh128_parts(const struct iovec *parts, size_t count, uint64_t out[2]);

/* Where `number`, which somebody may have chosen, goes in a table with a power of two of places: as many of the low bits as it takes. Whatever the numbers
 * are, two of them meet there with one `factor` in as many as there are places, or a few more (multiply-shift, Dietzfelbinger 1997: its bits
 * are the upper ones of the product, which depend on all of the number; so they go to the other end). */
static inline uint64_t hash_spread(uint64_t number, uint64_t factor) {
    return __builtin_bswap64(number * factor);
}

/* The factor of a secret, which may be any number: an odd one. */
static inline uint64_t hash_factor(uint64_t secret) {
    return 2 * secret + UINT64_C(0x9e3779b97f4a7c15);
}

/* CRC16 (XMODEM) as Redis Cluster uses it for slots, without the modulo. */
uint16_t hash_crc16(const void *bytes, size_t len);

/* True if both are equal; takes the same time wherever they differ. */
int hash_equal(const void *a, const void *b, size_t len);

/* Bytes of the system's cryptographic generator, for seeds and ids. */
void hash_random_bytes(void *out, size_t len);

#endif
