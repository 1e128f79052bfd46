/* The checkers are checked: each planted bug makes a certain check of a scenario fail, and the
 * scenario passes without the bug. A crash, or the failure of another check, finds nothing.
 *
 * The long run (RD_LONG) also has random runs find them, with the seeds from RD_FIRST_SEED on. No
 * seed is named here, since any change of timing gives each seed another meaning.
 *
 * PLANTED=NAME tries one bug only, and prints what its runs print. */
#include "sim/fuzz.h"
#include "sim/scenarios/scenario.h"

#include "tests/lib/run.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { MOST_SEEDS = 3000, SERIES_SEEDS = 400, VERDICT_BYTES = 400 };

#define FAILED "failed: " /* begins the last line of a scenario that fails */

/* One way in which a bug must be found. */
struct finder {
    enum planted_bug bug;
    const char *scenario; /* NULL: a seed */
    enum plan_mode mode;
    uint64_t seed;       /* set while it runs */
    bool is_of_service;  /* only a failure of service counts, where else only a violation does */
    const char *verdict; /* a part of the violation, the failed expectation or the assertion */
};

#define BY_SCENARIO(bug, name, verdict) {PLANTED_##bug, name, PLAN_AS_DRAWN, 0, false, verdict}
#define BY_SEEDS(bug, mode, verdict) {PLANTED_##bug, NULL, PLAN_##mode, 0, false, verdict}

#define NOT_UNKNOWN "expected 'the outcome is unknown', got 'ok'"
/* Invariants, which fail before any client is given a wrong reply. */
#define MINORITY_COMMITS "with_commit >= term->homes.majority"
#define TWO_ROSTERS "roster_compare(ours.roster, theirs.roster) == 0"

