/* Takes back what was written in a span of time; see undo.h.
 *
 * An end of the span mostly lies between two cuts. For a key that differs between those, the stamp
 * of its last write tells on which side of the end that was. Stamps come from the nodes' clocks, so
 * one is believed only if it fits between the two cuts. */
#include "tools/history/undo.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "compat/compat.h"
#include "replication/collection/element/expiry.h"
#include "replication/version/hlc.h"
#include "store/common/timing.h"
#include "tools/history/history_restore.h"
#include "tools/history/history_time.h"
#include "tools/history/undo_span.h"
#include "tools/restore/key_writer.h"
#include "tools/restore/restore_spread.h"
#include "tools/restore/restore_walk.h"
#include "tools/transfer/temporary_key.h"

static_assert(UNDO_SPAN_CUTS <= RESTORE_WALK_STATES, "each cut is a state of the walk");
static_assert(UNDO_SPAN_CUTS - 1 <= KEY_BATCH_VERSIONS, "a replica may be at any earlier cut");

struct job {
    struct key_writer writer; /* first */
    struct undo_span span;
    struct restore states[UNDO_SPAN_CUTS]; /* at its cuts */
    struct key_value before, after;        /* of the key at hand */
    uint64_t changed;
    bool has_change_beside; /* in the database 0 that the other port shows */
};

/* ---- the ends of the span -------------------------------------------------------------------- */

enum side { SIDE_EARLIER, SIDE_LATER, SIDE_UNKNOWN };

/* SET and DEL are stamped with their time, and what a command computes with an earlier one. */
static bool is_stamped_on_time(const struct object *object) {
    return object_is_plain(object) && (object->count == 0 || object->siblings[0].origin == 0);
}

/* A flushed key has no object. */
static uint64_t last_write_ms(const struct key_state *state) {
    const struct object *object = &state->object;
    return hlc_wall_ms(object_is_empty(object) ? state->truncation : object_newest_stamp(object)) +
           (is_stamped_on_time(object) ? 0 : EXPIRY_LAG_MS);
}

/* For a key at the cut behind `end` that was another at the cut before. */
static enum side side_of(const struct undo_span *span, const struct span_end *end,
                         const struct key_state *state) {
    const uint64_t written_ms = last_write_ms(state);
    if (written_ms + CUT_LATE_MS < span->cuts[end->before].cut.began_ms ||
        written_ms > span->cuts[end->after].cut.time_ms + EXPIRY_LAG_MS) {
        return SIDE_UNKNOWN;
    }
    return written_ms < end->time_ms ? SIDE_EARLIER : SIDE_LATER;
}

static uint64_t count_writes(const struct version *from, const struct version *to) {
    uint64_t count = 0;
    for (uint32_t i = 0; i < to->count; i++) {
        const struct version_entry *at = &to->entries[i];
        count += at->counter - least(at->counter, version_get(from, &at->actor));
    }
    return count;
}

static bool has_element_of_span(const struct undo_span *span, struct key_state *state) {
    struct element_parts parts;
    const uint64_t cut_ms = span->cuts[span->until.after].cut.time_ms;
    const bool has_one =
        element_parts_open(state->object.collection, &state->reader, cut_ms, &parts) != RD_OK ||
        element_parts_have_stamp(&parts, span->since.time_ms - EXPIRY_LAG_MS,
                                 span->until.time_ms - EXPIRY_LAG_MS);
    element_parts_free(&parts);
    return has_one;
}

/* For a key whose last write came after the span, but before the next cut: true if that may hide a
 * change of the span whose effect is still there. The user has to hear of such a key. */
static bool hides_change(const struct undo_span *span, struct key_state *states) {
    const struct object *first = &states[span->until.before].object;
    struct key_state *last = &states[span->until.after];
    const uint64_t deleted_ms = hlc_wall_ms(last->object.deleted_stamp);
    if (object_has_value(first) && last->object.deleted_stamp > first->deleted_stamp &&
        deleted_ms < span->until.time_ms) {
        return true;
    }
    if (last->object.collection != NULL) {
        return has_element_of_span(span, last);
    }
    return !is_stamped_on_time(&last->object) &&
           count_writes(&first->version, &last->object.version) > 1;
}

/* The states of a key at the ends of the span, as indices of cuts. */
struct ends {
    size_t before, after;
    bool is_unsure; /* `after` has a change of the span, and may have a later one */
};

static struct ends find_ends(const struct undo_span *span, struct key_state *states,
                             const uint64_t *digests) {
    const struct span_end *since = &span->since;
    const struct span_end *until = &span->until;
    struct ends ends = {.before = since->before, .after = until->before};
    if (digests[since->before] != digests[since->after] &&
        side_of(span, since, &states[since->after]) == SIDE_EARLIER) {
        ends.before = since->after;
    }
    if (digests[until->before] != digests[until->after]) {
        const enum side side = side_of(span, until, &states[until->after]);
        ends.is_unsure = side == SIDE_UNKNOWN || (side == SIDE_LATER && hides_change(span, states));
        ends.after = side == SIDE_EARLIER || ends.is_unsure ? until->after : until->before;
    }
    ends.after = most(ends.before, ends.after);
    return ends;
}

/* ---- keys ------------------------------------------------------------------------------------ */

