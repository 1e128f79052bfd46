/* Bundles whose elements expire one by one. See lapse.h. */
#include "replication/values/lapse.h"

#include <assert.h>

#include "base/bounds.h"
#include "replication/values/floors.h"

#define AT_ONCE 64

/* To hide an element takes about as long as to read this many. */
#define READS_PER_HIDING 8
#define FEW_HIDDEN 4

/* Some elements that follow each other, and when they expire. */
struct batch {
    uint32_t count;
    struct bundle_element elements[AT_ONCE];
    uint64_t ms[AT_ONCE];
};

/* Floors stand among the EXPIREs, but say nothing about any element. */
static bool has_expires(const struct lifetimes *ttls) {
    bool any = false;
    for (uint32_t i = 0; i < ttls->count; i++)
        any |= !sibling_is_floors(ttls->ttls[i]);
    return any;
}

/* Reads the elements from `first` on, but none from `end` on. */
static void read_batch(const struct lapse_source *source, uint32_t first, uint32_t end,
                       struct batch *out) {
    const bool goes_by_ttls = has_expires(source->ttls);
    assert(first < end);
    out->count = (uint32_t)least(end - first, AT_ONCE);
    bundle_at_many(source->bundle, first, out->count, out->elements);
    for (uint32_t i = 0; i < out->count; i++) {
        const struct bundle_element *element = &out->elements[i];
        if (goes_by_ttls) {
            const struct sibling sibling = bundle_sibling(source->bundle, source->version, element);
            out->ms[i] = lifetime_ms(source->ttls, &sibling);
        } else {
            out->ms[i] = lifetime_earlier(element->expires_ms, element->key_expires_ms);
        }
    }
}

static bool is_as_wide(const struct lapse_span *span, const struct lapse_span *widest) {
    return widest != NULL && span->any && span->first_ms == widest->first_ms &&
           span->last_ms == widest->last_ms;
}

void lapse_span_cover(struct lapse_span *span, const struct lapse_source *source, uint32_t first,
                      uint32_t end, const struct lapse_span *widest) {
    struct batch batch;
    for (; first < end && !is_as_wide(span, widest); first += batch.count) {
        read_batch(source, first, end, &batch);
        for (uint32_t i = 0; i < batch.count; i++)
            lapse_span_widen(span, batch.ms[i]);
    }
}

uint32_t lapse_survivor(const struct object *object) {
    const struct bundle *bundle = object->bundle;
    const struct lifetimes ttls = lifetimes_of(object);
    const struct lapse_source source = {bundle, &object->version, &ttls};
    struct batch batch;
    if (bundle_expires_together(bundle))
        return bundle->newest_at;
    for (uint32_t at = 0; at < bundle->count; at += batch.count) {
        read_batch(&source, at, bundle->count, &batch);
        for (uint32_t i = 0; i < batch.count; i++)
            if (batch.ms[i] == bundle->last_ms)
                return at + i;
    }
    return bundle->newest_at; /* a peer's change has told of a time that none has */
}

/* ---- names ----------------------------------------------------------------------------------- */

static bool key_has_lapsed(const struct lifetimes *ttls, uint64_t wall_ms) {
    bool any = false;
    for (uint32_t i = 0; i < ttls->count; i++)
        any |= !sibling_is_floors(ttls->ttls[i]) &&
               expiry_passed(ttls->ttls[i]->key_expires_ms, wall_ms);
    return any;
}

/* A walk over all elements, by name. */
struct search {
    struct buf *names;
    size_t most;            /* names */
    struct resp_slice last; /* the name of the element before, if there is one */
    bool last_has_lapsed;
};

/* Notes an element that has lapsed, or follows one that has. False: see lapse_names. */
static bool note(struct search *search, struct resp_slice name, bool has_lapsed) {
    if (search->last.data != NULL && resp_slice_compare(search->last, name) == 0)
        return has_lapsed == search->last_has_lapsed;
    return !has_lapsed || (buf_len(search->names) / sizeof name < search->most &&
                           buf_append(search->names, &name, sizeof name) == RD_OK);
}

bool lapse_names(const struct object *object, uint64_t wall_ms, struct buf *names) {
    const struct bundle *bundle = object->bundle;
    const struct lifetimes ttls = lifetimes_of(object);
    const struct lapse_source source = {bundle, &object->version, &ttls};
    struct search search = {.names = names, .most = FEW_HIDDEN + bundle->names / READS_PER_HIDING};
    struct batch batch;
    bool good = bundle->own > 0 && bundle->kind == KIND_HASH && !key_has_lapsed(&ttls, wall_ms);
    *names = (struct buf){0};
    for (uint32_t at = 0; good && at < bundle->count; at += batch.count) {
        read_batch(&source, at, bundle->count, &batch);
        for (uint32_t i = 0; good && i < batch.count; i++) {
            const bool has_lapsed = expiry_passed(batch.ms[i], wall_ms);
            if (has_lapsed || search.last_has_lapsed)
                good = note(&search, batch.elements[i].name, has_lapsed);
            search.last = batch.elements[i].name;
            search.last_has_lapsed = has_lapsed;
        }
    }
    if (!good)
        buf_free(names);
    return good;
}