/* Each bug has one or more. */
static const struct finder finders[] = {
    BY_SCENARIO(WRONG_QUORUM_COUNT, "quorum_not_linearizable", NOT_UNKNOWN),
    BY_SCENARIO(REUSED_DOT_AFTER_RESTART, "fallback_restored",
                "expected '{v3 v2 v1}', got '{v3 v1}'"),
    BY_SCENARIO(DOT_TWICE_IN_FLIGHT, "in_flight_same_key", "expected 'v4', got 'v3'"),
    BY_SCENARIO(ACK_BEFORE_DURABLE, "in_flight_same_key",
                "a write whose commit failed is not acknowledged"),
    BY_SCENARIO(SIBLING_DROPPED_IN_MERGE, "one_coordinator_two_clients",
                "expected 'v3 v2', got 'v3'"),
    BY_SCENARIO(CONTEXT_IGNORED, "dup_sibling_values", "expected '{v v}', got '{v}'"),
    BY_SCENARIO(NO_SECOND_ROUND, "sets_clear_each_other_below_a_sibling",
                "got '{third newer older}'"),
    BY_SCENARIO(LWW_BY_WALL_CLOCK, "one_coordinator_two_clients", "expected 'v3 v2', got 'v3'"),
    BY_SCENARIO(LONE_SIBLING_SENT, "in_flight_same_key", "expected '{v2 v1}', got '{v2}'"),
    BY_SCENARIO(SUSPECT_NEVER_CLEARED, "overload_latch", "everybody is up for everybody"),
    BY_SCENARIO(HINT_BLIND_PUT, "flush_beside_a_silent_fallback", "expected '', got 'v'"),
    BY_SCENARIO(HINT_DROPPED_AT_CAP, "hint_is_the_only_copy",
                "one fallback with room is not enough"),
    BY_SCENARIO(FALLBACK_COUNTED_TWICE, "hint_is_the_only_copy",
                "one fallback with room is not enough"),
    BY_SCENARIO(EMPTY_FALLBACK_NIL, "damaged_only_copy", "could answer', got 'ok'"),
    BY_SCENARIO(LONE_DOT_JOINED, "context_from_afar", "expected 'sibling', got ''"),
    BY_SCENARIO(DOTS_NOT_BURNT, "dot_of_a_failed_commit", "expected '{v3 v2 v1}'"),
    BY_SCENARIO(EARLY_REAP, "forgets_within_a_region", "expected '{}', got 'nothing'"),
    BY_SCENARIO(EARLY_REAP, "page_crosses_a_reaping_round", "expected '', got 'old'"),
    BY_SCENARIO(REAP_UNCHECKED, "late_frame_vs_reap", "expected '{}', got 'nothing'"),
    BY_SCENARIO(ELEMENT_TAKEN_ALONG, "delta_comes_twice", "expected '1 1 2', got '2'"),
    BY_SCENARIO(REMOVALS_FORGOTTEN, "elements_wake_the_oldest", "it gets \"c\", and not \"b\""),
    BY_SCENARIO(PATCH_MAKES_ANOTHER_ROW, "blind_rows_equal_the_owners", "row_patch_is_right("),
    BY_SCENARIO(DIGEST_OMITS_THE_EDIT, "blind_rows_equal_the_owners", "are_right("),
    BY_SCENARIO(OTHER_PARTS_DROPPED, "n_is_out_of_date", "expected '3', got '2'"),
    BY_SCENARIO(REPEAT_IN_A_NEW_MAP, "maps_change_under_load", "each increment counts once"),
    BY_SCENARIO(FLUSH_LEAVES_NO_FLOORS, "flush_beside_a_far_increment", "expected '1', got '1001'"),
    BY_SCENARIO(FLUSH_IGNORES_FOLDS, "flush_beside_a_busy_counter", "HINCRBY k n 1: expected '1'"),
    BY_SCENARIO(WRITES_NEED_ALL_HOMES, "lww_skew", "expected 'ok', got 'too few replicas"),
    BY_SCENARIO(OWNER_NEEDS_ALL_HOMES, "join_of_a_dead_owner",
                "expected 'ok', got 'the outcome is unknown'"),
    BY_SCENARIO(FALLBACK_ALWAYS_COUNTS, "sloppy_first_round", "two homes have it"),
    BY_SCENARIO(CLOCK_NEVER_OUTVOTED, "one_wrong_clock", "expected 'x', got ''"),
    BY_SCENARIO(FAR_WAIT_HOLDS_UP_THE_LOG, "small_w_holds_up_no_other_key",
                "another key has not waited for C"),
    BY_SCENARIO(PLACE_ENDS_AT_ONE_NODE, "two_copies_end_at_one_node", "expected 'new', got 'old'"),
    BY_SCENARIO(WAIT_TRUSTS_THE_NEW_N, "wait_counts_a_single_copy_twice",
                "one home replica has one copy"),
    BY_SCENARIO(NO_SET_BARRIER, "set_barrier_without_an_answer", "it has asked for the owner"),
    BY_SCENARIO(FLOORS_FORGOTTEN, "floors_forgotten", "expected '10', got '15'"),
    BY_SCENARIO(LOST_DOTS_NOT_BURNT, "lost_dots_not_burnt", "expected '3', got '1'"),
    BY_SCENARIO(OPEN_ROWS_SPREAD, "open_rows_spread", MINORITY_COMMITS),
    BY_SCENARIO(OPEN_ROWS_SPREAD, "strict_open_rows_spread", MINORITY_COMMITS),
    BY_SCENARIO(DEPOSED_OWNER_WRITES, "deposed_owner_writes",
                "log->head.epoch <= following->promised"),
    BY_SCENARIO(DEPOSED_OWNER_WRITES, "strict_deposed_owner_writes",
                "vote->synced.promised <= following->promised"),
    BY_SCENARIO(READ_WITHOUT_A_ROUND, "read_without_a_round", "it does not answer alone"),
    BY_SCENARIO(READ_WITHOUT_A_ROUND, "strict_read_without_a_round", "it does not answer alone"),
    BY_SCENARIO(ANY_READ_PASSES, "read_without_a_round", "it does not answer alone"),
    BY_SCENARIO(READ_PASSES_AN_OPEN_WRITE, "read_passes_open_entries", "the same key is not"),
    BY_SCENARIO(READ_PASSES_AN_UNSTORED_WRITE, "read_waits_for_the_disks", "the same key is not"),
    BY_SCENARIO(EARLIER_ROUND_COVERS_A_READ, "round_begins_after_its_reads",
                "expected '0a', got '0'"),
    BY_SCENARIO(ROUND_IGNORES_MISSING_ENTRIES, "follower_has_a_stale_row",
                "expected '0a', got '0'"),
    BY_SCENARIO(ROUND_IGNORES_ALTERED_ROWS, "round_beside_an_altered_row", "expected '1', got '0'"),
    BY_SCENARIO(FOLLOWER_READS_BY_ITS_CLOCK, "follower_reads_by_owners_clock",
                "expected 'a', got '(nil)'"),
    BY_SCENARIO(BLIND_OVER_ANY_ROW, "blind_row_meets_a_repair", "C keeps the sibling"),
    BY_SCENARIO(BLIND_BESIDE_A_WRITE, "blind_row_meets_an_open_write", "C keeps the sibling"),
    BY_SCENARIO(BLIND_AFTER_A_WAIT, "blind_row_waits_for_the_disk", "C keeps the sibling"),
    BY_SCENARIO(CLAIM_IS_NEVER_DISTURBED, "claim_meets_a_write", "A keeps the sibling"),
    BY_SCENARIO(ENTRY_MISSES_A_BLIND_ROW, "write_meets_an_open_blind_row", "C keeps the sibling"),
    BY_SCENARIO(BLIND_OVER_A_TOMBSTONE, "blind_rows_equal_the_owners", "which rows it replaced"),
    BY_SCENARIO(SENDERS_HASH_IS_BELIEVED, "sender_confirms_its_command", "expected '11', got '2'"),
    BY_SCENARIO(REPLY_STAYS_AT_THE_OWNER, "reply_without_an_entry", "no other one has the reply"),
    BY_SCENARIO(APPLIED_WITHOUT_A_MAJORITY, "applied_without_a_majority",
                "expected '0b 0', got '0b 0a'"),
    BY_SCENARIO(APPLIED_WITHOUT_A_MAJORITY, "strict_applied_without_a_majority",
                "expected '0b 0', got '0b 0a'"),
    BY_SCENARIO(NO_OP_RESTS_ON_ONE_COPY, "no_op_rests_on_one_copy",
                "second: expected '0', got '1'"),
    BY_SCENARIO(HALF_A_TRANSACTION, "half_a_transaction", "expected '1', got '2'"),
    BY_SCENARIO(HALF_A_TRANSACTION, "strict_half_a_transaction", "expected '1', got '2'"),
    BY_SCENARIO(LONGEST_LOG_WINS, "longest_log_wins", "expected '0b 0', got '0b 0aa"),
    BY_SCENARIO(LONGEST_LOG_WINS, "strict_longest_log_wins", "expected '0b 0', got '0b 0aa"),
    BY_SCENARIO(OWNER_TRUSTS_ITS_COPY, "owner_trusts_its_copy", "expected '3', got '2'"),
    BY_SCENARIO(OWNER_TRUSTS_ITS_COPY, "strict_owner_trusts_its_copy", "expected '3', got '2'"),
    BY_SCENARIO(OWNER_SHARES_ITS_ACTOR, "owner_shares_its_actor", "no dot has two values"),
    BY_SCENARIO(PIPELINE_OVERTAKES, "pipeline_overtakes", "they have run in their order"),
    BY_SCENARIO(PIPELINE_OVERTAKES, "strict_pipeline_overtakes", "they have run in their order"),
    BY_SCENARIO(PIPELINE_HAS_A_GAP, "pipeline_meets_an_outage", "no later command has run"),
    BY_SCENARIO(OLD_FRAME_RUNS, "command_waits_in_the_network", "got 'old'"),
    BY_SCENARIO(REPEAT_IN_A_NEW_LOG, "repeat_after_restarts", NOT_UNKNOWN),
    BY_SCENARIO(RESTART_KEEPS_ITS_VOTE, "restart_keeps_its_vote", NOT_UNKNOWN),
    BY_SCENARIO(RECOVERED_IS_NOT_COMMITTED, "recovered_is_not_committed", MINORITY_COMMITS),
    BY_SCENARIO(DELTA_WITHOUT_ITS_BASE, "delta_without_its_base", "got '0a (nil) 0 1 (nil) 12'"),
    BY_SCENARIO(EXPIRED_LOCK_RETURNS, "expired_lock_returns", "expected '(nil)', got 'ann'"),
    BY_SCENARIO(POWER_FAILURE_FORGETS_A_VOTE, "power_failure_forgets_a_vote",
                "expected '0a 0a', got '0 0'"),
    BY_SCENARIO(CANDIDATE_FORGETS_ITS_PROMISE, "candidate_forgets_its_promise",
                "vote->synced.promised == term->epoch"),
    BY_SCENARIO(TRIMMED_BEFORE_THE_SYNC, "trimmed_before_the_sync", "expected '0a 0a', got '0 0'"),
    BY_SCENARIO(LOG_OUTLIVES_TOMBSTONE, "log_outlives_tombstone", "expected '{}', got 'nothing'"),
    BY_SCENARIO(READ_WITHOUT_A_BARRIER, "read_without_a_barrier", "expected 'v', got '(nil)'"),
    BY_SCENARIO(DAMAGE_KEEPS_THE_VOTE, "damage_keeps_the_vote", "B and C are no majority"),
    BY_SCENARIO(GIVER_AND_TAKER_BOTH_COUNT, "giver_and_taker_both_count",
                "A and B are no majority"),
    BY_SCENARIO(LOG_STAYS_BEHIND, "log_stays_behind", "expected '0a 0a', got '0 0'"),
    BY_SCENARIO(REBUILT_FROM_ONE, "rebuilt_from_one", "A and C are no majority"),
    BY_SCENARIO(TWO_VOTERS_FOR_ONE_PLACE, "two_voters_for_one_place", "one side serves at most"),
    BY_SCENARIO(TWO_HOLDERS_FOR_ONE_PLACE, "two_holders_for_one_place", "two quorums overlap"),
    BY_SCENARIO(SECOND_CLUSTER, "second_cluster", TWO_ROSTERS),
    BY_SCENARIO(FREED_BEHIND_THE_LOG, "freed_behind_the_log", "expected '12 job3', got '0 (nil)'"),
    BY_SCENARIO(SENDER_IS_DROPPED, "sender_is_dropped", "expected '1', got '2'"),
    BY_SCENARIO(STRICT_BEFORE_A_HINT, "strict_before_a_hint", NOT_UNKNOWN),
    BY_SCENARIO(REPAIR_RAISES_THE_WHOLE_CLOCK, "repair_raises_the_whole_clock",
                "equal clocks mean equal elements"),
    BY_SCENARIO(DEL_TAKES_THE_HIGHEST_VECTOR, "del_takes_the_highest_vector",
                "l=1\", and not \"\""),
    BY_SCENARIO(CONTEXT_TAKES_LATER_ADDITIONS, "context_takes_later_additions",
                "expected '100', got '0'"),
    BY_SCENARIO(FOLD_BEFORE_ALL_HAVE_IT, "fold_before_all_have_it",
                "holds \"n=30\", and not \"n=35\""),
    BY_SCENARIO(DAMAGE_KEEPS_THE_VECTOR, "damage_keeps_the_vector",
                "holds \"a=0 b=0 c=0 d=0 e=0 f=0 g=0"),
    BY_SCENARIO(HUSK_BECOMES_A_REMOVAL, "hint_prolongs_in_its_last_part", "'312', got '12'"),
    BY_SCENARIO(HUSK_BECOMES_A_REMOVAL, "two_husks_meet_first", "l=0\", and not \"\""),
    BY_SCENARIO(EXPIRY_COVERS_ANY_SET, "set_races_a_renewal", "expected 'new -1'"),
    BY_SCENARIO(FREED_PART_STAYS_EQUAL, "set_prolongs_a_freed_part", "got '100 "),
    BY_SCENARIO(READ_PURGES_ALONE, "read_purges_what_is_prolonged", "l=0 x=1\""),
    BY_SCENARIO(PART_PASSES_FOR_A_DOCUMENT, "write_to_a_part_of_a_document", "gets an error"),
    BY_SCENARIO(DELETED_TREE_LEAVES_NODES, "row_number_used_again", "leaked:"),
    BY_SCENARIO(FAR_WRITE_ON_ONE_COPY, "far_write_on_one_copy", "expected '0', got '1'"),
    BY_SCENARIO(BLOCKED_CLIENT_SLEEPS, "blocked_client_sleeps", "the client's node is told"),
    BY_SCENARIO(FOLDS_ON_NEAR_AGREEMENT, "folds_on_near_agreement", "HGET k n: expected '16'"),
    BY_SCENARIO(SURVEY_OVERTAKES_THE_LOG, "survey_overtakes_the_log", "HGET k n: expected '5'"),
    BY_SCENARIO(GATHERS_INTO_A_BASE, "removal_beside_gathering", "expected '200', got '800'"),
    BY_SCENARIO(REPLY_BEFORE_COPIES, "reply_awaits_copies", "the outcome is unknown"),
    BY_SCENARIO(FAR_OWNER_STAYS, "commands_stay_with_a_far_owner", "no other region is waited"),
    BY_SCENARIO(FAR_ANSWER_COUNTS, "far_answer_counts", "got 'ok'"),
    BY_SCENARIO(NO_HINTS_FOR_FAR_HOMES, "cut_between_regions", "HLEN cart: expected '51'"),
    BY_SCENARIO(REBUILT_FROM_FAR_HOMES, "rebuilt_from_far_homes", "its status has changed"),
    BY_SCENARIO(WITNESS_FROM_AFAR, "move_known_only_afar", "no id is given twice"),
    BY_SCENARIO(REPEATED_ADD_TRUSTS_A_TIMER, "repeated_add_before_a_late_hint",
                "expected '1', got '0'"),
    BY_SCENARIO(HIDDEN_SET_IS_LOST, "command_beside_a_hidden_set", "is returned once"),
    BY_SCENARIO(HIDDEN_SET_IS_LOST, "counter_hides_a_set", "is returned once"),
    BY_SCENARIO(HIDDEN_SET_IS_LOST, "hidden_set_is_overtaken", "got 'first+ 0'"),
    BY_SCENARIO(HIDDEN_SET_IS_LOST, "hidden_set_outlasts_the_owner", "got 'first+ 0'"),
    BY_SCENARIO(CLOSED_LINK_FREES_A_GRANTER, "lease_outlasts_its_links", "it waits for the lease"),
    BY_SCENARIO(LEASE_WITHOUT_A_MARGIN, "lease_outlasts_its_links", "it waits for the lease"),
    BY_SCENARIO(CLOCK_BEFORE_THE_REQUEST, "lease_ends_in_a_pause", "expected '0a', got '0'"),
    BY_SCENARIO(LEASE_BY_THE_NODES_TIME, "suspend_beside_a_wrong_clock", "expected '0a', got '0'"),
    BY_SCENARIO(LAGGING_HOLDER_RENEWS, "write_waits_for_a_holder", "C's lease is not renewed"),
    BY_SCENARIO(HOLDER_SHOWS_AN_OPEN_WRITE, "write_waits_for_a_holder", "they wait while C may"),
    BY_SCENARIO(HOLDER_IGNORES_SENT_WRITES, "holder_reads_behind_a_write",
                "expected '0a', got '0'"),
    BY_SCENARIO(QUORUM_SHOWS_AN_OPEN_WRITE, "own_copy_beside_a_holder", "B does not vouch"),
    BY_SCENARIO(QUORUM_SHOWS_AN_OPEN_WRITE, "scan_waits_for_a_holder", "expected '1', got '0'"),
    BY_SCENARIO(FLUSHED_ROW_IS_LOADED, "flushes_at_random", "came back"),
    BY_SCENARIO(FLUSHED_ROW_IS_MERGED, "flushes_at_random", "came back"),
    BY_SCENARIO(FLUSHED_ROW_IS_STORED_BLINDLY, "blind_row_follows_a_truncation", "C has no key"),
    BY_SCENARIO(FLUSHED_ROW_IS_STORED_BLINDLY, "flushes_at_random", "came back"),
    BY_SCENARIO(JOB_OUTLASTS_A_FLUSH, "flushes_at_random", "is lost"),
    BY_SCENARIO(WRITE_BELOW_A_FLUSH, "flushes_at_random", "is lost"),
    BY_SCENARIO(LATE_WRITE, "machine_is_suspended",
                "the write that was acknowledged during the pause stays"),
};

