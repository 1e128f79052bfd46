/* What a node knows of each key that counts toward a limit: its size, and how it is used.
 *
 * It is kept in memory only. replication/eviction fills it, and chooses from it what to evict.
 *
 * The records are listed by database, so that a flush empties the lists in one step. The records of
 * its keys stay in the table, *flushed*: they count as absent, and go with their rows. */
#ifndef RD_REPLICATION_CORE_USAGE_KEY_USAGE_H
#define RD_REPLICATION_CORE_USAGE_KEY_USAGE_H

#include <stdint.h>

#include "base/err.h"
#include "base/hash_table.h"
#include "base/prng.h"
#include "replication/core/usage/size_limit.h"
#include "replication/values/ring/database_set.h"
#include "resp/slice.h"

/* The frequency of a new key, and how long a key must be idle for it to fall by one. */
#define KEY_USAGE_FIRST_FREQUENCY 5
#define KEY_USAGE_DECAY_MS 60000

/* A stored row. Times are wall ms. Zeroed: there is none, or it is a tombstone. */
struct row_usage {
    uint64_t bytes; /* of its key and its value */
    uint64_t digest;
    uint64_t written_ms;
    uint64_t expires_ms; /* 0: never */
};

/* Keys with a TTL are listed apart, since the volatile policies choose only among them. Keys
 * that are never evicted are in KEYS_SPARED if they have a TTL, and otherwise in KEYS_OTHER, as are
 * those that are deleted or leaving. */
enum key_list : uint8_t { KEYS_EXPIRING, KEYS_LASTING, KEYS_SPARED, KEYS_OTHER, KEY_LISTS };

struct key_record {
    struct hash_node node;
    struct row_usage row;
    uint64_t used_ms;  /* when it was last read or written */
    uint32_t position; /* in its list */
    uint32_t key_len;
    uint16_t group; /* its index in `groups` */
    enum key_list list;
    uint8_t frequency; /* as of `used_ms`; logarithmic, as in Redis */
    bool is_leaving;   /* its eviction is under way */
    uint8_t key[];
};

/* Of some keys. */
struct usage_sums {
    uint64_t bytes;
    uint64_t leaving_bytes;     /* of those that are leaving */
    uint32_t listed[KEY_LISTS]; /* the lengths of their lists */
};

/* A *group*: the keys of one database as clients see it, so with those that are spread. */
struct database_usage {
    struct key_record **lists[KEY_LISTS]; /* owned; the records are borrowed */
    struct usage_sums sums;
    uint32_t record_count; /* with the flushed ones */
    uint32_t capacity;     /* of each list */
    uint32_t database;
    bool is_apart; /* it has a limit of its own */
    uint64_t evicted_count;
    uint64_t measured_bytes, measuring_bytes; /* without a limit (eviction/census.h) */
};

/* Zeroed but for `seed`: it is empty. */
struct key_usage {
    uint64_t seed;                 /* of the hashes */
    struct hash_table table;       /* the records are owned */
    struct database_usage *groups; /* owned: one for each database that has had a key */
    uint16_t *group_numbers; /* owned: by database, one more than its index; NULL: all are 0 */
    uint16_t group_count;
    struct usage_sums others;   /* of the groups that are not apart */
    uint32_t flushed_count;     /* of the records */
    uint64_t arrived_count;     /* keys that came long after they were written, for recall.h */
    bool keeps_deleted;         /* deleted rows keep their records, until key_usage_drop_deleted */
    struct database_set spared; /* their keys are never evicted */
    struct database_set apart;
};

/* The record's key; borrowed. */
static inline struct resp_slice key_record_name(const struct key_record *record) {
    return (struct resp_slice){record->key, record->key_len};
}

/* What the record adds to `bytes`. */
static inline uint64_t key_record_bytes(const struct key_record *record) {
    return record->row.bytes;
}

/* Its frequency at `wall_ms`. */
uint8_t key_record_frequency(const struct key_record *record, uint64_t wall_ms);

/* By chance, as often as one more use should change a counter that stands at `frequency`. */
bool key_frequency_moves(uint64_t frequency, struct prng *prng);

/* Notes that the key was read or written at `wall_ms`. */
void key_record_use(struct key_record *record, uint64_t wall_ms, struct prng *prng);

/* Adds what another replica knows: the key was last used at `used_ms`, with that frequency. */
void key_record_merge_use(struct key_record *record, uint64_t used_ms, uint8_t frequency);

/* Frees all records; it is empty afterwards. The same databases stay apart. */
void key_usage_clear(struct key_usage *usage);

/* The record of `key`, or NULL. Borrowed until that key is stored again. */
struct key_record *key_usage_find(const struct key_usage *usage, struct resp_slice key);

/* The group of `database`, or NULL. Borrowed until a group is added. */
struct database_usage *key_usage_group(const struct key_usage *usage, uint32_t database);

/* The same, but adds it if need be. NULL: out of memory. */
struct database_usage *key_usage_make_group(struct key_usage *usage, uint32_t database);

/* The sums of `database`, which may be OTHER_DATABASES. Borrowed as a group is. */
const struct usage_sums *key_usage_sums(const struct key_usage *usage, uint32_t database);

/* Draws `count` different records at random from the lists first..last of `database`, which may be
 * OTHER_DATABASES, or all if there are fewer. Returns how many `out` has got. They are borrowed as
 * from key_usage_find. */
size_t key_usage_sample(const struct key_usage *usage, uint32_t database, enum key_list first,
                        enum key_list last, size_t count, struct prng *prng,
                        struct key_record **out);

/* Notes what is stored under `key` (copied). A newer write counts as a use. Error: RD_ENOMEM,
 * nothing is counted differently. */
enum rd_err key_usage_store(struct key_usage *usage, struct resp_slice key,
                            const struct row_usage *row, struct prng *prng);

/* Spares the keys of these databases (copied) from now on, until key_usage_clear. */
void key_usage_spare(struct key_usage *usage, const struct database_set *databases);

/* Leaves these databases (copied), and no others, out of OTHER_DATABASES. */
void key_usage_set_apart(struct key_usage *usage, const struct database_set *databases);

/* Frees the records of OTHER_DATABASES. */
void key_usage_drop_others(struct key_usage *usage);

/* Marks a listed key as leaving, or takes that back. */
void key_usage_set_leaving(struct key_usage *usage, struct key_record *record, bool is_leaving);

/* Stops counting a key, as if its row was deleted. The record may be freed. */
void key_usage_forget(struct key_usage *usage, struct key_record *record);

/* Stops counting all keys of `database`. Its time does not depend on their number. */
void key_usage_flush(struct key_usage *usage, uint32_t database);

/* Counts the keys of all flushed records again: their rows have turned out to be newer. */
void key_usage_revive(struct key_usage *usage);

/* Frees the records that `keeps_deleted` has kept, and clears that. */
void key_usage_drop_deleted(struct key_usage *usage);

#endif
