/* Elements of a bundle, or of a new key, before they have indexes. See elements_private.h.
 *
 * Most commands look at one element and change one. So there is room for these two in the struct
 * itself, and the bundle is searched where it lies. Whoever wants more has the indexes made.
 *
 * Invariant: `seen` is filled only once, so whoever has borrowed it may look for another one. */
#include <stdlib.h>

#include "replication/values/counter.h"
#include "replication/values/elements_private.h"
#include "replication/values/page.h"

#define READ_AT_ONCE 64u
#define FEW_NAMES 256u    /* of so few, no more are read at once than the smallest block takes */
#define MANY_NAMES 16384u /* of more, it takes longer to list the blocks than to read longer ones */

/* The value of a name whose siblings are first..last-1 in the bundle. */
static struct resp_slice add_up(struct elements *elements, uint32_t first, uint32_t last) {
    static const struct floors none;
    struct counter counter = {.floors = elements->floors != NULL ? elements->floors : &none,
                              .score = elements->bundle->kind == KIND_ZSET};
    uint8_t room[AMOUNT_TEXT_BYTES];
    for (uint32_t at = first; at < last; at++) {
        struct bundle_element element;
        bundle_at(elements->bundle, at, &element);
        (void)counter_take(&counter, element.value, element.part);
    }
    struct resp_slice value = counter_value(&counter, room);
    if (value.data != room) {
        return value;
    }
    value = keep_bytes(elements, room, value.len);
    return value.len > 0 ? value : counter.shown; /* no memory: a score keeps its length */
}

uint32_t elements_read_one(struct elements *elements, uint32_t at, struct element *out) {
    const struct bundle *bundle = elements->bundle;
    const uint32_t behind = bundle_behind_name(bundle, at);
    struct bundle_element element;
    element.expires_ms = 0;
    (bundle->own == 0 ? bundle_pair : bundle_at)(bundle, at, &element);
    *out = (struct element){.name = element.name,
                            .value = element.value,
                            .expires_ms = element.expires_ms,
                            .origin = at + 1};
    if (element.part || behind > at + 1) {
        out->value = add_up(elements, at, behind);
    }
    return behind;
}

/* Has each block begin with the first sibling of a name, and leaves the counting for later. */
static void cut_at_names(struct element_index *living, const struct bundle *bundle, uint32_t each) {
    for (uint32_t at = 0; at < bundle->count; living->block_count++) {
        living->blocks[living->block_count] =
            (struct element_block){.start = at, .from = at, .uncounted = true};
        at = each < bundle->count - at ? bundle_behind_name(bundle, at + each - 1) : bundle->count;
    }
    living->uncounted = living->block_count;
    living->surplus = bundle->count - bundle->names;
}

enum rd_err elements_list_blocks(struct element_index *living, const struct bundle *bundle) {
    const uint32_t each = bundle->names <= FEW_NAMES    ? SMALLEST - 1
                          : bundle->names <= MANY_NAMES ? READ_AT_ONCE
                                                        : MOST_READ_AT_ONCE;
    const uint32_t blocks = (bundle->count + each - 1) / each;
    living->blocks = malloc(blocks * sizeof *living->blocks);
    if (living->blocks == NULL) {
        return RD_ENOMEM;
    }
    living->block_cap = blocks;
    living->count = bundle->count;
    if (bundle->names < bundle->count) {
        cut_at_names(living, bundle, each);
        return RD_OK;
    }
    for (uint32_t i = 0; i < blocks; i++) {
        living->blocks[i] = (struct element_block){.start = i * each, .from = i * each};
    }
    living->block_count = blocks;
    return RD_OK;
}

/* ---- one look, and one change ---------------------------------------------------------------- */

static const struct element *see(struct elements *elements, uint32_t at) {
    (void)elements_read_one(elements, at, &elements->seen);
    elements->has_seen = true;
    return &elements->seen;
}

/* As bundle_index. A push goes to an end of its list, which it has just looked at. Anchors and
 * summaries are at the end. */
static uint32_t place_of(const struct elements *elements, struct resp_slice name, bool *found) {
    const struct bundle *bundle = elements->bundle;
    if (elements->has_seen) {
        const uint32_t at = elements->seen.origin - 1;
        const int order = resp_slice_compare(name, elements->seen.name);
        *found = order == 0;
        if (order == 0 || at == (order < 0 ? 0 : bundle->count - 1)) {
            return at + (order > 0);
        }
    }
    *found = false;
    if (bundle == NULL) {
        return 0;
    }
    if (name.len < RESERVED_BYTES || name.data[0] != RESERVED_FIRST_BYTE) {
        return bundle_index(bundle, name, found);
    }
    const uint32_t at = bundle_index_near_end(bundle, name);
    *found = at < bundle->count && resp_slice_equal(bundle_name(bundle, at), name);
    return at;
}

bool unlisted_find(struct elements *elements, struct resp_slice name, const struct element **out) {
    bool found;
    if (elements->source != NULL) {
        return false;
    }
    if (elements->changes.count > 0 && resp_slice_equal(elements->change.name, name)) {
        *out = elements->change.removed ? NULL : &elements->change;
        return true;
    }
    if (elements->has_seen) {
        *out = &elements->seen;
        return resp_slice_equal(elements->seen.name, name);
    }
    const uint32_t at = place_of(elements, name, &found);
    *out = found ? see(elements, at) : NULL;
    return true;
}

const struct element *unlisted_at(struct elements *elements, uint32_t index) {
    if (elements->changes.count > 0 || elements->living.surplus > 0) {
        return NULL; /* indexes are not places in the bundle */
    }
    if (!elements->has_seen) {
        return see(elements, index);
    }
    return elements->seen.origin == index + 1 ? &elements->seen : NULL;
}

void unlisted_put(struct elements *elements, struct resp_slice name, struct resp_slice value,
                  uint64_t expires_ms) {
    bool found;
    const uint32_t at = place_of(elements, name, &found);
    elements->change = (struct element){.name = name,
                                        .value = value,
                                        .expires_ms = expires_ms,
                                        .origin = found ? at + 1 : 0,
                                        .fresh = !found};
    elements->change_at = at;
    elements->changes.count = 1;
    elements->living.count += !found;
    elements->unlisted = true;
}

bool unlisted_remove(struct elements *elements, struct resp_slice name) {
    bool found;
    const uint32_t at = place_of(elements, name, &found);
    if (!found) {
        return false;
    }
    elements->change = (struct element){
        .name = bundle_name(elements->bundle, at), .origin = at + 1, .removed = true};
    elements->change_at = at;
    elements->changes.count = 1;
    elements->living.count--;
    return true;
}
