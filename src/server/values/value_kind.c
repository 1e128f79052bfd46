/* Kinds of values. See value_kind.h. */
#include "server/values/value_kind.h"

#include "base/text.h"

/* Above these Redis's default configuration changes from the compact form to the large one. */
#define COMPACT_COUNT 128
#define COMPACT_BYTES 64
#define COMPACT_LIST_BYTES 8192
#define INTSET_COUNT 512

const char *value_kind_name(enum kind kind) {
    static const char *const names[] = {
        [KIND_STRING] = "string", [KIND_HASH] = "hash", [KIND_SET] = "set",
        [KIND_ZSET] = "zset",     [KIND_LIST] = "list", [KIND_STREAM] = "stream"};
    return names[kind];
}

const char *value_type_name(const struct blob *value, const struct elements *elements) {
    if (value != NULL)
        return "string";
    return value_collects(elements) ? value_kind_name(elements->kind) : "none";
}

static bool is_integer(struct resp_slice text) {
    int64_t number;
    return text_i64((const char *)text.data, text.len, &number) == RD_OK;
}

const char *value_collection_encoding(const struct elements *elements) {
    if (elements->kind == KIND_STREAM)
        return "stream";
    if (elements->source != NULL && elements->kind == KIND_LIST)
        return "quicklist";
    if (elements->source != NULL)
        return elements->kind == KIND_ZSET ? "skiplist" : "hashtable";
    uint32_t count = elements_count(elements);
    bool short_ones = true, integers = true;
    size_t bytes = 0;
    for (uint32_t i = 0; i < count && (i <= INTSET_COUNT || bytes <= COMPACT_LIST_BYTES); i++) {
        const struct element *at = elements_at(elements, i);
        short_ones &= at->name.len <= COMPACT_BYTES && at->value.len <= COMPACT_BYTES;
        integers &= is_integer(at->name);
        bytes += at->value.len + 2;
    }
    if (elements->kind == KIND_LIST)
        return bytes <= COMPACT_LIST_BYTES ? "listpack" : "quicklist";
    if (elements->kind == KIND_SET && integers && count <= INTSET_COUNT)
        return "intset";
    if (short_ones && count <= COMPACT_COUNT)
        return "listpack";
    return elements->kind == KIND_ZSET ? "skiplist" : "hashtable";
}

void value_wrong_type(struct value_op *op) {
    if (!value_checked(op))
        value_error(op, VALUE_WRONG_TYPE);
}

enum rd_err value_run_on_key(value_fn *fn, struct value_op *op, int proto, struct buf *reply) {
    /* Removing what an earlier command of the turn has added leaves no change, but is one. */
    const bool had_changes = elements_have_changed(op->elements);
    const enum rd_err err = value_run(fn, op, proto, reply);
    /* Beside a string they tell of what an earlier command has removed. */
    if (op->change == RMW_KEEP && op->value == NULL &&
        (had_changes || elements_have_changed(op->elements))) {
        op->change = RMW_ELEMENTS;
        op->next_expires_ms = op->expires_ms;
    }
    return err;
}

enum rd_err value_copy_elements(const struct elements *from, struct elements *to) {
    enum rd_err err = RD_OK;
    to->kind = from->kind;
    for (uint32_t i = 0; i < elements_count(from) && err == RD_OK; i++) {
        const struct element *at = elements_at(from, i);
        struct resp_slice name = elements_keep(to, at->name.data, at->name.len);
        struct resp_slice value = elements_keep(to, at->value.data, at->value.len);
        err = elements_put(to, name, value, at->expires_ms);
    }
    return err;
}

enum rd_err value_copy_place(const struct rmw_place *from, struct rmw_place *to) {
    value_clear_place(to);
    value_put(to, from->value != NULL ? blob_ref(from->value) : NULL, from->expires_ms);
    if (!value_collects(from->elements))
        return RD_OK;
    to->expires_ms = from->expires_ms;
    from->elements->copied = true;
    return value_copy_elements(from->elements, to->elements);
}

void value_clear_place(struct rmw_place *place) {
    value_put(place, NULL, 0);
    if (place->elements != NULL)
        elements_clear(place->elements);
}
