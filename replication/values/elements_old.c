/* Elements by name. Those that are alive, and what has changed, are two indexes of one kind:
 * arrays of up to BLOCK elements, so that an addition moves a few hundred elements at most, and
 * a count of those before each, so that any can be found by its number.
 *
 * Where the elements lie in a bundle each block is read from it when somebody looks there first:
 * one of ten thousand elements costs a few of its neighbours, and their number nothing. Where names
 * have several siblings, as counters do, a block is taken to be as long as its siblings are many,
 * until its names are counted: when it is read, or when somebody goes by numbers.
 *
 * Invariants: 1. No block is empty. 2. A block without `items` has not been read: it is as in the
 * bundle. 3. A change names what `living` has, unless it is marked as removed.
 * 4. The origin of an element is 0, or 1 more than the first place of its name in the bundle. */
#include "replication/values/elements_old.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replication/values/bundle.h"
#include "replication/values/counter.h"
#include "replication/values/elements_private.h"
#include "replication/values/lifetime.h"

#define BLOCK 512u
#define MOST_CARVED 8u /* who looks at more places will look at many, and has whole blocks read */

/* Where an element is, or would be. */
struct place {
    uint32_t block, at;
    bool found;
};

/* ---- an index -------------------------------------------------------------------------------- */

/* How many names the `len` siblings of an uncounted block have. */
static uint32_t count_names(struct elements *elements, struct element_block *block, uint32_t len) {
    struct element_index *living = &elements->living;
    uint32_t doubles = bundle_doubles(elements->bundle, block->from, block->from + len);
    if (doubles > living->surplus) { /* a peer's change has told of more names than there are */
        fail(elements, RD_EPROTO);
        doubles = living->surplus;
    }
    living->surplus -= doubles;
    living->uncounted--;
    block->uncounted = false;
    return len - doubles;
}

/* Counts the names of the blocks first..end-1, and moves the numbers of all behind them. */
static void count_blocks(struct elements *elements, uint32_t first, uint32_t end) {
    struct element_index *living = &elements->living;
    uint32_t fewer = 0;
    for (uint32_t i = first; i < living->block_count; i++) {
        struct element_block *block = &living->blocks[i];
        const uint32_t len = block_len(living, i);
        block->start -= fewer;
        fewer += i < end && block->uncounted ? len - count_names(elements, block, len) : 0;
    }
    living->count -= fewer;
}

/* To be called before elements are found by their numbers. */
static inline void count_all(struct elements *elements) {
    elements_list(elements);
    if (elements->living.uncounted > 0) {
        count_blocks(elements, 0, elements->living.block_count);
    }
}

/* The elements of a block, which is read if it has not been. Without memory they are empty, and
 * elements_error says so. */
static struct element *items_of(struct elements *elements, const struct element_index *index,
                                uint32_t number) {
    static const struct element nothing[MOST_READ_AT_ONCE];
    struct element_block *block = &index->blocks[number];
    if (block->items != NULL) {
        return block->items;
    }
    if (block->uncounted) {
        count_blocks(elements, number, number + 1);
    }
    uint32_t len = block_len(index, number), cap = SMALLEST;
    assert(len > 0); /* invariant 1 */
    while (cap <= len) {
        cap *= 2;
    }
    struct element *items = malloc(cap * sizeof *items);
    if (items == NULL) {
        fail(elements, RD_ENOMEM);
        return (struct element *)nothing; /* nobody writes there: see elements_put */
    }
    const struct bundle *bundle = elements->bundle;
    const bool is_simple = bundle->names == bundle->count && bundle->own == 0;
    const uint32_t listed = is_simple ? bundle_list(bundle, block->from, len, items) : 0;
    for (uint32_t i = listed, at = block->from + listed; i < len; i++) {
        const uint32_t behind = elements_read_one(elements, at, &items[i]);
        at = behind < bundle->count ? behind : at; /* see count_names */
    }
    block->items = items;
    block->cap = cap;
    return items;
}

void elements_read_blocks(const struct elements *elements) {
    struct elements *same = reading(elements);
    count_all(same);
    for (uint32_t i = 0; i < elements->living.block_count; i++) {
        (void)items_of(same, &elements->living, i);
    }
}

