/* What another replica lacks. See ormap.h. */
#include "replication/collection/ormap/ormap.h"

struct sender {
    struct arena *arena;
    const struct ormap *map;
    struct ormap_diff diff;
    size_t bytes, enough_bytes;
    bool lacks_nodes; /* the walk goes on, so that one attempt asks for all of a piece */
};

/* `walk` has entered it. */
static enum rd_err add_leaf(struct sender *sender, const struct btree_walk *walk,
                            const struct ormap_context *context) {
    struct ormap_slice slice = {.range = walk->part, .context = *context};
    enum rd_err err = vector_meet(sender->arena, walk->child.mark, context->vector, &slice.mark);
    if (err == RD_OK)
        err = ormap_slice_fill(sender->arena, &slice, &walk->leaf, walk->first, walk->end);
    if (err == RD_OK)
        err = ormap_slices_add(sender->arena, &sender->diff.slices, &slice);
    sender->bytes += btree_node_bytes(&walk->leaf, walk->first, walk->end) + slice.mark.len;
    if (sender->bytes >= sender->enough_bytes)
        sender->diff.next = walk->part.high;
    return err;
}

/* All outlines of a range get the same mark, what both have seen, so that neighbours become one. */
static enum rd_err add_range(struct sender *sender, const struct ormap_slice *mine,
                             const struct ormap_context *theirs) {
    struct resp_slice their_vector = theirs->vector;
    struct ormap_slice outline = *mine;
    struct btree_walk walk;
    if (ormap_freed_lacks(theirs, &mine->context, mine->context.vector) &&
        ormap_freed_least_known(sender->arena, theirs, &their_vector) != RD_OK)
        return RD_ENOMEM;
    enum rd_err err = vector_meet(sender->arena, their_vector, mine->context.vector, &outline.mark);
    btree_walk_begin(&walk, &sender->map->tree, mine->range);
    while (err == RD_OK && sender->diff.next.len == 0 && btree_walk_next(&walk)) {
        outline.range = walk.part;
        if (vector_covers_meet(their_vector, walk.child.mark, mine->context.vector))
            err = ormap_slices_add(sender->arena, &sender->diff.slices, &outline);
        else if ((err = btree_walk_enter(&walk)) == RD_OK && walk.is_leaf)
            err = add_leaf(sender, &walk, &mine->context);
        if (err == RD_EAGAIN) {
            sender->lacks_nodes = true;
            sender->bytes += walk.is_leaf ? walk.child.bytes : sender->enough_bytes;
            err = sender->bytes < sender->enough_bytes ? RD_OK : err;
        }
    }
    return err;
}

enum rd_err ormap_diff(struct arena *arena, const struct ormap *map,
                       const struct ormap_slices *clock, struct resp_slice from,
                       size_t enough_bytes, struct ormap_diff *out) {
    struct sender sender = {.arena = arena, .map = map, .enough_bytes = enough_bytes};
    struct ormap_overlay at = {.left_list = &map->clock, .right_list = clock, .from = from};
    enum rd_err err = RD_OK;
    while (err == RD_OK && sender.diff.next.len == 0 && ormap_overlay_next(&at))
        if (!ormap_freed_covers(&at.right.context, &at.left.context))
            err = add_range(&sender, &at.left, &at.right.context);
    if (err == RD_OK && sender.lacks_nodes)
        return RD_EAGAIN;
    if (err == RD_OK)
        *out = sender.diff;
    return err;
}
