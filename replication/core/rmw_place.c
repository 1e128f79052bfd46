/* What becomes of a place. See rmw_port.h. */
#include "replication/core/rmw_port.h"
#include "replication/values/elements/elements.h"

void rmw_place_change(struct rmw_place *place, const struct rmw_output *out, uint64_t now_ms) {
    const bool expired = rmw_place_expires_by(place, out, now_ms);
    if (!expired && out->increment.adds)
        increment_follow(&place->increment, &out->increment);
    else if (expired || out->value == NULL || out->value != place->value) /* else only its expiry */
        rmw_place_forget(place, expired ? NULL : out->value);
    place->changed = true;
    blob_unref(place->value);
    place->value = expired ? NULL : out->value;
    if (expired)
        blob_unref(out->value);
    if (place->elements != NULL && (expired || out->change != RMW_ELEMENTS))
        elements_clear(place->elements);
    /* What is written of it gets its name later: to those that come behind it is another one than
     * any they know. A client may take this version to a later batch, so it must differ from
     * those of other batches, too. */
    uint64_t step = place->elements != NULL ? place->elements->unique * 2 + 1 : 1;
    bool there =
        place->value != NULL || (place->elements != NULL && elements_count(place->elements) > 0);
    place->expires_ms = there ? out->expires_ms : 0;
    place->version = there ? place->version + step : 0;
    place->history += step;
    place->use.used_ms = 0;
}
