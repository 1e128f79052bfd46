/* Elements that begin as those of a bundle, or as a copy of others. See elements.h. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replication/values/elements_private.h"

#define READ_AT_ONCE 64u
#define FEW_NAMES 256u    /* of so few, no more are read at once than the smallest block takes */
#define MANY_NAMES 16384u /* of more, it takes longer to list the blocks than to read longer ones */

/* Has each block begin with the first sibling of a name, and leaves the counting for later. */
static void cut_at_names(struct element_index *living, const struct bundle *bundle, uint32_t each) {
    for (uint32_t at = 0; at < bundle->count; living->block_count++) {
        living->blocks[living->block_count] =
            (struct element_block){.start = at, .from = at, .uncounted = true};
        at = each < bundle->count - at ? behind_name(bundle, at + each - 1) : bundle->count;
    }
    living->uncounted = living->block_count;
    living->surplus = bundle->count - bundle->names;
}

enum rd_err elements_borrow(struct elements *elements, struct bundle *bundle, bool all) {
    struct element_index *living = &elements->living;
    assert(elements->bundle == NULL && living->count == 0 && living->block_count == 0);
    elements->bundle = bundle;
    bundle->refs++;
    if (!all) {
        return RD_OK;
    }
    const uint32_t each = bundle->names <= FEW_NAMES    ? SMALLEST - 1
                          : bundle->names <= MANY_NAMES ? READ_AT_ONCE
                                                        : MOST_READ_AT_ONCE;
    const uint32_t blocks = (bundle->count + each - 1) / each;
    living->blocks = malloc(blocks * sizeof *living->blocks);
    if (living->blocks == NULL) {
        return fail(elements, RD_ENOMEM);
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

enum rd_err elements_fork(const struct elements *from, struct elements *to) {
    const struct element_index *old = &from->living;
    assert(from->source == NULL);
    elements_init(to, from->kind, from->unique);
    to->writer = from->writer;
    if (old->block_count == 0) {
        return RD_OK;
    }
    struct element_block *blocks = calloc(old->block_count, sizeof *blocks);
    if (blocks == NULL) {
        return fail(to, RD_ENOMEM);
    }
    if (from->bundle != NULL) {
        (void)elements_borrow(to, from->bundle, false);
    }
    if (from->floors != NULL) { /* only `from` can add up its counters */
        elements_read_blocks(from);
    }
    to->living = *old;
    to->living.blocks = blocks;
    to->living.block_cap = old->block_count;
    for (uint32_t i = 0; i < old->block_count; i++) {
        blocks[i] = old->blocks[i];
        if (blocks[i].items != NULL) {
            blocks[i].items = malloc(blocks[i].cap * sizeof *blocks[i].items);
            if (blocks[i].items == NULL) {
                return fail(to, RD_ENOMEM);
            }
            memcpy(blocks[i].items, old->blocks[i].items,
                   block_len(old, i) * sizeof *blocks[i].items);
        }
    }
    if (from->changes.count == 0) { /* an order goes by the bundle and the changes */
        to->orders = from->orders;
        to->key_hash = from->key_hash;
    }
    return fail(to, from->err);
}
