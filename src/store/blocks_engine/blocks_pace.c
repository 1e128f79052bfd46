/* What the engine and the merger owe each other: letting go of what is merged, and backpressure: when commits come faster than the merge, each is made to take as long as merging its bytes does; see
 * blocks_engine.h.
 *
 * The measure is how far the active memtable has filled against how far the merge of the other one is. As long as the merge is ahead
 * nobody waits. What a commit owes is gathered until it is worth a wait, which is short and the next commit's: writers slow down, they do not stop, and whoever
 * reads goes on meanwhile.
 */
#include "base/prefetch.h"
#include "store/blocks_engine/blocks_engine.h"

#define KEPT 0.75 /* so full is the active memtable when the other one has to be merged, and go */
#define PREPARED 0.4          /* so full when memory is brought for the next one */
#define MOVED 0.5             /* and so full when the cache has its rows */
#define IDLE_US 2000000       /* or nothing was committed for so long */
#define TRIM_US 30000000      /* and for so long: memory and disk space go back to the system */
#define TABLE_PER_JOURNAL 32  /* see has_journal_to_cut */
#define LOOSE_SHARE 4         /* see engine_is_loose */
#define IDLE_MOVES 8192       /* buckets, each time that somebody looks whether nobody commits */
#define MOVE_STEP 8           /* buckets */
#define RELEASES_AT_ONCE 1024 /* shared values */
#define IDLE_TRIMS 4          /* pieces of memory */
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

/* What a memtable has is newer than what the cache has of it, or the same. What was written is soon asked for again, and the table would take long to
 * find it, so it goes to the cache as long as that has room. */
static void move_row(struct store_blocks *engine, const struct mem_row *row) {
    struct cache *cache = &engine->cache;
    const struct store_key at = mem_row_key(row);
    const struct row_value value = {
        .value = row->value, .digest = row->digest, .due_ms = row->due_ms, .live = row->live};
    const bool is_read = row->space == STORE_OBJECTS || row->space == STORE_NODES;
    if (row->shares) {
        loan_repay(engine, shared_value_bytes(row->value));
        if (cache_drop(cache, &at, row->node.hash) || row->was_cached ||
            (is_read && cache_has_room(cache))) {
            cache_share(cache, &at, row->node.hash, &value);
        }
    } else if (!cache_update(cache, &at, row->node.hash, &value) && row->value != NULL && is_read &&
               cache_has_room(cache)) {
        cache_add(cache, &at, row->node.hash, &value);
    }
}

/* Finding the row of a bucket in the cache waits for memory three times. The buckets behind `i` are each one step ahead of the one before. */
static void fetch_ahead(const struct cache *cache, const struct memtable *mem, size_t i) {
    const struct mem_row *row;
    if (i + 3 * MOVE_STEP >= mem->index.count) {
        return;
    }
    memtable_fetch_ahead(mem, i + 3 * MOVE_STEP);
    row = memtable_bucket(mem, i + 2 * MOVE_STEP);
    if (row != NULL) {
        cache_fetch_bucket(cache, row->node.hash);
        prefetch_to_read(row->value);
    }
    row = memtable_bucket(mem, i + MOVE_STEP);
    if (row != NULL) {
        cache_fetch_row(cache, row->node.hash);
    }
}

static void move_until(struct store_blocks *engine, size_t bucket) {
    const struct memtable *mem = &engine_other(engine)->mem;
    if (engine->cache.limit_bytes == 0) {
        engine->moved = bucket; /* there is none */
    }
    for (; engine->moved < bucket; engine->moved++) {
        fetch_ahead(&engine->cache, mem, engine->moved);
        for (const struct mem_row *row = memtable_bucket(mem, engine->moved); row != NULL;
             row = memtable_same_bucket(row)) {
            move_row(engine, row);
        }
    }
}

void engine_move(struct store_blocks *engine) {
    if (engine->frozen) {
        size_t buckets = engine_other(engine)->mem.index.count;
        double share = filled(engine) / MOVED;
        move_until(engine, share < 1 ? (size_t)(share * (double)buckets) : buckets);
    }
}

