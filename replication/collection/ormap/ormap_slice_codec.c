/* The bytes of a list of slices. See ormap_slice.h.
 *
 * Encoding (ormap_bytes.h) of each slice; what the flags say is left out:
 *   the flags, as a number
 *   the low and the high end of its range, as strings
 *   its context: vector and EXPIREs as strings, and with HAS_FREED `freed`
 *   its mark, as a string
 *   if it is full: the number of its elements; of each the name and the siblings, as strings
 *
 * So a delta has its context and its two marks once, and each changed name once. */
#include "replication/collection/ormap/ormap_slice.h"

#include "replication/collection/ormap/ormap_bytes.h"
#include "replication/collection/ormap/ormap_sibling.h"

enum {
    IS_FULL = 1,
    IS_ONE_NAME = 2,     /* the high end is that name and a zero byte; no other name is written */
    FOLLOWS = 4,         /* the low end is the high end of the slice before, or empty */
    MEETS_ONE_NAME = 8,  /* the high end is the name of the next slice, which IS_ONE_NAME */
    SAME_CONTEXT = 16,   /* as the slice before */
    MARK_IS_VECTOR = 32, /* of its context */
    SAME_MARK = 64,      /* as the last one that was written */
    HAS_FREED = 128,     /* from level 6 on */
    ALL_FLAGS = 255
};

/* Nearly every clock is one outline of all names, and begins with these flags and an empty end. */
#define EVEN_CLOCK (FOLLOWS | MARK_IS_VECTOR)

#define FIXED_MAX_BYTES (8 * VARINT_MAX_BYTES) /* of a slice, beside strings and elements */
#define ELEMENT_LEAST_BYTES 2

/* What later slices refer to. */
struct earlier {
    struct resp_slice high, mark;
    struct ormap_context context;
};

/* ---- encoding -------------------------------------------------------------------------------- */

/* `next`: NULL behind the last one. */
static unsigned flags_of(const struct ormap_slice *slice, const struct ormap_slice *next,
                         const struct earlier *earlier) {
    unsigned flags = slice->is_full ? IS_FULL : 0;
    if (range_is_one_key(slice->range.low, slice->range.high)) {
        flags |= IS_ONE_NAME;
    } else {
        if (resp_slice_equal(slice->range.low, earlier->high))
            flags |= FOLLOWS;
        if (next != NULL && range_is_one_key(next->range.low, next->range.high) &&
            resp_slice_equal(slice->range.high, next->range.low))
            flags |= MEETS_ONE_NAME;
    }
    if (ormap_context_equal(&slice->context, &earlier->context))
        flags |= SAME_CONTEXT;
    else if (slice->context.freed.len > 0)
        flags |= HAS_FREED;
    if (resp_slice_equal(slice->mark, slice->context.vector))
        return flags | MARK_IS_VECTOR;
    return resp_slice_equal(slice->mark, earlier->mark) ? flags | SAME_MARK : flags;
}

static size_t room_for(const struct ormap_slice *slice) {
    size_t room = FIXED_MAX_BYTES + slice->range.low.len + slice->range.high.len +
                  slice->context.vector.len + slice->context.expiries.len +
                  slice->context.freed.len + slice->mark.len;
    for (size_t i = 0; i < slice->count; i++)
        room += 2 * VARINT_MAX_BYTES + slice->elements[i].key.len + slice->elements[i].value.len;
    return room;
}

CODEC_INLINE uint8_t *put_context(uint8_t *at, const struct ormap_context *context) {
    at = put_string(put_string(at, context->vector), context->expiries);
    return context->freed.len > 0 ? put_string(at, context->freed) : at;
}

static uint8_t *put_slice(uint8_t *at, const struct ormap_slice *slice, unsigned flags,
                          struct earlier *earlier) {
    const struct ormap_context *context = &slice->context;
    at = put_number(at, flags);
    if (!(flags & (IS_ONE_NAME | FOLLOWS)))
        at = put_string(at, slice->range.low);
    if (!(flags & MEETS_ONE_NAME))
        at = put_string(at, slice->range.high);
    if (!(flags & SAME_CONTEXT))
        at = put_context(at, context);
    if (!(flags & (MARK_IS_VECTOR | SAME_MARK))) {
        at = put_string(at, slice->mark);
        earlier->mark = slice->mark;
    }
    if (flags & IS_FULL)
        at = put_number(at, slice->count);
    for (size_t i = 0; i < slice->count; i++) {
        if (!(flags & IS_ONE_NAME))
            at = put_string(at, slice->elements[i].key);
        at = put_string(at, slice->elements[i].value);
    }
    earlier->high = slice->range.high;
    earlier->context = *context;
    return at;
}

