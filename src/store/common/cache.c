/* Hot objects in memory; see cache.h.
 *
 * 1. The index has three buckets for two entries.
 * 2. `bytes` is the sum over all entries, plus the buckets and the marks; it is at most limit_bytes after each call, or the cache is empty.
 *
 * The hand goes from bucket to bucket, which is as good an order as any and needs no list. Most rows of a large data set are asked for
 * once in a long time; if each of them pushed out another one, a quarter of the cache would be of no use. So a full
 * cache takes in a row that was asked for twice within some hundred thousand misses: each miss leaves a mark of a byte where its place says.
 * With zipfian reads of ten times cache-size that answers 79.6 of 100 in the long run, where a clock alone answers 75.3 and perfect knowledge 80.2.
 */
#include "store/common/cache.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/prefetch.h"
#include "replication/values/ring/key_order.h"
#include "store/common/row.h"
#include "store/common/shared_values.h"

#define BUCKET_BYTES sizeof(uint64_t)
#define ASKED_MOST 3
#define SHRINK_STEP_BYTES ((uint64_t)2 << 20)

/* An entry lies behind its value in one piece of memory: that is less, and closer. The piece is the value's: whoever has a reference to that keeps all of it. */
struct cache_entry {
    struct hash_node node; /* by row_place */
    uint64_t digest;
    uint32_t words : 26; /* so many times 8 bytes of a value fit in front of it */
    uint32_t shares : 1; /* in place of a value the piece has a reference to one */
    uint32_t space : 3;
    uint32_t asked : 2; /* so many times may the hand come by; at most ASKED_MOST */
    uint16_t key_len, sub_len;
    uint8_t bytes[];
};

#define VALUE_MOST_BYTES (((size_t)1 << 29) - 8)

static size_t room_of(const struct cache_entry *entry) {
    return (size_t)8 * entry->words;
}

static_assert(STORE_SPACES <= 8, "a space has three bits");

static struct blob *piece_of(const struct cache_entry *entry) {
    return (struct blob *)((uintptr_t)entry - room_of(entry) - sizeof(struct blob));
}

static struct blob **reference_of(const struct cache_entry *entry) {
    return (struct blob **)(void *)(piece_of(entry) + 1);
}

static struct blob *value_of(const struct cache_entry *entry) {
    return entry->shares ? *reference_of(entry) : piece_of(entry);
}

static void free_entry(struct cache_entry *entry) {
    if (entry->shares) {
        blob_unref(*reference_of(entry));
    }
    blob_unref(piece_of(entry));
}

void cache_init(struct cache *cache, uint64_t limit_bytes, uint64_t secret) {
    *cache = (struct cache){.limit_bytes = limit_bytes};
    hash_index_init(&cache->index, secret);
}

static size_t words_for(size_t value_len) {
    return (value_len + 7) / 8;
}

/* Neither too long to be told apart, nor a giant that is not worth all the others. */
static bool fits(const struct cache *cache, const struct store_key *at, size_t value_len) {
    return at->key_len <= UINT16_MAX && at->sub_len <= UINT16_MAX &&
           value_len <= VALUE_MOST_BYTES &&
           at->key_len + at->sub_len + value_len <= cache_most_row_bytes(cache);
}

/* What an entry takes, with so many bytes of key and sub. */
static uint64_t piece_bytes(size_t words, size_t key_bytes) {
    return allocated_bytes(sizeof(struct blob) + 8 * words + sizeof(struct cache_entry) +
                           key_bytes);
}

static uint64_t entry_bytes(const struct cache_entry *entry) {
    return piece_bytes(entry->words, (size_t)entry->key_len + entry->sub_len) +
           (entry->shares ? shared_value_bytes(value_of(entry)) : 0);
}

static bool same(const struct cache_entry *entry, const struct store_key *at) {
    struct store_key own = {.space = (enum store_space)entry->space,
                            .slot = key_position_slot(entry->node.hash),
                            .key = entry->bytes,
                            .key_len = entry->key_len,
                            .sub = entry->bytes + entry->key_len,
                            .sub_len = entry->sub_len};
    return row_same(&own, at);
}

static struct cache_entry *find(const struct cache *cache, const struct store_key *at,
                                uint64_t place) {
    const struct hash_index *index = &cache->index;
    struct hash_node *node = hash_index_from(index, hash_index_guess(index, place), place);
    while (node != NULL && !same((struct cache_entry *)node, at)) {
        node = hash_index_from(index, node->next, place);
    }
    return (struct cache_entry *)node;
}

void cache_fetch_bucket(const struct cache *cache, uint64_t place) {
    hash_index_fetch(&cache->index, place);
}

void cache_fetch_row(const struct cache *cache, uint64_t place) {
    const char *at = (const char *)hash_index_guess(&cache->index, place);
    if (at != NULL) {
        prefetch_to_read(at);
        prefetch_to_read(at + sizeof(struct cache_entry)); /* its key */
        prefetch_to_read(at - 64); /* the end of its value, which lies in front */
        prefetch_to_read(at - 128);
    }
}

