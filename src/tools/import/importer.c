/* Whole keys and libraries on their way to a cluster; see importer.h. */
#include "tools/import/importer.h"

#include "exec/lua/script.h"
#include "exec/table/database_map.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/rdb/rdb_module.h"
#include "exec/types/rdb/rdb_string.h"
#include "exec/types/rdb/rdb_types.h"
#include "replication/values/ring/database.h"
#include "tools/transfer/rdb_file.h"
#include "tools/transfer/sender_pieces.h"
#include "tools/transfer/temporary_key.h"

static void note_reply(struct sender *sender, const struct sender_command *command,
                       const struct reply *reply) {
    const struct importer *importer = (struct importer *)sender;
    struct transfer *transfer = &sender->transfer;
    const char *error = (const char *)reply->text.data;
    if (reply->type != REPLY_ERROR) {
        transfer->libraries += command->kind == RESTORES_OTHER;
        transfer->keys += command->kind == RESTORES_KEY;
    } else if (command->kind == RESTORES_OTHER) {
        transfer_leave_library(transfer, command->words[command->count - 1], error);
    } else if (!resp_slice_begins(reply->text, "BUSYKEY ")) {
        transfer_leave_key(transfer, importer->db, command->words[1], error);
    } else {
        transfer_leave_key(transfer, importer->db, command->words[1],
                           command->may_be_done
                               ? "it has probably arrived: the first try timed out, and now the "
                                 "key exists"
                               : SENDER_KEY_EXISTS);
    }
}

/* ---- keys and libraries ---------------------------------------------------------------------- */

void importer_select(struct importer *importer, uint64_t db) {
    char number[TRANSFER_NUMBER_BYTES];
    if (db == importer->db) {
        return;
    }
    sender_flush(&importer->sender);
    transfer_number(number, importer_number(importer, db));
    const struct reply *reply =
        connection_call(importer->sender.connection, "SELECT", number, NULL);
    importer->db = db;
    importer->no_db[0] = 0;
    if (reply != NULL && reply->type == REPLY_ERROR) {
        snprintf(importer->no_db, sizeof importer->no_db, "its database cannot be selected: %s",
                 (const char *)reply->text.data);
    } else if (importer_number(importer, db) == DATABASE_STANDALONE &&
               importer->sender.zero == TRANSFER_ZERO_STANDALONE) {
        snprintf(
            importer->no_db, sizeof importer->no_db,
            "standalone-port would merge its database with database 0; import to the node's port");
    }
}

void importer_begin_filling(struct importer *importer) {
    struct sender *sender = &importer->sender;
    const uint64_t number = importer_number(importer, importer->db);
    if (number < DATABASE_SCRIPTS) {
        (void)database_set_add(&importer->filled, (uint32_t)number);
    }
    if (number == 0 && sender->zero == TRANSFER_ZERO_SHARDED &&
        !sender->transfer.has_sharded_source && !importer->has_warned) {
        importer->has_warned = true;
        transfer_say(&sender->transfer,
                     "Warning: database 0 of %s is sharded, so transactions and scripts need hash "
                     "tags there. If the application is written for one Redis server, import to "
                     "standalone-port instead.",
                     sender->address);
    }
}

static void explain_module(struct resp_slice payload, char reason[SENDER_REASON_BYTES]) {
    char name[RDB_FILE_MODULE_BYTES];
    rdb_file_module_name((struct rdb_reader){payload.data + 1, payload.len - 1}, name);
    if (strcmp(name, "MBbloom--") == 0 || strcmp(name, "bloomfltr") == 0) {
        snprintf(
            reason, SENDER_REASON_BYTES,
            "it is a Bloom filter in an encoding that Redynamo does not read: add its items again");
    } else if (strcmp(name, "ReJSON-RL") == 0) {
        snprintf(reason, SENDER_REASON_BYTES,
                 "it is a JSON document in an encoding that Redynamo does not read");
    } else {
        snprintf(reason, SENDER_REASON_BYTES,
                 "its type %s belongs to a module that Redynamo does not have", name);
    }
}

/* 0: it is too short to have one. */
static unsigned version_of(struct resp_slice payload) {
    enum { LEAST_BYTES = 11 };
    return payload.len < LEAST_BYTES ? 0 : rdb_version(payload.data, payload.len);
}

bool importer_lacks_type(struct resp_slice payload, char reason[SENDER_REASON_BYTES]) {
    const uint8_t type = payload.len > 0 ? payload.data[0] : RDB_STRING;
    if (!rdb_type_is_known(type, version_of(payload))) {
        snprintf(reason, SENDER_REASON_BYTES,
                 "it has type %u of RDB version %u, which this release does not know", type,
                 version_of(payload));
    } else if (type == RDB_MODULE && rdb_module_kind(payload) == KIND_STRING) {
        explain_module(payload, reason);
    } else if (type == RDB_ARRAY || type == RDB_PATH_HASH) {
        snprintf(reason, SENDER_REASON_BYTES, "it is %s, a type that Redynamo does not have",
                 type == RDB_ARRAY ? "an array" : "a path hash");
    } else {
        return false;
    }
    return true;
}

bool importer_fits(const struct importer *importer, const struct transfer_key *key,
                   char reason[SENDER_REASON_BYTES]) {
    const struct sender *sender = &importer->sender;
    return sender_fits(sender, key->name.len, reason) &&
           (pieces_are_due(key->payload) || (sender_fits(sender, key->longest_bytes, reason) &&
                                             sender_fits(sender, key->payload.len, reason)));
}