/* True if only a part of a block should be read. Blocks of a short collection are short already. */
static inline bool is_to_be_carved(const struct elements *elements,
                                   const struct element_index *index, uint32_t number) {
    if (index->blocks[number].items != NULL) {
        return false;
    }
    assert(elements->bundle != NULL); /* invariant 2 */
    return block_len(index, number) > 2 * SMALLEST && elements->carved < MOST_CARVED &&
           elements->bundle->names == elements->bundle->count;
}

/* Gives element `at` of such a block, and the one before, a short block of their own, and returns
 * its number. Without memory the block stays as it is. */
static uint32_t carve(struct elements *elements, uint32_t number, uint32_t at) {
    struct element_index *living = &elements->living;
    const uint32_t len = block_len(living, number), first = at > 0 ? at - 1 : 0;
    const uint32_t end = len - first < SMALLEST ? len : first + SMALLEST - 1;
    const uint32_t more = (first > 0) + (end < len);
    if (living->block_count + more > living->block_cap) {
        const uint32_t cap = living->block_count + 2 * MOST_CARVED;
        struct element_block *blocks = realloc(living->blocks, cap * sizeof *blocks);
        if (blocks == NULL) {
            return number;
        }
        living->blocks = blocks;
        living->block_cap = cap;
    }
    struct element_block *block = &living->blocks[number];
    const struct element_block whole = *block;
    memmove(block + 1 + more, block + 1, (living->block_count - number - 1) * sizeof *block);
    block += first > 0;
    *block = (struct element_block){.start = whole.start + first, .from = whole.from + first};
    if (end < len) {
        block[1] = (struct element_block){.start = whole.start + end, .from = whole.from + end};
    }
    living->block_count += more;
    elements->carved++;
    return number + (first > 0);
}

/* The name of a block's first element. */
static struct resp_slice first_name(const struct elements *elements,
                                    const struct element_block *block) {
    return block->items != NULL ? block->items[0].name : bundle_name(elements->bundle, block->from);
}

/* The last block that begins with a name not above `name`, or the first one. */
static uint32_t find_block(const struct elements *elements, const struct element_index *index,
                           struct resp_slice name) {
    uint32_t from = 0, to = index->block_count;
    while (to - from > 1) {
        /* Many names come in their order, so the ends of the last block are tried first. */
        uint32_t middle = from == index->near ? from + 1 : index->near;
        middle = middle > from && middle < to ? middle : from + (to - from) / 2;
        if (resp_slice_compare(first_name(elements, &index->blocks[middle]), name) <= 0) {
            from = middle;
        } else {
            to = middle;
        }
    }
    return ((struct element_index *)index)->near = from;
}

static inline struct place locate_in(struct elements *elements, const struct element_index *index,
                                     uint32_t block, struct resp_slice name) {
    struct place place = {.block = block};
    const struct element *items = items_of(elements, index, place.block);
    uint32_t len = block_len(index, place.block), to = len;
    if (resp_slice_compare(items[len - 1].name, name) < 0) { /* as when they come in order */
        place.at = len;
        return place;
    }
    while (place.at < to) {
        uint32_t middle = place.at + (to - place.at) / 2;
        int order = resp_slice_compare(items[middle].name, name);
        if (order == 0) {
            place.at = middle;
            place.found = true;
            return place;
        }
        if (order < 0) {
            place.at = middle + 1;
        } else {
            to = middle;
        }
    }
    return place;
}

static struct place locate(struct elements *elements, const struct element_index *index,
                           struct resp_slice name) {
    elements_list(elements);
    if (index->block_count == 0) {
        return (struct place){0};
    }
    uint32_t number = find_block(elements, index, name);
    if (is_to_be_carved(elements, index, number)) {
        const uint32_t from = index->blocks[number].from, end = from + block_len(index, number);
        const uint32_t at = bundle_index_within(elements->bundle, name, from, end);
        number = carve(elements, number, at - from);
    }
    return locate_in(elements, index, number, name);
}

/* The block that has the element with that number. Those of a bundle are mostly equally long. */
static uint32_t block_at(const struct element_index *index, uint32_t number) {
    uint32_t from = 0, to = index->block_count;
    uint32_t guess = to > 1 ? number / index->blocks[1].start : 0;
    if (guess < to && index->blocks[guess].start <= number &&
        (guess + 1 == to || number < index->blocks[guess + 1].start)) {
        return guess;
    }
    while (to - from > 1) {
        uint32_t middle = from + (to - from) / 2;
        if (index->blocks[middle].start <= number) {
            from = middle;
        } else {
            to = middle;
        }
    }
    return from;
}

