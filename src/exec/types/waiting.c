/* The timeout, and what else blocking commands share. See waiting.h. */
#include "exec/types/waiting.h"

#include <math.h>

#include "base/extended.h"
#include "exec/types/collections.h"
#include "exec/types/places.h"
#include "replication/values/ring/database.h"

const char *value_timeout(struct resp_slice text, uint64_t now_ms, int64_t *out_ms) {
    long double seconds;
    if (!amount_parse_float(text, &seconds)) {
        return "ERR timeout is not a float or out of range";
    }
    long double ms = ceill(extended_round(seconds * 1000));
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

void waiting_run_as(struct value_op *op, value_fn *fn, const char *name, size_t first, size_t argc,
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

bool waiting_begin_reply(struct value_op *op, enum kind kind, size_t parts, size_t *place) {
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
