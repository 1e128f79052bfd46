/* Which rows of a commit the journal gets as patches; see blocks_engine.h. */
#include "store/blocks_engine.h"
#include "store/row_patch.h"
#include "store/tree_patch.h"

/* Of rows that are no part of a tree. */
static struct blob *patch_of(const struct batch_row *row, const struct blob *old) {
    const struct blob *now = row->now.value;
    if (row->at.space != STORE_OBJECTS && !row_patch_has_grown(old, now)) {
        return NULL;
    }
    return row->delta != NULL && bundle_delta_leads(row->delta, old, now)
               ? blob_ref(row->delta)
               : row_patch_make(old, now);
}

void engine_find_patches(struct store_blocks *engine, const struct batch *batch) {
    const struct memtable *mem = &engine_active(engine)->mem;
    if (engine->format_level == 0) { /* release 0.1.0 can still open the folder */
        return;
    }
    for (size_t i = 0; i < batch->count; i++) {
        struct batch_row *row = &batch->rows[i];
        const struct blob *now = row->now.value;
        blob_unref(row->patch); /* of an attempt that has failed */
        row->patch = NULL;
        if (now == NULL || now->len < ROW_PATCH_LEAST_BYTES) {
            continue;
        }
        const bool is_of_tree = tree_patch_applies(row->at.space, now);
        const struct mem_row *old = is_of_tree || row_patch_pays(now)
                                        ? memtable_find(mem, &row->at, batch_place(row))
                                        : NULL;
        if (old != NULL && old->value != NULL) {
            row->patch = is_of_tree ? tree_patch_make(row->at.space, old->value, now)
                                    : patch_of(row, old->value);
        }
    }
}