/* The element with that number, which is in block `near`. That has not been read. */
static struct element *unread_item_at(struct elements *elements, struct element_index *index,
                                      uint32_t number) {
    if (is_to_be_carved(elements, index, index->near)) {
        index->near = carve(elements, index->near, number - index->blocks[index->near].start);
    }
    struct element *items = items_of(elements, index, index->near);
    return &items[number - index->blocks[index->near].start];
}

static inline struct element *item_at(struct elements *elements, struct element_index *index,
                                      uint32_t number) {
    assert(number < index->count);
    if (index->near >= index->block_count ||
        number - index->blocks[index->near].start >= block_len(index, index->near)) { /* or wraps */
        index->near = block_at(index, number);
    }
    const struct element_block *block = &index->blocks[index->near];
    return block->items != NULL ? &block->items[number - block->start]
                                : unread_item_at(elements, index, number);
}

/* Puts a new block, with room for `room` elements, behind `block` others. */
static enum rd_err add_block(struct element_index *index, uint32_t block, uint32_t room) {
    if (index->block_count == index->block_cap) {
        uint32_t cap = index->block_cap == 0 ? 1 : 2 * index->block_cap;
        struct element_block *blocks = index->blocks == NULL
                                           ? malloc(sizeof *blocks)
                                           : realloc(index->blocks, cap * sizeof *blocks);
        if (blocks == NULL) {
            return RD_ENOMEM;
        }
        index->blocks = blocks;
        index->block_cap = cap;
    }
    struct element *items = malloc(room * sizeof *items);
    if (items == NULL) {
        return RD_ENOMEM;
    }
    struct element_block *new = &index->blocks[block];
    uint32_t start = block < index->block_count ? new->start : index->count;
    memmove(new + 1, new, (index->block_count - block) * sizeof *new);
    *new = (struct element_block){.items = items, .start = start, .cap = room};
    index->block_count++;
    return RD_OK;
}

/* Makes room for one more element in the block of `place`, which may become another place. */
static enum rd_err make_room(struct element_index *index, struct place *place) {
    if (index->block_count == 0) {
        return add_block(index, 0, SMALLEST);
    }
    uint32_t len = block_len(index, place->block);
    struct element_block *block = &index->blocks[place->block];
    if (len < BLOCK) {
        if (len == block->cap) {
            struct element *items = realloc(block->items, 2 * (size_t)len * sizeof *items);
            if (items == NULL) {
                return RD_ENOMEM;
            }
            block->items = items;
            block->cap = 2 * len;
        }
        return RD_OK;
    }
    bool last = place->block + 1 == index->block_count && place->at == len;
    uint32_t keep = last ? len : len / 2;
    enum rd_err err = add_block(index, place->block + 1, BLOCK);
    if (err != RD_OK) {
        return err;
    }
    block = &index->blocks[place->block]; /* the blocks may have moved */
    memcpy(block[1].items, block->items + keep, (len - keep) * sizeof *block->items);
    block[1].start = block->start + keep;
    if (place->at > keep || last) {
        place->block++;
        place->at -= keep;
    }
    return RD_OK;
}

/* Of a block that has been read. */
static enum rd_err insert(struct element_index *index, struct place place,
                          const struct element *element) {
    if (index->count == UINT32_MAX) {
        return RD_ETOOBIG;
    }
    enum rd_err err = make_room(index, &place);
    if (err != RD_OK) {
        return err;
    }
    struct element *at = index->blocks[place.block].items + place.at;
    memmove(at + 1, at, (block_len(index, place.block) - place.at) * sizeof *at);
    *at = *element;
    index->count++;
    for (uint32_t i = place.block + 1; i < index->block_count; i++) {
        index->blocks[i].start++;
    }
    return RD_OK;
}

static void erase(struct element_index *index, struct place place) {
    struct element_block *block = &index->blocks[place.block];
    uint32_t len = block_len(index, place.block);
    struct element *at = block->items + place.at;
    memmove(at, at + 1, (len - place.at - 1) * sizeof *at);
    index->count--;
    for (uint32_t i = place.block + 1; i < index->block_count; i++) {
        index->blocks[i].start--;
    }
    if (len == 1) {
        free(block->items);
        index->block_count--;
        memmove(block, block + 1, (index->block_count - place.block) * sizeof *block);
    }
}

