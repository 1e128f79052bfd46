/* From a command to edits, and to a delta. See ormap.h.
 *
 * A write has seen all that its own copy has, so each change is an edit as it stands. Each range of
 * the clock gets the new dot. In the delta the edits are cut where the clock changes, and each part
 * has the context of its own range. So a removal takes of each name exactly what this copy has. */
#include "replication/collection/ormap/ormap.h"

#include "replication/collection/ormap/ormap_bytes.h"
#include "replication/collection/ormap/ormap_private.h"
#include "replication/collection/ormap/ormap_summary.h"

struct writer {
    struct arena *arena;
    const struct ormap *map;
    const struct ormap_write *write;
    struct ormap_expired *expired; /* of a purge, so far; else NULL */
    struct ormap_update update;    /* so far */
};

/* ---- edits ----------------------------------------------------------------------------------- */

static struct btree_edit *last_edit(const struct writer *writer) {
    const struct ormap_update *update = &writer->update;
    return update->edit_count > 0 ? &update->edits[update->edit_count - 1] : NULL;
}

/* True if one edit can stand for both. Entries are not copied for that. */
static bool continues(const struct btree_edit *last, const struct btree_edit *next) {
    return (last->count == 0 || next->count == 0 || last->entries + last->count == next->entries) &&
           resp_slice_equal(last->range.high, next->range.low);
}

static enum rd_err add_edit(struct writer *writer, const struct btree_edit *edit) {
    struct ormap_update *update = &writer->update;
    struct btree_edit *last = last_edit(writer);
    if (last != NULL && continues(last, edit)) {
        last->range.high = edit->range.high;
        last->entries = last->count > 0 ? last->entries : edit->entries;
        last->count += edit->count;
        return RD_OK;
    }
    update->edits = array_with_room(writer->arena, update->edits, update->edit_count, sizeof *edit);
    if (update->edits == NULL)
        return RD_ENOMEM;
    update->edits[update->edit_count++] = *edit;
    return RD_OK;
}

static enum rd_err change_range(struct writer *writer, struct btree_range range) {
    return add_edit(writer, &(const struct btree_edit){.range = range});
}

/* Borrows `*element`. If it has no siblings, the name is removed. `adjoins`: as in a change; then
 * it becomes one edit with the one before. */
static enum rd_err change_name(struct writer *writer, const struct btree_entry *element,
                               bool adjoins) {
    const uint8_t *name = arena_copy(writer->arena, element->key.data, element->key.len);
    if (name == NULL)
        return RD_ENOMEM;
    struct btree_edit edit = {.range = {{name, element->key.len}, {name, element->key.len + 1}},
                              .entries = element,
                              .count = element->value.len > 0};
    if (adjoins && last_edit(writer) != NULL)
        edit.range.low = last_edit(writer)->range.high;
    return add_edit(writer, &edit);
}

/* ---- contexts -------------------------------------------------------------------------------- */

/* The EXPIRE of a write, in a range that had the context `old`. */
static struct ormap_expiry make_expiry(const struct ormap_write *write,
                                       const struct ormap_context *old) {
    struct ormap_expiry expiry = {.dot = write->dot,
                                  .stamp = write->stamp,
                                  .expires_ms = write->key_expires_ms,
                                  .saw = old->vector};
    struct resp_slice before = old->expiries;
    struct ormap_expiry newest;
    if (write->span.since_ms != 0)
        expiry.span = expiry_span_of(ormap_expiries_since_ms(before, write->span.since_ms),
                                     write->span.until_ms, write->stamp);
    else if (write->renews && ormap_expiry_next(&before, &newest))
        expiry.stamp = newest.stamp;
    return expiry;
}

static enum rd_err context_after(const struct writer *writer, const struct ormap_context *old,
                                 struct ormap_context *out) {
    const struct ormap_write *write = writer->write;
    *out = (struct ormap_context){.freed = old->freed};
    enum rd_err err = vector_raise(writer->arena, old->vector, &writer->write->dot, &out->vector);
    if (err == RD_OK && write->expired != NULL) {
        out->expiries = old->expiries;
        err = ormap_freed_purge(writer->arena, out, &write->dot, write->expired);
        out->expiries = (struct resp_slice){0};
        return err;
    }
    if (err == RD_OK && write->clears && (write->notes_deletion || old->freed.len > 0) &&
        !(write->keeps_freed && ormap_freed_until_ms(old) != 0))
        err = ormap_freed_after_deletion(writer->arena, old->vector, &out->freed);
    if (err != RD_OK || (write->clears && write->span.since_ms == 0))
        return err;
    if (write->sets_expiry) {
        const struct ormap_expiry expiry = make_expiry(write, old);
        return ormap_expiry_encode(writer->arena, &expiry, &out->expiries);
    }
    out->expiries = old->expiries;
    return writer->expired != NULL
               ? ormap_freed_purge(writer->arena, out, &write->dot, writer->expired)
               : RD_OK;
}

