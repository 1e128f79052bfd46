/* The usual write to a bundle: one element is put or removed, and all expire together as before.
 * See bundle.h.
 *
 * The new head is then the old one with a few numbers changed, and nothing has to be planned. Row
 * and delta are those of bundle_write, byte for byte (tests/unit/check_bundle_one.c). */
#include <stdlib.h>

#include "replication/values/bundle_lines.h"
#include "replication/values/row_elements.h"
#include "replication/values/counting.h"

struct one {
    const struct bundle *old;
    struct bundle_edit edit;
    bool puts;
    struct line line;      /* what is put */
    struct sibling newest; /* afterwards: that of `line`, if it is put */
    struct head head;
    uint64_t deleted_stamp;
    const struct layering *layering;
    uint64_t most_row_bytes;
};

static bool is_usual(const struct bundle *old, const struct row_change *change,
                     const struct counting *counting) {
    const struct elements *elements = change->elements;
    return old != NULL && !elements->replaced && elements_change_count(elements) == 1 &&
           !change->names_lapsed && bundle_expires_together(old) &&
           change->expires_ms == change->was_ms && change->expires_ms == old->last_ms &&
           counting->added_count == 0 && !floors_may_be_in(old, 0);
}

/* Finds the siblings that go, and makes the head that of the others. */
static void drop_old(const struct object *object, const struct elements *elements,
                     const struct element *element, uint32_t keeps, struct one *one) {
    const struct bundle *old = one->old;
    bool found;
    const uint32_t at = elements_change_place(elements, element, old, &found);
    const uint32_t drops = (found ? bundle_behind_name(old, at) - at : 0) - keeps;
    one->edit = (struct bundle_edit){.at = at, .drops = drops};
    one->head = (struct head){.count = old->count - drops,
                              .names = old->names - found,
                              .first_ms = old->first_ms,
                              .last_ms = old->last_ms,
                              .digest = old->digest};
    for (uint32_t i = 0; i < drops; i++) {
        const struct sibling gone = sibling_at(old, &object->version, at + i);
        one->head.digest -= sibling_digest(&gone);
    }
}

/* Finds the newest element after a removal. False: all would have to be looked at. */
static bool find_newest(const struct object *object, struct one *one) {
    const struct bundle *old = one->old;
    const struct bundle_edit *edit = &one->edit;
    if (bundle_is_layered(old) || layers_room(old->row->len) + one->layering->more_room > 0)
        return false; /* layers have their own rules for that (bundle_layers.h) */
    if (old->newest_at < edit->at || old->newest_at >= edit->at + edit->drops) {
        one->newest = old->newest;
        one->head.newest_at = old->newest_at - (old->newest_at > edit->at ? edit->drops : 0);
        return true;
    }
    if (edit->at == 0)
        return false;
    /* The elements of one write have one stamp, and dots in the order of their names. */
    const struct dot before = {old->newest.dot.actor, old->newest.dot.counter - 1};
    one->head.newest_at = edit->at - 1;
    one->newest = sibling_at(old, &object->version, edit->at - 1);
    return one->newest.stamp == old->newest.stamp && dot_compare(&one->newest.dot, &before) == 0;
}

static struct pen_order order_of(const struct one *one, size_t head) {
    const struct bundle *old = one->old;
    const uint32_t at = one->edit.at;
    const uint64_t dropped = bundle_bytes(old, at, at + one->edit.drops);
    const uint64_t added = one->puts ? line_bytes(&one->line) : 0;
    return (struct pen_order){.old = old,
                              .head = head,
                              .bytes = bundle_all_bytes(old) - dropped + added,
                              .count = one->head.count,
                              .new_bytes = added,
                              .edits = 1,
                              .most_bytes = one->most_row_bytes};
}

