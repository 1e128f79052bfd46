/* From slices to edits. See ormap.h.
 *
 * The slices are cut where the clock changes. Each part gives a range of the new clock, and edits
 * of the tree. */
#include "replication/collection/ormap/ormap.h"

#include "replication/collection/ormap/ormap_bytes.h"

struct join {
    const struct ormap *map;
    struct arena *arena;
    struct ormap_update update; /* so far */
    bool lacks_nodes;           /* it goes on, so that one attempt asks for all of them */
    /* Of the range before, since most ranges of a delta have the same contexts: */
    struct ormap_context mine, theirs, joined;
    bool is_outdated;
    bool has_prolonged; /* this copy may have elements that stay, though the other has freed them */
    uint64_t cutoff_ms; /* of `joined` */
};

static enum rd_err add_edit(struct join *join, const struct ormap_slice *slice) {
    struct ormap_update *update = &join->update;
    update->edits =
        array_with_room(join->arena, update->edits, update->edit_count, sizeof *update->edits);
    if (update->edits == NULL)
        return RD_ENOMEM;
    update->edits[update->edit_count++] =
        (struct btree_edit){slice->range, slice->elements, slice->count, slice->mark};
    return RD_OK;
}

static enum rd_err add_to_clock(struct join *join, const struct ormap_slice *old,
                                const struct ormap_context *context) {
    const struct ormap_slice range = {
        .range = old->range, .context = *context, .mark = context->vector};
    join->update.has_new_clock |= !ormap_context_equal(&old->context, context);
    return ormap_slices_add(join->arena, &join->update.clock, &range);
}

static enum rd_err finish(const struct join *join, enum rd_err err, struct ormap_update *out) {
    if (err == RD_OK && join->lacks_nodes)
        return RD_EAGAIN;
    if (err == RD_OK)
        *out = join->update;
    return err;
}

/* True if `walk` has entered a leaf. An error other than a node on its way is put into `*err`. */
static bool enter_leaf(struct join *join, struct btree_walk *walk, enum rd_err *err) {
    const enum rd_err entered = btree_walk_enter(walk);
    join->lacks_nodes |= entered == RD_EAGAIN;
    *err = entered == RD_EAGAIN ? RD_OK : entered;
    return entered == RD_OK && walk->is_leaf;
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
    enum rd_err err = ormap_slice_fill(join->arena, &mine, &walk->leaf, walk->first, walk->end);
    if (err == RD_OK)
        err = ormap_slice_join(join->arena, &mine, theirs, &joined);
    if (err == RD_OK &&
        (!have_same_elements(&mine, &joined) || raises_mark(theirs, context, &walk->child) ||
         (theirs->is_full && !resp_slice_equal(context->expiries, joined.context.expiries))))
        err = add_edit(join, &joined);
    return err;
}

/* True if the join is the slice itself, whatever this copy has of its names: the slice has seen all
 * of that, and has only siblings that are news. So it is of most writes. */
static bool replaces_all(const struct ormap_slice *slice, struct resp_slice mine,
                         uint64_t cutoff_ms) {
    struct ormap_sibling sibling;
    if (!vector_covers(slice->context.vector, mine) || vector_covers(mine, slice->mark))
        return false;
    for (size_t i = 0; i < slice->count; i++)
        for (struct resp_slice rest = slice->elements[i].value;
             rest.len > 0 && ormap_sibling_next(&rest, &sibling);)
            if (vector_has(mine, &sibling.dot) || ormap_freed_drops(cutoff_ms, sibling.stamp))
                return false;
    return true;
}

static enum rd_err join_elements(struct join *join, const struct ormap_context *mine,
                                 const struct ormap_slice *slice) {
    struct btree_walk walk;
    enum rd_err err = RD_OK;
    if (!join->has_prolonged && replaces_all(slice, mine->vector, join->cutoff_ms))
        return add_edit(join, slice);
    btree_walk_begin(&walk, &join->map->tree, slice->range);
    while (err == RD_OK && btree_walk_next(&walk)) {
        const struct ormap_slice theirs = ormap_slice_cut(slice, walk.part);
        const struct btree_child *child = &walk.child;
        if (theirs.count == 0 && child->count > 0 && !join->has_prolonged &&
            btree_range_contains(slice->range, child->range) &&
            vector_covers_meet(theirs.context.vector, child->mark, mine->vector))
            err = add_edit(join, &theirs);
        else if (enter_leaf(join, &walk, &err))
            err = join_leaf(join, &walk, mine, &theirs);
    }
    return err;
}

/* An outline has raised the cutoff. Each replica drops these siblings itself, so no mark rises. */
static enum rd_err drop_expired(struct join *join, const struct ormap_context *mine,
                                const struct ormap_slice *outline) {
    struct btree_walk walk;
    enum rd_err err = RD_OK;
    btree_walk_begin(&walk, &join->map->tree, outline->range);
    while (err == RD_OK && btree_walk_next(&walk)) {
        if (walk.child.count > 0 && enter_leaf(join, &walk, &err))
            err = join_leaf(join, &walk, mine, outline);
    }
    return err;
}

/* Subtrees that a new EXPIRE has seen only in part are written again: their summaries still have
 * the times that it replaces. An inner node is written only with a leaf, so its first one always
 * is. `saw`: as in struct ormap_expiry. */
