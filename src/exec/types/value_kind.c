/* Kinds of values. See value_kind.h. */
#include "exec/types/value_kind.h"

#include "base/text.h"
#include "replication/values/elements/elements_fill.h"
#include "replication/values/stream/stream.h"

/* Above these Redis's default configuration changes from the compact form to the large one. */
#define COMPACT_MOST 512 /* fields of a hash, or integers of a set */
#define COMPACT_MEMBERS 128
#define COMPACT_BYTES 64
#define COMPACT_LIST_BYTES 8192

#define LISTPACK_EMPTY_BYTES 7

const char *value_type_name(const struct blob *value, const struct elements *elements) {
    if (value != NULL)
        return "string";
    return value_collects(elements) ? kind_name(elements->kind) : "none";
}

static bool parse_integer(struct resp_slice text, int64_t *out) {
    return text_i64((const char *)text.data, text.len, out) == RD_OK;
}

/* What an element takes in one of Redis's listpacks, with the lengths before and behind it. */
static size_t packed_bytes(struct resp_slice text) {
    static const unsigned bits[] = {13, 16, 24, 32};
    int64_t number;
    if (!parse_integer(text, &number))
        return text.len + (text.len < 64 ? 2 : text.len < 126 ? 3 : text.len < 4096 ? 4 : 7);
    if (number >= 0 && number < 128)
        return 2;
    for (size_t i = 0; i < sizeof bits / sizeof *bits; i++)
        if (number >= -(INT64_C(1) << (bits[i] - 1)) && number < INT64_C(1) << (bits[i] - 1))
            return 3 + i;
    return 10;
}

/* As if the elements had been pushed one by one: Redis adds the bare length of a new one. */
static bool is_compact_list(const struct elements *list) {
    const uint32_t count = elements_count(list);
    size_t bytes = LISTPACK_EMPTY_BYTES;
    for (uint32_t i = 0; i < count && bytes <= COMPACT_LIST_BYTES; i++) {
        const struct resp_slice value = elements_at(list, i)->value;
        bytes += i + 1 < count ? packed_bytes(value) : value.len;
    }
    return bytes <= COMPACT_LIST_BYTES;
}

const char *value_collection_encoding(const struct elements *elements) {
    const char *const large = elements->kind == KIND_ZSET ? "skiplist" : "hashtable";
    if (elements->kind == KIND_STREAM)
        return "stream";
    if (elements->kind == KIND_JSON || elements->kind == KIND_BLOOM)
        return "raw";
    if (elements->kind == KIND_LIST)
        return is_compact_list(elements) ? "listpack" : "quicklist";
    const uint32_t count = elements_count(elements);
    if (count > COMPACT_MOST)
        return large;
    bool short_ones = true, integers = true, timed = false;
    for (uint32_t i = 0; i < count; i++) {
        const struct element *at = elements_at(elements, i);
        int64_t number;
        short_ones &= at->name.len <= COMPACT_BYTES && at->value.len <= COMPACT_BYTES;
        integers &= parse_integer(at->name, &number);
        timed |= at->expires_ms != 0;
    }
    if (elements->kind == KIND_SET && integers)
        return "intset";
    if (!short_ones || (elements->kind != KIND_HASH && count > COMPACT_MEMBERS))
        return large;
    return timed ? "listpackex" : "listpack";
}

void value_wrong_type(struct value_op *op) {
    if (!value_checked(op))
        value_error(op, VALUE_WRONG_TYPE);
}

static struct element element_of(void *from, uint32_t index) {
    return *elements_at(from, index);
}

enum rd_err value_copy_elements(const struct elements *from, struct elements *to) {
    to->kind = from->kind;
    if (!elements_expect_copies(from, elements_count(from)) || !elements_have_all(from))
        return elements_error(from);
    const enum rd_err err = elements_fill(to, elements_count(from), element_of, (void *)from);
    return elements_error(from) != RD_OK ? elements_error(from) : err;
}

enum rd_err value_copy_place(const struct rmw_key *from, struct rmw_key *to) {
    if (!value_collects(from->elements)) {
        value_clear_place(to);
        value_put(to, from->value != NULL ? blob_ref(from->value) : NULL, from->expires_ms);
        return RD_OK;
    }
    value_clear_place(to);
    to->expires_ms = from->expires_ms;
    const enum rd_err err = value_copy_elements(from->elements, to->elements);
    if (err != RD_OK || to->elements->kind != KIND_STREAM)
        return err;
    /* The copy may replace its original one day, whose groups have delivered more of these runs. */
    struct stream_state state = stream_state(to->elements);
    stream_end_runs(&state);
    stream_set_state(to->elements, &state);
    return elements_error(to->elements);
}

void value_clear_place(struct rmw_key *place) {
    value_put(place, NULL, 0);
    if (place->elements != NULL)
        elements_clear(place->elements);
}
