/* The part of a replay (replay.h) that sends writes, a batch at a time.
 *
 * 1. The cluster keeps the order of one connection's commands on a key. So a write is never sent a
 *    second time, which would put it behind later ones.
 * 2. Writes that follow each other in one slot go as one transaction if any of them was part of
 *    one at the source. That keeps those atomic, and takes fewer round trips than one for each.
 * 3. What the replies mean for the keys is worked out afterwards, in the order of the writes, so a
 *    stale key makes all keys stale that a later write may have computed from it. */
#include "base/hash.h"
#include "exec/table/database_map.h"
#include "store/common/timing.h"
#include "tools/import/replay_private.h"
#include "tools/import/source/aof_reader.h"

#define NO_SLOT UINT64_MAX

/* Spread keys of one database surely share a slot if they have one hash tag, or else one name. */
static uint64_t spread_slot_of(struct source_key key) {
    const uint8_t *end = key.name.data + key.name.len;
    const uint8_t *open = memchr(key.name.data, '{', key.name.len);
    const uint8_t *close = open != NULL ? memchr(open, '}', (size_t)(end - open)) : NULL;
    const struct resp_slice tag = close != NULL && close > open + 1
                                      ? (struct resp_slice){open, (size_t)(close + 1 - open)}
                                      : key.name;
    return hash_xxh64(tag.data, tag.len, key.db) >> 2 | UINT64_C(1) << 62;
}

static uint64_t slot_of(const struct replay *replay, struct source_key key) {
    const bool is_mapped = replay->importer.sender.zero == TRANSFER_ZERO_STANDALONE;
    const uint64_t db = importer_number(&replay->importer, key.db);
    if (spread_rule_of_name(&replay->spread, database_map_in(is_mapped, (uint32_t)db), key.name) !=
        NULL) {
        return spread_slot_of(key);
    }
    return db != 0              ? SLOT_COUNT + db
           : replay->is_sharded ? slot_of_tag(PARTITIONER_CRC16, key.name.data, key.name.len)
                                : 0;
}

/* Each database but a sharded one counts as a slot of its own. */
static uint64_t common_slot(const struct replay *replay, const struct source_command *command) {
    uint64_t slot = slot_of(replay, command->keys[0]);
    for (size_t i = 1; i < command->key_count; i++) {
        if (slot_of(replay, command->keys[i]) != slot) {
            return NO_SLOT;
        }
    }
    return slot;
}

bool replay_is_in_one_slot(const struct replay *replay, const struct source_command *command) {
    return common_slot(replay, command) != NO_SLOT;
}

void replay_queue(struct replay *replay, struct source_command *command) {
    replay->batch[replay->count++] =
        (struct replay_step){.command = command, .in_transaction = replay->in_transaction};
}

/* ---- sending and receiving ------------------------------------------------------------------- */

/* Steps from `first` to `end` - 1 that are sent in the same way. */
struct group {
    size_t first, end;
    bool selects, is_transaction;
};

/* Makes `group` the next one, and its database the selected one; false: there is none. A
 * transaction that the cluster finds too large would stop a replay of files, so that has none. */
static bool next_group(const struct replay *replay, struct group *group, uint64_t *db) {
    if (group->end == replay->count) {
        return false;
    }
    const struct replay_step *step = &replay->batch[group->end];
    const uint64_t slot = common_slot(replay, step->command);
    bool has_transaction = step->in_transaction;
    *group = (struct group){group->end, group->end + 1, step->command->db != *db, false};
    *db = step->command->db;
    while (slot != NO_SLOT && group->end < replay->count &&
           common_slot(replay, (++step)->command) == slot) {
        has_transaction |= step->in_transaction;
        group->end++;
    }
    group->is_transaction =
        has_transaction && replay->source != NULL && group->end - group->first > 1;
    return true;
}

static void send_word(struct connection *connection, const char *word) {
    const struct resp_slice words[] = {resp_slice_text(word)};
    connection_send(connection, 1, words);
}

