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

/* Fills in the times where there are EXPIREs. Most elements go by the newest one, and have the
 * actor of the element before. */
static void time_by_expires(const struct lapse_source *source, const struct sibling *newest,
                            struct batch *batch) {
    uint64_t seen = 0;
    for (uint32_t i = 0; i < batch->count; i++) {
        const struct bundle_element *element = &batch->elements[i];
        if (i == 0 || element->actor != element[-1].actor)
            seen = lifetime_seen(newest, &source->version->entries[element->actor].actor);
        if (element->counter <= seen) {
            batch->ms[i] = lifetime_earlier(element->expires_ms, newest->key_expires_ms);
            continue;
        }
        const struct sibling sibling = bundle_sibling(source->bundle, source->version, element);
        batch->ms[i] = lifetime_ms(source->ttls, &sibling);
    }
}

/* Reads the elements from `first` on, but none from `end` on. */
static void read_batch(const struct lapse_source *source, uint32_t first, uint32_t end,
                       struct batch *out) {
    const struct sibling *newest = lifetimes_newest(source->ttls);
    assert(first < end);
    out->count = (uint32_t)least(end - first, AT_ONCE);
    bundle_at_many(source->bundle, first, out->count, out->elements);
    if (newest != NULL)
        time_by_expires(source, newest, out);
    for (uint32_t i = 0; newest == NULL && i < out->count; i++)
        out->ms[i] = lifetime_earlier(out->elements[i].expires_ms, out->elements[i].key_expires_ms);
}

static uint64_t *times_in(const struct blob *times) {
    return (uint64_t *)(void *)times->bytes;
}

enum rd_err lapse_list_times(const struct object *object, struct blob **out) {
    struct bundle base = *object->bundle;
    const struct lifetimes ttls = lifetimes_of(object);
    const struct lapse_source source = {&base, &object->version, &ttls, NULL};
    struct batch batch;
    bundle_outline_base(&base);
    enum rd_err err = blob_alloc(lapse_list_bytes(&base), out);
    if (err != RD_OK)
        return err;
    uint64_t *times = times_in(*out), *shared = &times[base.count];
    *shared = UINT64_MAX;
    for (uint32_t at = 0; at < base.count; at += batch.count) {
        read_batch(&source, at, base.count, &batch);
        for (uint32_t i = 0; i < batch.count; i++) {
            const uint64_t key_ms = batch.elements[i].key_expires_ms;
            times[at + i] = batch.ms[i] != 0 ? batch.ms[i] : UINT64_MAX;
            *shared = at + i == 0 || *shared == key_ms ? key_ms : UINT64_MAX;
        }
    }
    return RD_OK;
}

/* The listed times of the elements from `first` on, or NULL if that one is not listed. `*end` is
 * lowered to where this answer stops being true. */
static const uint64_t *listed_from(const struct lapse_source *source, uint32_t first,
                                   uint32_t *end) {
    if (source->times == NULL)
        return NULL;
    const struct piece_of_row piece = bundle_piece(source->bundle, first);
    *end = (uint32_t)least(*end, piece.end);
    return piece.len > 0 ? NULL : times_in(source->times) + piece.from + (first - piece.first);
}

static void cover_listed(struct lapse_span *span, const uint64_t *times, uint32_t count) {
    uint64_t first = UINT64_MAX, last = 0;
    for (uint32_t i = 0; i < count; i++) {
        first = least(first, times[i]);
        last = most(last, times[i]);
    }
    lapse_span_widen(span, first != UINT64_MAX ? first : 0);
    lapse_span_widen(span, last != UINT64_MAX ? last : 0);
}

static bool is_as_wide(const struct lapse_span *span, const struct lapse_span *widest) {
    return widest != NULL && span->any && span->first_ms == widest->first_ms &&
           span->last_ms == widest->last_ms;
}

