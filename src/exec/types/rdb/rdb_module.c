/* The value of a module is the id of its type, and pieces that each begin with what they are. See
 * rdb_module.h. */
#include "exec/types/rdb/rdb_module.h"

#include <string.h>

#include "base/bounds.h"
#include "exec/types/bloom/bloom_filter.h"
#include "exec/types/json/json_cbor.h"
#include "exec/types/json/json_print.h"
#include "exec/types/rdb/rdb_packed.h"
#include "exec/types/rdb/rdb_types.h"

/* Nine characters of six bits each, and ten bits of version. */
#define ID_OF_JSON UINT64_C(0x45e25238df912c03)               /* ReJSON-RL, 3 */
#define ID_OF_CBOR UINT64_C(0x45e25238df912c04)               /* ReJSON-RL, 4 */
#define ID_OF_BLOOM UINT64_C(0xaddca76e5a289801)              /* rdynbloom, 1 */
#define ID_OF_BLOOM_WITH_IMPORTS UINT64_C(0xaddca76e5a289802) /* rdynbloom, 2 */
#define ID_OF_REDISBLOOM UINT64_C(0x3016e5a289bef804)         /* MBbloom--, 4 */

#define BLOOM_STRING_BYTES 256 /* more than any name or value of a filter has */

enum { PIECE_END = 0, PIECE_UNSIGNED = 2, PIECE_DOUBLE = 4, PIECE_STRING = 5 };

/* Options of RedisBloom. */
enum { HASHES_HAVE_64_BITS = 4, DOES_NOT_SCALE = 8 };

struct type {
    uint64_t id;
    enum kind kind;
};

static struct type take_type(struct rdb_reader *r) {
    static const struct type types[] = {{ID_OF_JSON, KIND_JSON},
                                        {ID_OF_CBOR, KIND_JSON},
                                        {ID_OF_BLOOM, KIND_BLOOM},
                                        {ID_OF_BLOOM_WITH_IMPORTS, KIND_BLOOM},
                                        {ID_OF_REDISBLOOM, KIND_BLOOM}};
    uint64_t id = 0;
    (void)rdb_read_count(r, &id);
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (types[i].id == id)
            return types[i];
    return (struct type){id, KIND_STRING};
}

static struct type type_of(struct resp_slice payload) {
    if (payload.len == 0 || payload.data[0] != RDB_MODULE)
        return (struct type){0, KIND_STRING};
    return take_type(&(struct rdb_reader){payload.data + 1, payload.len - 1});
}

enum kind rdb_module_kind(struct resp_slice payload) {
    return type_of(payload).kind;
}

/* ---- writing --------------------------------------------------------------------------------- */

static enum rd_err put_piece(struct resp_slice string, struct buf *out) {
    const enum rd_err err = rdb_put_count(out, PIECE_STRING);
    return err == RD_OK ? rdb_put_string(out, string.data, string.len) : err;
}

static enum rd_err put_document(struct elements *elements, struct buf *out) {
    struct document document;
    struct document_node root;
    struct json_printer printer = {.document = &document};
    document_open(elements, &document);
    (void)document_root(&document, &root);
    json_print_value(&printer, &root);
    const enum rd_err err =
        document.is_exhausted ? RD_ETOOLARGE : put_piece(resp_slice_of(&printer.out), out);
    buf_free(&printer.out);
    document_close(&document);
    return err;
}

static enum rd_err put_filter(const struct elements *elements, struct buf *out) {
    enum rd_err err = RD_OK;
    for (uint32_t i = 0; i < elements_count(elements) && err == RD_OK; i++) {
        const struct element *element = elements_at(elements, i);
        err = put_piece(element->name, out);
        err = err == RD_OK ? put_piece(element->value, out) : err;
    }
    return err;
}

enum rd_err rdb_module_dump(struct elements *elements, struct buf *out) {
    static const uint8_t type = RDB_MODULE;
    const bool is_document = elements->kind == KIND_JSON;
    const uint64_t id = is_document                          ? ID_OF_JSON
                        : bloom_filter_is_imported(elements) ? ID_OF_BLOOM_WITH_IMPORTS
                                                             : ID_OF_BLOOM;
    const size_t from = buf_len(out);
    enum rd_err err = buf_append(out, &type, 1);
    err = err == RD_OK ? rdb_put_count(out, id) : err;
    if (err == RD_OK)
        err = is_document ? put_document(elements, out) : put_filter(elements, out);
    err = err == RD_OK ? elements_error(elements) : err;
    err = err == RD_OK ? rdb_put_count(out, PIECE_END) : err;
    return err == RD_OK ? rdb_close(out, from) : err;
}

/* ---- reading --------------------------------------------------------------------------------- */

static bool take_piece(struct rdb_reader *r, uint8_t wanted) {
    return r->left > 0 && r->at[0] == wanted && rdb_take(r, 1) != NULL;
}

static enum rd_err read_bytes(struct rdb_reader *r, uint64_t max_bytes, struct blob **out) {
    return take_piece(r, PIECE_STRING) ? rdb_read_string(r, max_bytes, out) : RD_EPROTO;
}

static enum rd_err store_text(struct resp_slice bytes, struct elements *elements) {
    char error[JSON_ERROR_BYTES];
    struct document document;
    struct document_node root;
    struct json_text text;
    document_open(elements, &document);
    (void)document_root(&document, &root);
    const enum rd_err err = json_text_read(&document.arena, bytes, &text, error);
    if (err == RD_OK)
        document_replace(&document, &root, text.root);
    document_close(&document);
    return err;
}

