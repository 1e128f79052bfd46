/* Payloads for other servers; see payload_fit.h. */
#include "tools/transfer/payload_fit.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/rdb/rdb_packed.h"
#include "replication/values/stream/stream.h"
#include "tools/transfer/stream_extras.h"
#include "tools/transfer/transfer.h"

/* The first release that reads each version; the newest come first. */
static const struct {
    const char *prefix;
    unsigned long major, minor;
    unsigned version;
} releases[] = {{"redis-", 8, 8, RDB_VERSION_8_8},     {"redis-", 8, 6, RDB_VERSION_8_6},
                {"redis-", 7, 4, RDB_VERSION_TIMED},   {"redis-", 7, 0, RDB_VERSION_WRITTEN},
                {"valkey-", 9, 0, RDB_VERSION_VALKEY}, {"valkey-", 7, 0, RDB_VERSION_WRITTEN}};

unsigned payload_fit_version(const char *server) {
    const char *number = server + strcspn(server, "0123456789");
    if (number[strspn(number, "0123456789.")] != 0) {
        return 0;
    }
    char *end = NULL;
    const unsigned long major = strtoul(number, &end, 10);
    const unsigned long minor = *end == '.' ? strtoul(end + 1, NULL, 10) : 0;
    for (size_t i = 0; i < sizeof releases / sizeof *releases; i++) {
        const size_t len = strlen(releases[i].prefix);
        if (strncasecmp(server, releases[i].prefix, len) == 0 && number == server + len &&
            (major != releases[i].major ? major > releases[i].major : minor >= releases[i].minor)) {
            return releases[i].version;
        }
    }
    return 0;
}

/* ---- hashes ---------------------------------------------------------------------------------- */

enum rd_err payload_fit_plain_hash(struct elements *hash, struct buf *out) {
    struct elements plain;
    enum rd_err err = RD_OK;
    elements_init(&plain, KIND_HASH, 0);
    for (uint32_t i = 0; err == RD_OK && i < elements_count(hash); i++) {
        const struct element *field = elements_at(hash, i);
        err = elements_put(&plain, field->name, field->value, 0);
    }
    err = err == RD_OK ? rdb_dump_elements(&plain, out) : err;
    elements_free(&plain);
    return err;
}

static enum rd_err dump_valkey_hash(struct elements *hash, struct buf *out) {
    static const uint8_t type = RDB_HASH_TIMED_VALKEY;
    enum rd_err err = buf_append(out, &type, 1);
    err = err == RD_OK ? rdb_put_count(out, elements_count(hash)) : err;
    for (uint32_t i = 0; err == RD_OK && i < elements_count(hash); i++) {
        const struct element *field = elements_at(hash, i);
        uint8_t time[8];
        rdb_put_le(time, field->expires_ms != 0 ? field->expires_ms : UINT64_MAX, sizeof time);
        err = rdb_put_string(out, field->name.data, field->name.len);
        err = err == RD_OK ? rdb_put_string(out, field->value.data, field->value.len) : err;
        err = err == RD_OK ? buf_append(out, time, sizeof time) : err;
    }
    return err == RD_OK ? rdb_close_as(out, 0, RDB_VERSION_VALKEY) : err;
}

static enum rd_err fit_hash(struct resp_slice payload, unsigned version, struct fitted *out) {
    struct elements hash;
    elements_init(&hash, KIND_STRING, 0);
    enum rd_err err = rdb_restore_elements(payload, TRANSFER_MOST_STRING_BYTES, &hash);
    if (err == RD_OK && version == RDB_VERSION_VALKEY) {
        err = dump_valkey_hash(&hash, &out->payload);
    } else if (err == RD_OK) {
        out->loss = "the file has it without the TTLs of its fields; those need --for redis-7.4 or "
                    "--for valkey-9, or later";
        err = payload_fit_plain_hash(&hash, &out->payload);
    }
    elements_free(&hash);
    return err;
}

/* ---- streams --------------------------------------------------------------------------------- */

static bool is_portable(const struct elements *stream) {
    for (uint32_t i = stream_first(stream); i < elements_count(stream); i++) {
        struct stream_strings strings;
        struct resp_slice string;
        bool is_open = stream_strings_open(elements_at(stream, i)->value, &strings);
        while (is_open && stream_strings_next(&strings, &string)) {
            if (!rdb_listpack_is_portable(string.len)) {
                return false;
            }
        }
    }
    return true;
}

bool payload_fit_is_unportable(struct resp_slice payload) {
    struct elements stream;
    if (payload.len == 0 || !rdb_is_stream(payload.data[0])) {
        return false;
    }
    elements_init(&stream, KIND_STRING, 0);
    const bool is_read =
        rdb_restore_elements(payload, TRANSFER_MOST_STRING_BYTES, &stream) == RD_OK;
    const bool is_unportable = !is_read || !is_portable(&stream);
    elements_free(&stream);
    return is_unportable;
}

static enum rd_err fit_stream(struct resp_slice payload, struct fitted *out) {
    struct buf commands = {0};
    const enum rd_err err =
        stream_extras_split(resp_slice_text(""), payload, &out->payload, &commands);
    buf_free(&commands);
    out->loss = "the file has it without what IDMP and XNACK have noted; that needs --for "
                "redis-8.8, or later";
    return err;
}

enum rd_err payload_fit(struct resp_slice payload, unsigned version, struct fitted *out) {
    const bool is_timed_hash = payload.data[0] == RDB_HASH_TIMED;
    if ((!is_timed_hash && !stream_extras_are_in(payload)) ||
        (version != RDB_VERSION_VALKEY && version >= rdb_version(payload.data, payload.len))) {
        return RD_OK;
    }
    return is_timed_hash ? fit_hash(payload, version, out) : fit_stream(payload, out);
}
