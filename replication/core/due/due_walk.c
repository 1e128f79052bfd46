/* Walks over due rows. See due_walk.h. */
#include "replication/core/due/due_walk.h"

#include <assert.h>

#include "replication/values/ring/slot.h"

void due_walk_rewind(struct due_walk *walk, uint64_t after_ms) {
    blob_unref(walk->after);
    walk->after = NULL;
    walk->after_ms = after_ms;
    walk->after_slot = 0;
    if (after_ms > 0 && blob_new(NULL, 0, &walk->after) != RD_OK)
        walk->after = NULL; /* from the start: that takes longer */
}

void due_walk_ask(struct due_walk *walk, struct core *core, uint64_t before_ms, uint32_t max_rows,
                  uint32_t max_bytes) {
    assert(!walk->scanning && max_rows > 0);
    struct effect *effect = effects_push(core->effects, EFF_STORE_SCAN);
    walk->scanning = true;
    effect->store_scan =
        (struct store_scan_args){.token = SCAN_TOKEN(walk->user, ++walk->token),
                                 .last_slot = SLOT_COUNT - 1,
                                 .due = true,
                                 .due_before_ms = before_ms,
                                 .due_after_ms = walk->after_ms,
                                 .after_slot = walk->after_slot,
                                 .after_key = walk->after == NULL ? NULL : blob_ref(walk->after),
                                 .max_rows = max_rows,
                                 .max_bytes = max_bytes};
}

bool due_walk_is_answered(struct due_walk *walk, uint64_t token) {
    if (!walk->scanning || token != SCAN_TOKEN(walk->user, walk->token))
        return false;
    walk->scanning = false;
    return true;
}

bool due_walk_pass(struct due_walk *walk, const struct scanned_row *row) {
    struct blob *key;
    if (blob_new(row->key.data, row->key.len, &key) != RD_OK)
        return false;
    blob_unref(walk->after);
    walk->after = key;
    walk->after_ms = row->due_ms;
    walk->after_slot = row->slot;
    return true;
}
