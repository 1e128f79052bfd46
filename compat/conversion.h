/* Moves the elements of a key's pages (page.h) into the tree of its head, step by step.
 *
 * A step changes the head and some pages together. It puts the living siblings of these pages into
 * the head, with their stamps and new dots, and removes from the pages what it has seen. Children
 * go before their parents, so the links that are left lead to all that is still to be moved. The
 * step that moves the root removes the markers from the head: from then on it is an ordinary key.
 *
 * Each step must see what a majority of the home replicas has. Otherwise two sides could both move
 * an element, and one of them would bring it back after the other has removed it.
 *
 * Head and pages travel apart, so a replica that is away, or a hint, may still bring any part of an
 * acknowledged write. Only a *final* step knows that none will, and leaves its pages empty. Any
 * other leaves there what a later step needs (hidden.h):
 * - dead siblings, whose marker may be on its way;
 * - in the root the markers, whose elements may be;
 * - a note that a page has had children;
 * - how much of each increment it has moved.
 * A restore brings the root last, so no step is final while markers have no root, for up to a day.
 * So no addition is lost. A removal or EXPIRE that arrives late misses what has been moved.
 * tests/models/conversion.py checks these rules with random schedules.
 *
 * Errors: as in collection.h. */
#ifndef RD_COMPAT_CONVERSION_H
#define RD_COMPAT_CONVERSION_H

#include "compat/page.h"

/* What becomes of one name. */
struct conversion_change {
    struct resp_slice key;
    struct resp_slice kept; /* encoded siblings that stay as they are */
    struct resp_slice
        added; /* and those that get new dots, and without a stamp that of the write */
};

/* What a step makes of one object. */
struct conversion_edit {
    struct conversion_change *changes; /* by key */
    size_t count;
    bool replaces_all;
    enum kind unhidden; /* else: its hidden entries of this kind go */
};

/* The head or a page. The caller fills the first three, and zeroes the rest. */
struct conversion_object {
    const struct collection *collection; /* NULL: it has none */
    struct tree_access access;
    bool is_absent;                     /* there is not even a tombstone */
    const struct conversion_edit *edit; /* NULL: it stays as it is */
    enum rd_err err;                    /* of reading its nodes */
};

struct conversion_step {
    struct conversion_object *head;
    /* Returns the same object for a page each time. NULL: it is not at hand. */
    struct conversion_object *(*find_page)(void *arg, struct page_id id);
    void *arg;
    /* A page that is to be visited even if no link leads to it. Zeroed: the root of the first kind
     * of which the head has markers. */
    struct page_id target;
    bool is_final;
    uint64_t now_ms; /* what has expired by then is dead */
};

/* True if a collection (may be NULL) is one leaf, and far too long for that. */
bool conversion_should_split(const struct collection *collection);

/* True if a final step has something to do for the object that has this key and collection. */
bool conversion_is_needed(struct resp_slice key, const struct collection *collection);

/* Plans the next step: gives the objects their edits, which borrow from them and from `arena`. If
 * it gives none, no more can be done now. A head that should be split gets only that.
 * Error besides: RD_ENOTFOUND, it needs the pages that `find_page` has not returned. */
enum rd_err conversion_plan(struct arena *arena, const struct conversion_step *step);

/* Makes `*out`, a new reference, what an edit makes of `copy`. `*dot`: the next one of the writer,
 * and afterwards the last one that it has taken. */
enum rd_err conversion_write(struct collection *copy, const struct conversion_edit *edit,
                             const struct tree_access *access, uint64_t stamp, struct dot *dot,
                             struct collection **out);

#endif
