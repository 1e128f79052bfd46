/* An RDB file, one key after the other; see rdb_file.h.
 *
 * The file: "REDIS" and four digits of version, or "VALKEY" and three; records, each of which
 * begins with a type (rdb_types.h) or one of the codes below; END; a CRC-64 of all that, or zeros.
 * After a failure every read gives zero, so all loops end. */
#include "tools/transfer/rdb_file.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "exec/types/rdb/rdb_packed.h"
#include "exec/types/rdb/rdb_stream.h"
#include "replication/values/stream/stream.h"

#define HEAD_BYTES 9
#define CHECKSUM_BYTES 8
#define TIME_BYTES 8
#define NUMBER_BYTES 20 /* as text */
#define MARK_BYTES 40   /* hex digits that end a diskless transfer */
#define FIRST_VERSION 5 /* the first with a checksum, of Redis 2.6 */
#define FIRST_CODE 200  /* types grow from below, the codes of other records from above */
#define SHOWN_NAME_BYTES 60
#define MOST_LISTPACK_BYTES (UINT64_C(1) << 30)

enum {
    TEMPLATE = 242, /* only of Redis */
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

struct rdb_template {
    uint64_t id, field_count, longest_bytes;
    struct resp_slice bytes; /* the count, and the names */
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

static void skip_strings(struct rdb_file *file, uint64_t left) {
    for (; left > 0 && !file->failed; left--) {
        skip_string(file);
    }
}

/* ---- hash templates -------------------------------------------------------------------------- */

/* Where the template is, or belongs. */
static size_t place_template(const struct rdb_file *file, uint64_t id) {
    size_t low = 0;
    for (size_t high = file->template_count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (file->templates[middle].id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* NULL: there is none. */
static const struct rdb_template *find_template(const struct rdb_file *file, uint64_t id) {
    const size_t at = place_template(file, id);
    return at < file->template_count && file->templates[at].id == id ? &file->templates[at] : NULL;
}

/* False: its id is taken, or there is no memory. */
static bool add_template(struct rdb_file *file, const struct rdb_template *names) {
    if (find_template(file, names->id) != NULL) {
        return false;
    }
    if (file->template_count == file->template_cap) {
        const size_t cap = 2 * file->template_cap + 16;
        struct rdb_template *grown = realloc(file->templates, cap * sizeof *grown);
        if (grown == NULL) {
            return false;
        }
        file->templates = grown;
        file->template_cap = cap;
    }
    const size_t index = place_template(file, names->id);
    struct rdb_template *at = file->templates + index;
    memmove(at + 1, at, (file->template_count++ - index) * sizeof *at);
    *at = *names;
    return true;
}

static void read_template(struct rdb_file *file) {
    struct rdb_template names = {.id = count(file)};
    names.bytes.data = file->r.at;
    names.field_count = count(file);
    file->longest_bytes = 0;
    skip_strings(file, names.field_count);
    names.bytes.len = (size_t)(file->r.at - names.bytes.data);
    names.longest_bytes = file->longest_bytes;
    file->failed = file->failed || (!file->has_all_templates && !add_template(file, &names));
}

/* Reads the listpack that comes next: how many items it has, and the first as a number, which is
 * UINT64_MAX if it is none. With `only_first` it looks no further. */
static uint64_t peek_listpack(struct rdb_file *file, bool only_first, uint64_t *first) {
    struct rdb_reader r = file->r;
    struct elements keeper;
    struct rdb_packed packed;
    struct resp_slice item;
    uint64_t items = 0;
    *first = UINT64_MAX;
    elements_init(&keeper, KIND_STRING, 0);
    enum rd_err err =
        file->failed ? RD_EPROTO : rdb_read_kept(&r, MOST_LISTPACK_BYTES, &keeper, &item);
    err = err == RD_OK ? rdb_packed_open(item, RDB_LISTPACK, &packed) : err;
    while (err == RD_OK && (items == 0 || !only_first) &&
           (err = rdb_packed_next(&packed, &keeper, &item)) == RD_OK) {
        if (items++ == 0) {
            (void)text_u64((const char *)item.data, item.len, first);
        }
    }
    elements_free(&keeper);
    file->failed = items == 0;
    return items;
}

/* A compact hash that has its own template. */
static void skip_templated(struct rdb_file *file, uint8_t type) {
    const uint64_t form = count(file);
    uint64_t first;
    file->failed = file->failed || form > RDB_TEMPLATE_STRINGS;
    const bool is_packed = form == RDB_TEMPLATE_LISTPACK;
    const uint64_t fields = is_packed ? peek_listpack(file, false, &first) : count(file);
    skip_strings(file, is_packed ? 1 : fields);
    skip_strings(file, type == RDB_HASH_TEMPLATE_LISTPACK ? 1 : fields);
}

/* One that refers to a template of the file. */
static void skip_referring(struct rdb_file *file, struct rdb_entry *entry) {
    const bool is_packed = entry->type == RDB_HASH_TEMPLATE_LISTPACK_REF;
    uint64_t id;
    if (is_packed) {
        (void)peek_listpack(file, true, &id);
    } else {
        id = count(file);
        entry->value.data = file->r.at;
    }
    const struct rdb_template *names = find_template(file, id);
    if (names == NULL) {
        file->failed = true;
        return;
    }
    entry->names = names->bytes;
    file->longest_bytes = names->longest_bytes;
    skip_strings(file, is_packed ? 1 : names->field_count);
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

/* Of each path its name, and its fields with their values. */
static void skip_path_hash(struct rdb_file *file) {
    for (uint64_t left = count(file); left > 0 && !file->failed; left--) {
        skip(file, "s");
        skip_each(file, "ss");
    }
}

/* False: the type is unknown. */
static bool skip_value(struct rdb_file *file, struct rdb_entry *entry) {
    const uint8_t type = entry->type;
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
    if (!rdb_type_is_known(type, file->version)) {
        return false;
    }
    if (rdb_is_stream(type)) {
        skip_stream(file, type);
    } else if (type == RDB_MODULE) {
        skip(file, "c");
        (void)skip_module_pieces(file);
    } else if (type == RDB_ARRAY) {
        skip_array(file);
    } else if (type == RDB_PATH_HASH) {
        skip_path_hash(file);
    } else if (type == RDB_HASH_TEMPLATE_LISTPACK || type == RDB_HASH_TEMPLATE_ARRAY) {
        skip_templated(file, type);
    } else if (type == RDB_HASH_TEMPLATE_LISTPACK_REF || type == RDB_HASH_TEMPLATE_ARRAY_REF) {
        skip_referring(file, entry);
    } else {
        skip(file, forms[type].once);
        if (forms[type].each != NULL) {
            skip_each(file, forms[type].each);
        }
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
    } else if (code == TEMPLATE && file->version < RDB_VERSION_VALKEY) {
        read_template(file);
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

/* Names the key, if the record is one. */
static enum rd_err refuse_unknown(struct rdb_file *file, struct rdb_entry *entry, size_t at) {
    static const char advice[] = "which this release does not know. Load the file into a server of "
                                 "its kind, and import with --from";
    char shown[SHOWN_NAME_BYTES + 1] = "";
    struct blob *name = NULL;
    if (entry->type >= FIRST_CODE ||
        rdb_read_string(&entry->name, MOST_LISTPACK_BYTES, &name) != RD_OK) {
        return refuse(file, "has a record of type %u at byte %zu, %s", entry->type, at, advice);
    }
    for (size_t i = 0; i < name->len && i < SHOWN_NAME_BYTES; i++) {
        shown[i] = (char)(isprint(name->bytes[i]) ? name->bytes[i] : '?');
    }
    const char *more = name->len > SHOWN_NAME_BYTES ? "..." : "";
    blob_unref(name);
    file->is_partly_readable = !rdb_version_is_known(file->version);
    return refuse(file, "has the key \"%s%s\" of type %u in db %" PRIu64 ", %s", shown, more,
                  entry->type, entry->db, advice);
}

enum rd_err rdb_file_next(struct rdb_file *file, struct rdb_entry *out) {
    struct rdb_entry entry = {.expires_ms = -1};
    size_t at = 0;
    do {
        at = (size_t)(file->r.at - file->start);
        entry.type = (uint8_t)number(file, 1);
        entry.is_script =
            file->yields_scripts && entry.type == NOTE &&
            resp_slice_begins((struct resp_slice){file->r.at, file->r.left}, "\003lua");
    } while (!file->failed && !entry.is_script && read_other(file, entry.type, &entry));
    if (entry.is_script) {
        skip(file, "s");
    }
    if (entry.type == END && (file->r.left == 0 || file->is_preamble)) {
        return RD_ENOTFOUND;
    }
    entry.is_library = entry.type == LIBRARY;
    entry.db = file->db;
    entry.name = file->r;
    skip(file, "s");
    entry.value.data = file->r.at;
    file->longest_bytes = 0;
    bool is_known = entry.is_library || entry.is_script || skip_value(file, &entry);
    if (!is_known && file->has_checksum) {
        return refuse_unknown(file, &entry, at);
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
    if (out->version < FIRST_VERSION) {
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
    if (checksum == 0 && !rdb_version_is_known(out->version)) {
        return refuse(out,
                      "has RDB version %u, which this release does not know, and no checksum. "
                      "Save it with 'rdbchecksum yes'",
                      out->version);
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
    out->templates = trial.templates;
    out->template_count = trial.template_count;
    out->has_all_templates = true;
    out->is_partly_readable = trial.is_partly_readable;
    return err == RD_ENOTFOUND ? RD_OK : refuse(out, "%s", trial.error);
}

void rdb_file_close(struct rdb_file *file) {
    free(file->templates);
    file->templates = NULL;
    file->template_count = 0;
}

enum rd_err rdb_file_payload(const struct rdb_file *file, const struct rdb_entry *entry,
                             struct buf *out) {
    const size_t from = buf_len(out);
    const uint8_t head[] = {entry->type == RDB_HASH_TEMPLATE_LISTPACK_REF
                                ? RDB_HASH_TEMPLATE_LISTPACK
                                : RDB_HASH_TEMPLATE_ARRAY,
                            RDB_TEMPLATE_STRINGS};
    enum rd_err err = RD_OK;
    if (entry->names.len > 0) {
        err = buf_append(out, head, sizeof head);
        err = err == RD_OK ? buf_append(out, entry->names.data, entry->names.len) : err;
    } else {
        err = buf_append(out, &entry->type, 1);
    }
    err = err == RD_OK ? buf_append(out, entry->value.data, entry->value.len) : err;
    return err == RD_OK ? rdb_close_as(out, from, file->version) : err;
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
    rdb_file_close(&file);
    bool is_whole = err == RD_ENOTFOUND && take(&file, CHECKSUM_BYTES) != NULL;
    return is_whole ? bytes.len - file.r.left : bytes.len;
}

uint64_t rdb_file_longest_string(struct resp_slice payload) {
    struct rdb_file file = {0};
    struct rdb_entry entry = {0};
    if (rdb_open(payload.data, payload.len, &file.r, &entry.type) != RD_OK) {
        return 0;
    }
    file.version = rdb_version(payload.data, payload.len);
    return skip_value(&file, &entry) && !file.failed ? file.longest_bytes : 0;
}

double rdb_file_share(const struct rdb_file *file) {
    double done = (double)(file->r.at - file->start);
    return done / (done + (double)file->r.left);
}
