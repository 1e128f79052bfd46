/* redynamo-tools export: writes the keys and functions of a cluster as commands for
 * redis-cli --pipe, or as an RDB file.
 *
 * Redis and Valkey do not read each other's payloads of hashes whose fields expire. Such a hash is
 * written as a plain one, followed by HPEXPIREAT, which both have. Nor do all of them read the same
 * listpacks: a stream that has none which all read is written as XADDs. For what only
 * the newest Redis has of a stream see stream_extras.h.
 *
 * A pipe goes on after an error. If the server lacks a database, the commands behind its SELECT run
 * in another one. So outside database 0 a key is written under a name of the export's own, and gets
 * its name from a COPY that names the database.
 *
 * No command follows an RDB file, and a server refuses all of it for one key that it cannot read.
 * So each key is fitted to the server that the user names (payload_fit.h). */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/bounds.h"
#include "base/hash.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/rdb/rdb_module.h"
#include "exec/types/rdb/rdb_types.h"
#include "replication/values/ring/database.h"
#include "tools/export/snapshot_keys.h"
#include "tools/local_node.h"
#include "tools/options.h"
#include "tools/transfer/library_fit.h"
#include "tools/transfer/payload_fit.h"
#include "tools/transfer/pieces.h"
#include "tools/transfer/rdb_writer.h"
#include "tools/transfer/stream_extras.h"

#define ASIDE_PREFIX "redynamo-export:"
#define WRITE_BYTES 65536
#define BULK_BYTES ((uint64_t)16 << 20) /* any Redynamo, and Redis, take that by default */
#define REDIS_DATABASES 16              /* by default */

struct export {
    struct transfer transfer; /* first */
    uint64_t db;              /* of the last key */
    struct buf out;
    uint64_t keys, libraries; /* that are counted when `out` has been written */
    uint64_t id;              /* random, so that two pipes to one server share no name */
    bool writes_rdb;
    struct payload_server server;
    struct library_fit library_fit;
    struct rdb_writer rdb;
    uint64_t documents;       /* in that file */
    uint64_t unfit;           /* keys and libraries that were read, but the server would not take */
    bool has_left_standalone; /* the user was told that DATABASE_STANDALONE is left out */
};

static void flush(struct export *export) {
    while (buf_len(&export->out) > 0 && transfer_goes_on(&export->transfer)) {
        ssize_t written = write(STDOUT_FILENO, buf_data(&export->out), buf_len(&export->out));
        if (written < 0) {
            transfer_fail(&export->transfer, "cannot write the output: %s", strerror(errno));
        } else {
            buf_consume(&export->out, (size_t)written);
        }
    }
    if (transfer_goes_on(&export->transfer)) {
        export->transfer.keys += export->keys;
        export->transfer.libraries += export->libraries;
    }
    export->keys = export->libraries = 0;
}

static void enter_database(struct export *export, uint64_t db) {
    if (db != export->db && db >= REDIS_DATABASES) {
        transfer_say(&export->transfer,
                     "Database %" PRIu64
                     " has keys. Give Redis more databases than that before you "
                     "load them: else %s.",
                     db, export->writes_rdb ? "it refuses the file" : "it refuses these keys");
    }
    export->db = db;
}

static void leave_unfit(struct export *export, const struct transfer_key *key, const char *reason) {
    transfer_leave_key(&export->transfer, key->db, key->name, reason);
    export->unfit++;
}

/* ---- commands -------------------------------------------------------------------------------- */

static void put_command(struct export *export, size_t count, const struct resp_slice *words) {
    if (connection_encode(&export->out, count, words) != RD_OK) {
        transfer_fail(&export->transfer, "%s", rd_err_text(RD_ENOMEM));
    }
    if (buf_len(&export->out) >= WRITE_BYTES) {
        flush(export);
    }
}

static void put_restore(struct export *export, const struct transfer_key *key) {
    char time[TRANSFER_NUMBER_BYTES];
    struct resp_slice words[TRANSFER_MOST_WORDS];
    put_command(export, transfer_restore_words(&export->transfer, key, time, words), words);
}

static void put_field_time(struct export *export, struct resp_slice key,
                           const struct element *field) {
    char time[TRANSFER_NUMBER_BYTES];
    const struct resp_slice words[] = {
        resp_slice_text("HPEXPIREAT"),
        key,
        transfer_number(time, least(field->expires_ms, PIECE_LATEST_FIELD_MS)),
        resp_slice_text("FIELDS"),
        resp_slice_text("1"),
        field->name};
    put_command(export, sizeof words / sizeof words[0], words);
}

static enum rd_err put_timed_hash(struct export *export, struct transfer_key key) {
    struct elements timed;
    struct buf payload = {0};
    elements_init(&timed, KIND_STRING, 0);
    enum rd_err err = rdb_restore_elements(key.payload, TRANSFER_MOST_STRING_BYTES, &timed);
    err = err == RD_OK ? payload_fit_plain_hash(&timed, &payload) : err;
    if (err == RD_OK) {
        key.payload = resp_slice_of(&payload);
        put_restore(export, &key);
    }
    for (uint32_t i = 0; err == RD_OK && i < elements_count(&timed); i++) {
        if (elements_at(&timed, i)->expires_ms != 0) {
            put_field_time(export, key.name, elements_at(&timed, i));
        }
    }
    buf_free(&payload);
    elements_free(&timed);
    return err;
}

