/* The order of rows; see row.h. */
#include "store/common/row.h"

#include <string.h>

#include "base/hash.h"
#include "replication/values/ring/key_order.h"

static int bytes_compare(const void *a, size_t a_len, const void *b, size_t b_len) {
    size_t common = a_len < b_len ? a_len : b_len;
    int order = common == 0 ? 0 : memcmp(a, b, common);
    if (order != 0) {
        return order;
    }
    return (a_len > b_len) - (a_len < b_len);
}

int row_compare_placed(const struct store_key *a, uint64_t place_a, const struct store_key *b,
                       uint64_t place_b) {
    if (place_a != place_b) {
        return place_a < place_b ? -1 : 1;
    }
    int order = bytes_compare(a->key, a->key_len, b->key, b->key_len);
    return order != 0 ? order : bytes_compare(a->sub, a->sub_len, b->sub, b->sub_len);
}

int row_compare_hashed(const struct store_key *a, uint64_t hash_a, const struct store_key *b,
                       uint64_t hash_b) {
    if (a->space != b->space) {
        return a->space < b->space ? -1 : 1;
    }
    return row_compare_placed(a, key_position_of(a->slot, hash_a), b,
                              key_position_of(b->slot, hash_b));
}

int row_compare(const struct store_key *a, const struct store_key *b) {
    if (a->space != b->space || a->slot != b->slot) { /* without a hash */
        return row_compare_hashed(a, 0, b, 0);
    }
    return row_compare_hashed(a, row_hash(a), b, row_hash(b));
}

bool row_same(const struct store_key *a, const struct store_key *b) {
    return a->slot == b->slot && a->space == b->space && a->key_len == b->key_len &&
           a->sub_len == b->sub_len &&
           (a->key_len == 0 || memcmp(a->key, b->key, a->key_len) == 0) &&
           (a->sub_len == 0 || memcmp(a->sub, b->sub, a->sub_len) == 0);
}

uint64_t row_hash(const struct store_key *at) {
    uint64_t hash = hash_xxh64(at->key_len == 0 ? "" : at->key, at->key_len, at->slot);
    return at->sub_len == 0 ? hash : hash_xxh64(at->sub, at->sub_len, hash);
}

uint64_t row_place(const struct store_key *at) {
    return key_position_of(at->slot, row_hash(at));
}
