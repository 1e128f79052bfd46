/* redynamo-tools export: writes the keys and functions of a cluster as commands for
 * redis-cli --pipe.
 *
 * Redis and Valkey do not read each other's payloads of hashes whose fields expire. Such a hash is
 * written as a plain one, followed by HPEXPIREAT, which both have. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/values/rdb_collection.h"
#include "server/values/rdb_types.h"
#include "tools/transfer.h"

#define PIECE_BYTES 65536
#define MOST_STRING_BYTES ((uint64_t)512 << 20)

struct export {
    struct transfer transfer; /* first */
    uint64_t db;              /* that the commands so far have selected */
    struct buf out;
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
}

static void put_command(struct export *export, size_t count, const struct resp_slice *words) {
    if (connection_encode(&export->out, count, words) != RD_OK) {
        transfer_fail(&export->transfer, "%s", rd_err_text(RD_ENOMEM));
    }
    if (buf_len(&export->out) >= PIECE_BYTES) {
        flush(export);
    }
}

static void put_restore(struct export *export, const struct transfer_key *key) {
    char number[TRANSFER_NUMBER_BYTES];
    struct resp_slice words[TRANSFER_MOST_WORDS] = {resp_slice_text("SELECT")};
    if (key->db != export->db) {
        export->db = key->db;
        words[1] = transfer_number(number, key->db);
        put_command(export, 2, words);
    }
    put_command(export, transfer_restore_words(&export->transfer, key, number, words), words);
    export->transfer.keys++;
}

static void put_field_time(struct export *export, struct resp_slice key,
                           const struct element *field) {
    char time[TRANSFER_NUMBER_BYTES];
    const struct resp_slice words[] = {resp_slice_text("HPEXPIREAT"),
                                       key,
                                       transfer_number(time, field->expires_ms),
                                       resp_slice_text("FIELDS"),
                                       resp_slice_text("1"),
                                       field->name};
    put_command(export, sizeof words / sizeof words[0], words);
}

static enum rd_err put_timed_hash(struct export *export, struct transfer_key key) {
    struct elements timed;
    struct elements plain;
    struct buf payload = {0};
    elements_init(&timed, KIND_STRING, 0);
    elements_init(&plain, KIND_HASH, 0);
    enum rd_err err = rdb_restore_elements(key.payload, MOST_STRING_BYTES, &timed);
    for (uint32_t i = 0; err == RD_OK && i < elements_count(&timed); i++) {
        const struct element *field = elements_at(&timed, i);
        err = elements_add(&plain, field->name, field->value, 0);
    }
    err = err == RD_OK ? rdb_dump_elements(&plain, &payload) : err;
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
    elements_free(&plain);
    elements_free(&timed);
    return err;
}

static void take_key(struct transfer *transfer, const struct transfer_key *key) {
    enum rd_err err = RD_OK;
    if (key->payload.data[0] == RDB_HASH_TIMED) {
        err = put_timed_hash((struct export *)transfer, *key);
    } else {
        put_restore((struct export *)transfer, key);
    }
    if (err != RD_OK) {
        transfer_leave_key(transfer, key->db, key->name, rd_err_text(err));
    }
}

static void take_library(struct transfer *transfer, struct resp_slice code) {
    struct resp_slice words[TRANSFER_MOST_WORDS];
    put_command((struct export *)transfer, transfer_load_words(transfer, code, words), words);
    transfer->libraries++;
}

enum tool_status tool_export(int count, char **args) {
    struct export export = {
        .transfer = {
            .take_key = take_key, .take_library = take_library, .list = stderr, .replace = true}};
    struct connection_options from = {.password = getenv("REDISCLI_AUTH")};
    for (int at = 0; at < count;) {
        if (strcmp(args[at], "--from") == 0 && at + 1 < count) {
            from.address = args[at + 1];
            at += 2;
        } else if (!connection_take_option(&from, "--", count, args, &at)) {
            return TOOL_USAGE;
        }
    }
    if (from.address == NULL) {
        return TOOL_USAGE;
    }
    if (isatty(STDOUT_FILENO)) {
        fprintf(stderr, "redynamo-tools: the output is binary; send it to a file, or to "
                        "redis-cli --pipe\n");
        return TOOL_USAGE;
    }
    transfer_from_server(&export.transfer, &from);
    flush(&export);
    buf_free(&export.out);
    return transfer_end(&export.transfer, "Exported");
}
