/* Unpacks a single command, and runs it on its key. See value_compute.h. */
#include "exec/table/transactions/value_compute.h"

#include <stdlib.h>

#include "exec/table/command_table.h"
#include "exec/table/key_events.h"
#include "exec/table/transactions/popped_expiry.h"
#include "exec/types/keys/element_siblings.h"
#include "exec/types/value_kind.h"
#include "exec/types/values.h"

value_fn *command_value(const struct command *row, const struct elements *elements) {
    bool strings = (row->acl & (COMMAND_ACL_STRING | COMMAND_ACL_BITMAP)) != 0;
    bool replaces = row->value == value_set_options || row->value == value_setnx ||
                    row->value == value_setex || row->value == value_delex;
    return strings && !replaces && value_collects(elements) ? value_wrong_type : row->value;
}

/* The command of an order. */
struct unpacked {
    const struct command *row;
    int proto;
    size_t argc;
    size_t end;                                    /* where it ends in the order */
    struct resp_slice *argv, room[VALUE_FEW_ARGS]; /* for value_free_args */
};

/* Errors: as value_compute; nothing is to be freed then. */
static inline enum rd_err unpack(const struct command_table *commands, const struct blob *packed,
                                 struct unpacked *out) {
    const struct resp_slice order = {packed->bytes, packed->len};
    const struct command *parent;
    size_t at = 1;
    out->proto = order.len == 0 ? 0 : order.data[0] & ~(KEY_EVENTS_WANTED | TRANSACTION_BRIEFLY);
    if (out->proto != 2 && out->proto != 3) {
        return RD_EREFUSED;
    }
    enum rd_err err = value_take_args_in(order, &at, out->room, &out->argv, &out->argc);
    if (err != RD_OK) {
        return err;
    }
    const struct command *row = command_resolve(commands, out->argv, out->argc, &parent);
    if (row == NULL && out->argc > 0 &&
        resp_slice_equal(out->argv[0], resp_slice_text(element_siblings_row.name))) {
        row = &element_siblings_row;
    }
    if (row == NULL || row->value == NULL || row->joint != VALUE_ALONE ||
        !command_arity_ok(row, out->argc)) {
        value_free_args(out->argv, out->room);
        return RD_EREFUSED;
    }
    out->row = row;
    out->end = at;
    return RD_OK;
}

static const struct rmw_key *only_key(void *place, const struct resp_slice *key) {
    (void)key;
    return place;
}

enum rd_err value_compute(const struct transaction_tools *tools, const struct rmw_input *in,
                          struct rmw_output *out, struct buf *events) {
    struct unpacked command;
    enum rd_err err =
        in->key_count == 1 ? unpack(tools->commands, in->payload, &command) : RD_EREFUSED;
    if (err != RD_OK) {
        return err;
    }
    const struct command *row = command.row;
    struct rmw_key *place = in->keys;
    struct key_watch watch = {.commands = tools->commands,
                              .row = row,
                              .argv = command.argv,
                              .argc = command.argc,
                              .find = only_key,
                              .arg = place};
    if (events != NULL && row != &element_siblings_row) {
        key_watch_begin(&watch);
    }
    struct value_op op = {.argv = command.argv,
                          .argc = command.argc,
                          .name = row->name,
                          .now_ms = in->now_ms,
                          .max_bytes = tools->max_bytes,
                          .idmp = &tools->idmp,
                          .bloom = &tools->bloom,
                          .value = place->value,
                          .elements = place->elements,
                          .seed = place->elements != NULL ? elements_next_seed(place->elements) : 0,
                          .expires_ms = place->expires_ms,
                          .use = place->use,
                          .may_want_job = in->may_want_job};
    if (op.elements != NULL) {
        op.elements->effort.looks = 0; /* those of earlier commands */
    }
    if (command.end < in->payload->len && place->value == NULL && !value_collects(op.elements)) {
        op.expires_ms = popped_expiry_find(in->payload, command.end);
    }
    err = value_run(command_value(row, place->elements), &op, command.proto, &out->reply);
    out->busy_us = value_busy_us(&op);
    out->wants_job = op.wants_job;
    if (err == RD_OK) {
        value_apply(&op, place);
        out->only_reads = !command_writes(row);
        out->may_add = (row->flags & COMMAND_DENYOOM) == 0;
    }
    key_watch_end(&watch, err == RD_OK ? resp_slice_of(&out->reply) : (struct resp_slice){0},
                  events);
    value_free_args(command.argv, command.room);
    if (out->only_reads && buf_len(&out->reply) > TRANSACTION_BRIEF_BYTES &&
        (in->payload->bytes[0] & TRANSACTION_BRIEFLY) != 0) {
        buf_free(&out->reply);
        out->is_void = out->is_partial = true;
    }
    return err;
}

const struct command element_siblings_row = {.name = "element siblings",
                                             .arity = -2,
                                             .first_key = 1,
                                             .last_key = 1,
                                             .key_step = 1,
                                             .flags = COMMAND_READONLY,
                                             .value = value_element_siblings};
