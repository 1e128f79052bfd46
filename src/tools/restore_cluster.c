/* redynamo-tools restore --to: the keys of backups go to a running cluster, of any size.
 *
 * What the backups have of a key, as replicas and as hints, is merged here first, so a deletion
 * that one of them knows of counts for all. Then either
 *
 *   - all keys go to a new cluster by DYNCLUSTER ADOPT, as those of an old disk do, with their
 *     siblings and dots; or
 *   - the keys that were named go by RESTORE: new writes, of the value that a client would have
 *     read. Their old dots would count as deleted or overwritten in their own cluster. */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/text.h"
#include "replication/values/adoption.h"
#include "replication/values/collection.h"
#include "replication/values/counter.h"
#include "replication/values/database.h"
#include "replication/values/lifetime.h"
#include "server/values/rdb_collection.h"
#include "server/values/rdb_string.h"
#include "store/disk.h"
#include "store/timing.h"
#include "tools/restore_checks.h"
#include "tools/restore_sender.h"

#define DEFAULT_LONGEST_WORD ((uint64_t)16 << 20)
#define KEPT_BYTES ((size_t)1 << 20)
#define NUMBER_BYTES 24
#define TELL_US 5000000
#define WORD resp_slice_text

struct job {
    const struct restore *restore;
    struct run_merge *rows; /* of each backup */
    struct sender sender;
    struct buf key;      /* at hand, as it is stored */
    struct buf new_name; /* of it */
    struct buf payload;
    uint64_t expired; /* keys that were named */
    uint64_t told_us;
};

static uint64_t wall_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* ---- all keys -------------------------------------------------------------------------------- */

static enum rd_err adopt(struct job *job, struct resp_slice key, const struct object *object) {
    const struct node_id *from = &job->restore->backups[0].node;
    struct blob *row = NULL;
    enum rd_err err = object_encode_blob(object, &row);
    err = err == RD_OK ? adoption_pack(from, true, false, row, &job->payload) : err;
    blob_unref(row);
    if (err == RD_OK) {
        const struct sender_command command = {
            .key = database_shown(key),
            .counts =
                object_winner(object, wall_ms()) != NULL && database_of(key) != DATABASE_SCRIPTS,
            .count = 4,
            .words = {WORD("DYNCLUSTER"), WORD("ADOPT"), key, resp_slice_of(&job->payload)}};
        sender_add(&job->sender, &command);
    }
    return err;
}

/* ---- keys that were named -------------------------------------------------------------------- */

static bool is_wanted(const struct restore *restore, struct resp_slice key) {
    struct resp_slice name = database_shown(key);
    return restore->name == NULL ||
           (database_of(key) == restore->database && resp_slice_begins(name, restore->name) &&
            (restore->is_prefix || name.len == strlen(restore->name)));
}

static enum rd_err rename_key(struct job *job, struct resp_slice name) {
    const struct restore *restore = job->restore;
    size_t old_len = strlen(restore->name);
    buf_reset(&job->new_name, KEPT_BYTES);
    enum rd_err err = buf_printf(&job->new_name, "%s", restore->as ? restore->as : restore->name);
    return err == RD_OK ? buf_append(&job->new_name, name.data + old_len, name.len - old_len) : err;
}

static struct resp_slice number_word(char out[NUMBER_BYTES], uint64_t number) {
    snprintf(out, NUMBER_BYTES, "%llu", (unsigned long long)number);
    return WORD(out);
}

static void send_payload(struct job *job, uint64_t expires_ms) {
    char expiry[NUMBER_BYTES];
    const struct resp_slice name = resp_slice_of(&job->new_name);
    const struct sender_command command = {
        .key = name,
        .counts = true,
        .count = job->restore->replace ? 6 : 5,
        .words = {WORD("RESTORE"), name, number_word(expiry, expires_ms),
                  resp_slice_of(&job->payload), WORD("ABSTTL"), WORD("REPLACE")}};
    sender_add(&job->sender, &command);
}

static bool has_field_expiries(const struct elements *elements) {
    for (uint32_t i = 0; elements->kind == KIND_HASH && i < elements_count(elements); i++) {
        const struct element *field = elements_at(elements, i);
        if (field != NULL && field->expires_ms != 0) {
            return true;
        }
    }
    return false;
}

/* The payload lacks the expiries of fields. They are set only if the key was written: a hash that
 * was in the way must stay as it is. */
