# Floor 3: the store. Uses floors 0-2 and SQLite.

noinst_LIBRARIES += src/store/libstore.a
src_store_libstore_a_SOURCES = \
	src/store/backup_row.c src/store/backup_row.h \
	src/store/adoption_orders.c src/store/adoption_orders.h \
	src/store/feed.c src/store/feed.h \
	src/store/staging.c src/store/staging.h \
	src/store/batch.c src/store/batch.h \
	src/store/block.c src/store/block.h \
	src/store/block_batch.c src/store/block_batch.h \
	src/store/block_builder.c src/store/block_builder.h \
	src/store/block_compress.c src/store/block_compress.h \
	src/store/block_file.c src/store/block_file.h \
	src/store/block_lookup.c src/store/block_lookup.h \
	src/store/block_map.c src/store/block_map.h \
	src/store/bloom.c src/store/bloom.h \
	src/store/cache.c src/store/cache.h \
	src/store/catalogue.c src/store/catalogue.h \
	src/store/catalogue_format.c src/store/catalogue_format.h \
	src/store/catalogue_pages.c src/store/catalogue_pages.h \
	src/store/catalogue_runs.c src/store/catalogue_runs.h \
	src/store/checkpointer.c src/store/checkpointer.h \
	src/store/conf.h \
	src/store/convert.c src/store/convert.h \
	src/store/commit_writer.c src/store/commit_writer.h \
	src/store/disk.c src/store/disk.h \
	src/store/entry_text.c src/store/entry_text.h \
	src/store/flat_merge.c src/store/flat_merge.h \
	src/store/hash_index.c src/store/hash_index.h \
	src/store/journal.c src/store/journal.h \
	src/store/late.c src/store/late.h \
	src/store/leftover.c src/store/leftover.h \
	src/store/timing.c src/store/timing.h \
	src/store/mem_row.c src/store/mem_row.h \
	src/store/mem_tree.c src/store/mem_tree.h \
	src/store/memtable.c src/store/memtable.h \
	src/store/manifest.c src/store/manifest.h \
	src/store/merge_job.c src/store/merge_job.h \
	src/store/merger.c src/store/merger.h \
	src/store/open.c src/store/open.h \
	src/store/page.c src/store/page.h \
	src/store/peek.c src/store/peek.h \
	src/store/port.c src/store/port.h \
	src/store/record.c src/store/record.h \
	src/store/reserve.c src/store/reserve.h \
	src/store/blocks_patches.c src/store/row_patch.c src/store/row_patch.h \
	src/store/patch_steps.h src/store/tree_patch.c src/store/tree_patch.h \
	src/store/tree_pieces.c src/store/tree_pieces.h \
	src/store/blocks_loan.c src/store/shared_values.c src/store/shared_values.h \
	src/store/row.c src/store/row.h \
	src/store/row_list.c src/store/row_list.h \
	src/store/run.c src/store/run.h \
	src/store/run_builder.c src/store/run_builder.h \
	src/store/run_scan.c src/store/run_scan.h \
	src/store/runs_merge.c src/store/runs_merge.h \
	src/store/runs_plan.c src/store/runs_plan.h \
	src/store/sections.c src/store/sections.h \
	src/store/scan_order.c src/store/scan_order.h \
	src/store/spare_memory.c src/store/spare_memory.h \
	src/store/start_watch.h \
	src/store/blocks_check.c \
	src/store/blocks_engine.h \
	src/store/sqlite_file.c src/store/sqlite_file.h \
	src/store/blocks_pace.c \
	src/store/blocks_read.c \
	src/store/blocks_recount.c \
	src/store/blocks_recover.c \
	src/store/blocks_scan.c \
	src/store/blocks_space.c \
	src/store/blocks_stats.c src/store/blocks_sync.c \
	src/store/sqlite_rows.c src/store/sqlite_rows.h \
	src/store/sqlite_node.c \
	src/store/sqlite_schema.h \
	src/store/sqlite_bind.c src/store/sqlite_shown.c src/store/sqlite_shown.h \
	src/store/sqlite_survey.c src/store/sqlite_survey.h \
	src/store/sqlite_synced.c src/store/sqlite_synced.h \
	src/store/store_queue.c \
	src/store/store_scans.c \
	src/store/store_sqlite.c src/store/store_sqlite.h \
	src/store/store.c src/store/store.h \
	src/store/store_engine.h \
	src/store/store_mem.c src/store/store_mem.h \
	src/store/aside.c src/store/aside.h src/store/store_blocks.c src/store/store_blocks.h \
	src/store/table.c src/store/table.h \
	src/store/table_merge.c src/store/table_merge.h \
	src/store/table_salvage.c src/store/table_salvage.h \
	src/store/table_snapshot.c src/store/table_snapshot.h \
	src/store/thread.c src/store/thread.h \
	src/store/types.h \
	src/store/wal_gather.c src/store/wal_gather.h \
	src/store/wal_sync.c src/store/wal_sync.h \
	src/store/writable.c src/store/writable.h

