# redynamo-tools: a file for each subcommand.

bin_PROGRAMS += src/redynamo-tools
src_redynamo_tools_SOURCES = src/redynamo-tools.c src/tools/tool.h \
	src/tools/connection.c src/tools/connection.h \
	src/tools/rdb_file.c src/tools/rdb_file.h \
	src/tools/transfer.c src/tools/transfer.h src/tools/transfer_file.c src/tools/transfer_server.c \
	src/tools/sender.c src/tools/sender.h src/tools/sender_pieces.c src/tools/sender_pieces.h \
	src/tools/pieces.c src/tools/pieces.h \
	src/tools/scan_key.c src/tools/scan_key.h \
	src/tools/tool_export.c src/tools/tool_import.c \
	src/tools/tool_convert.c
src_redynamo_tools_LDADD = src/exec/types/libtypes.a $(UP_TO_STORE) $(SSL_LIBS) -lm

# status.
src_redynamo_tools_SOURCES += src/tools/tool_report.c \
	src/tools/cluster_report.c src/tools/cluster_report.h src/tools/cluster_report_advice.c

check_PROGRAMS += redis-tests/check_status
redis_tests_check_status_LDADD = $(REDIS_TEST_LIBS)

# backup, verify and restore.
BACKUP_RUNS = src/tools/row_run.c src/tools/row_run.h src/tools/row_sorter.c src/tools/row_sorter.h
src_redynamo_tools_SOURCES += $(BACKUP_RUNS) \
	src/tools/backup.h src/tools/backup_check.c src/tools/backup_files.c \
	src/tools/restore.h src/tools/restore_cluster.c src/tools/restore_dir.c \
	src/tools/restore_checks.c src/tools/restore_checks.h \
	src/tools/restore_doubles.c src/tools/restore_doubles.h \
	src/tools/restore_large.c src/tools/restore_large.h \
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