static void send_expiring_hash(struct job *job, const struct elements *hash, uint64_t expires_ms) {
    const struct resp_slice name = resp_slice_of(&job->new_name);
    sender_flush(&job->sender);
    uint64_t written = job->sender.written;
    send_payload(job, expires_ms);
    sender_flush(&job->sender);
    for (uint32_t i = 0; job->sender.written > written && i < elements_count(hash); i++) {
        const struct element *field = elements_at(hash, i);
        char expiry[NUMBER_BYTES];
        if (field != NULL && field->expires_ms != 0) {
            const struct sender_command command = {
                .key = name,
                .count = 6,
                .words = {WORD("HPEXPIREAT"), name, number_word(expiry, field->expires_ms),
                          WORD("FIELDS"), WORD("1"), field->name}};
            sender_add(&job->sender, &command);
        }
    }
}

static enum rd_err send_collection(struct job *job, const struct object *object,
                                   const struct sibling *winner, uint64_t now_ms) {
    struct elements elements;
    enum rd_err err = collection_read(object, winner, now_ms, 0, &elements);
    if (err != RD_OK) {
        return err;
    }
    err = rdb_dump_elements(&elements, &job->payload);
    if (err == RD_OK && has_field_expiries(&elements)) {
        send_expiring_hash(job, &elements, lifetime_of_key(object, now_ms));
    } else if (err == RD_OK) {
        send_payload(job, lifetime_of_key(object, now_ms));
    }
    elements_free(&elements);
    return err;
}

static enum rd_err write_anew(struct job *job, struct resp_slice key, struct object *object) {
    uint64_t now_ms = wall_ms();
    enum rd_err err = rename_key(job, database_shown(key));
    err = err == RD_OK ? counter_fold_string(object, now_ms) : err;
    const struct sibling *winner = object_winner(object, now_ms);
    if (err != RD_OK || winner == NULL) {
        job->expired += err == RD_OK && object_has_value(object);
        return err;
    }
    if (winner->kind != KIND_STRING) {
        return send_collection(job, object, winner, now_ms);
    }
    err = rdb_dump(winner->value->bytes, winner->value->len, &job->payload);
    if (err == RD_OK) {
        send_payload(job, winner->expires_ms);
    }
    return err;
}

/* ---- going through the backups --------------------------------------------------------------- */

/* NULL: all have ended, or one cannot be read any more. */
static const struct block_row *first_row(const struct job *job) {
    const struct block_row *first = NULL;
    for (size_t i = 0; i < job->restore->count; i++) {
        const struct block_row *row = job->rows[i].row;
        if (job->rows[i].err != RD_OK) {
            return NULL;
        }
        if (row != NULL && (first == NULL || backup_row_compare(row, first) < 0)) {
            first = row;
        }
    }
    return first;
}

static enum rd_err merge_row(struct object *into, const struct block_row *row) {
    struct object object;
    enum rd_err err = backup_object(row, &object);
    if (err == RD_OK) {
        err = object_merge(into, &object, NULL);
        object_free(&object);
    }
    return err;
}

/* Goes past the rows of job->key in all backups, and merges them into `object`, if there is one. */
static enum rd_err gather(struct job *job, uint64_t place, struct object *object) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < job->restore->count; i++) {
        struct run_merge *rows = &job->rows[i];
        while (rows->row != NULL && rows->row->place == place &&
               resp_slice_compare((struct resp_slice){rows->row->at.key, rows->row->at.key_len},
                                  resp_slice_of(&job->key)) == 0) {
            if (err == RD_OK && object != NULL && rows->row->at.space != STORE_META) {
                err = merge_row(object, rows->row);
            }
            run_merge_next(rows);
        }
        err = err == RD_OK ? rows->err : err;
    }
    return err;
}

static enum rd_err restore_key(struct job *job, const struct block_row *row) {
    struct object object = {0};
    buf_reset(&job->key, KEPT_BYTES);
    buf_reset(&job->payload, KEPT_BYTES);
    if (buf_append(&job->key, row->at.key, row->at.key_len) != RD_OK) {
        return RD_ENOMEM;
    }
    const struct resp_slice key = resp_slice_of(&job->key);
    enum rd_err err = gather(job, row->place, is_wanted(job->restore, key) ? &object : NULL);
    if (err == RD_OK && !object_is_empty(&object)) {
        err = job->restore->name == NULL ? adopt(job, key, &object) : write_anew(job, key, &object);
    }
    if (err != RD_OK) {
        sender_fail(&job->sender, database_shown(key), rd_err_text(err));
    }
    object_free(&object);
    return RD_OK;
}

