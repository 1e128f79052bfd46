/* Edits above an immutable base. See overlay.h. */
#include "replication/values/elements/overlay.h"

/* ---- reading --------------------------------------------------------------------------------- */

/* How many elements from the slot's rank on the edit in front of it removes. */
static uint32_t overhang_of(const struct overlay_slot *slot) {
    const struct element_edit *previous = slot->position.previous;
    const uint32_t end = previous != NULL ? previous->rank + previous->removed : 0;
    return end > slot->rank ? end - slot->rank : 0;
}

enum rd_err overlay_find(struct overlay *overlay, const struct ordered_element *wanted,
                         struct overlay_slot *out) {
    const enum rd_err err =
        element_base_locate(&overlay->base, wanted, &out->rank, &out->is_in_base);
    if (err != RD_OK)
        return err;
    out->position = edit_list_seek_element(&overlay->edits, out->rank, out->is_in_base, wanted);
    struct element_edit *next = out->position.next;
    const bool is_near = next != NULL && next->rank == out->rank;
    const uint32_t overhang = overhang_of(out);
    const bool is_put = is_near && next->puts &&
                        (out->is_in_base || ordered_element_compare(&next->put, wanted) == 0);
    out->edit = is_put ? next : NULL;
    out->is_there = is_put || (out->is_in_base && !is_near && overhang == 0);
    out->index = out->rank - (out->position.before.removed - overhang) + out->position.before.puts;
    return RD_OK;
}

struct overlay_slot overlay_slot_at(const struct overlay *overlay, uint32_t index) {
    struct overlay_slot slot = {.index = index, .is_there = true};
    bool is_put;
    assert(index < overlay_count(overlay));
    slot.position = edit_list_seek_index(&overlay->edits, index, &is_put);
    slot.edit = is_put ? slot.position.next : NULL;
    slot.is_in_base = !is_put || slot.edit->removed > 0;
    slot.rank = index + slot.position.before.removed - slot.position.before.puts;
    return slot;
}

/* How many elements of the base follow each other from the slot on, `most` at most. */
static uint32_t count_untouched(const struct overlay *overlay, const struct overlay_slot *slot,
                                uint32_t most) {
    const struct element_edit *next = slot->position.next;
    const uint32_t untouched = (next != NULL ? next->rank : overlay->base.count) - slot->rank;
    return untouched < most ? untouched : most;
}

enum rd_err overlay_read(struct overlay *overlay, const struct overlay_slot *slot,
                         struct ordered_element *out) {
    assert(slot->is_there);
    if (slot->edit == NULL)
        return element_base_at(&overlay->base, slot->rank, out);
    *out = slot->edit->put;
    return RD_OK;
}

enum rd_err overlay_read_range(struct overlay *overlay, uint32_t first, uint32_t count,
                               struct ordered_element *out) {
    enum rd_err err = RD_OK;
    for (uint32_t done = 0, run = 0; done < count && err == RD_OK; done += run) {
        const struct overlay_slot slot = overlay_slot_at(overlay, first + done);
        run = slot.edit != NULL ? 1 : count_untouched(overlay, &slot, count - done);
        if (slot.edit != NULL)
            out[done] = slot.edit->put;
        else
            err = element_base_read(&overlay->base, slot.rank, run, &out[done]);
    }
    return err;
}

enum rd_err overlay_read_names(struct overlay *overlay, uint32_t first, uint32_t *count,
                               struct resp_slice *out) {
    const struct overlay_slot slot = overlay_slot_at(overlay, first);
    *count = slot.edit != NULL ? 1 : count_untouched(overlay, &slot, *count);
    if (slot.edit == NULL)
        return element_base_names(&overlay->base, slot.rank, count, out);
    *out = slot.edit->put.element.name;
    return RD_OK;
}

/* Runs of the base that are removed are passed over, since they may be long. */
enum rd_err overlay_load(struct overlay *overlay, uint32_t first, uint32_t count) {
    const uint32_t end = first + count;
    enum rd_err result = RD_OK;
    if (overlay->base.count == 0 || overlay->base.array != NULL)
        return RD_OK;
    while (first < end && (result == RD_OK || result == RD_EAGAIN)) {
        const struct overlay_slot slot = overlay_slot_at(overlay, first);
        const uint32_t run = count_untouched(overlay, &slot, end - first);
        const enum rd_err err = element_base_load(&overlay->base, slot.rank, run);
        result = err != RD_OK ? err : result;
        first += run > 0 ? run : 1;
    }
    return result;
}

/* ---- changing -------------------------------------------------------------------------------- */

static struct element_edit *new_edit(const struct overlay *overlay, uint32_t rank, uint32_t removed,
                                     const struct ordered_element *put) {
    struct element_edit *edit = arena_alloc(overlay->base.arena, sizeof *edit);
    if (edit == NULL)
        return NULL;
    edit->rank = rank;
    edit->removed = removed;
    edit->puts = put != NULL;
    if (put != NULL)
        edit->put = *put;
    return edit;
}

/* Lists a removal anew, which was edit `number`, for the ranks first..end-1; or not at all. */
static void narrow(struct overlay *overlay, uint32_t number, struct element_edit *removal,
                   uint32_t first, uint32_t end) {
    edit_list_erase(&overlay->edits, number, number + 1);
    removal->rank = first;
    removal->removed = end - first;
    if (first < end)
        edit_list_insert(&overlay->edits, number, removal);
}

enum rd_err overlay_put(struct overlay *overlay, const struct overlay_slot *slot,
                        const struct ordered_element *element) {
    if (slot->edit != NULL) {
        slot->edit->put = *element;
        return RD_OK;
    }
    const struct edit_position *at = &slot->position;
    const uint32_t number = at->before.edits, behind = slot->rank + slot->is_in_base;
    const uint32_t overhang = overhang_of(slot);
    const uint32_t rest = overhang > 0 ? overhang - slot->is_in_base : 0;
    struct element_edit *edit = new_edit(overlay, slot->rank, slot->is_in_base, element);
    struct element_edit *tail = rest > 0 ? new_edit(overlay, behind, rest, NULL) : NULL;
    if (edit == NULL || (rest > 0 && tail == NULL))
        return RD_ENOMEM;
    if (overhang > 0) /* it lies within a removal, which is cut in two */
        narrow(overlay, number - 1, at->previous, at->previous->rank, slot->rank);
    else if (slot->is_in_base && !slot->is_there) /* a removal begins with it */
        narrow(overlay, number, at->next, behind, slot->rank + at->next->removed);
    if (tail != NULL)
        edit_list_insert(&overlay->edits, number, tail);
    edit_list_insert(&overlay->edits, number, edit);
    return RD_OK;
}

enum rd_err overlay_remove(struct overlay *overlay, const struct overlay_slot *first,
                           const struct overlay_slot *last) {
    const uint32_t number = first->position.before.edits;
    const uint32_t removed = last->rank + last->is_in_base - first->rank;
    assert(first->is_there && last->is_there && first->index <= last->index);
    struct element_edit *edit = removed > 0 ? new_edit(overlay, first->rank, removed, NULL) : NULL;
    if (removed > 0 && edit == NULL)
        return RD_ENOMEM;
    edit_list_erase(&overlay->edits, number, last->position.before.edits + (last->edit != NULL));
    if (edit != NULL)
        edit_list_insert(&overlay->edits, number, edit);
    return RD_OK;
}
