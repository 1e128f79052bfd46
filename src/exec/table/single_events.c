/* A look at the key before and behind value_compute. See single_events.h. */
#include "exec/table/single_events.h"

#include <stdlib.h>

#include "exec/table/key_events.h"
#include "exec/table/value_compute.h"

static const struct rmw_place *the_place(void *place, const struct resp_slice *key) {
    (void)key;
    return place;
}

/* What the key will hold. Unlike rmw_place_change this only borrows, and changes no elements. */
static void foresee(struct rmw_place *place, const struct rmw_output *out, uint64_t now_ms) {
    const bool expired = rmw_place_expires_by(place, out, now_ms);
    if (out->change == RMW_KEEP) {
        return;
    }
    place->value = expired ? NULL : out->value;
    place->elements = expired || out->change != RMW_ELEMENTS ? NULL : place->elements;
    place->expires_ms = out->expires_ms;
}

enum rd_err single_events_compute(const struct command_table *commands, uint64_t max_bytes,
                                  const struct rmw_input *in, struct rmw_output *out,
                                  struct buf *events) {
    struct rmw_place place = {
        .value = in->value, .elements = in->elements, .expires_ms = in->expires_ms};
    struct key_watch watch = {.commands = commands, .find = the_place, .arg = &place};
    const struct command *parent;
    struct resp_slice *argv;
    size_t at = 1;
    enum rd_err err = value_take_args((struct resp_slice){in->order->bytes, in->order->len}, &at,
                                      &argv, &watch.argc);
    if (err != RD_OK) {
        return err;
    }
    watch.argv = argv;
    watch.row = command_resolve(commands, argv, watch.argc, &parent);
    if (watch.row != NULL && command_arity_ok(watch.row, watch.argc)) {
        key_watch_begin(&watch);
    }
    err = value_compute(commands, max_bytes, in, out);
    foresee(&place, out, in->now_ms);
    key_watch_end(&watch, err == RD_OK ? resp_slice_of(&out->reply) : (struct resp_slice){0},
                  events);
    free(argv);
    return err;
}
