/* Several lists: LMOVE, RPOPLPUSH, LMPOP. */
#include "exec/types/collections.h"
#include "exec/types/list/list_commands.h"
#include "exec/types/list/list_edit.h"
#include "exec/types/places.h"
#include "exec/types/value_kind.h"
#include "replication/values/ring/database.h"

/* Parses argument `index`, LEFT or RIGHT; else writes the error and returns false. */
static bool parse_end(struct value_op *op, size_t index, bool *left) {
    *left = value_arg_is(op, index, "left");
    if (!*left && !value_arg_is(op, index, "right")) {
        value_error(op, "ERR syntax error");
        return false;
    }
    return true;
}

/* LMOVE and RPOPLPUSH. */
void value_lmove(struct value_op *op) {
    bool from_left = false, to_left = true;
    if (op->name[0] == 'l' && (!parse_end(op, 3, &from_left) || !parse_end(op, 4, &to_left))) {
        return;
    }
    if (value_checked(op)) {
        return;
    }
    struct rmw_key *from = op->places[0], *to = op->places[1];
    if (from->value == NULL && !value_collects(from->elements)) {
        resp_write_null(&op->w);
        return;
    }
    if (!place_is(op, 0, KIND_LIST) || !place_is(op, 1, KIND_LIST)) {
        return;
    }
    struct resp_slice value = list_pop(from->elements, from_left);
    resp_write_bulk(&op->w, value.data, value.len);
    to->elements->kind = KIND_LIST;
    op->err = list_push(to->elements, to_left, elements_keep(to->elements, value.data, value.len));
    place_note_change(from);
    place_note_change(to);
}

void value_lmpop(struct value_op *op) {
    size_t keys, first;
    int64_t count;
    bool left;
    if (!place_numkeys(op, 1, PLACE_FEW_KEYS, PLACE_FEW_KEYS, "ERR syntax error", &keys) ||
        !parse_end(op, 2 + keys, &left) || !place_parse_count(op, 3 + keys, &count) ||
        value_checked(op) || !place_find(op, KIND_LIST, &first)) {
        return;
    }
    if (first == op->place_count) {
        resp_write_null_array(&op->w);
        return;
    }
    struct elements *elements = op->places[first]->elements;
    uint32_t total = elements_count(elements);
    count = count < total ? count : total;
    count = list_have_end(elements, left, (uint32_t)count) ? count : 0;
    resp_write_array(&op->w, 2);
    const struct resp_slice key = database_shown(op->argv[2 + first]);
    resp_write_bulk(&op->w, key.data, key.len);
    resp_write_array(&op->w, (size_t)count);
    for (int64_t i = 0; i < count; i++) {
        struct resp_slice value = list_pop(elements, left);
        resp_write_bulk(&op->w, value.data, value.len);
    }
    place_note_change(op->places[first]);
}
