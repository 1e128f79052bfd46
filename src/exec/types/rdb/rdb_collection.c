/* The RDB forms of collections. See rdb_collection.h. */
#include "exec/types/rdb/rdb_collection.h"

#include <math.h>
#include <string.h>

#include "base/bounds.h"
#include "base/text.h"
#include "exec/types/collections.h"
#include "exec/types/list/list_edit.h"
#include "exec/types/rdb/rdb_module.h"
#include "exec/types/rdb/rdb_packed.h"
#include "exec/types/rdb/rdb_stream.h"
#include "exec/types/rdb/rdb_string.h"
#include "exec/types/shown_order.h"
#include "exec/types/zset/zset_range.h"

/* The pieces of a long list: a single element, or a listpack of some. */
enum { NODE_PLAIN = 1, NODE_PACKED = 2 };

/* A client's payload may unpack to so much, or to its own length. */
#define MOST_UNPACKED_BYTES (UINT64_C(256) << 20)

/* It may have VALUE_MOST_STORED elements, or one for each two of its bytes, as a DUMP has: but no
 * more than COPY takes. */
#define MOST_ELEMENTS (UINT64_C(1) << 23)

bool rdb_collects(struct resp_slice payload) {
    return payload.len > 0 && payload.data[0] != 0;
}

/* ---- writing --------------------------------------------------------------------------------- */

static enum rd_err put_eight(struct buf *out, uint64_t number) {
    uint8_t bytes[8];
    rdb_put_le(bytes, number, sizeof bytes);
    return buf_append(out, bytes, sizeof bytes);
}

static enum rd_err put_element(const struct elements *elements, const struct element *at,
                               struct buf *out) {
    if (elements->kind == KIND_LIST)
        return rdb_put_string(out, at->value.data, at->value.len);
    enum rd_err err = rdb_put_string(out, at->name.data, at->name.len);
    if (err == RD_OK && elements->kind == KIND_HASH)
        err = rdb_put_string(out, at->value.data, at->value.len);
    if (err == RD_OK && elements->kind == KIND_ZSET) {
        double score = zset_score(at);
        uint64_t bits;
        memcpy(&bits, &score, sizeof bits);
        err = put_eight(out, bits);
    }
    return err;
}

/* When the first field of a hash expires; 0: none does. */
static uint64_t earliest_ms(const struct elements *elements) {
    uint64_t earliest = 0;
    for (uint32_t i = 0; elements->kind == KIND_HASH && i < elements_count(elements); i++) {
        uint64_t ms = elements_at(elements, i)->expires_ms;
        earliest = ms != 0 && (earliest == 0 || ms < earliest) ? ms : earliest;
    }
    return earliest;
}

/* With `earliest` as RDB_HASH_TIMED. */
static enum rd_err put_elements(const struct elements *elements, uint64_t earliest,
                                struct buf *out) {
    struct shown_order order;
    shown_order_find(elements, false, &order);
    const uint32_t count = order.count;
    enum rd_err err = earliest == 0 ? RD_OK : put_eight(out, earliest);
    err = err == RD_OK ? rdb_put_count(out, count) : err;
    for (uint32_t i = 0; i < count && err == RD_OK; i++) {
        const struct element *at = shown_order_at(&order, i);
        if (earliest != 0)
            err = rdb_put_count(out, at->expires_ms == 0 ? 0 : at->expires_ms - earliest + 1);
        err = err == RD_OK ? put_element(elements, at, out) : err;
    }
    shown_order_free(&order);
    return err != RD_OK ? err : elements_error(elements);
}

enum rd_err rdb_dump_elements(struct elements *elements, struct buf *out) {
    static const uint8_t types[] = {[KIND_HASH] = RDB_HASH,
                                    [KIND_SET] = RDB_SET,
                                    [KIND_ZSET] = RDB_ZSET,
                                    [KIND_LIST] = RDB_LIST};
    if (!elements_have_all(elements))
        return elements_error(elements);
    if (elements->kind == KIND_STREAM)
        return rdb_dump_stream(elements, out);
    if (elements->kind == KIND_JSON || elements->kind == KIND_BLOOM)
        return rdb_module_dump(elements, out);
    size_t from = buf_len(out);
    uint64_t earliest = earliest_ms(elements);
    uint8_t type = earliest != 0 ? RDB_HASH_TIMED : types[elements->kind];
    enum rd_err err = buf_append(out, &type, 1);
    if (err == RD_OK)
        err = put_elements(elements, earliest, out);
    unsigned version = earliest != 0 ? RDB_VERSION_TIMED : RDB_VERSION_WRITTEN;
    return err == RD_OK ? rdb_close_as(out, from, version) : err;
}

/* ---- reading --------------------------------------------------------------------------------- */

