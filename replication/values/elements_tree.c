/* From a collection to elements, and from their edits to a write. See elements_tree.h. */
#include "replication/values/elements_tree.h"

#include "replication/values/elements/elements_private.h"

/* ---- opening --------------------------------------------------------------------------------- */

/* The version is never stored or sent, so neither its dot nor the id of its tree matter. Without
 * an id it would not keep the nodes that it changes. */
static enum rd_err purge_privately(struct collection *copy, const struct tree_access *access,
                                   uint64_t now_ms, struct collection **out) {
    const struct dot dot = {.actor = {.incarnation = UINT64_MAX}, .counter = 1};
    struct tree_access private_access = *access;
    private_access.unused_id = UINT64_MAX;
    return collection_purge(copy, &dot, now_ms, &private_access, out);
}

static enum rd_err open_collection(struct collection *copy, const struct tree_access *access,
                                   uint64_t now_ms, struct elements *out) {
    struct elements_state *state = elements_need_state(out);
    struct collection_shown shown;
    if (state == NULL || (state->reader = arena_alloc(&out->bytes, sizeof *state->reader)) == NULL)
        return RD_ENOMEM;
    enum rd_err err = RD_OK;
    if (collection_has_expired_part(copy, now_ms))
        err = purge_privately(copy, access, now_ms, &state->collection);
    else
        state->collection = collection_ref(copy);
    if (err != RD_OK)
        return err;
    collection_read(state->collection, access, state->reader);
    if ((err = collection_show(state->reader, &shown)) != RD_OK)
        return err;
    if (shown.count >= UINT32_MAX)
        return RD_ETOOBIG;
    const uint64_t first_expiry_ms = state->collection->summary.own.first_ms;
    struct element_base *base = &state->by_name.base;
    out->kind = state->kind = base->kind = shown.kind;
    base->tree = &state->reader->trees[TREE_ELEMENTS];
    base->first_rank = shown.first_rank;
    base->count = (uint32_t)shown.count;
    base->has_expiries = shown.kind == KIND_HASH && first_expiry_ms != UINT64_MAX;
    out->has_gaps = !copy->is_even;
    state->first_expiry_ms = first_expiry_ms != UINT64_MAX ? first_expiry_ms : 0;
    return RD_OK;
}

enum rd_err elements_open(const struct object *object, const struct tree_access *access,
                          uint64_t now_ms, uint64_t unique, struct elements *out) {
    elements_init(out, KIND_STRING, unique);
    const struct sibling *winner =
        object->collection != NULL ? object_winner(object, now_ms) : NULL;
    if (winner == NULL || !kind_is_collection(winner->kind))
        return RD_OK;
    const enum rd_err err = open_collection(object->collection, access, now_ms, out);
    elements_note(out, err);
    return err;
}

const struct collection *elements_collection(const struct elements *elements) {
    const struct elements_state *state = elements->state;
    return state != NULL && state->by_name.base.kind != KIND_STRING ? state->collection : NULL;
}

const struct collection_reader *elements_reader(const struct elements *elements) {
    return elements_collection(elements) != NULL ? elements->state->reader : NULL;
}

/* ---- writes that have arrived in part -------------------------------------------------------- */

static bool is_covered_everywhere(const struct collection *version, const struct dot *dot) {
    const struct ormap_slices none = {0};
    struct ormap_overlay at = {.left_list = &version->clock, .right_list = &none};
    while (ormap_overlay_next(&at))
        if (!vector_has(at.left.context.vector, dot))
            return false;
    return true;
}

bool elements_is_behind_gap(const struct elements *elements, uint32_t index) {
    if (!elements->has_gaps || elements_collection(elements) == NULL ||
        index >= elements_count(elements))
        return false;
    struct elements_state *state = elements_state(elements);
    const struct overlay_slot slot = overlay_slot_at(&state->by_name, index);
    struct btree_entry entry;
    struct ormap_sibling sibling;
    if (slot.edit != NULL ||
        !elements_check(elements, element_base_entry(&state->by_name.base, slot.rank, &entry)))
        return false;
    while (ormap_sibling_next(&entry.value, &sibling))
        if (!is_covered_everywhere(state->collection, &sibling.dot))
            return true;
    return false;
}

/* ---- listing changes ------------------------------------------------------------------------- */

bool elements_have_additions(const struct elements *elements) {
    for (uint32_t i = 0; i < elements_change_count(elements); i++) {
        const struct element_edit *edit = edit_list_at(&elements->state->by_name.edits, i);
        if (edit->puts && (edit->removed == 0 || edit->put.element.expires_ms == 0))
            return true;
    }
    return false;
}

