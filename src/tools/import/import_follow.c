/* redynamo-tools import --follow: the cluster becomes a replica of Redis or Valkey.
 *
 * After the snapshot it works in *rounds*. Each asks the source for its offset, together with some
 * stale keys or keys to be compared; replays the stream up to exactly that offset; and then writes
 * or compares those keys. So the time since the last complete round began is the lag.
 *
 * It is safe to switch only when no key is stale, unchecked or unsure (key_table.h), and no other
 * client can have written to the cluster. After a gap in the guard against those (write_guard.h),
 * that takes an *audit*: a comparison of all keys. */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <unistd.h>

#include "store/common/timing.h"
#include "tools/import/comparison.h"
#include "tools/import/cutover.h"
#include "tools/import/failover_advice.h"
#include "tools/import/import_modes.h"
#include "tools/import/recheck.h"
#include "tools/import/source/aof_reader.h"
#include "tools/import/source/replica_link.h"
#include "tools/import/source_settings.h"
#include "tools/import/source_users.h"
#include "tools/transfer/transfer_sources.h"

#define READ_BYTES ((size_t)256 << 10)
#define WAIT_MS 2         /* for bytes of the stream */
#define IDLE_MS 20        /* between rounds that have nothing to do */
#define RETRY_MS 1000     /* after a connection has failed */
#define IN_SYNC_MS 1000   /* of lag */
#define QUIET_MS 1000     /* without a write, before it is safe to switch */
#define STOP_WAIT_MS 3000 /* for a source that is out of reach, after a signal */
#define PREPARED_MS 5000  /* after which a cutover has to be prepared again */
#define COMPARE_SIGNAL SIGUSR1
#define STOP_SIGNAL SIGUSR2 /* into which the first SIGINT or SIGTERM is turned */

enum phase { LOADING, CATCHING_UP, IN_SYNC, SAFE };

/* When an audit began. */
struct audit {
    uint64_t closed_gaps, began_ms;
};

struct following {
    struct replay replay; /* first */
    struct transfer *transfer;
    const struct import_options *options;
    struct key_source source;
    struct replica_link *link;
    struct replica_state seen;   /* what the user has been told of the link */
    uint64_t generation;         /* that is being replayed */
    char id[PSYNC_ID_BYTES + 1]; /* of its stream */
    uint64_t read_offset;        /* the stream has been read up to here */
    struct buf stream;           /* its last bytes, which are not a whole command yet */
    struct aof_reader reader;
    enum phase phase;
    uint64_t synced_ms;  /* the cluster has what the source had at this time (monotonic) */
    uint64_t written_ms; /* the source has taken no write since */
    uint64_t writes;     /* of the replay, at that time */
    uint64_t stop_ms;    /* when the user has asked it to stop; 0: not yet */
    bool was_safe;       /* to switch, and no write has come since */
    bool is_done;        /* it was asked to stop, and has been safe since */
    struct failover_watch failover;
    struct failover_advice advice;
    enum failover_risk risk; /* the last one that the user has been told of */
    struct recheck recheck;
    bool has_told_of_node;               /* that the recheck awaits */
    bool wants_comparison, is_comparing; /* of all keys */
    bool has_compared;                   /* the last round belonged to that comparison */
    struct comparison comparison;
    struct audit audit, passed_audit; /* the last one that has begun, and that has ended */
    bool has_told_of_gap;
    struct cutover cutover;
    struct source_users users;
    struct source_settings settings; /* zeroed until it is first in sync */
    /* The replay's own. */
    void (*take_key)(struct transfer *transfer, const struct transfer_key *key);
};

static uint64_t now_ms(void) {
    return timing_now_us() / 1000;
}

static const char *source_address(const struct following *follower) {
    return follower->options->from.address;
}

static bool is_paused(const struct following *follower) {
    return follower->cutover.stage == CUTOVER_PAUSED;
}

/* True if the application seems to have stopped writing by that time, or cannot write. */
static bool is_quiet_at(const struct following *follower, uint64_t time_ms) {
    return is_paused(follower) ? time_ms > follower->cutover.paused_ms
                               : time_ms >= follower->written_ms + QUIET_MS;
}

/* ---- the user -------------------------------------------------------------------------------- */

