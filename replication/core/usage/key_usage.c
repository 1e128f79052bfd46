/* A hash table of key records, and lists of them to draw samples from. See key_usage.h.
 *
 * Invariants: (1) `bytes`, `leaving_bytes` and the lists agree with the records, except between
 * `take_out` and `put_back`; (2) each list has room for all records, so listing one cannot fail;
 * (3) the key of a page has a record as long as the page counts. */
#include "replication/core/usage/key_usage.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/hash.h"

#define FIRST_BUCKETS 64
#define LOG_FACTOR 10 /* the default of Redis: a million uses reach the highest frequency */

uint8_t key_record_frequency(const struct key_record *record, uint64_t wall_ms) {
    const uint64_t idle_ms = wall_ms - least(wall_ms, record->used_ms);
    return (uint8_t)(record->frequency - least(record->frequency, idle_ms / KEY_USAGE_DECAY_MS));
}

bool key_frequency_moves(uint64_t frequency, struct prng *prng) {
    const uint64_t above = frequency - least(frequency, KEY_USAGE_FIRST_FREQUENCY);
    return prng_chance(prng, 1, above * LOG_FACTOR + 1);
}

void key_record_use(struct key_record *record, uint64_t wall_ms, struct prng *prng) {
    const uint64_t frequency = key_record_frequency(record, wall_ms);
    const bool rises = frequency < UINT8_MAX && key_frequency_moves(frequency, prng);
    record->frequency = (uint8_t)(frequency + rises);
    record->used_ms = most(record->used_ms, wall_ms);
}

void key_record_merge_use(struct key_record *record, uint64_t used_ms, uint8_t frequency) {
    const struct key_record theirs = {.used_ms = used_ms, .frequency = frequency};
    const uint64_t last_ms = most(record->used_ms, used_ms);
    record->frequency = (uint8_t)most(key_record_frequency(record, last_ms),
                                      key_record_frequency(&theirs, last_ms));
    record->used_ms = last_ms;
}

/* ---- the table ------------------------------------------------------------------------------- */

static uint64_t hash_of(const struct key_usage *usage, struct resp_slice key) {
    return hash_xxh64(key.data, key.len, usage->seed);
}

struct key_record *key_usage_find(const struct key_usage *usage, struct resp_slice key) {
    if (usage->table.count == 0) {
        return NULL;
    }
    struct hash_node *node = hash_table_find(&usage->table, hash_of(usage, key));
    while (node != NULL && !resp_slice_equal(key_record_name((struct key_record *)node), key)) {
        node = hash_node_next(node);
    }
    return (struct key_record *)node;
}

static bool grow(struct key_usage *usage) {
    const size_t count = most(FIRST_BUCKETS, 2 * usage->table.bucket_count);
    if (count > UINT32_MAX) {
        return false;
    }
    for (size_t i = 0; i < KEY_LISTS; i++) {
        struct key_record **items =
            realloc(usage->lists[i].items, count * sizeof(struct key_record *));
        if (items == NULL) {
            return false;
        }
        usage->lists[i].items = items;
    }
    return hash_table_resize(&usage->table, count);
}

/* Finds the record, or adds one without a row. NULL without memory. */
static struct key_record *open_record(struct key_usage *usage, struct resp_slice key) {
    struct key_record *record = key_usage_find(usage, key);
    if (record != NULL || (hash_table_is_full(&usage->table) && !grow(usage))) {
        return record;
    }
    record = malloc(most(sizeof(*record), offsetof(struct key_record, key) + key.len));
    if (record == NULL) {
        return NULL;
    }
    *record = (struct key_record){
        .node.hash = hash_of(usage, key), .key_len = (uint32_t)key.len, .list = KEYS_UNLISTED};
    if (key.len > 0) {
        memcpy(record->key, key.data, key.len);
    }
    hash_table_add(&usage->table, &record->node);
    return record;
}

static void drop_if_empty(struct key_usage *usage, struct key_record *record) {
    if (record->row.bytes > 0 || usage->keeps_deleted) {
        return;
    }
    hash_table_remove(&usage->table, &record->node);
    free(record);
}

