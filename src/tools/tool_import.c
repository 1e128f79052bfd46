/* redynamo-tools import: the keys and functions of an RDB file or a running server go to a cluster.
 *
 * Keys are sent as RESTORE, a batch at a time. Those of a batch that the cluster cannot take at the
 * moment are sent again after a pause; those that it will never take are listed. */
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/text.h"
#include "server/values/rdb_string.h"
#include "server/values/rdb_types.h"
#include "tools/transfer.h"

#define BATCH_COMMANDS 256
#define BATCH_BYTES ((size_t)1 << 20)
#define FIRST_PAUSE_MS 20 /* each is twice as long as the one before: 20 s in all */
#define MOST_PAUSES 10
#define DEFAULT_BULK_BYTES ((uint64_t)16 << 20) /* for a user who may not ask CONFIG GET */
#define REASON_BYTES 256

struct command {
    bool is_library;
    size_t count;
    struct resp_slice words[TRANSFER_MOST_WORDS];
};

struct import {
    struct transfer transfer; /* first */
    struct connection *connection;
    const char *address;
    uint64_t bulk_bytes;      /* the server closes a connection that sends a longer word */
    uint64_t db;              /* that was selected last */
    char no_db[REASON_BYTES]; /* why that has failed, or empty */
    struct command batch[BATCH_COMMANDS];
    size_t count, bytes; /* of the batch */
    struct arena words;  /* of the batch */
};

/* ---- batches --------------------------------------------------------------------------------- */

/* True for errors that say nothing against the key itself. */
static bool is_passing(struct resp_slice error) {
    static const char *const codes[] = {"NOQUORUM ", "UNKNOWN ", "OVERLOADED ", "CLUSTERDOWN ",
                                        "TRYAGAIN ", "LOADING ", "DISKFULL ",   "BUSY "};
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        if (resp_slice_begins(error, codes[i])) {
            return true;
        }
    }
    return false;
}

static void note_reply(struct import *import, const struct command *command,
                       const struct reply *reply) {
    struct transfer *transfer = &import->transfer;
    const char *error = (const char *)reply->text.data;
    if (reply->type != REPLY_ERROR) {
        transfer->libraries += command->is_library;
        transfer->keys += !command->is_library;
    } else if (command->is_library) {
        transfer_leave_library(transfer, command->words[command->count - 1], error);
    } else {
        transfer_leave_key(transfer, import->db, command->words[1],
                           resp_slice_begins(reply->text, "BUSYKEY ")
                               ? "the key exists already; --replace overwrites it"
                               : error);
    }
}

/* Sends the batch, and keeps in it what is to be sent again; `error` then says why. */
static void try_batch(struct import *import, char error[REASON_BYTES]) {
    size_t kept = 0;
    for (size_t i = 0; i < import->count; i++) {
        connection_send(import->connection, import->batch[i].count, import->batch[i].words);
    }
    for (size_t i = 0; i < import->count; i++) {
        const struct reply *reply = connection_receive(import->connection);
        if (reply != NULL && reply->type == REPLY_ERROR && is_passing(reply->text)) {
            snprintf(error, REASON_BYTES, "%s", (const char *)reply->text.data);
            import->batch[kept++] = import->batch[i];
        } else if (reply != NULL) {
            note_reply(import, &import->batch[i], reply);
        }
    }
    import->count = kept;
}

static void send_batch(struct import *import) {
    char error[REASON_BYTES] = "";
    try_batch(import, error);
    for (unsigned pauses = 0; import->count > 0 && pauses < MOST_PAUSES; pauses++) {
        unsigned ms = (unsigned)FIRST_PAUSE_MS << pauses;
        sleep(ms / 1000);
        usleep(ms % 1000 * 1000);
        try_batch(import, error);
    }
    if (transfer_is_connected(&import->transfer, import->connection) && import->count > 0) {
        transfer_fail(&import->transfer, "%s does not take writes: %s", import->address, error);
    }
    import->count = import->bytes = 0;
    arena_reset(&import->words);
}

static void add_command(struct import *import, struct command command) {
    for (size_t i = 0; i < command.count; i++) {
        struct resp_slice *word = &command.words[i];
        word->data = arena_copy(&import->words, word->data, word->len);
        import->bytes += word->len;
        if (word->data == NULL) {
            transfer_fail(&import->transfer, "%s", rd_err_text(RD_ENOMEM));
            return;
        }
    }
    import->batch[import->count++] = command;
    if (import->count == BATCH_COMMANDS || import->bytes >= BATCH_BYTES) {
        send_batch(import);
    }
}

/* ---- keys and libraries ---------------------------------------------------------------------- */

