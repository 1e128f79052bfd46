/* Several sets: SINTER, SUNION, SDIFF and what stores them, SINTERCARD, SMOVE. */
#include <limits.h>
#include <string.h>

#include "exec/types/collections.h"
#include "exec/types/joins.h"
#include "exec/types/places.h"
#include "exec/types/set/set_commands.h"
#include "exec/types/value_kind.h"

#define NO_VALUE ((struct resp_slice){NULL, 0})

static bool has(const struct value_op *op, size_t index, struct resp_slice member) {
    return place_count(op, index) > 0 && elements_find(op->places[index]->elements, member) != NULL;
}

static bool all_have(const struct value_op *op, size_t first, size_t own,
                     struct resp_slice member) {
    for (size_t i = first; i < op->place_count; i++) {
        if (i != own && !has(op, i, member)) {
            return false;
        }
    }
    return true;
}

/* The arguments of combine, and the set that is being visited. */
struct combining {
    struct value_op *op;
    size_t first, own;
    char how;
    uint64_t limit;
    bool is_refused;
    struct difference difference;
    struct elements *out;
};

static bool combine_member(void *arg, struct resp_slice member) {
    struct combining *c = arg;
    const size_t sources = c->how == 'u' ? 1 : c->op->place_count - c->first;
    if (!join_pay_member(c->op, sources, member, c->limit >= JOIN_SMALL_LIMIT)) {
        c->is_refused = true;
        return false;
    }
    if (c->how == 'u'   ? elements_find(c->out, member) == NULL
        : c->how == 'i' ? all_have(c->op, c->first, c->own, member)
                        : difference_keeps(&c->difference, member)) {
        elements_put(c->out, member, NO_VALUE, 0);
    }
    return elements_count(c->out) < c->limit;
}

/* Fills `out` with members that the sets from `first` on have together, `limit` of them at most.
 * `how`: as in joins.h. False: an error is written, or is op->err. */
static bool combine(struct value_op *op, size_t first, char how, uint64_t limit,
                    struct elements *out) {
    struct combining c = {.op = op, .first = first, .how = how, .limit = limit, .out = out};
    const size_t from = join_first_visited(op, first, how);
    const size_t to = how == 'u' ? op->place_count : from + 1;
    const bool may_stop = limit < JOIN_SMALL_LIMIT;
    if (!join_pay(op, first, how, may_stop)) {
        return false;
    }
    c.is_refused = how == 'd' && !difference_open(op, first, &c.difference);
    for (c.own = from; c.own < to && !c.is_refused; c.own++) {
        if (place_count(op, c.own) > 0) {
            collection_visit(op->places[c.own]->elements, may_stop, combine_member, &c);
        }
    }
    difference_free(&c.difference);
    op->err = op->err != RD_OK ? op->err : elements_error(out);
    return op->err == RD_OK && !c.is_refused;
}

static bool all_are_sets(struct value_op *op, size_t first) {
    size_t i = first;
    while (i < op->place_count && place_is(op, i, KIND_SET)) {
        i++;
    }
    return i == op->place_count;
}

/* SINTER, SUNION, SDIFF, SINTERSTORE, SUNIONSTORE, SDIFFSTORE. */
void value_set_join(struct value_op *op) {
    bool stores = strstr(op->name, "store") != NULL;
    struct elements found;
    if (value_checked(op) || !all_are_sets(op, stores)) {
        return;
    }
    elements_init(&found, KIND_SET, 0);
    const bool is_whole = combine(op, stores, op->name[1], UINT64_MAX, &found);
    uint32_t count = elements_count(&found);
    if (is_whole && stores) {
        op->err = place_store(op->places[0], &found);
        resp_write_int(&op->w, count);
    } else if (is_whole) {
        collection_write_members(op, &found, true);
    }
    elements_free(&found);
}

/* Parses [LIMIT limit], from argument `first` on; 0: no limit. */
static bool parse_limit(struct value_op *op, size_t first, int64_t *out) {
    *out = 0;
    for (size_t i = first; i < op->argc; i += 2) {
        if (!value_arg_is(op, i, "limit") || i + 1 == op->argc) {
            value_error(op, "ERR syntax error");
            return false;
        }
        if (!value_arg_i64(op, i + 1, "ERR LIMIT can't be negative", out)) {
            return false;
        }
        if (*out < 0) {
            value_error(op, "ERR LIMIT can't be negative");
            return false;
        }
    }
    return true;
}

void value_sintercard(struct value_op *op) {
    size_t keys;
    int64_t limit;
    struct elements found;
    if (!place_numkeys(op, 1, PLACE_FEW_KEYS, PLACE_FEW_KEYS,
                       "ERR Number of keys can't be greater than number of args", &keys) ||
        !parse_limit(op, 2 + keys, &limit) || value_checked(op) || !all_are_sets(op, 0)) {
        return;
    }
    if (op->place_count == 1) {
        resp_write_int(&op->w,
                       limit > 0 && limit < place_count(op, 0) ? limit : place_count(op, 0));
        return;
    }
    elements_init(&found, KIND_SET, 0);
    if (combine(op, 0, 'i', limit > 0 ? (uint64_t)limit : UINT64_MAX, &found)) {
        resp_write_int(&op->w, elements_count(&found));
    }
    elements_free(&found);
}

void value_smove(struct value_op *op) {
    if (value_checked(op)) {
        return;
    }
    struct rmw_key *from = op->places[0], *to = op->places[1];
    if (from->value == NULL && !value_collects(from->elements)) {
        resp_write_int(&op->w, 0);
        return;
    }
    if (!place_is(op, 0, KIND_SET) || !place_is(op, 1, KIND_SET)) {
        return;
    }
    bool moves = has(op, 0, op->argv[3]);
    resp_write_int(&op->w, moves);
    if (moves && from != to) {
        elements_remove(from->elements, op->argv[3]);
        to->elements->kind = KIND_SET;
        op->err = elements_put(to->elements, op->argv[3], NO_VALUE, 0);
        place_note_change(from);
        place_note_change(to);
    }
}