/* What random runs must find as a violation, within MOST_SEEDS. */
static const struct finder violations[] = {
    BY_SEEDS(REPEAT_IN_A_NEW_MAP, MEMBERS, " twice:"),
    BY_SEEDS(PLACE_ENDS_AT_ONE_NODE, RESIZING, "too few copies:"),
    BY_SEEDS(WAIT_TRUSTS_THE_NEW_N, RESIZING, "WAIT counted"),
    BY_SEEDS(WRONG_QUORUM_COUNT, AS_DRAWN, "hollow:"),
    BY_SEEDS(REUSED_DOT_AFTER_RESTART, AS_DRAWN, "clash:"),
    BY_SEEDS(DOT_TWICE_IN_FLIGHT, AS_DRAWN, "clash:"),
    BY_SEEDS(ACK_BEFORE_DURABLE, AS_DRAWN, "hollow:"),
    BY_SEEDS(SIBLING_DROPPED_IN_MERGE, AS_DRAWN, "lost:"),
    BY_SEEDS(CONTEXT_IGNORED, AS_DRAWN, "stale:"),
    BY_SEEDS(NO_SECOND_ROUND, AS_DRAWN, "returned:"),
    BY_SEEDS(LWW_BY_WALL_CLOCK, AS_DRAWN, "stale:"),
    BY_SEEDS(LONE_SIBLING_SENT, AS_DRAWN, "returned:"),
    BY_SEEDS(HINT_BLIND_PUT, AS_DRAWN, "lost:"),
    BY_SEEDS(HINT_DROPPED_AT_CAP, TIGHT, "hollow:"),
    BY_SEEDS(FALLBACK_COUNTED_TWICE, AS_DRAWN, "hollow:"),
    BY_SEEDS(EMPTY_FALLBACK_NIL, AS_DRAWN, "stale:"),
    BY_SEEDS(LONE_DOT_JOINED, AS_DRAWN, "lost:"),
    BY_SEEDS(DOTS_NOT_BURNT, AS_DRAWN, "clash:"),
    BY_SEEDS(EARLY_REAP, REAPING, "returned:"),
    BY_SEEDS(REAP_UNCHECKED, REAPING, "returned:"),
    BY_SEEDS(ELEMENT_TAKEN_ALONG, AS_DRAWN, "lost:"),
    BY_SEEDS(REMOVALS_FORGOTTEN, AS_DRAWN, "handed out twice:"),
    BY_SEEDS(OTHER_PARTS_DROPPED, COUNTING, "lost:"),
    BY_SEEDS(TWO_VOTERS_FOR_ONE_PLACE, STRICT, "not strict:"),
    BY_SEEDS(SECOND_CLUSTER, STRICT, "not strict:"),
    BY_SEEDS(FREED_BEHIND_THE_LOG, STRICT, "not strict:"),
    BY_SEEDS(SENDER_IS_DROPPED, STRICT, "not strict:"),
    BY_SEEDS(HUSK_BECOMES_A_REMOVAL, EXPIRING, "was prolonged, and is gone"),
    BY_SEEDS(EXPIRY_COVERS_ANY_SET, EXPIRING, "inherited:"),
    BY_SEEDS(FREED_PART_STAYS_EQUAL, EXPIRING, "quota have one digest"),
    BY_SEEDS(PART_PASSES_FOR_A_DOCUMENT, REGIONS, "ignored:"),
    BY_SEEDS(GATHERS_INTO_A_BASE, REGIONS, "back:"),
    BY_SEEDS(NO_HINTS_FOR_FAR_HOMES, REGIONS, "lost:"),
    BY_SEEDS(FOLDS_ON_NEAR_AGREEMENT, REGIONS, "back:"),
    BY_SEEDS(WITNESS_FROM_AFAR, REGIONS, "lost:"),
    BY_SEEDS(REPEATED_ADD_TRUSTS_A_TIMER, REMOVING, "lost:"),
    BY_SEEDS(BLIND_OVER_ANY_ROW, CONDITIONAL, "mistaken:"),
    BY_SEEDS(BLIND_BESIDE_A_WRITE, CONDITIONAL, "mistaken:"),
    BY_SEEDS(BLIND_OVER_ANY_ROW, RESIZING, "mistaken:"),
    BY_SEEDS(CLAIM_IS_NEVER_DISTURBED, CONDITIONAL, "clash:"),
    BY_SEEDS(BLIND_OVER_A_TOMBSTONE, CONDITIONAL, "mistaken:"),
    BY_SEEDS(NO_SET_BARRIER, MOVING, "handed out twice:"),
    BY_SEEDS(HIDDEN_SET_IS_LOST, MOVING, "lost:"),
    BY_SEEDS(CLOSED_LINK_FREES_A_GRANTER, LEASES, "stale:"),
    BY_SEEDS(EARLIER_ROUND_COVERS_A_READ, LEASES, "backwards:"),
    BY_SEEDS(CLOCK_BEFORE_THE_REQUEST, LEASES, "stale:"),
    BY_SEEDS(LEASE_BY_THE_NODES_TIME, LEASES, "stale:"),
    BY_SEEDS(LEASE_WITHOUT_A_MARGIN, LEASES, "stale:"),
    BY_SEEDS(HOLDER_SHOWS_AN_OPEN_WRITE, LEASES, "backwards:"),
    BY_SEEDS(HOLDER_IGNORES_SENT_WRITES, LEASES, "overtaken:"),
    BY_SEEDS(QUORUM_SHOWS_AN_OPEN_WRITE, LEASES, "): SCAN from 0; then"),
    BY_SEEDS(QUORUM_SHOWS_AN_OPEN_WRITE, LEASES, "): GET <"),
};