static enum rd_err put_whole(struct export *export, const struct transfer_key *key) {
    if (key->payload.len > 0 && key->payload.data[0] == RDB_HASH_TIMED) {
        return put_timed_hash(export, *key);
    }
    put_restore(export, key);
    return RD_OK;
}

static enum rd_err put_pieces(struct export *export, struct transfer_key key) {
    struct elements elements;
    struct pieces pieces = {.name = key.name,
                            .expires_ms = key.expires_ms,
                            .elements = &elements,
                            .has_no_scripts = true};
    struct buf first = {0};
    elements_init(&elements, KIND_STRING, 0);
    enum rd_err err = rdb_restore_elements(key.payload, TRANSFER_MOST_STRING_BYTES, &elements);
    err = err == RD_OK ? pieces_first(&pieces, BULK_BYTES, &first) : err;
    key.payload = resp_slice_of(&first);
    err = err == RD_OK ? put_whole(export, &key) : err;
    for (size_t count; err == RD_OK && (count = pieces_next(&pieces)) > 0;) {
        put_command(export, count, pieces.words);
    }
    err = err == RD_OK ? pieces.err : err;
    buf_free(&first);
    pieces_free(&pieces);
    elements_free(&elements);
    return err;
}

static enum rd_err put_key(struct export *export, const struct transfer_key *key) {
    return pieces_are_due(key->payload) || payload_fit_is_unportable(key->payload)
               ? put_pieces(export, *key)
               : put_whole(export, key);
}

static enum rd_err put_stream_with_extras(struct export *export, struct transfer_key key) {
    struct buf plain = {0};
    struct buf commands = {0};
    enum rd_err err = stream_extras_split(key.name, key.payload, &plain, &commands);
    key.payload = resp_slice_of(&plain);
    err = err == RD_OK ? put_key(export, &key) : err;
    err = err == RD_OK ? buf_append(&export->out, buf_data(&commands), buf_len(&commands)) : err;
    buf_free(&plain);
    buf_free(&commands);
    return err;
}

static enum rd_err put_any(struct export *export, const struct transfer_key *key) {
    return stream_extras_are_in(key->payload) ? put_stream_with_extras(export, *key)
                                              : put_key(export, key);
}

static enum rd_err put_in_database(struct export *export, const struct transfer_key *key) {
    char number[TRANSFER_NUMBER_BYTES];
    char name[sizeof ASIDE_PREFIX + TRANSFER_NUMBER_BYTES];
    struct transfer_key aside = *key;
    const struct resp_slice db = transfer_number(number, key->db);
    if (key->db != export->db) {
        enter_database(export, key->db);
        put_command(export, 2, (struct resp_slice[]){resp_slice_text("SELECT"), db});
    }
    if (key->db == 0) {
        return put_any(export, key);
    }
    (void)snprintf(name, sizeof name, ASIDE_PREFIX "%" PRIx64, export->id);
    aside.name = resp_slice_text(name);
    const struct resp_slice copy[] = {
        resp_slice_text("COPY"), aside.name, key->name,
        resp_slice_text("DB"),   db,         resp_slice_text("REPLACE")};
    const enum rd_err err = put_any(export, &aside);
    if (err == RD_OK) {
        put_command(export, sizeof copy / sizeof copy[0], copy);
    }
    put_command(export, 2, (struct resp_slice[]){resp_slice_text("UNLINK"), aside.name});
    return err;
}

/* ---- an RDB file ----------------------------------------------------------------------------- */

static void put_in_file(struct export *export, struct transfer_key key) {
    struct transfer *transfer = &export->transfer;
    struct fitted fitted = {0};
    if (export->server.may_misread && payload_fit_is_unportable(key.payload)) {
        leave_unfit(export, &key,
                    "this stream has a string of a length that Redis 8.8.0 to 8.8.4, 8.10.0 to "
                    "8.10.3 and Valkey 9.1.0 to 9.1.2 misread in a file; name another release with "
                    "--for, or export without --rdb");
        return;
    }
    enter_database(export, key.db);
    enum rd_err err = payload_fit(key.payload, export->rdb.version, &fitted);
    key.payload = buf_len(&fitted.payload) > 0 ? resp_slice_of(&fitted.payload) : key.payload;
    err = err == RD_OK ? rdb_writer_key(&export->rdb, &key, &export->out) : err;
    if (err == RD_OK) {
        export->keys++;
        export->documents += rdb_module_kind(key.payload) == KIND_JSON;
    } else if (err != RD_EEXIST) { /* SCAN may find a key twice */
        transfer_stop_at_key(transfer, key.db, key.name, rd_err_text(err));
    }
    if (err == RD_OK && fitted.loss != NULL) {
        transfer_list_key(transfer, key.db, key.name, fitted.loss);
        transfer->others_left_out++;
    }
    buf_free(&fitted.payload);
    if (buf_len(&export->out) >= WRITE_BYTES) {
        flush(export);
    }
}

