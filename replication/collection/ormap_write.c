/* From a command to a delta. See ormap.h.
 *
 * First the changed names are listed, as slices without a context. Then these are cut where the
 * clock changes, and each part gets the context of its own range with the new dot. So a removal
 * takes of each name exactly what this copy has of it. */
#include "replication/collection/ormap.h"

#include "replication/collection/ormap_bytes.h"
#include "replication/collection/ormap_private.h"
#include "replication/collection/ormap_summary.h"

struct writer {
    struct arena *arena;
    const struct ormap *map;
    const struct ormap_write *write;
    uint64_t purge_ms; /* EXPIREs whose time has passed by then go; 0: none do */
    struct ormap_slices changed;
};

static enum rd_err change_range(struct writer *writer, struct btree_range range) {
    const struct ormap_slice slice = {.range = range, .is_full = true};
    return ormap_slices_add(writer->arena, &writer->changed, &slice);
}

/* Borrows `*element`. If it has no siblings, the name is removed. `adjoins`: as in a change; then
 * it becomes one slice with the one before. */
static enum rd_err change_name(struct writer *writer, const struct btree_entry *element,
                               bool adjoins) {
    const struct ormap_slices *changed = &writer->changed;
    const uint8_t *name = arena_copy(writer->arena, element->key.data, element->key.len);
    if (name == NULL)
        return RD_ENOMEM;
    struct ormap_slice slice = {.range = {element->key, {name, element->key.len + 1}},
                                .is_full = true,
                                .elements = element,
                                .count = element->value.len > 0};
    if (adjoins && changed->count > 0)
        slice.range.low = changed->items[changed->count - 1].range.high;
    return ormap_slices_add(writer->arena, &writer->changed, &slice);
}

/* ---- contexts -------------------------------------------------------------------------------- */

static enum rd_err context_after(const struct writer *writer, const struct ormap_context *old,
                                 struct ormap_context *out) {
    const struct ormap_write *write = writer->write;
    const struct ormap_expiry expiry = {writer->write->dot, write->stamp, write->key_expires_ms,
                                        old->vector};
    *out = (struct ormap_context){0};
    const enum rd_err err =
        vector_raise(writer->arena, old->vector, &writer->write->dot, &out->vector);
    if (err != RD_OK || write->clears)
        return err;
    if (write->sets_expiry)
        return ormap_expiry_encode(writer->arena, &expiry, &out->expiries);
    if (writer->purge_ms != 0)
        return ormap_expiries_alive(writer->arena, old->expiries, writer->purge_ms, &out->expiries);
    out->expiries = old->expiries;
    return RD_OK;
}

static enum rd_err make_delta(const struct writer *writer, struct ormap_slices *out) {
    struct ormap_overlay at = {.left_list = &writer->map->clock, .right_list = &writer->changed};
    struct ormap_context before = {0}, after = {0};
    struct ormap_slices delta = {0};
    enum rd_err err = RD_OK;
    while (err == RD_OK && ormap_overlay_next(&at)) {
        if (after.vector.len == 0 || !ormap_context_equal(&before, &at.left.context)) {
            before = at.left.context;
            err = context_after(writer, &before, &after);
        }
        struct ormap_slice *slice = &at.right;
        slice->is_full |= writer->write->clears;
        slice->context = after;
        slice->mark = slice->is_full ? after.vector : before.vector;
        if (err == RD_OK)
            err = ormap_slices_add(writer->arena, &delta, slice);
    }
    if (err == RD_OK)
        *out = delta;
    return err;
}

/* ---- commands -------------------------------------------------------------------------------- */

static enum rd_err siblings_after(const struct writer *writer, const struct ormap_change *change,
                                  struct resp_slice *out) {
    const struct ormap_sibling sibling = {.dot = writer->write->dot,
                                          .stamp = writer->write->stamp,
                                          .expires_ms = change->expires_ms,
                                          .key_expires_ms = writer->write->key_expires_ms,
                                          .value = change->value};
    if (change->kind == ORMAP_PUT)
        return ormap_siblings_encode(writer->arena, &sibling, 1, out);
    return ormap_increment_add(writer->arena, writer->map, writer->write, change, &sibling, out);
}