void engine_let_go(struct store_blocks *engine) {
    if (engine->frozen && merger_state(engine->merger) == MERGE_DONE) {
        move_until(engine, engine_other(engine)->mem.index.count);
        loan_repay(engine, UINT64_MAX);
        shared_values_free(&engine->spent);
        memtable_let_go(&engine_other(engine)->mem, &engine->spent);
        shared_values_release(&engine->spent, RELEASES_AT_ONCE);
        engine->frozen_memory -= engine_other(engine)->mem.shared_bytes;
        engine->frozen = false;
        engine->settled++;
        table_adopt(&engine->reader, &engine->writer);
        engine_note_lost(engine);
        merger_let_go(engine->merger);
    }
}

/* Memory for the next memtable would go unused if this one holds mostly shared values, or if a few
 * rows, written again and again, fill the journal. */
static bool needs_chunks(struct store_blocks *engine) {
    const struct memtable *mem = &engine_active(engine)->mem;
    return mem->shared_bytes <= mem->used_bytes / 2 &&
           mem->used_bytes >= engine->memtable_limit / 8;
}

void engine_settle(struct store_blocks *engine) {
    double full = filled(engine);
    if (engine->frozen && full >= KEPT) {
        engine_let_go(engine);
    }
    if (engine->frozen || engine->prepared || full < PREPARED || full >= 1 ||
        merger_state(engine->merger) != MERGE_IDLE || !needs_chunks(engine)) {
        return;
    }
    engine_other(engine)->mem.spare_limit = engine->memtable_limit;
    if (memtable_is_short(&engine_other(engine)->mem)) {
        engine->prepared = true;
        engine->frozen_memory = engine->memtable_limit;
        merger_prepare(engine->merger, engine_other(engine));
    }
}

/* A few pieces at a time: somebody may be reading. */
static void trim(struct store_blocks *engine) {
    engine->prepared = false;
    struct memtable *active = &engine_active(engine)->mem;
    struct memtable *other = &engine_other(engine)->mem;
    bool is_ours = merger_state(engine->merger) == MERGE_IDLE;
    for (unsigned i = 0; i < IDLE_TRIMS; i++) {
        if (!(is_ours && memtable_trim(other)) && !memtable_trim(active)) {
            return;
        }
    }
}

/* For how long there has been no commit, and none has had to wait. */
static uint64_t idle_us(const struct store_blocks *engine, uint64_t now_us) {
    return now_us > engine->last_commit_us ? now_us - engine->last_commit_us : 0;
}

void engine_let_go_gradually(struct store_blocks *engine) {
    size_t left = engine_other(engine)->mem.index.count - engine->moved;
    move_until(engine, engine->moved + (left < IDLE_MOVES ? left : IDLE_MOVES));
    if (left <= IDLE_MOVES) {
        engine_let_go(engine);
    }
}

void engine_tidy(struct store_blocks *engine) {
    uint64_t idle = idle_us(engine, timing_now_us());
    shared_values_release(&engine->spent, RELEASES_AT_ONCE);
    /* Few writes may take hours to move the rows that repay a loan. */
    bool owes = engine->loan.frozen_bytes > 0 && merger_state(engine->merger) == MERGE_DONE;
    if (idle <= IDLE_US && !owes) {
        return;
    }
    if (!engine->frozen) {
        if (idle > TRIM_US) {
            trim(engine);
        }
        return;
    }
    engine_let_go_gradually(engine);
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
    } else if (state == SNAPSHOT_WANTED && engine->frozen) {
        engine_let_go_gradually(engine);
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
    engine->frozen_memory = memtable_memory(&engine_other(engine)->mem);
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

void engine_pace(struct store_blocks *engine, uint64_t bytes) {
    uint64_t now = timing_now_us();
    uint64_t spent = idle_us(engine, now);
    engine->last_commit_us = now;
    if (!engine->frozen) {
        engine->debt_us = 0;
        return;
    }
    uint64_t since_us;
    double full = filled(engine);
    merger_want(engine->merger, full / KEPT);
    double done = merger_progress(engine->merger, &since_us);
    double ahead = full - done;
    if (ahead <= HEAD_START || done >= 1) {
        engine->debt_us = 0;
        return;
    }
    /* What a byte of the memtable costs the merge, as far as it has come; at least as if it were at its beginning. */
    double share = done > 0.02 ? done : 0.02;
    double cost = (double)(now - since_us) / (share * (double)engine->memtable_limit);
    engine->debt_us += cost * (double)bytes - (double)spent;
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