size_t ormap_slices_room(const struct ormap_slices *list) {
    size_t room = 0;
    for (size_t i = 0; i < list->count; i++)
        room += room_for(&list->items[i]);
    return room;
}

__attribute__((noinline)) static uint8_t *put_slices(const struct ormap_slices *list, uint8_t *at) {
    struct earlier earlier = {0};
    for (size_t i = 0; i < list->count; i++) {
        const struct ormap_slice *slice = &list->items[i];
        const unsigned flags = flags_of(slice, i + 1 < list->count ? slice + 1 : NULL, &earlier);
        at = put_slice(at, slice, flags, &earlier);
    }
    return at;
}

uint8_t *ormap_slices_write(const struct ormap_slices *list, uint8_t *at) {
    const struct ormap_slice *all = list->items;
    if (list->count != 1 || all->is_full || all->range.low.len + all->range.high.len > 0 ||
        all->mark.len == 0 || all->mark.data != all->context.vector.data ||
        all->mark.len != all->context.vector.len)
        return put_slices(list, at);
    at = put_number(at, EVEN_CLOCK | (all->context.freed.len > 0 ? HAS_FREED : 0));
    return put_context(put_number(at, 0), &all->context);
}

enum rd_err ormap_slices_encode(const struct ormap_slices *list, struct buf *out) {
    uint8_t *at = NULL;
    const enum rd_err err =
        list->count > 0 ? buf_reserve(out, ormap_slices_room(list), &at) : RD_OK;
    if (err == RD_OK && list->count > 0)
        buf_commit(out, (size_t)(ormap_slices_write(list, at) - at));
    return err;
}

/* ---- decoding -------------------------------------------------------------------------------- */

static bool take_one_name(struct resp_slice *rest, struct btree_range *out) {
    if (!take_string(rest, &out->high) || out->high.len == 0)
        return false;
    out->low = (struct resp_slice){out->high.data, out->high.len - 1};
    return out->high.data[out->low.len] == 0;
}

static bool take_range(struct resp_slice *rest, uint64_t flags, const struct earlier *earlier,
                       struct btree_range *out) {
    if (flags & IS_ONE_NAME)
        return !(flags & (FOLLOWS | MEETS_ONE_NAME)) && take_one_name(rest, out);
    out->low = earlier->high;
    return ((flags & FOLLOWS) || take_string(rest, &out->low)) &&
           ((flags & MEETS_ONE_NAME) || take_string(rest, &out->high));
}

CODEC_INLINE bool take_context(struct resp_slice *rest, uint64_t flags, struct ormap_context *out) {
    out->freed = (struct resp_slice){0};
    return take_string(rest, &out->vector) && take_string(rest, &out->expiries) &&
           (!(flags & HAS_FREED) || take_string(rest, &out->freed));
}

static bool take_vectors(struct resp_slice *rest, uint64_t flags, struct earlier *earlier,
                         struct ormap_slice *out) {
    struct ormap_context *context = &earlier->context;
    if (!(flags & SAME_CONTEXT) && !take_context(rest, flags, context))
        return false;
    if (!(flags & (MARK_IS_VECTOR | SAME_MARK)) && !take_string(rest, &earlier->mark))
        return false;
    out->context = *context;
    out->mark = flags & MARK_IS_VECTOR ? context->vector : earlier->mark;
    return true;
}

static enum rd_err take_elements(struct arena *arena, struct resp_slice *rest, uint64_t flags,
                                 struct ormap_slice *slice) {
    uint64_t count = 0;
    if (!take_number(rest, &count) || count > rest->len / ELEMENT_LEAST_BYTES)
        return RD_EPROTO;
    struct btree_entry *elements = arena_alloc(arena, count * sizeof *elements);
    if (elements == NULL)
        return RD_ENOMEM;
    for (size_t i = 0; i < count; i++) {
        struct btree_entry *element = &elements[i];
        element->key = slice->range.low;
        if (!((flags & IS_ONE_NAME) || take_string(rest, &element->key)) ||
            !take_string(rest, &element->value))
            return RD_EPROTO;
    }
    slice->is_full = true;
    slice->elements = elements;
    slice->count = count;
    return RD_OK;
}

