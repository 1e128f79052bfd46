/* Bundles that are made: of siblings, and of another bundle with some changes.
 * See bundle.h, and bundle.c for the encoding.
 *
 * What stays of an old bundle is copied in runs between the changes, or stays under a layer. What
 * the head says of all elements is known from the old head. All are looked at only for their times,
 * where the one has gone that expired first or last, and for their stamps, where the newest has. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replication/values/bundle_lines.h"
#include "replication/version/bytes.h"
#include "replication/values/row_elements.h"
#include "replication/values/counting.h"
#include "replication/values/lapse.h"
#include "replication/values/packed.h"

#define FEW_EDITS 2

/* ---- of siblings ----------------------------------------------------------------------------- */

/* The first bytes of a name as a number that sorts as they do. */
static uint64_t beginning(struct resp_slice name) {
    uint8_t bytes[8] = {0};
    if (name.len > 0)
        memcpy(bytes, name.data, name.len < sizeof bytes ? name.len : sizeof bytes);
    return bytes_get_u64(bytes);
}

struct sorted {
    uint64_t beginning;
    struct line line;
};

/* By name, and for one name the newest first. */
static int by_name(const void *left, const void *right) {
    const struct sorted *a = left, *b = right;
    int order = a->beginning != b->beginning ? (a->beginning > b->beginning ? 1 : -1)
                                             : resp_slice_compare(a->line.name, b->line.name);
    return order != 0 ? order : sibling_compare(a->line.sibling, b->line.sibling);
}

/* Fills `sorted` with the elements, by name. False: there is something else. */
static bool sort_elements(const struct object *object, struct sorted *sorted, uint32_t *count) {
    uint32_t n = 0;
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *sibling = &object->siblings[i];
        struct packed element;
        if (sibling->kind == KIND_TTL)
            continue;
        if (sibling->kind == KIND_STRING || sibling->value == NULL ||
            (n > 0 && sibling->kind != sorted[0].line.sibling->kind) ||
            packed_read(sibling->value, &element) != RD_OK)
            return false;
        uint32_t actor = 0;
        (void)version_find(&object->version, &sibling->dot.actor, &actor);
        sorted[n++] =
            (struct sorted){beginning(element.name), {element.name, element.value, actor, sibling}};
    }
    qsort(sorted, n, sizeof(*sorted), by_name);
    *count = n;
    return n > 0;
}

enum rd_err bundle_encode(const struct object *object, struct blob **out) {
    struct lifetimes ttls = lifetimes_of(object);
    struct tally tally = {.head.count = 0};
    struct bundle_pen pen;
    uint64_t bytes = 0;
    uint32_t count = 0;
    *out = NULL;
    if (ttls.count > BUNDLE_MOST_TTLS || ttls.count == object->count)
        return RD_OK;
    struct sorted *sorted = malloc(object->count * sizeof(*sorted));
    if (sorted == NULL)
        return RD_ENOMEM;
    if (!sort_elements(object, sorted, &count)) {
        free(sorted);
        return RD_OK;
    }
    for (uint32_t i = 0; i < count; i++) {
        tally_element(&tally, &ttls, sorted[i].line.name, sorted[i].line.sibling);
        bytes += line_bytes(&sorted[i].line);
    }
    tally_ttls(&tally.head, &ttls);
    const struct pen_order order = {
        .head = head_room(&object->version, &ttls), .bytes = bytes, .count = count};
    enum rd_err err = pen_open(&pen, &order, false);
    if (err == RD_OK)
        write_head(&pen, &object->version, object->deleted_stamp, tally.newest.kind, &tally.head,
                   &ttls);
    for (uint32_t i = 0; i < count && err == RD_OK; i++)
        write_line(&pen, &sorted[i].line);
    if (err == RD_OK)
        *out = pen_end(&pen);
    free(sorted);
    return err;
}

/* ---- of another one, with changes ------------------------------------------------------------ */

/* A change, and where it meets the old bundle. */
struct edit {
    const struct element *element;
    uint32_t at;    /* the first old element whose name is not below */
    uint32_t drops; /* so many from there on have the name, and go */
    uint32_t keeps; /* so many behind those have it, and stay: of a counter */
    struct resp_slice value;
    struct sibling sibling;    /* the new one, if the element was put, */
    struct resp_slice written; /* and its bytes in the new row */
};