void key_usage_drop_deleted(struct key_usage *usage) {
    usage->keeps_deleted = false;
    for (struct hash_node *node = hash_table_walk(&usage->table, NULL), *next; node != NULL;
         node = next) {
        next = hash_table_walk(&usage->table, node);
        drop_if_empty(usage, (struct key_record *)node);
    }
}

void key_usage_clear(struct key_usage *usage) {
    for (struct hash_node *node = hash_table_walk(&usage->table, NULL), *next; node != NULL;
         node = next) {
        next = hash_table_walk(&usage->table, node);
        free(node);
    }
    hash_table_free(&usage->table);
    for (size_t i = 0; i < KEY_LISTS; i++) {
        free(usage->lists[i].items);
    }
    *usage = (struct key_usage){.seed = usage->seed};
}

/* ---- changes --------------------------------------------------------------------------------- */

static void take_out(struct key_usage *usage, struct key_record *record) {
    usage->bytes -= key_record_bytes(record);
    usage->leaving_bytes -= record->is_leaving ? key_record_bytes(record) : 0;
    if (record->list != KEYS_UNLISTED) {
        struct key_records *list = &usage->lists[record->list];
        struct key_record *last = list->items[--list->count];
        list->items[record->position] = last;
        last->position = record->position;
        record->list = KEYS_UNLISTED;
    }
}

static enum key_list list_for(const struct key_usage *usage, const struct key_record *record) {
    const bool expires = record->row.expires_ms != 0;
    if (key_record_bytes(record) == 0 || record->is_leaving) {
        return KEYS_UNLISTED;
    }
    if (database_set_has(&usage->spared, database_of(key_record_name(record)))) {
        return expires ? KEYS_SPARED : KEYS_UNLISTED;
    }
    return expires ? KEYS_EXPIRING : KEYS_LASTING;
}

static void put_back(struct key_usage *usage, struct key_record *record) {
    usage->bytes += key_record_bytes(record);
    usage->leaving_bytes += record->is_leaving ? key_record_bytes(record) : 0;
    record->list = (uint8_t)list_for(usage, record);
    if (record->list != KEYS_UNLISTED) {
        struct key_records *list = &usage->lists[record->list];
        record->position = list->count;
        list->items[list->count++] = record;
    }
    drop_if_empty(usage, record);
}

void key_usage_spare(struct key_usage *usage, const struct database_set *databases) {
    usage->spared = *databases;
    for (struct hash_node *node = hash_table_walk(&usage->table, NULL), *next; node != NULL;
         node = next) {
        next = hash_table_walk(&usage->table, node);
        take_out(usage, (struct key_record *)node);
        put_back(usage, (struct key_record *)node);
    }
}

void key_usage_set_leaving(struct key_usage *usage, struct key_record *record, bool is_leaving) {
    take_out(usage, record);
    record->is_leaving = is_leaving;
    put_back(usage, record);
}

static void set_row(struct key_usage *usage, struct key_record *record,
                    const struct row_usage *row) {
    take_out(usage, record);
    record->is_leaving &= row->digest == record->row.digest;
    record->row = *row;
    put_back(usage, record);
}

void key_usage_forget(struct key_usage *usage, struct key_record *record) {
    set_row(usage, record, &(struct row_usage){0});
}

enum rd_err key_usage_store(struct key_usage *usage, struct resp_slice key,
                            const struct row_usage *row, struct prng *prng) {
    if (row->bytes == 0 && !usage->keeps_deleted && key_usage_find(usage, key) == NULL) {
        return RD_OK;
    }
    struct key_record *record = open_record(usage, key);
    if (record == NULL) {
        return RD_ENOMEM;
    }
    if (record->row.bytes == 0) {
        record->frequency = KEY_USAGE_FIRST_FREQUENCY;
        record->used_ms = row->written_ms;
    } else if (row->written_ms > record->row.written_ms) {
        key_record_use(record, row->written_ms, prng);
    }
    set_row(usage, record, row);
    return RD_OK;
}
