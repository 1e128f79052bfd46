/* The RDB forms of collections. See rdb_collection.h. */
#include "server/values/rdb_collection.h"

#include <math.h>
#include <string.h>

#include "server/values/collections.h"
#include "server/values/list.h"
#include "server/values/rdb_packed.h"
#include "server/values/rdb_stream.h"
#include "server/values/rdb_string.h"
#include "server/values/zset_range.h"

/* The first byte of a payload. */
enum {
    TYPE_LIST = 1,
    TYPE_SET = 2,
    TYPE_ZSET_TEXT = 3, /* scores as text */
    TYPE_HASH = 4,
    TYPE_ZSET = 5,
    TYPE_LIST_ZIPLIST = 10,
    TYPE_SET_INTSET = 11,
    TYPE_ZSET_ZIPLIST = 12,
    TYPE_HASH_ZIPLIST = 13,
    TYPE_LIST_ZIPLISTS = 14,
    TYPE_HASH_LISTPACK = 16,
    TYPE_ZSET_LISTPACK = 17,
    TYPE_LIST_LISTPACKS = 18,
    TYPE_SET_LISTPACK = 20,
};

/* The pieces of a long list: a single element, or a listpack of some. */
enum { NODE_PLAIN = 1, NODE_PACKED = 2 };

bool rdb_collects(struct resp_slice payload) {
    return payload.len > 0 && payload.data[0] != 0;
}

/* ---- writing --------------------------------------------------------------------------------- */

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
        uint8_t bytes[8];
        memcpy(&bits, &score, sizeof bits);
        for (int i = 0; i < 8; i++)
            bytes[i] = (uint8_t)(bits >> (8 * i));
        err = buf_append(out, bytes, sizeof bytes);
    }
    return err;
}

static enum rd_err put_elements(const struct elements *elements, struct buf *out) {
    uint32_t count = elements_count(elements);
    enum rd_err err = rdb_put_count(out, count);
    for (uint32_t i = 0; i < count && err == RD_OK; i++)
        err = put_element(elements, elements_at(elements, i), out);
    return err;
}

enum rd_err rdb_dump_elements(struct elements *elements, struct buf *out) {
    static const uint8_t types[] = {[KIND_HASH] = TYPE_HASH,
                                    [KIND_SET] = TYPE_SET,
                                    [KIND_ZSET] = TYPE_ZSET,
                                    [KIND_LIST] = TYPE_LIST,
                                    [KIND_STREAM] = RDB_STREAM_7_0};
    size_t from = buf_len(out);
    enum rd_err err = buf_append(out, &types[elements->kind], 1);
    if (err == RD_OK)
        err = elements->kind == KIND_STREAM ? rdb_put_stream(elements, out)
                                            : put_elements(elements, out);
    return err == RD_OK ? rdb_close(out, from) : err;
}

/* ---- reading --------------------------------------------------------------------------------- */

struct restore {
    struct rdb_reader r;
    uint64_t max_bytes; /* of one string */
    struct elements *elements;
};

/* Adds one element; of a list, a set or a sorted set `value` means nothing. Borrows the bytes. */
static enum rd_err add(const struct restore *restore, struct resp_slice name,
                       struct resp_slice value, double score) {
    struct elements *elements = restore->elements;
    if (elements->kind == KIND_LIST)
        return list_push(elements, false, name);
    if (elements_find(elements, name) != NULL || isnan(score))
        return RD_EPROTO;
    if (elements->kind == KIND_ZSET) {
        zset_put(elements, name, score);
        return elements_error(elements);
    }
    return elements_put(elements, name, value, 0);
}

/* The next string, kept for the elements. */
static enum rd_err read_text(struct restore *restore, struct resp_slice *out) {
    return rdb_read_kept(&restore->r, restore->max_bytes, restore->elements, out);
}

