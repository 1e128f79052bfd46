/* Gives disk space back while commits go on; see blocks_engine.h.
 *
 * Only a merge frees the room of what was deleted, and a few writes take days to fill a memtable.
 * So a cleanup runs when there has been no merge for a minute, or when store_compact asks for one:
 *
 *  1. It merges what is in memory, if that frees much, or if a start would have much to replay.
 *     Not otherwise: a merge writes pages of the table and the catalogue for each scattered row.
 *  2. If much of the table is garbage, it packs, in as many merges as their budget makes of it.
 *     If it was asked for, it first compresses with zstd what was written without.
 *  3. If the file then has much free room, it makes holes of that.
 *  4. If it was asked for, it writes the catalogue anew: renewed TTLs leave its pages half empty.
 *
 * Journals that have grown are cut on the way, and the reserve at the end. A node whose memtables
 * fill within a minute needs all that room, and its merges bound the garbage: it has no cleanups.
 */
#include "store/blocks_engine/blocks_engine.h"

#include "base/bounds.h"
#include "store/common/disk.h"

#define PERIOD_US 60000000
#define PERIOD_MERGES 4 /* or so many times as long as the last merge took, if that is more */
#define LONGEST_PERIOD_US 300000000
#define SMALL_SHARE 8 /* of a memtable, or of the table: less is not worth any work */
#define SMALL_CATALOGUE_BYTES ((uint64_t)1 << 20)
#define LONG_REPLAY_BYTES ((uint64_t)32 << 20)

void engine_compact(struct store *store) {
    struct store_blocks *engine = (struct store_blocks *)store;
    engine->cleanup = (struct cleanup){.is_running = true, .is_asked = true};
}

void cleanup_note_freeze(struct cleanup *cleanup) {
    cleanup->since_us = timing_now_us();
    cleanup->has_cut = false;
    cleanup->savings = (struct savings){0};
}

static bool is_worth_cutting(const struct store_blocks *engine, const struct journal *journal) {
    return journal_is_long(journal) &&
           (engine->cleanup.is_asked ||
            journal->size > engine->writer.space.used_bytes / SMALL_SHARE);
}

static bool is_due(struct store_blocks *engine, uint64_t now_us) {
    struct merger_stats stats;
    if (now_us - engine->cleanup.since_us < PERIOD_US) {
        return false;
    }
    merger_stats(engine->merger, &stats);
    return now_us - engine->cleanup.since_us >=
           least(PERIOD_MERGES * stats.last_ms * 1000, LONGEST_PERIOD_US);
}

/* True if the active memtable is to be merged, whatever that frees. */
static bool must_merge(struct store_blocks *engine) {
    const struct merge_side *active = engine_active(engine);
    return is_worth_cutting(engine, &active->journal) || engine->reader.due.met_damage ||
           engine_replay_bytes(active) >= LONG_REPLAY_BYTES ||
           (engine->cleanup.is_asked && engine_has_data(engine));
}

/* Step 1, which may take several calls. True: the active side is to be merged. */
static bool needs_merge(struct store_blocks *engine) {
    struct cleanup *cleanup = &engine->cleanup;
    const uint64_t used = engine->writer.space.used_bytes;
    const bool is_needed = must_merge(engine);
    if (is_needed || used < engine->memtable_limit / SMALL_SHARE || !engine_has_data(engine)) {
        cleanup->has_merged = true;
        return is_needed;
    }
    cleanup->has_merged =
        savings_step(&cleanup->savings, &engine_active(engine)->mem, &engine->reader);
    return cleanup->has_merged && cleanup->savings.bytes > (int64_t)(used / SMALL_SHARE);
}

static bool needs_packing(struct store_blocks *engine) {
    struct cleanup *cleanup = &engine->cleanup;
    const struct sections *sections = &engine->reader.sections;
    if (!engine_is_loose(engine) || !engine_can_pack(engine)) {
        return false;
    }
    if (!cleanup->packs &&
        (cleanup->is_asked || sections->count == 0 || runs_are_wasteful(sections))) {
        cleanup->packs = true;
        cleanup->packings = sections->count + 1;
    }
    return cleanup->packings > 0;
}

/* Once it has begun to make holes it goes on to the end of the file. */
static bool needs_holes(const struct store_blocks *engine) {
    const uint64_t used = engine->writer.space.used_bytes;
    return engine->cleanup.is_asked || engine->writer.shrinking.next != 0 ||
           block_writer_taken(&engine->writer.blocks) >
               used + most(used, engine->memtable_limit / SMALL_SHARE) / SMALL_SHARE;
}

static bool needs_repacking(const struct store_blocks *engine) {
    const struct reserve *reserve = &engine->store.reserve;
    if (!engine->cleanup.is_asked || engine->cleanup.has_begun_repacking) {
        return false;
    }
    const uint64_t bytes = disk_file_bytes(engine->dir, CATALOGUE_FILE);
    return bytes > SMALL_CATALOGUE_BYTES && reserve->state == DISK_OK &&
           reserve->free_bytes > 2 * bytes + engine->memtable_limit;
}

/* The merger is idle. True: the active side is to be merged. */
static bool take_step(struct store_blocks *engine) {
    struct cleanup *cleanup = &engine->cleanup;
    struct merge_side *other = engine_other(engine);
    if (!cleanup->has_cut && is_worth_cutting(engine, &other->journal)) {
        cleanup->has_cut = true;
        merger_shrink(engine->merger, other);
        return false;
    }
    if (!cleanup->has_merged) {
        return needs_merge(engine);
    }
    if (engine_wants_recompression(engine) || engine->writer.recompression.is_running) {
        return true;
    }
    if (needs_packing(engine)) {
        cleanup->packings--;
        merger_pack(engine->merger, PACK_BESIDE_COMMITS);
        return true;
    }
    if (needs_holes(engine) && engine_shrink_step(engine)) {
        return false;
    }
    store_measure_disk(&engine->store);
    if (needs_repacking(engine)) {
        cleanup->has_begun_repacking = true;
        merger_repack(engine->merger, other);
        return false;
    }
    *cleanup = (struct cleanup){.since_us = timing_now_us()};
    reserve_trim(&engine->store.reserve);
    return false;
}

bool engine_clean_up(struct store_blocks *engine) {
    struct cleanup *cleanup = &engine->cleanup;
    cleanup->is_running = cleanup->is_running || is_due(engine, timing_now_us());
    if (!cleanup->is_running) {
        return false;
    }
    return engine_may_shrink(engine) && take_step(engine);
}
