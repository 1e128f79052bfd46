/* Elements as an overlay (overlay.h) above the tree of a collection, or above nothing. See
 * elements.h. elements_tree.c opens them and lists their changes; elements_ranks.c has the order of
 * a sorted set. */
#include "replication/values/elements/elements.h"

#include "replication/values/elements/elements_private.h"

#define MANY_INCREMENTS 4 /* of one writer; folding leaves two */

/* What stands for an element that could not be read. */
static const struct element unknown = {.name = {(const uint8_t *)"", 0},
                                       .value = {(const uint8_t *)"", 0}};

/* ---- life cycle ------------------------------------------------------------------------------ */

void elements_init(struct elements *elements, enum kind kind, uint64_t unique) {
    *elements = (struct elements){.kind = kind, .unique = unique};
}

void elements_free(struct elements *elements) {
    struct elements_state *state = elements->state;
    if (state != NULL) {
        element_base_free(&state->by_name.base);
        if (state->by_score != NULL)
            element_base_free(&state->by_score->base);
        collection_unref(state->collection);
    }
    arena_free(&elements->bytes);
    elements_init(elements, KIND_STRING, 0);
}

struct elements_state *elements_need_state(struct elements *elements) {
    /* The state and a few short edits. A transaction can have a million collections open. */
    enum { FIRST_CHUNK_BYTES = 1024 };
    if (elements->state == NULL) {
        elements->state = arena_begin_small(&elements->bytes, FIRST_CHUNK_BYTES)
                              ? arena_alloc(&elements->bytes, sizeof *elements->state)
                              : NULL;
        if (elements->state == NULL) {
            elements_note(elements, RD_ENOMEM);
            return NULL;
        }
        memset(elements->state, 0, offsetof(struct elements_state, shown));
    }
    return elements_state(elements);
}

enum rd_err elements_error(const struct elements *elements) {
    return elements->err;
}

struct resp_slice elements_keep(struct elements *elements, const void *bytes, size_t len) {
    const void *copy = arena_copy(&elements->bytes, bytes, len);
    elements->effort.bytes += len;
    return elements_check(elements, copy != NULL ? RD_OK : RD_ENOMEM)
               ? (struct resp_slice){copy, len}
               : unknown.value;
}

/* ---- reading --------------------------------------------------------------------------------- */

uint32_t elements_count(const struct elements *elements) {
    return elements->state != NULL ? overlay_count(&elements->state->by_name) : 0;
}

uint64_t elements_first_expiry_ms(const struct elements *elements) {
    return elements->state != NULL ? elements->state->first_expiry_ms : 0;
}

uint64_t elements_stored_bytes(const struct elements *elements) {
    const struct collection *collection =
        elements->state != NULL ? elements->state->collection : NULL;
    return collection != NULL && !elements_have_changed(elements) ? collection->summary.bytes : 0;
}

/* The element of the base with that rank. NULL: it could not be read. */
static const struct element *show_stored(const struct elements *elements, uint32_t rank) {
    struct elements_state *state = elements->state;
    struct ordered_element read;
    if (!elements_check(elements, element_base_at(&state->by_name.base, rank, &read)))
        return NULL;
    struct element *shown = &state->shown[state->shown_count++ % ELEMENTS_BORROWED];
    *shown = read.element;
    return shown;
}

/* The same of a slot that has one. */
static const struct element *show(const struct elements *elements,
                                  const struct overlay_slot *slot) {
    assert(slot->is_there || slot->edit != NULL);
    return slot->edit != NULL ? &slot->edit->put.element : show_stored(elements, slot->rank);
}

const struct element *elements_at(const struct elements *elements, uint32_t index) {
    elements_mutable(elements)->effort.looks++;
    if (elements->err != RD_OK && index >= elements_count(elements))
        return &unknown; /* the index stems from what could not be read or changed */
    const struct overlay *overlay = &elements_state(elements)->by_name;
    const struct edit_sums edits = edit_list_sums(&overlay->edits);
    const struct element *element;
    if (edits.puts == 0 && edits.removed == 0) { /* most loops over elements only read */
        assert(index < overlay->base.count);
        element = show_stored(elements, index);
    } else {
        const struct overlay_slot slot = overlay_slot_at(overlay, index);
        element = show(elements, &slot);
    }
    return element != NULL ? element : &unknown;
}

