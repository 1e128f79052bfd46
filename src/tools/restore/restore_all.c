/* redynamo-tools restore --to, of all keys: they go to a new cluster, of any size.
 *
 * They go by DYNCLUSTER ADOPT, as those of an old disk do, with their siblings and dots. A
 * collection with nodes goes in pieces. Then its outline asks whether the cluster has all of it,
 * which the replies to the pieces do not tell (adoption.h). */
#include <inttypes.h>

#include "compat/compat.h"
#include "compat/tools/restore_pages.h"
#include "exec/table/database_map.h"
#include "health/spread_text.h"
#include "replication/values/adoption.h"
#include "store/common/disk.h"
#include "store/common/timing.h"
#include "tools/restore/key_batch.h"
#include "tools/restore/pace.h"
#include "tools/restore/restore_checks.h"
#include "tools/restore/restore_settings.h"
#include "tools/restore/restore_spread.h"
#include "tools/restore/restore_users.h"
#include "tools/restore/restore_walk.h"
#include "tools/transfer/eviction_watch.h"
#include "tools/transfer/temporary_key.h"

#define KEPT_BYTES ((size_t)1 << 20)

#define DIFFERS "was changed later"                     /* in the reply to an outline */
#define FLUSHED "is older than a flush of its database" /* in any reply */

/* Kinds of commands: it makes a key that clients see; it makes something else, or adds a piece; it
 * compares a key with the backups. */
enum { ADOPTS_KEY, ADOPTS_OTHER, ADOPTS_OUTLINE };

struct job {
    struct sender sender; /* first */
    struct pace pace;
    const struct restore *restore;
    unsigned walk, last_walk;   /* this one, and the last that some key needs */
    struct elements incomplete; /* keys of which an object was left out */
    uint64_t databases;         /* so many the cluster has */
    struct database_set filled; /* those that have got keys, by their real numbers */
    struct buf name, payload;   /* of the key at hand, as the cluster gets them */
    /* With --merge: keys that are compared with the cluster's if it does not take them. */
    struct key_batch batch;
    struct key_value value;
    uint64_t deleted;   /* keys that an empty cluster has not taken */
    uint64_t differing; /* large collections that are not there as the backups have them */
};

static void note_incomplete(struct job *job, struct resp_slice key) {
    const struct resp_slice owner = compat_collection_key(key);
    if (elements_find(&job->incomplete, owner) == NULL &&
        elements_put(&job->incomplete, elements_keep(&job->incomplete, owner.data, owner.len),
                     (struct resp_slice){0}, 0) != RD_OK) {
        transfer_fail(&job->sender.transfer, "%s", rd_err_text(RD_ENOMEM));
    }
}

static void leave_out(struct job *job, struct resp_slice key, const char *reason) {
    note_incomplete(job, key);
    transfer_leave_key(&job->sender.transfer, database_selected(key), database_shown(key), reason);
}

static bool is_hidden_by_port(const struct job *job, struct resp_slice key) {
    return job->restore->keys.is_standalone && database_selected(key) == 0;
}

/* ADOPT does not tell whether the cluster has that very key, or has replaced or deleted it. */
static void note_not_taken(struct job *job, const struct sender_command *command) {
    const struct resp_slice key = command->words[2];
    struct batch_key *compared = command->arg;
    if (!job->restore->merge && !command->may_be_done) {
        job->deleted++;
        leave_out(job, key, "the cluster has deleted or replaced it");
    } else if (!job->restore->merge) {
        job->sender.transfer.keys++; /* by the earlier try */
    } else if (compared != NULL && is_hidden_by_port(job, key)) {
        key_batch_fail(compared, "the cluster has it already, or has replaced or deleted it; name "
                                 "the node's port to have the sharded database compared");
    } else if (compared != NULL) {
        compared->outcome = KEY_KEPT;
    }
}

