/* Anchors. See anchors.h.
 *
 * The name of one is the reserved bytes, RESERVED_ANCHOR, and the three numbers of struct anchor in
 * 8 bytes big-endian each. Its value is empty. */
#include "replication/values/anchors.h"

#include <assert.h>
#include <stdlib.h>

#include "base/bounds.h"
#include "replication/values/bundle.h"
#include "replication/version/bytes.h"
#include "replication/values/counter.h"

#define NAME_BYTES (RESERVED_BYTES + 1 + 3 * 8)

/* ---- reading --------------------------------------------------------------------------------- */

/* A walk over the living anchors of an object, from the last one back. */
struct walk {
    const struct object *object;
    bool all_alive;             /* it is a bundle, of which names tell enough; */
    struct lifetimes lifetimes; /* else these are needed */
    uint64_t wall_ms;
    uint32_t left; /* so many siblings have not been looked at */
};

/* False if it is plain to see that there is none. */
static bool may_have_one(const struct object *object) {
    const struct bundle *bundle = object->bundle;
    for (uint32_t i = 0; bundle == NULL && i < object->count; i++)
        if (page_kind_is_paged(object->siblings[i].kind))
            return true;
    if (bundle == NULL)
        return false;
    struct resp_slice last = bundle_name(bundle, bundle->count - 1);
    if (last.len == 0 || last.data[0] != RESERVED_FIRST_BYTE)
        return false;
    return !reserved_is_for(last, RESERVED_SUMMARY); /* else it is a page */
}

static bool is_anchor(struct resp_slice name) {
    return reserved_is_for(name, RESERVED_ANCHOR);
}

static struct walk begin_walk(const struct object *object, uint64_t wall_ms) {
    const struct bundle *bundle = object->bundle;
    struct walk walk = {.object = object, .wall_ms = wall_ms, .left = object->count};
    uint8_t behind[RESERVED_BYTES + 1];
    walk.all_alive = bundle != NULL && bundle_is_alive(bundle, wall_ms);
    if (!walk.all_alive)
        walk.lifetimes = lifetimes_of(object);
    reserved_begin(RESERVED_SUMMARY, behind);
    if (bundle != NULL)
        walk.left = bundle_index_near_end(bundle, (struct resp_slice){behind, sizeof behind});
    return walk;
}

/* The next sibling, as far as an anchor needs it. False: it is no element. */
static bool step(struct walk *walk, struct term *out) {
    const struct bundle *bundle = walk->object->bundle;
    walk->left--;
    if (!walk->all_alive)
        return term_at(walk->object, &walk->lifetimes, walk->left, walk->wall_ms, out);
    out->name = bundle_name(bundle, walk->left);
    out->sibling.kind = bundle->kind;
    out->alive = true;
    return true;
}

static bool next(struct walk *walk, struct anchor *out, enum kind *kind) {
    struct term term;
    while (walk->left > 0) {
        if (!step(walk, &term))
            continue;
        if (!is_anchor(term.name) && walk->object->bundle != NULL)
            break; /* there they are neighbours */
        if (!is_anchor(term.name) || !term.alive || term.name.len != NAME_BYTES ||
            !page_kind_is_paged(term.sibling.kind))
            continue;
        const uint8_t *at = term.name.data + RESERVED_BYTES + 1;
        *out = (struct anchor){bytes_get_u64(at), bytes_get_u64(at + 8), bytes_get_u64(at + 16)};
        *kind = (enum kind)term.sibling.kind;
        return true;
    }
    return false;
}

/* In a bundle: leaves out the anchors of `writer` that are still to come, but for the oldest. */
static void skip_to_oldest(struct walk *walk, uint64_t writer) {
    const struct bundle *bundle = walk->object->bundle;
    uint8_t name[RESERVED_BYTES + 1 + 8];
    reserved_begin(RESERVED_ANCHOR, name);
    bytes_put_u64(name + RESERVED_BYTES + 1, writer);
    const uint32_t at =
        bundle_index_below(bundle, (struct resp_slice){name, sizeof name}, walk->left);
    if (at < walk->left && bundle_name(bundle, at).len == NAME_BYTES)
        walk->left = at + 1;
}

static void reverse(struct anchors *anchors) {
    for (size_t i = 0; i < anchors->count / 2; i++) {
        const struct anchor one = anchors->items[i];
        anchors->items[i] = anchors->items[anchors->count - 1 - i];
        anchors->items[anchors->count - 1 - i] = one;
    }
}

static int by_writer(const void *left, const void *right) {
    const struct anchor *a = left, *b = right;
    if (a->writer != b->writer)
        return a->writer < b->writer ? -1 : 1;
    return (a->since > b->since) - (a->since < b->since);
}

enum rd_err anchors_read(const struct object *object, enum kind kind, uint64_t wall_ms,
                         struct anchors *out) {
    struct walk walk = begin_walk(object, wall_ms);
    struct anchor anchor;
    enum kind met;
    *out = (struct anchors){0};
    for (size_t room = 0; next(&walk, &anchor, &met); out->count += met == kind) {
        if (out->count == room) {
            room = 2 * room + ANCHORS_MOST_UNASKED;
            struct anchor *items = realloc(out->items, room * sizeof *items);
            if (items == NULL) {
                anchors_free(out);
                return RD_ENOMEM;
            }
            out->items = items;
        }
        out->items[out->count] = anchor;
    }
    if (object->bundle != NULL) /* their names are in that order */
        reverse(out);
    else if (out->count > 1)
        qsort(out->items, out->count, sizeof *out->items, by_writer);
    return RD_OK;
}

