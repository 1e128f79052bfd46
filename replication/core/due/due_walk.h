/* A walk over the rows at which something is due, in order of time, page by page: what the reaper's passes have in common. */
#ifndef RD_REPLICATION_CORE_DUE_DUE_WALK_H
#define RD_REPLICATION_CORE_DUE_DUE_WALK_H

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

/* Goes back so that all rows that are due after `after_ms` are met; 0: all. Some that are due at
 * that very time may be met too, since no key is the first of a slot. Frees what the walk owns:
 * with 0 it is the end of it, too. */
void due_walk_rewind(struct due_walk *walk, uint64_t after_ms);

/* Asks for the next page, of at most `max_rows` rows that are due until `before_ms`. `max_bytes` of values, about; 0: their names will do. */
void due_walk_ask(struct due_walk *walk, struct core *core, uint64_t before_ms, uint32_t max_rows,
                  uint32_t max_bytes);

/* True if the page with `token` is the one that was asked for; then it is no longer awaited. */
bool due_walk_is_answered(struct due_walk *walk, uint64_t token);

/* The walk is to go on behind `row`. False: there is no memory for it. */
bool due_walk_pass(struct due_walk *walk, const struct scanned_row *row);

#endif
