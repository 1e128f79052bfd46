/* The edits of an overlay (overlay.h), in their order: a treap in which each node knows how many
 * edits, puts and removed elements its subtree has. All operations take O(log n). */
#ifndef RD_REPLICATION_VALUES_ELEMENTS_EDIT_LIST_H
#define RD_REPLICATION_VALUES_ELEMENTS_EDIT_LIST_H

#include "replication/values/elements/element_base.h"

struct edit_sums {
    uint32_t edits, puts, removed;
};

/* Puts one element in front of the base's element `rank`, and removes `removed` elements of the
 * base from there on. An edit that puts removes at most the element of its own name. */
struct element_edit {
    uint32_t rank, removed;
    bool puts;
    struct ordered_element put;
    /* These are private. */
    uint32_t priority;
    struct edit_sums sums;
    struct element_edit *left, *right;
};

/* Zeroed: it is empty. It borrows its edits. */
struct edit_list {
    struct element_edit *root;
    struct element_edit *last; /* most edits of lists and streams come behind it */
};

/* A position between two edits. */
struct edit_position {
    struct edit_sums before;              /* of all edits in front of it */
    struct element_edit *previous, *next; /* NULL: there is none */
};

/* The sums of all edits. */
static inline struct edit_sums edit_list_sums(const struct edit_list *list) {
    return list->root != NULL ? list->root->sums : (struct edit_sums){0};
}

/* The position of an element that is, or would be, at `rank` in the base. `is_in_base`: it is. An
 * edit that puts it, or that begins by removing it, is the next one. */
struct edit_position edit_list_seek_element(const struct edit_list *list, uint32_t rank,
                                            bool is_in_base, const struct ordered_element *element);

/* The position of the element that has `index` after all edits. `*is_put`: the next puts it. */
struct edit_position edit_list_seek_index(const struct edit_list *list, uint32_t index,
                                          bool *is_put);

/* The edit that has `number` others in front of it; asserts that there is one. */
struct element_edit *edit_list_at(const struct edit_list *list, uint32_t number);

/* Fills `out`, which has room for all edits, with them in their order. Takes O(n). */
void edit_list_flatten(const struct edit_list *list, const struct element_edit **out);

/* Inserts `edit` behind `number` others. Its public fields must not change while it is listed, but
 * for the contents of the element that it puts. */
void edit_list_insert(struct edit_list *list, uint32_t number, struct element_edit *edit);

/* Makes an empty list that of `count` edits, which are in their order. Takes O(n). */
void edit_list_build(struct edit_list *list, struct element_edit *edits, uint32_t count);

/* Takes out the edits first..end-1. */
void edit_list_erase(struct edit_list *list, uint32_t first, uint32_t end);

#endif