/* Fills `next`, which takes the row. */
static void describe(const struct one *one, struct bundle_pen *pen, struct bundle *next) {
    const struct bundle *old = one->old;
    *next = *old;
    next->refs = 1;
    next->row = pen_end(pen);
    next->count = one->head.count;
    next->names = one->head.names;
    next->newest_at = one->head.newest_at;
    next->newest = one->newest;
    next->digest = one->head.digest;
    if (pen->appends) {
        next->layers = pen->layers;
        next->layers.head_end = (uint32_t)(pen->elements - next->row->bytes);
    } else {
        next->layers.piece_count = 0;
        next->base_count = next->count;
        next->elements_at = (size_t)(pen->elements - pen->head);
        next->index_at = (size_t)(pen->index - pen->head);
    }
    next->forerunner = 0;
    next->delta = next->times = NULL;
    for (uint32_t i = 0; i < old->ttl_count; i++) {
        next->ttls[i] = old->ttls[i];
        blob_ref(next->ttls[i].value);
    }
    if (next->row->len >= SHORTEST_WITH_DELTA) {
        next->forerunner = bundle_sum(old);
        (void)bundle_delta(old, next, &one->edit, 1, &next->delta); /* it can be done without */
    }
}

/* Errors: as pen_open, nothing changed. */
static enum rd_err carry_out(struct object *object, struct one *one) {
    const struct bundle *old = one->old;
    const struct lifetimes ttls = lifetimes_of(object);
    const struct pen_order order = order_of(one, head_room(&object->version, &ttls));
    struct bundle_pen pen;
    struct bundle *next = malloc(sizeof(*next) + old->ttl_count * sizeof(next->ttls[0]));
    const enum rd_err err =
        next == NULL ? RD_ENOMEM : pen_open(&pen, &order, pen_should_append(&order, one->layering));
    if (err != RD_OK) {
        free(next);
        return err;
    }
    if (one->puts)
        object->version.entries[one->line.actor].counter = one->newest.dot.counter;
    write_head(&pen, &object->version, one->deleted_stamp, old->kind, &one->head, &ttls);
    pen_run(&pen, 0, one->edit.at);
    if (one->puts)
        one->edit.put = write_line(&pen, &one->line);
    pen_run(&pen, one->edit.at + one->edit.drops, old->count);
    describe(one, &pen, next);
    bundle_unref(object->bundle);
    object->bundle = next;
    object->count = next->count + next->ttl_count;
    object->deleted_stamp = one->deleted_stamp;
    return RD_OK;
}

enum rd_err bundle_write_one(struct object *object, const struct row_change *change,
                             const struct counting *counting, const struct dot *dot, uint64_t stamp,
                             struct dot *last) {
    if (!is_usual(object->bundle, change, counting))
        return RD_EAGAIN;
    const struct element *element = elements_change_at(change->elements, 0);
    const struct counted counted = counting_name(counting, 0);
    struct one one; /* not zeroed: each step fills in its part */
    one.old = object->bundle;
    one.layering = &change->layering;
    one.most_row_bytes = change->most_row_bytes;
    one.puts = !element->removed;
    one.deleted_stamp = one.puts || stamp < object->deleted_stamp ? object->deleted_stamp : stamp;
    one.line = (struct line){.name = element->name,
                             .value = counted.part.data != NULL ? counted.part : element->value,
                             .sibling = &one.newest};
    drop_old(object, change->elements, element, counted.keeps, &one);
    if (one.head.count == 0 || element->expires_ms != 0 ||
        !(one.puts ? version_find(&object->version, &dot->actor, &one.line.actor)
                   : find_newest(object, &one)))
        return RD_EAGAIN;
    if (one.puts) {
        one.newest = row_change_sibling(change, element, dot, stamp);
        one.newest.part = counted.part.data != NULL;
        one.head.count++;
        one.head.names++;
        one.head.newest_at = one.edit.at;
        one.head.digest += sibling_digest(&one.newest);
    }
    *last = one.puts ? *dot : (struct dot){.counter = 0};
    return carry_out(object, &one);
}