static void select_db(struct import *import, uint64_t db) {
    char number[TRANSFER_NUMBER_BYTES];
    send_batch(import);
    transfer_number(number, db);
    const struct reply *reply = connection_call(import->connection, "SELECT", number, NULL);
    import->db = db;
    import->no_db[0] = 0;
    if (reply != NULL && reply->type == REPLY_ERROR) {
        snprintf(import->no_db, sizeof import->no_db, "its database cannot be selected: %s",
                 (const char *)reply->text.data);
    }
}

/* The id of a module's type has nine characters of six bits each, and ten bits of version. */
static void explain_module(struct resp_slice payload, char reason[REASON_BYTES]) {
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    struct rdb_reader reader = {payload.data + 1, payload.len - 1};
    char name[10] = "";
    uint64_t id = 0;
    (void)rdb_read_count(&reader, &id);
    for (unsigned i = 0; i < 9; i++) {
        name[i] = digits[id >> (58 - 6 * i) & 63];
    }
    snprintf(reason, REASON_BYTES, "its type %s belongs to a module, and Redynamo has none", name);
}

/* False, with the reason: it is of no use to send a word of that length. */
static bool fits(const struct import *import, uint64_t bytes, char reason[REASON_BYTES]) {
    if (bytes > import->bulk_bytes) {
        snprintf(reason, REASON_BYTES,
                 "it has %" PRIu64 " bytes, and the server's proto-max-bulk-len is %" PRIu64, bytes,
                 import->bulk_bytes);
    }
    return bytes <= import->bulk_bytes;
}

static void take_key(struct transfer *transfer, const struct transfer_key *key) {
    struct import *import = (struct import *)transfer;
    char reason[REASON_BYTES] = "";
    if (key->db != import->db) {
        select_db(import, key->db);
    }
    if (import->no_db[0] != 0) {
        snprintf(reason, sizeof reason, "%s", import->no_db);
    } else if (key->payload.data[0] == RDB_MODULE) {
        explain_module(key->payload, reason);
    } else if (key->payload.data[0] == RDB_ARRAY) {
        snprintf(reason, sizeof reason, "it is an array, a type that Redynamo does not have");
    } else if (fits(import, key->name.len, reason) && fits(import, key->longest_bytes, reason) &&
               fits(import, key->payload.len, reason)) {
        char time[TRANSFER_NUMBER_BYTES];
        struct command command = {0};
        command.count = transfer_restore_words(transfer, key, time, command.words);
        add_command(import, command);
        return;
    }
    transfer_leave_key(transfer, key->db, key->name, reason);
}

static void take_library(struct transfer *transfer, struct resp_slice code) {
    struct import *import = (struct import *)transfer;
    struct command command = {.is_library = true};
    char reason[REASON_BYTES];
    if (fits(import, code.len, reason)) {
        command.count = transfer_load_words(transfer, code, command.words);
        add_command(import, command);
    } else {
        transfer_leave_library(transfer, code, reason);
    }
}

/* ---- the command ----------------------------------------------------------------------------- */

static uint64_t ask_bulk_bytes(struct connection *connection) {
    uint64_t bytes = DEFAULT_BULK_BYTES;
    const struct reply *reply =
        connection_call(connection, "CONFIG", "GET", "proto-max-bulk-len", NULL);
    if (reply != NULL && reply->count == 2) {
        (void)text_u64((const char *)reply->items[1].text.data, reply->items[1].text.len, &bytes);
    }
    return bytes;
}

enum tool_status tool_import(int count, char **args) {
    struct import import = {
        .transfer = {.take_key = take_key, .take_library = take_library, .list = stdout}};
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
            import.transfer.replace = true;
        } else if (strcmp(arg, "--to") == 0 && at < count) {
            to.address = args[at++];
        } else if (strcmp(arg, "--from") == 0 && at < count) {
            from.address = args[at++];
        } else if (arg[0] != '-' && path == NULL) {
            path = arg;
        } else {
            return TOOL_USAGE;
        }
    }
    if (to.address == NULL || (path == NULL) == (from.address == NULL)) {
        return TOOL_USAGE;
    }
    import.address = to.address;
    import.connection = connection_open(&to);
    if (transfer_is_connected(&import.transfer, import.connection)) {
        import.bulk_bytes = ask_bulk_bytes(import.connection);
        if (path != NULL) {
            transfer_from_file(&import.transfer, path);
        } else {
            transfer_from_server(&import.transfer, &from);
        }
        send_batch(&import);
    }
    connection_close(&import.connection);
    arena_free(&import.words);
    return transfer_end(&import.transfer, "Imported");
}
