/* Gives keys the values that they had; see key_writer.h.
 *
 * Where RESTORE cannot test the condition by itself, a batch is written by WATCH, a check of each
 * key, and MULTI ... EXEC. If a client gets in between, that is repeated without its key. */
#include "tools/restore/key_writer.h"

#include <inttypes.h>
#include <stdlib.h>

#include "exec/table/database_map.h"
#include "store/common/disk.h"
#include "store/common/timing.h"
#include "tools/restore/large_key.h"

/* ---- the conditions -------------------------------------------------------------------------- */

static const char *error_of(const struct reply *reply) {
    return (const char *)reply->text.data;
}

static void take_existence(struct sender *sender, const struct sender_command *command,
                           const struct reply *reply) {
    struct batch_key *key = command->arg;
    (void)sender;
    if (reply->type == REPLY_ERROR) {
        key_batch_fail(key, error_of(reply));
    } else if (reply->integer != 0) {
        key->outcome = KEY_KEPT;
    }
}

/* Of a map, which RESP2 sends as an array; "" if it lacks the field. */
static const char *field_of(const struct reply *map, const char *name) {
    for (size_t i = 0; i + 1 < map->count; i += 2) {
        if (resp_slice_equal(map->items[i].text, resp_slice_text(name))) {
            return (const char *)map->items[i + 1].text.data;
        }
    }
    return "";
}

static bool is_older(const struct key_version *version, uint64_t digest) {
    for (size_t i = 0; i < KEY_BATCH_VERSIONS; i++) {
        if (version->older[i] == digest) {
            return true;
        }
    }
    return false;
}

/* Versions tell of a write also if it has left the value as it was. Any version that is not known
 * to be older counts as a later write. Replicas forget a key that is deleted or has expired. */
static void take_replicas(struct sender *sender, const struct sender_command *command,
                          const struct reply *reply) {
    struct batch_key *key = command->arg;
    size_t equal = 0;
    size_t older = 0;
    size_t without = 0;
    size_t other = 0;
    (void)sender;
    for (size_t i = 0; i < reply->count; i++) {
        const struct reply *replica = &reply->items[i];
        const bool is_home = strcmp(field_of(replica, "role"), "home") == 0;
        const char *state = field_of(replica, "state");
        const uint64_t digest = strtoull(field_of(replica, "digest"), NULL, 16);
        if (is_home && strcmp(state, "not-found") == 0) {
            without++;
        } else if (is_home && strcmp(state, "ok") == 0) {
            equal += digest == key->version.digest;
            older += digest != key->version.digest && is_older(&key->version, digest);
            other += digest != key->version.digest && !is_older(&key->version, digest);
        }
    }
    if (equal + older + without + other == 0) {
        key_batch_fail(key, reply->type == REPLY_ERROR ? error_of(reply)
                                                       : "none of its home replicas answers");
    } else if (key->version.is_unknown || other > 0 || (equal == 0 && key->version.exists)) {
        key->outcome = KEY_KEPT;
    }
}

/* Leaves only those keys pending that meet the condition. */
static void check_keys(struct key_writer *writer) {
    struct key_batch *batch = &writer->batch;
    for (struct batch_key *key = batch->keys; key < batch->keys + batch->count; key++) {
        if (key->outcome == KEY_PENDING && writer->mode == WRITE_IF_ABSENT) {
            key_batch_ask(key, "EXISTS", take_existence);
        } else if (key->outcome == KEY_PENDING && writer->mode == WRITE_IF_UNCHANGED) {
            key_batch_ask(key, "DYNREPLICAS", take_replicas);
        }
    }
    sender_flush(&writer->sender);
}

/* ---- without a transaction ------------------------------------------------------------------- */

/* The words borrow from `key` and `time`. */
static struct sender_command command_for(const struct key_writer *writer, struct batch_key *key,
                                         char time[TRANSFER_NUMBER_BYTES]) {
    const struct transfer_key dumped = {
        .name = key->name, .expires_ms = key->wanted.expires_ms, .payload = key->payload};
    struct sender_command command = {
        .arg = key, .count = 2, .words = {resp_slice_text("UNLINK"), key->name}};
    if (key->temporary.len > 0) {
        command = (struct sender_command){
            .count = 3, .words = {resp_slice_text("RENAME"), key->temporary, key->name}};
    } else if (key->wanted.exists) {
        command.count =
            transfer_restore_words(&writer->sender.transfer, &dumped, time, command.words);
    }
    return command;
}

