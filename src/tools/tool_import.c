/* redynamo-tools import: the keys and functions of an RDB file or a running server go to a cluster.
 *
 * Keys are sent as RESTORE, large collections in pieces. Those that the cluster will never
 * take are listed. */
#include <stdlib.h>

#include "exec/types/rdb_collection.h"
#include "exec/types/rdb_string.h"
#include "exec/types/rdb_types.h"
#include "tools/sender_pieces.h"

struct import {
    struct sender sender;            /* first */
    uint64_t db;                     /* that was selected last */
    char no_db[SENDER_REASON_BYTES]; /* why that has failed, or empty */
    bool in_pieces;                  /* such a key is being sent */
};

static void note_reply(struct sender *sender, const struct sender_command *command,
                       const struct reply *reply) {
    const struct import *import = (struct import *)sender;
    struct transfer *transfer = &sender->transfer;
    const char *error = (const char *)reply->text.data;
    if (reply->type != REPLY_ERROR) {
        transfer->libraries += command->kind == RESTORES_OTHER;
        transfer->keys += command->kind == RESTORES_KEY;
    } else if (command->kind == RESTORES_OTHER) {
        transfer_leave_library(transfer, command->words[command->count - 1], error);
    } else if (!resp_slice_begins(reply->text, "BUSYKEY ")) {
        transfer_leave_key(transfer, import->db, command->words[1], error);
    } else if (command->may_be_done && import->in_pieces) {
        transfer_leave_key(transfer, import->db, command->words[1],
                           "it has probably arrived only in part: the first try timed out; import "
                           "it again with --replace");
    } else {
        transfer_leave_key(transfer, import->db, command->words[1],
                           command->may_be_done
                               ? "it has probably arrived: the first try timed out, and now the "
                                 "key exists"
                               : "the key exists already; --replace overwrites it");
    }
}

/* ---- keys and libraries ---------------------------------------------------------------------- */

static void select_db(struct import *import, uint64_t db) {
    char number[TRANSFER_NUMBER_BYTES];
    sender_flush(&import->sender);
    transfer_number(number, db);
    const struct reply *reply = connection_call(import->sender.connection, "SELECT", number, NULL);
    import->db = db;
    import->no_db[0] = 0;
    if (reply != NULL && reply->type == REPLY_ERROR) {
        snprintf(import->no_db, sizeof import->no_db, "its database cannot be selected: %s",
                 (const char *)reply->text.data);
    }
}

/* The id of a module's type has nine characters of six bits each, and ten bits of version. */
static void explain_module(struct resp_slice payload, char reason[SENDER_REASON_BYTES]) {
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    struct rdb_reader reader = {payload.data + 1, payload.len - 1};
    char name[10] = "";
    uint64_t id = 0;
    (void)rdb_read_count(&reader, &id);
    for (unsigned i = 0; i < 9; i++) {
        name[i] = digits[id >> (58 - 6 * i) & 63];
    }
    snprintf(reason, SENDER_REASON_BYTES, "its type %s belongs to a module, and Redynamo has none",
             name);
}

static void take_pieces(struct import *import, const struct transfer_key *key) {
    struct elements elements;
    struct pieces pieces = {
        .name = key->name, .expires_ms = key->expires_ms, .elements = &elements};
    enum pieces_state state = PIECES_UNSENT;
    elements_init(&elements, KIND_STRING, 0);
    enum rd_err err = rdb_restore_elements(key->payload, TRANSFER_MOST_STRING_BYTES, &elements);
    sender_flush(&import->sender);
    import->in_pieces = true;
    err = err == RD_OK ? sender_add_pieces(&import->sender, &pieces, &state) : err;
    import->in_pieces = false;
    if (err != RD_OK) {
        transfer_leave_key(&import->sender.transfer, key->db, key->name,
                           err == RD_ETOOLARGE
                               ? "a part of it is larger than the server's proto-max-bulk-len"
                               : rd_err_text(err));
    }
    pieces_free(&pieces);
    elements_free(&elements);
}

static void take_key(struct transfer *transfer, const struct transfer_key *key) {
    struct import *import = (struct import *)transfer;
    char reason[SENDER_REASON_BYTES] = "";
    if (key->db != import->db) {
        select_db(import, key->db);
    }
    if (import->no_db[0] != 0) {
        snprintf(reason, sizeof reason, "%s", import->no_db);
    } else if (key->payload.data[0] == RDB_MODULE) {
        explain_module(key->payload, reason);
    } else if (key->payload.data[0] == RDB_ARRAY) {
        snprintf(reason, sizeof reason, "it is an array, a type that Redynamo does not have");
    } else if (pieces_are_due(key->payload) &&
               sender_fits(&import->sender, key->name.len, reason)) {
        take_pieces(import, key);
        return;
    } else if (sender_fits(&import->sender, key->name.len, reason) &&
               sender_fits(&import->sender, key->longest_bytes, reason) &&
               sender_fits(&import->sender, key->payload.len, reason)) {
        char time[TRANSFER_NUMBER_BYTES];
        struct sender_command command = {.kind = RESTORES_KEY};
        command.count = transfer_restore_words(transfer, key, time, command.words);
        sender_add(&import->sender, command);
        return;
    }
    transfer_leave_key(transfer, key->db, key->name, reason);
}

static void take_library(struct transfer *transfer, struct resp_slice code) {
    struct import *import = (struct import *)transfer;
    struct sender_command command = {.kind = RESTORES_OTHER};
    char reason[SENDER_REASON_BYTES];
    if (sender_fits(&import->sender, code.len, reason)) {
        command.count = transfer_load_words(transfer, code, command.words);
        sender_add(&import->sender, command);
    } else {
        transfer_leave_library(transfer, code, reason);
    }
}

/* ---- the command ----------------------------------------------------------------------------- */

enum tool_status tool_import(int count, char **args) {
    struct import import = {
        .sender = {.transfer = {.take_key = take_key, .take_library = take_library, .list = stdout},
                   .note_reply = note_reply}};
    struct transfer *transfer = &import.sender.transfer;
    struct connection_options to = {.password = getenv("REDISCLI_AUTH")};
    struct connection_options from = {.password = getenv("REDYNAMO_FROM_AUTH")};
    const char *path = NULL;
    for (int at = 0; at < count;) {
        if (connection_take_option(&to, "--", count, args, &at) ||
            connection_take_option(&from, "--from-", count, args, &at)) {
            continue;
        }
        const char *arg = args[at++];
        if (strcmp(arg, "--replace") == 0) {
            transfer->replace = true;
        } else if (strcmp(arg, "--to") == 0 && at < count) {
            to.address = args[at++];
        } else if (strcmp(arg, "--from") == 0 && at < count) {
            from.address = args[at++];
        } else if (arg[0] != '-' && strstr(arg, "://") == NULL && path == NULL) {
            path = arg;
        } else {
            return TOOL_USAGE;
        }
    }
    if (to.address == NULL || (path == NULL) == (from.address == NULL)) {
        return TOOL_USAGE;
    }
    if (sender_open(&import.sender, &to)) {
        if (path != NULL) {
            transfer_from_file(transfer, path);
        } else {
            transfer_from_server(transfer, &from);
        }
    }
    sender_close(&import.sender);
    return transfer_end(transfer, "Imported");
}
