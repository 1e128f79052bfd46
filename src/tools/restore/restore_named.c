/* redynamo-tools restore --only and --prefix: keys of backups go to any running cluster. */
#include <inttypes.h>
#include <stdlib.h>

#include "compat/compat.h"
#include "compat/tools/restore_pages.h"
#include "store/common/disk.h"
#include "store/common/timing.h"
#include "tools/restore/restore_checks.h"
#include "tools/restore/restore_flush.h"
#include "tools/restore/restore_walk.h"
#include "tools/transfer/temporary_key.h"

#define KEPT_BYTES 4096

struct job {
    struct key_writer writer; /* first */
    const struct restore *restore;
    struct restore_flush flush;
    struct paged_slot paged;
    bool *is_matched;      /* owned: for each pattern, whether the backups have such a key */
    bool has_match;        /* for any */
    bool has_match_beside; /* in the database 0 that the other port shows */
    bool may_lack_keys;    /* the backups of too many nodes are missing */
    struct buf name;       /* of the key at hand, as it is to be */
    struct key_value value;
};

/* ---- keys ------------------------------------------------------------------------------------ */

static bool is_wanted(struct transfer *transfer, struct resp_slice key) {
    const struct job *job = (const struct job *)transfer;
    const struct key_selection *keys = &job->restore->keys;
    if (key_selection_has(keys, key)) {
        return !temporary_key_is(database_shown(key));
    }
    return !job->has_match && !job->has_match_beside && key_selection_has_at_other_port(keys, key);
}

static void note_match(struct job *job, struct resp_slice name) {
    const struct key_selection *keys = &job->restore->keys;
    job->has_match = true;
    for (size_t i = 0; i < keys->count; i++) {
        job->is_matched[i] |= key_selection_matches(keys->patterns[i], name);
    }
}

/* Writes job->value. */
static enum rd_err write_value(struct job *job, struct resp_slice key) {
    const struct restore *restore = job->restore;
    const struct resp_slice name = database_shown(key);
    const size_t replaced = restore->as != NULL ? strlen(restore->keys.patterns[0].text) : 0;
    if (!job->value.summary.exists) {
        job->writer.sender.transfer.expired++;
        return RD_OK;
    }
    buf_reset(&job->name, KEPT_BYTES);
    if (buf_printf(&job->name, "%s", restore->as != NULL ? restore->as : "") != RD_OK ||
        (name.len > replaced &&
         buf_append(&job->name, name.data + replaced, name.len - replaced) != RD_OK)) {
        return RD_ENOMEM;
    }
    const struct key_target target = {.database = key_selection_database_of(&restore->keys, key),
                                      .name = resp_slice_of(&job->name)};
    restore_flush_spare(&job->flush, target.database, target.name);
    return key_writer_add(&job->writer, &target, &job->value);
}

/* A paged_key_fn. */
static bool write_paged(void *arg, struct resp_slice key, enum rd_err err,
                        struct element_parts *parts) {
    struct job *job = arg;
    struct transfer *transfer = &job->writer.sender.transfer;
    if (!transfer_goes_on(transfer)) {
        return false;
    }
    note_match(job, database_shown(key));
    err = err == RD_OK ? key_value_take_parts(&job->value, parts) : err;
    err = err == RD_OK ? write_value(job, key) : err;
    if (err != RD_OK) {
        transfer_leave_key(transfer, key_selection_database_of(&job->restore->keys, key),
                           database_shown(key), rd_err_text(err));
    }
    return true;
}

static enum rd_err take_key(struct transfer *transfer, struct resp_slice key,
                            struct key_state *state) {
    struct job *job = (struct job *)transfer;
    struct collection *collection = state->object.collection;
    const uint64_t now_ms = timing_wall_ms();
    if (!key_selection_has(&job->restore->keys, key)) {
        job->has_match_beside = object_has_value(&state->object);
        return RD_OK;
    }
    if (paged_slot_is_other(&job->paged, state->reader.slot)) {
        paged_slot_drain(&job->paged, now_ms, write_paged, job);
    }
    const struct sibling *winner = object_winner(&state->object, now_ms);
    if (compat_is_page(key) ||
        (winner != NULL && winner->kind != KIND_STRING && compat_has_pages(collection))) {
        return collection == NULL ? RD_OK
                                  : paged_slot_add(&job->paged, key, collection, &state->reader);
    }
    if (!object_has_value(&state->object)) {
        return RD_OK;
    }
    note_match(job, database_shown(key));
    if (state->is_damaged && !job->restore->force) {
        return RD_ECORRUPT;
    }
    enum rd_err err = key_value_read(&job->value, &state->object, &state->reader, now_ms);
    err = err == RD_OK ? write_value(job, key) : err;
    return err == RD_OK && state->is_damaged ? RD_ECORRUPT : err;
}