void anchors_free(struct anchors *anchors) {
    free(anchors->items);
    *anchors = (struct anchors){0};
}

uint64_t anchors_since(const struct anchors *anchors, uint64_t writer) {
    size_t from = 0, to = anchors->count;
    while (from < to) {
        size_t middle = from + (to - from) / 2;
        if (anchors->items[middle].writer < writer)
            from = middle + 1;
        else
            to = middle;
    }
    bool found = from < anchors->count && anchors->items[from].writer == writer;
    return found ? anchors->items[from].since : UINT64_MAX;
}

uint64_t anchors_oldest(const struct object *object, uint64_t wall_ms, enum kind *kind) {
    struct anchor anchor;
    enum kind met;
    uint64_t oldest = 0, seen = 0;
    if (!may_have_one(object))
        return 0;
    for (struct walk walk = begin_walk(object, wall_ms); next(&walk, &anchor, &met);) {
        if (oldest == 0 || anchor.since <= oldest) {
            oldest = anchor.since;
            *kind = met;
        }
        if (walk.all_alive && ++seen % ANCHORS_MOST_UNASKED == 0)
            skip_to_oldest(&walk, anchor.writer);
    }
    return oldest;
}

bool anchors_are_shown(const struct object *object, uint64_t wall_ms) {
    struct anchor anchor;
    enum kind kind;
    const struct sibling *winner = may_have_one(object) ? object_winner(object, wall_ms) : NULL;
    if (winner == NULL)
        return false;
    for (struct walk walk = begin_walk(object, wall_ms); next(&walk, &anchor, &kind);)
        if (kind == (enum kind)winner->kind)
            return true;
    return false;
}

bool anchors_find_expiry(const struct object *object, uint64_t wall_ms, uint64_t *expires_ms) {
    const struct bundle *bundle = object->bundle;
    *expires_ms = bundle != NULL ? bundle->last_ms : 0;
    if (bundle == NULL || bundle->own == 0)
        return bundle != NULL && bundle->first_ms == bundle->last_ms;
    const struct lifetimes lifetimes = lifetimes_of(object);
    uint64_t first_ms = UINT64_MAX, last_ms = 0;
    struct anchor anchor;
    struct term term;
    enum kind kind;
    for (struct walk walk = begin_walk(object, wall_ms); next(&walk, &anchor, &kind);) {
        (void)term_at(object, &lifetimes, walk.left, wall_ms, &term);
        const uint64_t ms = lifetime_ms(&lifetimes, &term.sibling);
        first_ms = least(first_ms, ms);
        last_ms = most(last_ms, ms);
    }
    *expires_ms = last_ms;
    return first_ms >= last_ms;
}

/* ---- writing --------------------------------------------------------------------------------- */

static struct resp_slice name_of(const struct anchor *anchor, uint8_t room[NAME_BYTES]) {
    uint8_t *at = room + RESERVED_BYTES + 1;
    reserved_begin(RESERVED_ANCHOR, room);
    bytes_put_u64(at, anchor->writer);
    bytes_put_u64(at + 8, anchor->since);
    bytes_put_u64(at + 16, anchor->missing);
    return (struct resp_slice){room, NAME_BYTES};
}

static void remove_one(const struct anchor *anchor, struct elements *elements) {
    uint8_t room[NAME_BYTES];
    (void)elements_remove(elements, name_of(anchor, room));
}

/* True if `count` anchors from `first` on have missed the same home replicas. */
static bool are_alike(const struct anchor *first, size_t count) {
    for (size_t i = 1; i < count; i++)
        if (first[i].missing != first->missing)
            return false;
    return true;
}

/* Of the `count` anchors of one writer, the one that is missed least. */
static const struct anchor *least_needed(const struct anchor *own, size_t count) {
    assert(count >= ANCHORS_MOST && own[0].writer == own[count - 1].writer);
    for (size_t i = 1; i < count / 2; i++)
        if (are_alike(&own[i - 1], 2 + ANCHORS_MOST_UNASKED))
            return &own[i];
    for (size_t i = 1; i < count / 2; i++)
        if (are_alike(&own[i - 1], 2))
            return &own[i];
    return &own[1];
}

void anchors_keep_oldest(const struct anchors *anchors, struct elements *elements) {
    for (size_t i = 1; i < anchors->count; i++)
        if (anchors->items[i - 1].writer == anchors->items[i].writer)
            remove_one(&anchors->items[i], elements);
}

void anchors_add(const struct anchors *anchors, const struct anchor *anchor, bool everywhere,
                 struct elements *elements) {
    uint8_t room[NAME_BYTES];
    size_t own = 0, own_count = 0;
    for (size_t i = 0; i < anchors->count; i++)
        if (anchors->items[i].writer == anchor->writer && own_count++ == 0)
            own = i;
    if (everywhere)
        anchors_keep_oldest(anchors, elements);
    if (!everywhere && own_count >= ANCHORS_MOST)
        remove_one(least_needed(anchors->items + own, own_count), elements);
    struct resp_slice name = name_of(anchor, room);
    (void)elements_put(elements, elements_keep(elements, name.data, name.len),
                       (struct resp_slice){0}, 0);
}

void anchors_remove(const struct anchors *anchors, struct elements *elements) {
    for (size_t i = 0; i < anchors->count; i++)
        remove_one(&anchors->items[i], elements);
}