bool elements_have_range(const struct elements *elements, uint32_t first, uint32_t count) {
    if (elements->err != RD_OK || count == 0) /* after an error the range may be far too wide */
        return elements->err == RD_OK;
    return elements_check(elements, overlay_load(&elements_state(elements)->by_name, first, count));
}

bool elements_have_all(const struct elements *elements) {
    return elements_have_range(elements, 0, elements_count(elements));
}

/* False: there are no elements, or its slot could not be read. */
static bool find_slot(const struct elements *elements, struct resp_slice name,
                      struct overlay_slot *out) {
    if (elements_count(elements) == 0)
        return false;
    struct elements_state *state = elements_state(elements);
    const struct ordered_element wanted = elements_key_of(state, name);
    return elements_check(elements, overlay_find(&state->by_name, &wanted, out));
}

const struct element *elements_find(const struct elements *elements, struct resp_slice name) {
    struct overlay_slot slot;
    return find_slot(elements, name, &slot) && slot.is_there ? show(elements, &slot) : NULL;
}

uint32_t elements_index(const struct elements *elements, struct resp_slice name) {
    struct overlay_slot slot;
    return find_slot(elements, name, &slot) ? slot.index : elements_count(elements);
}

uint32_t elements_index_of_hash(const struct elements *elements, uint64_t hash) {
    const struct ordered_element first = {.order = hash};
    const uint32_t count = elements_count(elements);
    struct overlay_slot slot;
    if (count == 0 || hash >> 8 * ELEMENT_HASH_BYTES != 0)
        return count;
    assert(kind_is_hashed(elements->state->kind));
    const enum rd_err err = overlay_find(&elements_state(elements)->by_name, &first, &slot);
    return elements_check(elements, err) ? slot.index : count;
}

/* ---- changing -------------------------------------------------------------------------------- */

/* The leaves stay held: commands may still have their bytes. */
static void empty_overlay(struct overlay *overlay) {
    overlay->base.count = 0;
    overlay->base.array = NULL;
    overlay->edits = (struct edit_list){0};
}

void elements_clear(struct elements *elements) {
    struct elements_state *state = elements->state;
    elements->replaced = true;
    elements->order_stamp = 0;
    if (state != NULL) {
        empty_overlay(&state->by_name);
        state->has_scores = false;
        state->first_expiry_ms = 0;
    }
}

/* The state, for keys of the kind that the elements have now. */
static struct elements_state *state_for_put(struct elements *elements) {
    struct elements_state *state = elements_need_state(elements);
    if (state == NULL || state->kind == elements->kind || elements_count(elements) > 0)
        return state;
    if (state->by_name.base.count > 0)
        elements_clear(elements);
    state->kind = elements->kind;
    state->has_scores = false;
    return state;
}

/* All increments of this write of the element in `slot`, of which `next` is the last. */
static const struct increment *sum_increments(struct elements *elements,
                                              const struct overlay_slot *slot,
                                              const struct increment *next) {
    struct increment *sum = arena_calloc(&elements->bytes, 1, sizeof *sum);
    if (sum == NULL)
        return NULL;
    if (slot->edit != NULL && slot->edit->put.element.increment != NULL)
        *sum = *slot->edit->put.element.increment;
    else if (slot->edit != NULL)
        sum->from = INCREMENT_FROM_WRITTEN;
    else if (slot->is_in_base && !slot->is_there)
        sum->from = INCREMENT_FROM_NOTHING;
    increment_follow(sum, next);
    return sum;
}

static bool has_many_increments(const struct elements *elements, const struct overlay_slot *slot) {
    struct element_base *base = &elements->state->by_name.base;
    struct btree_entry entry;
    struct ormap_sibling sibling;
    uint32_t own = 0, foreign = 0;
    if (!slot->is_in_base || element_base_entry(base, slot->rank, &entry) != RD_OK)
        return false;
    while (ormap_sibling_next(&entry.value, &sibling))
        if (sibling.increments > 0)
            ++*(sibling.dot.actor.incarnation == elements->writer ? &own : &foreign);
    return own >= MANY_INCREMENTS || foreign > ORMAP_FOREIGN_INCREMENTS;
}

