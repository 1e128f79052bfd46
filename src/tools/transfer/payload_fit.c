/* Payloads for other servers; see payload_fit.h. */
#include "tools/transfer/payload_fit.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/bounds.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/rdb/rdb_packed.h"
#include "replication/values/stream/stream.h"
#include "tools/transfer/pieces.h"
#include "tools/transfer/stream_extras.h"
#include "tools/transfer/transfer.h"

/* Releases as numbers that compare as they do. */
#define PART_END 1000U
#define RELEASE(major, minor, patch) (((major) * PART_END + (minor)) * PART_END + (patch))

/* The first release that reads each version; the newest come first. */
static const struct {
    bool is_valkey;
    unsigned first, version;
} formats[] = {
    {false, RELEASE(8, 8, 0), RDB_VERSION_8_8},   {false, RELEASE(8, 6, 0), RDB_VERSION_8_6},
    {false, RELEASE(7, 4, 0), RDB_VERSION_TIMED}, {false, RELEASE(7, 0, 0), RDB_VERSION_WRITTEN},
    {true, RELEASE(9, 0, 0), RDB_VERSION_VALKEY}, {true, RELEASE(7, 0, 0), RDB_VERSION_WRITTEN}};

/* The releases that misread some listpacks (rdb_listpack_is_portable), by their release notes. */
static const struct {
    bool is_valkey;
    unsigned first, last;
} misreaders[] = {{false, RELEASE(8, 8, 0), RELEASE(8, 8, 4)},
                  {false, RELEASE(8, 10, 0), RELEASE(8, 10, 3)},
                  {true, RELEASE(9, 1, 0), RELEASE(9, 1, 2)}};

/* Reads "8", "8.2" or "8.2.1" as the first and the last release that it may mean. */
static bool read_releases(const char *text, unsigned *first, unsigned *last) {
    *first = *last = 0;
    for (int part = 0; part < 3; part++) {
        const bool is_given = part == 0 || *text == '.';
        text += part > 0 && is_given;
        const size_t len = is_given ? strspn(text, "0123456789") : 0;
        if (is_given && (len == 0 || len > 3)) {
            return false;
        }
        const unsigned number = is_given ? (unsigned)strtoul(text, NULL, 10) : 0;
        *first = *first * PART_END + number;
        *last = *last * PART_END + (is_given ? number : PART_END - 1);
        text += len;
    }
    return *text == 0;
}

bool payload_fit_server(const char *name, struct payload_server *out) {
    unsigned first = 0;
    unsigned last = 0;
    if (name == NULL) {
        *out = (struct payload_server){.version = RDB_VERSION_WRITTEN, .may_misread = true};
        return true;
    }
    const bool is_valkey = strncasecmp(name, "valkey-", strlen("valkey-")) == 0;
    if ((!is_valkey && strncasecmp(name, "redis-", strlen("redis-")) != 0) ||
        !read_releases(strchr(name, '-') + 1, &first, &last)) {
        return false;
    }
    *out = (struct payload_server){.is_valkey_8 = is_valkey && first >= RELEASE(8, 0, 0)};
    for (size_t i = 0; i < sizeof formats / sizeof *formats && out->version == 0; i++) {
        if (formats[i].is_valkey == is_valkey && first >= formats[i].first) {
            out->version = formats[i].version;
        }
    }
    for (size_t i = 0; i < sizeof misreaders / sizeof *misreaders; i++) {
        out->may_misread |= misreaders[i].is_valkey == is_valkey && first <= misreaders[i].last &&
                            last >= misreaders[i].first;
    }
    return out->version != 0;
}

/* ---- hashes ---------------------------------------------------------------------------------- */

/* No field expires after `latest_ms`; 0: none expires. */
static enum rd_err dump_hash(struct elements *hash, uint64_t latest_ms, struct buf *out) {
    struct elements copy;
    enum rd_err err = RD_OK;
    elements_init(&copy, KIND_HASH, 0);
    for (uint32_t i = 0; err == RD_OK && i < elements_count(hash); i++) {
        const struct element *field = elements_at(hash, i);
        err = elements_put(&copy, field->name, field->value, least(field->expires_ms, latest_ms));
    }
    err = err == RD_OK ? rdb_dump_elements(&copy, out) : err;
    elements_free(&copy);
    return err;
}

enum rd_err payload_fit_plain_hash(struct elements *hash, struct buf *out) {
    return dump_hash(hash, 0, out);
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
    } else if (err == RD_OK && version >= RDB_VERSION_TIMED) {
        err = dump_hash(&hash, PIECE_LATEST_FIELD_MS, &out->payload);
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
    if (payload.data[0] == RDB_HASH_TIMED) {
        return fit_hash(payload, version, out);
    }
    const bool is_read =
        version != RDB_VERSION_VALKEY && version >= rdb_version(payload.data, payload.len);
    return stream_extras_are_in(payload) && !is_read ? fit_stream(payload, out) : RD_OK;
}
