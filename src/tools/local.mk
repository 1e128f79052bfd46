# redynamo-tools: a file for each subcommand.

bin_PROGRAMS += src/redynamo-tools
src_redynamo_tools_SOURCES = src/redynamo-tools.c src/tools/tool.h \
	src/tools/connection.c src/tools/connection.h \
	src/tools/rdb_file.c src/tools/rdb_file.h \
	src/tools/transfer.c src/tools/transfer.h src/tools/transfer_file.c src/tools/transfer_server.c \
	src/tools/transfer_sources.h \
	src/tools/sender.c src/tools/sender.h src/tools/sender_pieces.c src/tools/sender_pieces.h \
	src/tools/pieces.c src/tools/pieces.h src/tools/pieces_stream.c \
	src/tools/scan_ask.c src/tools/scan_key.c src/tools/scan_key.h src/tools/scan_stream.c \
	src/tools/scan_key_private.h \
	src/tools/tool_export.c src/tools/tool_import.c \
	src/tools/tool_convert.c
src_redynamo_tools_LDADD = $(EXEC_LIBS) $(UP_TO_STORE) $(LUA_LIBS) $(SSL_LIBS) -lm

# import: as a replica, from append-only files, and the comparison.
IMPORT_DECODERS = src/tools/aof_reader.c src/tools/psync_reader.c src/tools/source_command.c
src_redynamo_tools_SOURCES += $(IMPORT_DECODERS) \
	src/tools/aof_reader.h src/tools/psync_reader.h src/tools/source_command.h \
	src/tools/comparison.c src/tools/comparison.h \
	src/tools/import_append_only.c src/tools/import_follow.c src/tools/import_modes.h \
	src/tools/importer.c src/tools/importer.h \
	src/tools/key_table.c src/tools/key_table.h \
	src/tools/key_values.c src/tools/key_values.h \
	src/tools/replay.c src/tools/replay.h src/tools/replay_private.h \
	src/tools/replay_batch.c src/tools/replay_keys.c src/tools/replay_slots.c \
	src/tools/replica_link.c src/tools/replica_link.h

# status.
src_redynamo_tools_SOURCES += src/tools/tool_report.c \
	src/tools/cluster_report.c src/tools/cluster_report.h src/tools/cluster_report_advice.c

check_PROGRAMS += redis-tests/check_status
redis_tests_check_status_LDADD = $(REDIS_TEST_LIBS)

# backup, verify and restore.
BACKUP_RUNS = src/tools/row_run.c src/tools/row_run.h src/tools/row_sorter.c src/tools/row_sorter.h \
	src/tools/backup_nodes.c src/tools/backup_nodes.h
src_redynamo_tools_SOURCES += $(BACKUP_RUNS) \
	src/tools/backup.h src/tools/backup_check.c src/tools/backup_files.c \
	src/tools/restore.h src/tools/restore_cluster.c src/tools/restore_dir.c \
	src/tools/restore_checks.c src/tools/restore_checks.h \
	src/tools/restore_elements.c src/tools/restore_elements.h \
	src/tools/restore_pages.c src/tools/restore_pages.h \
	src/tools/restore_walk.c src/tools/restore_walk.h \
	src/tools/tool_backup.c src/tools/tool_restore.c

check_PROGRAMS += tests/unit/check_backup_rows
tests_unit_check_backup_rows_SOURCES = tests/unit/check_backup_rows.c $(BACKUP_RUNS) \
	tests/lib/store_rig.c tests/lib/store_rig.h
tests_unit_check_backup_rows_LDADD = $(TEST_LIBS) $(UP_TO_STORE)

check_PROGRAMS += tests/unit/check_sender
tests_unit_check_sender_SOURCES = tests/unit/check_sender.c \
	src/tools/connection.c src/tools/sender.c src/tools/transfer.c
tests_unit_check_sender_LDADD = $(TEST_LIBS) src/net/libnet.a $(src_redynamo_tools_LDADD)

check_PROGRAMS += redis-tests/check_restore
redis_tests_check_restore_LDADD = $(REDIS_TEST_LIBS)

# The sqlite engine through the sqlite3 shell, and redynamo-tools convert.
check_PROGRAMS += redis-tests/check_sqlite
redis_tests_check_sqlite_LDADD = $(REDIS_TEST_LIBS)

# import and export, with files that real servers have written.
check_PROGRAMS += redis-tests/check_import
redis_tests_check_import_LDADD = $(REDIS_TEST_LIBS)

check_PROGRAMS += redis-tests/check_follow
redis_tests_check_follow_LDADD = $(REDIS_TEST_LIBS)

check_PROGRAMS += tests/unit/check_import_formats
tests_unit_check_import_formats_SOURCES = tests/unit/check_import_formats.c $(IMPORT_DECODERS)
tests_unit_check_import_formats_LDADD = $(TEST_LIBS) $(src_redynamo_tools_LDADD)

if FUZZERS_ENABLED
$(IMPORT_DECODERS:.c=.o) src/tools/rdb_file.o: AM_CFLAGS += $(FUZZ_CFLAGS)
endif
EXTRA_PROGRAMS += tests/fuzz/fuzz_aof tests/fuzz/fuzz_psync
tests_fuzz_fuzz_aof_SOURCES = tests/fuzz/fuzz_aof.c $(IMPORT_DECODERS) src/tools/rdb_file.c
tests_fuzz_fuzz_aof_LDADD = $(src_redynamo_tools_LDADD)
tests_fuzz_fuzz_aof_LDFLAGS = $(FUZZ_LDFLAGS)
tests_fuzz_fuzz_psync_SOURCES = tests/fuzz/fuzz_psync.c src/tools/psync_reader.c
tests_fuzz_fuzz_psync_LDADD = $(UP_TO_RESP)
tests_fuzz_fuzz_psync_LDFLAGS = $(FUZZ_LDFLAGS)
EXTRA_DIST += tests/fuzz/corpus/fuzz_aof/file tests/fuzz/corpus/fuzz_aof/manifest \
	tests/fuzz/corpus/fuzz_aof/msetex tests/fuzz/corpus/fuzz_aof/xadd \
	tests/fuzz/corpus/fuzz_psync/continued tests/fuzz/corpus/fuzz_psync/marked \
	tests/fuzz/corpus/fuzz_psync/sized
