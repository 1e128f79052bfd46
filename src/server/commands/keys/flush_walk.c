/* Pages of a flush. See flush_walk.h. */
#include "server/commands/keys/flush_walk.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bounds.h"
#include "base/text.h"
#include "exec/table/transactions/cross_key.h"
#include "exec/table/transactions/requests.h"
#include "exec/table/transactions/transaction.h"
#include "replication/core/strictness.h"
#include "server/clients/calls/call.h"
#include "server/config/config.h"
#include "server/server.h"
#include "server/topology.h"

#define PIECE_SLOTS (SLOT_COUNT / FLUSH_WALK_LANES)
#define PAGE_KEYS 256
#define PAGE_TRIES 4

/* A DEL has the rows of all its keys in memory. */
#define LEAST_LISTED_BYTES (UINT64_C(4) << 20)
#define MOST_LISTED_BYTES (UINT64_C(64) << 20)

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

void flush_walk_add_whole(struct flush_walk *walk, struct flush_piece piece) {
    piece.first_slot = piece.last_slot = strictness_slot(piece.database);
    add_piece(walk, &piece);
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
    struct client_request request = {.op = lane->piece.only_lists ? CLIENT_SCAN : CLIENT_FLUSH,
                                     .is_of_flush = lane->piece.only_lists,
                                     .exact = true,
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
    walk->row_kb = 0;
    for (uint32_t i = 0; i < FLUSH_WALK_LANES && take_piece(walk, &walk->lanes[i]); i++) {
        ask_for_page(walk, call, i);
    }
}

static uint64_t most_listed_bytes(const struct call *call) {
    const uint64_t planned = call_server(call)->memory_plan.transaction_bytes;
    return least(most(planned, LEAST_LISTED_BYTES), MOST_LISTED_BYTES);
}

uint64_t flush_most_listed_keys(const struct call *call) {
    return least(most_listed_bytes(call) / TRANSACTION_KEY_BYTES, TRANSACTION_LEAST_KEYS);
}

static void note_keys(struct flush_walk *walk, const struct call *call, struct flush_finds *finds,
                      const struct client_reply *reply) {
    struct resp_slice key;
    for (size_t at = 0; client_reply_next_key(&reply->keys, &at, &key); finds->key_count++) {
        finds->is_unfit |= client_reply_add_key(&finds->keys, key) != RD_OK;
    }
    walk->row_kb += reply->row_kb;
    finds->is_unfit |= reply->is_unconfirmed || finds->key_count > flush_most_listed_keys(call) ||
                       (walk->row_kb > most_listed_bytes(call) >> 10 && finds->key_count > 1);
}

static void note_deletions(struct flush_outcome *outcome, struct flush_finds *finds,
                           const struct client_reply *reply) {
    const uint64_t count = reply->err == RD_OK ? reply->number : 0;
    outcome->may_have_deleted |= reply->err == RD_EUNKNOWN;
    outcome->deleted += count;
    finds->has_deleted |= count > 0 || reply->err == RD_EUNKNOWN;
}

void flush_walk_take(struct flush_walk *walk, struct call *call, uint32_t lane,
                     const struct client_reply *reply) {
    struct flush_lane *at = &walk->lanes[lane];
    struct flush_finds *finds = at->piece.finds;
    if (!at->piece.only_lists) {
        note_deletions(walk->outcome, finds, reply);
    } else if (reply->err == RD_OK) {
        note_keys(walk, call, finds, reply);
    }
    if (reply->err == RD_OK) {
        at->failures = 0;
        go_to_slot(at, at->last_slot + 1U);
        if (reply->cursor != 0 && !(at->piece.only_lists && finds->is_unfit)) {
            at->cursor = reply->cursor;
            at->after_key = blob_ref(reply->after_key);
        }
    } else if (++at->failures == PAGE_TRIES) {
        flush_outcome_fail(walk->outcome, reply->err, reply->text);
    }
    ask_for_page(walk, call, lane);
}

static enum rd_err add_deletion(const struct flush_finds *finds, struct transaction *out) {
    struct resp_slice *argv = calloc(1 + finds->key_count, sizeof *argv);
    if (argv == NULL) {
        return RD_ENOMEM;
    }
    argv[0] = resp_slice_text("del");
    for (size_t i = 1, at = 0; i <= finds->key_count; i++) {
        (void)client_reply_next_key(&finds->keys, &at, &argv[i]);
    }
    const enum rd_err err = transaction_add(out, argv, 1 + finds->key_count, UINT32_MAX);
    free(argv);
    return err;
}

/* It asks for no keyspace events, since a flush has none. */
void flush_finds_delete(const struct flush_finds *finds, uint64_t hold,
                        struct flush_outcome *outcome, struct call *call, uint32_t part) {
    const enum partitioner partitioner = (enum partitioner)call_server(call)->config->partitioner;
    struct client_request request = {.hold = hold};
    struct transaction transaction = {0};
    struct transaction_keys keys = {0};
    struct buf others = {0};
    enum rd_err err = add_deletion(finds, &transaction);
    if (err == RD_OK) {
        err = transaction_keys(&transaction, call->clients->commands, partitioner, &keys);
    }
    err = err != RD_OK ? err : transaction_pack(&transaction, 2, &request.value);
    err = err != RD_OK ? err : request_for_keys(&keys, &others, &request);
    flush_outcome_fail(outcome, err, NULL);
    flush_outcome_ask(outcome, call, part, &request);
    blob_unref(request.value);
    buf_free(&others);
    free(keys.items);
    transaction_free(&transaction);
}

bool flush_count_deleted(const struct client_reply *reply, uint64_t *out) {
    const struct resp_slice said = cross_key_reply(reply);
    const size_t frame = strlen(":\r\n");
    return said.len > frame && said.data[0] == ':' &&
           text_u64((const char *)said.data + 1, said.len - frame, out) == RD_OK;
}

void flush_walk_free(struct flush_walk *walk) {
    for (uint32_t i = 0; i < FLUSH_WALK_LANES; i++) {
        blob_unref(walk->lanes[i].after_key);
    }
    buf_free(&walk->pieces);
}