static inline void free_index(struct element_index *index) {
    if (index->blocks == NULL) {
        return;
    }
    for (uint32_t i = 0; i < index->block_count; i++) {
        if (index->blocks[i].items != NULL) { /* most have not been read */
            free(index->blocks[i].items);
        }
    }
    free(index->blocks);
}

/* ---- the collection -------------------------------------------------------------------------- */

void old_elements_free(struct elements *elements) {
    free_index(&elements->living);
    free_index(&elements->changes);
    if (elements->floors != NULL) {
        floors_free(elements->floors);
    }
    leave_order(elements);
    for (const struct held_blob *held = elements->held; held != NULL; held = held->next) {
        blob_unref(held->blob);
    }
    bundle_unref(elements->bundle);
}

uint32_t old_elements_count(const struct elements *elements) {
    const struct element_index *living = &elements->living;
    return living->count - living->surplus + elements->lost +
           (elements->source != NULL ? elements->source->count : 0);
}

/* What stands for an element that is not at hand. */
static const struct element unknown = {.name = {(const uint8_t *)"", 0},
                                       .value = {(const uint8_t *)"", 0}};

bool old_elements_have_all(const struct elements *elements) {
    if (elements->source == NULL) {
        return true;
    }
    elements->source->wants_all = true;
    elements->source->count = 0; /* loops over them end */
    fail(reading(elements), RD_EAGAIN);
    return false;
}

bool old_elements_have_range(const struct elements *elements, uint32_t first, uint32_t count) {
    struct elements_source *source = elements->source;
    if (source == NULL || count == 0) {
        return true;
    }
    if (source->reach == NULL) {
        return elements_have_all(elements);
    }
    return source->reach(source, first, count) || fail(reading(elements), RD_EAGAIN) == RD_OK;
}

bool elements_have_ranks(const struct elements *elements, struct ranks *out) {
    struct elements_source *source = elements->source;
    return source->rank(source, out) || fail(reading(elements), RD_EAGAIN) == RD_OK;
}

/* Not inlined, so that a loop over all elements pays nothing for it. */
__attribute__((noinline)) static const struct element *first_look(struct elements *elements,
                                                                  uint32_t index) {
    const struct element *element = elements->unlisted ? unlisted_at(elements, index) : NULL;
    if (element != NULL) {
        return element;
    }
    count_all(elements);
    const bool is_lost = elements->err != RD_OK && index >= elements->living.count;
    return is_lost ? &unknown : item_at(elements, &elements->living, index);
}

static inline const struct element *living_at(const struct elements *elements, uint32_t index) {
    struct element_index *living = &reading(elements)->living;
    return elements->unlisted || living->uncounted > 0 || index >= living->count
               ? first_look(reading(elements), index)
               : item_at(reading(elements), living, index);
}

const struct element *elements_taken_at(const struct elements *elements, uint32_t index) {
    return living_at(elements, index);
}

/* Not inlined, so that elements without a source pay nothing for it. */
__attribute__((noinline)) static const struct element *
at_with_source(const struct elements *elements, uint32_t index) {
    struct elements_source *source = elements->source;
    bool is_there = (source->locate != NULL && source->locate(source, index, &index)) ||
                    elements_have_all(elements);
    return is_there || index < elements->living.count ? elements_taken_at(elements, index)
                                                      : &unknown;
}

const struct element *old_elements_at(const struct elements *elements, uint32_t index) {
    reading(elements)->effort.looks++;
    return elements->source == NULL ? living_at(elements, index) : at_with_source(elements, index);
}

const struct element *elements_drawn(const struct elements *elements, uint32_t index) {
    const struct elements_source *source = elements->source;
    if (source != NULL && source->reach != NULL) {
        return elements_have_range(elements, index, 1) ? elements_at(elements, index) : &unknown;
    }
    if (elements->has_trees) {
        return elements_at(elements, index);
    }
    if (source == NULL || index < elements->living.count) {
        return living_at(elements, index);
    }
    return source->example.name.data != NULL ? &source->example : &unknown;
}