/* Makes the clock, and gives the edits their mark. */
static enum rd_err finish(struct writer *writer, struct ormap_update *out) {
    static const struct ormap_context nothing;
    const struct ormap_slice *old = writer->map->clock.items;
    size_t left = writer->map->clock.count;
    struct ormap_update *update = &writer->update;
    struct ormap_slice range = {0};
    struct resp_slice mark = {0};
    enum rd_err err = RD_OK;
    do { /* over the ranges of the clock, and the names between them */
        const bool is_known = left > 0 && resp_slice_equal(old->range.low, range.range.high);
        range.range.low = range.range.high;
        range.range.high = is_known   ? old->range.high
                           : left > 0 ? old->range.low
                                      : (struct resp_slice){0};
        err = context_after(writer, is_known ? &old->context : &nothing, &range.context);
        range.mark = range.context.vector;
        if (err == RD_OK)
            err = vector_join(writer->arena, range.mark, mark, &mark);
        if (err == RD_OK)
            err = ormap_slices_add(writer->arena, &update->clock, &range);
        old = is_known ? old + 1 : old;
        left -= is_known;
    } while (err == RD_OK && range.range.high.len > 0);
    for (size_t i = 0; i < update->edit_count; i++)
        update->edits[i].mark = mark;
    update->has_new_clock = true;
    if (err == RD_OK)
        *out = *update;
    return err;
}

/* ---- commands -------------------------------------------------------------------------------- */

static enum rd_err siblings_after(const struct writer *writer, const struct ormap_change *change,
                                  struct resp_slice *out) {
    const struct ormap_sibling sibling = {.dot = writer->write->dot,
                                          .stamp = writer->write->stamp,
                                          .expires_ms = change->expires_ms,
                                          .key_expires_ms = writer->write->key_expires_ms,
                                          .value = change->value,
                                          .lag_ms =
                                              change->expires_ms != 0 ? writer->write->lag_ms : 0};
    if (change->kind == ORMAP_PUT)
        return ormap_siblings_encode(writer->arena, &sibling, 1, out);
    return ormap_increment_add(writer->arena, writer->map, writer->write, change, &sibling, out);
}

static enum rd_err add_change(struct writer *writer, const struct ormap_change *change,
                              const struct btree_entry *element) {
    assert(last_edit(writer) == NULL ||
           !btree_is_below(change->name, last_edit(writer)->range.high));
    return change->kind == ORMAP_REMOVE_RANGE
               ? change_range(writer, (struct btree_range){change->name, change->high})
               : change_name(writer, element, change->adjoins);
}

enum rd_err ormap_write(struct arena *arena, const struct ormap *map,
                        const struct ormap_write *write, struct ormap_update *out) {
    struct writer writer = {.arena = arena, .map = map, .write = write};
    struct btree_entry *elements = arena_alloc(arena, write->count * sizeof *elements);
    size_t count = 0;
    enum rd_err err = elements != NULL ? RD_OK : RD_ENOMEM;
    for (size_t i = 0; i < write->count && err == RD_OK; i++) {
        const struct ormap_change *change = &write->changes[i];
        struct btree_entry *element = &elements[count];
        *element = (struct btree_entry){.key = change->name};
        if (change->kind == ORMAP_PUT || change->kind == ORMAP_INCREMENT)
            err = siblings_after(&writer, change, &element->value);
        if (err == RD_OK && !write->clears)
            err = add_change(&writer, change, element);
        count += element->value.len > 0;
    }
    if (err == RD_OK && write->clears)
        err = add_edit(&writer, &(const struct btree_edit){.entries = elements, .count = count});
    return err == RD_OK ? finish(&writer, out) : err;
}

/* ---- what has expired ------------------------------------------------------------------------ */

static enum rd_err purge_element(struct writer *writer, const struct ormap_context *context,
                                 struct btree_entry element) {
    struct ormap_sibling sibling;
    struct resp_slice rest = element.value;
    const struct ormap_sibling field = ormap_siblings_field(rest);
    const uint64_t now_ms = writer->expired->now_ms;
    size_t alive_len = 0;
    for (size_t len = rest.len; ormap_sibling_next(&rest, &sibling); len = rest.len)
        if (!expiry_passed(ormap_sibling_expires_ms(&sibling, &field, context), now_ms))
            alive_len += len - rest.len;
        else
            ormap_expired_add(writer->expired, context, sibling.stamp,
                              ormap_expiries_deadline(context->expiries, &sibling.dot,
                                                      sibling.stamp, sibling.key_expires_ms));
    writer->expired->has_survivors |= alive_len > 0;
    if (alive_len == element.value.len)
        return RD_OK;
    struct btree_entry *alive = arena_alloc(writer->arena, sizeof *alive + alive_len);
    if (alive == NULL)
        return RD_ENOMEM;
    uint8_t *at = (uint8_t *)(alive + 1);
    *alive = (struct btree_entry){element.key, {at, alive_len}};
    rest = element.value;
    for (const uint8_t *first = rest.data; ormap_sibling_next(&rest, &sibling); first = rest.data)
        if (!expiry_passed(ormap_sibling_expires_ms(&sibling, &field, context), now_ms))
            at = put_bytes(at, bytes_between(first, rest.data));
    return change_name(writer, alive, false);
}