static enum rd_err refresh_summaries(struct join *join, const struct ormap_slice *mine,
                                     struct resp_slice saw) {
    struct btree_walk walk;
    enum rd_err err = RD_OK;
    bool is_first = false;
    btree_walk_begin(&walk, &join->map->tree, mine->range);
    while (err == RD_OK && btree_walk_next(&walk)) {
        struct ormap_slice same = {.range = walk.part};
        if (!is_first && (walk.child.count == 0 ||
                          vector_covers_meet(saw, walk.child.mark, mine->context.vector)))
            continue;
        is_first = !enter_leaf(join, &walk, &err);
        if (is_first)
            continue;
        err = ormap_slice_fill(join->arena, &same, &walk.leaf, walk.first, walk.end);
        if (err == RD_OK)
            err = add_edit(join, &same);
    }
    return err;
}

/* True if `theirs` brings an EXPIRE that has not seen all of `mine`. */
static bool brings_concurrent_expiry(const struct ormap_context *mine,
                                     const struct ormap_context *theirs, struct resp_slice *saw) {
    struct ormap_expiry expiry;
    for (struct resp_slice rest = theirs->expiries; ormap_expiry_next(&rest, &expiry);) {
        *saw = expiry.saw;
        if (!vector_has(mine->vector, &expiry.dot) && !vector_covers(expiry.saw, mine->vector))
            return true;
    }
    return false;
}

/* ---- ranges ---------------------------------------------------------------------------------- */

/* Slices that are behind are passed over, or each would have all newer leaves read. Where that
 * costs nothing they are joined: it mends a removal that took no dot. So are equal vectors. */
static bool is_outdated(const struct join *join, const struct ormap_context *mine,
                        const struct ormap_context *theirs) {
    return ormap_freed_covers(mine, theirs) && !resp_slice_equal(mine->vector, theirs->vector) &&
           btree_has_nodes(join->map->tree.root);
}

/* Makes `joined`, and what follows it in `*join`, those of the two. */
static enum rd_err join_contexts(struct join *join, const struct ormap_context *mine,
                                 const struct ormap_context *theirs) {
    if (ormap_context_equal(mine, &join->mine) && ormap_context_equal(theirs, &join->theirs))
        return RD_OK;
    join->mine = join->joined = *mine;
    join->theirs = *theirs;
    join->is_outdated = is_outdated(join, mine, theirs);
    if (join->is_outdated)
        return RD_OK;
    const enum rd_err err = ormap_freed_join(join->arena, mine, theirs, &join->joined);
    join->has_prolonged = theirs->freed.len > 0 && ormap_freed_lacks(theirs, mine, mine->vector);
    join->cutoff_ms = join->joined.freed.len > 0 ? ormap_freed_read(&join->joined).cutoff_ms : 0;
    return err;
}

static enum rd_err join_range(struct join *join, const struct ormap_slice *mine,
                              const struct ormap_slice *theirs) {
    struct resp_slice saw;
    if (!ormap_slice_fits(theirs, &mine->context)) {
        join->update.has_gap = true;
        return add_to_clock(join, mine, &mine->context);
    }
    enum rd_err err = join_contexts(join, &mine->context, &theirs->context);
    if (err == RD_OK && !join->is_outdated) {
        if (theirs->is_full)
            err = join_elements(join, &mine->context, theirs);
        else if (join->cutoff_ms != 0 &&
                 join->cutoff_ms > ormap_freed_read(&mine->context).cutoff_ms)
            err = drop_expired(join, &mine->context, theirs);
        else if (brings_concurrent_expiry(&mine->context, &theirs->context, &saw))
            err = refresh_summaries(join, mine, saw);
    }
    return err == RD_OK ? add_to_clock(join, mine, &join->joined) : err;
}

bool ormap_fits(const struct ormap_slices *clock, const struct ormap_slices *slices) {
    struct ormap_overlay at = {.left_list = clock, .right_list = slices};
    while (ormap_overlay_next(&at))
        if (!ormap_slice_fits(&at.right, &at.left.context))
            return false;
    return true;
}

enum rd_err ormap_join(struct arena *arena, const struct ormap *map,
                       const struct ormap_slices *slices, struct ormap_update *out) {
    struct join join = {.map = map, .arena = arena};
    struct ormap_overlay at = {.left_list = &map->clock, .right_list = slices};
    enum rd_err err = RD_OK;
    while (err == RD_OK && ormap_overlay_next(&at))
        err = join_range(&join, &at.left, &at.right);
    return finish(&join, err, out);
}

enum rd_err ormap_discard(struct arena *arena, const struct ormap *map, struct btree_range range,
                          struct ormap_update *out) {
    struct ormap_slice lost = {.range = range, .is_full = true};
    const struct ormap_slices only = {&lost, 1};
    struct join join = {.map = map, .arena = arena};
    struct ormap_overlay at = {.left_list = &map->clock, .right_list = &only};
    enum rd_err err = add_edit(&join, &lost);
    while (err == RD_OK && ormap_overlay_next(&at))
        err = add_to_clock(&join, &at.left, at.right.is_full ? &lost.context : &at.left.context);
    return finish(&join, err, out);
}
