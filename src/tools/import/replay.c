/* The part of a replay (replay.h) that decides what becomes of each command. */
#include "store/common/timing.h"
#include "tools/import/replay_private.h"
#include "tools/import/source/aof_reader.h"

#define BATCH_COMMANDS 256 /* a batch ends here, unless a transaction is open */
#define SHOWN_COMMAND_BYTES 64
#define BATCH_BYTES ((size_t)128 << 10)
#define MOST_BATCH_BYTES ((size_t)4 << 20)

/* The first argument of nearly every command is its key. */
static void stop_at(struct replay *replay, const struct source_command *command, const char *why) {
    char reason[2 * SENDER_REASON_BYTES];
    const struct resp_slice name = command->argv[0];
    snprintf(reason, sizeof reason, "%.*s %s",
             (int)(name.len < SHOWN_COMMAND_BYTES ? name.len : SHOWN_COMMAND_BYTES),
             (const char *)name.data, why);
    if (command->argc > 1 && (command->kind == SOURCE_UNKNOWN || command->key_count > 0)) {
        transfer_stop_at_key(replay_transfer(replay), command->db, command->argv[1], reason);
    } else {
        transfer_fail(replay_transfer(replay), "%s", reason);
    }
}

/* ---- writes ---------------------------------------------------------------------------------- */

/* Sends the batch before a command that cannot be part of it. False: the transfer has stopped. */
static bool flush_before(struct replay *replay) {
    replay_flush(replay);
    return transfer_goes_on(replay_transfer(replay));
}

/* Stops the transfer if an argument of a write is too long. */
static bool fits(struct replay *replay, const struct source_command *command) {
    char reason[SENDER_REASON_BYTES];
    for (size_t i = 0; i < command->argc; i++) {
        if (!sender_fits(&replay->importer.sender, command->argv[i].len, reason)) {
            transfer_stop_at_key(replay_transfer(replay), command->db, command->keys[0].name,
                                 reason);
            return false;
        }
    }
    return true;
}

static void take_write(struct replay *replay, struct source_command *command) {
    const struct source_key last = command->keys[command->key_count - 1];
    if (!fits(replay, command) || !replay_claim(replay, command->db) ||
        !replay_claim(replay, last.db)) {
        return;
    }
    if (last.db != command->db) {
        /* The cluster orders commands only by their keys in the selected database. */
        if (flush_before(replay)) {
            replay_queue(replay, command);
            replay_flush(replay);
        }
    } else if (replay->source == NULL && replay_reads_keys(command) &&
               !replay_is_in_one_slot(replay, command)) {
        /* Other writes need no common slot, since they treat each key on its own. */
        if (flush_before(replay)) {
            replay_across_slots(replay, command);
        }
    } else if (replay->count < REPLAY_MOST_COMMANDS || flush_before(replay)) {
        replay_queue(replay, command);
    }
}

static struct transfer_key restored_key(const struct source_command *command) {
    return (struct transfer_key){.db = command->db,
                                 .name = command->argv[1],
                                 .expires_ms = command->expires_ms,
                                 .payload = command->argv[3],
                                 .longest_bytes = rdb_file_longest_string(command->argv[3])};
}

/* It may have to go in pieces, or be of a module's type. */
static void take_restore(struct replay *replay, const struct source_command *command) {
    const struct transfer_key key = restored_key(command);
    replay_refresh(replay, &key, 1);
    if (command->is_relative && replay->is_late) {
        key_table_mark_stale(&replay->keys, command->keys[0]);
    }
}

/* ---- other commands -------------------------------------------------------------------------- */

static void stop_at_unsupported(struct replay *replay, const struct source_command *command) {
    stop_at(replay, command,
            "is a command of a module or type that Redynamo does not have. " REPLAY_SKIP_ADVICE);
}

/* For SOURCE_SWAPDB, SOURCE_SCRIPT and SOURCE_UNKNOWN. */
static void stop_at_other(struct replay *replay, const struct source_command *command) {
    if (command->kind == SOURCE_SWAPDB) {
        stop_at(replay, command, "cannot be replayed. Have Redis run BGREWRITEAOF first");
    } else if (command->kind == SOURCE_SCRIPT) {
        stop_at(replay, command,
                "cannot be replayed. Set lua-replicate-commands yes in Redis, so that it passes on "
                "the effects of scripts");
    } else {
        stop_at(replay, command, "is not a command that Redynamo has, with these arguments");
    }
}