struct plan {
    const struct bundle *base; /* what may stay; NULL: nothing */
    const struct version *old; /* the vector of that */
    const struct row_change *change;
    const struct counting *counting;
    struct edit *edits; /* owned, unless they are few */
    struct edit *few;   /* room for FEW_EDITS */
    uint32_t edit_count, put_count, drop_count, kept;
    bool drops_newest;
    struct version version; /* the new one */
    uint32_t actor;         /* the writer's place in it */
    struct lifetimes ttls;  /* the new ones */
    struct sibling ttl;     /* one that this change adds; else without a value */
    struct head head;
    bool appends;       /* the new row is the old one and a layer */
    size_t elements_at; /* in the new row */
};

static void close_plan(struct plan *plan) {
    if (plan->edits != plan->few)
        free(plan->edits);
    version_free(&plan->version);
    blob_unref(plan->ttl.value);
}

static struct line line_of(const struct plan *plan, const struct edit *edit) {
    return (struct line){edit->element->name, edit->value, plan->actor, &edit->sibling};
}

/* How many old elements have the name of a change; `*at`: the place of the first, or where it would
 * be. */
static uint32_t count_named(const struct plan *plan, const struct element *change, uint32_t *at) {
    bool found;
    *at = elements_change_place(plan->change->elements, change, plan->base, &found);
    return found ? bundle_behind_name(plan->base, *at) - *at : 0;
}

/* Finds what each change does to the old elements. Error: RD_ENOMEM. */
static enum rd_err find_edits(struct plan *plan, const struct dot *dot, uint64_t stamp) {
    const struct elements *elements = plan->change->elements;
    const struct bundle *base = plan->base;
    plan->edit_count = elements_change_count(elements);
    plan->edits =
        plan->edit_count <= FEW_EDITS ? plan->few : malloc(plan->edit_count * sizeof(*plan->edits));
    if (plan->edits == NULL)
        return RD_ENOMEM;
    for (uint32_t i = 0; i < plan->edit_count; i++) {
        struct edit *edit = &plan->edits[i];
        *edit = (struct edit){.element = elements_change_at(elements, i)};
        const struct counted counted = counting_name(plan->counting, i);
        edit->keeps = counted.keeps;
        edit->value = counted.part.data != NULL ? counted.part : edit->element->value;
        if (base != NULL) {
            edit->drops = count_named(plan, edit->element, &edit->at) - edit->keeps;
            plan->drops_newest |= base->newest_at - edit->at < edit->drops; /* or wraps around */
        }
        plan->drop_count += edit->drops;
        if (edit->element->removed)
            continue;
        const struct dot own = {dot->actor, dot->counter + plan->put_count++};
        edit->sibling = row_change_sibling(plan->change, edit->element, &own, stamp);
        edit->sibling.part = counted.part.data != NULL;
    }
    plan->kept = base == NULL ? 0 : base->count - plan->drop_count;
    return RD_OK;
}

/* Lists the new EXPIRE, or else the old ones, and the floors: newest first. */
static void list_ttls(struct plan *plan) {
    struct lifetimes *ttls = &plan->ttls;
    if (plan->ttl.value != NULL)
        ttls->ttls[ttls->count++] = &plan->ttl;
    if (plan->counting->added_count > 0)
        ttls->ttls[ttls->count++] = &plan->counting->added[0];
    for (uint32_t i = 0; plan->base != NULL && i < plan->base->ttl_count; i++) {
        const struct sibling *old = &plan->base->ttls[i];
        if (sibling_is_floors(old) ? counting_keeps(plan->counting, &old->dot)
                                   : plan->ttl.value == NULL && plan->kept > 0)
            ttls->ttls[ttls->count++] = old;
    }
}

/* Makes the new vector, and an EXPIRE if elements stay whose key has another expiry now. `*last`:
 * the last new dot; zeroed if there is none. Errors: RD_ENOMEM, RD_ETOOBIG. */
static enum rd_err name_new(struct plan *plan, const struct dot *dot, uint64_t stamp,
                            struct dot *last) {
    const struct row_change *change = plan->change;
    bool expires = change->expires_ms != change->was_ms && plan->kept > 0;
    uint32_t added = plan->put_count + expires;
    *last = (struct dot){0};
    enum rd_err err = version_copy(plan->old, &plan->version);
    if (added + plan->counting->added_count > 0 && err == RD_OK) {
        const struct dot newest = {dot->actor, dot->counter + added - 1};
        *last = added > 0 ? newest : *last;
        err = version_advance(&plan->version, &newest);
        (void)version_find(&plan->version, &dot->actor, &plan->actor);
    }
    if (err == RD_OK && expires) {
        plan->ttl = (struct sibling){
            .dot = *last, .stamp = stamp, .key_expires_ms = change->expires_ms, .kind = KIND_TTL};
        err = floors_encode(&plan->version, &plan->counting->expiring, &plan->ttl.value);
    }
    list_ttls(plan);
    return err;
}

