/* Which rows of a commit the journal gets as patches; see blocks_engine.h. */
#include "store/blocks_engine/blocks_engine.h"
#include "store/journal/row_patch.h"
#include "store/journal/tree_patch.h"

void engine_find_patches(struct store_blocks *engine, const struct batch *batch) {
    const struct memtable *mem = &engine_active(engine)->mem;
    for (size_t i = 0; i < batch->count; i++) {
        struct batch_row *row = &batch->rows[i];
        const struct blob *now = row->now.value;
        blob_unref(row->patch); /* of an attempt that has failed */
        row->patch = NULL;
        if (now == NULL || now->len < ROW_PATCH_LEAST_BYTES) {
            continue;
        }
        const bool is_of_tree = tree_patch_applies(row->at.space, now);
        const bool may_be_string = row->at.space == STORE_OBJECTS && row_patch_pays(now);
        const struct mem_row *old =
            is_of_tree || may_be_string ? memtable_find(mem, &row->at, batch_place(row)) : NULL;
        if (old != NULL && old->value != NULL) {
            row->patch = is_of_tree ? tree_patch_make(row->at.space, old->value, now)
                                    : row_patch_make(old->value, now);
        }
    }
}