/* A score of a plain sorted set: 8 bytes, or of old ones a length and text. */
static enum rd_err read_score(struct restore *restore, uint8_t type, double *out) {
    const uint8_t *bytes = rdb_take(&restore->r, type == TYPE_ZSET ? 8 : 1);
    if (bytes == NULL)
        return RD_EPROTO;
    if (type == TYPE_ZSET) {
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

/* One element after the other. */
static enum rd_err read_plain(struct restore *restore, uint8_t type) {
    uint64_t count;
    if (!rdb_read_count(&restore->r, &count))
        return RD_EPROTO;
    enum rd_err err = RD_OK;
    for (; count > 0 && err == RD_OK; count--) { /* it ends with the bytes, if the count lies */
        struct resp_slice name, value = {0};
        double score = 0;
        err = read_text(restore, &name);
        if (err == RD_OK && type == TYPE_HASH)
            err = read_text(restore, &value);
        if (err == RD_OK && (type == TYPE_ZSET || type == TYPE_ZSET_TEXT))
            err = read_score(restore, type, &score);
        if (err == RD_OK)
            err = add(restore, name, value, score);
    }
    return err;
}

/* All that one packed string holds. */
static enum rd_err read_packed(struct restore *restore, enum rdb_packing packing) {
    bool pairs = restore->elements->kind == KIND_HASH || restore->elements->kind == KIND_ZSET;
    struct resp_slice bytes, name, value = {0};
    struct rdb_packed packed;
    enum rd_err err = read_text(restore, &bytes);
    if (err == RD_OK)
        err = rdb_packed_open(bytes, packing, &packed);
    while (err == RD_OK && (err = rdb_packed_next(&packed, restore->elements, &name)) == RD_OK) {
        double score = 0;
        if (pairs && rdb_packed_next(&packed, restore->elements, &value) != RD_OK)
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
        if (type == TYPE_LIST_LISTPACKS && !rdb_read_count(&restore->r, &form))
            return RD_EPROTO;
        if (form == NODE_PLAIN) {
            err = read_text(restore, &value);
            err = err == RD_OK ? add(restore, value, value, 0) : err;
        } else {
            err = read_packed(restore, type == TYPE_LIST_LISTPACKS ? RDB_LISTPACK : RDB_ZIPLIST);
        }
    }
    return err;
}

static enum rd_err read_type(struct restore *restore, uint8_t type) {
    static const uint8_t kinds[] = {
        [TYPE_LIST] = KIND_LIST,           [TYPE_SET] = KIND_SET,
        [TYPE_ZSET_TEXT] = KIND_ZSET,      [TYPE_HASH] = KIND_HASH,
        [TYPE_ZSET] = KIND_ZSET,           [TYPE_LIST_ZIPLIST] = KIND_LIST,
        [TYPE_SET_INTSET] = KIND_SET,      [TYPE_ZSET_ZIPLIST] = KIND_ZSET,
        [TYPE_HASH_ZIPLIST] = KIND_HASH,   [TYPE_LIST_ZIPLISTS] = KIND_LIST,
        [TYPE_HASH_LISTPACK] = KIND_HASH,  [TYPE_ZSET_LISTPACK] = KIND_ZSET,
        [TYPE_LIST_LISTPACKS] = KIND_LIST, [TYPE_SET_LISTPACK] = KIND_SET};
    if (type == RDB_STREAM_5 || type == RDB_STREAM_7_0 || type == RDB_STREAM_7_2)
        return rdb_read_stream(&restore->r, type, restore->max_bytes, restore->elements);
    if (type >= sizeof kinds || kinds[type] == KIND_STRING)
        return RD_EPROTO;
    restore->elements->kind = (enum kind)kinds[type];
    switch (type) {
    case TYPE_LIST_ZIPLISTS:
    case TYPE_LIST_LISTPACKS:
        return read_nodes(restore, type);
    case TYPE_SET_INTSET:
        return read_packed(restore, RDB_INTSET);
    case TYPE_LIST_ZIPLIST:
    case TYPE_ZSET_ZIPLIST:
    case TYPE_HASH_ZIPLIST:
        return read_packed(restore, RDB_ZIPLIST);
    case TYPE_HASH_LISTPACK:
    case TYPE_ZSET_LISTPACK:
    case TYPE_SET_LISTPACK:
        return read_packed(restore, RDB_LISTPACK);
    default:
        return read_plain(restore, type);
    }
}

enum rd_err rdb_restore_elements(struct resp_slice payload, uint64_t max_bytes,
                                 struct elements *elements) {
    struct restore restore = {.max_bytes = max_bytes, .elements = elements};
    uint8_t type;
    enum rd_err err = rdb_open(payload.data, payload.len, &restore.r, &type);
    if (err == RD_OK)
        err = read_type(&restore, type);
    bool whole = restore.r.left == 0 && elements_count(elements) > 0;
    return err == RD_OK && !whole ? RD_EPROTO : err;
}