/* Makes the head where nothing old stays. */
static void tally_new(struct plan *plan) {
    struct tally tally = {.head.count = 0};
    for (uint32_t i = 0; i < plan->edit_count; i++) {
        const struct edit *edit = &plan->edits[i];
        if (!edit->element->removed)
            tally_element(&tally, &plan->ttls, edit->element->name, &edit->sibling);
    }
    tally_ttls(&tally.head, &plan->ttls);
    plan->head = tally.head;
}

/* The old place of the newest element that stays; or of any, if that will do. */
static uint32_t newest_kept(const struct plan *plan, bool any_will_do) {
    const struct bundle *base = plan->base;
    struct sibling newest = {.stamp = 0};
    struct bundle_element old;
    uint32_t place = UINT32_MAX;
    for (uint32_t i = 0, at = 0; i <= plan->edit_count; i++) {
        for (; at < (i < plan->edit_count ? plan->edits[i].at : base->count); at++) {
            if (any_will_do)
                return at;
            bundle_at(base, at, &old);
            if (old.stamp < newest.stamp)
                continue;
            const struct sibling sibling = bundle_sibling(base, plan->old, &old);
            if (place == UINT32_MAX || sibling_compare(&sibling, &newest) < 0) {
                newest = sibling;
                place = at;
            }
        }
        at += i < plan->edit_count ? plan->edits[i].drops : 0;
    }
    return place;
}

/* Widens `span` by the old elements that stay. `widest`: as for lapse_span_cover. */
static void cover_kept(const struct plan *plan, struct lapse_span *span,
                       const struct lapse_span *widest) {
    const struct lapse_source source = {plan->base, plan->old, &plan->ttls,
                                        plan->ttl.value == NULL ? plan->base->times : NULL};
    uint32_t from = 0;
    for (uint32_t i = 0; i < plan->edit_count; i++) {
        lapse_span_cover(span, &source, from, plan->edits[i].at, widest);
        from = plan->edits[i].at + plan->edits[i].drops;
    }
    lapse_span_cover(span, &source, from, plan->base->count, widest);
}

/* Fills in when elements expire that do not all together. The old first and last times hold,
 * unless an element that had one of them goes, or the key gets another expiry. */
static void tally_times(const struct plan *plan, struct head *head) {
    const struct bundle *base = plan->base;
    const bool expires = plan->ttl.value != NULL;
    struct lapse_span span = {0};
    bool keeps_first = !expires, keeps_last = !expires;
    head->own = base->own;
    for (uint32_t i = 0; i < plan->edit_count; i++) {
        const struct edit *edit = &plan->edits[i];
        for (uint32_t at = edit->at; at < edit->at + edit->drops; at++) {
            const struct sibling old = sibling_at(plan->base, plan->old, at);
            const uint64_t ms = lifetime_ms(&plan->ttls, &old);
            head->own -= old.expires_ms != 0;
            keeps_first &= ms != base->first_ms;
            keeps_last &= ms != base->last_ms;
        }
        if (!edit->element->removed) {
            head->own += edit->sibling.expires_ms != 0;
            lapse_span_widen(&span, lifetime_ms(&plan->ttls, &edit->sibling));
        }
    }
    if (keeps_last)
        lapse_span_widen(&span, base->last_ms);
    span.first_ms = lifetime_earlier(span.first_ms, keeps_first ? base->first_ms : 0);
    struct lapse_span widest = span;
    lapse_span_widen(&widest, base->last_ms);
    widest.first_ms = lifetime_earlier(widest.first_ms, base->first_ms);
    cover_kept(plan, &span, expires ? NULL : &widest);
    if (head->own > head->count) /* a peer's change has told a wrong number */
        head->own = head->count;
    head->first_ms = span.first_ms;
    head->last_ms = span.last_ms;
}

/* True if all elements expire together, before the change and after it. */
static bool stay_together(const struct plan *plan) {
    bool together =
        bundle_expires_together(plan->base) && (plan->ttl.value != NULL || plan->put_count == 0 ||
                                                plan->change->expires_ms == plan->base->last_ms);
    for (uint32_t i = 0; i < plan->edit_count; i++)
        together &= plan->edits[i].sibling.expires_ms == 0;
    return together;
}

