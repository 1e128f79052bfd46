/* Finds things by their hash: linear hashing (Litwin 1980).
 *
 * Whatever is to be found begins with a hash_node. Buckets are split one by one as nodes come, and their array grows where it lies, in the page
 * tables: nobody waits until millions of nodes have found new places. A bucket also knows of which of sixteen kinds its nodes' hashes are. So
 * whoever looks for something that is not there seldom has to look at a node, and most of the time of a search is spent waiting for the memory of nodes.
 *
 * Strangers may choose the hashes. Which of them share a bucket depends on a secret, so that only those that are equal are sure to.
 */
#ifndef RD_STORE_COMMON_HASH_INDEX_H
#define RD_STORE_COMMON_HASH_INDEX_H

#include <stddef.h>
#include <stdint.h>

#include "base/hash.h"
#include "base/hash_table.h"
#include "base/prefetch.h"

struct hash_index {
    uint64_t *buckets;  /* owned, mapped: an address, and above it a bit for each kind of hash */
    size_t count, room; /* so many buckets are in use, so many would fit */
    size_t whole;       /* the greatest power of two that is not above count */
    uint64_t factor;    /* of hash_spread */
    uint64_t hash_mask; /* all ones; tests narrow it so that nodes collide */
};

/* The first buckets. */
#define HASH_INDEX_LEAST 512

#define HASH_INDEX_ADDRESS (((uint64_t)1 << 48) - 1)

/* An empty index, without memory; `secret`: random, where strangers choose the hashes. Free with hash_index_free. */
void hash_index_init(struct hash_index *index, uint64_t secret);

/* Gives back the buckets' memory; nodes are their owners'. A zeroed struct is fine. */
void hash_index_free(struct hash_index *index);

/* Makes one more bucket out of another one; the first time HASH_INDEX_LEAST of them. False: there is no memory, and nothing has changed. */
bool hash_index_grow(struct hash_index *index);

/* Joins the last bucket with another one. False: there are only HASH_INDEX_LEAST. */
bool hash_index_shrink(struct hash_index *index);

/* Adds a node, whose hash is set; there must be buckets. It is found before others with the same hash. */
void hash_index_add(struct hash_index *index, struct hash_node *node);

/* Takes out a node that is there; or puts another one, with the same hash, in its place. */
void hash_index_remove(struct hash_index *index, const struct hash_node *node);
void hash_index_replace(struct hash_index *index, const struct hash_node *old,
                        struct hash_node *node);

/* The memory of all buckets that fit, in bytes. */
static inline size_t hash_index_bytes(const struct hash_index *index) {
    return index->room * sizeof *index->buckets;
}

/* The first node of a bucket. */
static inline struct hash_node *hash_index_node(uint64_t bucket) {
    return (struct hash_node *)(uintptr_t)(bucket & HASH_INDEX_ADDRESS);
}

/* What decides about a hash's bucket and kind. */
static inline uint64_t hash_index_spread(const struct hash_index *index, uint64_t hash) {
    return hash_spread(hash & index->hash_mask, index->factor);
}

/* The bucket of a hash. */
static inline uint64_t *hash_index_place(const struct hash_index *index, uint64_t hash) {
    size_t i = hash_index_spread(index, hash) & (2 * index->whole - 1);
    return &index->buckets[i < index->count ? i : i - index->whole];
}

/* The bit of a hash's kind. */
static inline uint64_t hash_index_kind(const struct hash_index *index, uint64_t hash) {
    return (uint64_t)1 << (48 + (hash_index_spread(index, hash) >> 60));
}

/* The nodes of bucket `i`, linked by `next`; NULL: it has none. */
static inline struct hash_node *hash_index_bucket(const struct hash_index *index, size_t i) {
    return hash_index_node(index->buckets[i]);
}

/* The first one of the bucket in which a node with this hash would be; NULL: there is none with this hash. */
static inline struct hash_node *hash_index_guess(const struct hash_index *index, uint64_t hash) {
    uint64_t bucket = index->count == 0 ? 0 : *hash_index_place(index, hash);
    return (bucket & hash_index_kind(index, hash)) == 0 ? NULL : hash_index_node(bucket);
}

/* The first node with this hash, from `node` on; NULL: no more. */
static inline struct hash_node *hash_index_from(const struct hash_index *index,
                                                struct hash_node *node, uint64_t hash) {
    while (node != NULL && ((node->hash ^ hash) & index->hash_mask) != 0) {
        node = node->next;
    }
    return node;
}

/* For those who look for many: begins to fetch what hash_index_guess reads. */
static inline void hash_index_fetch(const struct hash_index *index, uint64_t hash) {
    if (index->count > 0) {
        prefetch_to_write(hash_index_place(index, hash));
    }
}

/* Asserts the invariants, and that there are so many nodes. O(nodes). */
void hash_index_check(const struct hash_index *index, size_t nodes);

#endif
