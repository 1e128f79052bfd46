/* A walk over the rows at which something is due, in order of time, page by page: what the reaper's passes have in common. */
#ifndef RD_REPLICATION_CORE_DUE_WALK_H
#define RD_REPLICATION_CORE_DUE_WALK_H

#include "replication/core/core.h"

struct due_walk {
    enum scan_user user; /* who gets the pages */
    bool walking;        /* a pass is under way; said by its owner */
    bool scanning;       /* a page of it was asked for */
    uint64_t token;
    uint64_t after_ms; /* the walk goes on behind this row */
    uint16_t after_slot;
    struct blob *after; /* owned; NULL: from the start */
};

/* Goes back to the start, or, if that is not 0, to about the first row that is due at `from_ms`. Frees what the walk owns: with 0 it is the end of it, too. */
void due_walk_rewind(struct due_walk *walk, uint64_t from_ms);

/* Asks for the next page, of at most `max_rows` rows that are due until `before_ms`. `max_bytes` of values, about; 0: their names will do. */
void due_walk_ask(struct due_walk *walk, struct core *core, uint64_t before_ms, uint32_t max_rows,
                  uint32_t max_bytes);

/* True if the page with `token` is the one that was asked for; then it is no longer awaited. */
bool due_walk_is_answered(struct due_walk *walk, uint64_t token);

/* The walk is to go on behind `row`. False: there is no memory for it. */
bool due_walk_pass(struct due_walk *walk, const struct scanned_row *row);

/* The keys of one database that expire: how many, and their TTLs added up. */
struct due_sum {
    uint64_t keys, ttl_ms;
};

/* These sums by database number, up to the highest database that has such a key. */
struct due_sums {
    struct due_sum *items; /* owned */
    uint32_t count;
};

/* How many keys of this node expire, counted by one walk after the other: the figure is that of the last whole one, some seconds old, or
 * minutes with millions of such keys. */
struct due_count {
    struct due_walk walk;
    bool wanted; /* somebody wants to know (node_count_expiring) */
    uint64_t began_us, asked_us, next_us;
    struct due_sums so_far, last; /* of the walk under way, and of the last whole one */
    uint64_t mean_ms;             /* the average TTL in `last`, over all databases */
};

/* Frees what the count owns. */
void due_count_free(struct due_count *count);

/* To be called about each PEERS_TICK_US: asks for the next page, if it is time. */
void due_count_tick(struct due_count *count, struct core *core);

/* A page of a scan. False: it is another walk's. */
bool due_count_scanned(struct due_count *count, struct core *core, uint64_t token, enum rd_err err,
                       const struct scanned_row *rows, size_t row_count, bool end);

#endif