void lapse_span_cover(struct lapse_span *span, const struct lapse_source *source, uint32_t first,
                      uint32_t end, const struct lapse_span *widest) {
    struct batch batch;
    for (uint32_t until; first < end && !is_as_wide(span, widest); first = until) {
        until = end;
        const uint64_t *times = listed_from(source, first, &until);
        if (times != NULL) {
            cover_listed(span, times, until - first);
            continue;
        }
        read_batch(source, first, until, &batch);
        until = first + batch.count;
        for (uint32_t i = 0; i < batch.count; i++)
            lapse_span_widen(span, batch.ms[i]);
    }
}

uint32_t lapse_survivor(const struct object *object) {
    const struct bundle *bundle = object->bundle;
    const struct lifetimes ttls = lifetimes_of(object);
    const struct lapse_source source = {bundle, &object->version, &ttls, bundle->times};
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

/* The latest of `latest` and those `times` that have passed. */
static uint64_t latest_passed(uint64_t latest, const uint64_t *times, uint32_t count,
                              uint64_t wall_ms) {
    for (uint32_t i = 0; i < count; i++)
        latest = times[i] < wall_ms ? most(latest, times[i]) : latest;
    return latest;
}

static uint64_t latest_in_bundle(const struct lapse_source *source, uint64_t wall_ms) {
    struct batch batch;
    uint64_t latest = 0;
    for (uint32_t first = 0, until; first < source->bundle->count; first = until) {
        until = source->bundle->count;
        const uint64_t *times = listed_from(source, first, &until);
        if (times == NULL) {
            read_batch(source, first, until, &batch);
            until = first + batch.count;
            times = batch.ms;
        }
        latest = latest_passed(latest, times, until - first, wall_ms);
    }
    return latest;
}

uint64_t lapse_latest_ms(const struct object *object, uint64_t wall_ms) {
    const struct bundle *bundle = object->bundle;
    if (bundle != NULL && bundle_is_alive(bundle, wall_ms))
        return 0;
    const struct lifetimes ttls = lifetimes_of(object);
    if (bundle != NULL)
        return latest_in_bundle(
            &(struct lapse_source){bundle, &object->version, &ttls, bundle->times}, wall_ms);
    uint64_t latest = 0;
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *sibling = &object->siblings[i];
        const uint64_t ms = sibling->kind == KIND_TTL ? 0 : lifetime_ms(&ttls, sibling);
        latest = latest_passed(latest, &ms, 1, wall_ms);
    }
    return latest;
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

/* The place of the first element from `at` on that may have lapsed, as far as the listed times
 * tell; the count if there is none. */
static uint32_t next_lapsed(const struct lapse_source *source, uint32_t at, uint64_t wall_ms) {
    struct batch one;
    for (uint32_t end; source->times != NULL && at < source->bundle->count; at = end) {
        end = source->bundle->count;
        const uint64_t *times = listed_from(source, at, &end);
        if (times == NULL) {
            read_batch(source, at, end, &one);
            if (expiry_passed(one.ms[0], wall_ms))
                return at;
        }
        for (uint32_t i = 0; times != NULL && i < end - at; i++)
            if (times[i] < wall_ms)
                return at + i;
    }
    return at;
}

bool lapse_names(const struct object *object, uint64_t wall_ms, struct buf *names) {
    const struct bundle *bundle = object->bundle;
    const struct lifetimes ttls = lifetimes_of(object);
    const struct lapse_source source = {bundle, &object->version, &ttls, bundle->times};
    struct search search = {.names = names, .most = FEW_HIDDEN + bundle->names / READS_PER_HIDING};
    struct batch batch;
    bool good = bundle->own > 0 && bundle->kind == KIND_HASH && !key_has_lapsed(&ttls, wall_ms);
    *names = (struct buf){0};
    for (uint32_t at = 0; good && at < bundle->count; at += batch.count) {
        const uint32_t next = search.last_has_lapsed ? at : next_lapsed(&source, at, wall_ms);
        at = next > at ? next - 1 : at; /* the one before may have the same name */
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