static void note_reply(struct sender *sender, const struct sender_command *command,
                       const struct reply *reply) {
    struct job *job = (struct job *)sender;
    const struct resp_slice key = command->words[2];
    const bool is_flushed = connection_error_has(reply, FLUSHED);
    if (command->kind == ADOPTS_OUTLINE && connection_error_has(reply, DIFFERS)) {
        job->differing++;
        leave_out(job, key, "its elements differ from those in the backups");
    } else if (is_flushed && command->arg == NULL) { /* else it may be there with that value */
        job->deleted++;
        leave_out(job, key, "it " FLUSHED);
    } else if (reply->type == REPLY_ERROR && !is_flushed) {
        leave_out(job, key, (const char *)reply->text.data);
    } else if (command->kind == ADOPTS_KEY && !is_flushed && reply->integer == 1) {
        sender->transfer.keys++;
    } else if (command->kind == ADOPTS_KEY) {
        note_not_taken(job, command);
    }
}

/* ---- keys ------------------------------------------------------------------------------------ */

/* Once a key is incomplete no later walk sends more of it: the cluster would remove that for good,
 * and a later --merge could not bring it back. */
static bool is_in_walk(struct transfer *transfer, struct resp_slice key) {
    struct job *job = (struct job *)transfer;
    const unsigned walk = restore_pages_walk_of(key);
    if (!key_selection_has(&job->restore->keys, key) || temporary_key_is(database_shown(key))) {
        return false;
    }
    job->last_walk = walk > job->last_walk ? walk : job->last_walk;
    return walk == job->walk &&
           (walk == 0 || elements_find(&job->incomplete, compat_collection_key(key)) == NULL);
}

/* Makes job->payload. */
static enum rd_err pack(struct job *job, const struct object *piece) {
    struct blob *row = NULL;
    buf_reset(&job->payload, KEPT_BYTES);
    enum rd_err err = object_encode_blob(piece, &row);
    if (err == RD_OK) {
        err = adoption_pack(&job->restore->backups[0].node, true, false, row, &job->payload);
    }
    blob_unref(row);
    return err;
}

/* `compared` may be NULL. */
static void send_payload(struct job *job, struct resp_slice key, int kind,
                         struct batch_key *compared) {
    char reason[SENDER_REASON_BYTES];
    if (!sender_fits(&job->sender, key.len, reason) ||
        !sender_fits(&job->sender, buf_len(&job->payload), reason)) {
        leave_out(job, key, reason);
        return;
    }
    sender_add(&job->sender, (struct sender_command){.kind = kind,
                                                     .arg = compared,
                                                     .count = 4,
                                                     .words = {resp_slice_text("DYNCLUSTER"),
                                                               resp_slice_text("ADOPT"), key,
                                                               resp_slice_of(&job->payload)}});
}

static enum rd_err adopt_piece(struct job *job, struct resp_slice key, const struct object *piece,
                               int kind) {
    const enum rd_err err = pack(job, piece);
    if (err == RD_OK) {
        send_payload(job, key, kind, NULL);
    }
    return err;
}

static void end_batch(struct job *job) {
    sender_flush(&job->sender);
    key_batch_end(&job->batch);
}

static enum rd_err adopt_and_compare(struct job *job, struct resp_slice key,
                                     struct key_state *state) {
    enum rd_err err = pack(job, &state->object);
    if (err == RD_OK) {
        err = key_value_read(&job->value, &state->object, &state->reader, timing_wall_ms());
    }
    if (err != RD_OK) {
        return err;
    }
    if (key_batch_is_full(&job->batch, database_selected(key), &job->value)) {
        end_batch(job);
    }
    struct batch_key *compared =
        key_batch_add(&job->batch, database_selected(key), database_shown(key), &job->value);
    if (compared == NULL) {
        return RD_ENOMEM;
    }
    send_payload(job, key, ADOPTS_KEY, compared);
    return RD_OK;
}

static enum rd_err send_outline(struct job *job, struct resp_slice key,
                                const struct object *object) {
    struct object outline = *object; /* borrows all but the collection */
    enum rd_err err =
        collection_reduce(object->collection, COLLECTION_OUTLINE, &outline.collection);
    if (err == RD_OK) {
        err = adopt_piece(job, key, &outline, ADOPTS_OUTLINE);
        collection_unref(outline.collection);
    }
    sender_flush(&job->sender);
    return err;
}

