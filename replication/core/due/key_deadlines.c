/* A hash table and a binary heap of the same entries. See key_deadlines.h.
 *
 * Invariants: (1) heap[i]->position is i; (2) no entry is earlier than its parent in the heap. */
#define HASH_NONFATAL_OOM 1
#include "replication/core/due/key_deadlines.h"

#include <stdlib.h>
#include <uthash.h>

#include "base/hash.h"

#define FIRST_CAPACITY 64

struct key_deadline {
    UT_hash_handle hh;
    struct blob *key; /* owned */
    uint64_t at_ms;
    size_t position;
};

static unsigned hash_of(const struct key_deadlines *deadlines, struct resp_slice key) {
    return (unsigned)hash_xxh64(key.data, key.len, deadlines->seed);
}

static struct key_deadline *find(const struct key_deadlines *deadlines, struct resp_slice key) {
    struct key_deadline *entry = NULL;
    if (deadlines->count > 0)
        HASH_FIND_BYHASHVALUE(hh, deadlines->table, key.data, key.len, hash_of(deadlines, key),
                              entry);
    return entry;
}

static size_t bytes_of(const struct key_deadline *entry) {
    return sizeof(*entry) + sizeof(void *) + sizeof(*entry->key) + entry->key->len;
}

static void put_at(struct key_deadlines *deadlines, struct key_deadline *entry, size_t position) {
    deadlines->heap[position] = entry;
    entry->position = position;
}

/* Puts the entry into the gap at `position`, and moves it up or down to where it belongs. */
static void sift(struct key_deadlines *deadlines, struct key_deadline *entry, size_t position) {
    struct key_deadline **heap = deadlines->heap;
    while (position > 0 && heap[(position - 1) / 2]->at_ms > entry->at_ms) {
        put_at(deadlines, heap[(position - 1) / 2], position);
        position = (position - 1) / 2;
    }
    for (size_t child; (child = 2 * position + 1) < deadlines->count; position = child) {
        child += child + 1 < deadlines->count && heap[child + 1]->at_ms < heap[child]->at_ms;
        if (heap[child]->at_ms >= entry->at_ms)
            break;
        put_at(deadlines, heap[child], position);
    }
    put_at(deadlines, entry, position);
}

static bool make_room(struct key_deadlines *deadlines) {
    if (deadlines->count < deadlines->capacity)
        return true;
    const size_t capacity = deadlines->capacity == 0 ? FIRST_CAPACITY : 2 * deadlines->capacity;
    void *grown = realloc((void *)deadlines->heap, capacity * sizeof(void *));
    if (grown == NULL)
        return false;
    deadlines->heap = grown;
    deadlines->capacity = capacity;
    return true;
}

/* A new entry, whose gap is the last of the heap. NULL: there is no memory for it. */
static struct key_deadline *add(struct key_deadlines *deadlines, struct resp_slice key) {
    struct key_deadline *entry = make_room(deadlines) ? calloc(1, sizeof(*entry)) : NULL;
    if (entry == NULL)
        return NULL;
    if (blob_new(key.data, key.len, &entry->key) == RD_OK)
        HASH_ADD_KEYPTR_BYHASHVALUE(hh, deadlines->table, entry->key->bytes, key.len,
                                    hash_of(deadlines, key), entry);
    if (entry->hh.tbl == NULL) {
        blob_unref(entry->key);
        free(entry);
        return NULL;
    }
    entry->position = deadlines->count++;
    deadlines->bytes += bytes_of(entry);
    return entry;
}

/* Frees the entry, and returns its key. */
static struct blob *drop(struct key_deadlines *deadlines, struct key_deadline *entry) {
    struct blob *key = entry->key;
    struct key_deadline *last = deadlines->heap[--deadlines->count];
    if (last != entry)
        sift(deadlines, last, entry->position);
    deadlines->bytes -= bytes_of(entry);
    HASH_DELETE(hh, deadlines->table, entry);
    free(entry);
    return key;
}

void key_deadlines_free(struct key_deadlines *deadlines) {
    HASH_CLEAR(hh, deadlines->table);
    for (size_t i = 0; i < deadlines->count; i++) {
        blob_unref(deadlines->heap[i]->key);
        free(deadlines->heap[i]);
    }
    free((void *)deadlines->heap);
    *deadlines = (struct key_deadlines){.seed = deadlines->seed};
}

enum rd_err key_deadlines_set(struct key_deadlines *deadlines, struct resp_slice key,
                              uint64_t at_ms) {
    struct key_deadline *entry = find(deadlines, key);
    if (entry == NULL)
        entry = add(deadlines, key);
    if (entry == NULL)
        return RD_ENOMEM;
    entry->at_ms = at_ms;
    sift(deadlines, entry, entry->position);
    return RD_OK;
}

uint64_t key_deadlines_of(const struct key_deadlines *deadlines, struct resp_slice key) {
    const struct key_deadline *entry = find(deadlines, key);
    return entry != NULL ? entry->at_ms : KEY_DEADLINES_NEVER;
}

void key_deadlines_cancel(struct key_deadlines *deadlines, struct resp_slice key) {
    struct key_deadline *entry = find(deadlines, key);
    if (entry != NULL)
        blob_unref(drop(deadlines, entry));
}

struct blob *key_deadlines_take(struct key_deadlines *deadlines, uint64_t until_ms,
                                uint64_t *at_ms) {
    if (deadlines->count == 0 || deadlines->heap[0]->at_ms > until_ms)
        return NULL;
    *at_ms = deadlines->heap[0]->at_ms;
    return drop(deadlines, deadlines->heap[0]);
}
