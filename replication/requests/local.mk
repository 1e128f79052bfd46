# replication/requests: one state machine per client request.

noinst_LIBRARIES += replication/requests/librequests.a
replication_requests_librequests_a_SOURCES = \
	replication/requests/requests.c replication/requests/requests.h \
	replication/requests/common/awaited.c replication/requests/common/awaited.h \
	replication/requests/common/coordinator.c replication/requests/common/coordinator.h \
	replication/requests/common/far_write.c replication/requests/common/far_write.h \
	replication/requests/common/hint_search.c replication/requests/common/hint_search.h \
	replication/requests/common/request_state.h \
	replication/requests/common/syncs.c replication/requests/common/syncs.h \
	replication/requests/read/digest_tries.h \
	replication/requests/read/op_compare.c replication/requests/read/op_compare.h \
	replication/requests/read/op_differences.c replication/requests/read/op_differences.h \
	replication/requests/read/op_read.c replication/requests/read/op_read.h \
	replication/requests/read/op_report.c replication/requests/read/op_report.h \
	replication/requests/read/op_sync.c replication/requests/read/op_sync.h \
	replication/requests/read/read_repair.c replication/requests/read/read_repair.h \
	replication/requests/read/replica_wait.c replication/requests/read/replica_wait.h \
	replication/requests/read/tally.c replication/requests/read/tally.h \
	replication/requests/read/written.c replication/requests/read/written.h \
	replication/requests/scan/op_count.c replication/requests/scan/op_count.h \
	replication/requests/scan/op_flush.c replication/requests/scan/op_flush.h \
	replication/requests/scan/op_scan.c replication/requests/scan/op_scan.h \
	replication/requests/scan/op_scan_reply.c replication/requests/scan/op_scan_reply.h \
	replication/requests/scan/op_scan_wave.c replication/requests/scan/op_scan_wave.h \
	replication/requests/write/disk_space.c replication/requests/write/disk_space.h \
	replication/requests/write/forwarded.c replication/requests/write/forwarded.h \
	replication/requests/write/op_forward.c replication/requests/write/op_forward.h \
	replication/requests/write/op_write.c replication/requests/write/op_write.h \
	replication/requests/write/op_write_targets.c replication/requests/write/op_write_targets.h \
	replication/requests/write/second_round.c replication/requests/write/second_round.h \
	replication/requests/write/over_limit.h \
	replication/requests/common/together.c replication/requests/common/together.h \
	replication/requests/write/write_begin.c replication/requests/write/write_begin.h \
	replication/requests/write/write_context.c replication/requests/write/write_context.h \
	replication/requests/write/write_queue.c replication/requests/write/write_queue.h

QUICK_TESTS += tests/unit/replication/requests/check_forwarded
tests_unit_replication_requests_check_forwarded_LDADD = $(TEST_LIBS) $(UP_TO_REQUESTS)

QUICK_TESTS += tests/unit/replication/requests/check_coordinator
tests_unit_replication_requests_check_coordinator_LDADD = $(TEST_LIBS) $(UP_TO_REQUESTS)
tests_unit_replication_requests_check_coordinator_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/replication/requests/check_replica_wait
tests_unit_replication_requests_check_replica_wait_LDADD = $(TEST_LIBS) $(UP_TO_REQUESTS)
tests_unit_replication_requests_check_replica_wait_LDFLAGS = $(OOM_LDFLAGS)