struct limits {
    uint64_t max_bytes;                 /* of one string */
    uint64_t most_elements, room_bytes; /* of all together; the bytes count down */
};

struct restore {
    struct rdb_reader r;
    struct limits limits;
    struct elements *elements;
    uint8_t type;
    uint64_t earliest_ms; /* of RDB_HASH_TIMED */
    uint64_t expires_ms;  /* of the field that is being read; 0: never */
};

/* Adds one element; of a list, a set or a sorted set `value` means nothing. Borrows the bytes. */
static enum rd_err add(const struct restore *restore, struct resp_slice name,
                       struct resp_slice value, double score) {
    struct elements *elements = restore->elements;
    if (elements_count(elements) == restore->limits.most_elements)
        return RD_ETOOLARGE;
    if (elements->kind == KIND_LIST)
        return list_push(elements, false, name);
    if (elements_find(elements, name) != NULL || isnan(score) || restore->expires_ms > INT64_MAX)
        return RD_EPROTO;
    if (elements->kind == KIND_ZSET) {
        zset_put(elements, name, score);
        return elements_error(elements);
    }
    return elements_put(elements, name, value, restore->expires_ms);
}

/* The next string, kept for the elements. */
static enum rd_err read_text_at(struct restore *restore, struct rdb_reader *r,
                                struct resp_slice *out) {
    const enum rd_err err = rdb_read_kept(r, restore->limits.max_bytes, restore->elements, out);
    if (err != RD_OK || out->len > restore->limits.room_bytes)
        return err != RD_OK ? err : RD_ETOOLARGE;
    restore->limits.room_bytes -= out->len;
    return RD_OK;
}

static enum rd_err read_text(struct restore *restore, struct resp_slice *out) {
    return read_text_at(restore, &restore->r, out);
}

/* A score of a plain sorted set: 8 bytes, or of old ones a length and text. */
static enum rd_err read_score(struct restore *restore, uint8_t type, double *out) {
    const uint8_t *bytes = rdb_take(&restore->r, type == RDB_ZSET ? 8 : 1);
    if (bytes == NULL)
        return RD_EPROTO;
    if (type == RDB_ZSET) {
        uint64_t bits = rdb_get_le(bytes, 8);
        memcpy(out, &bits, sizeof bits);
        return RD_OK;
    }
    if (*bytes >= 253) { /* no number, and both infinities */
        *out = *bytes == 253 ? (double)NAN : *bytes == 254 ? HUGE_VAL : -HUGE_VAL;
        return RD_OK;
    }
    const uint8_t *text = rdb_take(&restore->r, *bytes);
    return text != NULL && collection_double((struct resp_slice){text, *bytes}, out) ? RD_OK
                                                                                     : RD_EPROTO;
}

static enum rd_err read_time(struct restore *restore, uint64_t *out) {
    const uint8_t *bytes = rdb_take(&restore->r, 8);
    *out = bytes == NULL ? 0 : rdb_get_le(bytes, 8);
    return bytes == NULL ? RD_EPROTO : RD_OK;
}

/* A field of a plain hash of any type: with its value, and its time if it has one. */
static enum rd_err read_field(struct restore *restore, struct resp_slice *name,
                              struct resp_slice *value) {
    uint64_t time = 0;
    if (restore->type == RDB_HASH_TIMED && !rdb_read_count(&restore->r, &time))
        return RD_EPROTO;
    restore->expires_ms = time == 0 ? 0 : restore->earliest_ms + time - 1;
    enum rd_err err = read_text(restore, name);
    err = err == RD_OK ? read_text(restore, value) : err;
    if (err == RD_OK && restore->type == RDB_HASH_TIMED_VALKEY) {
        err = read_time(restore, &time);
        restore->expires_ms = time == UINT64_MAX ? 0 : time == 0 ? 1 : time;
    }
    return err;
}

/* One element after the other. */
static enum rd_err read_plain(struct restore *restore, uint8_t type) {
    uint64_t count;
    if (!rdb_read_count(&restore->r, &count))
        return RD_EPROTO;
    enum rd_err err = RD_OK;
    for (; count > 0 && err == RD_OK; count--) { /* it ends with the bytes, if the count lies */
        struct resp_slice name, value = {0};
        double score = 0;
        err = restore->elements->kind == KIND_HASH ? read_field(restore, &name, &value)
                                                   : read_text(restore, &name);
        if (err == RD_OK && (type == RDB_ZSET || type == RDB_ZSET_TEXT))
            err = read_score(restore, type, &score);
        if (err == RD_OK)
            err = add(restore, name, value, score);
    }
    return err;
}