/* ---- the whole ------------------------------------------------------------------------------- */

static void fail_without_keys(struct job *job) {
    const struct restore *restore = job->restore;
    struct transfer *transfer = &job->writer.sender.transfer;
    const char *advice = restore->flush ? "; with --force, --flush deletes all such keys" : "";
    if (job->has_match_beside) {
        transfer_fail(transfer, "the backups have no such key %s",
                      key_selection_port_advice(&restore->keys));
    } else if (restore->keys.database == KEY_SELECTION_ALL_DATABASES) {
        transfer_fail(transfer, "the backups have no such key%s", advice);
    } else {
        transfer_fail(transfer, "the backups have no such key in database %u%s",
                      (unsigned)restore->keys.database, advice);
    }
}

/* Tells of patterns whose keys cannot all be back. */
static void check_patterns(struct job *job) {
    const struct restore *restore = job->restore;
    struct transfer *transfer = &job->writer.sender.transfer;
    const bool may_find_none = restore->flush && restore->force;
    if (!job->has_match && (job->has_match_beside || !may_find_none)) {
        fail_without_keys(job);
    }
    for (size_t i = 0; i < restore->keys.count && transfer_goes_on(transfer); i++) {
        const struct key_pattern pattern = restore->keys.patterns[i];
        const char *what = pattern.is_prefix ? "prefix" : "key";
        if (!job->is_matched[i] && !may_find_none) {
            transfer_leave_other(transfer, what, pattern.text, "the backups have no such key");
        } else if (pattern.is_prefix && job->may_lack_keys && !restore->force) {
            transfer_leave_other(transfer, what, pattern.text,
                                 "some of its keys may be only in the backups that are missing");
        }
    }
}

static enum tool_status write_keys(struct job *job) {
    const struct restore *restore = job->restore;
    struct transfer *transfer = &job->writer.sender.transfer;
    if (restore->flush) {
        restore_flush_begin(&job->flush);
    }
    restore_walk(restore, 1, transfer, &(struct key_taker){is_wanted, take_key});
    paged_slot_drain(&job->paged, timing_wall_ms(), write_paged, job);
    key_writer_flush(&job->writer);
    check_patterns(job);
    const bool is_complete =
        transfer_goes_on(transfer) && transfer->left_out + transfer->others_left_out == 0;
    if (restore->flush && is_complete) {
        restore_flush_end(&job->flush);
    }
    const enum tool_status status = key_writer_report(&job->writer);
    if (restore->flush && !is_complete) {
        transfer_say(transfer, "No key was deleted, since the restore is incomplete.");
    }
    if (transfer->skipped > 0) {
        transfer_say(transfer,
                     "Keys that exist already, and stay as they are: %" PRIu64
                     ". --replace overwrites them; --as restores under other names.",
                     transfer->skipped);
    }
    return status;
}

enum rd_err restore_named(struct restore *restore, enum tool_status *status,
                          char reason[STORE_REASON_BYTES]) {
    struct job job = {.restore = restore, .flush.writer = &job.writer};
    const bool overwrites = restore->replace || restore->flush;
    enum rd_err err = restore_check_backups(restore, &job.may_lack_keys, reason);
    if (err != RD_OK) {
        return err;
    }
    job.is_matched = calloc(restore->keys.count, sizeof *job.is_matched);
    if (job.is_matched == NULL) {
        return disk_say(RD_ENOMEM, reason, "%s", rd_err_text(RD_ENOMEM));
    }
    err =
        key_writer_open(&job.writer, restore, overwrites ? WRITE_ALWAYS : WRITE_IF_ABSENT, reason);
    if (err == RD_OK) {
        *status = write_keys(&job);
    }
    key_writer_close(&job.writer);
    restore_flush_free(&job.flush);
    key_value_free(&job.value);
    buf_free(&job.name);
    free(job.is_matched);
    return err;
}
