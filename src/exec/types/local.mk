# What commands on collections see of a key.
replication_values_libvalues_a_SOURCES += \
	replication/values/hll.c replication/values/hll.h \
	replication/values/elements/position.c replication/values/elements/position.h \
	replication/collection/element/score.h \
	replication/values/stream/consumer_index.c replication/values/stream/consumer_index.h \
	replication/values/stream/idmp_settings.h \
	replication/values/stream/stream.c replication/values/stream/stream.h \
	replication/values/stream/stream_group.c replication/values/stream/stream_group.h \
	replication/values/stream/stream_producers.c replication/values/stream/stream_producers.h \
	replication/values/stream/stream_references.c replication/values/stream/stream_references.h

check_PROGRAMS += tests/unit/replication/values/check_position
tests_unit_replication_values_check_position_LDADD = $(TEST_LIBS) $(UP_TO_VALUES)

# Commands on collections without a cluster.
check_PROGRAMS += tests/unit/exec/types/check_collection_values
tests_unit_exec_types_check_collection_values_SOURCES = tests/unit/exec/types/check_collection_values.c \
	tests/unit/collection_keys.c tests/unit/collection_keys.h $(SERVER_FAKE)
tests_unit_exec_types_check_collection_values_LDADD = redis-tests/lib/libredistest.a $(READER) $(TEST_LIBS) $(CLIENT_SIDE)
tests_unit_exec_types_check_collection_values_LDFLAGS = $(OOM_LDFLAGS)

# Streams on two sides of a partition.
check_PROGRAMS += tests/unit/exec/types/check_streams
LONG_TESTS += tests/unit/exec/types/check_streams
tests_unit_exec_types_check_streams_SOURCES = tests/unit/exec/types/check_streams.c $(SERVER_FAKE)
tests_unit_exec_types_check_streams_LDADD = $(TEST_LIBS) $(CLIENT_SIDE)

check_PROGRAMS += tests/unit/exec/types/check_rdb
LONG_TESTS += tests/unit/exec/types/check_rdb
tests_unit_exec_types_check_rdb_SOURCES = tests/unit/exec/types/check_rdb.c src/tools/transfer/rdb_file.c
tests_unit_exec_types_check_rdb_LDADD = $(TEST_LIBS) $(CLIENT_SIDE)

QUICK_TESTS += tests/unit/exec/types/check_element_siblings
tests_unit_exec_types_check_element_siblings_LDADD = $(TEST_LIBS) $(CLIENT_SIDE)

QUICK_TESTS += tests/unit/exec/types/check_hll
tests_unit_exec_types_check_hll_LDADD = $(TEST_LIBS) $(CLIENT_SIDE) -lm

QUICK_TESTS += tests/unit/exec/types/check_geo
tests_unit_exec_types_check_geo_LDADD = $(TEST_LIBS) $(CLIENT_SIDE)

# JSON documents and Bloom filters on two sides of a partition.
check_PROGRAMS += tests/unit/exec/types/check_document_merges
tests_unit_exec_types_check_document_merges_SOURCES = tests/unit/exec/types/check_document_merges.c $(ORMAP_RIG)
tests_unit_exec_types_check_document_merges_LDADD = $(TEST_LIBS) $(CLIENT_SIDE)
tests_unit_exec_types_check_document_merges_LDFLAGS = $(OOM_LDFLAGS)

# Patterns in paths, and what the modules of Redis 8 save.
UP_TO_TYPES = src/exec/types/libtypes.a $(UTF8PROC_LIBS) $(UP_TO_VALUES) -lm
check_PROGRAMS += tests/unit/exec/types/check_json_regex
tests_unit_exec_types_check_json_regex_LDADD = $(TEST_LIBS) $(UP_TO_TYPES)

check_PROGRAMS += tests/unit/exec/types/check_rdb_module
tests_unit_exec_types_check_rdb_module_LDADD = $(TEST_LIBS) $(CLIENT_SIDE)
tests_unit_exec_types_check_rdb_module_LDFLAGS = $(OOM_LDFLAGS)
EXTRA_DIST += tests/lib/module_payloads.h

EXTRA_PROGRAMS += tests/fuzz/fuzz_document
tests_fuzz_fuzz_document_LDADD = $(UP_TO_TYPES)
tests_fuzz_fuzz_document_LDFLAGS = $(FUZZ_LDFLAGS)
EXTRA_DIST += \
	tests/fuzz/corpus/fuzz_document/bloom \
	tests/fuzz/corpus/fuzz_document/cbor \
	tests/fuzz/corpus/fuzz_document/filter \
	tests/fuzz/corpus/fuzz_document/pattern \
	tests/fuzz/corpus/fuzz_document/redisbloom \
	tests/fuzz/corpus/fuzz_document/slices