/* Bugs whose failures of service must exceed the tolerated rate, in a series as long as CI's. */
static const struct finder outages[] = {
    BY_SEEDS(WRITES_NEED_ALL_HOMES, EACH_IN_TURN, "was refused, though"),
    BY_SEEDS(OWNER_NEEDS_ALL_HOMES, EACH_IN_TURN, "ran without an owner, though"),
    BY_SEEDS(FALLBACK_ALWAYS_COUNTS, EACH_IN_TURN, "counted a fallback replica, though"),
    BY_SEEDS(CLOCK_NEVER_OUTVOTED, EACH_IN_TURN, "wrong time:"),
    BY_SEEDS(FAR_WAIT_HOLDS_UP_THE_LOG, EACH_IN_TURN, "that waited"),
    BY_SEEDS(SUSPECT_NEVER_CLEARED, EACH_IN_TURN, "not served:"),
    BY_SEEDS(LAGGING_HOLDER_RENEWS, LEASES, "held up:"),
};

enum {
    FINDER_COUNT = sizeof finders / sizeof *finders,
    VIOLATION_COUNT = sizeof violations / sizeof *violations,
    OUTAGE_COUNT = sizeof outages / sizeof *outages
};

static const char *const names[] = {
#define PLANTED_NAME(name, text) #name,
    PLANTED_BUGS(PLANTED_NAME)
#undef PLANTED_NAME
};

