/* redynamo-tools restore --to: the keys of backups go to a running cluster, of any size.
 *
 *   - All keys go to a new cluster by DYNCLUSTER ADOPT, as those of an old disk do, with their
 *     siblings and dots. A collection with nodes goes in pieces. Then its outline asks whether
 *     the cluster has all of it, which the replies to the pieces do not tell (adoption.h).
 *   - Keys that were named go by RESTORE: new writes, of the value that a client would have read.
 *     Their old dots would count as deleted or overwritten in their own cluster. */
#include <string.h>

#include "base/text.h"
#include "compat/compat.h"
#include "compat/tools/restore_pages.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/rdb/rdb_string.h"
#include "replication/values/adoption.h"
#include "replication/values/counter.h"
#include "replication/values/ring/database.h"
#include "store/common/disk.h"
#include "store/common/timing.h"
#include "tools/backup/restore_checks.h"
#include "tools/backup/restore_flush.h"
#include "tools/backup/restore_walk.h"
#include "tools/transfer/eviction_watch.h"
#include "tools/transfer/sender_pieces.h"

#define KEPT_BYTES ((size_t)1 << 20)

#define DIFFERS "was changed later" /* in the reply to an outline */

/* What release 0.2.0 replies to a collection in today's layout. */
#define UNREADABLE "ERR malformed input"

struct job {
    struct sender sender; /* first */
    const struct restore *restore;
    unsigned walk, last_walk;   /* over all keys: this one, and the last that one needs */
    struct paged_slot paged;    /* of keys that were named */
    struct elements incomplete; /* of all keys: those of which an object was left out */
    uint64_t databases;         /* so many the cluster has */
    uint32_t selected;     /* of keys that were named: the database that they are sent to now */
    bool has_match;        /* the backups have a key that was named, */
    bool has_match_beside; /* or one in the database 0 that the other port shows */
    struct buf name;       /* of the key at hand, as it is to be */
    struct buf payload;    /* of it */
    uint64_t kept;         /* keys that the cluster has already, or has deleted */
    uint64_t differing;    /* large collections that are not there as the backups have them */
};

static void note_incomplete(struct job *job, struct resp_slice key) {
    const struct resp_slice owner = compat_collection_key(key);
    if (elements_find(&job->incomplete, owner) == NULL &&
        elements_put(&job->incomplete, elements_keep(&job->incomplete, owner.data, owner.len),
                     (struct resp_slice){0}, 0) != RD_OK) {
        transfer_fail(&job->sender.transfer, "%s", rd_err_text(RD_ENOMEM));
    }
}

/* `name`: the word of a command that names the key. */
static void leave_out(struct job *job, struct resp_slice name, const char *reason) {
    const struct restore *restore = job->restore;
    if (restore->name == NULL) {
        note_incomplete(job, name);
    }
    transfer_leave_key(&job->sender.transfer,
                       restore->name == NULL ? database_of(name) : job->selected,
                       database_shown(name), reason);
}

static struct resp_slice key_of(const struct job *job, const struct sender_command *command) {
    return command->words[job->restore->name == NULL ? 2 : 1];
}

/* For a key that the cluster has not taken: true if it did not have that key when this began. */
static bool was_deleted(const struct job *job, const struct sender_command *command) {
    const bool was_empty = job->restore->name == NULL && !job->restore->merge;
    return was_empty && command->kind == RESTORES_KEY && !command->may_be_done;
}

static void note_reply(struct sender *sender, const struct sender_command *command,
                       const struct reply *reply) {
    struct job *job = (struct job *)sender;
    if (command->kind == RESTORES_OUTLINE && reply->type == REPLY_ERROR &&
        strstr((const char *)reply->text.data, DIFFERS) != NULL) {
        job->differing++;
        leave_out(job, key_of(job, command), "its elements differ from those in the backups");
    } else if (reply->type == REPLY_ERROR && job->restore->name == NULL &&
               resp_slice_begins(reply->text, UNREADABLE)) {
        leave_out(job, key_of(job, command),
                  "the cluster cannot read it; if its release is older than this tool's, upgrade "
                  "it first, or use the tool of that release");
    } else if (reply->type == REPLY_ERROR && !resp_slice_begins(reply->text, "BUSYKEY ")) {
        leave_out(job, key_of(job, command), (const char *)reply->text.data);
        if (command->kind == RESTORES_ELEMENT) { /* the rest of the key would fail alike */
            transfer_fail(&sender->transfer, "large collections are incomplete; remove the "
                                             "cause, and restore them again with --replace");
        }
    } else if (reply->type == REPLY_STATUS || reply->integer == 1) {
        sender->transfer.keys += command->kind == RESTORES_KEY;
    } else if (was_deleted(job, command)) {
        leave_out(job, key_of(job, command),
                  "the cluster has deleted or replaced it; --only and --prefix write keys anew");
    } else {
        job->kept += command->kind == RESTORES_KEY;
    }
}

