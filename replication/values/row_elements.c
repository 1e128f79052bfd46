/* Between elements and siblings. See row_elements.h.
 *
 * A write first makes all that it adds, and then puts the new list of siblings in the place of the
 * old one: whatever can fail comes before anything has changed. */
#include "replication/values/row_elements.h"

#include "base/bounds.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replication/values/bundle.h"
#include "replication/values/counter.h"
#include "replication/values/counting.h"
#include "replication/version/hlc.h"
#include "replication/values/lapse.h"
#include "replication/values/packed.h"

/* ---- reading --------------------------------------------------------------------------------- */

/* Adds what the siblings of one name show, if one of them is alive. */
static enum rd_err read_name(const struct term *terms, uint32_t count, const struct floors *floors,
                             struct elements *out) {
    struct counter counter = {.floors = floors, .score = out->kind == KIND_ZSET};
    const struct term *newest = NULL;
    uint8_t room[AMOUNT_TEXT_BYTES];
    if (count == 1 && !terms->sibling.part)
        return terms->alive
                   ? elements_add(out, terms->name, terms->value, terms->sibling.expires_ms)
                   : RD_OK;
    for (const struct term *term = terms; term < terms + count; term++) {
        if (!term->alive)
            continue;
        newest = newest == NULL ? term : newest;
        (void)counter_take(&counter, term->value, term->sibling.part);
    }
    if (newest == NULL)
        return RD_OK;
    struct resp_slice value = counter_value(&counter, room);
    if (value.data == room)
        value = elements_keep(out, room, value.len);
    enum rd_err err = elements_add(out, newest->name, value, newest->sibling.expires_ms);
    return err != RD_OK ? err : elements_error(out);
}

/* Looks at each sibling. */
static enum rd_err read_all(const struct object *object, const struct floors *floors,
                            uint64_t wall_ms, struct elements *out) {
    struct term *terms = NULL;
    uint32_t count = 0;
    enum rd_err err = terms_of(object, wall_ms, &terms, &count);
    for (uint32_t i = 0, alike; i < count && err == RD_OK; i += alike) {
        alike = terms_alike(terms + i, count - i);
        if (terms[i].sibling.kind == (uint8_t)out->kind)
            err = read_name(terms + i, alike, floors, out);
    }
    free(terms);
    return err;
}

static const struct resp_slice *names_in(const struct buf *names, size_t *count) {
    *count = buf_len(names) / sizeof(struct resp_slice);
    return (const struct resp_slice *)(const void *)buf_data(names);
}

static enum rd_err hide(const struct buf *lapsed, struct elements *out) {
    size_t count;
    const struct resp_slice *names = names_in(lapsed, &count);
    for (size_t i = 0; i < count; i++)
        elements_hide(out, names[i]);
    return elements_error(out);
}

enum rd_err row_elements_read(const struct object *object, const struct sibling *winner,
                            uint64_t wall_ms, uint64_t unique, struct elements *out) {
    enum rd_err err = RD_OK;
    elements_init(out, winner == NULL ? KIND_STRING : (enum kind)winner->kind, unique);
    if (winner == NULL || winner->kind == KIND_STRING)
        return RD_OK;
    struct bundle *bundle = object->bundle;
    if (bundle != NULL && bundle_is_alive(bundle, wall_ms) && !floors_may_be_in(bundle, wall_ms)) {
        elements_borrow(out, bundle, true);
        return RD_OK;
    }
    struct floors floors;
    struct buf lapsed = {0};
    const bool all = /* is read when it is looked at */
        bundle != NULL &&
        (bundle_is_alive(bundle, wall_ms) || lapse_names(object, wall_ms, &lapsed));
    err = floors_of(object, wall_ms, &floors);
    if (err == RD_OK && bundle != NULL)
        elements_borrow(out, bundle, all);
    if (err == RD_OK && all && floors.count > 0)
        err = elements_take_floors(out, &floors);
    if (err == RD_OK && !all)
        err = read_all(object, &floors, wall_ms, out);
    if (buf_len(&lapsed) > 0) {
        err = err == RD_OK ? hide(&lapsed, out) : err;
        buf_free(&lapsed);
    }
    floors_free(&floors);
    if (err != RD_OK)
        elements_free(out);
    return err;
}

uint64_t object_version_name(const struct object *object, const struct sibling *winner) {
    return winner->kind == KIND_STRING && !winner->summed ? dot_name(&winner->dot)
                                                          : object_digest(object);
}