static void warn_of_version(struct importer *importer, struct resp_slice payload) {
    if (!rdb_version_is_known(version_of(payload)) && !importer->has_warned_of_version) {
        importer->has_warned_of_version = true;
        transfer_say(&importer->sender.transfer,
                     "Warning: the source has RDB version %u, which is newer than this release. "
                     "Keys of the types that it knows are imported.",
                     version_of(payload));
    }
}

static struct resp_slice name_temporary(struct importer *importer, struct resp_slice key,
                                        struct arena *arena) {
    struct sender *sender = &importer->sender;
    struct spread_record spread;
    const uint32_t database = database_map_in(sender->zero == TRANSFER_ZERO_STANDALONE,
                                              (uint32_t)importer_number(importer, importer->db));
    sender_flush(sender);
    transfer_ask_spread(sender->connection, &spread);
    return temporary_key_name(sender, key, spread_rule_of_name(&spread, database, key), arena);
}

static void take_pieces(struct importer *importer, const struct transfer_key *key) {
    struct transfer *transfer = &importer->sender.transfer;
    char reason[SENDER_REASON_BYTES];
    struct elements elements;
    struct arena arena = {0};
    const struct sender_collection collection = {.name = key->name,
                                                 .temporary =
                                                     name_temporary(importer, key->name, &arena),
                                                 .expires_ms = key->expires_ms,
                                                 .elements = &elements,
                                                 .most_renamed_bytes = TEMPORARY_KEY_MOST_BYTES,
                                                 .may_lose_old_value = importer->owns_databases};
    elements_init(&elements, KIND_STRING, 0);
    const enum rd_err err =
        collection.temporary.len == 0
            ? RD_ENOMEM
            : rdb_restore_elements(key->payload, TRANSFER_MOST_STRING_BYTES, &elements);
    if (err != RD_OK) {
        transfer_leave_key(transfer, key->db, key->name, rd_err_text(err));
    } else if (sender_add_pieces(&importer->sender, &collection, reason)) {
        transfer->keys++;
    } else if (transfer_goes_on(transfer)) {
        transfer_leave_key(transfer, key->db, key->name, reason);
    } else if (importer->note_remains != NULL) {
        importer->note_remains(importer, collection.temporary);
    }
    elements_free(&elements);
    arena_free(&arena);
}

void importer_take_key(struct transfer *transfer, const struct transfer_key *key) {
    struct importer *importer = (struct importer *)transfer;
    char reason[SENDER_REASON_BYTES] = "";
    importer_select(importer, key->db);
    importer_begin_filling(importer);
    warn_of_version(importer, key->payload);
    if (importer->no_db[0] != 0) {
        transfer_leave_key(transfer, key->db, key->name, importer->no_db);
    } else if (importer_lacks_type(key->payload, reason) || !importer_fits(importer, key, reason)) {
        transfer_leave_key(transfer, key->db, key->name, reason);
    } else if (pieces_are_due(key->payload)) {
        take_pieces(importer, key);
    } else {
        char time[TRANSFER_NUMBER_BYTES];
        struct sender_command command = {.kind = RESTORES_KEY};
        command.count = transfer_restore_words(transfer, key, time, command.words);
        sender_add(&importer->sender, command);
    }
}

void importer_take_library(struct transfer *transfer, struct resp_slice code) {
    struct importer *importer = (struct importer *)transfer;
    struct sender_command command = {.kind = RESTORES_OTHER};
    char reason[SENDER_REASON_BYTES];
    if (sender_fits(&importer->sender, code.len, reason)) {
        command.count = transfer_load_words(transfer, code, command.words);
        sender_add(&importer->sender, command);
    } else {
        transfer_leave_library(transfer, code, reason);
    }
}

struct resp_slice importer_library_name(struct resp_slice code) {
    struct library_header header;
    char error[SCRIPT_WRONG_BYTES];
    return library_read_header(code, &header, error) ? header.name : resp_slice_text("");
}

enum importer_library importer_find_library(struct importer *importer, struct resp_slice code) {
    struct sender *sender = &importer->sender;
    const struct resp_slice name = importer_library_name(code);
    const struct resp_slice words[] = {resp_slice_text("FUNCTION"), resp_slice_text("LIST"),
                                       resp_slice_text("WITHCODE"), resp_slice_text("LIBRARYNAME"),
                                       name};
    sender_flush(sender);
    const struct reply *list = sender_request(sender, sizeof words / sizeof words[0], words);
    if (list == NULL || !transfer_demand(&sender->transfer, sender->connection, list, REPLY_ARRAY,
                                         "FUNCTION LIST")) {
        return IMPORTER_LIBRARY_MISSING;
    }
    /* The first field has the name, and the last one the code. The pattern ignores case. */
    for (size_t i = 0; i < list->count; i++) {
        const struct reply *library = &list->items[i];
        if (library->count > 1 && resp_slice_equal(library->items[1].text, name)) {
            return resp_slice_equal(library->items[library->count - 1].text, code)
                       ? IMPORTER_LIBRARY_SAME
                       : IMPORTER_LIBRARY_OTHER;
        }
    }
    return IMPORTER_LIBRARY_MISSING;
}

void importer_forget_selection(struct importer *importer) {
    importer->db = importer->to_db == 0 ? 0 : UINT64_MAX;
    importer->no_db[0] = 0;
}

void importer_init(struct importer *importer, const struct import_options *options, bool replace) {
    *importer = (struct importer){.sender = {.transfer = {.take_key = importer_take_key,
                                                          .take_library = importer_take_library,
                                                          .list = stdout,
                                                          .replace = replace},
                                             .note_reply = note_reply},
                                  .to_db = options->to_db,
                                  .skips_unsupported = options->skips_unsupported};
    importer_forget_selection(importer);
}
