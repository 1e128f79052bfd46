/* Elements that begin as those of a bundle, or as a copy of others. See elements.h. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replication/values/elements_private.h"

void elements_borrow(struct elements *elements, struct bundle *bundle, bool all) {
    struct element_index *living = &elements->living;
    assert(elements->bundle == NULL && living->count == 0 && living->block_count == 0);
    elements->bundle = bundle;
    bundle->refs++;
    if (all) {
        elements->unlisted = true;
        living->count = bundle->count;
        living->surplus = bundle->count - bundle->names;
    }
}

enum rd_err elements_hold(const struct elements *elements, struct blob *blob) {
    if (elements->held != NULL && elements->held->blob == blob) {
        return RD_OK;
    }
    struct held_blob *held = arena_alloc(&reading(elements)->bytes, sizeof *held);
    if (held == NULL) {
        return RD_ENOMEM;
    }
    *held = (struct held_blob){blob_ref(blob), elements->held};
    reading(elements)->held = held;
    return RD_OK;
}

/* Gives `to` the blocks of `from`, if that has any. Error: RD_ENOMEM. */
static enum rd_err copy_blocks(const struct element_index *from, struct element_index *to) {
    if (from->block_count == 0) {
        return RD_OK;
    }
    struct element_block *blocks = calloc(from->block_count, sizeof *blocks);
    if (blocks == NULL) {
        return RD_ENOMEM;
    }
    *to = *from;
    to->blocks = blocks;
    to->block_cap = from->block_count;
    for (uint32_t i = 0; i < from->block_count; i++) {
        blocks[i] = from->blocks[i];
        if (blocks[i].items != NULL) {
            blocks[i].items = malloc(blocks[i].cap * sizeof *blocks[i].items);
            if (blocks[i].items == NULL) {
                return RD_ENOMEM;
            }
            memcpy(blocks[i].items, from->blocks[i].items,
                   block_len(from, i) * sizeof *blocks[i].items);
        }
    }
    return RD_OK;
}

enum rd_err elements_fork(const struct elements *from, struct elements *to) {
    assert(from->source == NULL);
    elements_init(to, from->kind, from->unique);
    to->writer = from->writer;
    to->alone = from->alone;
    if (from->floors != NULL) { /* only `from` can add up its counters */
        elements_read_blocks(from);
    }
    if (from->changes.count > 0) {
        elements_list(reading(from));
    }
    if (from->bundle != NULL && from->living.count > 0) {
        elements_borrow(to, from->bundle, from->unlisted);
        to->orders = from->orders;
        to->key_hash = from->key_hash;
        to->forked = from;
    }
    return fail(to, from->err != RD_OK ? from->err : copy_blocks(&from->living, &to->living));
}