uint64_t object_written_ms(const struct object *object, const struct sibling *winner) {
    if (object->collection != NULL && winner->kind != KIND_STRING)
        return hlc_wall_ms(most(object->deleted_stamp, object->collection->summary.newest_stamp));
    const bool has_lost_some = winner->kind != KIND_STRING && winner->stamp < object->deleted_stamp;
    return hlc_wall_ms(has_lost_some ? object->deleted_stamp : winner->stamp);
}

/* ---- writing --------------------------------------------------------------------------------- */

/* The new list of siblings while it is made: an EXPIRE, if there is a new one; what has been put,
 * the last one first; what stays. */
struct draft {
    const struct object *object;
    const struct row_change *change;
    const struct counting *counting;
    struct lifetimes lifetimes;
    uint64_t wall_ms;
    uint32_t put_count;
    struct sibling *siblings; /* [0]: the EXPIRE. The new ones own their values */
    uint32_t kept;            /* siblings that stay, */
    bool keeps_elements;      /* and whether one of them holds something */
};

/* True if the change says something about that name. */
static bool is_changed(const struct elements *elements, struct resp_slice name) {
    uint32_t from = 0, to = elements_change_count(elements);
    while (from < to) {
        uint32_t middle = from + (to - from) / 2;
        int order = resp_slice_compare(elements_change_at(elements, middle)->name, name);
        if (order == 0)
            return true;
        if (order < 0)
            from = middle + 1;
        else
            to = middle;
    }
    return false;
}

/* True of an element that the change leaves as it is. */
static bool stays(const struct draft *draft, const struct sibling *sibling) {
    const struct elements *elements = draft->change->elements;
    struct packed element;
    if (sibling->kind != KIND_TTL && counting_keeps(draft->counting, &sibling->dot))
        return true;
    return !elements->replaced && sibling->kind == (uint8_t)elements->kind &&
           sibling->kind != KIND_STRING &&
           !lifetime_is_over(&draft->lifetimes, sibling, draft->wall_ms) &&
           packed_read(sibling->value, &element) == RD_OK && !is_changed(elements, element.name);
}

/* Makes room for the draft. Error: RD_ENOMEM. */
static enum rd_err open_draft(struct draft *draft) {
    const struct elements *elements = draft->change->elements;
    for (uint32_t i = 0; i < elements_change_count(elements); i++)
        draft->put_count += !elements_change_at(elements, i)->removed;
    size_t most = 1 + (size_t)draft->put_count + draft->object->count;
    draft->siblings = calloc(most, sizeof(*draft->siblings));
    return draft->siblings == NULL ? RD_ENOMEM : RD_OK;
}

static void close_draft(struct draft *draft) {
    for (uint32_t i = 0; draft->siblings != NULL && i <= draft->put_count; i++)
        blob_unref(draft->siblings[i].value);
    free(draft->siblings);
}

/* Makes a sibling of each element that has been put. */
static enum rd_err add_elements(struct draft *draft, const struct dot *dot, uint64_t stamp) {
    const struct row_change *change = draft->change;
    uint32_t added = 0;
    for (uint32_t i = 0; i < elements_change_count(change->elements); i++) {
        const struct element *element = elements_change_at(change->elements, i);
        struct sibling *sibling = &draft->siblings[draft->put_count - added];
        if (element->removed)
            continue;
        const struct resp_slice part = counting_name(draft->counting, i).part;
        *sibling = row_change_sibling(change, element,
                                      &(struct dot){dot->actor, dot->counter + added++}, stamp);
        sibling->part = part.data != NULL;
        enum rd_err err = packed_new_kind(sibling->kind, element->name,
                                          sibling->part ? part : element->value, &sibling->value);
        if (err != RD_OK)
            return err;
    }
    return RD_OK;
}

/* True of an EXPIRE that is about something else than the string that is incremented. A string
 * shows its own expiry, but a counter would show that one, and take it over. */
static bool is_foreign(const struct draft *draft, const struct sibling *ttl) {
    const struct sibling *old = draft->object->siblings;
    if (draft->change->elements->kind != KIND_STRING ||
        ttl->key_expires_ms == draft->change->was_ms)
        return false;
    for (uint32_t i = 0; i < draft->object->count; i++)
        if (stays(draft, &old[i]) && lifetime_covers(ttl, &old[i].dot))
            return false;
    return true;
}

/* An EXPIRE stays only with an element that it may be about, and until there is a newer one. */
static bool ttl_stays(const struct draft *draft, const struct sibling *ttl) {
    return draft->keeps_elements && draft->change->expires_ms == draft->change->was_ms &&
           !lifetime_is_over(&draft->lifetimes, ttl, draft->wall_ms) && !is_foreign(draft, ttl);
}

