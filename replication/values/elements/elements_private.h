/* What the files that implement elements.h share. */
#ifndef RD_REPLICATION_VALUES_ELEMENTS_ELEMENTS_PRIVATE_H
#define RD_REPLICATION_VALUES_ELEMENTS_ELEMENTS_PRIVATE_H

#include "replication/values/elements/elements.h"
#include "replication/values/elements/overlay.h"

/* It lies in the arena of its elements, from when they are opened or first changed. So do
 * `by_score` and `reader`, which most writes or new collections do without. */
struct elements_state {
    enum kind kind;           /* of the keys; that of the elements is free while there are none */
    struct overlay by_name;   /* in the order of elements_at */
    struct overlay *by_score; /* of a sorted set: the same members, once `has_scores`; or NULL */
    bool has_scores;
    struct collection *collection;    /* a reference: the version that is read; or NULL */
    struct collection_reader *reader; /* of that */
    uint64_t first_expiry_ms;         /* see elements_first_expiry_ms */
    uint32_t shown_count;
    struct element shown[ELEMENTS_BORROWED]; /* the last ones that were read from the base */
};

/* Reading keeps cursors and errors, and changes nothing that a command can see. */
static inline struct elements *elements_mutable(const struct elements *elements) {
    return (struct elements *)elements;
}

/* Makes the state, if there is none yet. NULL: no memory, which is noted. */
struct elements_state *elements_need_state(struct elements *elements);

/* The state, or NULL. The elements may have been moved since it was last used. */
static inline struct elements_state *elements_state(const struct elements *elements) {
    struct elements_state *state = elements->state;
    if (state == NULL)
        return NULL;
    state->by_name.base.arena = &elements_mutable(elements)->bytes;
    if (state->by_score != NULL)
        state->by_score->base.arena = state->by_name.base.arena;
    return state;
}

/* Keeps the error, and returns whether there is none. */
static inline bool elements_check(const struct elements *elements, enum rd_err err) {
    if (err != RD_OK)
        elements_note(elements, err);
    return err == RD_OK;
}

/* A name with its position in `by_name`. */
static inline struct ordered_element elements_key_of(const struct elements_state *state,
                                                     struct resp_slice name) {
    return (struct ordered_element){kind_is_hashed(state->kind) ? element_name_hash(name) : 0,
                                    {.name = name}};
}

/* The `order` of a member with that score in `by_score`. */
uint64_t elements_order_of_score(double score);

/* An element with its position there. */
struct ordered_element elements_ranked(const struct element *element);

/* Tells the source that the tree of scores disagrees with the elements. Returns RD_ECORRUPT. */
enum rd_err elements_report_mismatch(const struct elements *elements);

/* Makes an edit of `by_name` in `by_score` too. Errors are noted. */
void elements_repeat_edit(const struct elements *elements, const struct element_edit *edit);

/* Moves a member within `by_score`: from where the element in `old` is, if that slot has one, to
 * where `now` belongs, unless that is NULL. Errors are noted. */
void elements_move_member(struct elements *elements, const struct overlay_slot *old,
                          const struct element *now);

#endif