/* True if a key is left out, and no write of the batch is going to change that. */
static bool stays_left_out(struct replay *replay, struct source_key key) {
    for (size_t i = 0; i < replay->count; i++) {
        const struct source_command *command = replay->batch[i].command;
        for (size_t k = 0; k < command->key_count && !replay_reads_keys(command); k++) {
            if (resp_slice_equal(command->keys[k].name, key.name)) {
                return false;
            }
        }
    }
    return key_table_get(&replay->keys, key).is_left_out;
}

static void take_unsupported(struct replay *replay, const struct source_command *command) {
    char reason[SENDER_REASON_BYTES];
    const struct resp_slice name = command->argv[0];
    const bool is_index = command->kind == SOURCE_INDEX;
    snprintf(reason, sizeof reason, "%.*s is a command of a %s that Redynamo does not have",
             (int)(name.len < SHOWN_COMMAND_BYTES ? name.len : SHOWN_COMMAND_BYTES),
             (const char *)name.data, is_index ? "module" : "type");
    replay->writes++;
    if (!replay->importer.skips_unsupported) {
        if (flush_before(replay)) {
            stop_at_unsupported(replay, command);
        }
    } else if (is_index) {
        transfer_leave_other(replay_transfer(replay), "search index",
                             (const char *)command->argv[1].data, reason);
    } else if (!stays_left_out(replay, command->keys[0]) && flush_before(replay) &&
               replay_claim(replay, command->db)) {
        replay_skip_key(replay, command->keys[0], reason);
    }
}

/* A newer command can be followed by copying its keys, which the source names. */
static void take_unknown(struct replay *replay, const struct source_command *command) {
    const struct resp_slice name = command->argv[0];
    if (memchr(name.data, '.', name.len) != NULL && !command->is_ambiguous &&
        replay->source != NULL && !replay->importer.skips_unsupported) {
        stop_at_unsupported(replay, command);
        return;
    }
    struct resp_slice *words = arena_calloc(&replay->arena, command->argc + 2, sizeof *words);
    const struct reply *keys = NULL;
    if (replay->source != NULL && words != NULL && transfer_goes_on(&replay->source->transfer)) {
        words[0] = resp_slice_text("COMMAND");
        words[1] = resp_slice_text("GETKEYS");
        memcpy(&words[2], command->argv, command->argc * sizeof *words);
        connection_send(replay->source->connection, command->argc + 2, words);
        keys = connection_receive(replay->source->connection);
    }
    replay->needs_snapshot |= replay->source != NULL && keys == NULL;
    for (size_t i = 0; keys != NULL && i < keys->count; i++) {
        key_table_mark_stale(&replay->keys, (struct source_key){command->db, keys->items[i].text});
    }
    if (!replay->needs_snapshot && (keys == NULL || keys->count == 0)) {
        stop_at_other(replay, command);
    }
}

static void take_other(struct replay *replay, const struct source_command *command) {
    replay->writes++;
    replay_transfer(replay)->commands++;
    if (command->kind == SOURCE_RESTORE) {
        take_restore(replay, command);
    } else if (command->kind == SOURCE_FLUSHDB) {
        replay_empty(replay, command->db);
    } else if (command->kind == SOURCE_FLUSHALL) {
        for (uint64_t db = 0; db < SLOT_COUNT; db++) {
            replay_empty(replay, db);
        }
    } else if (command->kind == SOURCE_FUNCTION) {
        replay_function(replay, command);
    } else if (command->kind == SOURCE_SWAPDB && replay->source != NULL) {
        replay->needs_snapshot = true;
    } else if (command->kind == SOURCE_SWAPDB || command->kind == SOURCE_SCRIPT) {
        stop_at_other(replay, command);
    } else {
        take_unknown(replay, command);
    }
}

/* Only Redis 6.2 passes that on. */
static bool loads_script(const struct source_command *command) {
    return command->argc == 3 && aof_reader_is(command->argv[0], "script") &&
           aof_reader_is(command->argv[1], "load");
}