/* NULL: all are tried. */
static const char *only_bug(void) {
    return getenv("PLANTED"); /* NOLINT(concurrency-mt-unsafe): there is one thread */
}

/* ---- one run, in a process of its own -------------------------------------------------------- */

struct outcome {
    bool passed;
    char verdict[VERDICT_BYTES]; /* of the check that has failed; empty after a mere crash */
};

static enum planted_bug awake; /* in the process of one scenario */

enum planted_bug cluster_planted_bug(void) {
    return awake;
}

[[noreturn]] static void run_and_exit(const struct finder *run) {
    if (run->scenario != NULL) {
        awake = run->bug;
        scenario_tell(scenario_find(run->scenario), NULL);
        _exit(0);
    }
    struct fuzz_result result;
    fuzz_run(&(struct fuzz_order){.seed = run->seed, .mode = run->mode, .planted = run->bug},
             &result);
    const char *verdict = run->is_of_service ? result.service_failure : result.violation;
    if (verdict[0] != 0)
        (void)fprintf(stderr, FAILED "%s\n", verdict);
    _exit(verdict[0] == 0 ? 0 : 1);
}

static void read_verdict(FILE *errors, char verdict[VERDICT_BYTES]) {
    char *line = NULL;
    size_t size = 0;
    while (getline(&line, &size, errors) > 0) {
        const bool has_failed = strncmp(line, FAILED, strlen(FAILED)) == 0;
        const char *text = has_failed ? line + strlen(FAILED) : strstr(line, "Assertion `");
        if (text != NULL)
            (void)snprintf(verdict, VERDICT_BYTES, "%.*s", (int)strcspn(text, "\n"), text);
        if (only_bug() != NULL)
            (void)fputs(line, stderr);
    }
    free(line);
}

