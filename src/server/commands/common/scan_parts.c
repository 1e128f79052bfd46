/* Cursors over whole and spread keys. See scan_parts.h. */
#include "server/commands/common/scan_parts.h"

#include <stdlib.h>

#include "base/hash.h"
#include "exec/types/key_prefix.h"
#include "replication/core/scan_page.h"
#include "replication/values/ring/database.h"
#include "server/clients/calls/call.h"
#include "server/config/config.h"
#include "server/server.h"

#define PART_SHIFT 52
#define NODE_MASK ((UINT64_C(1) << PART_SHIFT) - 1)
#define PLACE_MASK ((UINT64_C(1) << CLIENT_CURSOR_SLOT_SHIFT) - 1)
#define EPOCH_MASK UINT64_C(0xff) /* in a cursor of the spread part */

static_assert((uint64_t)SLOT_COUNT << CLIENT_CURSOR_SLOT_SHIFT == NODE_MASK + 1,
              "the part stands right above the node's cursor");

enum part { PART_WHOLE, PART_SPREAD, PART_LAST };

static uint64_t cursor_in(enum part part, uint64_t node_cursor) {
    return (uint64_t)part << PART_SHIFT | node_cursor;
}

static enum part part_of(uint64_t cursor) {
    return (enum part)(cursor >> PART_SHIFT);
}

/* What stands for the slot in a client's cursor of a whole part; never 0. */
static uint64_t tag_of(const struct scan_parts *parts, enum part part) {
    return 1 + (database_slot(parts->database) - 1 + 2 * parts->epoch + (part == PART_LAST)) %
                   (SLOT_COUNT - 1);
}

static uint64_t read_cursor(const struct scan_parts *parts, uint64_t cursor) {
    const uint64_t tag = cursor >> CLIENT_CURSOR_SLOT_SHIFT;
    const uint64_t whole = (uint64_t)database_slot(parts->database) << CLIENT_CURSOR_SLOT_SHIFT |
                           (cursor & PLACE_MASK);
    if (cursor >> PART_SHIFT == PART_SPREAD) {
        return ((cursor ^ parts->epoch) & EPOCH_MASK) == 0 ? cursor & ~EPOCH_MASK : 0;
    }
    if (tag == tag_of(parts, PART_LAST)) {
        return cursor_in(PART_LAST, whole);
    }
    return tag == tag_of(parts, PART_WHOLE) ? whole : 0;
}

uint64_t scan_parts_show(const struct scan_parts *parts, uint64_t cursor) {
    if (parts->epoch == 0 || cursor == 0) {
        return cursor;
    }
    return part_of(cursor) == PART_SPREAD
               ? cursor | (parts->epoch & EPOCH_MASK)
               : tag_of(parts, part_of(cursor)) << CLIENT_CURSOR_SLOT_SHIFT | (cursor & PLACE_MASK);
}

/* Only a script lists keys of a held prefix. These may begin to move either way. */
uint64_t scan_parts_begin(struct scan_parts *parts, const struct call *call,
                          const struct key_listing *asked, uint64_t cursor, bool is_exact) {
    const struct spread_record *record = call->clients->spread.record;
    const struct resp_slice prefix = key_prefix_of_pattern(asked->pattern);
    if (record->stage == SPREAD_UNUSED) {
        return cursor;
    }
    parts->database = asked->database;
    parts->epoch = record->number * SPREAD_DONE + record->stage;
    parts->is_exact = is_exact;
    parts->partitioner = (enum partitioner)call_server(call)->config->partitioner;
    for (uint32_t i = 0; i < record->count; i++) {
        const struct spread_rule *rule = &record->rules[i];
        if (rule->database == asked->database &&
            key_prefix_overlaps(spread_rule_prefix(rule), prefix)) {
            parts->has_spread = true;
            parts->has_last |= rule->state == SPREAD_MOVES_BACK || rule->is_held;
            parts->moves |= spread_rule_moves(rule) || rule->is_held;
        }
    }
    return is_exact ? cursor : read_cursor(parts, cursor);
}

uint64_t scan_parts_draw(struct scan_parts *parts, const struct call *call, uint32_t database) {
    uint32_t chance = 0;
    if (!spread_summarize(call->clients->spread.record, database).has_spread_keys) {
        return 0;
    }
    hash_random_bytes(&chance, sizeof chance);
    const uint16_t slot = (uint16_t)(chance / 2 % SLOT_COUNT);
    if (chance % 2 == 0) {
        return cursor_in(PART_SPREAD, (uint64_t)slot << CLIENT_CURSOR_SLOT_SHIFT);
    }
    parts->first_slot = slot;
    return 0;
}

void scan_parts_aim(const struct scan_parts *parts, struct client_request *request) {
    if (parts->epoch == 0) {
        return;
    }
    if (part_of(request->cursor) == PART_SPREAD) {
        request->database = 0;
        request->spread_of = parts->database;
        request->last_slot = SLOT_COUNT - 1;
    }
    request->cursor &= NODE_MASK;
}

uint64_t scan_parts_advance(struct scan_parts *parts, uint64_t cursor, uint64_t next) {
    const enum part part = part_of(cursor);
    if (parts->epoch == 0) {
        return next;
    }
    if (next != 0) {
        return cursor_in(part, part == PART_SPREAD && !parts->is_exact ? next & ~EPOCH_MASK : next);
    }
    if (part == PART_WHOLE && parts->has_spread) {
        const uint64_t slot = parts->first_slot;
        parts->first_slot = 0;
        return cursor_in(PART_SPREAD, slot << CLIENT_CURSOR_SLOT_SHIFT);
    }
    return part == PART_SPREAD && parts->has_last
               ? cursor_in(PART_LAST, (uint64_t)database_slot(parts->database)
                                          << CLIENT_CURSOR_SLOT_SHIFT)
               : 0;
}

/* The place in the cursor was rounded down. */
bool scan_parts_repeats(const struct scan_parts *parts, uint64_t cursor, struct resp_slice key) {
    if (parts->epoch == 0 || parts->is_exact || part_of(cursor) != PART_SPREAD ||
        database_spread_of(key) == 0) {
        return false;
    }
    const uint16_t slot = slot_of_key(parts->partitioner, key.data, key.len);
    return ((uint64_t)slot << CLIENT_CURSOR_SLOT_SHIFT | scan_cursor_place(slot, key)) >
           (cursor & NODE_MASK);
}

static int compare_names(const void *a, const void *b) {
    return resp_slice_compare(*(const struct resp_slice *)a, *(const struct resp_slice *)b);
}

enum rd_err scan_parts_make_unique(struct buf *names, size_t *count) {
    struct resp_slice *sorted = calloc(*count + 1, sizeof *sorted);
    struct buf unique = {0};
    size_t kept = 0;
    size_t at = 0;
    if (sorted == NULL) {
        return RD_ENOMEM;
    }
    for (size_t i = 0; i < *count; i++) {
        (void)client_reply_next_key(names, &at, &sorted[i]);
    }
    qsort(sorted, *count, sizeof *sorted, compare_names);
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < *count && err == RD_OK; i++) {
        if (i == 0 || !resp_slice_equal(sorted[i - 1], sorted[i])) {
            err = client_reply_add_key(&unique, sorted[i]);
            kept++;
        }
    }
    free(sorted);
    buf_free(err == RD_OK ? names : &unique);
    if (err == RD_OK) {
        *names = unique;
        *count = kept;
    }
    return err;
}
