/* An RDB file, one key after the other; see rdb_file.h.
 *
 * The file: "REDIS" and four digits of version, or "VALKEY" and three; records, each of which
 * begins with a type (rdb_types.h) or one of the codes below; END; a CRC-64 of all that, or zeros.
 * After a failure every read gives zero, so all loops end. */
#include "tools/transfer/rdb_file.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "exec/types/rdb/rdb_stream.h"
#include "replication/values/stream/stream.h"

#define HEAD_BYTES 9
#define CHECKSUM_BYTES 8
#define TIME_BYTES 8
#define NUMBER_BYTES 20 /* as text */
#define MARK_BYTES 40   /* hex digits that end a diskless transfer */
#define FIRST_VERSION 5 /* the first with a checksum, of Redis 2.6 */

enum {
    SLOT_SIZES = 244,
    LIBRARY = 245,
    MODULE_DATA = 247,
    IDLE_TIME = 248,
    FREQUENCY = 249,
    NOTE = 250,
    TABLE_SIZES = 251,
    EXPIRY_MS = 252,
    EXPIRY_S = 253,
    DATABASE = 254,
    END = 255
};

/* ---- pieces ---------------------------------------------------------------------------------- */

static const uint8_t *take(struct rdb_file *file, size_t bytes) {
    const uint8_t *at = file->failed ? NULL : rdb_take(&file->r, bytes);
    file->failed = at == NULL;
    return at;
}

static uint64_t number(struct rdb_file *file, size_t bytes) {
    const uint8_t *at = take(file, bytes);
    return at == NULL ? 0 : rdb_get_le(at, bytes);
}

static uint64_t count(struct rdb_file *file) {
    uint64_t found = 0;
    file->failed = file->failed || !rdb_read_count(&file->r, &found);
    return file->failed ? 0 : found;
}

static void skip_string(struct rdb_file *file) {
    uint64_t len = 0;
    file->failed = file->failed || !rdb_skip_string(&file->r, &len);
    file->longest_bytes = len > file->longest_bytes ? len : file->longest_bytes;
}

/* Passes over pieces, one for each letter of `form`: s string, c count, i id of a stream's entry,
 * t time or other 8 bytes, d number as text with a byte of length. */
static void skip(struct rdb_file *file, const char *form) {
    for (; *form != 0; form++) {
        if (*form == 's') {
            skip_string(file);
        } else if (*form == 'c') {
            (void)count(file);
        } else if (*form == 'd') {
            uint64_t len = number(file, 1);
            (void)take(file, len >= 253 ? 0 : len); /* those stand for NaN and the infinities */
        } else {
            (void)take(file, *form == 'i' ? STREAM_ID_BYTES : TIME_BYTES);
        }
    }
}

/* A count, and `form` as many times. */
static void skip_each(struct rdb_file *file, const char *form) {
    for (uint64_t left = count(file); left > 0 && !file->failed; left--) {
        skip(file, form);
    }
}

/* ---- values ---------------------------------------------------------------------------------- */

/* rdb_stream.h describes the format. */
static void skip_stream(struct rdb_file *file, uint8_t type) {
    skip_each(file, "ss");
    skip(file, type >= RDB_STREAM_7_0 ? "cccccccc" : "ccc");
    for (uint64_t groups = count(file); groups > 0 && !file->failed; groups--) {
        skip(file, type >= RDB_STREAM_7_0 ? "sccc" : "scc");
        skip_each(file, "itc");
        for (uint64_t consumers = count(file); consumers > 0 && !file->failed; consumers--) {
            skip(file, type >= RDB_STREAM_7_2 ? "stt" : "st");
            skip_each(file, "i");
        }
        if (type >= RDB_STREAM_8_8) {
            skip_each(file, "i");
        }
    }
    file->failed = file->failed || (type >= RDB_STREAM_8_6 && !rdb_skip_producers(&file->r));
}

