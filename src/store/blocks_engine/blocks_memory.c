/* How the memtables and the clean rows share the cache; see blocks_engine.h.
 *
 * Each memtable has room of its own, up to its limit, on top of the cache's. The active one may
 * grow beyond that: rows that would be cached anyway then need no merge until the journal is full.
 *
 * 1. Both together take at most three quarters of the cache's limit in this way.
 * 2. One that has its limit is frozen when the cache pushes out rows, or when much of it is of no
 *    use to readers.
 * 3. The room of a merged memtable stays with the cache as long as somebody writes: its rows tend
 *    to be read, and the system takes longer to bring new memory than rows take to fill it. */
#include "base/bounds.h"
#include "store/blocks_engine/blocks_engine.h"

#define WORK_PER_BYTE 4   /* that a commit has added; see cache_trim */
#define WORK_PER_ROW 1024 /* bytes */
#define TOO_LARGE 1.5     /* times a memtable's limit */
#define MOST_GROWN 3      /* the same, where the rows have a limit */

#define JOURNAL_PER_DIRTY_BYTE 2 /* scattered writes then merge a row for two or three of them */

/* However small the limit on the rows is: with smaller memtables most time goes into merges. */
#define LEAST_FITTED_BYTES ((uint64_t)8 << 20)

void engine_scale(struct store_blocks *engine) {
    const struct reserve *reserve = &engine->store.reserve;
    const uint64_t fitted = most(reserve_fit(reserve, engine->usual_limit), LEAST_FITTED_BYTES);
    engine->memtable_limit = least(reserve_scale(reserve, engine->usual_limit), fitted);
    if (engine->allowed_limit != 0) {
        engine->memtable_limit = least(engine->memtable_limit, engine->allowed_limit);
    }
    const uint64_t grown = reserve_scale(reserve, engine->usual_grown_limit);
    const bool is_limited = reserve->limit_bytes != 0;
    const uint64_t dirty = is_limited ? 0 : memtable_bytes(&engine_active(engine)->mem);
    engine->grown_limit = is_limited ? least(grown, MOST_GROWN * engine->memtable_limit) : grown;
    engine->journal_limit = most(JOURNAL_PER_MEMTABLE * engine->memtable_limit,
                                 least(JOURNAL_PER_DIRTY_BYTE * dirty, grown));
}

static uint64_t excess(uint64_t bytes, uint64_t limit) {
    return bytes - least(bytes, limit);
}

/* Rule 1: by how much the active memtable may exceed its limit. */
static uint64_t growth_bytes(struct store_blocks *engine) {
    const uint64_t limit = engine->memtable_limit;
    const uint64_t taken = excess(memtable_bytes(&engine_other(engine)->mem), limit);
    return least(excess(engine->cache.limit_bytes / 4 * 3, taken),
                 excess(engine->grown_limit, limit));
}

uint64_t engine_own_bytes(struct store_blocks *engine) {
    const struct memtable *mem = &engine_active(engine)->mem;
    const uint64_t bytes = memtable_bytes(mem);
    const uint64_t pushed_out = engine->cache.pushed_out_bytes - engine->pushed_out_bytes;
    const uint64_t harm = /* rule 2 */
        least(2 * pushed_out + mem->changes.sums.waste_bytes / 2, engine->memtable_limit);
    return most(excess(bytes, growth_bytes(engine)),
                least(bytes, harm + cache_excess_bytes(&engine->cache)));
}

/* So much of their own room the memtables use. */
static uint64_t own_room_bytes(const struct store_blocks *engine) {
    return least(memtable_bytes(&engine->sides[0].mem), engine->memtable_limit) +
           least(memtable_bytes(&engine->sides[1].mem), engine->memtable_limit);
}

/* Rule 3. */
static void set_extra(struct store_blocks *engine, uint64_t kept_bytes) {
    engine->cache.extra_bytes =
        most(own_room_bytes(engine), least(kept_bytes, 2 * engine->memtable_limit));
}

void engine_trim_cache(struct store_blocks *engine, size_t rows, uint64_t bytes) {
    set_extra(engine, engine->cache.extra_bytes);
    cache_trim(&engine->cache, WORK_PER_BYTE * bytes + WORK_PER_ROW * rows);
}

void engine_shrink_cache(struct store_blocks *engine, uint64_t bytes) {
    set_extra(engine, excess(engine->cache.extra_bytes, bytes));
    if (cache_excess_bytes(&engine->cache) > 0) {
        cache_trim(&engine->cache, bytes);
    }
}

void engine_fit_memory(struct store *store, uint64_t cache_bytes, uint64_t allowed_bytes) {
    struct store_blocks *engine = (struct store_blocks *)store;
    engine->allowed_limit = allowed_bytes;
    engine_scale(engine);
    set_extra(engine, engine->cache.extra_bytes);
    cache_resize(&engine->cache, cache_bytes);
}

bool engine_must_give_memory_back(struct store_blocks *engine) {
    return memtable_bytes(&engine_active(engine)->mem) > TOO_LARGE * engine->memtable_limit &&
           engine_own_bytes(engine) >= engine->memtable_limit &&
           merger_state(engine->merger) == MERGE_IDLE;
}
