/* Values from outside: OBJECT, MEMORY USAGE, DUMP, RESTORE. */
#include <string.h>

#include "base/text.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/rdb/rdb_module.h"
#include "exec/types/rdb/rdb_stream.h"
#include "exec/types/rdb/rdb_string.h"
#include "exec/types/stream/stream_text.h"
#include "exec/types/value_kind.h"
#include "exec/types/values.h"
#include "replication/collection/element/expiry.h"

#define KEY_OVERHEAD_BYTES 72 /* of one key in the memtable and its index, about */
#define MOST_MEASURED_ELEMENTS 1024
#define ELEMENT_OVERHEAD_BYTES 16 /* of one element on disk, about */
#define SHARED_INTEGERS 10000 /* Redis holds the numbers below it once for all keys, and says so */

/* ---- OBJECT ---------------------------------------------------------------------------------------- */

static int64_t refcount(const struct value_op *op) {
    int64_t number;
    bool shared = text_i64((const char *)op->value->bytes, op->value->len, &number) == RD_OK &&
                  number >= 0 && number < SHARED_INTEGERS;
    return shared ? INT32_MAX : 1;
}

/* The command is named by the row: "object|encoding"... */
void value_object(struct value_op *op) {
    op->reads = EXCERPT_NO_BYTES;
    if (value_checked(op)) {
        return;
    }
    const char *what = strchr(op->name, '|') + 1;
    const bool is_long = op->excerpt.whole_len != 0;
    if (!value_is_there(op)) {
        resp_write_null(&op->w);
    } else if (strcmp(what, "encoding") == 0 && is_long) {
        resp_write_text(&op->w, "raw");
    } else if (strcmp(what, "encoding") == 0) {
        resp_write_text(&op->w, op->value != NULL ? value_encoding(op->value->bytes, op->value->len)
                                                  : value_collection_encoding(op->elements));
    } else if (strcmp(what, "refcount") == 0) {
        resp_write_int(&op->w, op->value != NULL && !is_long ? refcount(op) : 1);
    } else if (strcmp(what, "idletime") == 0) {
        if (op->use.used_ms != 0) {
            key_use_look_up_read(&op->use, op->now_ms);
        }
        bool old = op->use.used_ms != 0 && op->use.used_ms < op->now_ms;
        uint64_t since_ms = old ? op->now_ms - op->use.used_ms : 0;
        resp_write_int(&op->w, (int64_t)(since_ms / 1000));
    } else if (op->use.has_frequency) {
        resp_write_int(&op->w, op->use.frequency);
    } else {
        value_error(op,
                    "ERR An LFU maxmemory policy is not selected, access frequency not tracked. "
                    "Set maxmemory-policy to allkeys-lfu or volatile-lfu on all nodes.");
    }
}

/* Of its name and value, and what is kept beside them. */
static size_t element_bytes(const struct element *element) {
    return element->name.len + element->value.len + ELEMENT_OVERHEAD_BYTES;
}

/* Of all elements. No sample will do: a few of them may have most of the bytes. */
static uint64_t bytes_of(const struct elements *elements) {
    const uint32_t count = elements_count(elements);
    uint64_t bytes = count > MOST_MEASURED_ELEMENTS ? elements_stored_bytes(elements) : 0;
    if (bytes > 0 || !elements_have_all(elements)) {
        return bytes;
    }
    for (uint32_t i = 0; i < count; i++) {
        bytes += element_bytes(elements_at(elements, i));
    }
    return bytes;
}

void value_memory_usage(struct value_op *op) {
    op->reads = EXCERPT_NO_BYTES;
    for (size_t i = 3; i < op->argc && !op->replied; i += 2) {
        int64_t samples;
        if (!value_arg_is(op, i, "samples") || i + 1 == op->argc) {
            value_error(op, "ERR syntax error");
        } else if (value_arg_i64(op, i + 1, NULL, &samples) && samples < 0) {
            value_error(op, "ERR syntax error");
        }
    }
    if (value_checked(op)) {
        return;
    }
    if (!value_is_there(op)) {
        resp_write_null(&op->w);
    } else {
        uint64_t bytes = op->value != NULL ? value_len(op) : bytes_of(op->elements);
        resp_write_int(&op->w, (int64_t)(bytes + op->argv[2].len + KEY_OVERHEAD_BYTES));
    }
}

/* ---- DUMP, RESTORE --------------------------------------------------------------------------------- */