/* The id has nine characters of six bits each, and ten bits of version. */
void rdb_file_module_name(struct rdb_reader value, char name[RDB_FILE_MODULE_BYTES]) {
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    uint64_t id = 0;
    (void)rdb_read_count(&value, &id);
    for (unsigned i = 0; i < RDB_FILE_MODULE_BYTES - 1; i++) {
        name[i] = digits[id >> (58 - 6 * i) & 63];
    }
    name[RDB_FILE_MODULE_BYTES - 1] = 0;
}

/* Pieces that each begin with what they are, up to a 0. False: all are the number 0, which is what
 * a module stores that has nothing. */
static bool skip_module_pieces(struct rdb_file *file) {
    enum { SIGNED = 1, UNSIGNED, FLOAT, DOUBLE, STRING };
    bool has_data = false;
    for (uint64_t what; (what = count(file)) != 0;) {
        file->failed = what > STRING;
        has_data |= (what != SIGNED && what != UNSIGNED) || count(file) != 0;
        skip(file, what == DOUBLE ? "t" : what == STRING ? "s" : "");
        (void)take(file, what == FLOAT ? sizeof(float) : 0);
    }
    return has_data;
}

/* How many elements; whether an index for inserts follows; of each its index, a tag, a value. */
static void skip_array(struct rdb_file *file) {
    enum { INTEGER = 1, DOUBLE = 2 };
    uint64_t left = count(file);
    skip(file, count(file) != 0 ? "c" : "");
    for (; left > 0 && !file->failed; left--) {
        skip(file, "c");
        uint64_t tag = count(file);
        skip(file, tag == INTEGER || tag == DOUBLE ? "t" : "s");
    }
}

/* False: the type is unknown. */
static bool skip_value(struct rdb_file *file, uint8_t type) {
    static const struct {
        const char *once, *each;
    } forms[] = {[RDB_STRING] = {"s", NULL},
                 [RDB_LIST] = {"", "s"},
                 [RDB_SET] = {"", "s"},
                 [RDB_ZSET_TEXT] = {"", "sd"},
                 [RDB_HASH] = {"", "ss"},
                 [RDB_ZSET] = {"", "st"},
                 [RDB_LIST_ZIPLIST] = {"s", NULL},
                 [RDB_SET_INTSET] = {"s", NULL},
                 [RDB_ZSET_ZIPLIST] = {"s", NULL},
                 [RDB_HASH_ZIPLIST] = {"s", NULL},
                 [RDB_LIST_ZIPLISTS] = {"", "s"},
                 [RDB_HASH_LISTPACK] = {"s", NULL},
                 [RDB_ZSET_LISTPACK] = {"s", NULL},
                 [RDB_LIST_LISTPACKS] = {"", "cs"},
                 [RDB_SET_LISTPACK] = {"s", NULL},
                 [RDB_HASH_TIMED_VALKEY] = {"", "sst"},
                 [RDB_HASH_TIMED] = {"t", "css"},
                 [RDB_HASH_TIMED_LISTPACK] = {"ts", NULL}};
    if (rdb_is_stream(type)) {
        skip_stream(file, type);
    } else if (type == RDB_MODULE) {
        skip(file, "c");
        (void)skip_module_pieces(file);
    } else if (type == RDB_ARRAY) {
        skip_array(file);
    } else if (type < sizeof forms / sizeof forms[0] && forms[type].once != NULL &&
               (type != RDB_HASH_TIMED_VALKEY || file->version >= RDB_VERSION_VALKEY)) {
        skip(file, forms[type].once);
        if (forms[type].each != NULL) {
            skip_each(file, forms[type].each);
        }
    } else {
        return false;
    }
    return true;
}

/* ---- records --------------------------------------------------------------------------------- */

__attribute__((format(printf, 2, 3))) static enum rd_err refuse(struct rdb_file *file,
                                                                const char *format, ...) {
    va_list args;
    va_start(args, format);
    vsnprintf(file->error, sizeof file->error, format, args);
    va_end(args);
    return RD_ECORRUPT;
}