# A disk that loses power or fails, see tests/lib/shim_vfs.h.
SHIM_FILES = tests/lib/shim_files.c tests/lib/shim_vfs.c tests/lib/shim_vfs.h
SHIM_WRAPS = -Wl,--wrap=open64,--wrap=pread64,--wrap=pwrite64,--wrap=fdatasync \
	-Wl,--wrap=ftruncate64,--wrap=fallocate64,--wrap=sync_file_range

check_PROGRAMS += tests/unit/check_store_parts
tests_unit_check_store_parts_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_store_parts_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/check_store
tests_unit_check_store_SOURCES = tests/unit/check_store.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_store_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_store_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/check_store_random
tests_unit_check_store_random_SOURCES = tests/unit/check_store_random.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_store_random_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_store_late
tests_unit_check_store_late_SOURCES = tests/unit/check_store_late.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_store_late_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_store_late_LDFLAGS = $(OOM_LDFLAGS) -Wl,--wrap=preadv64v2,--wrap=pread64,--wrap=fdatasync \
	-Wl,--wrap=posix_fadvise64

check_PROGRAMS += tests/unit/check_store_commit
tests_unit_check_store_commit_SOURCES = tests/unit/check_store_commit.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_store_commit_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_store_commit_LDFLAGS = $(OOM_LDFLAGS) -Wl,--wrap=pwrite64

check_PROGRAMS += tests/unit/check_journal
tests_unit_check_journal_SOURCES = tests/unit/check_journal.c $(SHIM_FILES)
tests_unit_check_journal_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_journal_LDFLAGS = $(OOM_LDFLAGS) $(SHIM_WRAPS)

check_PROGRAMS += tests/unit/check_block
tests_unit_check_block_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_block_batch
tests_unit_check_block_batch_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_block_dense
tests_unit_check_block_dense_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_block_file
tests_unit_check_block_file_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_block_file_LDFLAGS = -Wl,--wrap=sync_file_range

check_PROGRAMS += tests/unit/check_block_map
tests_unit_check_block_map_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_block_map_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/check_table_merge
tests_unit_check_table_merge_SOURCES = tests/unit/check_table_merge.c \
	tests/unit/table_words.c tests/unit/table_words.h
tests_unit_check_table_merge_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_table_merge_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/check_table_damage
tests_unit_check_table_damage_SOURCES = tests/unit/check_table_damage.c \
	tests/unit/table_words.c tests/unit/table_words.h
tests_unit_check_table_damage_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_table_damage_LDFLAGS = -Wl,--wrap=pread64,--wrap=pwrite64,--wrap=fstatvfs64,--wrap=rename,--wrap=unlink

check_PROGRAMS += tests/unit/check_table_runs
tests_unit_check_table_runs_SOURCES = tests/unit/check_table_runs.c \
	tests/unit/table_words.c tests/unit/table_words.h
tests_unit_check_table_runs_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_table_runs_LDFLAGS = $(OOM_LDFLAGS) -Wl,--wrap=pread64,--wrap=pwrite64