/* Each piece is sent when the one before is answered, and none after one that has failed. */
static enum rd_err adopt_pieces(struct job *job, struct resp_slice key, struct tree_pieces *pieces,
                                int kind) {
    struct transfer *transfer = &job->sender.transfer;
    struct object piece;
    enum rd_err err = RD_OK;
    sender_flush(&job->sender);
    const bool is_seen = kind == ADOPTS_KEY;
    const uint64_t keys = transfer->keys, left_out = transfer->left_out;
    while (err == RD_OK && transfer->left_out == left_out && transfer_goes_on(transfer) &&
           (err = tree_pieces_next(pieces, &piece)) == RD_OK) {
        err = adopt_piece(job, key, &piece, kind);
        object_free(&piece);
        sender_flush(&job->sender);
        kind = ADOPTS_OTHER;
    }
    if (err == RD_ENOTFOUND && pieces->damaged > 0) {
        err = RD_ECORRUPT;
    } else if (err == RD_ENOTFOUND) {
        err = is_seen ? send_outline(job, key, pieces->object) : RD_OK;
    }
    if (err != RD_OK || transfer->left_out > left_out || !transfer_goes_on(transfer)) {
        transfer->keys = keys;
    }
    return err;
}

static bool has_pages(struct resp_slice key, const struct key_state *state) {
    const struct collection *collection = state->object.collection;
    return compat_is_page(key) || (collection != NULL && compat_has_pages(collection));
}

static enum rd_err adopt(struct job *job, struct resp_slice key, struct key_state *state,
                         bool is_seen) {
    const struct object *object = &state->object;
    const int kind = is_seen ? ADOPTS_KEY : ADOPTS_OTHER;
    if (object_has_nodes(object)) {
        struct tree_pieces pieces = {.reader = &state->reader, .object = object};
        const enum rd_err err = adopt_pieces(job, key, &pieces, kind);
        tree_pieces_free(&pieces);
        return err;
    }
    return job->restore->merge && is_seen && !has_pages(key, state)
               ? adopt_and_compare(job, key, state)
               : adopt_piece(job, key, object, kind);
}

static enum rd_err take_key(struct transfer *transfer, struct resp_slice key,
                            struct key_state *state) {
    struct job *job = (struct job *)transfer;
    const uint32_t database = database_selected(key);
    const bool is_seen =
        object_winner(&state->object, timing_wall_ms()) != NULL && database != DATABASE_SCRIPTS;
    enum rd_err err = RD_OK;
    if (database >= job->databases && database != DATABASE_SCRIPTS &&
        database != DATABASE_STANDALONE) {
        if (is_seen) {
            leave_out(job, key, "the cluster has fewer databases; raise its setting databases");
        }
    } else if (job->restore->is_dry_run) {
        transfer->keys += is_seen;
    } else if (restore_spread_rename(job->restore, key, &job->name) != RD_OK) {
        err = RD_ENOMEM;
    } else if (database_spread_of(resp_slice_of(&job->name)) != 0 && has_pages(key, state)) {
        leave_out(job, key, "release 0.2.0 has stored it; restore first, and spread afterwards");
    } else {
        if (database != DATABASE_SCRIPTS) {
            (void)database_set_add(&job->filled, database);
        }
        err = adopt(job, resp_slice_of(&job->name), state, is_seen);
    }
    return err == RD_OK && state->is_damaged ? RD_ECORRUPT : err;
}

/* ---- the whole ------------------------------------------------------------------------------- */

static enum rd_err prepare(struct job *job, struct restore *restore, char *reason) {
    if (!sender_open(&job->sender, &restore->to)) {
        return disk_say(RD_ECLOSED, reason, "%s", job->sender.transfer.error);
    }
    struct connection *connection = job->sender.connection;
    restore->keys.is_standalone = transfer_ask_zero(connection) == TRANSFER_ZERO_STANDALONE;
    transfer_ask_spread(connection, &restore->spread);
    job->databases = restore_count_databases(connection);
    return restore_check_cluster(restore, connection, reason);
}

