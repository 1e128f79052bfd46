/* Slices and lists of them. See ormap_slice.h. */
#include "replication/collection/ormap/ormap_slice.h"

#include "replication/collection/ormap/ormap_bytes.h"
#include "replication/collection/ormap/ormap_sibling.h"

/* Narrows a slice to `range`, which lies within its own. */
static inline void narrow(struct ormap_slice *slice, struct btree_range range) {
    const bool is_same =
        range.low.data == slice->range.low.data && range.low.len == slice->range.low.len &&
        range.high.data == slice->range.high.data && range.high.len == slice->range.high.len;
    slice->range = range;
    if (slice->count > 0 && !is_same)
        slice->elements = btree_entries_within(slice->elements, &slice->count, range);
}

struct ormap_slice ormap_slice_cut(const struct ormap_slice *slice, struct btree_range range) {
    struct ormap_slice part = *slice;
    narrow(&part, btree_range_overlap(slice->range, range));
    return part;
}

enum rd_err ormap_slice_fill(struct arena *arena, struct ormap_slice *slice,
                             const struct btree_node *leaf, uint32_t first, uint32_t end) {
    struct btree_entry *elements = arena_alloc(arena, (end - first) * sizeof *elements);
    if (elements == NULL)
        return RD_ENOMEM;
    for (uint32_t i = first; i < end; i++)
        elements[i - first] = btree_node_entry(leaf, i);
    slice->is_full = true;
    slice->elements = elements;
    slice->count = end - first;
    return RD_OK;
}

static enum rd_err join_elements(struct arena *arena, const struct ormap_slice *a,
                                 const struct ormap_slice *b, struct ormap_slice *out) {
    struct btree_entry *joined = arena_alloc(arena, (a->count + b->count) * sizeof *joined);
    if (joined == NULL)
        return RD_ENOMEM;
    const struct ormap_freed both = ormap_freed_read(&out->context);
    struct ormap_sides sides = {.a = ormap_freed_read_side(&a->context, both.passed),
                                .cutoff_ms = both.cutoff_ms};
    if (b->is_full) /* an outline removes nothing */
        sides.b = ormap_freed_read_side(&b->context, both.passed);
    out->elements = joined;
    out->count = 0;
    for (size_t i = 0, k = 0; i < a->count || k < b->count;) {
        const int order = i < a->count && k < b->count
                              ? resp_slice_compare(a->elements[i].key, b->elements[k].key)
                              : (k < b->count) - (i < a->count);
        const struct btree_entry left = order <= 0 ? a->elements[i++] : (struct btree_entry){0};
        const struct btree_entry right = order >= 0 ? b->elements[k++] : (struct btree_entry){0};
        struct btree_entry *next = &joined[out->count];
        next->key = order <= 0 ? left.key : right.key;
        if (ormap_siblings_join(arena, left.value, right.value, &sides, &next->value) != RD_OK)
            return RD_ENOMEM;
        out->count += next->value.len > 0;
    }
    return RD_OK;
}

static bool can_join(const struct ormap_slice *a, const struct ormap_slice *b) {
    return ormap_slice_fits(b, &a->context) && (a->is_full || !b->is_full);
}

enum rd_err ormap_slice_join(struct arena *arena, const struct ormap_slice *a,
                             const struct ormap_slice *b, struct ormap_slice *out) {
    assert(b->is_full ? a->is_full : vector_covers(a->context.vector, b->mark));
    struct ormap_slice joined = *a;
    enum rd_err err = ormap_freed_join(arena, &a->context, &b->context, &joined.context);
    if (err == RD_OK && b->is_full)
        err = vector_join(arena, b->mark, a->mark, &joined.mark);
    if (err == RD_OK &&
        (b->is_full || (a->is_full && !resp_slice_equal(a->context.freed, joined.context.freed))))
        err = join_elements(arena, a, b, &joined);
    if (err == RD_OK)
        *out = joined;
    return err;
}

/* ---- lists ----------------------------------------------------------------------------------- */

/* True if one slice can stand for both. Elements are not copied for that. */
static bool continues(const struct ormap_slice *last, const struct ormap_slice *next) {
    return last->is_full == next->is_full &&
           (last->count == 0 || next->count == 0 ||
            last->elements + last->count == next->elements) &&
           resp_slice_equal(last->range.high, next->range.low) &&
           resp_slice_equal(last->mark, next->mark) &&
           ormap_context_equal(&last->context, &next->context);
}

