/* The value of a module is the id of its type, and pieces that each begin with what they are. See
 * rdb_module.h. */
#include "exec/types/rdb/rdb_module.h"

#include "exec/types/bloom/bloom_filter.h"
#include "exec/types/json/json_print.h"
#include "exec/types/rdb/rdb_packed.h"
#include "exec/types/rdb/rdb_types.h"

/* Nine characters of six bits each, and ten bits of version. */
#define ID_OF_JSON UINT64_C(0x45e25238df912c03)  /* ReJSON-RL, 3 */
#define ID_OF_BLOOM UINT64_C(0xaddca76e5a289801) /* rdynbloom, 1 */

#define BLOOM_STRING_BYTES 256 /* more than any name or value of a filter has */

enum { PIECE_END = 0, PIECE_STRING = 5 };

static enum kind take_kind(struct rdb_reader *r) {
    uint64_t id = 0;
    (void)rdb_read_count(r, &id);
    return id == ID_OF_JSON ? KIND_JSON : id == ID_OF_BLOOM ? KIND_BLOOM : KIND_STRING;
}

enum kind rdb_module_kind(struct resp_slice payload) {
    if (payload.len == 0 || payload.data[0] != RDB_MODULE)
        return KIND_STRING;
    return take_kind(&(struct rdb_reader){payload.data + 1, payload.len - 1});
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
    const size_t from = buf_len(out);
    enum rd_err err = buf_append(out, &type, 1);
    err = err == RD_OK ? rdb_put_count(out, is_document ? ID_OF_JSON : ID_OF_BLOOM) : err;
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

static enum rd_err read_document(struct rdb_reader *r, uint64_t max_bytes,
                                 struct elements *elements) {
    char error[JSON_ERROR_BYTES];
    struct blob *bytes = NULL;
    struct document document;
    struct document_node root;
    struct json_text text;
    enum rd_err err =
        take_piece(r, PIECE_STRING) ? rdb_read_string(r, max_bytes, &bytes) : RD_EPROTO;
    if (err != RD_OK)
        return err;
    document_open(elements, &document);
    (void)document_root(&document, &root);
    err = json_text_read(&document.arena, (struct resp_slice){bytes->bytes, bytes->len}, &text,
                         error);
    if (err == RD_OK)
        document_replace(&document, &root, text.root);
    document_close(&document);
    blob_unref(bytes);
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

enum rd_err rdb_module_read(struct rdb_reader *r, uint64_t max_bytes, struct elements *elements) {
    elements->kind = take_kind(r);
    const enum rd_err err = elements->kind == KIND_JSON    ? read_document(r, max_bytes, elements)
                            : elements->kind == KIND_BLOOM ? read_filter(r, elements)
                                                           : RD_EPROTO;
    if (err != RD_OK)
        return err;
    return take_piece(r, PIECE_END) ? elements_error(elements) : RD_EPROTO;
}
