# replication/eviction: holds a node to its maxmemory, and frees the room of expired fields.

noinst_LIBRARIES += replication/eviction/libeviction.a
replication_eviction_libeviction_a_SOURCES = \
	replication/eviction/census.c \
	replication/eviction/census.h \
	replication/eviction/eviction.c \
	replication/eviction/eviction.h \
	replication/eviction/expired_fields.c \
	replication/eviction/expired_fields.h \
	replication/eviction/read_reports.c \
	replication/eviction/read_reports.h \
	replication/eviction/recall.c \
	replication/eviction/recall.h \
	replication/eviction/reports.c \
	replication/eviction/reports.h \
	replication/eviction/victims.c \
	replication/eviction/victims.h

QUICK_TESTS += tests/unit/replication/core/check_key_usage
tests_unit_replication_core_check_key_usage_LDADD = $(TEST_LIBS) $(UP_TO_REPLICATION)
tests_unit_replication_core_check_key_usage_LDFLAGS = $(OOM_LDFLAGS)
