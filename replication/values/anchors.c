/* Anchors. See anchors.h.
 *
 * The name of one is the reserved bytes, RESERVED_ANCHOR, and the three numbers of struct anchor in
 * 8 bytes big-endian each. Its value is empty. */
#include "replication/values/anchors.h"

#include <assert.h>
#include <stdlib.h>

#include "replication/values/bundle.h"
#include "replication/values/bytes.h"
#include "replication/values/counter.h"

#define NAME_BYTES (RESERVED_BYTES + 1 + 3 * 8)

/* ---- reading --------------------------------------------------------------------------------- */

/* A walk over the living anchors of an object. */
struct walk {
    const struct object *object;
    struct lifetimes lifetimes;
    uint64_t wall_ms;
    uint32_t index, end;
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
    const bool is_page = last.len > RESERVED_BYTES && reserved_is(last) &&
                         last.data[RESERVED_BYTES] == RESERVED_SUMMARY;
    return !is_page;
}

static struct walk begin_walk(const struct object *object, uint64_t wall_ms) {
    struct walk walk = {.object = object,
                        .lifetimes = lifetimes_of(object),
                        .wall_ms = wall_ms,
                        .end = object->count};
    uint8_t first[RESERVED_BYTES + 1], behind[RESERVED_BYTES + 1];
    reserved_begin(RESERVED_ANCHOR, first);
    reserved_begin(RESERVED_SUMMARY, behind);
    if (object->bundle != NULL) {
        walk.index =
            bundle_index_near_end(object->bundle, (struct resp_slice){first, sizeof first});
        walk.end =
            bundle_index_near_end(object->bundle, (struct resp_slice){behind, sizeof behind});
    }
    return walk;
}

static bool next(struct walk *walk, struct anchor *out, enum kind *kind) {
    struct term term;
    while (walk->index < walk->end) {
        if (!term_at(walk->object, &walk->lifetimes, walk->index++, walk->wall_ms, &term) ||
            !term.alive || term.name.len != NAME_BYTES || !reserved_is(term.name) ||
            term.name.data[RESERVED_BYTES] != RESERVED_ANCHOR ||
            !page_kind_is_paged(term.sibling.kind))
            continue;
        const uint8_t *at = term.name.data + RESERVED_BYTES + 1;
        *out = (struct anchor){bytes_get_u64(at), bytes_get_u64(at + 8), bytes_get_u64(at + 16)};
        *kind = (enum kind)term.sibling.kind;
        return true;
    }
    return false;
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
    enum kind met;
    *out = (struct anchors){.items = malloc((walk.end - walk.index + 1) * sizeof *out->items)};
    if (out->items == NULL)
        return RD_ENOMEM;
    while (next(&walk, &out->items[out->count], &met))
        out->count += met == kind;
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

size_t anchors_count_of(const struct anchors *anchors, uint64_t writer) {
    size_t count = 0;
    for (size_t i = 0; i < anchors->count; i++)
        count += anchors->items[i].writer == writer;
    return count;
}

uint64_t anchors_oldest(const struct object *object, uint64_t wall_ms, enum kind *kind) {
    struct anchor anchor;
    enum kind met;
    uint64_t oldest = 0;
    if (!may_have_one(object))
        return 0;
    for (struct walk walk = begin_walk(object, wall_ms); next(&walk, &anchor, &met);)
        if (oldest == 0 || anchor.since < oldest) {
            oldest = anchor.since;
            *kind = met;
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

void anchors_add(const struct anchors *anchors, const struct anchor *anchor, bool everywhere,
                 struct elements *elements) {
    uint8_t room[NAME_BYTES];
    size_t own = 0, own_count = 0;
    for (size_t i = 0; i < anchors->count; i++) {
        const struct anchor *at = &anchors->items[i];
        if (everywhere && i > 0 && at[-1].writer == at->writer)
            remove_one(at, elements);
        if (at->writer == anchor->writer && own_count++ == 0)
            own = i;
    }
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
