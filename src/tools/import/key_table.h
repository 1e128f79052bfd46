/* What a replay remembers of single keys. A key takes no memory unless it expires, is large, is
 * left out, or is in one of these states:
 *
 *   stale      The cluster may not have what the source has.
 *   unchecked  A replayed command has written it, and it has not been compared since.
 *   unsure     The outcome of a write is not known. A node that is down may hold that write, and
 *              spread it later.
 *
 * Such a key waits in one queue; recheck.h works them off. */
#ifndef RD_TOOLS_IMPORT_KEY_TABLE_H
#define RD_TOOLS_IMPORT_KEY_TABLE_H

#include "tools/import/source/source_command.h"

#define HASH_NONFATAL_OOM 1
#include <uthash.h>

#define KEY_TABLE_LARGE_BYTES ((size_t)64 << 10)          /* of a payload */
#define KEY_TABLE_MOST_UNCHECKED_BYTES ((size_t)64 << 20) /* of their entries */

/* All zero for a key that is not in the table. Expiries are since 1970; 0: never. */
struct key_facts {
    uint64_t key_ms;     /* the key expires no earlier */
    uint64_t field_ms;   /* no field of it expires earlier */
    uint64_t written_ms; /* of an unchecked key: monotonic time of its last write; else 0 */
    uint32_t large_kb;   /* key_table_large_kb of the payload that was seen last */
    bool is_stale, is_unsure;
    bool is_left_out; /* it has been listed, since Redynamo does not have its type */
};

enum key_queue {
    KEY_QUEUE_STALE,     /* stale and not large */
    KEY_QUEUE_UNCHECKED, /* only unchecked and not large; in the order of their last writes */
    KEY_QUEUE_LARGE,     /* large, and stale or only unchecked */
    KEY_QUEUE_UNSURE,    /* unsure and not stale */
    KEY_QUEUE_COUNT
};

struct key_entry {
    struct key_facts facts;
    struct source_key key;
    struct key_entry *prev, *next; /* in its queue */
    UT_hash_handle hh;             /* hh.next: among all */
    uint8_t id[];                  /* private: the database and the name */
};

/* Zeroed: empty. Others may walk over its entries while it does not change. */
struct key_table {
    struct key_entry *all;
    struct key_entry *queues[KEY_QUEUE_COUNT]; /* the key that has waited longest comes first */
    size_t counts[KEY_QUEUE_COUNT];
    size_t stale_count; /* large ones too */
    /* The unchecked keys took too much memory, so all keys count as unchecked, and none is marked.
     * The caller clears this when it begins to compare all keys. */
    bool has_overflowed;
    bool lacks_memory;      /* a call has failed, so the table cannot be trusted */
    size_t unchecked_bytes; /* private, like the next */
    struct buf id;
};

/* The earlier of two expiries. */
static inline uint64_t key_table_earlier(uint64_t a_ms, uint64_t b_ms) {
    return a_ms == 0 || (b_ms != 0 && b_ms < a_ms) ? b_ms : a_ms;
}

/* The size of a large payload; 0 for any other. */
static inline uint32_t key_table_large_kb(struct resp_slice payload) {
    return payload.len < KEY_TABLE_LARGE_BYTES ? 0 : (uint32_t)(payload.len >> 10);
}

/* What is known of a key. */
struct key_facts key_table_get(struct key_table *table, struct source_key key);

/* Replaces that. Copies the name. */
void key_table_set(struct key_table *table, struct source_key key, struct key_facts facts);

/* Makes a key stale. */
void key_table_mark_stale(struct key_table *table, struct source_key key);

/* Makes a key unsure, or takes that back. */
void key_table_set_unsure(struct key_table *table, struct source_key key, bool is_unsure);

/* How many keys are in all queues together. */
size_t key_table_count_waiting(const struct key_table *table);

/* Forgets the keys of one database, as FLUSHDB does. Unsure ones stay unsure: a flush removes only
 * the writes that it has seen. */
void key_table_clear(struct key_table *table, uint64_t db);

/* Frees all; the table is empty again. */
void key_table_free(struct key_table *table);

#endif
