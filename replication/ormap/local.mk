# replication/ormap: a collection of any size as a replicated value: its clock, slices and join.

noinst_LIBRARIES += replication/ormap/libormap.a
replication_ormap_libormap_a_SOURCES = \
	replication/ormap/ormap.c replication/ormap/ormap.h \
	replication/ormap/ormap_bytes.h \
	replication/ormap/ormap_context.c replication/ormap/ormap_context.h \
	replication/ormap/ormap_increment.c replication/ormap/ormap_increment.h \
	replication/ormap/ormap_join.c \
	replication/ormap/ormap_repair.c \
	replication/ormap/ormap_sibling.c replication/ormap/ormap_sibling.h \
	replication/ormap/ormap_slice.c replication/ormap/ormap_slice.h \
	replication/ormap/ormap_slice_codec.c \
	replication/ormap/ormap_summary.c replication/ormap/ormap_summary.h \
	replication/ormap/ormap_write.c

ORMAP_RIG = tests/unit/ormap_rig.c tests/unit/ormap_rig.h

check_PROGRAMS += tests/unit/check_ormap
tests_unit_check_ormap_SOURCES = tests/unit/check_ormap.c $(ORMAP_RIG)
tests_unit_check_ormap_LDADD = $(TEST_LIBS) $(UP_TO_ORMAP)
tests_unit_check_ormap_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/check_ormap_traps
tests_unit_check_ormap_traps_SOURCES = tests/unit/check_ormap_traps.c $(ORMAP_RIG)
tests_unit_check_ormap_traps_LDADD = $(TEST_LIBS) $(UP_TO_ORMAP)

check_PROGRAMS += tests/unit/check_ormap_histories
tests_unit_check_ormap_histories_SOURCES = tests/unit/check_ormap_histories.c $(ORMAP_RIG)
tests_unit_check_ormap_histories_LDADD = $(TEST_LIBS) $(UP_TO_ORMAP)

EXTRA_PROGRAMS += tests/fuzz/fuzz_ormap
tests_fuzz_fuzz_ormap_LDADD = $(UP_TO_ORMAP)
tests_fuzz_fuzz_ormap_LDFLAGS = $(FUZZ_LDFLAGS)
EXTRA_DIST += \
	tests/fuzz/corpus/fuzz_ormap/deltas \
	tests/fuzz/corpus/fuzz_ormap/head \
	tests/fuzz/corpus/fuzz_ormap/repairs
