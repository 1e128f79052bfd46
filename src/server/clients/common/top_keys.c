/* See top_keys.h.
 *
 * Invariant: a counter's credit is at most its total. One without credit may be given to another
 * key. */
#include "server/clients/common/top_keys.h"

#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/hash.h"

#define SETS ((size_t)512)
#define WAYS ((size_t)8)

struct top_counter {
    uint8_t *name; /* owned; NULL: the counter is unused */
    size_t len;
    uint64_t hash, total, credit;
    uint16_t database;
};

static struct resp_slice name_of(const struct top_counter *counter) {
    return (struct resp_slice){counter->name, counter->len};
}

static void assign(struct top_counter *counter, struct top_key key, uint64_t hash,
                   uint64_t credit) {
    const struct resp_slice name = key.name;
    uint8_t *copy = realloc(counter->name, name.len + 1);
    if (copy == NULL)
        return;
    if (name.len > 0)
        memcpy(copy, name.data, name.len);
    *counter = (struct top_counter){copy, name.len, hash, key.total, credit, key.database};
}

static void note_database(struct top_counter *counter, uint16_t database) {
    if (counter->database == TOP_KEYS_UNKNOWN_DATABASE)
        counter->database = database;
    else if (database != TOP_KEYS_UNKNOWN_DATABASE && database != counter->database)
        counter->database = TOP_KEYS_SEVERAL_DATABASES;
}

void top_keys_add(struct top_keys *keys, struct top_key key) {
    const uint64_t weight = key.total;
    if (keys->counters == NULL) {
        keys->counters = calloc(SETS * WAYS, sizeof *keys->counters);
        hash_random_bytes(&keys->seed, sizeof keys->seed);
    }
    if (keys->counters == NULL || weight == 0)
        return;
    key.name.len = least(key.name.len, TOP_KEYS_NAME_BYTES);
    const uint64_t hash = hash_xxh64(key.name.data, key.name.len, keys->seed);
    struct top_counter *set = keys->counters + hash % SETS * WAYS;
    struct top_counter *weakest = set;
    for (struct top_counter *at = set; at < set + WAYS; at++) {
        if (at->name != NULL && at->hash == hash && resp_slice_equal(name_of(at), key.name)) {
            at->total += weight;
            at->credit += weight;
            note_database(at, key.database);
            return;
        }
        weakest = at->credit < weakest->credit ? at : weakest;
    }
    const uint64_t paid = least(weakest->credit, weight);
    for (struct top_counter *at = set; at < set + WAYS; at++)
        at->credit -= paid;
    if (paid < weight)
        assign(weakest, key, hash, weight - paid);
}

size_t top_keys_list(const struct top_keys *keys, struct top_key *out, size_t room) {
    size_t count = 0;
    for (size_t i = 0; keys->counters != NULL && i < SETS * WAYS; i++) {
        const struct top_counter *counter = &keys->counters[i];
        size_t at = count;
        while (at > 0 && out[at - 1].total < counter->total)
            at--;
        if (counter->name == NULL || at == room)
            continue;
        count = least(count + 1, room);
        memmove(out + at + 1, out + at, (count - at - 1) * sizeof *out);
        out[at] = (struct top_key){name_of(counter), counter->total, counter->database};
    }
    return count;
}

void top_keys_free(struct top_keys *keys) {
    for (size_t i = 0; keys->counters != NULL && i < SETS * WAYS; i++)
        free(keys->counters[i].name);
    free(keys->counters);
    *keys = (struct top_keys){0};
}