static void send_group(struct replay *replay, struct group group, uint64_t db) {
    struct connection *connection = replay->importer.sender.connection;
    char number[TRANSFER_NUMBER_BYTES];
    if (group.selects) {
        const struct resp_slice words[] = {
            resp_slice_text("SELECT"),
            transfer_number(number, importer_number(&replay->importer, db))};
        connection_send(connection, 2, words);
    }
    if (group.is_transaction) {
        send_word(connection, "MULTI");
    }
    for (size_t i = group.first; i < group.end; i++) {
        connection_send(connection, replay->batch[i].command->argc, replay->batch[i].command->argv);
    }
    if (group.is_transaction) {
        send_word(connection, "EXEC");
    }
}

/* The application will meet the same refusal after the switch, so each kind is reported once. */
static void warn(struct replay *replay, const struct source_command *command, const char *error) {
    const struct resp_slice name = command->argv[0];
    const struct resp_slice key = command->keys[0].name;
    const unsigned kind = hash_crc16(name.data, name.len) + hash_crc16(error, strcspn(error, " "));
    if ((replay->warned >> kind % 64 & 1) == 0) {
        replay->warned |= (uint64_t)1 << kind % 64;
        transfer_say(replay_transfer(replay),
                     "Warning: the cluster has refused %.*s of key \"%.*s\", and may refuse it to "
                     "the application too. Such keys are copied whole. The error: %s",
                     (int)name.len, (const char *)name.data, (int)key.len, (const char *)key.data,
                     error);
    }
}

/* Redis 6.2 lets XCLAIM take an entry that has been deleted. Later releases, and the cluster, drop
 * it from the pending ones. */
static bool drops_claim(const struct replay *replay, const struct source_command *command,
                        const struct reply *reply) {
    return replay->source != NULL && !replay->source->has_times && reply->type == REPLY_ARRAY &&
           reply->count == 0 && aof_reader_is(command->argv[0], "xclaim");
}

/* `reply`: NULL if the connection has failed. */
static void note_reply(struct replay *replay, struct replay_step *step, const struct reply *reply) {
    step->has_failed |=
        reply == NULL || reply->type == REPLY_ERROR || drops_claim(replay, step->command, reply);
    if (reply != NULL && reply->type == REPLY_ERROR && step->error == NULL) {
        step->error = arena_copy(&replay->arena, reply->text.data, reply->text.len);
    }
}

static void receive_status(struct replay *replay, const char *command) {
    struct connection *connection = replay->importer.sender.connection;
    transfer_demand(replay_transfer(replay), connection, connection_receive(connection),
                    REPLY_STATUS, command);
}

static void receive_group(struct replay *replay, struct group group) {
    struct connection *connection = replay->importer.sender.connection;
    if (group.selects) {
        receive_status(replay, "SELECT");
    }
    if (group.is_transaction) {
        receive_status(replay, "MULTI");
    }
    for (size_t i = group.first; i < group.end; i++) {
        const struct reply *own = connection_receive(connection);
        replay->batch[i].is_unknown = sender_is_unknown(own);
        note_reply(replay, &replay->batch[i], own);
    }
    const struct reply *reply = group.is_transaction ? connection_receive(connection) : NULL;
    bool has_run = reply != NULL && reply->count == group.end - group.first;
    for (size_t i = group.first; group.is_transaction && i < group.end; i++) {
        replay->batch[i].is_unknown = sender_is_unknown(reply);
        note_reply(replay, &replay->batch[i], has_run ? &reply->items[i - group.first] : NULL);
    }
}

/* ---- what the writes mean for their keys ----------------------------------------------------- */

static struct key_facts facts_after(const struct source_command *command, struct key_facts facts,
                                    struct key_facts first) {
    switch (command->effect) {
    case SOURCE_DELETES:
    case SOURCE_REPLACES:
        facts.field_ms = facts.large_kb = 0;
        facts.is_left_out = false;
        facts.key_ms = command->expires_ms;
        break;
    case SOURCE_EXPIRES:
        facts.key_ms = command->expires_ms;
        break;
    case SOURCE_EXPIRES_FIELD:
        facts.field_ms = key_table_earlier(facts.field_ms, command->expires_ms);
        break;
    case SOURCE_COPIES:
        facts.key_ms = key_table_earlier(facts.key_ms, first.key_ms);
        facts.field_ms = key_table_earlier(facts.field_ms, first.field_ms);
        facts.large_kb = first.large_kb;
        break;
    case SOURCE_KEEPS:
        break;
    }
    return facts;
}