void value_dump(struct value_op *op) {
    if (value_checked(op)) {
        return;
    }
    if (!value_is_there(op)) {
        resp_write_null(&op->w);
        return;
    }
    struct buf payload = {0};
    op->err = op->value != NULL ? rdb_dump(op->value->bytes, op->value->len, &payload)
                                : rdb_dump_elements(op->elements, &payload);
    resp_write_bulk(&op->w, buf_data(&payload), buf_len(&payload));
    buf_free(&payload);
}

struct restore_options {
    bool replace, absolute, idle, frequency;
};

static bool parse_number(struct value_op *op, size_t index, int64_t max, const char *error) {
    int64_t number;
    if (!value_arg_i64(op, index, NULL, &number)) {
        return false;
    }
    if (number < 0 || number > max) {
        value_error(op, error);
        return false;
    }
    return true;
}

static bool parse_options(struct value_op *op, struct restore_options *out) {
    for (size_t i = 4; i < op->argc; i++) {
        bool more = i + 1 < op->argc;
        if (value_arg_is(op, i, "replace")) {
            out->replace = true;
        } else if (value_arg_is(op, i, "absttl")) {
            out->absolute = true;
        } else if (value_arg_is(op, i, "idletime") && more && !out->frequency) {
            out->idle = true;
            if (!parse_number(op, ++i, INT64_MAX, "ERR Invalid IDLETIME value, must be >= 0")) {
                return false;
            }
        } else if (value_arg_is(op, i, "freq") && more && !out->idle) {
            out->frequency = true;
            if (!parse_number(op, ++i, 255, "ERR Invalid FREQ value, must be >= 0 and <= 255")) {
                return false;
            }
        } else {
            value_error(op, "ERR syntax error");
            return false;
        }
    }
    return true;
}

/* Parses the time to live into absolute milliseconds, 0 for none. */
static bool parse_ttl(struct value_op *op, bool absolute, uint64_t *out) {
    int64_t ttl;
    if (!value_arg_i64(op, 2, NULL, &ttl)) {
        return false;
    }
    if (ttl < 0) {
        value_error(op, "ERR Invalid TTL value, must be >= 0");
        return false;
    }
    *out = (uint64_t)ttl + (ttl != 0 && !absolute ? op->now_ms : 0);
    return true;
}

/* Later commands of the same batch or transaction would see them. */
static void remove_expired_fields(struct elements *hash, uint64_t now_ms) {
    for (uint32_t i = hash->kind == KIND_HASH ? elements_count(hash) : 0; i > 0; i--) {
        if (expiry_passed(elements_at(hash, i - 1)->expires_ms, now_ms))
            elements_remove_range(hash, i - 1, 1);
    }
}

/* Makes the key hold a collection, if all of the payload is right. */
static enum rd_err restore_elements(struct value_op *op, uint64_t expires_ms) {
    struct elements fresh;
    elements_init(&fresh, KIND_STRING, op->seed);
    enum rd_err err = rdb_restore_for_client(op->argv[3], op->max_bytes, &fresh);
    if (err == RD_OK && op->elements == NULL)
        err = RD_EREFUSED;
    if (err == RD_OK) {
        remove_expired_fields(&fresh, op->now_ms);
        elements_clear(op->elements);
        err = value_copy_elements(&fresh, op->elements);
        op->change = RMW_ELEMENTS;
        op->next_expires_ms = expires_ms;
    }
    elements_free(&fresh);
    return err;
}

/* As in Redis, a key that is in the way comes before what is wrong with the rest. */
void value_restore(struct value_op *op) {
    struct restore_options options = {0};
    uint64_t expires_ms;
    struct blob *next = NULL;
    bool collects = rdb_collects(op->argv[3]);
    if (!parse_options(op, &options) || value_checked(op)) {
        return;
    }
    if (!options.replace && value_is_there(op)) {
        value_error(op, "BUSYKEY Target key name already exists.");
        return;
    }
    if (!parse_ttl(op, options.absolute, &expires_ms)) {
        return;
    }
    enum rd_err err = collects
                          ? restore_elements(op, expires_ms)
                          : rdb_restore(op->argv[3].data, op->argv[3].len, op->max_bytes, &next);
    if (err == RD_ECORRUPT) {
        value_error(op, "ERR DUMP payload version or checksum are wrong");
    } else if (err == RD_EPROTO) {
        value_error(op, "ERR Bad data format");
    } else if (err == RD_ETOOLARGE && !collects) {
        (void)value_fits(op, op->max_bytes, 1); /* for its error */
    } else if (err == RD_ETOOBIG && collects) {
        stream_refuse_name(op);
    } else if (err != RD_OK) {
        op->err = err;
    } else {
        resp_write_ok(&op->w);
        if (!collects)
            value_set(op, next, expires_ms);
        op->replaces = true;
    }
}