static bool is_wanted(struct transfer *transfer, struct resp_slice key) {
    const struct job *job = (const struct job *)transfer;
    const struct key_selection *keys = &job->writer.restore->keys;
    if (compat_is_page(key) || temporary_key_is(database_shown(key))) {
        return false;
    }
    return key_selection_has(keys, key) || (job->changed == 0 && !job->has_change_beside &&
                                            key_selection_has_at_other_port(keys, key));
}

static bool has_pages(const struct object *object) {
    return object->collection != NULL && compat_has_pages(object->collection);
}

static enum rd_err read_values(struct job *job, struct key_state *before, struct key_state *after) {
    const uint64_t now_ms = timing_wall_ms();
    if (before->is_damaged) {
        return RD_ECORRUPT;
    }
    const enum rd_err err = key_value_read(&job->before, &before->object, &before->reader, now_ms);
    return err == RD_OK ? key_value_read(&job->after, &after->object, &after->reader, now_ms) : err;
}

/* A new version need not be a change: nodes also remove what has expired, and prune vectors. */
static enum rd_err take_key(struct transfer *transfer, struct resp_slice key,
                            struct key_state *states) {
    struct job *job = (struct job *)transfer;
    const struct key_selection *keys = &job->writer.restore->keys;
    struct key_target target = {.database = key_selection_database_of(keys, key),
                                .name = database_shown(key),
                                .slot = states->reader.slot,
                                .was_spread = database_spread_of(key) != 0};
    uint64_t digests[UNDO_SPAN_CUTS] = {0};
    for (size_t i = 0; i < job->span.count; i++) {
        digests[i] = object_digest(&states[i].object);
    }
    const struct ends ends = find_ends(&job->span, states, digests);
    if (digests[ends.before] == digests[ends.after]) {
        return RD_OK;
    }
    if (!key_selection_has(keys, key)) {
        job->has_change_beside = true;
        return RD_OK;
    }
    if (has_pages(&states[ends.before].object)) {
        transfer_leave_key(transfer, target.database, target.name,
                           "it had not been converted after an upgrade; restore --at can write it");
        return RD_OK;
    }
    const enum rd_err err = read_values(job, &states[ends.before], &states[ends.after]);
    if (err != RD_OK || key_value_equal(&job->before.summary, &job->after.summary)) {
        return err;
    }
    job->changed++;
    target.version = (struct key_version){.digest = digests[ends.after],
                                          .exists = job->after.summary.exists,
                                          .is_unknown = ends.is_unsure};
    memcpy(target.version.older, digests, ends.after * sizeof digests[0]);
    return key_writer_add(&job->writer, &target, &job->before);
}

/* ---- the whole ------------------------------------------------------------------------------- */

static void say_counts(const struct job *job) {
    const uint64_t later = job->writer.sender.transfer.skipped;
    printf("%" PRIu64 " key%s changed then.", job->changed, job->changed == 1 ? "" : "s");
    if (later > 0) {
        printf(" %" PRIu64 " %s written again later, and %s unless you add --replace.", later,
               later == 1 ? "was" : "were", later == 1 ? "stays" : "stay");
    }
    putchar('\n');
}

static enum tool_status undo_keys(struct job *job) {
    struct transfer *transfer = &job->writer.sender.transfer;
    const struct history_time_text since = history_time_show(job->span.since.time_ms);
    const struct history_time_text until = history_time_show(job->span.until.time_ms);
    printf("The span is --since %s --until %s.\n", since.text, until.text);
    restore_walk(job->states, job->span.count, transfer, &(struct key_taker){is_wanted, take_key});
    key_writer_flush(&job->writer);
    if (job->changed == 0 && job->has_change_beside) {
        transfer_fail(transfer, "no such key changed then %s",
                      key_selection_port_advice(&job->states->keys));
    }
    if (transfer_goes_on(transfer)) {
        transfer_clear_line(transfer);
        say_counts(job);
    }
    const enum tool_status status = key_writer_report(&job->writer);
    if ((status == TOOL_FAILED && job->changed > 0) || transfer->left_out > 0) {
        transfer_say(transfer, "Remove the cause, and repeat this with --since %s --until %s.",
                     since.text, until.text);
    }
    return status;
}

enum rd_err undo_run(struct restore *restore, const char *folder, uint64_t since_ms,
                     uint64_t until_ms, enum tool_status *status, char reason[STORE_REASON_BYTES]) {
    struct job job = {.span = {.since.time_ms = since_ms, .until.time_ms = until_ms}};
    enum rd_err err = key_writer_open(&job.writer, restore,
                                      restore->replace ? WRITE_ALWAYS : WRITE_IF_UNCHANGED, reason);
    err = err == RD_OK ? undo_span_find(&job.span, folder, reason) : err;
    for (size_t i = 0; i < job.span.count && err == RD_OK; i++) {
        job.states[i] = *restore;
        job.states[i].force = false; /* keys of a node that was left out would pass for new ones */
        err = history_restore_replay(&job.states[i], folder, &job.span.cuts[i], reason);
    }
    if (err == RD_OK) {
        err = restore_spread_check(job.states, job.span.count,
                                   "within that span; undo the times after and before the move "
                                   "one by one, or use restore --at",
                                   reason);
    }
    if (err == RD_OK) {
        *status = undo_keys(&job);
    }
    key_writer_close(&job.writer);
    key_value_free(&job.before);
    key_value_free(&job.after);
    restore->backups = job.states[0].backups;
    restore->count = job.states[0].count;
    for (size_t i = 1; i < job.span.count; i++) {
        restore_close_backups(&job.states[i]);
    }
    undo_span_free(&job.span);
    return err;
}
