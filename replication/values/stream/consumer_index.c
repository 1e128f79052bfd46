/* Pending entries by consumer. See consumer_index.h. */
#include "replication/values/stream/consumer_index.h"

#include <stdlib.h>

#include "base/bounds.h"
#include "replication/values/elements/name_reader.h"

#define MOST_STEPS 32 /* from one note to the next; beyond that a search is quicker */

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

/* A walk over the consumers that have pending entries, in the order of the index. */
struct owner_walk {
    const struct consumer_index *index;
    struct name_reader notes;
    struct resp_slice name; /* of the one that it has come to, */
    struct stream_span own; /* and the positions of its entries */
};

static void begin_owners(const struct consumer_index *index, struct owner_walk *out) {
    *out = (struct owner_walk){.index = index,
                               .notes = {.elements = index->group->elements, .end = index->all.end},
                               .own = {index->all.first, index->all.first}};
}

static inline struct resp_slice owner_at(struct owner_walk *walk, uint32_t position) {
    const struct consumer_index *index = walk->index;
    return index->sorted != NULL
               ? index->sorted[position].consumer
               : group_owner_in(index->group, name_reader_at(&walk->notes, position));
}

/* False: there is no other one. */
static bool next_owner(struct owner_walk *walk) {
    const struct consumer_index *index = walk->index;
    const uint32_t first = walk->own.end;
    uint32_t end = first + 1;
    if (first >= index->all.end || elements_error(index->group->elements) != RD_OK)
        return false;
    walk->name = owner_at(walk, first);
    while (end < index->all.end && end - first < MOST_STEPS &&
           resp_slice_equal(owner_at(walk, end), walk->name))
        end++;
    if (end - first == MOST_STEPS) {
        const struct stream_pending last = {.id = STREAM_LAST, .consumer = walk->name};
        end = (uint32_t)most(end, position_of(index, &last, true));
    }
    walk->own = (struct stream_span){first, end};
    return elements_error(index->group->elements) == RD_OK;
}

/* Looks for a consumer among the notes from `*at` on, where the walk has found the one before it.
 * Both orders are the same among names of one length. */
static bool has_note(const struct stream_group *group, struct name_reader *notes, uint32_t *at,
                     struct resp_slice consumer) {
    int order = -1;
    for (uint32_t steps = 0; order < 0 && steps < MOST_STEPS && *at < notes->end; steps++)
        order = resp_slice_compare(stream_note_rest(name_reader_at(notes, (*at)++), group->name),
                                   consumer);
    if (order == 0)
        return true;
    *at = elements_index(group->elements,
                         stream_note_name(group->elements, group->name, NOTE_CONSUMER, consumer));
    return *at < notes->end &&
           resp_slice_equal(stream_note_rest(name_reader_at(notes, *at), group->name), consumer);
}

/* Of two concurrent claims of one entry the older is hidden, and shows again if only the newer one
 * is acknowledged. Its consumer may have been removed meanwhile; then it counts all the same. */
static uint32_t count_consumers(const struct consumer_index *index, struct stream_span named) {
    struct name_reader notes = {.elements = index->group->elements, .end = named.end};
    struct owner_walk owners;
    uint32_t count = named.end - named.first, at = named.first;
    for (begin_owners(index, &owners); next_owner(&owners);)
        count += !has_note(index->group, &notes, &at, owners.name);
    return count;
}

uint32_t group_count_consumers(const struct stream_group *group) {
    struct consumer_index index;
    consumer_index_open(group, &index);
    return count_consumers(&index, stream_notes(group->elements, group->name, NOTE_CONSUMER));
}

struct stream_consumer *consumer_index_list(const struct consumer_index *index, uint32_t *count) {
    const struct stream_group *group = index->group;
    const struct stream_span notes = stream_notes(group->elements, group->name, NOTE_CONSUMER);
    const uint32_t named = notes.end - notes.first;
    const bool is_there = elements_have_range(group->elements, notes.first, named);
    const uint32_t total = is_there ? count_consumers(index, notes) : 0;
    struct stream_consumer *all = stream_room(group->elements, total * sizeof *all);
    struct owner_walk owners;
    *count = 0;
    if (elements_error(group->elements) != RD_OK)
        return all;
    for (; *count < named; ++*count)
        all[*count] = group_consumer_at(group, notes.first + *count);
    for (begin_owners(index, &owners); next_owner(&owners);) {
        struct stream_consumer owner = {owners.name, 0, GROUP_UNKNOWN,
                                        owners.own.end - owners.own.first};
        struct stream_consumer *known = bsearch(&owner, all, named, sizeof *all, by_name);
        if (known != NULL) {
            known->pending = owner.pending;
        } else if (*count < total) {
            owner.seen_ms = consumer_index_at(index, owners.own.first).delivered_ms;
            all[(*count)++] = owner;
        }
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
