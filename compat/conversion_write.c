/* From an edit to a new version. See conversion.h.
 *
 * This is a write as ormap_write makes one, except that siblings keep their stamps and may stay
 * beside others. Several new ones of one name take consecutive dots. */
#include "base/bounds.h"
#include "compat/conversion.h"
#include "replication/collection/ormap/ormap_bytes.h"

struct writer {
    struct arena arena;
    struct dot first, last;
    uint64_t stamp;
    struct ormap_slices changed; /* without contexts */
};

static int by_dot(const void *left, const void *right) {
    const struct ormap_sibling *a = left, *b = right;
    return dot_compare(&a->dot, &b->dot);
}

static size_t count_siblings(struct resp_slice siblings) {
    struct ormap_sibling sibling;
    size_t count = 0;
    while (ormap_sibling_next(&siblings, &sibling))
        count++;
    return count;
}

static enum rd_err make_entry(struct writer *writer, struct conversion_change change,
                              struct btree_entry *out) {
    const size_t count = count_siblings(change.kept) + count_siblings(change.added);
    struct ormap_sibling *all = arena_calloc(&writer->arena, count, sizeof *all), *at = all;
    if (all == NULL)
        return RD_ENOMEM;
    while (ormap_sibling_next(&change.kept, at))
        at++;
    for (struct dot dot = writer->first; ormap_sibling_next(&change.added, at); dot.counter++) {
        at->dot = dot;
        at->stamp = at->stamp != 0 ? at->stamp : writer->stamp;
        at->increments = least(at->increments, 1);
        writer->last.counter = most(writer->last.counter, dot.counter);
        at++;
    }
    qsort(all, count, sizeof *all, by_dot);
    out->key = change.key;
    return ormap_siblings_encode(&writer->arena, all, count, &out->value);
}

static enum rd_err change_range(struct writer *writer, struct btree_range range,
                                const struct btree_entry *entries, size_t count) {
    const struct ormap_slice slice = {
        .range = range, .is_full = true, .elements = entries, .count = count};
    return ormap_slices_add(&writer->arena, &writer->changed, &slice);
}

static enum rd_err change_name(struct writer *writer, const struct btree_entry *entry) {
    const uint8_t *behind = arena_copy(&writer->arena, entry->key.data, entry->key.len);
    if (behind == NULL)
        return RD_ENOMEM;
    return change_range(writer, (struct btree_range){entry->key, {behind, entry->key.len + 1}},
                        entry, 1);
}

/* No entry is hidden as KIND_STRING. Removing those changes nothing but has the last leaf written,
 * so it is done only for an edit that has nothing else. */
static enum rd_err drop_hidden(struct writer *writer, enum kind kind) {
    const uint8_t bounds[] = {KIND_HIDDEN, (uint8_t)kind, KIND_HIDDEN, (uint8_t)(kind + 1)};
    const uint8_t *kept = arena_copy(&writer->arena, bounds, sizeof bounds);
    if (kept == NULL)
        return RD_ENOMEM;
    return change_range(writer, (struct btree_range){{kept, 2}, {kept + 2, 2}}, NULL, 0);
}

static enum rd_err list_changes(struct writer *writer, const struct conversion_edit *edit) {
    struct btree_entry *entries = arena_calloc(&writer->arena, edit->count, sizeof *entries);
    enum rd_err err = entries != NULL ? RD_OK : RD_ENOMEM;
    for (size_t i = 0; i < edit->count && err == RD_OK; i++) {
        err = make_entry(writer, edit->changes[i], &entries[i]);
        if (err == RD_OK && !edit->replaces_all)
            err = change_name(writer, &entries[i]);
    }
    if (err == RD_OK && edit->replaces_all)
        return change_range(writer, (struct btree_range){0}, entries, edit->count);
    return err == RD_OK && (edit->unhidden != KIND_STRING || edit->count == 0)
               ? drop_hidden(writer, edit->unhidden)
               : err;
}

static enum rd_err make_delta(struct writer *writer, const struct ormap_slices *clock,
                              bool drops_expiries, struct ormap_slices *out) {
    struct ormap_overlay at = {.left_list = clock, .right_list = &writer->changed};
    struct resp_slice before = {0}, after = {0};
    enum rd_err err = RD_OK;
    while (err == RD_OK && ormap_overlay_next(&at)) {
        struct ormap_slice *slice = &at.right;
        if (after.len == 0 || !resp_slice_equal(before, at.left.context.vector)) {
            before = at.left.context.vector;
            err = vector_raise(&writer->arena, before, &writer->last, &after);
        }
        slice->context.vector = after;
        slice->context.expiries =
            drops_expiries ? (struct resp_slice){0} : at.left.context.expiries;
        slice->context.freed = at.left.context.freed;
        slice->mark = slice->is_full ? after : before;
        if (err == RD_OK)
            err = ormap_slices_add(&writer->arena, out, slice);
    }
    return err;
}

enum rd_err conversion_write(struct collection *copy, const struct conversion_edit *edit,
                             const struct tree_access *access, uint64_t stamp, struct dot *dot,
                             struct collection **out) {
    struct writer writer = {.first = *dot, .last = *dot, .stamp = stamp};
    struct ormap_slices delta = {0};
    enum rd_err err = list_changes(&writer, edit);
    if (err == RD_OK)
        err = make_delta(&writer, &copy->clock, edit->replaces_all, &delta);
    if (err == RD_OK)
        err = collection_join_slices(copy, &delta, access, out);
    if (err == RD_OK)
        *dot = writer.last;
    arena_free(&writer.arena);
    return err;
}