static void send_command(struct job *job, const struct sender_command *command) {
    char reason[SENDER_REASON_BYTES];
    for (size_t i = 0; i < command->count; i++) {
        if (!sender_fits(&job->sender, command->words[i].len, reason)) {
            leave_out(job, key_of(job, command), reason);
            return;
        }
    }
    sender_add(&job->sender, *command);
}

/* ---- all keys -------------------------------------------------------------------------------- */

/* Once a key is incomplete no later walk sends more of it: the cluster would remove that for good,
 * and a later --merge could not bring it back. */
static bool is_in_walk(struct transfer *transfer, struct resp_slice key) {
    struct job *job = (struct job *)transfer;
    const unsigned walk = restore_pages_walk_of(key);
    job->last_walk = walk > job->last_walk ? walk : job->last_walk;
    return walk == job->walk &&
           (walk == 0 || elements_find(&job->incomplete, compat_collection_key(key)) == NULL);
}

static enum rd_err adopt_piece(struct job *job, struct resp_slice key, const struct object *piece,
                               int kind) {
    struct blob *row = NULL;
    buf_reset(&job->payload, KEPT_BYTES);
    enum rd_err err = object_encode_blob(piece, &row);
    if (err == RD_OK) {
        err = adoption_pack(&job->restore->backups[0].node, true, false, row, &job->payload);
    }
    blob_unref(row);
    if (err == RD_OK) {
        const struct sender_command command = {.kind = kind,
                                               .count = 4,
                                               .words = {resp_slice_text("DYNCLUSTER"),
                                                         resp_slice_text("ADOPT"), key,
                                                         resp_slice_of(&job->payload)}};
        send_command(job, &command);
    }
    return err;
}

