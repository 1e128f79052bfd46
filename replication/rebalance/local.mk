# replication/rebalance: partitions that change hands.

noinst_LIBRARIES += replication/rebalance/librebalance.a
replication_rebalance_librebalance_a_SOURCES = \
	replication/rebalance/claim.c \
	replication/rebalance/claim.h \
	replication/rebalance/compared.c \
	replication/rebalance/compared.h \
	replication/rebalance/estate.c \
	replication/rebalance/estate.h \
	replication/rebalance/hidden_moves.c replication/rebalance/hidden_moves.h \
	replication/rebalance/leftovers.c \
	replication/rebalance/leftovers.h \
	replication/rebalance/outlook.c \
	replication/rebalance/outlook.h \
	replication/rebalance/passage.c replication/rebalance/passage.h \
	replication/rebalance/replace.c \
	replication/rebalance/replace.h \
	replication/rebalance/replica_change.c replication/rebalance/replica_change.h \
	replication/rebalance/replica_proposal.c replication/rebalance/replica_proposal.h \
	replication/rebalance/transfer.c \
	replication/rebalance/transfer.h \
	replication/rebalance/transfer_status.c \
	replication/rebalance/transfer_votes.c

QUICK_TESTS += tests/unit/replication/rebalance/check_outlook
tests_unit_replication_rebalance_check_outlook_LDADD = $(TEST_LIBS) $(UP_TO_REBALANCE)