static enum rd_err purge_subtree(struct writer *writer, const struct ormap_context *context,
                                 const struct btree_walk *walk, uint64_t last_ms) {
    const struct ormap_summary summary = ormap_summary_read(walk->child.summary);
    if (last_ms < summary.own.last_ms)
        ormap_expired_add(writer->expired, context, summary.newest_stamp, last_ms);
    return change_range(writer, walk->part);
}

static enum rd_err purge_range(struct writer *writer, const struct ormap_slice *range) {
    const uint64_t now_ms = writer->expired->now_ms;
    struct btree_walk walk;
    enum rd_err err = RD_OK;
    bool lacks_nodes = false; /* it goes on, so that one attempt asks for all of them */
    btree_walk_begin(&walk, &writer->map->tree, range->range);
    while (err == RD_OK && btree_walk_next(&walk)) {
        const struct ormap_times times = ormap_summary_expiry(&walk.child, &range->context);
        writer->expired->has_survivors |= walk.child.count > 0 && times.first_ms >= now_ms;
        if (walk.child.count == 0 || times.first_ms >= now_ms)
            continue;
        if (times.last_ms < now_ms)
            err = purge_subtree(writer, &range->context, &walk, times.last_ms);
        else if ((err = btree_walk_enter(&walk)) == RD_OK && walk.is_leaf)
            for (uint32_t i = walk.first; i < walk.end && err == RD_OK; i++)
                err = purge_element(writer, &range->context, btree_node_entry(&walk.leaf, i));
        lacks_nodes |= err == RD_EAGAIN;
        err = err == RD_EAGAIN ? RD_OK : err;
    }
    return err == RD_OK && lacks_nodes ? RD_EAGAIN : err;
}

bool ormap_has_passed_expiry(const struct ormap_slices *clock, uint64_t now_ms) {
    struct ormap_expiry expiry;
    for (size_t i = 0; i < clock->count; i++) {
        const struct resp_slice all = clock->items[i].context.expiries;
        for (struct resp_slice rest = all; ormap_expiry_next(&rest, &expiry);)
            if (expiry_passed(ormap_expiries_prolong(all, expiry.expires_ms), now_ms))
                return true;
    }
    return false;
}

enum rd_err ormap_purge(struct arena *arena, const struct ormap *map, const struct dot *dot,
                        const struct ormap_expired *expired, struct ormap_update *out) {
    const struct ormap_write write = {.dot = *dot};
    struct ormap_expired found = *expired;
    struct writer writer = {.arena = arena, .map = map, .write = &write, .expired = &found};
    for (size_t i = 0; i < map->clock.count; i++) {
        const enum rd_err err = purge_range(&writer, &map->clock.items[i]);
        if (err != RD_OK)
            return err;
    }
    if (writer.update.edit_count > 0 || ormap_has_passed_expiry(&map->clock, found.now_ms))
        return finish(&writer, out);
    *out = (struct ormap_update){.clock = map->clock};
    return RD_OK;
}

/* ---- for other replicas ---------------------------------------------------------------------- */

/* The edits as slices without a context. */
enum rd_err ormap_list_edits(struct arena *arena, const struct ormap_update *update,
                             struct ormap_slices *out) {
    out->items = arena_alloc(arena, update->edit_count * sizeof *out->items);
    if (out->items == NULL)
        return RD_ENOMEM;
    out->count = update->edit_count;
    for (size_t i = 0; i < out->count; i++) {
        const struct btree_edit *edit = &update->edits[i];
        out->items[i] = (struct ormap_slice){
            .range = edit->range, .is_full = true, .elements = edit->entries, .count = edit->count};
    }
    return RD_OK;
}

enum rd_err ormap_delta(struct arena *arena, const struct ormap_slices *clock,
                        const struct ormap_update *update, struct ormap_slices *out) {
    struct ormap_slices edits = {0}, delta = {0};
    struct ormap_overlay at = {.left_list = clock, .right_list = &edits};
    const struct ormap_slice *after = update->clock.items; /* they have all names */
    enum rd_err err = ormap_list_edits(arena, update, &edits);
    while (err == RD_OK && update->has_new_clock && ormap_overlay_next(&at)) {
        struct ormap_slice *slice = &at.right;
        while (!btree_is_below(slice->range.low, after->range.high))
            after++;
        slice->context = after->context;
        slice->mark = slice->is_full ? after->context.vector : at.left.context.vector;
        err = ormap_slices_add(arena, &delta, slice);
    }
    if (err == RD_OK)
        *out = delta;
    return err;
}