/* Makes the head from the old one, of which something stays. */
static void tally_changes(struct plan *plan) {
    const struct bundle *base = plan->base;
    struct head head = {.count = plan->kept + plan->put_count,
                        .names = base->names + plan->put_count,
                        .digest = base->digest};
    uint32_t index = 0, dropped = 0, put = 0;
    const bool together = stay_together(plan);
    if (together)
        head.first_ms = head.last_ms =
            plan->ttl.value != NULL ? plan->change->expires_ms : base->last_ms;
    else
        tally_times(plan, &head);
    const bool is_unknown = plan->drops_newest || (bundle_is_layered(base) && !plan->appends);
    const uint32_t newest_at = is_unknown && plan->put_count == 0
                                   ? newest_kept(plan, plan->appends && together)
                                   : base->newest_at;
    for (uint32_t i = 0; i < plan->edit_count; i++) {
        const struct edit *edit = &plan->edits[i];
        head.names -= edit->drops + edit->keeps > 0;
        for (uint32_t k = 0; k < edit->drops; k++) {
            const struct sibling old = sibling_at(plan->base, plan->old, edit->at + k);
            head.digest -= sibling_digest(&old);
        }
        if (!edit->element->removed) {
            index = edit->at - dropped + put++;
            head.digest += sibling_digest(&edit->sibling);
        }
        dropped += edit->drops;
        if (put == 0 && edit->at < newest_at)
            index = dropped;
    }
    head.newest_at = put > 0 ? index : newest_at - index;
    for (uint32_t i = 0; i < base->ttl_count; i++)
        head.digest -= sibling_digest(&base->ttls[i]);
    tally_ttls(&head, &plan->ttls);
    plan->head = head;
}

static struct pen_order order_of(const struct plan *plan) {
    const struct bundle *base = plan->base;
    struct pen_order order = {.old = base,
                              .head = head_room(&plan->version, &plan->ttls),
                              .bytes = base == NULL ? 0 : bundle_all_bytes(base),
                              .count = plan->kept + plan->put_count,
                              .edits = plan->edit_count,
                              .most_bytes = plan->change->most_row_bytes,
                              .joiner = pen_joiner(plan->old, &plan->version)};
    for (uint32_t i = 0; i < plan->edit_count; i++) {
        const struct edit *edit = &plan->edits[i];
        struct line line = line_of(plan, edit);
        if (edit->drops > 0)
            order.bytes -= bundle_bytes(base, edit->at, edit->at + edit->drops);
        if (!edit->element->removed)
            order.new_bytes += line_bytes(&line);
    }
    order.bytes += order.new_bytes;
    return order;
}

/* Writes the row. Errors: as pen_open. */
static enum rd_err write_plan(struct plan *plan, uint64_t deleted_stamp, struct blob **out) {
    const struct pen_order order = order_of(plan);
    struct bundle_pen pen;
    uint32_t from = 0;
    plan->appends = pen_should_append(&order, &plan->change->layering);
    if (plan->kept > 0)
        tally_changes(plan);
    else
        tally_new(plan);
    enum rd_err err = pen_open(&pen, &order, plan->appends);
    if (err != RD_OK)
        return err;
    write_head(&pen, &plan->version, deleted_stamp, (uint8_t)plan->change->elements->kind,
               &plan->head, &plan->ttls);
    for (uint32_t i = 0; i < plan->edit_count; i++) {
        struct edit *edit = &plan->edits[i];
        struct line line = line_of(plan, edit);
        pen_run(&pen, from, edit->at);
        from = edit->at + edit->drops;
        if (!edit->element->removed)
            edit->written = write_line(&pen, &line);
    }
    pen_run(&pen, from, plan->base == NULL ? 0 : plan->base->count);
    plan->elements_at = (size_t)(pen.elements - pen.head);
    *out = pen_end(&pen);
    return RD_OK;
}

bool bundle_takes(const struct object *object, const struct row_change *change,
                  const struct counting *counting, const struct dot *dot, uint64_t stamp,
                  uint64_t wall_ms) {
    const struct elements *elements = change->elements;
    const struct bundle *base = object->bundle;
    uint32_t actor;
    bool has_floors = counting->added_count + counting->kept_count > 0; /* or other things stay */
    const bool is_emptied = has_floors && !change->names_lapsed && elements_count(elements) == 0;
    if (elements->kind == KIND_STRING || counting->tangled ||
        (has_floors && (elements->replaced || is_emptied || base == NULL ||
                        base->ttl_count + 2 > BUNDLE_MOST_TTLS)))
        return false;
    if (elements->replaced || object->count == 0)
        return true;
    return base != NULL && base->kind == (uint8_t)elements->kind &&
           lapse_leaves_none(base, change, wall_ms) && base->newest.stamp < stamp &&
           (base->ttl_count == 0 || base->ttls[0].stamp < stamp) &&
           (object->version.count < PEN_MOST_ACTORS ||
            version_find(&object->version, &dot->actor, &actor));
}