/* The signals that stay blocked until take_signal asks for them. */
static sigset_t polled_signals(void) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, COMPARE_SIGNAL);
    sigaddset(&set, STOP_SIGNAL);
    return set;
}

/* A second signal must end the process even while it waits for a server that does not answer. */
static void request_stop(int number) {
    (void)number;
    (void)signal(SIGINT, SIG_DFL);
    (void)signal(SIGTERM, SIG_DFL);
    (void)kill(getpid(), STOP_SIGNAL);
}

/* Before the other threads start, which inherit the mask. */
static void catch_signals(void) {
    const sigset_t set = polled_signals();
    const struct sigaction action = {.sa_handler = request_stop, .sa_flags = SA_RESTART};
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

/* Sleeps for so long, or until a signal comes. */
static void take_signal(struct following *follower, long wait_ms) {
    const sigset_t set = polled_signals();
    const struct timespec wait = {wait_ms / 1000, wait_ms % 1000 * 1000000};
    int number = sigtimedwait(&set, NULL, &wait);
    follower->wants_comparison |= number == COMPARE_SIGNAL;
    if (number != STOP_SIGNAL) {
        return;
    }
    follower->stop_ms = now_ms();
    if (follower->phase == LOADING) {
        transfer_fail(follower->transfer, "interrupted before the snapshot of %s was loaded",
                      source_address(follower));
    } else if (follower->options->switches) {
        transfer_fail(follower->transfer, "interrupted before the switch");
    } else if (transfer_goes_on(follower->transfer)) {
        transfer_say(follower->transfer,
                     "Stopping after the last writes. A second signal stops at once.");
    }
}

static void show_status(struct following *follower, const struct replica_state *state) {
    char text[256];
    uint64_t applied_offset = follower->read_offset - buf_len(&follower->stream);
    const struct key_table *table = &follower->replay.keys;
    const size_t to_copy = table->stale_count + table->counts[KEY_QUEUE_UNSURE];
    int len = 0;
    if (state->arriving_bytes > 0 || follower->phase == LOADING) {
        len = snprintf(text, sizeof text, "Receiving a snapshot: %" PRIu64 " bytes",
                       state->arriving_bytes);
    } else {
        len = snprintf(
            text, sizeof text,
            "Lag: %.1f s, %" PRIu64 " bytes, %zu keys to copy, %zu to compare. Commands: %" PRIu64,
            (double)(now_ms() - follower->synced_ms) / 1000,
            state->generation == follower->generation ? state->received_offset - applied_offset : 0,
            to_copy, key_table_count_waiting(table) - to_copy, follower->transfer->commands);
    }
    if (follower->is_comparing) {
        snprintf(text + len, sizeof text - (size_t)len, ". Compared: %" PRIu64,
                 follower->comparison.keys);
    }
    transfer_status(follower->transfer, text);
}

/* Waits, tells the user what has become of the link, and returns its state. */
static struct replica_state look(struct following *follower, long wait_ms) {
    take_signal(follower, wait_ms);
    const struct replica_state state = replica_link_state(follower->link);
    if (state.has_ended) {
        transfer_fail(follower->transfer, "%s", state.error);
    } else if (state.error[0] != 0 && strcmp(state.error, follower->seen.error) != 0) {
        transfer_say(follower->transfer, "The link is down: %s. Trying again.", state.error);
    }
    if (state.resumes > follower->seen.resumes) {
        transfer_say(follower->transfer, "The link is up again, and resumes where it broke.");
    }
    follower->seen = state;
    show_status(follower, &state);
    return state;
}

/* ---- the snapshot ---------------------------------------------------------------------------- */

static void take_snapshot_key(struct transfer *transfer, const struct transfer_key *key) {
    struct following *follower = (struct following *)transfer;
    take_signal(follower, 0);
    follower->take_key(transfer, key);
    eviction_watch_poll(&follower->replay.evictions);
}

static void load_snapshot(struct following *follower) {
    struct replica_state state;
    struct resp_slice bytes;
    struct rdb_file file;
    if (!replica_link_begin(follower->link, &state, &bytes, &follower->read_offset)) {
        transfer_fail(follower->transfer, "cannot read the snapshot of %s: %s",
                      source_address(follower), strerror(errno));
        return;
    }
    transfer_say(
        follower->transfer,
        follower->generation == 0
            ? "Loading a snapshot of %zu bytes."
            : "The stream cannot be continued. Replacing all keys by a new snapshot of %zu bytes.",
        bytes.len);
    follower->phase = LOADING;
    follower->was_safe = false;
    memcpy(follower->id, state.id, sizeof follower->id);
    follower->generation = state.generation;
    follower->synced_ms = state.snapshot_ms;
    follower->wants_comparison |= follower->is_comparing && !follower->comparison.is_automatic;
    follower->is_comparing = false;
    buf_truncate(&follower->stream, 0);
    aof_reader_free(&follower->reader);
    aof_reader_init(&follower->reader);
    if (rdb_file_open(bytes, &file) == RD_OK) {
        follower->replay.source_db = file.stream_db;
        replay_begin(&follower->replay, "the snapshot", &file);
    } else {
        transfer_fail(follower->transfer, "the snapshot of %s %s", source_address(follower),
                      file.error);
    }
    rdb_file_close(&file);
    transfer_unmap(bytes);
    if (transfer_goes_on(follower->transfer)) {
        transfer_say(follower->transfer, "Loaded %" PRIu64 " keys. Following the writes of %s.",
                     follower->transfer->keys, source_address(follower));
        follower->phase = CATCHING_UP;
        follower->written_ms = now_ms();
    }
}

/* ---- the stream ------------------------------------------------------------------------------ */

static void replay_buffered(struct following *follower) {
    struct replay *replay = &follower->replay;
    struct resp_slice rest = resp_slice_of(&follower->stream);
    enum rd_err err = RD_OK;
    replay->is_late = now_ms() - follower->synced_ms > IN_SYNC_MS;
    while (transfer_goes_on(follower->transfer) && !replay->needs_snapshot &&
           (err = aof_reader_next(&follower->reader, &rest)) == RD_OK) {
        failover_watch_command(&follower->failover, follower->reader.argv, follower->reader.argc);
        replay_command(replay, follower->reader.argv, follower->reader.argc);
    }
    buf_consume(&follower->stream, buf_len(&follower->stream) - rest.len);
    if (err != RD_OK && err != RD_EINCOMPLETE) {
        transfer_fail(follower->transfer, "cannot read the replication stream of %s: %s",
                      source_address(follower), rd_err_text(err));
    }
}

/* Replays up to an offset of the stream with that id. False: it has not got there. */
static bool replay_until(struct following *follower, const char *id, uint64_t offset) {
    struct replay *replay = &follower->replay;
    replay_buffered(follower);
    for (long wait_ms = 0; follower->read_offset < offset;) {
        const struct replica_state state = look(follower, wait_ms);
        uint64_t len = (offset < state.received_offset ? offset : state.received_offset) -
                       follower->read_offset;
        if (!transfer_goes_on(follower->transfer) || replay->needs_snapshot ||
            state.generation != follower->generation || strcmp(state.id, id) != 0 ||
            (len == 0 && !state.is_streaming)) {
            break;
        }
        len = len < READ_BYTES ? len : READ_BYTES;
        wait_ms = len == 0 ? WAIT_MS : 0;
        if (len > 0 && !replica_link_read(follower->link, len, &follower->stream)) {
            transfer_fail(follower->transfer, "cannot read a temporary file: %s", strerror(errno));
        }
        follower->read_offset += len;
        replay_buffered(follower);
    }
    if (!replay->in_transaction) {
        replay_flush(replay);
    }
    return transfer_goes_on(follower->transfer) && !replay->needs_snapshot &&
           !replay->in_transaction && follower->read_offset == offset &&
           buf_len(&follower->stream) == 0;
}

/* Replays up to the end of a read, and removes the keys that the source wrote during it. */
static bool replay_through(struct following *follower, struct key_values *values) {
    if (!replay_until(follower, values->id, values->first_offset)) {
        return false;
    }
    follower->replay.being_read = values;
    const bool is_reached = replay_until(follower, values->id, values->offset);
    follower->replay.being_read = NULL;
    return is_reached;
}

/* ---- other writers --------------------------------------------------------------------------- */

/* While a gap is open, an audit is outdated by all that gives the application a reason to move. */
static bool needs_audit(const struct following *follower, const struct write_guard_state *guard) {
    const uint64_t began_ms = follower->passed_audit.began_ms;
    return guard->closed_gaps != follower->passed_audit.closed_gaps ||
           (guard->open_gap[0] != 0 &&
            (began_ms <= follower->written_ms || began_ms <= follower->stop_ms ||
             began_ms <= follower->cutover.paused_ms));
}

/* True if no other client can have written, as far as the guard's last renewal tells. */
static bool rules_out_writers(struct following *follower) {
    const struct write_guard_state guard = write_guard_state(follower->replay.guard);
    const bool has_gap = guard.open_gap[0] != 0;
    if (has_gap && !follower->has_told_of_gap) {
        transfer_say(follower->transfer,
                     "Warning: a node may take the writes of other clients (%s). While that lasts, "
                     "the import has to compare all keys during the pause.",
                     guard.open_gap);
    }
    follower->has_told_of_gap = has_gap;
    if (!needs_audit(follower, &guard)) {
        return true;
    }
    if (follower->phase == SAFE && follower->stop_ms == 0) {
        transfer_say(follower->transfer,
                     "Not safe to switch: another client may have written to the cluster.");
        follower->phase = IN_SYNC;
    }
    return false;
}

/* ---- rounds ---------------------------------------------------------------------------------- */

static void begin_comparison(struct following *follower, const struct write_guard_state *guard) {
    struct key_table *table = &follower->replay.keys;
    const bool is_audit = !table->has_overflowed && needs_audit(follower, guard);
    if (is_audit) {
        transfer_say(follower->transfer,
                     "A node has not refused the writes of other clients all the time, so the "
                     "import compares all keys.");
        follower->audit = (struct audit){guard->closed_gaps, now_ms()};
    }
    if (table->has_overflowed) {
        transfer_say(follower->transfer,
                     "More keys were written than the import can remember, so it compares all "
                     "keys. The pause is shorter if you stop the writes after that.");
    }
    follower->comparison =
        (struct comparison){.source = &follower->source,
                            .cluster = &follower->replay.importer,
                            .replay = &follower->replay,
                            .is_automatic = table->has_overflowed || !follower->wants_comparison,
                            .suspects_writers = is_audit};
    follower->wants_comparison &= table->has_overflowed;
    follower->is_comparing = true;
    table->has_overflowed = false;
}

/* Chooses the keys that the round reads. A comparison of all keys gets every other round. */
static void choose_keys(struct following *follower, struct key_values *values) {
    const struct write_guard_state guard = write_guard_state(follower->replay.guard);
    const bool is_quiet = is_quiet_at(follower, now_ms());
    const bool wants_audit = needs_audit(follower, &guard) && (guard.open_gap[0] == 0 || is_quiet);
    if ((follower->wants_comparison || follower->replay.keys.has_overflowed || wants_audit) &&
        !follower->is_comparing && follower->phase >= IN_SYNC) {
        begin_comparison(follower, &guard);
    }
    const bool compares = follower->is_comparing && !follower->has_compared;
    follower->has_compared = compares && comparison_add_keys(&follower->comparison, values);
    if (follower->has_compared) {
        return;
    }
    if (compares && transfer_goes_on(follower->transfer) &&
        transfer_goes_on(&follower->source.transfer)) {
        comparison_end(&follower->comparison);
        follower->is_comparing = false;
        if (follower->comparison.suspects_writers) {
            follower->passed_audit = follower->audit;
        }
    }
    follower->recheck.is_paused = is_paused(follower);
    recheck_choose(&follower->recheck, values, is_quiet);
}

static void leave_safe(struct following *follower, const char *why) {
    if (follower->phase == SAFE) {
        transfer_say(follower->transfer, "Not safe to switch: %s %s.", source_address(follower),
                     why);
        follower->phase = IN_SYNC;
    }
}

static void note_writes(struct following *follower, uint64_t began_ms) {
    if (follower->replay.writes == follower->writes) {
        return;
    }
    leave_safe(follower, "has taken writes again");
    follower->was_safe = false;
    if (follower->stop_ms != 0 && follower->synced_ms > follower->stop_ms) {
        transfer_fail(follower->transfer, "%s still takes writes, which the cluster does not get",
                      source_address(follower));
    }
    follower->writes = follower->replay.writes;
    follower->written_ms = began_ms;
}

static void watch_failover(struct following *follower, struct failover_round round) {
    struct failover_watch *watch = &follower->failover;
    if (failover_watch_round(watch, round) != RD_OK) {
        transfer_fail(follower->transfer, "%s", rd_err_text(RD_ENOMEM));
    }
    if (failover_watch_wants_clients(watch, round.to_ms)) {
        const struct reply *list =
            connection_call(follower->source.connection, "CLIENT", "LIST", "TYPE", "pubsub", NULL);
        if (list != NULL) {
            failover_watch_clients(watch, (const char *)list->text.data, round.to_ms);
        }
    }
    if (!follower->options->switches) {
        failover_advice_give(&follower->advice, watch, follower->transfer,
                             source_address(follower));
    } else if (watch->has_sentinels && follower->options->sentinel.address == NULL) {
        transfer_fail(follower->transfer,
                      "Sentinel watches %s, and would fail over during the pause. Name one of the "
                      "Sentinels with --sentinel",
                      source_address(follower));
    }
}

/* True if no other server can have writes that the source lacks. Else it says why, or, if this is
 * the `last` chance, fails. */
static bool rules_out_failover(struct following *follower, bool last) {
    char why[FAILOVER_ADVICE_BYTES];
    const uint64_t quiet_ms = follower->written_ms + QUIET_MS;
    const enum failover_risk risk = failover_watch_risk(
        &follower->failover, quiet_ms > follower->stop_ms ? quiet_ms : follower->stop_ms,
        follower->synced_ms);
    if (risk > FAILOVER_UNPROVEN) {
        failover_advice_explain(&follower->failover, risk, why);
        if (last) {
            transfer_fail(follower->transfer, "%s %s", source_address(follower), why);
        } else if (risk != follower->risk) {
            transfer_say(follower->transfer, "Not safe to switch: %s %s.", source_address(follower),
                         why);
        }
        follower->phase = follower->phase == SAFE ? IN_SYNC : follower->phase;
    }
    follower->risk = risk;
    return risk == FAILOVER_NONE;
}

static void become_safe(struct following *follower) {
    transfer_say(follower->transfer,
                 "Safe to switch%s: the cluster has all writes of %s, which has taken none for a "
                 "second. End this import (Ctrl-C) before the application writes to the cluster.",
                 follower->transfer->others_left_out + follower->transfer->skipped > 0
                     ? ", if the application can do without what is listed as left out"
                     : "",
                 source_address(follower));
    follower->phase = SAFE;
    follower->was_safe = true;
}

/* Says once that a node is needed; after a signal to stop, fails if it does not come. */
static void tell_of_node(struct following *follower) {
    static const char why[] = "a node of the cluster is down, and may hold a write whose outcome "
                              "is not known. Start that node, or remove it";
    const bool is_awaited = follower->recheck.awaits_node;
    if (is_awaited && follower->stop_ms != 0 && now_ms() > follower->stop_ms + STOP_WAIT_MS) {
        transfer_fail(follower->transfer, "%s, and import again with --flush", why);
    } else if (is_awaited && !follower->has_told_of_node) {
        transfer_say(follower->transfer, "Not safe to switch: %s.", why);
        follower->phase = follower->phase == SAFE ? IN_SYNC : follower->phase;
    }
    follower->has_told_of_node = is_awaited;
}

/* Asks the members whether the cluster still has what the import has written, and only that. */
static bool confirm_cluster(struct following *follower) {
    if (!eviction_watch_confirm(&follower->replay.evictions)) {
        return false;
    }
    write_guard_renew(follower->replay.guard);
    return rules_out_writers(follower);
}

/* ---- the cutover ----------------------------------------------------------------------------- */

/* The Sentinels are the cutover's business: it asks them, and keeps them from failing over. */
static bool rules_out_promotion(struct following *follower) {
    const enum failover_risk risk =
        failover_watch_risk(&follower->failover, follower->synced_ms, follower->synced_ms);
    return risk <= FAILOVER_UNPROVEN ||
           (risk == FAILOVER_SENTINELS_BLOCKED && is_paused(follower)) ||
           rules_out_failover(follower, is_paused(follower));
}

/* A user who switches by hand reads these warnings first. */
static bool rules_out_losses(struct following *follower) {
    if (follower->transfer->others_left_out > 0 && !follower->options->skips_unsupported) {
        transfer_fail(follower->transfer,
                      "the cluster lacks what is listed on the standard output. If the application "
                      "can do without it, import again with --flush --skip-unsupported");
    } else if (follower->replay.warned != 0) {
        transfer_fail(follower->transfer,
                      "the cluster has refused commands of the application, as the warnings above "
                      "say. Remove the cause, or switch by hand");
    }
    return transfer_goes_on(follower->transfer);
}

/* The short pause may have lapsed since the last round, as when this process was suspended. */
static bool has_taken_no_write(struct following *follower) {
    struct key_values values = {0};
    const bool is_reached = key_values_read_source(&values, &follower->source) &&
                            strcmp(values.id, follower->id) == 0 &&
                            replay_through(follower, &values);
    if (is_reached) {
        watch_failover(follower,
                       (struct failover_round){values.info, follower->synced_ms, now_ms(), false});
    }
    key_values_free(&values);
    if (!is_reached || follower->replay.writes != follower->writes) {
        transfer_fail(follower->transfer, "%s may have taken writes during the pause",
                      source_address(follower));
    }
    return transfer_goes_on(follower->transfer) && rules_out_promotion(follower);
}

/* No signal may end the process between the lasting pause and the switch or its rollback. */
static void switch_over(struct following *follower) {
    (void)signal(SIGINT, SIG_IGN);
    (void)signal(SIGTERM, SIG_IGN);
    (void)signal(SIGHUP, SIG_IGN);
    take_signal(follower, 0);
    if (rules_out_losses(follower) && cutover_seal(&follower->cutover) &&
        has_taken_no_write(follower) && cutover_confirm(&follower->cutover)) {
        write_guard_close(&follower->replay.guard);
        cutover_complete(&follower->cutover, &follower->failover.replicas);
        follower->is_done = true;
    }
}

/* True if little would be left to do in a pause. */
static bool is_ready_to_pause(const struct following *follower) {
    const struct key_table *table = &follower->replay.keys;
    const struct write_guard_state guard = write_guard_state(follower->replay.guard);
    return follower->phase >= IN_SYNC && now_ms() - follower->synced_ms < IN_SYNC_MS &&
           !follower->is_comparing && !follower->wants_comparison && !table->has_overflowed &&
           !follower->recheck.has_more && table->counts[KEY_QUEUE_UNSURE] == 0 &&
           (guard.open_gap[0] != 0 || !needs_audit(follower, &guard));
}

/* `is_equal`: the round has left nothing to do. */
static void advance_cutover(struct following *follower, bool is_equal) {
    struct cutover *cutover = &follower->cutover;
    if (!rules_out_promotion(follower)) {
        return;
    }
    if (is_paused(follower)) {
        if (is_equal && confirm_cluster(follower)) {
            switch_over(follower);
        }
    } else if (is_ready_to_pause(follower) && rules_out_losses(follower)) {
        if (now_ms() < cutover->prepared_ms + PREPARED_MS) {
            cutover_pause(cutover);
        } else if (source_users_carry(&follower->users, &follower->replay.importer)) {
            cutover_prepare(cutover);
        }
    }
}

/* ---- a round --------------------------------------------------------------------------------- */

static void carry_settings(struct following *follower) {
    if (follower->settings.options == NULL) {
        follower->settings = (struct source_settings){
            .options = follower->options,
            .master_names = resp_slice_of(&follower->cutover.sentinels.names),
            .scripts = follower->replay.scripts};
        source_settings_carry(&follower->settings, &follower->replay.importer);
    }
}

/* After a complete round. */
static void advance(struct following *follower, uint64_t began_ms) {
    const struct key_table *table = &follower->replay.keys;
    follower->synced_ms = began_ms;
    tell_of_node(follower);
    if (table->stale_count == 0) {
        replica_link_acknowledge(follower->link, follower->read_offset);
    }
    if (follower->phase == CATCHING_UP && now_ms() - began_ms < IN_SYNC_MS &&
        table->counts[KEY_QUEUE_STALE] < KEY_VALUES_USUAL) {
        carry_settings(follower);
        if (follower->options->switches) {
            transfer_say(follower->transfer, "In sync: the lag is below a second.");
        } else {
            transfer_say(follower->transfer,
                         "In sync: the lag is below a second. To switch, stop the writes to %s.",
                         source_address(follower));
        }
        follower->phase = IN_SYNC;
    }
    const bool is_quiet = rules_out_writers(follower) && follower->phase >= IN_SYNC &&
                          key_table_count_waiting(table) == 0 && !table->has_overflowed &&
                          !follower->is_comparing && !follower->wants_comparison &&
                          is_quiet_at(follower, began_ms);
    if (follower->options->switches) {
        advance_cutover(follower, is_quiet);
        return;
    }
    const bool is_last = is_quiet && follower->stop_ms != 0 && began_ms >= follower->stop_ms;
    if (rules_out_failover(follower, is_last) && is_quiet && (follower->phase != SAFE || is_last) &&
        confirm_cluster(follower)) {
        if (follower->phase != SAFE &&
            source_users_refresh(&follower->users, &follower->replay.importer)) {
            become_safe(follower);
        }
        follower->is_done = is_last && transfer_goes_on(follower->transfer);
    }
}

static void reconnect_source(struct following *follower) {
    char before[sizeof follower->source.transfer.error];
    memcpy(before, follower->source.transfer.error, sizeof before);
    if (follower->is_comparing && follower->comparison.is_automatic) {
        /* Another process may answer now, for which the cursor of the scan means nothing. */
        follower->replay.keys.has_overflowed |= !follower->comparison.suspects_writers;
        follower->is_comparing = false;
    }
    if (!key_source_open(&follower->source, &follower->options->from) &&
        follower->seen.is_streaming && strcmp(before, follower->source.transfer.error) != 0) {
        transfer_say(follower->transfer, "The lag cannot be measured: %s. Trying again.",
                     follower->source.transfer.error);
    }
}

/* False: the source cannot be asked, or the link does not bring its stream. */
static bool run_round(struct following *follower, const struct replica_state *state) {
    struct key_values values = {0};
    const uint64_t began_ms = now_ms();
    if (!transfer_goes_on(&follower->source.transfer)) {
        reconnect_source(follower);
    }
    bool is_asked = transfer_goes_on(&follower->source.transfer) && state->is_streaming;
    if (is_asked) {
        choose_keys(follower, &values);
    }
    is_asked = is_asked && key_values_read_source(&values, &follower->source) &&
               strcmp(values.id, state->id) == 0;
    bool is_reached = is_asked ? replay_through(follower, &values)
                               : replay_until(follower, state->id, state->received_offset);
    const bool has_writes = follower->replay.writes != follower->writes;
    note_writes(follower, began_ms);
    if (is_asked && is_reached && follower->has_compared) {
        comparison_check(&follower->comparison, &values);
    } else if (is_asked && is_reached) {
        recheck_finish(&follower->recheck, &values);
    }
    if (is_asked && is_reached && transfer_goes_on(follower->transfer)) {
        watch_failover(follower, (struct failover_round){values.info, follower->synced_ms, began_ms,
                                                         has_writes});
        eviction_watch_poll(&follower->replay.evictions);
    }
    if (is_asked && is_reached && transfer_goes_on(follower->transfer)) {
        advance(follower, began_ms);
    }
    if (!is_asked && is_paused(follower)) {
        transfer_fail(follower->transfer, "%s is out of reach", source_address(follower));
    } else if (!is_asked) {
        leave_safe(follower, "is out of reach");
    }
    key_values_free(&values);
    return is_asked;
}

/* ---- the whole ------------------------------------------------------------------------------- */

/* The pause also lets the node finish the commands of the old connection. */
static void reconnect_cluster(struct following *follower) {
    if (follower->stop_ms != 0 || follower->cutover.stage != CUTOVER_WAITING ||
        !replay_has_lost_cluster(&follower->replay)) {
        return;
    }
    transfer_say(follower->transfer, "Waiting for the cluster: %s. Trying again.",
                 follower->transfer->error);
    follower->phase = follower->phase == LOADING ? LOADING : CATCHING_UP;
    do {
        look(follower, RETRY_MS);
    } while (follower->stop_ms == 0 && !replay_reconnect(&follower->replay) &&
             replay_has_lost_cluster(&follower->replay));
}

/* True: the cluster has all that the source has, and it was asked to stop or has switched. */
static bool step(struct following *follower, long *wait_ms) {
    const struct replica_state state = look(follower, *wait_ms);
    const bool is_stopping = follower->stop_ms != 0;
    bool is_asked = false;
    *wait_ms = IDLE_MS;
    if (is_paused(follower) &&
        (state.generation > follower->generation || follower->replay.needs_snapshot)) {
        transfer_fail(follower->transfer, "%s has to send a new snapshot",
                      source_address(follower));
    }
    if (!transfer_goes_on(follower->transfer) ||
        (is_paused(follower) && !cutover_pause(&follower->cutover))) {
        return false;
    }
    if (state.generation > follower->generation && follower->was_safe &&
        strcmp(state.id, follower->id) != 0) {
        /* The application may have switched, and its old server may have been started empty. */
        transfer_fail(follower->transfer,
                      "%s has been restarted or replaced since it was safe to switch. The cluster "
                      "keeps its keys. To replace them, import again with --flush",
                      source_address(follower));
    } else if (state.generation > follower->generation) {
        load_snapshot(follower);
        return false;
    } else if (follower->replay.needs_snapshot) {
        leave_safe(follower, "has to send a new snapshot");
        follower->phase = LOADING;
        replica_link_restart(follower->link);
    } else if (follower->generation > 0) {
        follower->is_comparing &= !is_stopping || follower->comparison.is_automatic;
        follower->wants_comparison &= !is_stopping;
        memcpy(follower->id, state.id, sizeof follower->id);
        is_asked = run_round(follower, &state);
        bool is_busy = follower->is_comparing || follower->recheck.has_more;
        *wait_ms = !is_asked ? RETRY_MS / 4 : is_busy ? 0 : IDLE_MS;
    }
    if (is_stopping && !is_asked && now_ms() > follower->stop_ms + STOP_WAIT_MS) {
        transfer_fail(follower->transfer,
                      "%s is out of reach, and may have writes that the cluster lacks",
                      source_address(follower));
    }
    return follower->is_done;
}

static void follow(struct following *follower) {
    struct key_values values = {0};
    catch_signals();
    if ((follower->options->switches && !cutover_prepare(&follower->cutover)) ||
        !source_users_carry(&follower->users, &follower->replay.importer)) {
        return;
    }
    /* A replica may leave while the first snapshot is loaded. */
    if (key_values_read_source(&values, &follower->source)) {
        watch_failover(follower, (struct failover_round){.info = values.info, .to_ms = now_ms()});
    }
    key_values_free(&values);
    if (!transfer_goes_on(follower->transfer)) {
        return;
    }
    follower->replay.guard = write_guard_open(follower->options);
    follower->link =
        follower->replay.guard == NULL ? NULL : replica_link_open(&follower->options->from);
    if (follower->link == NULL) {
        transfer_fail(follower->transfer, "%s", rd_err_text(RD_ENOMEM));
        return;
    }
    for (long wait_ms = 0; transfer_goes_on(follower->transfer) && !step(follower, &wait_ms);) {
        reconnect_cluster(follower);
    }
}

enum tool_status import_follow(const struct import_options *options) {
    struct following follower = {.transfer = &follower.replay.importer.sender.transfer,
                                 .options = options,
                                 .users = {.options = options},
                                 .recheck = {.replay = &follower.replay},
                                 .wants_comparison = options->compares};
    follower.cutover = (struct cutover){.options = options, .transfer = follower.transfer};
    aof_reader_init(&follower.reader);
    if (replay_open(&follower.replay, options) &&
        key_source_open(&follower.source, &options->from)) {
        follower.replay.source = &follower.source;
        follower.replay.flushes = options->flushes;
        follower.take_key = follower.transfer->take_key;
        follower.transfer->take_key = take_snapshot_key;
        follower.transfer->shown_us = timing_now_us();
        follow(&follower);
    } else {
        transfer_fail(follower.transfer, "%s", follower.source.transfer.error);
    }
    if (follower.cutover.stage == CUTOVER_COMPLETE ||
        (follower.is_done && transfer_goes_on(follower.transfer))) {
        source_settings_finish(&follower.settings, follower.transfer);
    }
    cutover_end(&follower.cutover);
    source_users_free(&follower.users);
    replica_link_close(&follower.link);
    write_guard_close(&follower.replay.guard);
    connection_close(&follower.source.connection);
    replay_close(&follower.replay);
    aof_reader_free(&follower.reader);
    buf_free(&follower.stream);
    failover_watch_free(&follower.failover);
    return transfer_end(follower.transfer, "Imported");
}