static void note_result(struct batch_key *key, const struct reply *reply) {
    if (reply->type != REPLY_ERROR) {
        key->outcome = KEY_WRITTEN;
    } else if (resp_slice_begins(reply->text, "BUSYKEY ")) {
        key->outcome = KEY_KEPT;
    } else {
        key_batch_fail(key, error_of(reply));
    }
}

static void note_reply(struct sender *sender, const struct sender_command *command,
                       const struct reply *reply) {
    (void)sender;
    note_result(command->arg, reply);
}

static void write_each(struct key_writer *writer) {
    struct key_batch *batch = &writer->batch;
    for (struct batch_key *key = batch->keys; key < batch->keys + batch->count; key++) {
        char time[TRANSFER_NUMBER_BYTES];
        if (key->outcome == KEY_PENDING) {
            sender_add(&writer->sender, command_for(writer, key, time));
        }
    }
    sender_flush(&writer->sender);
}

/* ---- in a transaction ------------------------------------------------------------------------ */

/* One try at a transaction. */
struct attempt {
    struct batch_key *keys[KEY_BATCH_KEYS + 1]; /* of each queued command */
    size_t count;
    bool may_be_done; /* an earlier one has got -UNKNOWN */
    char error[SENDER_REASON_BYTES];
};

/* False, with the error: not all pending keys are watched. */
static bool watch(struct key_writer *writer, struct attempt *attempt) {
    const struct key_batch *batch = &writer->batch;
    struct resp_slice words[1 + KEY_BATCH_KEYS] = {resp_slice_text("UNWATCH")};
    size_t count = 1;
    if (writer->mode == WRITE_ALWAYS) {
        return true;
    }
    (void)sender_request(&writer->sender, 1, words);
    words[0] = resp_slice_text("WATCH");
    for (size_t i = 0; i < batch->count; i++) {
        if (batch->keys[i].outcome == KEY_PENDING) {
            words[count++] = batch->keys[i].name;
        }
    }
    const struct reply *reply = sender_request(&writer->sender, count, words);
    if (reply != NULL && reply->type == REPLY_ERROR) {
        snprintf(attempt->error, sizeof attempt->error, "%s", error_of(reply));
    }
    return reply != NULL && reply->type != REPLY_ERROR;
}

/* A temporary key gets the wanted expiry in place of its own, and RENAME carries that along. */
static void queue_key(struct key_writer *writer, struct batch_key *key, struct attempt *attempt) {
    struct connection *connection = writer->sender.connection;
    char time[TRANSFER_NUMBER_BYTES];
    if (key->temporary.len > 0) {
        const bool expires = key->wanted.expires_ms != 0;
        const struct resp_slice words[] = {resp_slice_text(expires ? "PEXPIREAT" : "PERSIST"),
                                           key->temporary,
                                           transfer_number(time, key->wanted.expires_ms)};
        connection_send(connection, expires ? 3 : 2, words);
        attempt->keys[attempt->count++] = key;
    }
    const struct sender_command command = command_for(writer, key, time);
    connection_send(connection, command.count, command.words);
    attempt->keys[attempt->count++] = key;
}

static void note_exec(struct key_writer *writer, struct attempt *attempt,
                      const struct reply *reply) {
    snprintf(attempt->error, sizeof attempt->error, "%s",
             reply->type == REPLY_ERROR ? error_of(reply) : "EXEC keeps finding it changed");
    attempt->may_be_done |= sender_is_unknown(reply);
    for (size_t i = 0; i < reply->count && i < attempt->count; i++) {
        struct batch_key *key = attempt->keys[i];
        if (attempt->may_be_done && connection_error_has(&reply->items[i], "no such key")) {
            key->outcome = KEY_WRITTEN; /* the earlier try has renamed it */
        } else if (key->outcome != KEY_FAILED) {
            note_result(key, &reply->items[i]);
        }
    }
    if (reply->type == REPLY_ERROR && !sender_is_passing(reply->text) &&
        !resp_slice_begins(reply->text, "EXECABORT ")) {
        key_batch_fail_all(&writer->batch, KEY_PENDING, attempt->error);
    }
}