/* The hold before a move does not wait for adopted keys, so the move might pass them over. */
static void check_prefixes(struct job *job) {
    struct spread_record now;
    transfer_ask_spread(job->sender.connection, &now);
    if (connection_error(job->sender.connection) == NULL &&
        (spread_is_changing(&now) || now.count != job->restore->spread.count)) {
        transfer_fail(&job->sender.transfer,
                      "DYNCLUSTER SPREAD or UNSPREAD has begun to move keys meanwhile");
    }
}

/* Only evictions in the databases that have got keys count. A standalone port cannot select the
 * sharded one to ask for its limit, so then all count. */
static void confirm_evictions(struct job *job, struct eviction_watch *evictions) {
    const bool is_standalone = job->restore->keys.is_standalone;
    struct database_set selectable = {0};
    for (uint32_t db = database_set_next(&job->filled, 0); db < DATABASE_MOST;
         db = database_set_next(&job->filled, db + 1)) {
        (void)database_set_add(&selectable, database_map_out(is_standalone, db));
    }
    evictions->databases = is_standalone && database_set_has(&job->filled, 0) ? NULL : &selectable;
    eviction_watch_confirm(evictions);
    evictions->databases = NULL;
}

static void send_keys(struct job *job) {
    struct eviction_watch evictions = {
        .sender = &job->sender, .to = &job->restore->to, .only_lists = true};
    eviction_watch_begin(&evictions);
    for (; job->walk <= job->last_walk; job->walk++) {
        restore_walk(job->restore, 1, &job->sender.transfer,
                     &(struct key_taker){is_in_walk, take_key});
        end_batch(job);
    }
    confirm_evictions(job, &evictions);
    eviction_watch_free(&evictions);
    if (transfer_goes_on(&job->sender.transfer)) {
        check_prefixes(job);
    }
}

static enum tool_status conclude(struct job *job) {
    struct transfer *transfer = &job->sender.transfer;
    const enum tool_status status =
        transfer_end(transfer, job->restore->is_dry_run ? "Would restore" : "Restored");
    if (job->batch.equal > 0) {
        transfer_say(transfer, "Keys that were already as they should be: %" PRIu64 ".",
                     job->batch.equal);
    }
    if (job->differing > 0) {
        transfer_say(transfer,
                     "Large collections that differ from the backups: %" PRIu64
                     ". Clients have changed them, or an interrupted restore has left them "
                     "incomplete. --only KEY --replace writes one anew.",
                     job->differing);
    }
    if (job->deleted + transfer->skipped > 0) {
        transfer_say(transfer,
                     "Keys that the cluster has written or deleted itself, as by FLUSHALL: %" PRIu64
                     ". To replace its keys with those of the backups, give " RESTORE_ANEW ".",
                     job->deleted + transfer->skipped);
    } else if (status == TOOL_FAILED || transfer->left_out > job->differing) {
        transfer_say(transfer,
                     "The restore is incomplete. Remove the cause, and repeat it with --merge.");
    }
    return status;
}

enum rd_err restore_all(struct restore *restore, enum tool_status *status,
                        char reason[STORE_REASON_BYTES]) {
    struct job job = {
        .sender = {.transfer.list = stdout, .note_reply = note_reply, .reconnect_to = &restore->to},
        .restore = restore,
        .batch = {.sender = &job.sender, .why_kept = "it stays as the cluster has it"}};
    bool may_lack_keys = false;
    enum rd_err err = restore_check_backups(restore, &may_lack_keys, reason);
    if (err != RD_OK) {
        return err;
    }
    elements_init(&job.incomplete, KIND_SET, 0);
    pace_begin(&job.pace, &job.sender, &restore->to);
    err = prepare(&job, restore, reason);
    if (err == RD_OK) {
        restore_settings_compare(restore, job.sender.connection, &job.sender.transfer);
        restore_users_compare(restore, job.sender.connection, &job.sender.transfer);
        send_keys(&job);
        *status = conclude(&job);
    }
    sender_close(&job.sender);
    pace_free(&job.pace);
    elements_free(&job.incomplete);
    buf_free(&job.name);
    buf_free(&job.payload);
    key_batch_free(&job.batch);
    key_value_free(&job.value);
    return err;
}
