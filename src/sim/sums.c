/* sim/sums: see sums.h. */
#include "sim/sums.h"

#include <stdio.h>
#include <string.h>

#include "sim/bags.h"
#include "sim/feeds.h"
#include "sim/mem.h"
#include "sim/tally_order.h"

static enum rd_err set_if_absent(const struct rmw_input *in, struct rmw_output *out) {
    if (in->value != NULL) {
        return buf_append(&out->reply, "0", 1);
    }
    out->change = RMW_SET;
    enum rd_err err = blob_new(in->order->bytes + 1, in->order->len - 1, &out->value);
    return err == RD_OK ? buf_append(&out->reply, "1", 1) : err;
}

static enum rd_err take(const struct rmw_input *in, struct rmw_output *out) {
    if (in->value == NULL) {
        return RD_OK;
    }
    out->change = RMW_DELETE;
    return buf_append(&out->reply, in->value->bytes, in->value->len);
}

/* Appends the order to a copy of what there is. */
static enum rd_err appended(const struct blob *order, const struct blob *value, struct blob **out) {
    size_t old = value != NULL ? value->len : 0;
    enum rd_err err = blob_alloc(old + order->len, out);
    if (err == RD_OK && old > 0) {
        memcpy((*out)->bytes, value->bytes, old);
    }
    if (err == RD_OK) {
        memcpy((*out)->bytes + old, order->bytes, order->len);
    }
    return err;
}

static enum rd_err append_to_all(const struct rmw_input *in, struct rmw_output *out) {
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < in->place_count && err == RD_OK; i++) {
        struct rmw_place *place = &in->places[i];
        struct blob *next = NULL;
        err = appended(in->order, place->value, &next);
        if (err == RD_OK) {
            blob_unref(place->value);
            place->value = next;
            place->changed = true;
            err = buf_append(&out->reply, next->bytes, next->len);
        }
        if (err == RD_OK && i + 1 < in->place_count) {
            err = buf_append(&out->reply, " ", 1);
        }
    }
    return err;
}

enum rd_err sums_compute(void *arg, const struct rmw_input *in, struct rmw_output *out) {
    (void)arg;
    if (in->places == NULL && bags_is_order(in->order)) {
        return bags_compute(in, out);
    }
    if (in->places == NULL && feeds_is_order(in->order)) {
        return feeds_compute(in, out);
    }
    if (in->places == NULL && tallies_is_order(in->order)) {
        return tallies_compute(in, out);
    }
    if (in->places != NULL) {
        return append_to_all(in, out);
    }
    if (in->order->len > 0 && in->order->bytes[0] == '?') {
        return set_if_absent(in, out);
    }
    if (in->order->len == 1 && in->order->bytes[0] == '-') {
        return take(in, out);
    }
    enum rd_err err = appended(in->order, in->value, &out->value);
    if (err != RD_OK) {
        return err;
    }
    out->change = RMW_SET;
    out->expires_ms = in->expires_ms;
    return buf_append(&out->reply, out->value->bytes, out->value->len);
}

struct blob *sums_key(uint32_t i) {
    char key[32];
    int len = snprintf(key, sizeof key, "{sum}%u", i);
    return mem_blob(key, (size_t)len);
}

bool sums_is_calm(const struct plan *plan) {
    const struct world_conf *world = &plan->world;
    bool calm = world->network.drop_ppm == 0 && world->network.tail_ppm == 0 &&
                world->network.duplicate_ppm == 0 && world->network.reorder_ppm == 0 &&
                world->disk.stall_ppm == 0 && plan->birth_us == 0 && !plan->beyond;
    for (int i = 0; i < FAULT_KINDS && plan->fault_mean_us > 0; i++) {
        bool harmless = i == FAULT_KILL || i == FAULT_KILL_INSIDE || i == FAULT_CRASH_LOOP ||
                        i == FAULT_CLOCK_JUMP || i == FAULT_CLOCK_BACK || i == FAULT_CLOCK_DRIFT;
        calm = calm && (harmless || plan->fault_weights[i] == 0);
    }
    uint32_t n = world->node.n < world->nodes ? world->node.n : world->nodes;
    return calm && world->node.conflict_resolution == CONFLICT_SIBLINGS &&
           world->node.r + world->node.w > n && 2 * world->node.w > n;
}
