# replication/cluster: who is there, who can be reached, who holds what.

noinst_LIBRARIES += replication/cluster/libcluster.a
replication_cluster_libcluster_a_SOURCES = \
	replication/cluster/acks.c \
	replication/cluster/acks.h \
	replication/cluster/birth.c \
	replication/cluster/birth.h \
	replication/cluster/birth_layout.c \
	replication/cluster/birth_level.c \
	replication/cluster/birth_places.c \
	replication/cluster/birth_private.h \
	replication/cluster/birth_row.c \
	replication/cluster/birth_strict.c \
	replication/cluster/certificate.c \
	replication/cluster/certificate.h \
	replication/cluster/clock_watch.c \
	replication/cluster/clock_watch.h \
	replication/cluster/clocks.c \
	replication/cluster/clocks.h \
	replication/cluster/cluster.h \
	replication/cluster/failure.c \
	replication/cluster/failure.h \
	replication/cluster/handshake.c \
	replication/cluster/handshake.h \
	replication/cluster/identity.c \
	replication/cluster/identity.h \
	replication/cluster/layout.c \
	replication/cluster/layout.h \
	replication/cluster/member.c \
	replication/cluster/member.h \
	replication/cluster/messages.c \
	replication/cluster/messages.h \
	replication/cluster/notices.c \
	replication/cluster/notices.h \
	replication/cluster/synced_answers.c \
	replication/cluster/synced_answers.h \
	replication/cluster/users.c \
	replication/cluster/users.h \
	replication/cluster/peers.c \
	replication/cluster/peers.h \
	replication/cluster/peers_handshake.c \
	replication/cluster/peers_health.c \
	replication/cluster/peers_private.h \
	replication/cluster/peers_secrets.c \
	replication/cluster/placement.c \
	replication/cluster/placement.h \
	replication/cluster/probe.c \
	replication/cluster/secrets.c \
	replication/cluster/secrets.h \
	replication/cluster/subscriber_counts.c \
	replication/cluster/subscriber_counts.h \
	replication/cluster/subscribers.c \
	replication/cluster/subscribers.h \
	replication/cluster/successors.c \
	replication/cluster/successors.h

check_PROGRAMS += tests/unit/check_clocks
tests_unit_check_clocks_LDADD = $(TEST_LIBS) $(UP_TO_CLUSTER)
tests_unit_check_clocks_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/check_identity
tests_unit_check_identity_LDADD = $(TEST_LIBS) $(UP_TO_CLUSTER)

check_PROGRAMS += tests/unit/check_failure
tests_unit_check_failure_LDADD = $(TEST_LIBS) $(UP_TO_CLUSTER)

check_PROGRAMS += tests/unit/check_layout
tests_unit_check_layout_LDADD = $(TEST_LIBS) $(UP_TO_CLUSTER)
tests_unit_check_layout_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/check_successors
tests_unit_check_successors_LDADD = $(TEST_LIBS) $(UP_TO_CLUSTER)
tests_unit_check_successors_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/check_member
tests_unit_check_member_LDADD = $(TEST_LIBS) $(UP_TO_CLUSTER)
tests_unit_check_member_LDFLAGS = $(OOM_LDFLAGS)

check_PROGRAMS += tests/unit/check_placement_order
tests_unit_check_placement_order_LDADD = $(TEST_LIBS) $(UP_TO_CLUSTER)

check_PROGRAMS += tests/unit/check_placement
tests_unit_check_placement_LDADD = $(TEST_LIBS) $(UP_TO_CLUSTER)
tests_unit_check_placement_LDFLAGS = $(OOM_LDFLAGS)
