# replication/collection: a collection of any size as a replicated value: its trees, clock and join.

noinst_LIBRARIES += replication/collection/libcollection.a
replication_collection_libcollection_a_SOURCES = \
	replication/collection/btree/arena_array.h \
	replication/collection/btree/btree.c replication/collection/btree/btree.h \
	replication/collection/btree/btree_apply.c \
	replication/collection/btree/btree_memory.c replication/collection/btree/btree_memory.h \
	replication/collection/btree/btree_node.c replication/collection/btree/btree_node.h \
	replication/collection/collection.c replication/collection/collection.h \
	replication/collection/collection_draft.c \
	replication/collection/collection_forget.c \
	replication/collection/collection_join.c \
	replication/collection/collection_private.h \
	replication/collection/collection_read.c \
	replication/collection/collection_scores.c \
	replication/collection/collection_send.c \
	replication/collection/collection_settle.c \
	replication/collection/collection_write.c \
	replication/collection/field_times.c replication/collection/field_times.h \
	replication/collection/element/amount.c replication/collection/element/amount.h \
	replication/collection/element/element_key.h \
	replication/collection/element/expiry.h \
	replication/collection/element/kind.h \
	replication/collection/element/score.h \
	replication/collection/ormap/json_element.h \
	replication/collection/ormap/ormap.h \
	replication/collection/ormap/ormap_bytes.h \
	replication/collection/ormap/ormap_check.c \
	replication/collection/ormap/ormap_context.c replication/collection/ormap/ormap_context.h \
	replication/collection/ormap/ormap_freed.c replication/collection/ormap/ormap_freed.h \
	replication/collection/ormap/ormap_increment.c \
	replication/collection/ormap/ormap_join.c \
	replication/collection/ormap/ormap_private.h \
	replication/collection/ormap/ormap_repair.c \
	replication/collection/ormap/ormap_sibling.c replication/collection/ormap/ormap_sibling.h \
	replication/collection/ormap/ormap_sibling_internal.h \
	replication/collection/ormap/ormap_slice.c replication/collection/ormap/ormap_slice.h \
	replication/collection/ormap/ormap_slice_codec.c \
	replication/collection/ormap/ormap_summary.c replication/collection/ormap/ormap_summary.h \
	replication/collection/ormap/ormap_value.c \
	replication/collection/ormap/ormap_write.c

ORMAP_RIG = tests/unit/ormap_rig.c tests/unit/ormap_rig.h

check_PROGRAMS += tests/unit/replication/collection/check_ormap
tests_unit_replication_collection_check_ormap_SOURCES = tests/unit/replication/collection/check_ormap.c $(ORMAP_RIG)
tests_unit_replication_collection_check_ormap_LDADD = $(TEST_LIBS) $(UP_TO_VALUES)
tests_unit_replication_collection_check_ormap_LDFLAGS = $(OOM_LDFLAGS)

QUICK_TESTS += tests/unit/replication/collection/check_ormap_traps
tests_unit_replication_collection_check_ormap_traps_SOURCES = tests/unit/replication/collection/check_ormap_traps.c $(ORMAP_RIG)
tests_unit_replication_collection_check_ormap_traps_LDADD = $(TEST_LIBS) $(UP_TO_VALUES)

check_PROGRAMS += tests/unit/replication/collection/check_ormap_histories
LONG_TESTS += tests/unit/replication/collection/check_ormap_histories
tests_unit_replication_collection_check_ormap_histories_SOURCES = tests/unit/replication/collection/check_ormap_histories.c $(ORMAP_RIG)
tests_unit_replication_collection_check_ormap_histories_LDADD = $(TEST_LIBS) $(UP_TO_VALUES)

QUICK_TESTS += tests/unit/replication/collection/check_ormap_versions
LONG_TESTS += tests/unit/replication/collection/check_ormap_versions
tests_unit_replication_collection_check_ormap_versions_SOURCES = tests/unit/replication/collection/check_ormap_versions.c $(ORMAP_RIG)
tests_unit_replication_collection_check_ormap_versions_LDADD = $(TEST_LIBS) $(UP_TO_VALUES)

check_PROGRAMS += tests/unit/replication/collection/check_ormap_freed
LONG_TESTS += tests/unit/replication/collection/check_ormap_freed
tests_unit_replication_collection_check_ormap_freed_SOURCES = tests/unit/replication/collection/check_ormap_freed.c $(ORMAP_RIG)
tests_unit_replication_collection_check_ormap_freed_LDADD = $(TEST_LIBS) $(UP_TO_VALUES)

check_PROGRAMS += tests/unit/replication/collection/check_splice
LONG_TESTS += tests/unit/replication/collection/check_splice
tests_unit_replication_collection_check_splice_LDADD = $(TEST_LIBS) $(UP_TO_REPLICA)
tests_unit_replication_collection_check_splice_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/replication/collection/check_same_bytes
tests_unit_replication_collection_check_same_bytes_LDADD = $(TEST_LIBS) $(UP_TO_REPLICA)

EXTRA_PROGRAMS += tests/fuzz/fuzz_ormap
tests_fuzz_fuzz_ormap_LDADD = $(UP_TO_VALUES)
tests_fuzz_fuzz_ormap_LDFLAGS = $(FUZZ_LDFLAGS)
EXTRA_DIST += \
	tests/fuzz/corpus/fuzz_ormap/copies \
	tests/fuzz/corpus/fuzz_ormap/deltas \
	tests/fuzz/corpus/fuzz_ormap/freed \
	tests/fuzz/corpus/fuzz_ormap/head \
	tests/fuzz/corpus/fuzz_ormap/hint \
	tests/fuzz/corpus/fuzz_ormap/husk

dist_check_SCRIPTS += tests/models/expiry.py tests/models/string_expiry.py
if PLAIN
TESTS += tests/models/expiry.py tests/models/string_expiry.py
endif