static struct outcome outcome_of(const struct finder *run) {
    int ends[2];
    ck_assert_int_eq(pipe(ends), 0);
    const pid_t child = fork();
    ck_assert_int_ge(child, 0);
    if (child == 0) {
        (void)signal(SIGABRT, SIG_DFL);
        dup2(ends[1], STDERR_FILENO);
        run_and_exit(run);
    }
    close(ends[1]);
    struct outcome outcome = {0};
    FILE *errors = fdopen(ends[0], "r");
    ck_assert_ptr_nonnull(errors);
    read_verdict(errors, outcome.verdict);
    (void)fclose(errors);
    int status = 0;
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    outcome.passed = WIFEXITED(status) && WEXITSTATUS(status) == 0;
    return outcome;
}

/* ---- the tests ------------------------------------------------------------------------------- */

/* Prints each failure, also one that does not count. */
static bool finds(const struct finder *run) {
    const struct outcome outcome = outcome_of(run);
    if (outcome.passed)
        return false;
    if (run->scenario != NULL)
        printf("%s, %s: ", names[run->bug], run->scenario);
    else
        printf("%s, seed %" PRIu64 ": ", names[run->bug], run->seed);
    printf("%s\n", outcome.verdict[0] != 0 ? outcome.verdict : "a crash");
    (void)fflush(stdout);
    return strstr(outcome.verdict, run->verdict) != NULL;
}

