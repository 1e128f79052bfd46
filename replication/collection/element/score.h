/* The score of a sorted set's member as it is stored: the bits of a double, big-endian. Never a
 * NaN. */
#ifndef RD_REPLICATION_COLLECTION_ELEMENT_SCORE_H
#define RD_REPLICATION_COLLECTION_ELEMENT_SCORE_H

#include <stdint.h>
#include <string.h>

#include "replication/version/bytes.h"

#define SCORE_BYTES 8

/* Writes `score` at `at`, which has room for SCORE_BYTES. */
static inline void score_put(uint8_t *at, double score) {
    uint64_t bits;
    memcpy(&bits, &score, sizeof bits);
    bytes_put_u64(at, bits);
}

/* Reads the SCORE_BYTES at `at`. */
static inline double score_get(const uint8_t *at) {
    uint64_t bits = bytes_get_u64(at);
    double score;
    memcpy(&score, &bits, sizeof score);
    return score;
}

#endif
