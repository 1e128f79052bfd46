/* The reply of a scan, and the keys of recent cursors. See op_scan_reply.h. */
#include "replication/requests/scan/op_scan_reply.h"

#include <assert.h>

static uint64_t cursor_of(const struct scan_position *at) {
    const uint64_t start = (uint64_t)at->slot << SCAN_CURSOR_HASH_BITS;
    if (at->key == NULL)
        return start;
    const struct resp_slice key = {at->key->bytes, at->key->len};
    return start | scan_cursor_place(at->slot, key);
}

bool scan_is_at_cursor(const struct scan_position *at, uint64_t cursor) {
    return cursor == cursor_of(at);
}

static void remember(struct scan_memory *memory, uint64_t cursor, struct blob *key) {
    if (key->len > SCAN_REMEMBERED_BYTES)
        return;
    uint32_t i = memory->next++ % SCAN_REMEMBERED;
    blob_unref(memory->cursors[i].key);
    memory->cursors[i].cursor = cursor;
    memory->cursors[i].key = blob_ref(key);
}

struct blob *scan_recall(const struct scan_memory *memory, uint64_t cursor) {
    for (uint32_t i = 0; i < SCAN_REMEMBERED; i++)
        if (memory->cursors[i].key != NULL && memory->cursors[i].cursor == cursor)
            return memory->cursors[i].key;
    return NULL;
}

void op_scan_finish(struct coordinator *co, struct request *request) {
    struct op_scan *op = &request->scan;
    struct client_reply *reply = coordinator_reply_new(co, RD_OK);
    if (reply != NULL) {
        reply->cursor = scan_is_at_end(op) ? 0 : cursor_of(&op->at);
        assert(reply->cursor != 0 || scan_is_at_end(op));
        reply->after_key = blob_ref(scan_is_at_end(op) ? NULL : op->at.key);
        reply->keys = op->keys;
        reply->kinds = op->kinds;
        op->keys = op->kinds = (struct buf){0};
        reply->stand_ins = op->stand_ins;
        reply->is_unconfirmed = op->is_unconfirmed;
        reply->row_kb = (uint32_t)least(op->row_kb, UINT32_MAX);
        reply->number = op->flush ? op->deletion.deleted : op->key_count + op->skipped;
        if (reply->after_key != NULL && !op->exact)
            remember(&co->scan_memory, reply->cursor, reply->after_key);
    }
    if (op->flush && op->deletion.open > 0)
        coordinator_reply(co, request, reply); /* op_flush closes it */
    else
        coordinator_finish(co, request, reply);
}
