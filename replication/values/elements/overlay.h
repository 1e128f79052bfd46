/* A sorted sequence of elements that can be changed: an immutable base (element_base.h), and the
 * edits that were made above it (edit_list.h).
 *
 * Each operation takes O(log n), also the removal of a range, which reads nothing.
 *
 * Invariants:
 * 1. edits are in the order of their ranks, and no element of the base is removed twice;
 * 2. among those of one rank, the ones that remove nothing come first, in the order of their keys.
 *
 * Errors: those of the base. After one the overlay is what it was. */
#ifndef RD_REPLICATION_VALUES_ELEMENTS_OVERLAY_H
#define RD_REPLICATION_VALUES_ELEMENTS_OVERLAY_H

#include "replication/values/elements/edit_list.h"

/* Zeroed, and given `base.arena`, in which the edits lie, it is empty. */
struct overlay {
    struct element_base base;
    struct edit_list edits;
};

/* Where an element is, or would be. Good until the next change. */
struct overlay_slot {
    uint32_t index; /* how many elements come before it */
    bool is_there;
    struct element_edit *edit; /* the one that has put it; or NULL */
    bool is_in_base;           /* the base has that key, be it removed or replaced */
    uint32_t rank;             /* how many elements of the base come before it */
    struct edit_position position;
};

/* How many elements there are. */
static inline uint32_t overlay_count(const struct overlay *overlay) {
    const struct edit_sums sums = edit_list_sums(&overlay->edits);
    return overlay->base.count - sums.removed + sums.puts;
}

/* Finds the slot for the order and name of `wanted`. */
enum rd_err overlay_find(struct overlay *overlay, const struct ordered_element *wanted,
                         struct overlay_slot *out);

/* The slot of the element with `index` < overlay_count. Reads nothing. */
struct overlay_slot overlay_slot_at(const struct overlay *overlay, uint32_t index);

/* The element in a slot that has one. */
enum rd_err overlay_read(struct overlay *overlay, const struct overlay_slot *slot,
                         struct ordered_element *out);

/* Fills `out` with the elements first..first+count-1. */
enum rd_err overlay_read_range(struct overlay *overlay, uint32_t first, uint32_t count,
                               struct ordered_element *out);

/* Fills `out` with the names of the elements from `first` on: at least one, and at most `*count`,
 * which becomes their number. It reads one leaf at most. */
enum rd_err overlay_read_names(struct overlay *overlay, uint32_t first, uint32_t *count,
                               struct resp_slice *out);

/* Asks for all nodes that have the elements first..first+count-1. */
enum rd_err overlay_load(struct overlay *overlay, uint32_t first, uint32_t count);

/* Puts `element`, whose bytes are borrowed, into the slot that was found for it. */
enum rd_err overlay_put(struct overlay *overlay, const struct overlay_slot *slot,
                        const struct ordered_element *element);

/* Removes the elements from the one in `first` to the one in `last`. */
enum rd_err overlay_remove(struct overlay *overlay, const struct overlay_slot *first,
                           const struct overlay_slot *last);

#endif