/* All that one packed string holds. */
static enum rd_err read_packed(struct restore *restore, enum rdb_packing packing) {
    bool pairs = restore->elements->kind == KIND_HASH || restore->elements->kind == KIND_ZSET;
    struct resp_slice bytes, name, time, value = {0};
    struct rdb_packed packed;
    enum rd_err err = read_text(restore, &bytes);
    if (err == RD_OK)
        err = rdb_packed_open(bytes, packing, &packed);
    while (err == RD_OK && (err = rdb_packed_next(&packed, restore->elements, &name)) == RD_OK) {
        double score = 0;
        if (pairs && rdb_packed_next(&packed, restore->elements, &value) != RD_OK)
            return RD_EPROTO;
        if (restore->type == RDB_HASH_TIMED_LISTPACK &&
            (rdb_packed_next(&packed, restore->elements, &time) != RD_OK ||
             text_u64((const char *)time.data, time.len, &restore->expires_ms) != RD_OK))
            return RD_EPROTO;
        if (restore->elements->kind == KIND_ZSET && !collection_double(value, &score))
            return RD_EPROTO;
        err = add(restore, name, value, score);
    }
    return err == RD_ENOTFOUND ? RD_OK : err;
}

/* A long list. */
static enum rd_err read_nodes(struct restore *restore, uint8_t type) {
    uint64_t count, form = NODE_PACKED;
    if (!rdb_read_count(&restore->r, &count))
        return RD_EPROTO;
    enum rd_err err = RD_OK;
    for (; count > 0 && err == RD_OK; count--) {
        struct resp_slice value;
        if (type == RDB_LIST_LISTPACKS && !rdb_read_count(&restore->r, &form))
            return RD_EPROTO;
        if (form == NODE_PLAIN) {
            err = read_text(restore, &value);
            err = err == RD_OK ? add(restore, value, value, 0) : err;
        } else {
            err = read_packed(restore, type == RDB_LIST_LISTPACKS ? RDB_LISTPACK : RDB_ZIPLIST);
        }
    }
    return err;
}

/* Strings that are read one by one, or the items of a listpack. */
struct sequence {
    bool is_packed;
    struct rdb_packed packed;
    struct rdb_reader strings;
    uint64_t left; /* of those */
};

/* Takes the listpack that comes next. */
static enum rd_err open_packed(struct restore *restore, struct sequence *out) {
    struct resp_slice bytes;
    const enum rd_err err = read_text(restore, &bytes);
    out->is_packed = true;
    return err != RD_OK ? err : rdb_packed_open(bytes, RDB_LISTPACK, &out->packed);
}

/* Passes over the template, whose names `out` will give. */
static enum rd_err open_template(struct restore *restore, struct sequence *out) {
    uint64_t form, len;
    if (!rdb_read_count(&restore->r, &form) || form > RDB_TEMPLATE_STRINGS)
        return RD_EPROTO;
    if (form == RDB_TEMPLATE_LISTPACK)
        return open_packed(restore, out);
    if (!rdb_read_count(&restore->r, &out->left))
        return RD_EPROTO;
    out->strings = restore->r;
    for (uint64_t i = 0; i < out->left; i++)
        if (!rdb_skip_string(&restore->r, &len))
            return RD_EPROTO;
    return RD_OK;
}

/* Error RD_ENOTFOUND: the end. */
static enum rd_err next_of(struct restore *restore, struct sequence *sequence,
                           struct resp_slice *out) {
    if (sequence->is_packed)
        return rdb_packed_next(&sequence->packed, restore->elements, out);
    if (sequence->left == 0)
        return RD_ENOTFOUND;
    sequence->left--;
    return read_text_at(restore, &sequence->strings, out);
}

static enum rd_err read_templated(struct restore *restore) {
    struct sequence names = {0}, values = {.left = UINT64_MAX};
    struct resp_slice name, value;
    enum rd_err err = open_template(restore, &names);
    if (err == RD_OK && restore->type == RDB_HASH_TEMPLATE_LISTPACK) {
        err = open_packed(restore, &values);
        err = err == RD_OK ? next_of(restore, &values, &value) : err; /* the template's id */
    }
    values.strings = restore->r;
    while (err == RD_OK) {
        err = next_of(restore, &names, &name);
        if (err == RD_ENOTFOUND) {
            restore->r = values.strings;
            const bool has_more =
                values.is_packed && next_of(restore, &values, &value) != RD_ENOTFOUND;
            return has_more ? RD_EPROTO : RD_OK;
        }
        err = err == RD_OK ? next_of(restore, &values, &value) : err;
        err = err == RD_OK ? add(restore, name, value, 0) : err;
    }
    return err == RD_ENOTFOUND ? RD_EPROTO : err;
}

