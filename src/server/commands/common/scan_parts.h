/* The parts in which a database with spread prefixes is walked: its whole keys, its spread keys,
 * and, while some move back, its whole keys again. So a key that moves is met where it was, or
 * later where it goes.
 *
 * Within a walk a cursor has its part above the bits of the node's cursor. A client's cursor stays
 * below 2^53, since some libraries keep it in a double. It also has the *epoch* of the record, and
 * the walk begins anew if that has changed:
 *
 *     whole parts    the slot, which is known, is replaced by the epoch and the part
 *     spread part    2^52 is added, and the epoch replaces the lowest bits of the place */
#ifndef RD_SERVER_COMMANDS_COMMON_SCAN_PARTS_H
#define RD_SERVER_COMMANDS_COMMON_SCAN_PARTS_H

#include "exec/table/transactions/key_listing.h"
#include "server/clients/client_types.h"

/* Zeroed: there is one part, and cursors are the node's. */
struct scan_parts {
    uint32_t database;
    uint64_t epoch;            /* 0: nothing was ever spread */
    bool has_spread, has_last; /* there is a second part; a third one */
    bool moves;                /* a key may be met twice */
    bool is_exact;             /* the walk goes on from keys, and no client gets its cursor */
    uint16_t first_slot;       /* of the spread part, the next time that it begins */
    enum partitioner partitioner;
};

/* Fills `*parts`, but for `first_slot`, for a walk in a database above 0. Returns the walk's cursor
 * for `cursor`, which is a client's unless the walk `is_exact`. */
uint64_t scan_parts_begin(struct scan_parts *parts, const struct call *call,
                          const struct key_listing *asked, uint64_t cursor, bool is_exact);

/* For RANDOMKEY, before that: has the spread part begin at a random slot. Returns the cursor of
 * that place if the walk is to begin there, and else 0. */
uint64_t scan_parts_draw(struct scan_parts *parts, const struct call *call, uint32_t database);

/* Makes `request`, which is about the whole keys and has the walk's cursor, one about its part. */
void scan_parts_aim(const struct scan_parts *parts, struct client_request *request);

/* The walk's cursor behind a page that began at `cursor`, and for which the node replied `next`. */
uint64_t scan_parts_advance(struct scan_parts *parts, uint64_t cursor, uint64_t next);

/* True if a stored key of that page is to be left out, because the next page, which begins at
 * `cursor`, has it again. */
bool scan_parts_repeats(const struct scan_parts *parts, uint64_t cursor, struct resp_slice key);

/* What a client gets for the walk's cursor. */
uint64_t scan_parts_show(const struct scan_parts *parts, uint64_t cursor);

/* Leaves each of `*count` names, which client_reply_add_key has packed, once. Error: RD_ENOMEM,
 * nothing changed. */
enum rd_err scan_parts_make_unique(struct buf *names, size_t *count);

#endif