enum rd_err ormap_write(struct arena *arena, const struct ormap *map,
                        const struct ormap_write *write, struct ormap_slices *out) {
    struct writer writer = {.arena = arena, .map = map, .write = write};
    struct btree_entry *element = arena_alloc(arena, write->count * sizeof *element);
    enum rd_err err = element != NULL ? RD_OK : RD_ENOMEM;
    for (size_t i = 0; i < write->count && err == RD_OK; i++) {
        const struct ormap_change *change = &write->changes[i];
        const struct ormap_slices *changed = &writer.changed;
        assert(i == 0 ||
               !btree_is_below(change->name, changed->items[changed->count - 1].range.high));
        *element = (struct btree_entry){.key = change->name};
        if (change->kind == ORMAP_PUT || change->kind == ORMAP_INCREMENT)
            err = siblings_after(&writer, change, &element->value);
        if (err == RD_OK)
            err = change->kind == ORMAP_REMOVE_RANGE
                      ? change_range(&writer, (struct btree_range){change->name, change->high})
                      : change_name(&writer, element, change->adjoins || write->clears);
        element += element->value.len > 0;
    }
    return err == RD_OK ? make_delta(&writer, out) : err;
}

/* ---- what has expired ------------------------------------------------------------------------ */

static enum rd_err purge_element(struct writer *writer, const struct ormap_context *context,
                                 struct btree_entry element) {
    struct ormap_sibling sibling;
    struct resp_slice rest = element.value;
    size_t alive_len = 0;
    for (size_t len = rest.len; ormap_sibling_next(&rest, &sibling); len = rest.len)
        if (!expiry_passed(ormap_sibling_expires_ms(&sibling, context), writer->purge_ms))
            alive_len += len - rest.len;
    if (alive_len == element.value.len)
        return RD_OK;
    struct btree_entry *alive = arena_alloc(writer->arena, sizeof *alive + alive_len);
    if (alive == NULL)
        return RD_ENOMEM;
    uint8_t *at = (uint8_t *)(alive + 1);
    *alive = (struct btree_entry){element.key, {at, alive_len}};
    rest = element.value;
    for (const uint8_t *first = rest.data; ormap_sibling_next(&rest, &sibling); first = rest.data)
        if (!expiry_passed(ormap_sibling_expires_ms(&sibling, context), writer->purge_ms))
            at = put_bytes(at, bytes_between(first, rest.data));
    return change_name(writer, alive, false);
}

static enum rd_err purge_range(struct writer *writer, const struct ormap_slice *range) {
    struct btree_walk walk;
    enum rd_err err = RD_OK;
    bool lacks_nodes = false; /* it goes on, so that one attempt asks for all of them */
    btree_walk_begin(&walk, &writer->map->tree, range->range);
    while (err == RD_OK && btree_walk_next(&walk)) {
        const struct ormap_times times = ormap_summary_expiry(&walk.child, &range->context);
        if (walk.child.count == 0 || times.first_ms >= writer->purge_ms)
            continue;
        if (times.last_ms < writer->purge_ms)
            err = change_range(writer, walk.part);
        else if ((err = btree_walk_enter(&walk)) == RD_OK && walk.is_leaf)
            for (uint32_t i = walk.first; i < walk.end && err == RD_OK; i++)
                err = purge_element(writer, &range->context, btree_node_entry(&walk.leaf, i));
        lacks_nodes |= err == RD_EAGAIN;
        err = err == RD_EAGAIN ? RD_OK : err;
    }
    return err == RD_OK && lacks_nodes ? RD_EAGAIN : err;
}

static bool has_passed_expiry(const struct ormap_context *context, uint64_t now_ms) {
    struct ormap_expiry expiry;
    for (struct resp_slice rest = context->expiries; ormap_expiry_next(&rest, &expiry);)
        if (expiry_passed(expiry.expires_ms, now_ms))
            return true;
    return false;
}

enum rd_err ormap_purge(struct arena *arena, const struct ormap *map, const struct dot *dot,
                        uint64_t now_ms, struct ormap_slices *out) {
    const struct ormap_write write = {.dot = *dot};
    struct writer writer = {.arena = arena, .map = map, .write = &write};
    bool drops_expiry = false;
    writer.purge_ms = now_ms;
    for (size_t i = 0; i < map->clock.count; i++) {
        const enum rd_err err = purge_range(&writer, &map->clock.items[i]);
        if (err != RD_OK)
            return err;
        drops_expiry |= has_passed_expiry(&map->clock.items[i].context, now_ms);
    }
    if (writer.changed.count > 0 || drops_expiry)
        return make_delta(&writer, out);
    *out = (struct ormap_slices){0};
    return RD_OK;
}