static enum rd_err read_type(struct restore *restore, uint8_t type) {
    static const uint8_t kinds[] = {[RDB_LIST] = KIND_LIST,
                                    [RDB_SET] = KIND_SET,
                                    [RDB_ZSET_TEXT] = KIND_ZSET,
                                    [RDB_HASH] = KIND_HASH,
                                    [RDB_ZSET] = KIND_ZSET,
                                    [RDB_LIST_ZIPLIST] = KIND_LIST,
                                    [RDB_SET_INTSET] = KIND_SET,
                                    [RDB_ZSET_ZIPLIST] = KIND_ZSET,
                                    [RDB_HASH_ZIPLIST] = KIND_HASH,
                                    [RDB_LIST_ZIPLISTS] = KIND_LIST,
                                    [RDB_HASH_LISTPACK] = KIND_HASH,
                                    [RDB_ZSET_LISTPACK] = KIND_ZSET,
                                    [RDB_LIST_LISTPACKS] = KIND_LIST,
                                    [RDB_SET_LISTPACK] = KIND_SET,
                                    [RDB_HASH_TIMED_VALKEY] = KIND_HASH,
                                    [RDB_HASH_TIMED] = KIND_HASH,
                                    [RDB_HASH_TIMED_LISTPACK] = KIND_HASH,
                                    [RDB_HASH_TEMPLATE_LISTPACK] = KIND_HASH,
                                    [RDB_HASH_TEMPLATE_ARRAY] = KIND_HASH};
    if (rdb_is_stream(type))
        return rdb_read_stream(&restore->r, type, restore->limits.max_bytes,
                               restore->limits.room_bytes, restore->elements);
    if (type == RDB_MODULE)
        return rdb_module_read(&restore->r, restore->limits.max_bytes, restore->elements);
    if (type >= sizeof kinds || kinds[type] == KIND_STRING)
        return RD_EPROTO;
    restore->elements->kind = (enum kind)kinds[type];
    if ((type == RDB_HASH_TIMED || type == RDB_HASH_TIMED_LISTPACK) &&
        read_time(restore, &restore->earliest_ms) != RD_OK)
        return RD_EPROTO;
    switch (type) {
    case RDB_LIST_ZIPLISTS:
    case RDB_LIST_LISTPACKS:
        return read_nodes(restore, type);
    case RDB_SET_INTSET:
        return read_packed(restore, RDB_INTSET);
    case RDB_LIST_ZIPLIST:
    case RDB_ZSET_ZIPLIST:
    case RDB_HASH_ZIPLIST:
        return read_packed(restore, RDB_ZIPLIST);
    case RDB_HASH_LISTPACK:
    case RDB_HASH_TIMED_LISTPACK:
    case RDB_ZSET_LISTPACK:
    case RDB_SET_LISTPACK:
        return read_packed(restore, RDB_LISTPACK);
    case RDB_HASH_TEMPLATE_LISTPACK:
    case RDB_HASH_TEMPLATE_ARRAY:
        return read_templated(restore);
    default:
        return read_plain(restore, type);
    }
}

static enum rd_err read_payload(struct resp_slice payload, struct limits limits,
                                struct elements *elements) {
    struct restore *restore = &(struct restore){.limits = limits, .elements = elements};
    enum rd_err err = rdb_open(payload.data, payload.len, &restore->r, &restore->type);
    if (err == RD_OK && !rdb_type_is_known(restore->type, rdb_version(payload.data, payload.len)))
        err = RD_EPROTO;
    if (err == RD_OK)
        err = read_type(restore, restore->type);
    bool whole = restore->r.left == 0 && elements_count(restore->elements) > 0;
    return err == RD_OK && !whole ? RD_EPROTO : err;
}

enum rd_err rdb_restore_elements(struct resp_slice payload, uint64_t max_bytes,
                                 struct elements *elements) {
    return read_payload(payload, (struct limits){max_bytes, UINT64_MAX, UINT64_MAX}, elements);
}

enum rd_err rdb_restore_for_client(struct resp_slice payload, uint64_t max_bytes,
                                   struct elements *elements) {
    const uint64_t room = most(MOST_UNPACKED_BYTES, payload.len);
    const uint64_t count = most(VALUE_MOST_STORED, least(payload.len / 2, MOST_ELEMENTS));
    /* A document is one string, which the DUMP of a key that moves has at any length. */
    const bool is_module = payload.len > 0 && payload.data[0] == RDB_MODULE;
    const uint64_t longest = is_module ? most(max_bytes, payload.len) : max_bytes;
    return read_payload(payload, (struct limits){longest, count, room}, elements);
}

bool rdb_unpacks_beyond(struct resp_slice payload, uint64_t bytes) {
    struct elements elements;
    elements_init(&elements, KIND_STRING, 0);
    const enum rd_err err =
        read_payload(payload, (struct limits){UINT64_MAX, UINT64_MAX, bytes}, &elements);
    elements_free(&elements);
    return err == RD_ETOOLARGE;
}
