/* Rows as both engines see them, and their order. */
#ifndef RD_STORE_COMMON_ROW_H
#define RD_STORE_COMMON_ROW_H

#include <stdint.h>

#include "base/blob.h"
#include "replication/values/ring/key_order.h"
#include "store/common/types.h"

/* What a row holds beside its key. */
struct row_value {
    struct blob *value;
    uint64_t digest; /* objects; else 0 */
    uint64_t due_ms; /* objects; else 0; at most INT64_MAX */
    bool live;       /* objects; else false */
};

/* The order of (space, place, key, sub), bytes compared as unsigned, a prefix before what it begins: negative, 0 or positive,
 * as memcmp. That of keys alone is replication/values/ring/key_order.h's. */
int row_compare(const struct store_key *a, const struct store_key *b);

/* The same where the hashes of both (row_hash) are known. */
int row_compare_hashed(const struct store_key *a, uint64_t hash_a, const struct store_key *b,
                       uint64_t hash_b);

/* The same for rows of one space whose places (row_place) are known. */
int row_compare_placed(const struct store_key *a, uint64_t place_a, const struct store_key *b,
                       uint64_t place_b);

/* Are they the address of one row? */
bool row_same(const struct store_key *a, const struct store_key *b);

/* A hash of slot, key and sub, the same on every machine: the order of rows and the leaves of Merkle trees rest on it. */
uint64_t row_hash(const struct store_key *at);

/* What the table finds a row by: slot and hash as one number of 63 bits (key_order.h). */
uint64_t row_place(const struct store_key *at);

/* The first place of a range, and the one behind its last. */
static inline uint64_t store_range_first(const struct store_range *range) {
    return range->first_place != 0 ? range->first_place : key_position_of(range->first_slot, 0);
}
static inline uint64_t store_range_end(const struct store_range *range) {
    return range->end_place != 0 ? range->end_place
                                 : key_position_of(range->last_slot, UINT64_MAX) + 1;
}

#endif
