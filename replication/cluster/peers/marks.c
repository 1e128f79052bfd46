/* The table of marks, and its row; see marks.h. */
#include "replication/cluster/peers/marks.h"

#include <stdlib.h>
#include <string.h>

#include "replication/version/codec.h"

#define ENTRY_BYTES (NODE_ID_BYTES + 16)

enum rd_err marks_load(struct marks *marks, const struct blob *row) {
    if (row == NULL || row->len % ENTRY_BYTES != 1)
        return RD_OK;
    marks->changes = row->bytes[0] == 1;
    for (const uint8_t *at = row->bytes + 1; at < row->bytes + row->len; at += ENTRY_BYTES) {
        struct node_id peer;
        memcpy(peer.bytes, at, NODE_ID_BYTES);
        struct mark *mark = marks_open(marks, &peer);
        if (mark == NULL)
            return RD_ENOMEM;
        mark->own = bytes_get_u64(at + NODE_ID_BYTES);
        mark->heard = bytes_get_u64(at + NODE_ID_BYTES + 8);
    }
    return RD_OK;
}

void marks_free(struct marks *marks) {
    free(marks->items);
    *marks = (struct marks){0};
}

static size_t find(const struct marks *marks, const struct node_id *peer) {
    size_t index = 0;
    while (index < marks->count && node_id_compare(&marks->items[index].peer, peer) != 0)
        index++;
    return index;
}

struct mark marks_get(const struct marks *marks, const struct node_id *peer) {
    const size_t index = find(marks, peer);
    return index < marks->count ? marks->items[index] : (struct mark){0};
}

struct mark *marks_open(struct marks *marks, const struct node_id *peer) {
    const size_t index = find(marks, peer);
    if (index == marks->count) {
        struct mark *grown = realloc(marks->items, (marks->count + 1) * sizeof *grown);
        if (grown == NULL)
            return NULL;
        marks->items = grown;
        grown[marks->count++] = (struct mark){.peer = *peer};
    }
    return &marks->items[index];
}

bool marks_flush(struct marks *marks, struct core *core) {
    const size_t len = 1 + marks->count * ENTRY_BYTES;
    uint8_t *row = malloc(len);
    if (row == NULL)
        return false;
    row[0] = marks_mean_behind(marks->changes);
    for (size_t i = 0; i < marks->count; i++) {
        uint8_t *at = row + 1 + i * ENTRY_BYTES;
        memcpy(at, marks->items[i].peer.bytes, NODE_ID_BYTES);
        bytes_put_u64(at + NODE_ID_BYTES, marks->items[i].own);
        bytes_put_u64(at + NODE_ID_BYTES + 8, marks->items[i].heard);
    }
    const bool is_put = core_put_meta(core, "marks", (struct resp_slice){row, len});
    free(row);
    if (!is_put)
        return false;
    marks->is_dirty = marks->has_news = false;
    marks->flushed_us = core->now.mono_us;
    if (marks->round == MARKS_RAISED)
        marks->round = MARKS_FLUSHED;
    return true;
}

void marks_stored(struct marks *marks, const struct core *core, bool is_committed) {
    marks->is_dirty |= !is_committed;
    if (marks->round != MARKS_FLUSHED)
        return;
    marks->round = is_committed ? MARKS_SYNCING : MARKS_RAISED;
    marks->ticket = 0;
    if (is_committed)
        (void)core_is_synced(core, &marks->ticket);
}