bool cache_fetched(const struct cache *cache, uint64_t place) {
    return hash_index_guessed(&cache->index, place);
}

static void drop(struct cache *cache, struct cache_entry *entry) {
    hash_index_remove(&cache->index, &entry->node);
    cache->bytes -= entry_bytes(entry);
    cache->count--;
    free_entry(entry);
}

/* Pushes entries out until it is within its limit. Each turn of the hand takes from `asked`, so it ends. All idle ones of a bucket go together: the room
 * that is left then is free for whoever comes next, which lets a cache find the hot rows sooner. */
static void make_room(struct cache *cache) {
    while (cache->bytes > cache->limit_bytes && cache->count > 0) {
        struct hash_node *node = hash_index_bucket(&cache->index, cache->hand);
        for (struct hash_node *next; node != NULL; node = next) {
            struct cache_entry *entry = (struct cache_entry *)node;
            next = node->next;
            if (entry->asked == 0) {
                cache->pushed_out_bytes += entry_bytes(entry);
                drop(cache, entry);
            } else {
                entry->asked--;
            }
        }
        cache->hand = cache->hand + 1 < cache->index.count ? cache->hand + 1 : 0;
    }
}

/* Keeps invariant 1, if there is memory for that; the first buckets are needed. */
static bool grow(struct cache *cache) {
    size_t before = cache->index.count;
    while ((cache->index.count == 0 || 2 * cache->index.count < 3 * cache->count) &&
           hash_index_grow(&cache->index)) {
    }
    cache->bytes += (cache->index.count - before) * BUCKET_BYTES;
    make_room(cache);
    return cache->index.count > 0;
}

/* A mark for every other bucket, once they are needed. Those of before are forgotten when there are more buckets. */
static bool make_marks(struct cache *cache) {
    if (cache->marks_count < cache->index.whole / 2) {
        uint8_t *marks = calloc(1, cache->index.whole / 2);
        if (marks == NULL) {
            return false;
        }
        free(cache->marks);
        cache->bytes += cache->index.whole / 2 - cache->marks_count;
        cache->marks = marks;
        cache->marks_count = cache->index.whole / 2;
        make_room(cache);
    }
    return true;
}

/* Was this row missed before, not long ago? Leaves its mark. */
static bool is_back(struct cache *cache, uint64_t place) {
    if (!make_marks(cache)) {
        return false;
    }
    uint64_t spread = hash_index_spread(&cache->index, place);
    uint8_t *mark = &cache->marks[spread & (cache->marks_count - 1)];
    uint8_t own = (uint8_t)(spread >> 56 | 1);
    bool back = *mark == own;
    *mark = own;
    return back;
}

bool cache_has(const struct cache *cache, const struct store_key *at, uint64_t place) {
    return find(cache, at, place) != NULL;
}

const struct blob *cache_look(const struct cache *cache, const struct store_key *at,
                              uint64_t place) {
    const struct cache_entry *entry = find(cache, at, place);
    return entry != NULL ? value_of(entry) : NULL;
}

struct blob *cache_peek(struct cache *cache, const struct store_key *at, uint64_t place,
                        uint64_t *digest) {
    struct cache_entry *entry = find(cache, at, place);
    if (entry == NULL) {
        return NULL;
    }
    cache->hits++;
    entry->asked += entry->asked < ASKED_MOST;
    *digest = entry->digest;
    return value_of(entry);
}

struct blob *cache_get(struct cache *cache, const struct store_key *at, uint64_t place) {
    uint64_t digest;
    struct blob *value = cache_peek(cache, at, place, &digest);
    cache->misses += value == NULL;
    return value;
}

/* An entry with room for the value, which is to be filled; NULL without memory. */
static struct cache_entry *make_entry(const struct store_key *at, uint64_t place,
                                      size_t value_len) {
    size_t room = 8 * words_for(value_len);
    struct blob *value;
    if (blob_alloc(room + sizeof(struct cache_entry) + at->key_len + at->sub_len, &value) !=
        RD_OK) {
        return NULL;
    }
    struct cache_entry *entry = (struct cache_entry *)(void *)(value->bytes + room);
    *entry = (struct cache_entry){
        .node = {.hash = place},
        .words = (uint32_t)(room / 8),
        .space = (uint32_t)at->space,
        .key_len = (uint16_t)at->key_len,
        .sub_len = (uint16_t)at->sub_len,
    };
    if (at->key_len > 0) {
        memcpy(entry->bytes, at->key, at->key_len);
    }
    if (at->sub_len > 0) {
        memcpy(entry->bytes + at->key_len, at->sub, at->sub_len);
    }
    return entry;
}

static void set_value(struct cache_entry *entry, const struct row_value *row) {
    struct blob *value = value_of(entry);
    value->len = row->value->len;
    memcpy(value->bytes, row->value->bytes, row->value->len);
    entry->digest = row->digest;
}

