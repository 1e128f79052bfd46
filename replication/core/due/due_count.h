/* How many keys of this node have a TTL, by database, for INFO.
 *
 * A walk over the rows that are not due yet counts them, and each row that is stored corrects the
 * count at once. Nothing is stored when a key expires, so the walk is repeated: a key that has
 * expired leaves the count a second or two later, or minutes later among millions of such keys.
 *
 * The row of a hash is also due for its fields, which only its value tells. To read all values is
 * dear, so a walk does that only if such a hash is known. The first one looks for them in a sample
 * of its pages, so after a start a few of them among many thousands of keys may count. */
#ifndef RD_REPLICATION_CORE_DUE_DUE_COUNT_H
#define RD_REPLICATION_CORE_DUE_DUE_COUNT_H

#include "replication/core/due/due_walk.h"

/* Keys that expire: how many, and their TTLs added up. */
struct due_sum {
    int64_t keys;
    double ttl_ms; /* one TTL alone may need 63 bits */
};

/* One such sum for each database, with its spread keys, up to the highest that has such a key. */
struct due_sums {
    struct due_sum *items; /* owned */
    uint32_t count;
    struct due_sum all; /* of all databases */
    uint64_t since_ms;  /* keys that expire after this wall time count, with their TTLs at it */
};

struct due_count {
    struct due_walk walk;
    bool wanted; /* somebody wants to know (node_count_expiring) */
    uint64_t began_us, asked_us, next_us;
    uint64_t pages; /* that the walk under way has asked for */
    bool has_walked;
    bool meets_fields, met_fields; /* it, and the last whole one, found a field with a TTL */
    struct due_sums so_far, last;  /* of the walk under way, and of the last whole one */
    struct due_change *changes;    /* owned: stored while a page is awaited, and too late for it */
};

/* Frees what the count owns. */
void due_count_free(struct due_count *count);

/* To be called about each PEERS_TICK_US: asks for the next page, if it is time. */
void due_count_tick(struct due_count *count, struct core *core);

/* A page of a scan. False: it is another walk's. */
bool due_count_scanned(struct due_count *count, struct core *core, uint64_t token, enum rd_err err,
                       const struct scanned_row *rows, size_t row_count, bool end);

/* A live row that is due at `due_ms` is being stored (`change` 1) or replaced (-1). Without memory
 * the count is wrong until the next walk. */
void due_count_change(struct due_count *count, const struct row_key *at, uint64_t due_ms,
                      int change);

/* All keys of `database` are flushed, the spread ones too. Their rows count no more. */
void due_count_flush(struct due_count *count, uint32_t database);

/* False if no row that is replaced can change the count, or `count` is NULL. */
static inline bool due_count_has_keys(const struct due_count *count) {
    return count != NULL && (count->last.all.keys > 0 || count->walk.walking);
}

/* Returns how many keys of the databases first..last have a TTL, and gives the average of what is
 * left of it at the wall time `now_ms`. */
uint64_t due_count_keys(const struct due_count *count, uint32_t first, uint32_t last,
                        uint64_t now_ms, uint64_t *mean_ttl_ms);

#endif