static bool is_left_out(const struct finder *run) {
    return only_bug() != NULL && strcmp(only_bug(), names[run->bug]) != 0;
}

static void expect_pass_without_the_bug(struct finder run) {
    const char *name = names[run.bug];
    run.bug = PLANTED_NONE;
    const struct outcome without = outcome_of(&run);
    ck_assert_msg(without.passed, "what finds %s also fails without it: %s", name, without.verdict);
}

START_TEST(is_found_by_its_scenario) {
    const struct finder *run = &finders[_i];
    if (is_left_out(run))
        return;
    ck_assert_msg(scenario_find(run->scenario) != NULL, "no scenario is called %s", run->scenario);
    ck_assert_msg(finds(run), "with %s, %s does not fail with \"%s\"", names[run->bug],
                  run->scenario, run->verdict);
    expect_pass_without_the_bug(*run);
}
END_TEST

/* Tries seeds until `wanted` of them have found the bug, or `most` have run. Leaves the last
 * one in `run`. */
static bool seeds_find(struct finder *run, uint64_t wanted, uint64_t most) {
    const char *given = getenv("RD_FIRST_SEED"); /* NOLINT(concurrency-mt-unsafe): as above */
    const uint64_t first = given != NULL ? strtoull(given, NULL, 10) : 1;
    uint64_t found = 0;
    for (uint64_t i = 0; i < most && found < wanted; i++) {
        run->seed = first + i;
        found += finds(run);
    }
    return found == wanted;
}