static bool is_kept(const struct draft *draft, const struct sibling *old) {
    if (sibling_is_floors(old))
        return counting_keeps(draft->counting, &old->dot);
    return old->kind == KIND_TTL ? ttl_stays(draft, old) : stays(draft, old);
}

/* Appends what stays of the old siblings. */
static void keep_others(struct draft *draft) {
    struct sibling *to = &draft->siblings[1 + draft->put_count];
    const struct sibling *old = draft->object->siblings;
    for (uint32_t i = 0; i < draft->object->count && !draft->keeps_elements; i++)
        draft->keeps_elements = stays(draft, &old[i]);
    for (uint32_t i = 0; i < draft->object->count; i++)
        if (is_kept(draft, &old[i]))
            to[draft->kept++] = old[i];
}

/* Adds an EXPIRE if elements stay whose key has another expiry now; those that have been put carry
 * it. */
static enum rd_err add_ttl(struct draft *draft, const struct dot *dot, uint64_t stamp) {
    const struct row_change *change = draft->change;
    struct sibling *ttl = &draft->siblings[0];
    if (change->expires_ms == change->was_ms || !draft->keeps_elements)
        return RD_OK;
    *ttl = (struct sibling){.dot = {dot->actor, dot->counter + draft->put_count},
                            .stamp = stamp,
                            .key_expires_ms = change->expires_ms,
                            .kind = KIND_TTL};
    struct version seen = {0};
    enum rd_err err = version_copy(&draft->object->version, &seen);
    if (err == RD_OK)
        err = version_advance(&seen, &ttl->dot);
    if (err == RD_OK)
        err = floors_encode(&seen, &draft->counting->expiring, &ttl->value);
    version_free(&seen);
    return err;
}

static int by_order(const void *a, const void *b) {
    return sibling_compare(a, b);
}

/* Puts the draft in the place of the object's siblings. Room in the vector was reserved, so this
 * cannot fail. */
static void adopt(struct object *object, struct draft *draft, const struct dot *last,
                  uint64_t stamp) {
    struct sibling *siblings = draft->siblings;
    bool has_ttl = siblings[0].value != NULL;
    uint32_t count = has_ttl + draft->put_count + draft->kept;
    if (last->counter > 0) {
        enum rd_err err = version_advance(&object->version, last);
        assert(err == RD_OK);
    }
    if (!has_ttl)
        memmove(siblings, siblings + 1, count * sizeof(*siblings));
    for (uint32_t i = count - draft->kept; i < count; i++)
        blob_ref(siblings[i].value);
    bool in_order = object->count == 0 || object->siblings[0].stamp < stamp;
    for (uint32_t i = 0; i < object->count; i++)
        blob_unref(object->siblings[i].value);
    free(object->siblings);
    object->siblings = siblings;
    object->cap = 1 + draft->put_count + object->count;
    object->count = count;
    draft->siblings = NULL;
    if (!in_order && count > 1)
        qsort(siblings, count, sizeof(*siblings), by_order);
}

/* Puts the siblings into one piece again, if they can be, for those who come next. */
static void bundle_up(struct object *object) {
    struct blob *row = NULL;
    struct object bundled;
    if (object->count == 0 || object->siblings[0].kind == KIND_STRING ||
        bundle_encode(object, &row) != RD_OK || row == NULL)
        return;
    if (bundle_open(row, true, &bundled) == RD_OK) {
        object_free(object);
        *object = bundled;
    }
    blob_unref(row);
}

/* Makes the change sibling by sibling. What `counting` adds is in `object` already. */
static enum rd_err write_spread(struct object *object, const struct row_change *change,
                                const struct counting *counting, const struct dot *dot,
                                uint64_t stamp, uint64_t wall_ms, struct dot *last) {
    enum rd_err err = object_spread(object);
    if (err != RD_OK)
        return err;
    struct draft draft = {.object = object,
                          .change = change,
                          .counting = counting,
                          .lifetimes = lifetimes_of(object),
                          .wall_ms = wall_ms};
    err = open_draft(&draft);
    if (err == RD_OK)
        err = add_elements(&draft, dot, stamp);
    if (err == RD_OK) {
        keep_others(&draft);
        err = add_ttl(&draft, dot, stamp);
    }
    if (err == RD_OK)
        err = version_reserve(&object->version, (size_t)object->version.count + 1);
    if (err == RD_OK) {
        uint32_t added = draft.put_count + (draft.siblings[0].value != NULL);
        bool removes = change->elements->replaced || (added == 0 && !draft.keeps_elements) ||
                       elements_change_count(change->elements) > draft.put_count + change->lapsed;
        *last = added == 0 ? (struct dot){0} : (struct dot){dot->actor, dot->counter + added - 1};
        adopt(object, &draft, last, stamp);
        if (removes && object->deleted_stamp < stamp)
            object->deleted_stamp = stamp;
        bundle_up(object);
    }
    close_draft(&draft);
    return err;
}