enum rd_err ormap_slices_add(struct arena *arena, struct ormap_slices *list,
                             const struct ormap_slice *slice) {
    struct ormap_slice *last = list->count > 0 ? &list->items[list->count - 1] : NULL;
    if (!slice->is_full && slice->context.vector.len == 0)
        return RD_OK;
    if (last != NULL && continues(last, slice)) {
        last->range.high = slice->range.high;
        last->elements = last->count > 0 ? last->elements : slice->elements;
        last->count += slice->count;
        return RD_OK;
    }
    struct ormap_slice *items = array_with_room(arena, list->items, list->count, sizeof *items);
    if (items == NULL)
        return RD_ENOMEM;
    items[list->count++] = *slice;
    list->items = items;
    return RD_OK;
}

struct ormap_slice ormap_slices_at(const struct ormap_slices *list, struct resp_slice name) {
    size_t low = 0, high = list->count;
    while (low < high) { /* the first one that ends behind the name */
        const size_t middle = low + (high - low) / 2;
        if (btree_is_below(name, list->items[middle].range.high))
            high = middle;
        else
            low = middle + 1;
    }
    if (low == list->count)
        return (struct ormap_slice){.range.low = name};
    const struct ormap_slice *found = &list->items[low];
    return resp_slice_compare(found->range.low, name) <= 0
               ? *found
               : (struct ormap_slice){.range = {name, found->range.low}};
}

/* As ormap_slices_at, from the slice at `*at` on. */
static inline void find_from(const struct ormap_slices *list, size_t *at, struct resp_slice name,
                             struct ormap_slice *out) {
    while (*at < list->count && !btree_is_below(name, list->items[*at].range.high))
        ++*at;
    if (*at == list->count)
        *out = (struct ormap_slice){.range.low = name};
    else if (resp_slice_compare(list->items[*at].range.low, name) <= 0)
        *out = list->items[*at];
    else
        *out = (struct ormap_slice){.range = {name, list->items[*at].range.low}};
}

bool ormap_overlay_next(struct ormap_overlay *overlay) {
    if (overlay->has_ended)
        return false;
    find_from(overlay->left_list, &overlay->left_at, overlay->from, &overlay->left);
    find_from(overlay->right_list, &overlay->right_at, overlay->from, &overlay->right);
    const struct resp_slice left = overlay->left.range.high, right = overlay->right.range.high;
    const struct btree_range range = {overlay->from, btree_ends_by(right, left) ? right : left};
    narrow(&overlay->left, range);
    narrow(&overlay->right, range);
    overlay->from = range.high;
    overlay->has_ended = range.high.len == 0;
    return true;
}

bool ormap_slices_cover(const struct ormap_slices *clock, const struct ormap_slices *other) {
    struct ormap_overlay at = {.left_list = clock, .right_list = other};
    while (ormap_overlay_next(&at))
        if (!ormap_freed_covers(&at.left.context, &at.right.context))
            return false;
    return true;
}

bool ormap_slices_use_spans(const struct ormap_slices *list) {
    struct ormap_expiry expiry;
    for (size_t i = 0; i < list->count; i++) {
        const struct ormap_context *context = &list->items[i].context;
        if (context->freed.len > 0)
            return true;
        for (struct resp_slice rest = context->expiries; ormap_expiry_next(&rest, &expiry);)
            if (expiry.span.since_ms != 0)
                return true;
    }
    return false;
}

/* Where each of two outlines fits the other, the lower mark fits more receivers. */
static bool is_better_base(const struct ormap_slice *a, const struct ormap_slice *b) {
    return can_join(a, b) && (!can_join(b, a) || vector_covers(b->mark, a->mark));
}

enum rd_err ormap_slices_merge(struct arena *arena, const struct ormap_slices *a,
                               const struct ormap_slices *b, struct ormap_slices *out) {
    struct ormap_overlay at = {.left_list = a, .right_list = b};
    struct ormap_slices merged = {0};
    enum rd_err err = RD_OK;
    while (err == RD_OK && ormap_overlay_next(&at)) {
        const bool is_left = is_better_base(&at.left, &at.right);
        const struct ormap_slice *base = is_left ? &at.left : &at.right;
        const struct ormap_slice *other = is_left ? &at.right : &at.left;
        struct ormap_slice joined;
        const bool free_alike =
            ormap_freed_passed_ms(&base->context) == ormap_freed_passed_ms(&other->context);
        err = free_alike && can_join(base, other) ? ormap_slice_join(arena, base, other, &joined)
                                                  : RD_EAGAIN;
        if (err == RD_OK)
            err = ormap_slices_add(arena, &merged, &joined);
    }
    if (err == RD_OK)
        *out = merged;
    return err;
}
