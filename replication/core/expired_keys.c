/* The set of expired keys: a hash table with linear probing for each slot. See expired_keys.h.
 *
 * Invariants: (1) `counts` are the sums of the tables' counts; (2) a table always has a free cell;
 * (3) no free cell lies between a hash and the cell at which the search for it begins. */
#include "replication/core/expired_keys.h"

#include <stdlib.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/values/ring/database.h"
#include "replication/values/ring/slot.h"

#define FEWEST_CELLS 4
#define SHRINK_SHARE 8 /* a table is halved when so small a part of it is used */
#define HASH_BITS 50   /* of a cell; those above have the database of a spread key */
#define TABLES ((size_t)EXPIRED_GROUPS * SLOT_COUNT)

static_assert(DATABASE_MOST <= 1 << (64 - HASH_BITS), "a cell has room for the database");

struct expired_table {
    uint64_t *cells; /* owned; 0: free */
    uint32_t size;   /* 0, or a power of two */
    uint32_t count;
};

static enum expired_group group_of(const struct row_name *row) {
    return database_of(row->key) != 0 ? KEYS_ABOVE : KEYS_OF_DATABASE_0;
}

static struct expired_table *table_of(const struct expired_keys *keys, enum expired_group group,
                                      uint16_t slot) {
    return &keys->tables[(size_t)group * SLOT_COUNT + slot];
}

static uint64_t hash_of(const struct expired_keys *keys, const struct row_name *row) {
    const uint64_t hash = hash_xxh64(row->key.data, row->key.len, keys->seed);
    return (uint64_t)database_spread_of(row->key) << HASH_BITS | most(hash >> (64 - HASH_BITS), 1);
}

/* The cell that has `hash`, or else the free one that is to take it. */
static uint32_t find(const struct expired_table *table, uint64_t hash) {
    const uint32_t mask = table->size - 1;
    uint32_t at = (uint32_t)hash & mask;
    while (table->cells[at] != 0 && table->cells[at] != hash) {
        at = (at + 1) & mask;
    }
    return at;
}

/* False: there is no memory, and nothing has changed. */
static bool resize(struct expired_table *table, uint32_t size) {
    const struct expired_table resized = {calloc(size, sizeof *table->cells), size, table->count};
    if (resized.cells == nullptr) {
        return false;
    }
    for (uint32_t i = 0; i < table->size; i++) {
        if (table->cells[i] != 0) {
            resized.cells[find(&resized, table->cells[i])] = table->cells[i];
        }
    }
    free(table->cells);
    *table = resized;
    return true;
}

static void clear_table(struct expired_table *table) {
    free(table->cells);
    *table = (struct expired_table){};
}

void expired_keys_clear(struct expired_keys *keys) {
    for (size_t i = 0; keys->tables != nullptr && i < TABLES; i++) {
        free(keys->tables[i].cells);
    }
    free(keys->tables);
    slot_tally_clear(&keys->scattered);
    *keys = (struct expired_keys){.seed = keys->seed};
}

/* Without memory the key counts until it is a husk. */
static void tally(struct expired_keys *keys, const struct row_name *row, bool adds) {
    if (group_of(row) == KEYS_OF_DATABASE_0) {
        (void)slot_tally_change(&keys->scattered, database_spread_of(row->key), row->slot, adds);
    }
}

void expired_keys_add(struct expired_keys *keys, const struct row_name *row) {
    if (keys->tables == nullptr) {
        keys->tables = calloc(TABLES, sizeof *keys->tables);
    }
    if (keys->tables == nullptr || expired_keys_count(keys) >= EXPIRED_KEYS_MOST) {
        return;
    }
    struct expired_table *table = table_of(keys, group_of(row), row->slot);
    if (table->count >= table->size - table->size / 4 &&
        !resize(table, (uint32_t)most(2 * (uint64_t)table->size, FEWEST_CELLS))) {
        return;
    }
    const uint64_t hash = hash_of(keys, row);
    uint64_t *cell = &table->cells[find(table, hash)];
    if (*cell == 0) {
        *cell = hash;
        table->count++;
        keys->counts[group_of(row)]++;
        tally(keys, row, true);
    }
}

/* The hashes behind a cell that becomes free are placed anew, to keep invariant 3. */
static void free_cell(struct expired_table *table, uint32_t cell) {
    const uint32_t mask = table->size - 1;
    table->cells[cell] = 0;
    table->count--;
    for (uint32_t at = (cell + 1) & mask; table->cells[at] != 0; at = (at + 1) & mask) {
        const uint64_t hash = table->cells[at];
        table->cells[at] = 0;
        table->cells[find(table, hash)] = hash;
    }
}

void expired_keys_remove(struct expired_keys *keys, const struct row_name *row) {
    const enum expired_group group = group_of(row);
    struct expired_table *table =
        keys->counts[group] > 0 ? table_of(keys, group, row->slot) : nullptr;
    if (table == nullptr || table->count == 0) {
        return;
    }
    const uint32_t cell = find(table, hash_of(keys, row));
    if (table->cells[cell] == 0) {
        return;
    }
    free_cell(table, cell);
    keys->counts[group]--;
    tally(keys, row, false);
    if (table->count == 0) {
        clear_table(table);
    } else if (table->count <= table->size / SHRINK_SHARE) {
        (void)resize(table, table->size / 2);
    }
}

/* free_cell may move a later hash into the cell, which is therefore looked at again. */
static void drop_from_table(struct expired_table *table, uint32_t database) {
    for (uint32_t at = 0; at < table->size;) {
        if (table->cells[at] != 0 && table->cells[at] >> HASH_BITS == database) {
            free_cell(table, at);
        } else {
            at++;
        }
    }
    if (table->count == 0) {
        clear_table(table);
    }
}

void expired_keys_drop_scattered(struct expired_keys *keys, uint32_t database) {
    slot_tally_drop(&keys->scattered, database);
    for (uint32_t slot = 0; slot < SLOT_COUNT && keys->counts[KEYS_OF_DATABASE_0] > 0; slot++) {
        struct expired_table *table = table_of(keys, KEYS_OF_DATABASE_0, (uint16_t)slot);
        keys->counts[KEYS_OF_DATABASE_0] -= table->count;
        drop_from_table(table, database);
        keys->counts[KEYS_OF_DATABASE_0] += table->count;
    }
}

void expired_keys_drop_database(struct expired_keys *keys, uint32_t database) {
    if (database == 0) {
        expired_keys_drop_scattered(keys, 0);
    }
    if (database != 0 && keys->counts[KEYS_ABOVE] > 0) {
        struct expired_table *table = table_of(keys, KEYS_ABOVE, database_slot(database));
        keys->counts[KEYS_ABOVE] -= table->count;
        clear_table(table);
    }
}

uint64_t expired_keys_correct(const struct expired_keys *keys, enum expired_group group,
                              uint16_t first_slot, uint16_t last_slot, uint64_t stored) {
    uint64_t expired = 0;
    for (uint32_t slot = first_slot; keys->counts[group] > 0 && slot <= last_slot; slot++) {
        expired += table_of(keys, group, (uint16_t)slot)->count;
    }
    return stored - least(stored, expired);
}
