/* What the blocks engine says of itself: bytes on disk and in memory, merges, waits. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/bounds.h"
#include "store/blocks_engine/blocks_engine.h"

/* What memtables have beyond their limits counts for the cache, whose room it takes. */
static void add_memory(const struct store_blocks *engine, struct store_stats *out) {
    const struct cache *cache = &engine->cache;
    uint64_t own_bytes = 0;
    for (int i = 0; i < 2; i++) {
        const struct memtable *mem = &engine->sides[i].mem;
        own_bytes += least(memtable_bytes(mem), engine->memtable_limit);
        out->row_bytes += memtable_added_bytes(mem);
        out->memtable_rows += mem->changes.count;
    }
    out->cache_bytes = least(cache->bytes - own_bytes, cache->limit_bytes);
    out->memtable_bytes = cache->bytes - out->cache_bytes + 2 * memtable_fixed_bytes();
    out->shared_bytes = cache_allocated_bytes(cache) + 2 * memtable_fixed_bytes();
    out->memtable_limit_bytes = engine->memtable_limit;
}

void engine_stats(const struct store *store, struct store_stats *out) {
    static const char *const names[] = {CATALOGUE_FILE, (CATALOGUE_FILE "-wal"), BLOCK_FILE,
                                        "journal0", "journal1"};
    const struct store_blocks *engine = (const struct store_blocks *)store;
    const struct merge_side *active = &engine->sides[engine->active];
    struct merger_stats merger;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        char path[4096];
        struct stat st;
        snprintf(path, sizeof path, "%s/%s", engine->dir, names[i]);
        if (stat(path, &st) == 0) {
            out->bytes_on_disk += least((uint64_t)st.st_size, 512 * (uint64_t)st.st_blocks);
            out->row_bytes += strcmp(names[i], BLOCK_FILE) == 0 ? 512 * (uint64_t)st.st_blocks : 0;
        }
    }
    int format = 0;
    (void)sqlite_file_format(engine->reader.catalogue.db, &format);
    out->format = (uint32_t)format;
    merger_stats(engine->merger, &merger);
    out->journal_bytes =
        journal_bytes(&active->journal) + (engine->frozen ? engine->frozen_journal_bytes : 0);
    add_memory(engine, out);
    out->cache_hits = engine->cache.hits;
    out->cache_misses = engine->cache.misses;
    out->merges = merger.merges;
    out->merge_last_ms = merger.last_ms;
    out->merge_rows = merger.rows;
    out->merge_bytes = merger.bytes;
    out->runs = sections_runs(&engine->reader.sections);
    out->run_bytes = sections_bytes(&engine->reader.sections);
    out->run_stored_bytes = sections_stored_bytes(&engine->reader.sections);
    out->saved_bytes = engine->writer.space.saved_bytes;
    out->is_compacting = engine->cleanup.is_asked;
    out->merge_errors = merger.errors;
    out->fsync_p99_us = engine->fsync == STORE_FSYNC_ALWAYS ? timing_p99_us(&engine->appends)
                                                            : wal_sync_p99_us(active->journal.sync);
    out->delayed_us = engine->delayed_us;
}
