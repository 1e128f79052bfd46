/* The computation of read-modify-writes: takes the command out of its order and runs it. */
#include "server/table/value_compute.h"

#include "server/table/command_table.h"
#include "server/table/key_events.h"
#include "server/values/value_kind.h"
#include "server/values/values.h"

value_fn *command_value(const struct command *row, const struct elements *elements) {
    bool strings = (row->acl & (COMMAND_ACL_STRING | COMMAND_ACL_BITMAP)) != 0;
    bool replaces =
        row->value == value_set_options || row->value == value_setnx || row->value == value_setex;
    return strings && !replaces && value_collects(elements) ? value_wrong_type : row->value;
}

enum rd_err value_compute(const struct command_table *commands, uint64_t max_bytes,
                          const struct rmw_input *in, struct rmw_output *out) {
    struct resp_slice *argv, room[VALUE_FEW_ARGS];
    size_t argc, at = 1;
    const struct resp_slice order = {in->order->bytes, in->order->len};
    int proto = order.len == 0 ? 0 : order.data[0] & ~KEY_EVENTS_WANTED;
    if (proto != 2 && proto != 3) {
        return RD_EREFUSED;
    }
    enum rd_err err = value_take_args_in(order, &at, room, &argv, &argc);
    if (err != RD_OK) {
        return err;
    }
    const struct command *parent, *row = command_resolve(commands, argv, argc, &parent);
    if (row == NULL || row->value == NULL || row->joint != VALUE_ALONE ||
        !command_arity_ok(row, argc)) {
        value_free_args(argv, room);
        return RD_EREFUSED;
    }
    struct value_op op = {.argv = argv,
                          .argc = argc,
                          .name = row->name,
                          .now_ms = in->now_ms,
                          .max_bytes = max_bytes,
                          .value = in->value,
                          .elements = in->elements,
                          .seed = in->elements != NULL ? in->elements->unique : 0,
                          .expires_ms = in->expires_ms,
                          .written_ms = in->written_ms};
    err = value_run(command_value(row, in->elements), &op, proto, &out->reply);
    value_note_elements(&op);
    value_free_args(argv, room);
    if (err == RD_OK) {
        out->change = op.change;
        out->value = op.next;
        out->expires_ms = op.next_expires_ms;
        out->increment = op.increment;
    }
    return err;
}
