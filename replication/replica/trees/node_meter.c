/* See node_meter.h. */
#include "replication/replica/trees/node_meter.h"

#include <string.h>

static bool is_exempt(const struct node_meter *meter) {
    return meter->is_exempt != NULL && *meter->is_exempt;
}

/* Most commands make few loads, and are not worth clearing the bits for. */
static void count_load(struct node_meter *meter, uint64_t tree_id, uint64_t number) {
    if (meter->loads < meter->most) {
        if (++meter->loads == meter->most)
            memset(meter->seen, 0, sizeof meter->seen);
        return;
    }
    const uint64_t bit = (tree_id + number) % NODE_METER_BITS, mask = UINT64_C(1) << bit % 64;
    meter->count += (meter->seen[bit / 64] & mask) == 0;
    meter->seen[bit / 64] |= mask;
    meter->is_over |= meter->count >= meter->most / 2 && !is_exempt(meter);
}

static enum rd_err load(struct tree_source *source, uint64_t tree_id, uint64_t number,
                        struct blob **out) {
    const struct metered_source *metered = (const struct metered_source *)source;
    struct node_meter *meter = metered->meter;
    if (meter->most == 0)
        return metered->inner->load(metered->inner, tree_id, number, out);
    count_load(meter, tree_id, number);
    return meter->is_over ? RD_EAGAIN : metered->inner->load(metered->inner, tree_id, number, out);
}

static void on_damage(struct tree_source *source, enum collection_tree tree,
                      struct btree_range range) {
    struct tree_source *inner = ((const struct metered_source *)source)->inner;
    if (inner->on_damage != NULL)
        inner->on_damage(inner, tree, range);
}

static enum rd_err expect_changes(struct tree_source *source, uint64_t count) {
    struct node_meter *meter = ((const struct metered_source *)source)->meter;
    if (meter->most == 0 || is_exempt(meter))
        return RD_OK;
    meter->is_over |= count >= (uint64_t)meter->most * BACKGROUND_CHANGES_PER_NODE;
    return meter->is_over ? RD_EAGAIN : RD_OK;
}

void node_meter_attach(struct node_meter *meter, struct metered_source *room,
                       struct tree_access *access) {
    if (access->source == NULL)
        return;
    *room = (struct metered_source){{load, on_damage, expect_changes}, access->source, meter};
    access->source = &room->source;
}