static void take(struct replay *replay, struct source_command *command) {
    if (command->kind == SOURCE_SELECT) {
        replay->source_db = command->db;
    } else if (command->kind == SOURCE_MULTI || command->kind == SOURCE_EXEC) {
        replay->in_transaction = command->kind == SOURCE_MULTI;
    } else if (command->kind == SOURCE_WRITE) {
        take_write(replay, command);
    } else if (command->kind == SOURCE_UNSUPPORTED || command->kind == SOURCE_INDEX) {
        take_unsupported(replay, command);
    } else if (loads_script(command) && flush_before(replay)) {
        replay_script(replay, command->argv[2]);
    } else if (command->kind != SOURCE_IGNORED && flush_before(replay)) {
        take_other(replay, command);
    }
}

/* After a failure of the cluster. A command that names its keys is made up for by copying them. */
static void give_up(struct replay *replay, const struct source_command *command) {
    for (size_t i = 0; i < command->key_count; i++) {
        key_table_mark_stale(&replay->keys, command->keys[i]);
    }
    replay->needs_snapshot |= command->key_count == 0 && command->kind != SOURCE_IGNORED;
}

/* Those keys may have been read before the command, or after it. */
static void drop_from_read(struct replay *replay, const struct source_command *command) {
    struct key_values *values = replay->being_read;
    const bool may_write_any = command->key_count == 0 && command->kind >= SOURCE_WRITE;
    for (size_t i = 0; i < command->key_count; i++) {
        if (key_values_remove(values, command->keys[i])) {
            key_table_mark_stale(&replay->keys, command->keys[i]);
        }
    }
    while (may_write_any && values->count > 0) {
        const struct source_key key = {values->keys[0].db, values->keys[0].name};
        key_table_mark_stale(&replay->keys, key);
        key_values_remove(values, key);
    }
}

/* NULL: the transfer has stopped. */
static struct source_command *parse(struct replay *replay, const struct resp_slice *argv,
                                    size_t argc) {
    if (replay->count == 0) {
        arena_reset(&replay->arena);
    }
    const struct source_context context = {.db = replay->source_db,
                                           .to_db = replay->importer.to_db,
                                           .now_ms = timing_wall_ms(),
                                           .postpones = replay->source == NULL,
                                           .arena = &replay->arena};
    struct source_command *command = source_command_parse(&context, argv, argc);
    if (command == NULL) {
        transfer_fail(replay_transfer(replay), "%s", rd_err_text(RD_ENOMEM));
    }
    return command;
}

static void survey(struct replay *replay, const struct source_command *command) {
    const enum source_kind kind = command->kind;
    if (kind == SOURCE_SELECT) {
        replay->source_db = command->db;
    } else if (kind == SOURCE_FUNCTION) {
        replay->wants_libraries = true;
    } else if (kind == SOURCE_SWAPDB || kind == SOURCE_SCRIPT || kind == SOURCE_UNKNOWN) {
        stop_at_other(replay, command);
    } else if ((kind == SOURCE_UNSUPPORTED || kind == SOURCE_INDEX) &&
               !replay->importer.skips_unsupported) {
        stop_at_unsupported(replay, command);
    } else if (kind == SOURCE_RESTORE) {
        const struct transfer_key key = restored_key(command);
        replay_check_key(replay, &key);
    } else if (kind == SOURCE_WRITE) {
        (void)fits(replay, command);
    }
    for (size_t i = 0; i < command->key_count; i++) {
        replay_want(replay, command->keys[i].db);
    }
}

void replay_survey(struct replay *replay, const struct resp_slice *argv, size_t argc) {
    for (const struct source_command *command = parse(replay, argv, argc); command != NULL;
         command = command->next) {
        survey(replay, command);
    }
}

void replay_command(struct replay *replay, const struct resp_slice *argv, size_t argc) {
    struct transfer *transfer = replay_transfer(replay);
    struct source_command *command = parse(replay, argv, argc);
    for (; command != NULL; command = command->next) {
        if (replay->being_read != NULL) {
            drop_from_read(replay, command);
        }
        if (transfer_goes_on(transfer)) {
            take(replay, command);
        }
        if (!transfer_goes_on(transfer)) {
            give_up(replay, command);
        }
    }
    for (size_t i = 0; i < argc && replay->count > 0; i++) {
        replay->bytes += argv[i].len;
    }
    if (replay->bytes >= (replay->in_transaction ? MOST_BATCH_BYTES : BATCH_BYTES) ||
        (replay->count >= BATCH_COMMANDS && !replay->in_transaction)) {
        replay_flush(replay);
    }
}
