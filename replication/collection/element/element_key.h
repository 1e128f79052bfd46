/* The keys under which elements lie in the trees of a collection (collection.h).
 *
 * In the tree of elements a key is the kind, as one byte, and then:
 * - of a hash, set or sorted set: 48 bits of a hash of the name, and the name. That hash is the
 *   cursor of HSCAN, so it must never change;
 * - of all others: the name, which is a position or an id.
 * In the tree of scores it is the score, as 8 bytes that sort like numbers, and the name. */
#ifndef RD_REPLICATION_COLLECTION_ELEMENT_ELEMENT_KEY_H
#define RD_REPLICATION_COLLECTION_ELEMENT_ELEMENT_KEY_H

#include "base/arena.h"
#include "base/hash.h"
#include "replication/collection/btree/btree_node.h"
#include "replication/collection/element/kind.h"
#include "replication/collection/element/score.h"

#define ELEMENT_HASH_BYTES 6

/* True if elements of that kind lie in the order of their hashes. */
static inline bool kind_is_hashed(unsigned kind) {
    return kind >= KIND_HASH && kind <= KIND_ZSET;
}

/* The 48 bits by which a name is placed. */
static inline uint64_t element_name_hash(struct resp_slice name) {
    return hash_xxh64(name.data, name.len, 0) >> 8 * (8 - ELEMENT_HASH_BYTES);
}

/* How many bytes of a key stand before the name. */
static inline size_t element_key_prefix_len(unsigned kind) {
    return kind_is_hashed(kind) ? 1 + ELEMENT_HASH_BYTES : 1;
}

/* Writes a key at `at`, which has room for prefix and name, and returns it. */
static inline struct resp_slice element_key_write(unsigned kind, struct resp_slice name,
                                                  uint8_t *at) {
    const size_t prefix_len = element_key_prefix_len(kind);
    uint8_t hash[8] = {0};
    if (kind_is_hashed(kind))
        bytes_put_u64(hash, element_name_hash(name));
    at[0] = (uint8_t)kind;
    memcpy(at + 1, hash + sizeof hash - ELEMENT_HASH_BYTES, prefix_len - 1);
    if (name.len > 0)
        memcpy(at + prefix_len, name.data, name.len);
    return (struct resp_slice){at, prefix_len + name.len};
}

/* The same in an arena. Without memory the result has no data. */
static inline struct resp_slice element_key_new(struct arena *arena, unsigned kind,
                                                struct resp_slice name) {
    uint8_t *at = arena_alloc(arena, element_key_prefix_len(kind) + name.len);
    return at != NULL ? element_key_write(kind, name, at) : (struct resp_slice){0};
}

/* The kind of a key that may come from anywhere, and of a hidden one the kind that it stands for.
 * KIND_STRING: it is no key. */
static inline enum kind element_key_kind(struct resp_slice key) {
    const size_t at = key.len > 0 && key.data[0] == KIND_HIDDEN;
    return key.len > at && kind_is_collection(key.data[at]) &&
                   key.len >= element_key_prefix_len(key.data[0])
               ? (enum kind)key.data[at]
               : KIND_STRING;
}

/* True if it is a key. */
static inline bool element_key_is_valid(struct resp_slice key) {
    return element_key_kind(key) != KIND_STRING;
}

/* The name in a key; empty if that is not valid. Borrowed. */
static inline struct resp_slice element_key_name(struct resp_slice key) {
    const size_t prefix_len =
        element_key_is_valid(key) ? element_key_prefix_len(key.data[0]) : key.len;
    return (struct resp_slice){key.data + prefix_len, key.len - prefix_len};
}

/* The keys of all elements of a kind. Static storage. */
static inline struct btree_range element_kind_range(unsigned kind) {
    static const uint8_t bytes[] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10};
    assert(kind <= KIND_LAST);
    return (struct btree_range){{bytes + kind, 1}, {bytes + kind + 1, 1}};
}

/* Writes a key of the tree of scores at `at`, which has room for SCORE_BYTES and the name. */
static inline struct resp_slice score_key_write(double score, struct resp_slice name, uint8_t *at) {
    score_put(at, score + 0.0); /* makes 0 of -0 */
    const uint64_t bits = bytes_get_u64(at), sign = UINT64_C(1) << 63;
    bytes_put_u64(at, (bits & sign) != 0 ? ~bits : bits | sign);
    if (name.len > 0)
        memcpy(at + SCORE_BYTES, name.data, name.len);
    return (struct resp_slice){at, SCORE_BYTES + name.len};
}

/* The score in such a key, which has SCORE_BYTES at least. */
static inline double score_key_score(struct resp_slice key) {
    const uint64_t bits = bytes_get_u64(key.data), sign = UINT64_C(1) << 63;
    uint8_t stored[SCORE_BYTES];
    bytes_put_u64(stored, (bits & sign) != 0 ? bits & ~sign : ~bits);
    return score_get(stored);
}

#endif
