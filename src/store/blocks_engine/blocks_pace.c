/* What the engine and the merger owe each other: letting go of what is merged, and backpressure: when commits come faster than the merge, each is made to take as long as merging its bytes does; see
 * blocks_engine.h.
 *
 * The measure is how far the active memtable has filled against how far the merge of the other one is. As long as the merge is ahead
 * nobody waits. What a commit owes is gathered until it is worth a wait, which is short and the next commit's: writers slow down, they do not stop, and whoever
 * reads goes on meanwhile.
 */
#include "base/bounds.h"
#include "store/blocks_engine/blocks_engine.h"

#define KEPT 0.75        /* so full is the active memtable when the other one has to be merged */
#define IDLE_US 2000000  /* without a commit: the cache shrinks to its own limit */
#define TRIM_US 30000000 /* after so long disk space goes back to the system */
#define TABLE_PER_JOURNAL 32             /* see has_journal_to_cut */
#define LOOSE_SHARE 4                    /* see engine_is_loose */
#define SHRINK_BYTES ((uint64_t)4 << 20) /* of the cache, at a time */
#define HEAD_START                                                                                 \
    0.5 /* of a memtable that may be filled before anybody waits: the more rows a merge has, the less it takes for each */
#define WORTH_US 300
#define LONGEST_US 10000
#define LONGEST_FULL_US 30000 /* when the active memtable is beyond its limit */

static double filled(struct store_blocks *engine) {
    const struct merge_side *active = engine_active(engine);
    double mem = (double)engine_own_bytes(engine) / (double)engine->memtable_limit;
    double wal = (double)engine_replay_bytes(active) / (double)engine->journal_limit;
    return mem > wal ? mem : wal;
}

void engine_let_go(struct store_blocks *engine) {
    if (engine->frozen && merger_state(engine->merger) == MERGE_DONE) {
        cache_settle(&engine->cache);
        engine->frozen = false;
        engine->settled++;
        table_adopt(&engine->reader, &engine->writer);
        engine_note_lost(engine);
        merger_let_go(engine->merger);
    }
}

/* For how long there has been no commit, and none has had to wait. */
static uint64_t idle_us(const struct store_blocks *engine, uint64_t now_us) {
    return now_us > engine->last_commit_us ? now_us - engine->last_commit_us : 0;
}

/* Of a frozen memtable: true if its merge is to take no rests, since memory waits for it, or since
 * a backup would wait much longer than usual. */
static bool is_urgent(struct store_blocks *engine) {
    const enum table_snapshot_state state = engine->writer.snapshot.state;
    const bool is_awaited = state == SNAPSHOT_WANTED || state == SNAPSHOT_MERGING;
    const bool is_large = memtable_bytes(&engine_other(engine)->mem) > 2 * engine->memtable_limit;
    return (is_awaited && is_large) || cache_excess_bytes(&engine->cache) > engine->memtable_limit;
}

void engine_tidy(struct store_blocks *engine) {
    const uint64_t now_us = timing_now_us();
    engine_let_go(engine);
    if (idle_us(engine, now_us) > IDLE_US || now_us - engine->cleanup.since_us > TRIM_US) {
        engine_shrink_cache(engine, SHRINK_BYTES);
    }
    if (engine->frozen && is_urgent(engine)) {
        merger_want(engine->merger, 1);
    }
}

bool engine_snapshot_begins(struct store_blocks *engine) {
    struct table_snapshot *snapshot = &engine->writer.snapshot;
    enum table_snapshot_state state = snapshot->state;
    if (state == SNAPSHOT_NONE) {
        return false;
    }
    bool is_idle = merger_state(engine->merger) == MERGE_IDLE;
    if (state == SNAPSHOT_WANTED && is_idle) {
        table_snapshot_freeze(snapshot);
        return true;
    }
    if (state == SNAPSHOT_RELEASED && is_idle) {
        table_snapshot_free(snapshot);
    } else if (state < SNAPSHOT_READY && merger_trouble(engine->merger) != RD_OK) {
        table_snapshot_lose(snapshot);
    }
    return false;
}

static bool has_lost_most_keys(struct store_blocks *engine) {
    return engine->store.stats.live_keys < engine->merged_keys / 2 &&
           !engine_active(engine)->journal.empty;
}

/* Only an empty journal can be cut. The merge writes the whole table, so a journal that is small
 * beside it is left alone. So is one that cannot be cut, as the other journal shows. */
static bool has_journal_to_cut(struct store_blocks *engine) {
    const struct journal *journal = &engine_active(engine)->journal;
    return journal_is_long(journal) && !journal_is_long(&engine_other(engine)->journal) &&
           journal->size > engine->writer.shrinking.used_bytes / TABLE_PER_JOURNAL;
}

/* Merges that touch few blocks leave half of each empty, and half of many pages. Rows of some sizes
 * cannot be packed any better, so packing may write no more than merges have since the last one. */