static void read_note(struct rdb_file *file) {
    /* The name with its length, and 1 as a number of one byte. */
    file->is_aof_base |=
        resp_slice_begins((struct resp_slice){file->r.at, file->r.left}, "\010aof-base\300\001");
    bool is_stream_db =
        resp_slice_begins((struct resp_slice){file->r.at, file->r.left}, "\016repl-stream-db");
    skip(file, "s");
    struct rdb_reader value = file->r;
    struct blob *text = NULL;
    skip(file, "s");
    if (is_stream_db && !file->failed && rdb_read_string(&value, NUMBER_BYTES, &text) == RD_OK) {
        (void)text_u64((const char *)text->bytes, text->len, &file->stream_db);
        blob_unref(text);
    }
}

/* The id of a type; as one piece, whether it stands before the keys or behind them; the data. */
static void read_module_data(struct rdb_file *file) {
    char name[RDB_FILE_MODULE_BYTES];
    rdb_file_module_name(file->r, name);
    skip(file, "ccc");
    bool is_new = skip_module_pieces(file) && file->module_count < RDB_FILE_MOST_MODULES;
    for (size_t i = 0; is_new && i < file->module_count; i++) {
        is_new = strcmp(file->modules[i], name) != 0;
    }
    if (is_new) {
        memcpy(file->modules[file->module_count++], name, sizeof name);
    }
}

/* Reads a record that is neither a key nor a library. False: `code` begins no such record. */
static bool read_other(struct rdb_file *file, uint8_t code, struct rdb_entry *entry) {
    static const char *const forms[] = {
        [SLOT_SIZES] = "ccc", [IDLE_TIME] = "c", [TABLE_SIZES] = "cc"};
    if (code == DATABASE) {
        file->db = count(file);
    } else if (code == EXPIRY_MS || code == EXPIRY_S) {
        uint64_t ms = code == EXPIRY_MS ? number(file, TIME_BYTES) : number(file, 4) * 1000;
        entry->expires_ms = ms > INT64_MAX ? 0 : (int64_t)ms; /* before 1970 */
    } else if (code == NOTE) {
        read_note(file);
    } else if (code == FREQUENCY) {
        (void)take(file, 1);
    } else if (code == MODULE_DATA) {
        read_module_data(file);
    } else if (code < sizeof forms / sizeof forms[0] && forms[code] != NULL) {
        skip(file, forms[code]);
    } else {
        return false;
    }
    return true;
}

enum rd_err rdb_file_next(struct rdb_file *file, struct rdb_entry *out) {
    struct rdb_entry entry = {.expires_ms = -1};
    size_t at = 0;
    do {
        at = (size_t)(file->r.at - file->start);
        entry.type = (uint8_t)number(file, 1);
    } while (!file->failed && read_other(file, entry.type, &entry));
    if (entry.type == END && (file->r.left == 0 || file->is_preamble)) {
        return RD_ENOTFOUND;
    }
    entry.is_library = entry.type == LIBRARY;
    entry.db = file->db;
    entry.name = file->r;
    skip(file, "s");
    entry.value.data = file->r.at;
    file->longest_bytes = 0;
    bool is_known = entry.is_library || skip_value(file, entry.type);
    if (!is_known && file->has_checksum) {
        return refuse(file,
                      "has a record of type %u at byte %zu, which this release does not know. Load "
                      "it into a server of its kind, and import with --from",
                      entry.type, at);
    }
    if (!is_known || file->failed) {
        return refuse(file, "is damaged: the record at byte %zu cannot be read", at);
    }
    entry.value.len = (size_t)(file->r.at - entry.value.data);
    entry.longest_bytes = file->longest_bytes;
    *out = entry;
    return RD_OK;
}

/* 0: it is no RDB file. */
static unsigned version_of(struct resp_slice bytes) {
    size_t at = resp_slice_begins(bytes, "REDIS") ? 5 : resp_slice_begins(bytes, "VALKEY") ? 6 : 0;
    unsigned version = 0;
    for (; at > 0 && at < HEAD_BYTES; at++) {
        if (at >= bytes.len || bytes.data[at] < '0' || bytes.data[at] > '9') {
            return 0;
        }
        version = version * 10 + (unsigned)(bytes.data[at] - '0');
    }
    return version;
}