static enum rd_err read_document(struct rdb_reader *r, bool is_cbor, uint64_t max_bytes,
                                 struct elements *elements) {
    struct blob *blob = NULL;
    struct buf text = {0};
    enum rd_err err = read_bytes(r, max_bytes, &blob);
    if (err != RD_OK)
        return err;
    const struct resp_slice bytes = {blob->bytes, blob->len};
    err = is_cbor ? json_cbor_to_text(bytes, &text) : RD_OK;
    err = err == RD_OK ? store_text(is_cbor ? resp_slice_of(&text) : bytes, elements) : err;
    buf_free(&text);
    blob_unref(blob);
    return err;
}

static enum rd_err read_string(struct rdb_reader *r, struct elements *keeper,
                               struct resp_slice *out) {
    return take_piece(r, PIECE_STRING) ? rdb_read_kept(r, BLOOM_STRING_BYTES, keeper, out)
                                       : RD_EPROTO;
}

static enum rd_err read_filter(struct rdb_reader *r, struct elements *elements) {
    struct resp_slice name = {0};
    struct resp_slice value = {0};
    enum rd_err err = RD_OK;
    while (err == RD_OK && r->left > 1) {
        err = read_string(r, elements, &name);
        err = err == RD_OK ? read_string(r, elements, &value) : err;
        if (err == RD_OK)
            err = bloom_filter_is_element(name, value) ? elements_put(elements, name, value, 0)
                                                       : RD_EPROTO;
    }
    return err;
}

static bool take_unsigned(struct rdb_reader *r, uint64_t *out) {
    return take_piece(r, PIECE_UNSIGNED) && rdb_read_count(r, out);
}

static bool take_double(struct rdb_reader *r, double *out) {
    const uint8_t *bytes = take_piece(r, PIECE_DOUBLE) ? rdb_take(r, sizeof *out) : NULL;
    const uint64_t bits = bytes != NULL ? rdb_get_le(bytes, sizeof *out) : 0;
    memcpy(out, &bits, sizeof *out);
    return bytes != NULL;
}

/* A filter of RedisBloom while it is read. */
struct chain {
    struct bloom_settings settings; /* whole once the first layer is read */
    uint64_t number;                /* of the next layer */
    uint64_t bytes_left;
};

/* The first layer of a filter that scales has half the error rate of all, as here. */
static enum rd_err read_layer(struct rdb_reader *r, struct chain *chain,
                              struct elements *elements) {
    struct bloom_import layer = {.number = chain->number};
    struct blob *blob = NULL;
    uint64_t capacity = 0;
    uint64_t exponent = 0; /* of 2, if it uses just so many bits; else 0 */
    double rate = 0;
    double bits_per_item = 0;
    if (!take_unsigned(r, &capacity) || !take_double(r, &rate) ||
        !take_unsigned(r, &layer.probes) || !take_double(r, &bits_per_item) ||
        !take_unsigned(r, &layer.bits) || !take_unsigned(r, &exponent) || exponent >= 64)
        return RD_EPROTO;
    const enum rd_err err = read_bytes(r, chain->bytes_left, &blob);
    if (err != RD_OK)
        return err;
    if (chain->number == 0) {
        rate *= chain->settings.expansion > 0 ? 2 : 1;
        chain->settings.capacity = least(capacity, BLOOM_MOST_CAPACITY);
        chain->settings.error_rate =
            rate > BLOOM_HIGHEST_ERROR_RATE ? BLOOM_HIGHEST_ERROR_RATE : rate;
    }
    layer.bits = exponent > 0 ? UINT64_C(1) << exponent : layer.bits;
    layer.bytes = (struct resp_slice){blob->bytes, blob->len};
    chain->bytes_left -= blob->len;
    const bool is_taken =
        take_unsigned(r, &layer.items) && bloom_filter_import(elements, &chain->settings, &layer);
    blob_unref(blob);
    return is_taken ? elements_error(elements) : RD_EPROTO;
}

/* Filters that the first releases of RedisBloom have created have another hash function. */
static enum rd_err read_chain(struct rdb_reader *r, uint64_t max_bytes, struct elements *elements) {
    struct chain chain = {.bytes_left = max_bytes};
    uint64_t items = 0;
    uint64_t layers = 0;
    uint64_t options = 0;
    uint64_t expansion = 0;
    if (!take_unsigned(r, &items) || !take_unsigned(r, &layers) || !take_unsigned(r, &options) ||
        !take_unsigned(r, &expansion) || (options & HASHES_HAVE_64_BITS) == 0)
        return RD_EPROTO;
    if ((options & DOES_NOT_SCALE) == 0)
        chain.settings.expansion = least(expansion, BLOOM_MOST_EXPANSION);
    enum rd_err err = RD_OK;
    for (; chain.number < layers && err == RD_OK; chain.number++)
        err = read_layer(r, &chain, elements);
    return err;
}

enum rd_err rdb_module_read(struct rdb_reader *r, uint64_t max_bytes, struct elements *elements) {
    const struct type type = take_type(r);
    enum rd_err err = RD_EPROTO;
    elements->kind = type.kind;
    if (type.kind == KIND_JSON)
        err = read_document(r, type.id == ID_OF_CBOR, max_bytes, elements);
    else if (type.id == ID_OF_REDISBLOOM)
        err = read_chain(r, max_bytes, elements);
    else if (type.kind == KIND_BLOOM)
        err = read_filter(r, elements);
    if (err == RD_OK && type.id == ID_OF_BLOOM && bloom_filter_is_imported(elements))
        return RD_EPROTO; /* it would be stored at too low a level */
    if (err != RD_OK)
        return err;
    return take_piece(r, PIECE_END) ? elements_error(elements) : RD_EPROTO;
}
