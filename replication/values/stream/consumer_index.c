/* Pending entries by consumer. See consumer_index.h. */
#include "replication/values/stream/consumer_index.h"

#include <stdlib.h>

static int by_consumer(const void *a, const void *b) {
    const struct stream_pending *left = a, *right = b;
    const int order = resp_slice_compare(left->consumer, right->consumer);
    return order != 0 ? order : stream_id_compare(left->id, right->id);
}

void consumer_index_open(const struct stream_group *group, struct consumer_index *out) {
    const struct stream_span pending = group_pending_from(group, STREAM_NONE);
    const uint32_t count = pending.end - pending.first;
    *out = (struct consumer_index){.group = group,
                                   .all = stream_notes(group->elements, group->name, NOTE_OWNED)};
    if (out->all.end - out->all.first == count) {
        const struct stream_pending first_released = {.release = 1};
        const uint32_t end =
            elements_index(group->elements, group_owned_name(group, &first_released));
        out->released_count = elements_error(group->elements) == RD_OK ? out->all.end - end : 0;
        out->all.end -= out->released_count;
        return;
    }
    out->all = (struct stream_span){0};
    if (!elements_have_range(group->elements, pending.first, count) ||
        (out->sorted = stream_room(group->elements, count * sizeof *out->sorted)) == NULL)
        return;
    for (uint32_t i = 0; i < count; i++) {
        out->sorted[out->all.end] = group_pending_at(group, pending.first + i);
        out->all.end += out->sorted[out->all.end].release == 0;
    }
    qsort(out->sorted, out->all.end, sizeof *out->sorted, by_consumer);
    out->sorted_count = count;
    out->released_count = count - out->all.end;
}

/* How many entries come before `bound`; `or_equal`: or are that. */
static uint32_t position_of(const struct consumer_index *index, const struct stream_pending *bound,
                            bool or_equal) {
    if (index->sorted == NULL) {
        const struct resp_slice name = group_owned_name(index->group, bound);
        const struct elements *elements = index->group->elements;
        return elements_index(elements, name) + (or_equal && elements_find(elements, name) != NULL);
    }
    uint32_t low = 0, high = index->all.end;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (by_consumer(&index->sorted[middle], bound) < or_equal)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct stream_span consumer_index_find(const struct consumer_index *index,
                                       struct resp_slice consumer, struct stream_id from) {
    const struct stream_span span = {
        position_of(index, &(struct stream_pending){.id = from, .consumer = consumer}, false),
        position_of(index, &(struct stream_pending){.id = STREAM_LAST, .consumer = consumer},
                    true)};
    return elements_error(index->group->elements) == RD_OK ? span : (struct stream_span){0};
}

struct stream_pending consumer_index_at(const struct consumer_index *index, uint32_t position) {
    if (index->sorted != NULL)
        return index->sorted[position];
    const struct stream_pending owned = group_owned_at(index->group, position);
    struct stream_pending pending = owned;
    (void)group_find_pending(index->group, owned.id, &pending);
    pending.consumer = owned.consumer;
    return pending;
}

/* ---- consumers ------------------------------------------------------------------------------- */

static int by_name(const void *a, const void *b) {
    const struct stream_consumer *left = a, *right = b;
    return resp_slice_compare(left->name, right->name);
}

/* Fills `*out` with the consumer of the entry at `*position`, and moves behind its entries. */
static bool next_owner(const struct consumer_index *index, uint32_t *position,
                       struct stream_consumer *out) {
    if (*position >= index->all.end || elements_error(index->group->elements) != RD_OK)
        return false;
    const struct stream_pending first = consumer_index_at(index, *position);
    const struct stream_span own = consumer_index_find(index, first.consumer, STREAM_NONE);
    *out = (struct stream_consumer){first.consumer, first.delivered_ms, GROUP_UNKNOWN,
                                    own.end - own.first};
    *position = own.end > *position ? own.end : *position + 1;
    return true;
}

/* Of two concurrent claims of one entry the older is hidden, and shows again if only the newer one
 * is acknowledged. Its consumer may have been removed meanwhile; then it is listed all the same. */
struct stream_consumer *consumer_index_list(const struct consumer_index *index, uint32_t *count) {
    const struct stream_group *group = index->group;
    const struct stream_span notes = stream_notes(group->elements, group->name, NOTE_CONSUMER);
    const uint32_t named = notes.end - notes.first;
    struct stream_consumer owner;
    size_t most = named;
    for (uint32_t at = index->all.first; next_owner(index, &at, &owner);)
        most++;
    struct stream_consumer *all = stream_room(group->elements, most * sizeof *all);
    *count = 0;
    if (all == NULL || !elements_have_range(group->elements, notes.first, named))
        return all;
    for (; *count < named; ++*count)
        all[*count] = group_consumer_at(group, notes.first + *count);
    for (uint32_t at = index->all.first; *count < most && next_owner(index, &at, &owner);) {
        struct stream_consumer *known = bsearch(&owner, all, named, sizeof *all, by_name);
        if (known != NULL)
            known->pending = owner.pending;
        else
            all[(*count)++] = owner;
    }
    if (*count > named)
        qsort(all, *count, sizeof *all, by_name);
    return all;
}

struct stream_consumer *group_consumers(const struct stream_group *group, uint32_t *count) {
    struct consumer_index index;
    consumer_index_open(group, &index);
    return consumer_index_list(&index, count);
}

uint32_t group_remove_consumer(const struct stream_group *group, struct resp_slice name) {
    struct consumer_index index;
    consumer_index_open(group, &index);
    const struct stream_span own = consumer_index_find(&index, name, STREAM_NONE);
    const uint32_t count = own.end - own.first;
    struct stream_id *ids = stream_room(group->elements, count * sizeof *ids);
    uint32_t removed = 0;
    for (uint32_t i = 0; ids != NULL && i < count; i++)
        ids[i] = consumer_index_at(&index, own.first + i).id;
    for (uint32_t i = 0; i < count && elements_error(group->elements) == RD_OK; i++)
        removed += group_acknowledge(group, ids[i]);
    group_forget_consumer(group, name);
    return removed;
}