/* Past the sender, which would repeat single commands. Without MULTI they would run unguarded. */
static void execute(struct key_writer *writer, struct attempt *attempt) {
    struct key_batch *batch = &writer->batch;
    struct connection *connection = writer->sender.connection;
    struct transfer *transfer = &writer->sender.transfer;
    const struct reply *reply = connection_call(connection, "MULTI", NULL);
    if (!transfer_demand(transfer, connection, reply, REPLY_STATUS, "MULTI")) {
        return;
    }
    attempt->count = 0;
    for (size_t i = 0; i < batch->count; i++) {
        if (batch->keys[i].outcome == KEY_PENDING) {
            queue_key(writer, &batch->keys[i], attempt);
        }
    }
    connection_send(connection, 1, (struct resp_slice[]){resp_slice_text("EXEC")});
    for (size_t i = 0; i < attempt->count; i++) {
        reply = connection_receive(connection);
        if (reply != NULL && reply->type == REPLY_ERROR && !sender_is_passing(reply->text)) {
            key_batch_fail(attempt->keys[i], error_of(reply));
        }
    }
    reply = connection_receive(connection);
    if (transfer_is_connected(transfer, connection)) {
        note_exec(writer, attempt, reply);
    }
}

/* A new connection watches nothing. */
static void try_transaction(struct key_writer *writer, struct attempt *attempt) {
    struct sender *sender = &writer->sender;
    const size_t pending = key_batch_count(&writer->batch, KEY_PENDING);
    const bool is_watched = watch(writer, attempt);
    const uint64_t reconnects = sender->reconnects;
    check_keys(writer);
    const size_t left = key_batch_count(&writer->batch, KEY_PENDING);
    if (!is_watched && left == pending) {
        key_batch_fail_all(&writer->batch, KEY_PENDING, attempt->error);
    } else if (is_watched && left > 0 && sender->reconnects == reconnects &&
               transfer_goes_on(&sender->transfer)) {
        const uint64_t began_us = timing_now_us();
        execute(writer, attempt);
        sender_end_batch(sender, began_us);
    }
}

static void write_together(struct key_writer *writer) {
    struct key_batch *batch = &writer->batch;
    struct transfer *transfer = &writer->sender.transfer;
    struct attempt attempt = {.error = "the server keeps closing the connection"};
    unsigned pauses = 0;
    for (size_t pending = key_batch_count(batch, KEY_PENDING);
         pending > 0 && transfer_goes_on(transfer);) {
        try_transaction(writer, &attempt);
        const size_t left = key_batch_count(batch, KEY_PENDING);
        pauses = left < pending ? 0 : pauses;
        if (left == pending && transfer_goes_on(transfer) && !sender_pause(pauses++)) {
            if (sender_is_passing(resp_slice_text(attempt.error))) {
                transfer_fail(transfer, "%s does not take writes: %s", writer->sender.address,
                              attempt.error);
            }
            key_batch_fail_all(batch, KEY_PENDING, attempt.error);
            return;
        }
        pending = left;
    }
}

/* ---- batches --------------------------------------------------------------------------------- */

static void select_database(struct key_writer *writer) {
    char error[SENDER_REASON_BYTES];
    if (!sender_select(&writer->sender, writer->batch.database, error)) {
        key_batch_fail_all(&writer->batch, KEY_PENDING, error);
    }
}

static void pretend(struct key_writer *writer) {
    struct key_batch *batch = &writer->batch;
    check_keys(writer);
    for (struct batch_key *key = batch->keys; key < batch->keys + batch->count; key++) {
        if (key->outcome == KEY_PENDING && transfer_goes_on(&writer->sender.transfer)) {
            key->outcome = KEY_WRITTEN;
        }
    }
}

void key_writer_flush(struct key_writer *writer) {
    if (writer->batch.count == 0) {
        return;
    }
    select_database(writer);
    if (writer->restore->is_dry_run) {
        pretend(writer);
    } else if (writer->mode == WRITE_IF_UNCHANGED) {
        write_together(writer);
    } else {
        write_each(writer);
    }
    key_batch_end(&writer->batch);
}