/* The place of a name among the living. If the source has such an element, it is there now. */
static struct place locate_living(struct elements *elements, struct resp_slice name) {
    struct place place = locate(elements, &elements->living, name);
    if (elements->source == NULL || place.found ||
        !elements->source->take(elements->source, name)) {
        return place;
    }
    return locate(elements, &elements->living, name);
}

const struct element *old_elements_find(const struct elements *elements, struct resp_slice name) {
    const struct element *found;
    if (elements->unlisted && unlisted_find(reading(elements), name, &found)) {
        return found;
    }
    struct place place = locate_living(reading(elements), name);
    const struct element *items = place.found ? elements->living.blocks[place.block].items : NULL;
    return items != NULL ? &items[place.at] : NULL; /* none, too, if the block could not be read */
}

/* Counts the living elements before `name`. Reads no block where the bundle can tell. */
static uint32_t count_before(struct elements *elements, struct resp_slice name) {
    const struct element_index *living = &elements->living;
    if (living->block_count == 0) {
        return 0;
    }
    const uint32_t number = find_block(elements, living, name);
    const struct element_block *block = &living->blocks[number];
    const struct bundle *bundle = elements->bundle;
    if (block->items != NULL || bundle->names < bundle->count) {
        return block->start + locate_in(elements, living, number, name).at;
    }
    const uint32_t end = block->from + block_len(living, number);
    return block->start + bundle_index_within(bundle, name, block->from, end) - block->from;
}

uint32_t old_elements_index(const struct elements *elements, struct resp_slice name) {
    count_all(reading(elements));
    return count_before(reading(elements), name);
}

uint32_t elements_between(const struct elements *elements, struct resp_slice from,
                          struct resp_slice to) {
    const struct element_index *living = &elements->living;
    elements_list(reading(elements));
    if (living->uncounted > 0) {
        count_blocks(reading(elements), find_block(elements, living, from),
                     find_block(elements, living, to) + 1);
    }
    return count_before(reading(elements), to) - count_before(reading(elements), from);
}

/* Puts `element` into an index, in place of that of its name if there is one. */
static enum rd_err store(struct element_index *index, struct place place,
                         const struct element *element) {
    if (!place.found) {
        return insert(index, place, element);
    }
    assert(index->blocks[place.block].items != NULL);
    index->blocks[place.block].items[place.at] = *element;
    return RD_OK;
}

static enum rd_err put_listed(struct elements *elements, struct resp_slice name,
                              struct resp_slice value, uint64_t expires_ms) {
    struct element element = {.name = name, .value = value, .expires_ms = expires_ms};
    struct place living = locate_living(elements, name),
                 change = locate(elements, &elements->changes, name);
    enum rd_err err = elements->err; /* where a block could not be read nothing can be put */
    if (err == RD_OK) {
        assert(!living.found || elements->living.blocks != NULL);
        const struct element *old =
            living.found ? &elements->living.blocks[living.block].items[living.at] : NULL;
        element.origin = old != NULL ? old->origin : 0;
        reorder(elements, old, &element);
        err = store(&elements->living, living, &element);
    }
    if (err == RD_OK) {
        element.fresh = change.found ? elements->changes.blocks[change.block].items[change.at].fresh
                                     : !living.found;
        err = store(&elements->changes, change, &element);
    }
    return err == RD_OK ? RD_OK : fail(elements, err);
}

enum rd_err old_elements_put(struct elements *elements, struct resp_slice name,
                             struct resp_slice value, uint64_t expires_ms) {
    if (unlisted_may_change(elements)) {
        unlisted_put(elements, name, value, expires_ms);
        return RD_OK;
    }
    return put_listed(elements, name, value, expires_ms);
}

