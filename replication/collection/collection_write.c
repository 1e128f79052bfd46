/* The versions that a replica makes by itself: writes, and what it gives up. See collection.h. */
#include "replication/collection/collection_private.h"

/* Puts the removals of other kinds around the changes of `*write`. */
static enum rd_err remove_other_kinds(struct arena *arena, unsigned others, unsigned kind,
                                      struct ormap_write *write) {
    struct ormap_change *all = arena_alloc(arena, (write->count + KIND_HIDDEN) * sizeof *all);
    size_t count = 0, taken = 0;
    if (all == NULL)
        return RD_ENOMEM;
    for (unsigned at = KIND_HASH; at <= KIND_HIDDEN; at++) {
        const struct btree_range range = element_kind_range(at);
        if (at != kind && (others & 1u << at) != 0)
            all[count++] = (struct ormap_change){
                .kind = ORMAP_REMOVE_RANGE, .name = range.low, .high = range.high};
        for (; taken < write->count && btree_is_below(write->changes[taken].name, range.high);
             taken++)
            all[count++] = write->changes[taken];
    }
    write->changes = all;
    write->count = count;
    return RD_OK;
}

enum rd_err collection_write(struct collection *copy, enum kind kind,
                             const struct ormap_write *write, const struct tree_access *access,
                             struct collection **out) {
    const unsigned others = copy->summary.kinds & ~(1u << kind | 1u << KIND_HIDDEN);
    struct ormap_write whole = *write;
    struct collection_reader reader;
    struct arena arena = {0};
    struct ormap_slices slices;
    whole.has_scores = kind == KIND_ZSET;
    whole.clears |= copy->form == COLLECTION_HUSK;
    collection_read(copy, access, &reader);
    const struct ormap map = {copy->clock, reader.trees[TREE_ELEMENTS]};
    enum rd_err err =
        others != 0 && !whole.clears ? remove_other_kinds(&arena, others, kind, &whole) : RD_OK;
    if (err == RD_OK)
        err = ormap_write(&arena, &map, &whole, &slices);
    if (err == RD_OK)
        err = collection_join_slices(copy, &slices, access, out);
    arena_free(&arena);
    return err;
}

enum rd_err collection_purge(struct collection *copy, const struct dot *dot, uint64_t now_ms,
                             const struct tree_access *access, struct collection **out) {
    struct collection_reader reader;
    struct arena arena = {0};
    struct ormap_slices slices;
    if (copy->form == COLLECTION_HUSK)
        return collection_write(copy, KIND_STRING, &(const struct ormap_write){.dot = *dot}, access,
                                out);
    collection_read(copy, access, &reader);
    const struct ormap map = {copy->clock, reader.trees[TREE_ELEMENTS]};
    enum rd_err err = ormap_purge(&arena, &map, dot, now_ms, &slices);
    if (err == RD_OK)
        err = collection_join_slices(copy, &slices, access, out);
    arena_free(&arena);
    return err;
}

/* A copy with that clock, and no elements. Its mark covers the removal of all. */
static enum rd_err make_empty(struct arena *arena, const struct ormap_slices *clock,
                              struct collection **out) {
    const struct tree_access access = TREE_ACCESS_ONE_LEAF;
    struct collection nothing = {0};
    struct version_draft draft;
    struct btree_edit all = {0};
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < clock->count && err == RD_OK; i++)
        err = vector_join(arena, clock->items[i].context.vector, all.mark, &all.mark);
    version_draft_begin(&draft, &nothing, &access, arena);
    draft.version.clock = *clock;
    if (err == RD_OK)
        err = version_draft_edit(&draft, TREE_ELEMENTS, &all, clock->count > 0);
    return version_draft_finish(&draft, err, out);
}

enum rd_err collection_new_blank(struct resp_slice vector, struct collection **out) {
    struct ormap_slice all = {.context.vector = vector, .mark = vector};
    struct arena arena = {0};
    const enum rd_err err = make_empty(&arena, &(struct ormap_slices){&all, vector.len > 0}, out);
    arena_free(&arena);
    return err;
}

enum rd_err collection_drop_elements(const struct collection *copy, struct collection **out) {
    struct arena arena = {0};
    const enum rd_err err = make_empty(&arena, &copy->clock, out);
    arena_free(&arena);
    return err;
}

enum rd_err collection_clear(const struct collection *copy, struct resp_slice vector,
                             struct collection **out) {
    const struct ormap_slices none = {0};
    struct ormap_overlay at = {.left_list = &copy->clock, .right_list = &none};
    struct ormap_slices clock = {0};
    struct arena arena = {0};
    enum rd_err err = RD_OK;
    while (err == RD_OK && ormap_overlay_next(&at)) {
        struct ormap_slice range = {.range = at.left.range};
        err = vector_join(&arena, at.left.context.vector, vector, &range.mark);
        range.context.vector = range.mark;
        if (err == RD_OK)
            err = ormap_slices_add(&arena, &clock, &range);
    }
    if (err == RD_OK)
        err = make_empty(&arena, &clock, out);
    arena_free(&arena);
    return err;
}

enum rd_err collection_discard(struct collection *copy, enum collection_tree tree,
                               struct btree_range range, const struct tree_access *access,
                               struct collection **out) {
    struct arena arena = {0};
    struct version_draft draft;
    struct ormap_update update = {.clock = copy->clock};
    enum rd_err err = RD_OK;
    version_draft_begin(&draft, copy, access, &arena);
    if (tree == TREE_ELEMENTS)
        err = ormap_discard(&arena, &(const struct ormap){.clock = copy->clock}, range, &update);
    draft.version.clock = update.clock;
    if (err == RD_OK && tree != TREE_SCORES)
        err = version_draft_edit(&draft, tree, &(const struct btree_edit){.range = range}, 1);
    if (err == RD_OK && tree != TREE_BACKLOG)
        err = version_draft_drop_tree(&draft, TREE_SCORES);
    err = version_draft_finish(&draft, err, out);
    arena_free(&arena);
    return err;
}

enum rd_err collection_reduce(const struct collection *copy, enum collection_form form,
                              struct collection **out) {
    const struct collection reduced = {
        .form = form, .clock = copy->clock, .summary = copy->summary, .expiry = copy->expiry};
    return collection_encode(&reduced, out);
}

enum rd_err collection_set_vector(struct collection *copy, struct resp_slice vector,
                                  struct collection **out) {
    const struct ormap_slices none = {0};
    struct ormap_overlay at = {.left_list = &copy->clock, .right_list = &none};
    struct collection fields = *copy;
    struct arena arena = {0};
    enum rd_err err = RD_OK;
    fields.clock = none;
    while (err == RD_OK && ormap_overlay_next(&at)) {
        struct ormap_slice range = {.range = at.left.range, .mark = vector};
        err = ormap_context_with_vector(&arena, &at.left.context, vector, &range.context);
        if (err == RD_OK)
            err = ormap_slices_add(&arena, &fields.clock, &range);
    }
    if (err == RD_OK)
        err = collection_encode(&fields, out);
    if (err == RD_OK)
        (*out)->base = collection_ref(copy);
    arena_free(&arena);
    return err;
}