/* A write may fail because its keys had gone wrong before. With files they are then listed. */
static void report_error(struct replay *replay, const struct replay_step *step, bool met_wrong) {
    const struct source_command *command = step->command;
    const struct resp_slice error = resp_slice_text(step->error);
    const bool is_refused = !sender_is_passing(error) && !resp_slice_begins(error, "EXECABORT");
    char reason[2 * SENDER_REASON_BYTES];
    if (replay->source == NULL && !(is_refused && (met_wrong || command->is_ambiguous))) {
        snprintf(reason, sizeof reason, "the cluster has answered %.*s with: %s",
                 (int)command->argv[0].len, (const char *)command->argv[0].data, step->error);
        transfer_stop_at_key(replay_transfer(replay), command->db, command->keys[0].name, reason);
    } else if (replay->source != NULL && is_refused && !met_wrong) {
        warn(replay, command, step->error);
    }
}

/* What expires by `expired_ms` may have been gone when the write ran. `now_ms` is monotonic. */
static void settle(struct replay *replay, const struct replay_step *step, uint64_t expired_ms,
                   uint64_t now_ms) {
    const struct source_command *command = step->command;
    const struct key_facts first = key_table_get(&replay->keys, command->keys[0]);
    const bool is_following = replay->source != NULL;
    const bool is_skipped = first.is_left_out && command->effect == SOURCE_EXPIRES;
    bool met_stale = false;
    bool met_expired = false;
    for (size_t i = 0; i < command->key_count; i++) {
        const struct key_facts facts = key_table_get(&replay->keys, command->keys[i]);
        const uint64_t first_ms = key_table_earlier(facts.key_ms, facts.field_ms);
        met_stale |= facts.is_stale || facts.is_left_out;
        met_expired |= is_following && first_ms != 0 && first_ms <= expired_ms;
    }
    const bool is_doubtful =
        step->has_failed || command->is_ambiguous ||
        (is_following && (command->reads_others || (command->is_relative && replay->is_late))) ||
        (replay_reads_keys(command) && (met_stale || met_expired));
    const bool removes =
        command->effect == SOURCE_DELETES || aof_reader_is(command->argv[0], "hdel");
    /* Keys go on expiring when the application has stopped writing. */
    const bool is_expiry = removes && met_expired;
    for (size_t i = 0; i < command->key_count && !is_skipped; i++) {
        struct key_facts facts =
            facts_after(command, key_table_get(&replay->keys, command->keys[i]), first);
        facts.is_stale = is_doubtful || (facts.is_stale && is_following);
        facts.is_unsure |= step->is_unknown && is_following;
        facts.written_ms = is_following && !is_expiry ? now_ms : facts.written_ms;
        key_table_set(&replay->keys, command->keys[i], facts);
    }
    if (step->error != NULL) {
        report_error(replay, step, met_stale || met_expired);
    }
    replay->writes += !is_expiry;
}

void replay_flush(struct replay *replay) {
    struct importer *importer = &replay->importer;
    struct transfer *transfer = replay_transfer(replay);
    if (replay->count == 0 || !transfer_goes_on(transfer)) {
        return;
    }
    uint64_t db = importer->db;
    for (struct group group = {0}; next_group(replay, &group, &db);) {
        send_group(replay, group, db);
    }
    send_word(importer->sender.connection, "TIME");
    for (struct group group = {0}; next_group(replay, &group, &importer->db);) {
        receive_group(replay, group);
    }
    const uint64_t cluster_ms = key_values_time_ms(connection_receive(importer->sender.connection));
    const uint64_t expired_ms =
        (cluster_ms == 0 ? timing_wall_ms() : cluster_ms) + REPLAY_CLOCK_ERROR_MS;
    const uint64_t now_ms = timing_now_us() / 1000;
    for (size_t i = 0; i < replay->count; i++) {
        settle(replay, &replay->batch[i], expired_ms, now_ms);
    }
    transfer->commands += replay->count;
    replay->count = replay->bytes = 0;
    if (transfer_is_connected(transfer, importer->sender.connection) && replay->keys.lacks_memory) {
        transfer_fail(transfer, "%s", rd_err_text(RD_ENOMEM));
    }
}