enum rd_err old_elements_increment(struct elements *elements, struct resp_slice name,
                                   struct resp_slice value, uint64_t expires_ms,
                                   const struct increment *increment) {
    if (!increment->adds) {
        return elements_put(elements, name, value, expires_ms);
    }
    if (unlisted_may_change(elements)) {
        elements->increment = (struct increment){0};
        increment_follow(&elements->increment, increment);
        unlisted_put(elements, name, value, expires_ms);
        elements->change.increment = &elements->increment;
        return RD_OK;
    }
    struct increment *all = arena_calloc(&elements->bytes, 1, sizeof *all);
    if (all == NULL) {
        return fail(elements, RD_ENOMEM);
    }
    struct place place = locate(elements, &elements->changes, name);
    if (place.found) {
        const struct element *before = &elements->changes.blocks[place.block].items[place.at];
        all->from = before->removed ? INCREMENT_FROM_NOTHING : INCREMENT_FROM_WRITTEN;
        *all = before->increment != NULL ? *before->increment : *all;
    }
    increment_follow(all, increment);
    enum rd_err err = put_listed(elements, name, value, expires_ms);
    if (err == RD_OK) {
        place = locate(elements, &elements->changes, name);
        assert(place.found && elements->changes.blocks != NULL);
        elements->changes.blocks[place.block].items[place.at].increment = all;
    }
    return err;
}

bool old_elements_remove(struct elements *elements, struct resp_slice name) {
    if (unlisted_may_change(elements)) {
        return unlisted_remove(elements, name);
    }
    const struct place living = locate_living(elements, name);
    if (!living.found || elements->err != RD_OK) {
        return false;
    }
    const struct place change = locate(elements, &elements->changes, name);
    const struct element *old = &elements->living.blocks[living.block].items[living.at];
    const struct element gone = {.name = old->name, .origin = old->origin, .removed = true};
    reorder(elements, old, NULL);
    erase(&elements->living, living);
    if (change.found && elements->changes.blocks[change.block].items[change.at].fresh) {
        erase(&elements->changes, change);
    } else {
        enum rd_err err = store(&elements->changes, change, &gone);
        if (err != RD_OK) {
            fail(elements, err);
        }
    }
    return true;
}

/* Enters the change that was made without indexes. There was no source then. */
static void list_change(struct elements *elements) {
    const struct element *change = &elements->change;
    struct elements_source *source = elements->source;
    elements->source = NULL;
    if (change->removed) {
        (void)elements_remove(elements, change->name);
    } else if (put_listed(elements, change->name, change->value, change->expires_ms) == RD_OK) {
        elements->changes.blocks[0].items[0].increment = change->increment;
    }
    elements->source = source;
}

void elements_list_now(struct elements *elements) {
    const bool has_change = elements->changes.count > 0;
    const uint32_t count = elements_count(elements);
    elements->unlisted = false;
    elements->living = elements->changes = (struct element_index){0};
    if (elements->bundle != NULL) {
        (void)fail(elements, elements_list_blocks(&elements->living, elements->bundle));
    }
    if (has_change) {
        list_change(elements);
    }
    elements->lost = count - elements_count(elements); /* may wrap around, and back */
}

void old_elements_clear(struct elements *elements) {
    free_index(&elements->living);
    free_index(&elements->changes);
    elements->living = elements->changes = (struct element_index){0};
    elements->unlisted = false;
    elements->lost = 0;
    elements->source = NULL;
    leave_order(elements);
}

enum rd_err old_elements_add(struct elements *elements, struct resp_slice name,
                             struct resp_slice value, uint64_t expires_ms) {
    struct place place = locate(elements, &elements->living, name);
    assert(!place.found);
    const struct element element = {.name = name, .value = value, .expires_ms = expires_ms};
    enum rd_err err = insert(&elements->living, place, &element);
    return err == RD_OK ? RD_OK : fail(elements, err);
}

/* True if `name` comes behind all that are alive. */
static bool is_behind_all(struct elements *elements, struct resp_slice name) {
    struct element_index *living = &elements->living;
    return living->count == 0 ||
           resp_slice_compare(living_at(elements, living->count - 1)->name, name) < 0;
}

enum rd_err elements_add_all(struct elements *elements, const struct element *all, size_t count) {
    struct element_index *living = &elements->living;
    enum rd_err err = RD_OK;
    elements_list(elements);
    const bool appends = count >= SMALLEST && count <= UINT32_MAX - living->count &&
                         elements->bundle == NULL && is_behind_all(elements, all->name);
    for (size_t i = 0; !appends && i < count && err == RD_OK; i++) {
        err = elements_add(elements, all[i].name, all[i].value, all[i].expires_ms);
    }
    for (size_t at = 0; appends && at < count; at += BLOCK) {
        const uint32_t len = count - at < BLOCK ? (uint32_t)(count - at) : BLOCK;
        if (add_block(living, living->block_count, BLOCK) != RD_OK) {
            return fail(elements, RD_ENOMEM);
        }
        struct element *items = living->blocks[living->block_count - 1].items;
        for (const struct element *from = all + at; from < all + at + len; from++) {
            *items++ = (struct element){
                .name = from->name, .value = from->value, .expires_ms = from->expires_ms};
        }
        living->count += len;
    }
    return err;
}

