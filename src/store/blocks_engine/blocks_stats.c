/* What the blocks engine says of itself: bytes on disk and in memory, merges, waits. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/bounds.h"
#include "store/blocks_engine/blocks_engine.h"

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
    out->memtable_bytes = memtable_memory(&active->mem) +
                          (merger_state(engine->merger) == MERGE_IDLE
                               ? memtable_memory(&engine->sides[1 - engine->active].mem)
                               : engine->frozen_memory);
    out->shared_bytes = active->mem.shared_bytes +
                        (engine->frozen ? engine->sides[1 - engine->active].mem.shared_bytes : 0);
    out->row_bytes += active->mem.used_bytes +
                      (engine->frozen ? engine->sides[1 - engine->active].mem.used_bytes : 0);
    out->memtable_rows = active->mem.count + (engine->frozen ? engine->frozen_rows : 0);
    out->memtable_limit_bytes = engine->memtable_limit;
    out->cache_bytes = engine->cache.bytes;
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