static void admit(struct cache *cache, struct cache_entry *entry) {
    hash_index_add(&cache->index, &entry->node);
    cache->count++;
    cache->bytes += entry_bytes(entry);
    make_room(cache);
}

void cache_add(struct cache *cache, const struct store_key *at, uint64_t place,
               const struct row_value *row) {
    if (!fits(cache, at, row->value->len) || !grow(cache)) {
        return;
    }
    uint64_t bytes = piece_bytes(words_for(row->value->len), at->key_len + at->sub_len);
    if (cache->bytes + bytes > cache->limit_bytes && !is_back(cache, place)) {
        return;
    }
    if (row->value->len >= SHARED_ANY_BYTES) {
        cache_share(cache, at, place, row);
        return;
    }
    struct cache_entry *entry = make_entry(at, place, row->value->len);
    if (entry == NULL) {
        return;
    }
    set_value(entry, row);
    admit(cache, entry);
}

void cache_share(struct cache *cache, const struct store_key *at, uint64_t place,
                 const struct row_value *row) {
    if (!fits(cache, at, row->value->len) || !grow(cache)) {
        return;
    }
    struct cache_entry *entry = make_entry(at, place, sizeof(struct blob *));
    if (entry == NULL) {
        return;
    }
    *reference_of(entry) = blob_ref(row->value);
    entry->shares = true;
    entry->asked = 1; /* it has been read, if only by its writer */
    entry->digest = row->digest;
    admit(cache, entry);
}

bool cache_drop(struct cache *cache, const struct store_key *at, uint64_t place) {
    struct cache_entry *entry = find(cache, at, place);
    if (entry != NULL) {
        drop(cache, entry);
    }
    return entry != NULL;
}

/* Another entry in the place of one whose value is too short, or borrowed. */
static struct cache_entry *replace(struct cache *cache, struct cache_entry *old,
                                   const struct store_key *at, size_t value_len) {
    struct cache_entry *entry = make_entry(at, old->node.hash, value_len);
    if (entry == NULL) {
        drop(cache, old);
        return NULL;
    }
    hash_index_replace(&cache->index, &old->node, &entry->node);
    entry->asked = old->asked;
    cache->bytes += entry_bytes(entry) - entry_bytes(old);
    free_entry(old);
    return entry;
}

bool cache_update(struct cache *cache, const struct store_key *at, uint64_t place,
                  const struct row_value *row) {
    const struct blob *value = row->value;
    struct cache_entry *entry = find(cache, at, place);
    if (entry == NULL) {
        return false;
    }
    if (value == NULL || !fits(cache, at, value->len)) {
        drop(cache, entry);
        return true;
    }
    size_t room = room_of(entry);
    if (value->len > room || value->len < room / 2 || entry->shares || piece_of(entry)->refs > 1) {
        entry = replace(cache, entry, at, value->len);
    }
    if (entry != NULL) {
        set_value(entry, row);
        make_room(cache);
    }
    return true;
}

void cache_free(struct cache *cache) {
    for (size_t i = 0; i < cache->index.count; i++) {
        struct hash_node *node;
        while ((node = hash_index_bucket(&cache->index, i)) != NULL) {
            drop(cache, (struct cache_entry *)node);
        }
    }
    hash_index_free(&cache->index);
    free(cache->marks);
    *cache = (struct cache){0};
}

/* The index does not shrink. Where it would take most of the room the cache begins anew. */
void cache_resize(struct cache *cache, uint64_t limit_bytes) {
    const bool shrinks = limit_bytes < cache->limit_bytes;
    cache->limit_bytes = most(limit_bytes, cache->bytes - least(cache->bytes, SHRINK_STEP_BYTES));
    make_room(cache);
    if (shrinks && cache->index.count * BUCKET_BYTES > cache->limit_bytes / 2) {
        const struct cache old = *cache;
        cache_free(cache);
        *cache =
            (struct cache){.index = {.factor = old.index.factor, .hash_mask = old.index.hash_mask},
                           .limit_bytes = limit_bytes,
                           .pushed_out_bytes = old.pushed_out_bytes,
                           .hits = old.hits,
                           .misses = old.misses};
    }
}

void cache_check(const struct cache *cache) {
    uint64_t bytes = cache->index.count * BUCKET_BYTES + cache->marks_count;
    hash_index_check(&cache->index, cache->count);
    for (size_t i = 0; i < cache->index.count; i++) {
        for (const struct hash_node *node = hash_index_bucket(&cache->index, i); node != NULL;
             node = node->next) {
            const struct cache_entry *entry = (const struct cache_entry *)node;
            assert(entry->asked <= ASKED_MOST);
            bytes += entry_bytes(entry);
        }
    }
    assert(bytes == cache->bytes);
    assert(bytes <= cache->limit_bytes || cache->count == 0);
}