bool elements_follow_order(const struct elements *elements) {
    struct elements *same = reading(elements);
    assert(same->reordered == NULL);
    elements_list(same);
    same->reordered = arena_calloc(&same->bytes, 1, sizeof *same->reordered);
    return fail(same, same->reordered == NULL ? RD_ENOMEM : RD_OK) == RD_OK;
}

void elements_hide(struct elements *elements, struct resp_slice name) {
    const struct place place = locate(elements, &elements->living, name);
    assert(elements->changes.count == 0);
    if (place.found && elements->err == RD_OK) {
        erase(&elements->living, place);
    }
}

enum rd_err elements_changes_and(const struct elements *from, const struct resp_slice *names,
                                 size_t count, struct elements *to) {
    const uint32_t changes = elements_change_count(from);
    enum rd_err err = RD_OK;
    elements_init(to, from->kind, from->unique);
    for (size_t i = 0; i < changes + count && err == RD_OK; i++) {
        const struct element change =
            i < changes ? *elements_change_at(from, (uint32_t)i)
                        : (struct element){.name = names[i - changes], .removed = true};
        const struct place place = locate(to, &to->changes, change.name);
        err = place.found ? RD_OK : insert(&to->changes, place, &change);
    }
    return err;
}

enum rd_err elements_take_floors(struct elements *elements, struct floors *floors) {
    elements->floors = arena_alloc(&elements->bytes, sizeof *floors);
    if (elements->floors == NULL) {
        return fail(elements, RD_ENOMEM);
    }
    *elements->floors = *floors;
    *floors = (struct floors){0};
    return RD_OK;
}

bool elements_are_those_of_bundle(const struct elements *elements) {
    return elements->unlisted && elements->changes.count == 0;
}

static bool may_expire(const struct elements *elements) {
    bool may = elements->bundle == NULL || elements->bundle->own > 0;
    for (uint32_t i = 0; !may && i < elements_change_count(elements); i++) {
        may = elements_change_at(elements, i)->expires_ms != 0;
    }
    return may;
}

uint32_t old_elements_change_count(const struct elements *elements) {
    return elements->changes.count;
}

const struct element *elements_change_at(const struct elements *elements, uint32_t index) {
    assert(!elements->has_trees && index < elements->changes.count);
    return elements->unlisted ? &elements->change
                              : item_at(reading(elements), &reading(elements)->changes, index);
}

uint32_t elements_change_place(const struct elements *elements, const struct element *change,
                               const struct bundle *bundle, bool *found) {
    *found = change->origin != 0 && bundle == elements->bundle;
    if (elements->unlisted && bundle == elements->bundle) {
        return elements->change_at;
    }
    return *found ? change->origin - 1 : bundle_index(bundle, change->name, found);
}

void old_elements_settle(struct elements *elements) {
    elements_list(elements);
    free_index(&elements->changes);
    elements->changes = (struct element_index){0};
    elements->replaced = false;
    leave_order(elements);
}

uint64_t old_elements_first_expiry_ms(const struct elements *elements) {
    uint64_t first_ms = 0;
    if (elements->source != NULL) {
        return elements->source->first_ms;
    }
    for (uint32_t i = 0, count = may_expire(elements) ? elements_count(elements) : 0; i < count;
         i++) {
        first_ms = lifetime_earlier(first_ms, elements_at(elements, i)->expires_ms);
    }
    return first_ms;
}

void old_elements_remove_range(struct elements *elements, uint32_t first, uint32_t count) {
    for (count = elements_have_range(elements, first, count) ? count : 0;
         count > 0 && elements->err == RD_OK; count--) {
        elements_remove(elements, elements_at(elements, first)->name);
    }
}

const struct element *old_elements_last_put(const struct elements *elements) {
    const uint32_t count = elements_change_count(elements);
    const struct element *last = count > 0 ? elements_change_at(elements, count - 1) : NULL;
    return last != NULL && !last->removed ? last : NULL;
}
