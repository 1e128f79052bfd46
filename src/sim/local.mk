# Floor 4: the simulator. Uses floors 0-2, src/exec and the memory store.

noinst_LIBRARIES += src/sim/libsim.a
src_sim_libsim_a_SOURCES = \
	src/sim/adopting.c src/sim/adopting.h \
	src/sim/app.c src/sim/app.h src/sim/apps.c src/sim/apps.h \
	src/sim/app_bank.c src/sim/app_collections.c src/sim/app_counters.c src/sim/app_lock.c src/sim/app_log.c \
	src/sim/app_news.c src/sim/app_queue.c src/sim/app_status.c src/sim/app_stream.c \
	src/sim/audit.c src/sim/audit.h src/sim/contents.c src/sim/contents.h src/sim/ledger.c src/sim/ledger.h \
	src/sim/check_apps.c src/sim/check_apps.h src/sim/check_serial.c \
	src/sim/check_strict.c src/sim/check_strict.h src/sim/serial_order.c src/sim/serial_order.h src/sim/model.c src/sim/model.h \
	src/sim/app_registers.c src/sim/faults_strict.c src/sim/strict_switch.c src/sim/strict_switch.h src/sim/votes.c src/sim/votes.h \
	src/sim/cluster_strict.c src/sim/cluster_strict.h src/sim/scenario_list_strict.c src/sim/scenario_strict.c \
	src/sim/scenario_strict_logs.c src/sim/scenario_strict_members.c src/sim/scenario_strict_switch.c \
	src/sim/fault_times.c src/sim/fault_times.h \
	src/sim/scenario_streams.c \
	src/sim/check_accepted.c src/sim/check_acknowledged.c \
	src/sim/check_adopted.c src/sim/check_adopted.h \
	src/sim/check_antientropy.c \
	src/sim/check_dots.c src/sim/check_dots.h \
	src/sim/check_husks.c src/sim/check_identical.c \
	src/sim/check_kept.c src/sim/check_kept.h \
	src/sim/check_left.c src/sim/check_left.h \
	src/sim/check_quorum.c \
	src/sim/check_counts.c \
	src/sim/check_reaped.c \
	src/sim/check_scan.c \
	src/sim/check_siblings.c \
	src/sim/check_trees.c src/sim/check_trees.h src/sim/trees.c src/sim/trees.h \
	src/sim/scenario_list_trees.c src/sim/scenario_trees.c src/sim/scenario_trees.h \
	src/sim/scenario_traps.c src/sim/scenario_tree_damage.c src/sim/scenario_tree_repair.c \
	src/sim/clock.c src/sim/clock.h \
	src/sim/cluster.c src/sim/cluster.h src/sim/cluster_faults.c src/sim/cluster_internal.h src/sim/cluster_story.c \
	src/sim/commands.c src/sim/commands.h src/sim/reply.c src/sim/reply.h \
	src/sim/disk.c src/sim/disk.h \
	src/sim/drops.c src/sim/drops.h \
	src/sim/experiment.c src/sim/experiment.h src/sim/experiment_availability.c src/sim/experiment_split.c \
	src/sim/experiment_drops.c src/sim/experiment_failures.c src/sim/experiment_latency.c src/sim/experiment_list.c \
	src/sim/experiment_quorum.c src/sim/experiment_repair.c src/sim/experiment_scale.c \
	src/sim/experiment_staleness.c src/sim/experiment_sync.c src/sim/experiment_anti_entropy.c \
	src/sim/facts.c src/sim/facts.h \
	src/sim/faults.c src/sim/faults.h src/sim/faults_basics.c src/sim/faults_disk.c src/sim/faults_internal.h src/sim/faults_members.c \
	src/sim/fuzz.c src/sim/fuzz.h \
	src/sim/ending.c src/sim/ending.h src/sim/run.c src/sim/run.h \
	src/sim/history.c src/sim/history.h src/sim/history_text.c \
	src/sim/jobs.c src/sim/jobs.h \
	src/sim/judge.c src/sim/judge.h \
	src/sim/lab.c src/sim/lab_disk.c src/sim/lab_disk.h src/sim/lab.h \
	src/sim/load.c src/sim/load.h \
	src/sim/losses.c src/sim/losses.h \
	src/sim/outages.c src/sim/outages.h \
	src/sim/machine.c src/sim/machine.h \
	src/sim/mem.c src/sim/mem.h \
	src/sim/network.c src/sim/network.h \
	src/sim/pbs.c src/sim/pbs.h \
	src/sim/plan.c src/sim/plan.h \
	src/sim/plot.c src/sim/plot.h \
	src/sim/queue.c src/sim/queue.h \
	src/sim/results.c src/sim/results.h \
	src/sim/scenario.c src/sim/scenario.h src/sim/scenario_amnesia.c src/sim/scenario_background.c src/sim/scenario_disks.c src/sim/scenario_birth.c \
	src/sim/scenario_disk_limits.c \
	src/sim/scenario_backups.c src/sim/scenario_clients.c src/sim/scenario_clocks.c src/sim/scenario_confirmed.c src/sim/scenario_clients.h src/sim/scenario_cuts.c src/sim/scenario_excused.c src/sim/scenario_failure.c src/sim/scenario_catching_up.c \
	src/sim/scenario_deaths.c src/sim/scenario_list.c src/sim/scenario_list_types.c \
	src/sim/scenario_links.c \
	src/sim/scenario_power.c \
	src/sim/scenario_handover.c \
	src/sim/scenario_flushing.c \
	src/sim/scenario_groups.c src/sim/scenario_hints.c src/sim/scenario_husks.c src/sim/scenario_jobs.c src/sim/scenario_leaving.c src/sim/scenario_large_slot.c src/sim/scenario_members.c src/sim/scenario_moving.c src/sim/scenario_multi.c src/sim/scenario_pauses.c \
	src/sim/scenario_overtaken.c src/sim/scenario_places.c src/sim/scenario_places.h src/sim/scenario_reap.c src/sim/scenario_repair.c src/sim/scenario_replaced.c src/sim/scenario_reads.c \
	src/sim/scenario_rmw.c src/sim/scenario_turns.c src/sim/scenario_two_places.c src/sim/scenario_waiting.c src/sim/scenario_wiped.c \
	src/sim/scenario_merged.c \
	src/sim/scenario_share.c \
	src/sim/old_rows.c src/sim/old_rows.h src/sim/scenario_conversion.c \
	src/sim/stage.c src/sim/stage.h \
	src/sim/scenario_cache.c \
	src/sim/scenario_list_owners.c \
	src/sim/scenario_takeovers.c \
	src/sim/scenario_senders.c \
	src/sim/scenario_around_owners.c \
	src/sim/scenario_deltas.c \
	src/sim/scenario_large.c \
	src/sim/scenario_ordered.c \
	src/sim/scenario_tree_owners.c \
	src/sim/scenario_adopting.c src/sim/scenario_collections.c src/sim/scenario_siblings.c src/sim/scenario_time.c \
	src/sim/scenario_notices.c \
	src/sim/scenario_synced.c \
	src/sim/scenario_users.c \
	src/sim/stored.c src/sim/stored.h \
	src/sim/scenario_counters.c src/sim/scenario_shown.c src/sim/scenario_shown.h \
	src/sim/trace.c src/sim/trace.h \
	src/sim/workload.c src/sim/workload.h \
	src/sim/world.c src/sim/world.h src/sim/world_conf.h

