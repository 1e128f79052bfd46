/* Which rows of a commit the journal gets as patches; see blocks_engine.h. */
#include "store/blocks_engine.h"
#include "store/row_patch.h"
#include "store/sqlite_file.h"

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
        if (now == NULL || !row_patch_pays(now)) {
            continue;
        }
        const struct mem_row *old = memtable_find(mem, &row->at, batch_place(row));
        if (old == NULL || old->value == NULL ||
            (row->at.space != STORE_OBJECTS && !row_patch_has_grown(old->value, now))) {
            continue;
        }
        row->patch = row->delta != NULL && bundle_delta_leads(row->delta, old->value, now)
                         ? blob_ref(row->delta)
                         : row_patch_make(old->value, now);
    }
}