check_PROGRAMS += tests/unit/check_store_runs
tests_unit_check_store_runs_SOURCES = tests/unit/check_store_runs.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_store_runs_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_hash_index
tests_unit_check_hash_index_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_cache
tests_unit_check_cache_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_memtable
tests_unit_check_memtable_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_memtable_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/check_store_collisions
tests_unit_check_store_collisions_SOURCES = tests/unit/check_store_collisions.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_store_collisions_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_store_due
tests_unit_check_store_due_SOURCES = tests/unit/check_store_due.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_store_due_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_store_mem
tests_unit_check_store_mem_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_store_mem_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/check_store_blocks
tests_unit_check_store_blocks_SOURCES = tests/unit/check_store_blocks.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_store_blocks_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_store_blocks_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/check_store_sqlite
tests_unit_check_store_sqlite_SOURCES = tests/unit/check_store_sqlite.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_store_sqlite_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_store_trees
tests_unit_check_store_trees_SOURCES = tests/unit/check_store_trees.c \
	src/tools/backup_nodes.c src/tools/row_run.c src/tools/row_sorter.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_store_trees_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_store_convert
tests_unit_check_store_convert_SOURCES = tests/unit/check_store_convert.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_store_convert_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_store_convert_LDFLAGS = -Wl,--wrap=rename,--wrap=unlink,--wrap=unlinkat

check_PROGRAMS += tests/unit/check_store_room
tests_unit_check_store_room_SOURCES = tests/unit/check_store_room.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_store_room_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_wal_sync
tests_unit_check_wal_sync_SOURCES = tests/unit/check_wal_sync.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_wal_sync_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_wal_sync_LDFLAGS = -Wl,--wrap=fdatasync

check_PROGRAMS += tests/unit/check_store_crash
tests_unit_check_store_crash_SOURCES = tests/unit/check_store_crash.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_store_crash_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_store_restart
tests_unit_check_store_restart_SOURCES = tests/unit/check_store_restart.c \
	tests/lib/store_rig.c tests/lib/store_rig.h $(SHIM_FILES)
tests_unit_check_store_restart_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_store_restart_LDFLAGS = $(SHIM_WRAPS)

check_PROGRAMS += tests/unit/check_store_format
tests_unit_check_store_format_SOURCES = tests/unit/check_store_format.c \
	tests/lib/store_rig.c tests/lib/store_rig.h $(SHIM_FILES)
tests_unit_check_store_format_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_store_format_LDFLAGS = $(SHIM_WRAPS)
EXTRA_DIST += tests/unit/format-11.tar.xz

check_PROGRAMS += tests/unit/check_row_patch
tests_unit_check_row_patch_SOURCES = tests/unit/check_row_patch.c \
	tests/lib/store_rig.c tests/lib/store_rig.h $(SHIM_FILES)
tests_unit_check_row_patch_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_row_patch_LDFLAGS = $(SHIM_WRAPS)

check_PROGRAMS += tests/unit/check_store_shared
tests_unit_check_store_shared_SOURCES = tests/unit/check_store_shared.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_store_shared_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_store_rights
tests_unit_check_store_rights_SOURCES = tests/unit/check_store_rights.c \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_store_rights_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_store_power
tests_unit_check_store_power_SOURCES = tests/unit/check_store_power.c \
	tests/lib/store_rig.c tests/lib/store_rig.h $(SHIM_FILES)
tests_unit_check_store_power_LDADD = $(TEST_LIBS) $(UP_TO_STORE)
tests_unit_check_store_power_LDFLAGS = $(SHIM_WRAPS)

if FUZZERS_ENABLED
src/store/block.o src/store/manifest.o src/store/run.o: AM_CFLAGS += $(FUZZ_CFLAGS)
endif
EXTRA_PROGRAMS += tests/fuzz/fuzz_block
tests_fuzz_fuzz_block_LDADD = $(UP_TO_STORE)
tests_fuzz_fuzz_block_LDFLAGS = $(FUZZ_LDFLAGS)
EXTRA_DIST += \
	tests/fuzz/corpus/fuzz_block/crowded \
	tests/fuzz/corpus/fuzz_block/hints \
	tests/fuzz/corpus/fuzz_block/long_key \
	tests/fuzz/corpus/fuzz_block/objects

EXTRA_PROGRAMS += tests/fuzz/fuzz_manifest
tests_fuzz_fuzz_manifest_LDADD = $(UP_TO_STORE)
tests_fuzz_fuzz_manifest_LDFLAGS = $(FUZZ_LDFLAGS)
EXTRA_DIST += tests/fuzz/corpus/fuzz_manifest/dense tests/fuzz/corpus/fuzz_manifest/two_sections