static enum rd_err restore_keys(struct job *job, char *reason) {
    const struct restore *restore = job->restore;
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < restore->count; i++) {
        run_merge_begin(&job->rows[i], restore->backups[i].runs, restore->backups[i].count, false);
    }
    for (const struct block_row *row = first_row(job);
         row != NULL && err == RD_OK && !job->sender.gave_up; row = first_row(job)) {
        if (timing_now_us() - job->told_us >= TELL_US) {
            job->told_us = timing_now_us();
            printf("restoring: %d %% done\n", row->at.slot * 100 / SLOT_COUNT);
        }
        err = restore_key(job, row) == RD_OK ? RD_OK : disk_say(RD_ENOMEM, reason, "out of memory");
    }
    sender_flush(&job->sender);
    for (size_t i = 0; i < restore->count; i++) {
        err = run_merge_free(&job->rows[i], err, reason);
    }
    return err;
}

/* ---- the whole ------------------------------------------------------------------------------- */

static uint64_t longest_word(struct connection *connection) {
    const struct reply *reply =
        connection_call(connection, "CONFIG", "GET", "proto-max-bulk-len", NULL);
    uint64_t bytes = DEFAULT_LONGEST_WORD;
    if (reply != NULL && reply->count == 2) {
        (void)text_u64((const char *)reply->items[1].text.data, reply->items[1].text.len, &bytes);
    }
    return bytes;
}

static enum rd_err prepare(struct job *job, char *reason) {
    const struct restore *restore = job->restore;
    struct connection *connection = job->sender.connection;
    char number[NUMBER_BYTES];
    if (connection_error(connection) != NULL) {
        return disk_say(RD_ECLOSED, reason, "%s", connection_error(connection));
    }
    job->sender.longest_word = longest_word(connection);
    if (restore->name == NULL) {
        return restore_check_cluster(restore, connection, reason);
    }
    (void)number_word(number, restore->database);
    const struct reply *reply = connection_call(connection, "SELECT", number, NULL);
    if (reply != NULL && reply->type == REPLY_ERROR && restore->database != 0) {
        return disk_say(RD_ECONF, reason, "cannot select database %s: %s", number,
                        (const char *)reply->text.data);
    }
    return RD_OK;
}

static enum rd_err conclude(const struct job *job, char *reason) {
    const struct sender *sender = &job->sender;
    const char *lost = connection_error(sender->connection);
    bool all = job->restore->name == NULL;
    printf("%llu keys restored\n", (unsigned long long)sender->written);
    if (sender->kept > 0) {
        printf("%llu keys exist already, and stay as they are%s\n",
               (unsigned long long)sender->kept,
               all ? "" : "; --replace overwrites them, --as gives the old ones other names");
    }
    if (job->expired > 0) {
        printf("%llu keys have expired since the backup\n", (unsigned long long)job->expired);
    }
    if (sender->gave_up || sender->failed > 0) {
        return disk_say(lost != NULL ? RD_ECLOSED : RD_EREFUSED, reason,
                        "%s; the restore is incomplete. Remove the cause and run it again%s",
                        lost != NULL ? lost : "the keys listed above were not restored",
                        all ? ", with --merge" : "");
    }
    if (!all && sender->written + sender->kept + job->expired == 0) {
        return disk_say(RD_ENOTFOUND, reason, "the backups have no such key in database %u",
                        (unsigned)job->restore->database);
    }
    return RD_OK;
}

enum rd_err restore_cluster(const struct restore *restore, char reason[STORE_REASON_BYTES]) {
    enum rd_err err = restore_check_backups(restore, reason);
    if (err != RD_OK) {
        return err;
    }
    struct job job = {.restore = restore,
                      .rows = calloc(restore->count, sizeof *job.rows),
                      .told_us = timing_now_us()};
    if (job.rows == NULL) {
        return disk_say(RD_ENOMEM, reason, "out of memory");
    }
    job.sender.connection = connection_open(&restore->to);
    err = prepare(&job, reason);
    err = err == RD_OK ? restore_keys(&job, reason) : err;
    err = err == RD_OK ? conclude(&job, reason) : err;
    connection_close(&job.sender.connection);
    buf_free(&job.key);
    buf_free(&job.new_name);
    buf_free(&job.payload);
    free(job.rows);
    return err;
}