static enum rd_err send_outline(struct job *job, struct resp_slice key,
                                const struct object *object) {
    struct object outline = *object; /* borrows all but the collection */
    enum rd_err err =
        collection_reduce(object->collection, COLLECTION_OUTLINE, &outline.collection);
    if (err == RD_OK) {
        err = adopt_piece(job, key, &outline, RESTORES_OUTLINE);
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
    const bool is_seen = kind == RESTORES_KEY;
    const uint64_t keys = transfer->keys, left_out = transfer->left_out;
    while (err == RD_OK && transfer->left_out == left_out && transfer_goes_on(transfer) &&
           (err = tree_pieces_next(pieces, &piece)) == RD_OK) {
        err = adopt_piece(job, key, &piece, kind);
        object_free(&piece);
        sender_flush(&job->sender);
        kind = RESTORES_OTHER;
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

static enum rd_err adopt(struct transfer *transfer, struct resp_slice key, struct object *object,
                         struct tree_reader *reader) {
    struct job *job = (struct job *)transfer;
    const bool is_seen =
        object_winner(object, timing_wall_ms()) != NULL && database_of(key) != DATABASE_SCRIPTS;
    const int kind = is_seen ? RESTORES_KEY : RESTORES_OTHER;
    if (database_of(key) >= job->databases && database_of(key) != DATABASE_SCRIPTS &&
        database_of(key) != DATABASE_STANDALONE) {
        if (is_seen) {
            leave_out(job, key, "the cluster has fewer databases; raise its setting databases");
        }
        return RD_OK;
    }
    if (!object_has_nodes(object)) {
        return adopt_piece(job, key, object, kind);
    }
    struct tree_pieces pieces = {.reader = reader, .object = object};
    const enum rd_err err = adopt_pieces(job, key, &pieces, kind);
    tree_pieces_free(&pieces);
    return err;
}

/* ---- keys that were named -------------------------------------------------------------------- */

uint32_t restore_database_named(const char *text) {
    uint64_t number = 0;
    if (text != NULL && strcmp(text, "all") == 0) {
        return RESTORE_ALL_DATABASES;
    }
    const bool is_number = text == NULL || text_u64(text, strlen(text), &number) == RD_OK;
    return is_number && number < DATABASE_SCRIPTS ? (uint32_t)number : DATABASE_SCRIPTS;
}

static bool has_name(const struct restore *restore, struct resp_slice key) {
    const struct resp_slice name = database_shown(compat_collection_key(key));
    return resp_slice_begins(name, restore->name) &&
           (restore->is_prefix || name.len == strlen(restore->name));
}

/* True if the user may have meant this database, which is database 0 of the other port. */
static bool is_other_zero(const struct restore *restore, uint32_t database) {
    return (restore->database == 0 || restore->database == RESTORE_ALL_DATABASES) &&
           !restore_selects(restore, database) &&
           (database == 0 || database == DATABASE_STANDALONE);
}

static bool is_named(struct transfer *transfer, struct resp_slice key) {
    const struct restore *restore = ((const struct job *)transfer)->restore;
    const uint32_t database = database_of(compat_collection_key(key));
    return restore_selects(restore, database) && has_name(restore, key);
}

static bool is_in_either_zero(struct transfer *transfer, struct resp_slice key) {
    const struct job *job = (const struct job *)transfer;
    const uint32_t database = database_of(compat_collection_key(key));
    return !job->has_match && has_name(job->restore, key) &&
           (restore_selects(job->restore, database) ||
            (!job->has_match_beside && is_other_zero(job->restore, database)));
}

static enum rd_err note_match(struct transfer *transfer, struct resp_slice key,
                              struct object *object, struct tree_reader *reader) {
    struct job *job = (struct job *)transfer;
    (void)reader;
    if (object_has_value(object) && is_named(transfer, key)) {
        job->has_match = true;
        transfer_fail(transfer, "found"); /* ends the walk */
    } else if (object_has_value(object)) {
        job->has_match_beside = true;
    }
    return RD_OK;
}

/* True if the backups have none of the keys, but some of those names in the other database 0. */
static bool has_wrong_zero(const struct restore *restore) {
    struct job search = {.sender.transfer.list = stdout, .restore = restore};
    if (is_other_zero(restore, 0) || is_other_zero(restore, DATABASE_STANDALONE)) {
        restore_walk(restore, &search.sender.transfer,
                     &(struct key_taker){is_in_either_zero, note_match});
    }
    return search.has_match_beside && !search.has_match;
}

static const char *advice_on_zero(const struct restore *restore) {
    return restore->is_standalone
               ? "the backups have no such key in database 0 of standalone-port, but in the "
                 "sharded database 0; name the node's port to restore it"
               : "the backups have no such key in database 0, but in "
                 "database " DATABASE_STANDALONE_TEXT
                 ", which is database 0 of standalone-port; name that port, or give "
                 "--db " DATABASE_STANDALONE_TEXT;
}

/* Also selects the key's database. */
static enum rd_err name_anew(struct job *job, struct resp_slice key) {
    const struct restore *restore = job->restore;
    const struct resp_slice name = database_shown(key);
    const uint32_t database = restore_database_of(restore, key);
    if (restore->database == RESTORE_ALL_DATABASES && database != job->selected &&
        restore_select(&job->sender, database)) {
        job->selected = database;
    }
    size_t old_len = strlen(restore->name);
    buf_reset(&job->name, KEPT_BYTES);
    enum rd_err err = buf_printf(&job->name, "%s", restore->as ? restore->as : restore->name);
    return err == RD_OK && name.len > old_len
               ? buf_append(&job->name, name.data + old_len, name.len - old_len)
               : err;
}

/* Sends job->payload. */
static void write_whole(struct job *job, uint64_t expires_ms) {
    const struct transfer_key dumped = {.name = resp_slice_of(&job->name),
                                        .expires_ms = expires_ms,
                                        .payload = resp_slice_of(&job->payload)};
    char time[TRANSFER_NUMBER_BYTES];
    struct sender_command command = {.kind = RESTORES_KEY};
    command.count = transfer_restore_words(&job->sender.transfer, &dumped, time, command.words);
    send_command(job, &command);
}

/* Takes over the first part, `elements`. */
static enum rd_err write_parts(struct job *job, struct element_parts *parts,
                               struct elements *elements) {
    struct transfer *transfer = &job->sender.transfer;
    enum pieces_state state = PIECES_UNSENT;
    for (uint64_t sent = 0;;) {
        struct pieces pieces = {.name = resp_slice_of(&job->name),
                                .expires_ms = parts->expires_ms,
                                .elements = elements,
                                .sent_before = sent};
        enum rd_err err = sender_add_pieces(&job->sender, &pieces, &state);
        sent += elements_count(elements);
        pieces_free(&pieces);
        elements_free(elements);
        if (err == RD_OK && (!element_parts_remain(parts) || state != PIECES_WRITTEN)) {
            return RD_OK;
        }
        if (err != RD_OK || (err = element_parts_next(parts, elements)) != RD_OK) {
            transfer->keys -= state == PIECES_WRITTEN;
            return err;
        }
    }
}

static enum rd_err write_collection(struct job *job, struct element_parts *parts) {
    struct elements elements;
    if (!element_parts_remain(parts)) {
        job->sender.transfer.expired++;
        return RD_OK;
    }
    enum rd_err err = element_parts_next(parts, &elements);
    const bool has_no_pieces = parts->kind == KIND_JSON || parts->kind == KIND_BLOOM;
    const bool may_be_small = has_no_pieces || (!element_parts_remain(parts) &&
                                                elements_count(&elements) <= PIECE_ELEMENTS);
    buf_reset(&job->payload, KEPT_BYTES);
    err = err == RD_OK && may_be_small ? rdb_dump_elements(&elements, &job->payload) : err;
    if (err == RD_OK && may_be_small && !pieces_are_due(resp_slice_of(&job->payload))) {
        write_whole(job, parts->expires_ms);
    } else if (err == RD_OK) {
        err = write_parts(job, parts, &elements);
    }
    elements_free(&elements);
    return err;
}

/* A paged_key_fn. */
static bool write_paged(void *arg, struct resp_slice key, enum rd_err err,
                        struct element_parts *parts) {
    struct job *job = arg;
    struct transfer *transfer = &job->sender.transfer;
    if (!transfer_goes_on(transfer)) {
        return false;
    }
    err = err == RD_OK ? name_anew(job, key) : err;
    err = err == RD_OK ? write_collection(job, parts) : err;
    if (err != RD_OK) {
        transfer_leave_key(transfer, restore_database_of(job->restore, key), database_shown(key),
                           rd_err_text(err));
    }
    return true;
}

static enum rd_err write_string(struct job *job, const struct sibling *winner) {
    buf_reset(&job->payload, KEPT_BYTES);
    const enum rd_err err = rdb_dump(winner->value->bytes, winner->value->len, &job->payload);
    if (err == RD_OK) {
        write_whole(job, winner->expires_ms);
    }
    return err;
}

static enum rd_err write_anew(struct transfer *transfer, struct resp_slice key,
                              struct object *object, struct tree_reader *reader) {
    struct job *job = (struct job *)transfer;
    const uint64_t now_ms = timing_wall_ms();
    struct element_parts parts;
    if (paged_slot_is_other(&job->paged, reader->slot)) {
        paged_slot_drain(&job->paged, now_ms, write_paged, job);
    }
    if (compat_is_page(key)) {
        return object->collection == NULL
                   ? RD_OK
                   : paged_slot_add(&job->paged, key, object->collection, reader);
    }
    enum rd_err err = name_anew(job, key);
    err = err == RD_OK ? counter_fold_string(object, now_ms) : err;
    const struct sibling *winner = object_winner(object, now_ms);
    if (err != RD_OK || winner == NULL) {
        transfer->expired += err == RD_OK && object_has_value(object);
        return err;
    }
    if (winner->kind == KIND_STRING) {
        return write_string(job, winner);
    }
    if (compat_has_pages(object->collection)) {
        return paged_slot_add(&job->paged, key, object->collection, reader);
    }
    err = element_parts_open(object->collection, reader, now_ms, &parts);
    err = err == RD_OK ? write_collection(job, &parts) : err;
    element_parts_free(&parts);
    return err;
}

/* ---- the whole ------------------------------------------------------------------------------- */

static enum rd_err prepare(struct job *job, struct restore *restore, char *reason) {
    if (!sender_open(&job->sender, &restore->to)) {
        return disk_say(RD_ECLOSED, reason, "%s", job->sender.transfer.error);
    }
    restore->is_standalone = transfer_ask_zero(job->sender.connection) == TRANSFER_ZERO_STANDALONE;
    if (restore->name == NULL) {
        job->databases = restore_count_databases(job->sender.connection);
        return restore_check_cluster(restore, job->sender.connection, reason);
    }
    job->selected = restore->database == RESTORE_ALL_DATABASES ? 0 : restore->database;
    if (!restore_select(&job->sender, job->selected)) {
        return disk_say(RD_ECONF, reason, "%s", job->sender.transfer.error);
    }
    if (restore->flush && has_wrong_zero(restore)) {
        return disk_say(RD_ECONF, reason, "%s", advice_on_zero(restore));
    }
    return restore->flush ? restore_flush(restore, reason) : RD_OK;
}

static void send_keys(struct job *job) {
    struct transfer *transfer = &job->sender.transfer;
    if (job->restore->name != NULL) {
        restore_walk(job->restore, transfer, &(struct key_taker){is_named, write_anew});
        paged_slot_drain(&job->paged, timing_wall_ms(), write_paged, job);
        return;
    }
    struct eviction_watch evictions = {.sender = &job->sender, .to = &job->restore->to};
    eviction_watch_begin(&evictions);
    for (; job->walk <= job->last_walk; job->walk++) {
        if (job->walk > 0) {
            sender_flush(&job->sender);
        }
        restore_walk(job->restore, transfer, &(struct key_taker){is_in_walk, adopt});
    }
    eviction_watch_confirm(&evictions);
    eviction_watch_free(&evictions);
}

static void fail_without_keys(struct transfer *transfer, const struct restore *restore) {
    if (has_wrong_zero(restore)) {
        transfer_fail(transfer, "%s", advice_on_zero(restore));
    } else if (restore->database == RESTORE_ALL_DATABASES) {
        transfer_fail(transfer, "the backups have no such key");
    } else {
        transfer_fail(transfer, "the backups have no such key in database %u",
                      (unsigned)restore->database);
    }
}

static enum tool_status conclude(struct job *job) {
    struct transfer *transfer = &job->sender.transfer;
    bool all = job->restore->name == NULL;
    if (!all && !job->restore->flush && transfer_goes_on(transfer) &&
        transfer->keys + job->kept + transfer->expired + transfer->left_out == 0) {
        fail_without_keys(transfer, job->restore);
    }
    enum tool_status status = transfer_end(transfer, "Restored");
    if (job->kept > 0) {
        fprintf(stderr, "Keys that exist already%s, and stay as they are: %llu.%s\n",
                all ? " or have been deleted there" : "", (unsigned long long)job->kept,
                all ? "" : " --replace overwrites them; --as restores under other names.");
    }
    if (job->differing > 0) {
        fprintf(stderr,
                "Large collections that differ from the backups: %llu. Clients have changed them, "
                "or an interrupted restore has left them incomplete, and --merge cannot complete "
                "them any more. --only KEY --replace writes one anew.\n",
                (unsigned long long)job->differing);
    }
    if (all && (status == TOOL_FAILED || transfer->left_out > job->differing)) {
        fprintf(stderr,
                "The restore is incomplete. Remove the cause, and repeat it with --merge.\n");
    }
    return status;
}

enum rd_err restore_cluster(struct restore *restore, enum tool_status *status,
                            char reason[STORE_REASON_BYTES]) {
    struct job job = {
        .sender = {.transfer = {.list = stdout, .replace = restore->replace || restore->flush},
                   .note_reply = note_reply},
        .restore = restore};
    enum rd_err err =
        restore->backups->is_replayed ? RD_OK : restore_check_backups(restore, reason);
    if (err != RD_OK) {
        return err;
    }
    elements_init(&job.incomplete, KIND_SET, 0);
    err = prepare(&job, restore, reason);
    if (err == RD_OK) {
        send_keys(&job);
    }
    sender_close(&job.sender);
    if (err == RD_OK) {
        *status = conclude(&job);
    }
    elements_free(&job.incomplete);
    buf_free(&job.name);
    buf_free(&job.payload);
    return err;
}