/* The same where floors or bases are added first: to a copy, so that an error changes nothing. */
static enum rd_err write_counted(struct object *object, const struct row_change *change,
                                 const struct counting *counting, const struct dot *dot,
                                 uint64_t stamp, uint64_t wall_ms, struct dot *last) {
    const struct dot first = {dot->actor, dot->counter + counting->added_count};
    const struct sibling **added = malloc(counting->added_count * sizeof(const struct sibling *));
    struct object copy = {0};
    enum rd_err err = added == NULL ? RD_ENOMEM : object_copy(object, &copy);
    for (uint32_t i = 0; err == RD_OK && i < counting->added_count; i++)
        added[i] = &counting->added[i];
    if (err == RD_OK)
        err = object_add(&copy, added, counting->added_count);
    if (err == RD_OK)
        err = write_spread(&copy, change, counting, &first, stamp, wall_ms, last);
    if (err == RD_OK) {
        const struct object old = *object;
        *object = copy;
        copy = old;
    }
    object_free(&copy);
    free(added);
    return err;
}

static enum rd_err write_bundled(struct object *object, const struct row_change *change,
                                 const struct counting *counting, const struct dot *dot,
                                 uint64_t stamp, struct dot *last) {
    const enum rd_err err = bundle_write_one(object, change, counting, dot, stamp, last);
    return err == RD_EAGAIN ? bundle_write(object, change, counting, dot, stamp, last) : err;
}

static enum rd_err write_change(struct object *object, const struct row_change *change,
                                const struct dot *dot, uint64_t stamp, uint64_t wall_ms,
                                struct dot *last) {
    struct counting counting;
    enum rd_err err = counting_go_on(object, change, dot, stamp, wall_ms);
    if (err != RD_EAGAIN) {
        *last = *dot;
        return err;
    }
    err = counting_plan(object, change, dot, stamp, wall_ms, &counting);
    if (err == RD_OK && bundle_takes(object, change, &counting, dot, stamp, wall_ms))
        err = write_bundled(object, change, &counting, dot, stamp, last);
    else if (err == RD_OK && counting.added_count > 0)
        err = write_counted(object, change, &counting, dot, stamp, wall_ms, last);
    else if (err == RD_OK)
        err = write_spread(object, change, &counting, dot, stamp, wall_ms, last);
    counting_free(&counting);
    return err;
}

/* Makes `*out` the change together with removals of what has expired, which `*elements` has; free
 * that. False: the write has to find out for itself, sibling by sibling. */
static bool name_lapsed(const struct object *object, const struct row_change *change,
                        uint64_t wall_ms, struct elements *elements,
                        struct row_change *out) {
    const struct elements *own = change->elements;
    struct buf lapsed;
    size_t count;
    *elements = (struct elements){0};
    if (own->replaced || object->bundle->kind != (uint8_t)own->kind ||
        !lapse_names(object, wall_ms, &lapsed))
        return false;
    const struct resp_slice *names = names_in(&lapsed, &count);
    const bool named = elements_changes_and(own, names, count, elements) == RD_OK;
    buf_free(&lapsed);
    *out = *change;
    out->elements = elements;
    out->names_lapsed = true;
    out->lapsed = elements_change_count(elements) - elements_change_count(own);
    return named && elements_change_count(elements) < object->bundle->names;
}

enum rd_err row_elements_write(struct object *object, const struct row_change *change,
                             const struct dot *dot, uint64_t stamp, uint64_t wall_ms,
                             struct dot *last) {
    assert(!version_covers(&object->version, dot) && stamp <= HLC_MAX_STAMP);
    if (object->bundle == NULL || bundle_is_alive(object->bundle, wall_ms))
        return write_change(object, change, dot, stamp, wall_ms, last);
    struct bundle *old = object->bundle; /* the names borrow from it */
    struct row_change wider;
    struct elements elements;
    old->refs++;
    const bool named = name_lapsed(object, change, wall_ms, &elements, &wider);
    enum rd_err err = write_change(object, named ? &wider : change, dot, stamp, wall_ms, last);
    elements_free(&elements);
    bundle_unref(old);
    return err;
}
