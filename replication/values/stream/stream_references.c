/* What the groups of a stream need of its entries. See stream_references.h. */
#include "replication/values/stream/stream_references.h"

#include <stdlib.h>

#include "base/bounds.h"

#define SEARCH_LOOKS 12 /* finding an entry and its pending note take as long as so many looks */

struct stream_reference {
    struct stream_id id;
    const struct stream_group *group;
};

/* Lowers the marks of `slowest`, whose floor stays at zero, to those of `group`. */
static void wait_for(struct stream_group *slowest, const struct stream_group *group) {
    slowest->last = stream_id_min(slowest->last, stream_id_max(group->last, group->floor));
    for (uint32_t i = 0; i < group->state->run_count; i++) {
        slowest->marks[i] =
            stream_id_min(slowest->marks[i], stream_id_max(group->marks[i], group->floor));
    }
}

void references_open(struct elements *elements, const struct stream_state *state,
                     struct stream_references *out) {
    struct stream_id *marks = stream_room(elements, state->run_count * sizeof *marks);
    *out = (struct stream_references){
        .slowest = {.elements = elements, .state = state, .last = STREAM_LAST, .marks = marks}};
    out->groups = group_list(elements, state, &out->group_count);
    if (elements_error(elements) != RD_OK) {
        out->group_count = 0;
        return;
    }
    for (uint32_t i = 0; i < state->run_count; i++) {
        marks[i] = STREAM_LAST;
    }
    for (uint32_t i = 0; i < out->group_count; i++) {
        wait_for(&out->slowest, &out->groups[i]);
    }
}

static int compare_references(const void *a, const void *b) {
    const struct stream_reference *left = a, *right = b;
    return stream_id_compare(left->id, right->id);
}

/* `notes`: how many the stream has, of any type. */
static void sort_pending(struct stream_references *references, uint32_t notes) {
    struct stream_reference *all = stream_room(references->slowest.elements, notes * sizeof *all);
    uint32_t count = 0;
    if (all == NULL || !elements_have_range(references->slowest.elements, 0, notes)) {
        references->group_count = 0;
        return;
    }
    for (uint32_t i = 0; i < references->group_count; i++) {
        const struct stream_group *group = &references->groups[i];
        const struct stream_span span = group_pending_from(group, STREAM_NONE);
        for (uint32_t at = span.first; at < span.end && count < notes; at++) {
            all[count++] = (struct stream_reference){group_pending_at(group, at).id, group};
        }
    }
    qsort(all, count, sizeof *all, compare_references);
    references->pending = all;
    references->pending_count = count;
}

/* The index of the first pending entry whose id is not below `id`. */
static uint32_t find_pending(const struct stream_references *references, struct stream_id id) {
    uint32_t low = 0, high = references->pending_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (stream_id_compare(references->pending[middle].id, id) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* The groups that may have `id` pending, as indexes for `candidate`. Sorts when asking all groups
 * has cost as much as that does. */
static struct stream_span find_candidates(struct stream_references *references,
                                          struct stream_id id) {
    references->slowest.elements->effort.looks += SEARCH_LOOKS;
    if (references->pending == NULL && references->group_count > 1) {
        uint32_t notes = stream_first(references->slowest.elements);
        references->asked += references->group_count;
        if (references->asked > notes) {
            sort_pending(references, notes);
        }
    }
    if (references->pending == NULL) {
        return (struct stream_span){0, references->group_count};
    }
    uint32_t first = find_pending(references, id);
    return (struct stream_span){first, stream_id_next(&id) ? find_pending(references, id)
                                                           : references->pending_count};
}

static const struct stream_group *candidate(const struct stream_references *references,
                                            uint32_t index) {
    return references->pending != NULL ? references->pending[index].group
                                       : &references->groups[index];
}

bool references_need(struct stream_references *references, struct stream_id id) {
    struct stream_pending pending;
    if (references->group_count > 0 && group_is_due(&references->slowest, id)) {
        return true;
    }
    const struct stream_span span = find_candidates(references, id);
    for (uint32_t i = span.first; i < span.end; i++) {
        if (group_find_pending(candidate(references, i), id, &pending)) {
            return true;
        }
    }
    return false;
}

/* How many entries from `index` on are pending in `group`, which has the first. While all that is
 * pending there is an entry, the two lists agree up to some point and never again behind it. */
static uint32_t count_pending_in_a_row(const struct stream_group *group, uint32_t index) {
    const struct elements *elements = group->elements;
    const struct stream_span pending = group_pending_from(group, stream_id_at(elements, index));
    uint32_t low = 1;
    uint32_t high = (uint32_t)least(pending.end - pending.first, elements_count(elements) - index);
    for (uint32_t probe = high; low < high && elements_error(elements) == RD_OK;
         probe = low + (high - low + 1) / 2) {
        const struct stream_id id = group_pending_at(group, pending.first + probe - 1).id;
        if (stream_id_compare(id, stream_id_at(elements, index + probe - 1)) == 0) {
            low = probe;
        } else {
            high = probe - 1;
        }
    }
    return low;
}

uint32_t references_count_needed(struct stream_references *references, uint32_t index) {
    const struct stream_id id = stream_id_at(references->slowest.elements, index);
    struct stream_pending pending;
    const struct stream_span span = find_candidates(references, id);
    for (uint32_t i = span.first; i < span.end; i++) {
        if (group_find_pending(candidate(references, i), id, &pending)) {
            return count_pending_in_a_row(candidate(references, i), index);
        }
    }
    return 1;
}

void references_drop(struct stream_references *references, struct stream_id id) {
    const struct stream_span span = find_candidates(references, id);
    for (uint32_t i = span.first; i < span.end; i++) {
        group_acknowledge(candidate(references, i), id);
    }
}
