/* Keys of commands on several. See places.h. */
#include "exec/types/places.h"

#include "base/text.h"
#include "exec/types/collections.h"
#include "exec/types/value_kind.h"

bool place_is(struct value_op *op, size_t index, enum kind kind) {
    const struct rmw_key *place = op->places[index];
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

void place_note_change(struct rmw_key *place) {
    place->changed = true;
    place->use.used_ms = 0;
    if (!value_collects(place->elements)) { /* a new life has no expiry */
        place->expires_ms = 0;
    }
}

struct element place_member(struct resp_slice name, double score, uint8_t room[SCORE_BYTES]) {
    score_put(room, score + 0.0); /* makes 0 of -0 */
    return (struct element){.name = name, .value = {room, SCORE_BYTES}};
}

enum rd_err place_fill(struct rmw_key *place, enum kind kind, uint32_t count,
                       elements_source_fn *source, void *arg) {
    if (place->value == NULL && !value_collects(place->elements) && count == 0) {
        return RD_OK;
    }
    value_clear_place(place);
    place->elements->kind = kind;
    return elements_fill(place->elements, count, source, arg);
}

struct stored {
    enum kind kind;
    const struct element **all;
    uint8_t score[SCORE_BYTES];
};

static struct element stored_element(void *arg, uint32_t index) {
    struct stored *stored = arg;
    const struct element *at = stored->all[index];
    return stored->kind == KIND_ZSET ? place_member(at->name, zset_score(at), stored->score)
                                     : (struct element){.name = at->name, .value = at->value};
}

enum rd_err place_store(struct rmw_key *place, struct elements *from) {
    struct stored stored = {.kind = from->kind, .all = elements_list(from)};
    if (stored.all == NULL) {
        return RD_ENOMEM;
    }
    return place_fill(place, from->kind, elements_count(from), stored_element, &stored);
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
