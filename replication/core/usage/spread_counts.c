/* See spread_counts.h. Where memory is short, the keys are counted anew. */
#define HASH_NONFATAL_OOM 1
#include "replication/core/usage/spread_counts.h"

#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "replication/values/ring/database.h"
#include "replication/values/ring/key_order.h"

/* The last change of a row that the walk has yet to pass. */
struct stored_key {
    UT_hash_handle hh;
    uint64_t batch;
    size_t len;
    uint16_t slot;
    bool is_live;
    uint8_t name[];
};

static unsigned hash_of(const struct spread_counts *counts, struct resp_slice key) {
    return (unsigned)hash_xxh64(key.data, key.len, counts->seed);
}

static struct stored_key *find_recent(const struct spread_counts *counts, struct resp_slice key) {
    struct stored_key *found = NULL;
    if (counts->recent != NULL)
        HASH_FIND_BYHASHVALUE(hh, counts->recent, key.data, key.len, hash_of(counts, key), found);
    return found;
}

/* NULL without memory. */
static struct stored_key *add_recent(struct spread_counts *counts, struct resp_slice key) {
    struct stored_key *added = calloc(1, sizeof *added + key.len);
    if (added == NULL)
        return NULL;
    added->len = key.len;
    if (key.len > 0)
        memcpy(added->name, key.data, key.len);
    HASH_ADD_KEYPTR_BYHASHVALUE(hh, counts->recent, added->name, key.len, hash_of(counts, key),
                                added);
    if (added->hh.tbl != NULL)
        return added;
    free(added);
    return NULL;
}

static void drop_recent(struct spread_counts *counts, struct stored_key *stored) {
    HASH_DEL(counts->recent, stored);
    free(stored);
}

static bool has_passed(const struct spread_counts *counts, uint16_t slot, struct resp_slice key) {
    const struct blob *after = counts->after;
    if (slot != counts->slot || after == NULL)
        return slot < counts->slot;
    return key_order(slot, key, slot, (struct resp_slice){after->bytes, after->len}) <= 0;
}

static void count(struct spread_counts *counts, struct slot_tally *tally, uint16_t slot,
                  struct resp_slice key, bool adds) {
    counts->needs_walk |= !slot_tally_change(tally, database_spread_of(key), slot, adds);
}

void spread_counts_change(struct spread_counts *counts, uint16_t slot, struct resp_slice key,
                          bool is_live, uint64_t batch) {
    if (database_of(key) != 0)
        return;
    if (counts->is_known)
        count(counts, &counts->keys, slot, key, is_live);
    if (!counts->is_walking)
        return;
    if (has_passed(counts, slot, key)) {
        count(counts, &counts->passed, slot, key, is_live);
        return;
    }
    struct stored_key *stored = find_recent(counts, key);
    stored = stored != NULL ? stored : add_recent(counts, key);
    if (stored == NULL) {
        counts->needs_walk = true;
        return;
    }
    stored->slot = slot;
    stored->batch = batch;
    stored->is_live = is_live;
}

static void end_walk(struct spread_counts *counts) {
    spread_counts_note_stored(counts, UINT64_MAX);
    slot_tally_clear(&counts->passed);
    blob_unref(counts->after);
    counts->after = NULL;
    counts->slot = 0;
    counts->is_walking = false;
}

/* A node that hears of a flush late may have newer rows already, which a walk finds. */
void spread_counts_flush(struct spread_counts *counts, uint32_t database) {
    slot_tally_drop(&counts->keys, database);
    end_walk(counts);
    counts->needs_walk = true;
}

void spread_counts_begin(struct spread_counts *counts) {
    end_walk(counts);
    counts->is_walking = true;
    counts->needs_walk = false;
}

void spread_counts_note_stored(struct spread_counts *counts, uint64_t stored) {
    for (struct stored_key *at = counts->recent, *next; at != NULL; at = next) {
        next = at->hh.next;
        if (at->batch <= stored)
            drop_recent(counts, at);
    }
}

void spread_counts_meet(struct spread_counts *counts, uint16_t slot, struct resp_slice key) {
    if (database_of(key) == 0 && find_recent(counts, key) == NULL)
        count(counts, &counts->passed, slot, key, true);
}

void spread_counts_advance(struct spread_counts *counts, uint32_t slot, struct blob *after) {
    blob_unref(counts->after);
    counts->after = after;
    counts->slot = slot;
    for (struct stored_key *at = counts->recent, *next; at != NULL; at = next) {
        const struct resp_slice key = {at->name, at->len};
        next = at->hh.next;
        if (!has_passed(counts, at->slot, key))
            continue;
        if (at->is_live)
            count(counts, &counts->passed, at->slot, key, true);
        drop_recent(counts, at);
    }
    if (slot < SLOT_COUNT)
        return;
    slot_tally_clear(&counts->keys);
    counts->keys = counts->passed;
    counts->passed = (struct slot_tally){0};
    counts->is_known = true;
    end_walk(counts);
}

uint64_t spread_counts_keys(const struct spread_counts *counts, const struct slot_tally *expired,
                            uint32_t database, uint16_t first_slot, uint16_t last_slot,
                            uint64_t stored) {
    if (counts->is_known) {
        const uint64_t rows = slot_tally_sum(&counts->keys, database, first_slot, last_slot);
        return rows - least(rows, slot_tally_sum(expired, database, first_slot, last_slot));
    }
    const uint64_t all = slot_tally_total(&counts->passed);
    if (all == 0)
        return database == 0 ? stored : 0;
    const uint64_t own = slot_tally_sum(&counts->passed, database, 0, SLOT_COUNT - 1);
    return (uint64_t)((double)stored * ((double)own / (double)all));
}

void spread_counts_clear(struct spread_counts *counts) {
    end_walk(counts);
    slot_tally_clear(&counts->keys);
    *counts = (struct spread_counts){.seed = counts->seed};
}
