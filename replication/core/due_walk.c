/* Walks over due rows. See due_walk.h. */
#include "replication/core/due_walk.h"

#include <assert.h>
#include <stdlib.h>

#include "replication/values/database.h"
#include "replication/values/slot.h"

#define COUNT_ROWS SCAN_MAX_ROWS
#define COUNT_PAUSE_US 1000000 /* between two walks that count, and */
#define COUNT_REST 20          /* so many times what the last one took */
#define COUNT_PATIENCE_US 60000000

void due_walk_rewind(struct due_walk *walk, uint64_t from_ms) {
    blob_unref(walk->after);
    walk->after = NULL;
    walk->after_ms = from_ms;
    walk->after_slot = 0;
    if (from_ms > 0 && blob_new(NULL, 0, &walk->after) != RD_OK)
        walk->after = NULL; /* from the start: that takes longer */
}

void due_walk_ask(struct due_walk *walk, struct core *core, uint64_t before_ms, uint32_t max_rows,
                  uint32_t max_bytes) {
    assert(!walk->scanning && max_rows > 0);
    struct effect *effect = effects_push(core->effects, EFF_STORE_SCAN);
    walk->scanning = true;
    effect->store_scan =
        (struct store_scan_order){.token = SCAN_TOKEN(walk->user, ++walk->token),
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

/* ---- counting --------------------------------------------------------------------------------------- */

static void clear_sums(struct due_sums *sums) {
    free(sums->items);
    *sums = (struct due_sums){0};
}

/* Counts one key, unless it is one that clients cannot see. Error: RD_ENOMEM. */
static enum rd_err add_key(struct due_sums *sums, struct resp_slice key, uint64_t ttl_ms) {
    uint32_t database = database_of(key);
    if (database == DATABASE_SCRIPTS)
        return RD_OK;
    if (database >= sums->count) {
        struct due_sum *grown = realloc(sums->items, (database + 1) * sizeof(*grown));
        if (grown == NULL)
            return RD_ENOMEM;
        sums->items = grown;
        while (sums->count <= database)
            grown[sums->count++] = (struct due_sum){0};
    }
    sums->items[database].keys++;
    sums->items[database].ttl_ms += ttl_ms;
    return RD_OK;
}

void due_count_free(struct due_count *count) {
    due_walk_rewind(&count->walk, 0);
    clear_sums(&count->so_far);
    clear_sums(&count->last);
}

void due_count_tick(struct due_count *count, struct core *core) {
    uint64_t now_us = core->now.mono_us;
    if (count->walk.scanning && now_us - count->asked_us >= COUNT_PATIENCE_US)
        count->walk.scanning = count->walk.walking = false; /* there was no memory for the answer */
    if (count->walk.scanning || core->view.live_count == NULL || core->store_err != RD_OK ||
        (!count->walk.walking && (count->next_us > now_us || !count->wanted)))
        return;
    count->wanted = false;
    if (!count->walk.walking) {
        count->walk.walking = true;
        count->began_us = now_us;
        clear_sums(&count->so_far);
        due_walk_rewind(&count->walk, core->now.wall_us / 1000);
    }
    count->asked_us = now_us;
    due_walk_ask(&count->walk, core, INT64_MAX, COUNT_ROWS, 0);
}

static void end_count(struct due_count *count, uint64_t now_us) {
    struct due_sum all = {0};
    clear_sums(&count->last);
    count->last = count->so_far;
    count->so_far = (struct due_sums){0};
    for (uint32_t i = 0; i < count->last.count; i++) {
        all.keys += count->last.items[i].keys;
        all.ttl_ms += count->last.items[i].ttl_ms;
    }
    count->mean_ms = all.keys == 0 ? 0 : all.ttl_ms / all.keys;
    count->walk.walking = false;
    count->next_us = now_us + COUNT_PAUSE_US + COUNT_REST * (now_us - count->began_us);
    due_walk_rewind(&count->walk, 0);
}

bool due_count_scanned(struct due_count *count, struct core *core, uint64_t token, enum rd_err err,
                       const struct scanned_row *rows, size_t row_count, bool end) {
    uint64_t wall_ms = core->now.wall_us / 1000;
    if (!due_walk_is_answered(&count->walk, token))
        return false;
    for (size_t i = 0; i < row_count && err == RD_OK; i++)
        if (rows[i].err == RD_OK && rows[i].is_live && rows[i].due_ms > wall_ms)
            err = add_key(&count->so_far, rows[i].key, rows[i].due_ms - wall_ms);
    if (err != RD_OK || (row_count > 0 && !due_walk_pass(&count->walk, &rows[row_count - 1])))
        count->walk.walking = false; /* it begins anew */
    else if (end || row_count == 0)
        end_count(count, core->now.mono_us);
    return true;
}
