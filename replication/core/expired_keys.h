/* The keys that have expired, but that this node's store still counts.
 *
 * Nothing is written when a key expires: its row stays live until it becomes a husk, a minute later
 * (reap/husks.h). DBSIZE and INFO subtract the keys of this set, which reap/expired_walk.h finds.
 *
 * A key leaves the set whenever its row is stored. So the set needs to know nothing of old rows,
 * and adding a key twice does no harm. It has only a hash of each key. */
#ifndef RD_REPLICATION_CORE_EXPIRED_KEYS_H
#define RD_REPLICATION_CORE_EXPIRED_KEYS_H

#include "replication/core/store_port.h"
#include "replication/core/usage/slot_tally.h"

/* A further key is counted until it is a husk. So many take up to 64 MB. */
#define EXPIRED_KEYS_MOST 3000000

/* Like the store, the set keeps the keys of database 0 in a slot apart from the others there. */
enum expired_group : uint8_t { KEYS_OF_DATABASE_0, KEYS_ABOVE, EXPIRED_GROUPS };

/* Zeroed but for the seed: it is empty. */
struct expired_keys {
    struct expired_table *tables; /* owned: by group and slot; NULL until a key is added */
    uint64_t seed;                /* secret: so nobody can choose names that are slow to find */
    uint32_t counts[EXPIRED_GROUPS];
    struct slot_tally scattered; /* KEYS_OF_DATABASE_0, by the database that clients see */
    uint64_t until_ms; /* wall time: the walk has passed, or is passing, rows due until then */
    uint64_t next_ms;  /* no other live row is due before this; 0: not known */
};

/* Empties the set, and frees what it owns. */
void expired_keys_clear(struct expired_keys *keys);

/* Of all groups and slots. */
static inline uint32_t expired_keys_count(const struct expired_keys *keys) {
    return keys->counts[KEYS_OF_DATABASE_0] + keys->counts[KEYS_ABOVE];
}

/* Adds a key whose row is live, unless the set is full or there is no memory. */
void expired_keys_add(struct expired_keys *keys, const struct row_name *row);

/* Takes a key out, if it is there. */
void expired_keys_remove(struct expired_keys *keys, const struct row_name *row);

/* Takes out the spread keys of a database, or for 0 the keys of the sharded one. */
void expired_keys_drop_scattered(struct expired_keys *keys, uint32_t database);

/* Takes out the keys of a database that are not spread. */
void expired_keys_drop_database(struct expired_keys *keys, uint32_t database);

/* How many keys of `group` can be read in these slots, if the store counts `stored`. */
uint64_t expired_keys_correct(const struct expired_keys *keys, enum expired_group group,
                              uint16_t first_slot, uint16_t last_slot, uint64_t stored);

#endif