/* Notes how the new bundle comes from the old one, if that is worth it and there is memory. */
static void note_delta(const struct plan *plan, struct bundle *next) {
    const struct bundle *base = plan->base;
    if (base == NULL || next->row->len < SHORTEST_WITH_DELTA)
        return;
    next->forerunner = bundle_sum(base);
    struct bundle_edit few[FEW_EDITS];
    struct bundle_edit *edits =
        plan->edit_count <= FEW_EDITS ? few : malloc(plan->edit_count * sizeof(*edits));
    for (uint32_t i = 0; edits != NULL && i < plan->edit_count; i++) {
        const struct edit *edit = &plan->edits[i];
        edits[i] = (struct bundle_edit){edit->at, edit->drops, edit->written};
    }
    if (edits != NULL)
        (void)bundle_delta(base, next, edits, plan->edit_count, &next->delta);
    if (edits != few)
        free(edits);
}

/* As bundle_open of a plain row without EXPIREs, from what the plan knows. Takes its vector. */
static enum rd_err open_planned(struct plan *plan, uint64_t deleted_stamp, struct blob *row,
                                struct object *out) {
    const struct head *head = &plan->head;
    struct bundle_element newest;
    struct bundle *bundle = malloc(sizeof(*bundle));
    if (bundle == NULL)
        return RD_ENOMEM;
    *bundle = (struct bundle){.refs = 1,
                              .count = head->count,
                              .names = head->names,
                              .own = head->own,
                              .newest_at = head->newest_at,
                              .kind = (uint8_t)plan->change->elements->kind,
                              .row = blob_ref(row),
                              .base_count = head->count,
                              .elements_at = plan->elements_at,
                              .index_at = row->len - 8 - head->count * sizeof(uint32_t),
                              .first_ms = head->first_ms,
                              .last_ms = head->last_ms,
                              .digest = head->digest};
    bundle_at(bundle, head->newest_at, &newest);
    bundle->newest = bundle_sibling(bundle, &plan->version, &newest);
    *out = (struct object){.version = plan->version,
                           .bundle = bundle,
                           .count = head->count,
                           .deleted_stamp = deleted_stamp};
    plan->version = (struct version){0};
    return RD_OK;
}

/* Puts what has been written in the place of the object's siblings. Errors: as bundle_open. */
static enum rd_err adopt(struct object *object, struct plan *plan, uint64_t deleted_stamp,
                         struct blob *row) {
    struct object next;
    const bool is_simple = plan->ttls.count == 0 && !plan->appends;
    enum rd_err err =
        is_simple ? open_planned(plan, deleted_stamp, row, &next) : bundle_open(row, true, &next);
    if (err != RD_OK)
        return err;
    note_delta(plan, next.bundle);
    for (uint32_t i = 0; object->siblings != NULL && i < object->count; i++)
        blob_unref(object->siblings[i].value);
    free(object->siblings);
    version_free(&object->version);
    bundle_unref(object->bundle);
    *object = next;
    return RD_OK;
}

/* All elements have gone. */
static void empty(struct object *object) {
    for (uint32_t i = 0; object->siblings != NULL && i < object->count; i++)
        blob_unref(object->siblings[i].value);
    bundle_unref(object->bundle);
    object->bundle = NULL;
    object->count = 0;
}

enum rd_err bundle_write(struct object *object, const struct row_change *change,
                         const struct counting *counting, const struct dot *dot, uint64_t stamp,
                         struct dot *last) {
    const struct elements *elements = change->elements;
    struct edit few[FEW_EDITS];
    struct plan plan = {.base = elements->replaced ? NULL : object->bundle,
                        .few = few,
                        .old = &object->version,
                        .change = change,
                        .counting = counting};
    const struct dot first = {dot->actor, dot->counter + counting->added_count};
    struct blob *row = NULL;
    enum rd_err err = find_edits(&plan, &first, stamp);
    if (err == RD_OK)
        err = name_new(&plan, &first, stamp, last);
    bool removes = elements->replaced || plan.kept + plan.put_count == 0 ||
                   plan.edit_count > plan.put_count + change->lapsed;
    uint64_t deleted_stamp =
        removes && object->deleted_stamp < stamp ? stamp : object->deleted_stamp;
    if (err == RD_OK && plan.kept + plan.put_count == 0) {
        empty(object);
        object->deleted_stamp = deleted_stamp;
    } else if (err == RD_OK) {
        err = write_plan(&plan, deleted_stamp, &row);
        if (err == RD_OK)
            err = adopt(object, &plan, deleted_stamp, row);
        blob_unref(row);
    }
    close_plan(&plan);
    return err;
}
