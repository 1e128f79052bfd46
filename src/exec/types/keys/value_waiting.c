/* What the commands that wait do when they need not: BLPOP and its kin in a transaction, and each
 * time one tries (server/commands/keys/blocking.h). Most do what their plain relative does. */
#include <math.h>

#include "exec/types/collection_values.h"
#include "exec/types/collections.h"
#include "exec/types/places.h"
#include "exec/types/zset/zset_range.h"
#include "replication/values/ring/database.h"

const char *value_timeout(struct resp_slice text, uint64_t now_ms, int64_t *out_ms) {
    long double seconds;
    if (!amount_parse_float(text, &seconds)) {
        return "ERR timeout is not a float or out of range";
    }
    long double ms = ceill(seconds * 1000);
    if (ms >= (long double)INT64_MAX - (long double)now_ms) {
        return "ERR timeout is out of range";
    }
    if (ms < 0) {
        return "ERR timeout is negative";
    }
    *out_ms = (int64_t)ms;
    return NULL;
}

/* True if the command is to be carried out. Else that is all, or the error is written. */
static bool goes_on(struct value_op *op, size_t timeout_at) {
    int64_t timeout_ms;
    const char *error =
        op->replied ? NULL : value_timeout(op->argv[timeout_at], op->now_ms, &timeout_ms);
    if (error != NULL) {
        value_error(op, error);
    }
    return !value_checked(op);
}

/* Runs `fn` as if the command were its relative, whose arguments are `argc` from number `first` on.
 * What is wrong with them is said before what is wrong with the timeout. */
static void run_as(struct value_op *op, value_fn *fn, const char *name, size_t first, size_t argc,
                   size_t timeout_at) {
    struct value_op relative = *op;
    relative.checking = true;
    relative.name = name;
    relative.argv = op->argv + first;
    relative.argc = argc;
    fn(&relative);
    op->w = relative.w;
    op->replied = relative.replied;
    if (!goes_on(op, timeout_at)) {
        return;
    }
    relative.checking = false;
    relative.w = op->w;
    fn(&relative);
    op->w = relative.w;
    op->err = relative.err;
    op->replied = relative.replied;
}

/* BLMOVE and BRPOPLPUSH. */
void value_blmove(struct value_op *op) {
    run_as(op, value_lmove, op->name + 1, 0, op->argc - 1, op->argc - 1);
}

void value_blmpop(struct value_op *op) {
    run_as(op, value_lmpop, op->name, 1, op->argc - 1, 1);
}

void value_bzmpop(struct value_op *op) {
    run_as(op, value_zmpop, op->name, 1, op->argc - 1, 1);
}

/* The beginning of a reply: the key that holds something. False: none does, or the wrong type, and
 * that is written. */
static bool begin_reply(struct value_op *op, enum kind kind, size_t parts, size_t *place) {
    if (!goes_on(op, op->argc - 1) || !place_find(op, kind, place)) {
        return false;
    }
    if (*place == op->place_count) {
        resp_write_null_array(&op->w);
        return false;
    }
    const struct resp_slice key = database_shown(op->argv[1 + *place]);
    resp_write_array(&op->w, parts);
    resp_write_bulk(&op->w, key.data, key.len);
    return true;
}

/* BLPOP and BRPOP. */
void value_bpop(struct value_op *op) {
    size_t at;
    if (begin_reply(op, KIND_LIST, 2, &at)) {
        struct resp_slice value = list_pop(op->places[at]->elements, op->name[1] == 'l');
        resp_write_bulk(&op->w, value.data, value.len);
        place_note_change(op->places[at]);
    }
}

/* BZPOPMIN and BZPOPMAX. */
void value_bzpop(struct value_op *op) {
    size_t at;
    struct zset_found popped;
    if (!begin_reply(op, KIND_ZSET, 3, &at)) {
        return;
    }
    op->err = zset_pop(op->places[at]->elements, op->name[6] == 'a', 1, &popped);
    if (op->err == RD_OK) {
        const struct zset_member unread = {resp_slice_text(""), 0}; /* it is computed again */
        const struct zset_member *member = popped.count > 0 ? popped.members : &unread;
        resp_write_bulk(&op->w, member->name.data, member->name.len);
        resp_write_double(&op->w, member->score);
        zset_found_free(&popped);
        place_note_change(op->places[at]);
    }
}
