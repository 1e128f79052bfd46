# replication/owner: the one path of commands that compute.

noinst_LIBRARIES += replication/owner/libowner.a
replication_owner_libowner_a_SOURCES = \
	compat/owner/conversion_step.c compat/owner/conversion_step.h \
	compat/owner/conversions.c compat/owner/conversions.h \
	compat/owner/conversions_state.h \
	replication/owner/command.c replication/owner/command.h \
	replication/owner/duties.c replication/owner/duties.h \
	replication/owner/intake.c replication/owner/intake.h \
	replication/owner/message.c replication/owner/message.h \
	replication/owner/outbox.c replication/owner/outbox.h \
	replication/owner/owner_ports.h \
	replication/owner/owners.c replication/owner/owners.h \
	replication/owner/partition_number.h \
	replication/owner/refresh.c replication/owner/refresh.h \
	replication/owner/route.c replication/owner/route.h \
	replication/owner/sender.c replication/owner/sender.h \
	replication/owner/state.c replication/owner/state.h \
	replication/owner/working_set.c replication/owner/working_set.h \
	replication/owner/execution/batch.c replication/owner/execution/batch.h \
	replication/owner/execution/batch_state.h \
	replication/owner/execution/chores.c replication/owner/execution/chores.h \
	replication/owner/execution/draft.c replication/owner/execution/draft.h \
	replication/owner/execution/executor.c replication/owner/execution/executor.h \
	replication/owner/execution/fan_out.c replication/owner/execution/fan_out.h \
	replication/owner/execution/long_command.c replication/owner/execution/long_command.h \
	replication/owner/execution/queue.c replication/owner/execution/queue.h \
	replication/owner/execution/readiness.c replication/owner/execution/readiness.h \
	replication/owner/log/entry.c replication/owner/log/entry.h \
	replication/owner/log/follower.c replication/owner/log/follower.h \
	replication/owner/log/liveness.c replication/owner/log/liveness.h \
	replication/owner/log/oplog.c replication/owner/log/oplog.h \
	replication/owner/log/sessions.c replication/owner/log/sessions.h \
	replication/owner/log/takeover.c replication/owner/log/takeover.h \
	replication/owner/log/term.c replication/owner/log/term.h \
	replication/owner/strict/barrier.c replication/owner/strict/barrier.h \
	replication/owner/strict/context_put.c replication/owner/strict/context_put.h \
	replication/owner/strict/strict_logs.c replication/owner/strict/strict_logs.h \
	replication/owner/strict/vote.c replication/owner/strict/vote.h \
	replication/owner/strict/vote_record.c replication/owner/strict/vote_record.h \
	replication/owner/strict/vote_recovery.c replication/owner/strict/vote_recovery.h \
	replication/owner/strict/vote_state.h \
	replication/owner/strict/vote_transfer.c replication/owner/strict/vote_transfer.h