static void put_library_in_file(struct export *export, struct resp_slice code) {
    const char *flaw = NULL;
    enum rd_err err = library_fit_add(&export->library_fit, code, &flaw);
    if (err == RD_OK && flaw != NULL) {
        transfer_leave_library(&export->transfer, code, flaw);
        export->unfit++;
        return;
    }
    err = err == RD_OK ? rdb_writer_library(&export->rdb, code, &export->out) : err;
    if (err != RD_OK) {
        transfer_fail(&export->transfer, "%s", rd_err_text(err));
    }
    export->libraries++;
}

/* A file that lacks keys through a fault gets no end, so that no server takes it for all data. */
static void end_file(struct export *export) {
    struct transfer *transfer = &export->transfer;
    if (transfer->left_out > export->unfit) {
        transfer_fail(transfer, "some of the listed keys could not be read; mend that, and export "
                                "again");
    }
    if (rdb_writer_end(&export->rdb, &export->out) != RD_OK) {
        transfer_fail(transfer, "%s", rd_err_text(RD_ENOMEM));
    }
    flush(export);
    if (!transfer_goes_on(transfer)) {
        transfer_say(transfer, "The file is incomplete, and no server will load it.");
    } else if (export->documents > 0) {
        transfer_say(transfer,
                     "JSON documents in the file: %" PRIu64
                     ". A server without a JSON module refuses all of it.",
                     export->documents);
    }
}

/* ---- both ------------------------------------------------------------------------------------ */

/* Redis refuses to select that number, and would put the keys into the database before it. */
static void leave_standalone(struct export *export) {
    if (!export->has_left_standalone) {
        transfer_leave_other(&export->transfer, "database", "0 (standalone)",
                             "Redis has only one database 0; export from standalone-port to get "
                             "this one");
        export->has_left_standalone = true;
    }
}

static void take_key(struct transfer *transfer, const struct transfer_key *key) {
    struct export *export = (struct export *)transfer;
    if (key->db == DATABASE_STANDALONE) {
        leave_standalone(export);
        return;
    }
    if (rdb_module_kind(key->payload) == KIND_BLOOM) {
        leave_unfit(export, key,
                    "it is a Bloom filter, whose bits lie differently in Redis: add its "
                    "items again");
        return;
    }
    if (export->writes_rdb) {
        put_in_file(export, *key);
        return;
    }
    const enum rd_err err = put_in_database(export, key);
    if (err == RD_OK) {
        export->keys++;
    } else {
        transfer_leave_key(transfer, key->db, key->name, rd_err_text(err));
    }
}

static void take_library(struct transfer *transfer, struct resp_slice code) {
    struct resp_slice words[TRANSFER_MOST_WORDS];
    struct export *export = (struct export *)transfer;
    if (export->writes_rdb) {
        put_library_in_file(export, code);
    } else {
        put_command(export, transfer_load_words(transfer, code, words), words);
        export->libraries++;
    }
}

enum tool_status tool_export(int count, char **args) {
    struct export export = {
        .transfer = {
            .take_key = take_key, .take_library = take_library, .list = stderr, .replace = true}};
    struct connection_options from = {.password = getenv("REDISCLI_AUTH")};
    struct local_node local;
    const char *server = NULL;
    const char *database = NULL;
    const struct option_row rows[] = {
        {"from", .text = &from.address}, {"rdb", .flag = &export.writes_rdb},
        {"for", .text = &server},        {"db", .text = &database},
        OPTIONS_OF_LOGIN("", from),      {0}};
    if (options_read(rows, 0, count, args) < 0 || !local_node_fill_in(&local, "--from", &from)) {
        return TOOL_USAGE;
    }
    if (!payload_fit_server(server, &export.server) || (server != NULL && !export.writes_rdb)) {
        fprintf(stderr, "redynamo-tools: --for goes with --rdb, and names the server that will "
                        "load the file, from Redis 7.0 on: such as redis-8.2 or valkey-9\n");
        return TOOL_USAGE;
    }
    if (isatty(STDOUT_FILENO)) {
        fprintf(stderr, "redynamo-tools: the output is binary; send it to a file, or to "
                        "redis-cli --pipe\n");
        return TOOL_USAGE;
    }
    export.rdb.version = export.server.version;
    export.library_fit.has_server_name = export.server.is_valkey_8;
    hash_random_bytes(&export.id, sizeof export.id);
    const struct server_source source = {
        .transfer = &export.transfer, .options = &from, .hand_snapshot = snapshot_keys_hand};
    if (database != NULL) {
        transfer_from_database(source, database);
    } else {
        transfer_from_server(source);
    }
    if (export.writes_rdb) {
        end_file(&export);
    } else {
        flush(&export);
    }
    library_fit_free(&export.library_fit);
    rdb_writer_free(&export.rdb);
    buf_free(&export.out);
    return transfer_end(&export.transfer, "Exported");
}