/* True if the elements are well-formed, in order, and within the range. */
static bool has_its_elements(const struct ormap_slice *slice) {
    for (size_t i = 0; i < slice->count; i++) {
        const struct btree_entry *element = &slice->elements[i];
        if ((i > 0 && resp_slice_compare(element[-1].key, element->key) >= 0) ||
            !is_canonical_key(element->key) ||
            !ormap_siblings_are_valid(element->value, slice->mark))
            return false;
    }
    return slice->count == 0 ||
           (resp_slice_compare(slice->range.low, slice->elements[0].key) <= 0 &&
            btree_is_below(slice->elements[slice->count - 1].key, slice->range.high));
}

/* Only what the slice has written is new: the rest was checked with the slices before. */
static bool has_valid_vectors(const struct ormap_slice *slice, uint64_t flags) {
    return ((flags & SAME_CONTEXT) || ormap_freed_is_valid(&slice->context)) &&
           ((flags & (MARK_IS_VECTOR | SAME_MARK)) || vector_is_valid(slice->mark)) &&
           vector_covers(slice->context.vector, slice->mark);
}

/* True if each range has a name, has its elements, and lies behind the one before. */
static bool are_in_order(const struct ormap_slices *list) {
    for (size_t i = 0; i < list->count; i++) {
        const struct ormap_slice *slice = &list->items[i];
        if (!btree_is_below(slice->range.low, slice->range.high) || !has_its_elements(slice) ||
            (i > 0 && btree_is_below(slice->range.low, slice[-1].range.high)))
            return false;
    }
    return true;
}

enum rd_err ormap_slices_decode(struct arena *arena, struct resp_slice bytes,
                                struct ormap_slices *out) {
    return ormap_slices_read(arena, bytes, false, NULL, out);
}

bool ormap_slices_read_even(struct resp_slice bytes, struct ormap_slice *out) {
    struct ormap_context context;
    uint64_t flags = 0;
    if (!take_number(&bytes, &flags) || (flags & ~(uint64_t)HAS_FREED) != EVEN_CLOCK ||
        bytes.len == 0 || bytes.data[0] != 0)
        return false;
    bytes = bytes_from(bytes, 1);
    if (!take_context(&bytes, flags, &context) || bytes.len > 0)
        return false;
    out->context = context;
    out->mark = context.vector;
    return true;
}

enum rd_err ormap_slices_read(struct arena *arena, struct resp_slice bytes, bool are_trusted,
                              struct ormap_slice *room, struct ormap_slices *out) {
    struct ormap_slices list = {0};
    struct earlier earlier = {0};
    uint64_t flags = 0;
    while (bytes.len > 0) {
        const bool ends_last = flags & MEETS_ONE_NAME;
        struct ormap_slice slice = {0};
        if (!take_number(&bytes, &flags) || flags > ALL_FLAGS ||
            (ends_last && !(flags & IS_ONE_NAME)) ||
            !take_range(&bytes, flags, &earlier, &slice.range) ||
            !take_vectors(&bytes, flags, &earlier, &slice) ||
            !(are_trusted || has_valid_vectors(&slice, flags)))
            return RD_EPROTO;
        const enum rd_err err =
            flags & IS_FULL ? take_elements(arena, &bytes, flags, &slice) : RD_OK;
        if (err != RD_OK)
            return err;
        const bool is_only = room != NULL && list.count == 0 && bytes.len == 0;
        list.items = is_only ? room : array_with_room(arena, list.items, list.count, sizeof slice);
        if (list.items == NULL)
            return RD_ENOMEM;
        if (ends_last)
            list.items[list.count - 1].range.high = slice.range.low;
        list.items[list.count++] = slice;
        earlier.high = slice.range.high;
    }
    if ((flags & MEETS_ONE_NAME) || !(are_trusted || are_in_order(&list)))
        return RD_EPROTO;
    *out = list;
    return RD_OK;
}