/* The key is alone in its batch. The first check spares building one that would not be used. */
static void write_large(struct key_writer *writer, struct batch_key *key, struct key_value *value) {
    const struct restore *restore = writer->restore;
    const bool can_be_renamed = large_key_can_be_renamed(value);
    select_database(writer);
    check_keys(writer);
    if (key->outcome == KEY_PENDING && !can_be_renamed && !restore->force) {
        key_batch_fail(key, "it is too large to be put in place atomically; stop all clients that "
                            "use it, and repeat this with --replace --force");
    }
    if (restore->is_dry_run) {
        pretend(writer);
    } else if (can_be_renamed) {
        large_key_build_aside(key, value, writer->rule);
        write_together(writer);
        large_key_clean_up(key);
    } else {
        large_key_build_in_place(key, value);
    }
    key_batch_end(&writer->batch);
}

/* Only transactions need one slot. That of a key which was spread after its time is not known. */
static bool shares_slot(const struct key_writer *writer, const struct key_target *target,
                        const struct spread_rule *rule) {
    return writer->mode != WRITE_IF_UNCHANGED ||
           (target->slot == writer->slot && rule == writer->rule &&
            (rule == NULL || target->was_spread));
}

enum rd_err key_writer_add(struct key_writer *writer, const struct key_target *target,
                           struct key_value *value) {
    char reason[SENDER_REASON_BYTES];
    const uint32_t database =
        database_map_in(writer->restore->keys.is_standalone, target->database);
    const struct spread_rule *rule =
        spread_rule_of_name(&writer->restore->spread, database, target->name);
    if (value->is_large || !shares_slot(writer, target, rule) ||
        key_batch_is_full(&writer->batch, target->database, value)) {
        key_writer_flush(writer);
    }
    struct batch_key *key = key_batch_add(&writer->batch, target->database, target->name, value);
    if (key == NULL) {
        return RD_ENOMEM;
    }
    writer->slot = target->slot;
    writer->rule = rule;
    key->version = target->version;
    if (!sender_fits(&writer->sender, key->name.len, reason) ||
        !sender_fits(&writer->sender, key->payload.len, reason)) {
        key_batch_fail(key, reason);
    } else if (value->is_large) {
        write_large(writer, key, value);
    }
    return RD_OK;
}

/* ---- the whole ------------------------------------------------------------------------------- */

enum rd_err key_writer_open(struct key_writer *writer, struct restore *restore,
                            enum key_writer_mode mode, char reason[STORE_REASON_BYTES]) {
    struct sender *sender = &writer->sender;
    const uint32_t database = restore->keys.database;
    char error[SENDER_REASON_BYTES];
    sender->transfer = (struct transfer){.list = stdout, .replace = mode != WRITE_IF_ABSENT};
    sender->note_reply = note_reply;
    sender->reconnect_to = &restore->to;
    pace_begin(&writer->pace, sender, &restore->to);
    writer->batch.sender = sender;
    writer->batch.why_kept =
        mode == WRITE_IF_ABSENT ? "it exists, and stays" : "it was written later, and stays";
    writer->restore = restore;
    writer->mode = mode;
    if (!sender_open(sender, &restore->to)) {
        return disk_say(RD_ECLOSED, reason, "%s", sender->transfer.error);
    }
    restore->keys.is_standalone = transfer_ask_zero(sender->connection) == TRANSFER_ZERO_STANDALONE;
    transfer_ask_spread(sender->connection, &restore->spread);
    return database == KEY_SELECTION_ALL_DATABASES || sender_select(sender, database, error)
               ? RD_OK
               : disk_say(RD_ECONF, reason, "%s", error);
}

enum tool_status key_writer_report(struct key_writer *writer) {
    struct transfer *transfer = &writer->sender.transfer;
    const struct key_batch *batch = &writer->batch;
    const bool is_dry_run = writer->restore->is_dry_run;
    const enum tool_status status =
        transfer_end(transfer, is_dry_run ? "Would restore" : "Restored");
    if (batch->deleted > 0) {
        transfer_say(transfer, "%s %" PRIu64 " key%s.", is_dry_run ? "Would delete" : "Deleted",
                     batch->deleted, batch->deleted == 1 ? "" : "s");
    }
    if (batch->equal > 0) {
        transfer_say(transfer, "Keys that were already as they should be: %" PRIu64 ".",
                     batch->equal);
    }
    return status;
}

void key_writer_close(struct key_writer *writer) {
    sender_close(&writer->sender);
    pace_free(&writer->pace);
    key_batch_free(&writer->batch);
}