bool engine_is_loose(const struct store_blocks *engine) {
    const struct block_shrinking *table = &engine->writer.shrinking;
    if (engine->reader.sections.count > 0) { /* runs have full blocks, but garbage */
        return runs_are_loose(&engine->reader.sections);
    }
    return table->used_bytes > table->row_bytes + table->row_bytes / LOOSE_SHARE &&
           table->used_bytes > engine->memtable_limit &&
           engine->writer.unpacked_bytes >= table->used_bytes;
}

/* Packing writes a flat table a second time before the first one is freed. Of runs it writes a
 * part, whose blocks may be half empty. */
bool engine_can_pack(const struct store_blocks *engine) {
    const uint64_t runs = sections_stored_bytes(&engine->reader.sections);
    const uint64_t part =
        RUNS_BUDGET_MEMTABLES * engine->memtable_limit + runs / RUNS_LARGEST_SHARE;
    const uint64_t bytes =
        runs == 0 ? engine->writer.shrinking.used_bytes : 2 * (part < runs ? part : runs);
    return timing_now_us() >= engine->writer.packs_from_us &&
           engine->store.reserve.free_bytes > bytes + engine->memtable_limit;
}

bool engine_may_shrink(struct store_blocks *engine) {
    return merger_state(engine->merger) == MERGE_IDLE &&
           engine->writer.snapshot.state == SNAPSHOT_NONE;
}

bool engine_shrink_step(struct store_blocks *engine) {
    if (engine->writer.shrinking.done) {
        return false;
    }
    merger_shrink(engine->merger, engine_other(engine));
    return true;
}

bool engine_shrink(struct store_blocks *engine) {
    if (idle_us(engine, timing_now_us()) <= TRIM_US || !engine_may_shrink(engine)) {
        return false;
    }
    if (engine_is_loose(engine) && engine_can_pack(engine)) { /* before holes are made in vain */
        merger_pack(engine->merger, PACK_WHILE_IDLE);
        return true;
    }
    if (engine_shrink_step(engine)) {
        return false;
    }
    bool has_lost = has_lost_most_keys(engine); /* then a merge needs little room */
    if ((has_lost || has_journal_to_cut(engine)) && engine_can_pack(engine)) {
        merger_pack(engine->merger, PACK_WHILE_IDLE);
        return true;
    }
    return has_lost;
}

void engine_shrink_at_close(struct store_blocks *engine) {
    if (!engine_may_shrink(engine) || !engine_active(engine)->journal.empty) {
        return;
    }
    for (int i = 0; i < 2; i++) {
        merger_shrink(engine->merger, &engine->sides[i]);
        while (merger_state(engine->merger) != MERGE_IDLE) {
            merger_wait(engine->merger, IDLE_US);
        }
    }
}

/* How much of the merge should be done by now. It also hurries where frozen rows are written again,
 * since each of them is in memory twice until it ends, and where the cache has no room. */
static double wanted_share(struct store_blocks *engine, double full) {
    const uint64_t bytes = engine_other(engine)->mem.changes.sums.waste_bytes -
                           engine->frozen_waste_bytes + cache_excess_bytes(&engine->cache);
    const double crowded = (double)bytes / (double)engine->memtable_limit;
    return (is_urgent(engine) ? 1 : full > crowded ? full : crowded) / KEPT;
}

/* Of the active side's limits, the share that a commit has taken. An overwrite fills only the
 * journal. */
static double taken_share(struct store_blocks *engine, uint64_t bytes, uint64_t logged_bytes) {
    const double mem =
        (double)least(bytes, engine_own_bytes(engine)) / (double)engine->memtable_limit;
    const double wal = (double)logged_bytes / (double)engine->journal_limit;
    return mem > wal ? mem : wal;
}

void engine_pace(struct store_blocks *engine, uint64_t bytes, uint64_t logged_bytes) {
    uint64_t now = timing_now_us();
    uint64_t spent = idle_us(engine, now);
    engine->last_commit_us = now;
    if (!engine->frozen) {
        engine->debt_us = 0;
        return;
    }
    uint64_t since_us;
    double full = filled(engine);
    merger_want(engine->merger, wanted_share(engine, full));
    double done = merger_progress(engine->merger, &since_us);
    double ahead = full - done;
    if (ahead <= HEAD_START || done >= 1) {
        engine->debt_us = 0;
        return;
    }
    /* What a whole memtable costs the merge, as far as it has come; at least as if it were at its
     * beginning. */
    double share = done > 0.02 ? done : 0.02;
    double cost = (double)(now - since_us) / share;
    engine->debt_us += cost * taken_share(engine, bytes, logged_bytes) - (double)spent;
    double longest = full > 1 ? LONGEST_FULL_US : LONGEST_US;
    if (engine->debt_us > longest) {
        engine->debt_us = longest;
    }
    if (engine->debt_us < 0) {
        engine->debt_us = 0;
    }
    if (engine->debt_us >= WORTH_US) {
        engine->delayed_us += (uint64_t)engine->debt_us;
        engine->last_commit_us = now + (uint64_t)engine->debt_us;
        engine->debt_us = 0;
    }
}
