/* Elements that begin as those of a bundle. See elements.h. */
#include <assert.h>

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
