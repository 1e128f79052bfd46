/* A hash table with chaining, of things that bring their own node.
 *
 * Whatever is to be found begins with a hash_node, so adding it allocates nothing and cannot fail.
 * The table knows only hashes: its user compares the keys, and owns the nodes. A node's bucket is
 * the low bits of its hash. Where clients choose the keys, hash them with a secret.
 *
 *     for (struct hash_node *node = hash_table_find(table, hash); node != NULL;
 *          node = hash_node_next(node))
 *         if (has_key((struct thing *)node, key))
 *             return (struct thing *)node;
 */
#ifndef RD_BASE_HASH_TABLE_H
#define RD_BASE_HASH_TABLE_H

#include <stddef.h>
#include <stdint.h>

struct hash_node {
    struct hash_node *next; /* in its bucket */
    uint64_t hash;
};

/* Zeroed, it is empty and has no buckets. */
struct hash_table {
    struct hash_node **buckets; /* owned */
    size_t bucket_count;        /* 0, or a power of two */
    size_t count;               /* of nodes */
};

/* Frees the buckets, and forgets the nodes; zeroed again. */
void hash_table_free(struct hash_table *table);

/* Gives it `bucket_count` buckets, a power of two. O(nodes). False: there is no memory, and nothing
 * has changed. */
bool hash_table_resize(struct hash_table *table, size_t bucket_count);

/* True if it has no more buckets than nodes, and so should grow. */
static inline bool hash_table_is_full(const struct hash_table *table) {
    return table->count >= table->bucket_count;
}

/* To be called before a node is added: doubles a full table, or makes the `first_count` buckets.
 * Without memory it stays as it is, which is only slower. False: it has no buckets yet. */
static inline bool hash_table_make_room(struct hash_table *table, size_t first_count) {
    return !hash_table_is_full(table) ||
           hash_table_resize(table,
                             table->bucket_count > 0 ? 2 * table->bucket_count : first_count) ||
           table->bucket_count > 0;
}

/* Where the nodes with `hash` are linked. The table must have buckets. */
static inline struct hash_node **hash_table_bucket(const struct hash_table *table, uint64_t hash) {
    return &table->buckets[hash & (table->bucket_count - 1)];
}

/* Adds a node, whose hash is set, and borrows it until it is removed. The table needs buckets. */
static inline void hash_table_add(struct hash_table *table, struct hash_node *node) {
    struct hash_node **bucket = hash_table_bucket(table, node->hash);
    node->next = *bucket;
    *bucket = node;
    table->count++;
}

/* The pointer that leads to a node that is there. */
static inline struct hash_node **hash_table_link(const struct hash_table *table,
                                                 const struct hash_node *node) {
    struct hash_node **at = hash_table_bucket(table, node->hash);
    while (*at != node)
        at = &(*at)->next;
    return at;
}

/* Takes out a node that is there. */
static inline void hash_table_remove(struct hash_table *table, const struct hash_node *node) {
    *hash_table_link(table, node) = node->next;
    table->count--;
}

/* Puts `node` in the place of `old`, which has the same hash. */
static inline void hash_table_replace(struct hash_table *table, const struct hash_node *old,
                                      struct hash_node *node) {
    node->next = old->next;
    *hash_table_link(table, old) = node;
}

/* The first node with `hash` in a bucket, from `node` on; NULL: there is none. */
static inline struct hash_node *hash_node_seek(struct hash_node *node, uint64_t hash) {
    while (node != NULL && node->hash != hash)
        node = node->next;
    return node;
}

/* The first node with `hash`; NULL: there is none. */
static inline struct hash_node *hash_table_find(const struct hash_table *table, uint64_t hash) {
    return table->count > 0 ? hash_node_seek(*hash_table_bucket(table, hash), hash) : NULL;
}

/* The next node with the same hash; NULL: there is none. */
static inline struct hash_node *hash_node_next(const struct hash_node *node) {
    return hash_node_seek(node->next, node->hash);
}

/* Walks over all nodes, by bucket: returns the one behind `node`, or for NULL the first. NULL:
 * there are no more. A node may be removed once the one behind it is known. */
struct hash_node *hash_table_walk(const struct hash_table *table, const struct hash_node *node);

/* Asserts that each node is in its bucket, and that `count` is right. */
void hash_table_check(const struct hash_table *table);

#endif