static void note_extension(struct elements *elements, const struct overlay_slot *slot,
                           uint64_t expires_ms) {
    struct btree_entry entry;
    if (element_base_entry(&elements->state->by_name.base, slot->rank, &entry) != RD_OK)
        return;
    const uint64_t old_ms = ormap_siblings_own_expiry(entry.value);
    if (expiry_prolongs(1, expires_ms, old_ms))
        elements->extended_ms = lifetime_earlier(elements->extended_ms, old_ms);
}

/* `increment` NULL: it is none. */
static enum rd_err put(struct elements *elements, struct element element,
                       const struct increment *increment) {
    struct elements_state *state = state_for_put(elements);
    struct overlay_slot slot;
    if (state == NULL)
        return RD_ENOMEM;
    struct ordered_element keyed = elements_key_of(state, element.name);
    const enum rd_err err = overlay_find(&state->by_name, &keyed, &slot);
    if (err != RD_OK)
        return err;
    if (!slot.is_there && overlay_count(&state->by_name) >= ELEMENTS_MOST)
        return RD_ETOOBIG;
    if (increment != NULL &&
        (element.increment = sum_increments(elements, &slot, increment)) == NULL)
        return RD_ENOMEM;
    if (increment != NULL && increment->adds && !elements->is_crowded)
        elements->is_crowded = has_many_increments(elements, &slot);
    if (state->has_scores)
        elements_move_member(elements, &slot, &element);
    if (state->by_name.base.has_expiries && slot.is_in_base)
        note_extension(elements, &slot, element.expires_ms);
    state->first_expiry_ms = lifetime_earlier(state->first_expiry_ms, element.expires_ms);
    keyed.element = element;
    return overlay_put(&state->by_name, &slot, &keyed);
}

enum rd_err elements_put(struct elements *elements, struct resp_slice name, struct resp_slice value,
                         uint64_t expires_ms) {
    const enum rd_err err = put(
        elements, (struct element){.name = name, .value = value, .expires_ms = expires_ms}, NULL);
    elements_note(elements, err);
    return err;
}

enum rd_err elements_put_member(struct elements *elements, struct resp_slice name) {
    return elements->alone && elements_find(elements, name) != NULL
               ? RD_OK
               : elements_put(elements, name, resp_slice_text(""), 0);
}

enum rd_err elements_increment(struct elements *elements, struct resp_slice name,
                               struct resp_slice value, uint64_t expires_ms,
                               const struct increment *increment) {
    const enum rd_err err =
        put(elements, (struct element){.name = name, .value = value, .expires_ms = expires_ms},
            (increment->adds || increment->sets_expiry) && !elements->alone ? increment : NULL);
    elements_note(elements, err);
    return err;
}

bool elements_remove(struct elements *elements, struct resp_slice name) {
    struct overlay_slot slot;
    if (!find_slot(elements, name, &slot) || !slot.is_there)
        return false;
    if (elements->state->has_scores)
        elements_move_member(elements, &slot, NULL);
    return elements_check(elements, overlay_remove(&elements->state->by_name, &slot, &slot));
}

void elements_remove_range(struct elements *elements, uint32_t first, uint32_t count) {
    if (count == 0 ||
        (elements->err != RD_OK && (uint64_t)first + count > elements_count(elements)))
        return;
    struct elements_state *state = elements_state(elements);
    const struct overlay_slot from = overlay_slot_at(&state->by_name, first);
    const struct overlay_slot to =
        count > 1 ? overlay_slot_at(&state->by_name, first + count - 1) : from;
    state->has_scores = false;
    elements_note(elements, overlay_remove(&state->by_name, &from, &to));
}

/* ---- what has changed ------------------------------------------------------------------------ */

uint32_t elements_change_count(const struct elements *elements) {
    return elements->state != NULL ? edit_list_sums(&elements->state->by_name.edits).edits : 0;
}

const struct element *elements_last_put(const struct elements *elements) {
    const uint32_t count = elements_count(elements);
    const struct element_edit *edit =
        count > 0 ? overlay_slot_at(&elements->state->by_name, count - 1).edit : NULL;
    return edit != NULL ? &edit->put.element : NULL;
}