bin_PROGRAMS += src/redynamo-sim
src_redynamo_sim_SOURCES = src/redynamo-sim.c
src_redynamo_sim_LDADD = $(UP_TO_SIM)

check_PROGRAMS += tests/unit/check_sim_queue tests/unit/check_sim_clock \
	tests/unit/check_sim_network tests/unit/check_sim_disk tests/unit/check_experiment
tests_unit_check_sim_queue_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
tests_unit_check_sim_clock_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
tests_unit_check_sim_network_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
tests_unit_check_sim_disk_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
tests_unit_check_experiment_LDADD = $(TEST_LIBS) $(UP_TO_SIM)

check_PROGRAMS += tests/unit/check_sim_judge tests/unit/check_sim_checkers tests/unit/check_sim_faults \
	tests/unit/check_sim_kept
tests_unit_check_sim_judge_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
tests_unit_check_sim_checkers_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
tests_unit_check_sim_faults_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
tests_unit_check_sim_kept_LDADD = $(TEST_LIBS) $(UP_TO_SIM)

check_PROGRAMS += tests/unit/check_sim_siblings
tests_unit_check_sim_siblings_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
EXTRA_DIST += tests/unit/sim_histories.h

check_PROGRAMS += tests/unit/check_sim_facts
tests_unit_check_sim_facts_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
check_PROGRAMS += tests/unit/check_sim_ledger
tests_unit_check_sim_ledger_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
check_PROGRAMS += tests/unit/check_sim_strict
tests_unit_check_sim_strict_LDADD = $(TEST_LIBS) $(UP_TO_SIM)