/* `redis-cli --rdb -` cannot cut the mark off. No file without one ends so: END is no digit. */
static size_t length_without_mark(struct resp_slice bytes) {
    size_t digits = 0;
    while (digits < MARK_BYTES && digits < bytes.len &&
           isxdigit(bytes.data[bytes.len - 1 - digits])) {
        digits++;
    }
    return digits == MARK_BYTES ? bytes.len - MARK_BYTES : bytes.len;
}

enum rd_err rdb_file_open(struct resp_slice bytes, struct rdb_file *out) {
    bytes.len = length_without_mark(bytes);
    *out = (struct rdb_file){.version = version_of(bytes), .start = bytes.data};
    if (resp_slice_begins(bytes, "*") || resp_slice_begins(bytes, "#TS:") ||
        resp_slice_begins(bytes, "file ")) {
        return refuse(out, "is only one of several append-only files. " RDB_FILE_AOF_ADVICE);
    }
    if (out->version == 0) {
        return refuse(out, "is not an RDB file: it does not begin with REDIS or VALKEY and a "
                           "version. If it is compressed, unpack it first");
    }
    if (out->version < FIRST_VERSION || !rdb_version_is_read(out->version)) {
        return refuse(out, "has RDB version %u, which this release does not read", out->version);
    }
    size_t len = bytes.len - CHECKSUM_BYTES;
    if (len <= HEAD_BYTES || bytes.data[len - 1] != END) {
        return refuse(out, "does not end as an RDB file does: it is truncated, or it is an "
                           "append-only file. In that case: " RDB_FILE_AOF_ADVICE);
    }
    uint64_t checksum = rdb_get_le(bytes.data + len, CHECKSUM_BYTES);
    if (checksum != 0 && checksum != rdb_crc64(0, bytes.data, len)) {
        return refuse(out, "is damaged or truncated: its checksum is wrong");
    }
    out->has_checksum = checksum != 0;
    out->r = (struct rdb_reader){bytes.data + HEAD_BYTES, len - HEAD_BYTES};
    struct rdb_file trial = *out;
    struct rdb_entry entry;
    enum rd_err err;
    while ((err = rdb_file_next(&trial, &entry)) == RD_OK) {
    }
    out->is_aof_base = trial.is_aof_base;
    out->stream_db = trial.stream_db;
    out->module_count = trial.module_count;
    memcpy(out->modules, trial.modules, sizeof out->modules);
    return err == RD_ENOTFOUND ? RD_OK : refuse(out, "%s", trial.error);
}

size_t rdb_file_preamble_bytes(struct resp_slice bytes) {
    struct rdb_file file = {.version = version_of(bytes), .start = bytes.data, .is_preamble = true};
    struct rdb_entry entry;
    enum rd_err err;
    if (file.version == 0) {
        return 0;
    }
    file.r = (struct rdb_reader){bytes.data + HEAD_BYTES, bytes.len - HEAD_BYTES};
    while ((err = rdb_file_next(&file, &entry)) == RD_OK) {
    }
    bool is_whole = err == RD_ENOTFOUND && take(&file, CHECKSUM_BYTES) != NULL;
    return is_whole ? bytes.len - file.r.left : bytes.len;
}

uint64_t rdb_file_longest_string(struct resp_slice payload) {
    struct rdb_file file = {0};
    uint8_t type;
    if (rdb_open(payload.data, payload.len, &file.r, &type) != RD_OK) {
        return 0;
    }
    file.version = rdb_version(payload.data, payload.len);
    return skip_value(&file, type) && !file.failed ? file.longest_bytes : 0;
}

double rdb_file_share(const struct rdb_file *file) {
    double done = (double)(file->r.at - file->start);
    return done / (done + (double)file->r.left);
}