START_TEST(is_found_by_fresh_seeds) {
    struct finder run = violations[_i];
    if (is_left_out(&run))
        return;
    ck_assert_msg(seeds_find(&run, 1, MOST_SEEDS), "with %s, none of %d seeds fails with \"%s\"",
                  names[run.bug], MOST_SEEDS, run.verdict);
    expect_pass_without_the_bug(run);
}
END_TEST

START_TEST(exceeds_the_tolerated_rate) {
    struct finder run = outages[_i];
    if (is_left_out(&run))
        return;
    run.is_of_service = true;
    ck_assert_msg(seeds_find(&run, fuzz_tolerated(SERIES_SEEDS) + 1, SERIES_SEEDS),
                  "with %s, too few of %d seeds fail with \"%s\"", names[run.bug], SERIES_SEEDS,
                  run.verdict);
}
END_TEST

START_TEST(each_bug_has_a_finder) {
    bool has_finder[PLANTED_COUNT] = {[PLANTED_NONE] = true};
    for (size_t i = 0; i < FINDER_COUNT; i++) {
        ck_assert_msg(finders[i].verdict[0] != 0, "%s has no verdict", names[finders[i].bug]);
        has_finder[finders[i].bug] = true;
    }
    for (size_t bug = 0; bug < PLANTED_COUNT; bug++)
        ck_assert_msg(has_finder[bug], "no scenario is said to find %s", names[bug]);
}
END_TEST

int main(void) {
    Suite *suite = suite_create("planted");
    TCase *tcase = tcase_create("planted");
    tcase_set_timeout(tcase, 300);
    tcase_add_test(tcase, each_bug_has_a_finder);
    tcase_add_loop_test(tcase, is_found_by_its_scenario, 0, FINDER_COUNT);
    suite_add_tcase(suite, tcase);
    if (test_long()) {
        TCase *seeds = tcase_create("seeds");
        tcase_set_timeout(seeds, 3600);
        tcase_add_loop_test(seeds, exceeds_the_tolerated_rate, 0, OUTAGE_COUNT);
        tcase_add_loop_test(seeds, is_found_by_fresh_seeds, 0, VIOLATION_COUNT);
        suite_add_tcase(suite, seeds);
    }
    return test_run(suite);
}