check_PROGRAMS += tests/unit/check_sim_history tests/unit/check_sim_jobs tests/unit/check_sim_world tests/unit/check_sim_workload
tests_unit_check_sim_history_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
tests_unit_check_sim_jobs_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
tests_unit_check_sim_world_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
tests_unit_check_sim_workload_LDADD = $(TEST_LIBS) $(UP_TO_SIM)

# The stories: tests of replication/ as a whole. Their golden traces are rewritten by make check UPDATE_TRACES=1.
check_PROGRAMS += tests/cluster/check_requests tests/cluster/check_scenarios tests/cluster/check_fuzz
tests_cluster_check_fuzz_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
check_LIBRARIES += tests/lib/libgolden.a
tests_lib_libgolden_a_SOURCES = tests/lib/golden.c tests/lib/golden.h
tests_cluster_check_requests_LDADD = tests/lib/libgolden.a $(TEST_LIBS) $(UP_TO_SIM)
tests_cluster_check_scenarios_LDADD = tests/lib/libgolden.a $(TEST_LIBS) $(UP_TO_SIM)
EXTRA_DIST += tests/cluster/traces

if PLANTED
# The simulator over replication/ with planted bugs (replication/core/planted.h): tests that its checkers find them. The files that
# hold one are compiled with them into the program, which leaves their twins in the library unused.
check_PROGRAMS += tests/cluster/check_planted
tests_cluster_check_planted_SOURCES = tests/cluster/check_planted.c \
	replication/cluster/identity.c replication/requests/op_read.c replication/requests/op_write.c replication/requests/op_write_targets.c \
	replication/cluster/probe.c replication/reap/reap.c replication/reap/reap_part.c replication/reap/reap_round.c \
	replication/replica/new_object.c replication/replica/replica.c replication/replica/replica_put.c \
	replication/replica/replica_waiter.c replication/replica/replica_store.c \
	replication/owner/batch.c replication/owner/executor.c replication/owner/follower.c \
	replication/owner/oplog.c replication/owner/readiness.c replication/owner/route.c \
	replication/owner/sender.c replication/owner/takeover.c replication/owner/term.c \
	replication/owner/barrier.c replication/owner/draft.c replication/owner/entry.c \
	replication/owner/liveness.c replication/owner/strict_logs.c replication/owner/vote.c \
	replication/owner/vote_recovery.c replication/owner/vote_transfer.c replication/strict_switch.c \
	replication/replica/replica_pin.c replication/replica/replica_trees.c replication/replica/replica_join.c \
	replication/replica/replica_resume.c replication/replica/replica_table.c
tests_cluster_check_planted_CPPFLAGS = $(AM_CPPFLAGS) -DRD_PLANTED_BUGS
tests_cluster_check_planted_LDADD = $(TEST_LIBS) $(UP_TO_SIM)
endif
