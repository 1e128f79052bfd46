/* From slices to the rows that a replica stores. See ormap.h.
 *
 * The slices are cut where the clock changes. Each part gives a range of the new clock, and edits
 * of the tree. The tree is only read until all edits are known, and then written once. */
#include "replication/ormap/ormap.h"

#include "replication/ormap/ormap_bytes.h"
#include "replication/ormap/ormap_summary.h"

struct join {
    const struct ormap *map;
    struct arena arena;
    struct ormap_slices clock; /* the new one, so far */
    struct btree_edit *edits;
    size_t edit_count;
    bool has_new_clock, has_gap;
};

void ormap_update_free(struct ormap_update *update) {
    blob_unref(update->head);
    btree_update_free(&update->nodes);
    *update = (struct ormap_update){0};
}

static enum rd_err add_edit(struct join *join, const struct ormap_slice *slice) {
    join->edits = array_with_room(&join->arena, join->edits, join->edit_count, sizeof *join->edits);
    if (join->edits == NULL)
        return RD_ENOMEM;
    join->edits[join->edit_count++] =
        (struct btree_edit){slice->range, slice->elements, slice->count, slice->mark};
    return RD_OK;
}

static enum rd_err add_to_clock(struct join *join, const struct ormap_slice *old,
                                const struct ormap_context *context) {
    const struct ormap_slice range = {
        .range = old->range, .context = *context, .mark = context->vector};
    join->has_new_clock |= !ormap_context_equal(&old->context, context);
    return ormap_slices_add(&join->arena, &join->clock, &range);
}

/* Frees the join. */
static enum rd_err finish(struct join *join, enum rd_err err, struct ormap_update *out) {
    const struct btree_summarizer summarizer = {ormap_summary_write, &join->clock};
    const struct btree *tree = &join->map->tree;
    struct ormap_update update = {.nodes.last_number = tree->pager->last_number,
                                  .has_gap = join->has_gap};
    struct resp_slice root = tree->root;
    if (err == RD_OK && join->edit_count > 0)
        err = btree_apply(tree, join->edits, join->edit_count, &summarizer, &update.nodes);
    if (update.nodes.root != NULL)
        root = (struct resp_slice){update.nodes.root->bytes, update.nodes.root->len};
    if (err == RD_OK && (join->edit_count > 0 || join->has_new_clock))
        err = ormap_encode_head(&join->clock, root, &update.head);
    arena_free(&join->arena);
    if (err == RD_OK)
        *out = update;
    else
        ormap_update_free(&update);
    return err;
}

/* ---- elements -------------------------------------------------------------------------------- */

static bool have_same_elements(const struct ormap_slice *a, const struct ormap_slice *b) {
    bool are_same = a->count == b->count;
    for (size_t i = 0; are_same && i < a->count; i++)
        are_same = resp_slice_equal(a->elements[i].key, b->elements[i].key) &&
                   resp_slice_equal(a->elements[i].value, b->elements[i].value);
    return are_same;
}

/* A mark has to rise even if no element changes here: what was added and removed again may still be
 * at a third replica, which learns of the removal only if the mark leads a repair to it. */
static bool raises_mark(const struct ormap_slice *theirs, const struct ormap_context *mine,
                        const struct btree_child *child) {
    return !vector_covers(mine->vector, theirs->mark) && !vector_covers(child->mark, theirs->mark);
}

/* `walk` has entered a leaf, and `theirs` is cut to its part. */
static enum rd_err join_leaf(struct join *join, const struct btree_walk *walk,
                             const struct ormap_context *context,
                             const struct ormap_slice *theirs) {
    struct ormap_slice mine = {.range = walk->part, .context = *context}, joined;
    enum rd_err err = ormap_slice_fill(&join->arena, &mine, &walk->leaf, walk->first, walk->end);
    if (err == RD_OK)
        err = ormap_slice_join(&join->arena, &mine, theirs, &joined);
    if (err == RD_OK &&
        (!have_same_elements(&mine, &joined) || raises_mark(theirs, context, &walk->child)))
        err = add_edit(join, &joined);
    return err;
}

static enum rd_err join_elements(struct join *join, const struct ormap_context *mine,
                                 const struct ormap_slice *slice) {
    struct btree_walk walk;
    enum rd_err err = RD_OK;
    btree_walk_begin(&walk, &join->map->tree, slice->range);
    while (err == RD_OK && btree_walk_next(&walk)) {
        const struct ormap_slice theirs = ormap_slice_cut(slice, walk.part);
        const struct btree_child *child = &walk.child;
        if (theirs.count == 0 && child->count > 0 &&
            btree_range_contains(slice->range, child->range) &&
            vector_covers_meet(theirs.context.vector, child->mark, mine->vector))
            err = add_edit(join, &theirs);
        else if ((err = btree_walk_enter(&walk)) == RD_OK && walk.is_leaf)
            err = join_leaf(join, &walk, mine, &theirs);
    }
    return err;
}

/* ---- ranges ---------------------------------------------------------------------------------- */

/* Between equal vectors the elements are joined, which mends copies that differ by a fault. */
static bool is_ahead(const struct ormap_context *mine, const struct ormap_context *theirs) {
    return vector_covers(mine->vector, theirs->vector) &&
           !resp_slice_equal(mine->vector, theirs->vector);
}

static enum rd_err join_range(struct join *join, const struct ormap_slice *mine,
                              const struct ormap_slice *theirs) {
    struct ormap_context context = mine->context;
    enum rd_err err = RD_OK;
    if (!ormap_slice_fits(theirs, context.vector)) {
        join->has_gap = true;
    } else if (!is_ahead(&mine->context, &theirs->context)) {
        err = ormap_context_join(&join->arena, &mine->context, &theirs->context, &context);
        if (err == RD_OK && theirs->is_full)
            err = join_elements(join, &mine->context, theirs);
    }
    return err == RD_OK ? add_to_clock(join, mine, &context) : err;
}

enum rd_err ormap_join(const struct ormap *map, const struct ormap_slices *slices,
                       struct ormap_update *out) {
    struct join join = {.map = map};
    struct ormap_overlay at = {.left_list = &map->clock, .right_list = slices};
    enum rd_err err = RD_OK;
    while (err == RD_OK && ormap_overlay_next(&at))
        err = join_range(&join, &at.left, &at.right);
    return finish(&join, err, out);
}

enum rd_err ormap_discard(const struct ormap *map, struct btree_range range,
                          struct ormap_update *out) {
    struct ormap_slice lost = {.range = range, .is_full = true};
    const struct ormap_slices only = {&lost, 1};
    struct join join = {.map = map};
    struct ormap_overlay at = {.left_list = &map->clock, .right_list = &only};
    enum rd_err err = add_edit(&join, &lost);
    while (err == RD_OK && ormap_overlay_next(&at))
        err = add_to_clock(&join, &at.left, at.right.is_full ? &lost.context : &at.left.context);
    return finish(&join, err, out);
}
