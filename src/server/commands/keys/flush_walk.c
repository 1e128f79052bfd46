/* Pages of a flush. See flush_walk.h. */
#include "server/commands/keys/flush_walk.h"

#include <stdio.h>
#include <string.h>

#include "base/bounds.h"
#include "replication/core/strictness.h"
#include "server/clients/calls/call.h"
#include "server/topology.h"

#define PIECE_SLOTS (SLOT_COUNT / FLUSH_WALK_LANES)
#define PAGE_KEYS 256
#define PAGE_TRIES 4

void flush_outcome_fail(struct flush_outcome *outcome, enum rd_err err, const char *text) {
    if (outcome->err == RD_OK && err != RD_OK) {
        outcome->err = err;
        (void)snprintf(outcome->text, sizeof outcome->text, "%s",
                       text != NULL ? text : rd_err_text(err));
    }
}

void flush_outcome_ask(struct flush_outcome *outcome, struct call *call, uint32_t part,
                       struct client_request *request) {
    if (outcome->err == RD_OK) {
        flush_outcome_fail(outcome, call_submit(call, part, request), NULL);
        outcome->open += outcome->err == RD_OK;
    }
}

static void add_piece(struct flush_walk *walk, const struct flush_piece *piece) {
    flush_outcome_fail(walk->outcome, buf_append(&walk->pieces, piece, sizeof *piece), NULL);
}

void flush_walk_add_whole(struct flush_walk *walk, uint32_t database, uint64_t hold) {
    const uint16_t slot = strictness_slot(database);
    add_piece(walk, &(struct flush_piece){
                        .database = database, .hold = hold, .first_slot = slot, .last_slot = slot});
}

void flush_walk_add_scattered(struct flush_walk *walk, struct flush_piece piece) {
    for (uint32_t slot = 0; slot < SLOT_COUNT; slot += PIECE_SLOTS) {
        piece.first_slot = (uint16_t)slot;
        piece.last_slot = (uint16_t)(slot + PIECE_SLOTS - 1);
        add_piece(walk, &piece);
    }
}

static void go_to_slot(struct flush_lane *lane, uint32_t slot) {
    lane->cursor = (uint64_t)slot << CLIENT_CURSOR_SLOT_SHIFT;
    blob_unref(lane->after_key);
    lane->after_key = NULL;
}

/* Finds the slots of the lane's next page. False: its piece has no more. */
static bool find_slots(const struct call *call, struct flush_lane *lane) {
    const uint32_t from = (uint32_t)(lane->cursor >> CLIENT_CURSOR_SLOT_SHIFT);
    uint16_t first = (uint16_t)from;
    uint16_t last = lane->piece.last_slot;
    if (from > last || (lane->piece.only_own_slots &&
                        !topology_own_slots(call->clients->topology, first, 0, &first, &last))) {
        return false;
    }
    if (first != from) {
        go_to_slot(lane, first);
    }
    lane->last_slot = (uint16_t)least(last, lane->piece.last_slot);
    return first <= lane->last_slot;
}

/* False: there is none left. */
static bool take_piece(struct flush_walk *walk, struct flush_lane *lane) {
    if (buf_len(&walk->pieces) == 0) {
        return false;
    }
    memcpy(&lane->piece, buf_data(&walk->pieces), sizeof lane->piece);
    buf_consume(&walk->pieces, sizeof lane->piece);
    go_to_slot(lane, lane->piece.first_slot);
    return true;
}

static void ask_for_page(struct flush_walk *walk, struct call *call, uint32_t part) {
    struct flush_lane *lane = &walk->lanes[part];
    while (!find_slots(call, lane)) {
        if (!take_piece(walk, lane)) {
            return;
        }
    }
    struct client_request request = {.op = CLIENT_FLUSH,
                                     .database = lane->piece.database,
                                     .spread_of = lane->piece.spread_of,
                                     .all_databases = lane->piece.all_databases,
                                     .hold = lane->piece.hold,
                                     .cursor = lane->cursor,
                                     .last_slot = lane->last_slot,
                                     .count = PAGE_KEYS};
    if (lane->after_key != NULL) {
        request.key = lane->after_key->bytes;
        request.key_len = lane->after_key->len;
    }
    flush_outcome_ask(walk->outcome, call, part, &request);
}

void flush_walk_begin(struct flush_walk *walk, struct call *call) {
    for (uint32_t i = 0; i < FLUSH_WALK_LANES && take_piece(walk, &walk->lanes[i]); i++) {
        ask_for_page(walk, call, i);
    }
}

void flush_walk_take(struct flush_walk *walk, struct call *call, uint32_t lane,
                     const struct client_reply *reply) {
    struct flush_lane *at = &walk->lanes[lane];
    walk->outcome->may_have_deleted |= reply->err == RD_EUNKNOWN;
    if (reply->err == RD_OK) {
        walk->outcome->deleted += reply->number;
        at->failures = 0;
        go_to_slot(at, at->last_slot + 1U);
        if (reply->cursor != 0) {
            at->cursor = reply->cursor;
            at->after_key = blob_ref(reply->after_key);
        }
    } else if (++at->failures == PAGE_TRIES) {
        flush_outcome_fail(walk->outcome, reply->err, reply->text);
    }
    ask_for_page(walk, call, lane);
}

void flush_walk_free(struct flush_walk *walk) {
    for (uint32_t i = 0; i < FLUSH_WALK_LANES; i++) {
        blob_unref(walk->lanes[i].after_key);
    }
    buf_free(&walk->pieces);
}
