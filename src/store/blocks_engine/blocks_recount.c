/* Counting the rows of one slot anew, and keeping what is counted; see blocks_engine.h. */
#include <stdio.h>
#include <string.h>

#include "store/blocks_engine/blocks_engine.h"
#include "store/recovery/table_salvage.h"
#include "store/store.h"

struct recount {
    struct store_blocks *engine;
    uint32_t live, above;
    uint64_t work; /* rows and KB that were read */
    uint64_t leaves[STORE_LEAVES_PER_SLOT];
};

static void add(struct recount *recount, const struct store_key *at, bool live, uint64_t digest) {
    recount->live += live;
    recount->above += live && store_is_above(at);
    recount->leaves[store_leaf_of(at)] ^= store_leaf_share(at, digest);
}

static bool is_too_much(const struct recount *recount) {
    return recount->work > STORE_RECOUNTED_AT_ONCE;
}

/* Rows of the table that memory does not know better; damaged blocks count for nothing. */
static enum rd_err add_table(struct recount *recount, uint16_t slot) {
    const struct store_range range = {
        .space = STORE_OBJECTS, .first_slot = slot, .last_slot = slot};
    struct table_scan scan;
    struct block_row row;
    uint16_t last;
    enum rd_err err = table_scan_begin(&recount->engine->reader, &range, NULL, false, &scan);
    while (err == RD_OK || err == RD_ECORRUPT) {
        if (is_too_much(recount)) {
            return RD_OK;
        }
        err = table_scan_next(&scan, &row, &last);
        recount->work += err == RD_OK ? 1 + row.value_len / 1024 : 0;
        if (err == RD_OK && engine_find(recount->engine, &row.at, row.place) == NULL) {
            add(recount, &row.at, row.live, row.digest);
        }
    }
    return err == RD_ENOTFOUND ? RD_OK : err;
}

/* The entry of a frozen row is dead if the active memtable has the row too. */
static void add_memory(struct recount *recount, struct memtable *mem, uint16_t slot) {
    const struct mem_row *row = memtable_first(mem, STORE_OBJECTS, slot);
    for (; row != NULL && !is_too_much(recount); row = memtable_next(mem, row)) {
        recount->work++;
        struct store_key at = mem_row_key(row);
        if (!row->entry->is_erased && !row->entry->is_dead) {
            add(recount, &at, row->entry->live, row->entry->digest);
        }
    }
}

void engine_note_error(struct store_blocks *engine, enum rd_err err) {
    if (err != RD_ECORRUPT || engine->marked) {
        return;
    }
    engine->marked = table_mark_damaged(engine->dir, true) == RD_OK;
    fprintf(stderr, "store: the table in %s is damaged; the next start checks all of it\n",
            engine->dir);
}

/* `leaves`: as for store_recount_later. */
static void count_anew(struct store_blocks *engine, uint16_t slot, uint16_t leaves) {
    struct recount recount = {.engine = engine};
    struct store *store = &engine->store;
    if (store_recounts_later(store, slot)) {
        store_recount_later(store, slot, leaves);
        return;
    }
    enum rd_err err = add_table(&recount, slot);
    if (err != RD_OK) {
        engine_note_error(engine, err);
        return;
    }
    add_memory(&recount, &engine_active(engine)->mem, slot);
    if (engine->frozen) {
        add_memory(&recount, &engine_other(engine)->mem, slot);
    }
    if (is_too_much(&recount)) {
        store_recount_later(store, slot, leaves);
        return;
    }
    store_doubt_and_clear(store, slot);
    store_live_add(store, slot, recount.live);
    store_above_add(store, slot, recount.above);
    store_set_leaves(store, slot, recount.leaves);
    store->losses++;
}

void engine_note_damage(struct store_blocks *engine, uint16_t slot) {
    if (!store_is_doubted(&engine->store, slot)) {
        count_anew(engine, slot, UINT16_MAX);
    }
}

void engine_note_lost(struct store_blocks *engine) {
    const struct merge_notes *notes = &engine->writer.notes;
    for (unsigned slot = 0; notes->lost_any && slot < SLOT_COUNT; slot++) {
        if ((notes->lost[slot / 8] >> (slot % 8) & 1) != 0) {
            engine_note_damage(engine, (uint16_t)slot);
        }
    }
    if (notes->lost_any) { /* what the catalogue says of these slots is as of before */
        engine_note_error(engine, RD_ECORRUPT);
        engine->store.losses++;
    }
}

void engine_look(struct store *store, const struct store_key *at, uint64_t hash, uint64_t *digest,
                 bool *live) {
    struct store_blocks *engine = (struct store_blocks *)store;
    uint64_t place = key_position_of(at->slot, hash);
    const struct cache_entry *known = engine_find(engine, at, place);
    struct row_value row = {0};
    if (known != NULL) {
        *digest = known->is_erased ? 0 : known->digest;
        *live = !known->is_erased && known->live;
        return;
    }
    enum rd_err err = table_get(&engine->reader, at, place, true, &row);
    if (err == RD_ECORRUPT) { /* the slot may have been counted before this row was damaged */
        count_anew(engine, at->slot, (uint16_t)(1U << leaf_of_place(place)));
    }
    if (err == RD_OK || err == RD_ENOTFOUND || err == RD_ECROWDED || err == RD_ECORRUPT) {
        *digest = row.digest;
        *live = row.live;
    }
    blob_unref(row.value);
}

void engine_note_damaged_rows(struct store_blocks *engine, const struct page *page) {
    for (size_t i = 0; i < page->count; i++) {
        if (page->rows[i].err == RD_ECORRUPT) {
            engine_note_damage(engine, page->rows[i].slot);
        }
    }
}

/* The file is written with each merge, so it is kept smaller than a memtable. */
void engine_save_fine_leaves(struct store_blocks *engine, bool is_learning) {
    const struct store *store = &engine->store;
    if (leaves_file_is_due(&engine->leaves_file, &store->fine_leaves, is_learning) &&
        store->reserve.state == DISK_OK && store->files.missing == NULL) {
        leaves_file_save(&engine->leaves_file, &store->fine_leaves, engine->seq,
                         engine->memtable_limit);
    }
}