bool elements_have_only_repeated_members(const struct elements *elements) {
    const struct collection *set = elements_collection(elements);
    if (elements->kind != KIND_SET || set == NULL || elements->replaced ||
        set->summary.kinds != 1U << KIND_SET || set->expiry.first_ms != set->expiry.last_ms)
        return false;
    const struct edit_sums sums = edit_list_sums(&elements->state->by_name.edits);
    return sums.edits > 0 && sums.puts == sums.edits && sums.removed == sums.edits;
}

struct lister {
    struct elements_state *state;
    struct arena *arena;
    const struct element_edit **edits;
    struct ormap_change *changes;
    size_t count;
    uint32_t end_rank; /* in the base, behind the last change */
};

static struct resp_slice key_of(const struct lister *lister, const struct ordered_element *at) {
    uint8_t *room = arena_alloc(lister->arena, SCORE_BYTES + at->element.name.len);
    return room != NULL ? ordered_element_key(lister->state->kind, at, room)
                        : (struct resp_slice){0};
}

static enum rd_err append(struct lister *lister, struct ormap_change change, uint32_t rank,
                          uint32_t removed) {
    change.adjoins = lister->count > 0 && lister->end_rank == rank;
    lister->changes[lister->count++] = change;
    lister->end_rank = rank + removed;
    return change.name.data != NULL ? RD_OK : RD_ENOMEM;
}

static enum rd_err list_put(struct lister *lister, const struct element_edit *edit) {
    const struct element *put = &edit->put.element;
    const struct ormap_change change = {.kind =
                                            put->increment != NULL ? ORMAP_INCREMENT : ORMAP_PUT,
                                        .name = key_of(lister, &edit->put),
                                        .value = put->value,
                                        .increment = put->increment,
                                        .expires_ms = put->expires_ms};
    return append(lister, change, edit->rank, edit->removed);
}

/* Reads only the first and the last of them. */
static enum rd_err list_removal(struct lister *lister, uint32_t rank, uint32_t count) {
    struct element_base *base = &lister->state->by_name.base;
    struct btree_entry first, last;
    const enum rd_err first_err = element_base_entry(base, rank, &first);
    const enum rd_err err = element_base_entry(base, rank + count - 1, &last);
    if (first_err != RD_OK || err != RD_OK)
        return first_err != RD_OK ? first_err : err;
    struct ormap_change change = {.kind = ORMAP_REMOVE, .name = first.key};
    if (count > 1) {
        change.kind = ORMAP_REMOVE_RANGE;
        change.high = (struct resp_slice){arena_copy(lister->arena, last.key.data, last.key.len),
                                          last.key.len + 1};
        if (change.high.data == NULL)
            return RD_ENOMEM;
    }
    return append(lister, change, rank, count);
}

/* Lists edit `*number` with the removals that continue it, and moves `*number` behind them. */
static enum rd_err list_next(struct lister *lister, uint32_t *number) {
    const struct edit_list *edits = &lister->state->by_name.edits;
    const struct element_edit *edit = lister->edits[(*number)++];
    uint32_t count = edit->removed;
    if (edit->puts)
        return list_put(lister, edit);
    for (; *number < edit_list_sums(edits).edits; ++*number) {
        const struct element_edit *next = lister->edits[*number];
        if (next->puts || next->rank != edit->rank + count)
            break;
        count += next->removed;
    }
    return list_removal(lister, edit->rank, count);
}

enum rd_err elements_list_changes(const struct elements *elements, struct arena *arena,
                                  struct ormap_change **changes, size_t *count) {
    struct lister lister = {.state = elements_state(elements), .arena = arena};
    if (elements_change_count(elements) == 0) {
        *changes = NULL;
        *count = 0;
        return RD_OK;
    }
    const struct overlay *overlay = &lister.state->by_name;
    const struct edit_sums sums = edit_list_sums(&overlay->edits);
    lister.changes = arena_alloc(arena, sums.edits * sizeof *lister.changes);
    lister.edits = arena_alloc(arena, sums.edits * sizeof(struct element_edit *));
    if (lister.changes == NULL || lister.edits == NULL)
        return RD_ENOMEM;
    edit_list_flatten(&overlay->edits, lister.edits);
    enum rd_err result = RD_OK;
    for (uint32_t i = 0; i < sums.edits && (result == RD_OK || result == RD_EAGAIN);) {
        const enum rd_err err = list_next(&lister, &i);
        result = err != RD_OK ? err : result;
    }
    if (result == RD_OK) {
        *changes = lister.changes;
        *count = lister.count;
    }
    return result;
}
