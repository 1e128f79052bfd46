/* What becomes of a place. See rmw_port.h. */
#include "replication/core/rmw_port.h"
#include "replication/values/elements/elements.h"

/* With the expiry that it already has, a key lives through that millisecond. */
static bool expires_at_once(const struct rmw_place *place, uint64_t expires_ms, uint64_t now_ms) {
    return expires_ms != 0 &&
           (expires_ms < now_ms || (expires_ms == now_ms && place->expires_ms != now_ms));
}

void rmw_place_change(struct rmw_place *place, const struct rmw_update *update, uint64_t now_ms) {
    const bool expired = expires_at_once(place, update->expires_ms, now_ms);
    if (!expired && update->increment.adds)
        increment_follow(&place->increment, &update->increment);
    else if (expired || update->value == NULL ||
             update->value != place->value) /* else only its expiry */
        rmw_place_forget(place, expired ? NULL : update->value);
    place->changed = true;
    blob_unref(place->value);
    place->value = expired ? NULL : update->value;
    if (expired)
        blob_unref(update->value);
    if (place->elements != NULL && (expired || update->change != RMW_ELEMENTS))
        elements_clear(place->elements);
    /* What is written of it gets its name later: to those that come behind it is another one than
     * any they know. A client may take this version to a later batch, so it must differ from
     * those of other batches, too. */
    uint64_t step = place->elements != NULL ? place->elements->unique * 2 + 1 : 1;
    bool there =
        place->value != NULL || (place->elements != NULL && elements_count(place->elements) > 0);
    place->expires_ms = there ? update->expires_ms : 0;
    place->version = there ? place->version + step : 0;
    place->history += step;
    place->use.used_ms = 0;
}
