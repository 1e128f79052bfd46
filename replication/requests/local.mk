# replication/requests: one state machine per client request.

noinst_LIBRARIES += replication/requests/librequests.a
replication_requests_librequests_a_SOURCES = \
	replication/requests/awaited.c \
	replication/requests/awaited.h \
	replication/requests/coordinator.c \
	replication/requests/coordinator.h \
	replication/requests/request_state.h \
	replication/requests/disk_space.c \
	replication/requests/disk_space.h \
	replication/requests/forwarded.c \
	replication/requests/forwarded.h \
	replication/requests/hint_search.c \
	replication/requests/hint_search.h \
	replication/requests/op_compare.c \
	replication/requests/op_compare.h \
	replication/requests/op_count.c \
	replication/requests/op_count.h \
	replication/requests/op_flush.c \
	replication/requests/op_flush.h \
	replication/requests/op_forward.c \
	replication/requests/op_forward.h \
	replication/requests/op_read.c \
	replication/requests/op_read.h \
	replication/requests/op_report.c \
	replication/requests/op_report.h \
	replication/requests/op_scan.c \
	replication/requests/op_scan_reply.c \
	replication/requests/op_scan.h \
	replication/requests/op_scan_reply.h \
	replication/requests/op_scan_wave.c \
	replication/requests/op_scan_wave.h \
	replication/requests/op_sync.c \
	replication/requests/op_sync.h \
	replication/requests/op_write.c \
	replication/requests/op_write.h \
	replication/requests/op_write_targets.c \
	replication/requests/op_write_targets.h \
	replication/requests/over_limit.h \
	replication/requests/read_repair.c \
	replication/requests/read_repair.h \
	replication/requests/requests.c \
	replication/requests/requests.h \
	replication/requests/syncs.c \
	replication/requests/syncs.h \
	replication/requests/tally.c \
	replication/requests/tally.h \
	replication/requests/together.c \
	replication/requests/together.h \
	replication/requests/write_begin.c \
	replication/requests/write_begin.h \
	replication/requests/write_queue.c \
	replication/requests/write_queue.h

check_PROGRAMS += tests/unit/check_forwarded
tests_unit_check_forwarded_LDADD = $(TEST_LIBS) $(UP_TO_REQUESTS)

check_PROGRAMS += tests/unit/check_coordinator
tests_unit_check_coordinator_LDADD = $(TEST_LIBS) $(UP_TO_REQUESTS)
tests_unit_check_coordinator_LDFLAGS = $(OOM_LDFLAGS)
