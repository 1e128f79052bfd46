/* What a replay remembers of single keys: when they expire, and whether they are *stale*, which
 * means that the cluster may not have what the source has. Other keys take no memory. */
#ifndef RD_TOOLS_IMPORT_KEY_TABLE_H
#define RD_TOOLS_IMPORT_KEY_TABLE_H

#include "tools/import/source_command.h"

#define HASH_NONFATAL_OOM 1
#include <uthash.h>

/* All zero for a key that is not in the table. Times are since 1970; 0: never. */
struct key_facts {
    uint64_t key_ms;   /* the key expires no earlier */
    uint64_t field_ms; /* no field of it expires earlier */
    bool is_stale;
};

struct key_entry {
    struct key_facts facts;
    struct source_key key;
    struct key_entry *prev, *next; /* among the stale ones */
    UT_hash_handle hh;             /* hh.next: among all */
    uint8_t id[];                  /* private: the database and the name */
};

/* Zeroed: empty. Others may walk over its entries while it does not change. */
struct key_table {
    struct key_entry *all;
    struct key_entry *stale; /* the one that has been stale for longest comes first */
    size_t stale_count;
    struct buf id;     /* private */
    bool lacks_memory; /* a call has failed, so the table cannot be trusted */
};

/* The earlier of two expiries. */
static inline uint64_t key_table_earlier(uint64_t a_ms, uint64_t b_ms) {
    return a_ms == 0 || (b_ms != 0 && b_ms < a_ms) ? b_ms : a_ms;
}

/* What is known of a key. */
struct key_facts key_table_get(struct key_table *table, struct source_key key);

/* Replaces that. Copies the name. */
void key_table_set(struct key_table *table, struct source_key key, struct key_facts facts);

/* Makes a key stale. */
void key_table_mark_stale(struct key_table *table, struct source_key key);

/* Forgets the keys of one database, as FLUSHDB does. */
void key_table_clear(struct key_table *table, uint64_t db);

/* Frees all; the table is empty again. */
void key_table_free(struct key_table *table);

#endif
