/* Keys of commands on several. See places.h. */
#include "exec/types/places.h"

#include "base/text.h"
#include "exec/types/collections.h"
#include "exec/types/value_kind.h"
#include "replication/values/elements/zset_member.h"

bool place_is(struct value_op *op, size_t index, enum kind kind) {
    const struct rmw_place *place = op->places[index];
    if (place->value != NULL ||
        (value_collects(place->elements) && place->elements->kind != kind)) {
        value_error(op, VALUE_WRONG_TYPE);
        return false;
    }
    return true;
}

uint32_t place_count(const struct value_op *op, size_t index) {
    const struct elements *elements = op->places[index]->elements;
    return elements != NULL ? elements_count(elements) : 0;
}

void place_note_change(struct rmw_place *place) {
    place->changed = true;
    place->use.used_ms = 0;
    if (!value_collects(place->elements)) { /* a new life has no expiry */
        place->expires_ms = 0;
    }
}

enum rd_err place_store(struct rmw_place *place, const struct elements *from) {
    struct elements *to = place->elements;
    if (place->value == NULL && !value_collects(to) && elements_count(from) == 0) {
        return RD_OK;
    }
    value_clear_place(place);
    to->kind = from->kind;
    for (uint32_t i = 0; i < elements_count(from); i++) {
        const struct element *at = elements_at(from, i);
        struct resp_slice name = elements_keep(to, at->name.data, at->name.len);
        if (from->kind == KIND_ZSET) {
            zset_put(to, name, zset_score(at));
        } else {
            elements_put(to, name, elements_keep(to, at->value.data, at->value.len), 0);
        }
    }
    return elements_error(to);
}

bool place_numkeys(struct value_op *op, size_t index, const char *none, const char *few,
                   const char *many, size_t *out) {
    int64_t count;
    if (!value_arg_i64(op, index, none, &count)) {
        return false;
    }
    if (count < 1 || (uint64_t)count > op->argc - index - 1) {
        value_error(op, count < 1 ? few : many);
        return false;
    }
    *out = (size_t)count;
    return true;
}

bool place_parse_count(struct value_op *op, size_t first, int64_t *out) {
    *out = 1;
    if (first == op->argc) {
        return true;
    }
    if (!value_arg_is(op, first, "count") || op->argc != first + 2) {
        value_error(op, "ERR syntax error");
        return false;
    }
    return collection_arg_range(op, first + 1, 1, INT64_MAX, "ERR count should be greater than 0",
                                out);
}

bool place_find(struct value_op *op, enum kind kind, size_t *out) {
    size_t i = 0;
    while (i < op->place_count && op->places[i]->value == NULL && place_count(op, i) == 0) {
        i++;
    }
    *out = i;
    return i == op->place_count || place_is(op, i, kind);
}
