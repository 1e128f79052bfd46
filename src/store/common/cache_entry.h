/* A row as it lies in the cache (cache.h), which alone changes it. */
#ifndef RD_STORE_COMMON_CACHE_ENTRY_H
#define RD_STORE_COMMON_CACHE_ENTRY_H

#include <stdint.h>
#include <string.h>

#include "base/blob.h"
#include "base/hash_table.h"
#include "replication/values/ring/key_order.h"
#include "store/common/types.h"

/* A longer value is not copied into its entry, so that readers need no copy either. */
#define CACHE_COPIED_MOST_BYTES 4096

struct cache_entry {
    struct hash_node node; /* by row_place */
    uint64_t digest;

    /* Only these and node.next change while the merger reads a frozen entry. */
    uint64_t serial : 60; /* counts the entries that became dirty; 0: it never was */
    uint64_t asked : 2;   /* so many times may it be the oldest, and stay */
    uint64_t is_dead : 1; /* it is not in the index any more */
    uint64_t has_due : 1; /* for the memtable to set; false when it becomes dirty */
    uint32_t : 0;

    uint32_t key_len : 31;
    uint32_t has_sub : 1;
    uint32_t room : 13;      /* bytes behind key and sub */
    uint32_t value_len : 13; /* of these, so many are in use */
    uint32_t space : 3;
    uint32_t shares : 1; /* in place of a value it has a reference to one */
    uint32_t is_erased : 1;
    uint32_t live : 1;
    uint8_t bytes[]; /* key; if it has a sub, 4 bytes of its length, and the sub; value */
};

/* See `space` above. */
static_assert(STORE_SPACES <= 8, "a space has three bits");

/* 0: it has no sub. */
static inline uint32_t cache_entry_sub_len(const struct cache_entry *entry) {
    uint32_t len = 0;
    if (entry->has_sub) {
        memcpy(&len, entry->bytes + entry->key_len, sizeof len);
    }
    return len;
}

/* How many of its `bytes` lie before the value. */
static inline size_t cache_entry_name_bytes(const struct cache_entry *entry) {
    return entry->key_len + (entry->has_sub ? sizeof(uint32_t) + cache_entry_sub_len(entry) : 0);
}

/* Its address; borrows from it. */
static inline struct store_key cache_entry_key(const struct cache_entry *entry) {
    return (struct store_key){
        .space = (enum store_space)entry->space,
        .slot = key_position_slot(entry->node.hash),
        .key = entry->bytes,
        .key_len = entry->key_len,
        .sub = entry->has_sub ? entry->bytes + entry->key_len + sizeof(uint32_t) : NULL,
        .sub_len = cache_entry_sub_len(entry),
    };
}

/* The value that it has a reference to, borrowed. NULL: it has a copy, or is erased. */
static inline struct blob *cache_entry_shared(const struct cache_entry *entry) {
    struct blob *value = NULL;
    if (entry->shares) {
        memcpy(&value, entry->bytes + cache_entry_name_bytes(entry), sizeof(struct blob *));
    }
    return value;
}

/* Its value, borrowed until the cache changes: the shared one, or `lent`, which is made to show the
 * copy and says 0 references. NULL: it is erased. */
static inline struct blob *cache_entry_value(const struct cache_entry *entry, struct blob *lent) {
    if (entry->shares || entry->is_erased) {
        return cache_entry_shared(entry);
    }
    *lent = (struct blob){.len = entry->value_len,
                          .bytes = (uint8_t *)entry->bytes + cache_entry_name_bytes(entry)};
    return lent;
}

/* The length of that; 0 if it is erased. */
static inline size_t cache_entry_value_len(const struct cache_entry *entry) {
    return entry->shares ? cache_entry_shared(entry)->len : entry->value_len;
}

#endif
