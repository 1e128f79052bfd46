/* What a read-modify-write computes with: the key as a reader would see it, and what becomes of it.
 * See op_rmw.h and rmw_port.h.
 *
 * What has been computed is written in one of three ways: a string in the place of all there is; a
 * deletion of all there is; or a collection, of which only the elements that have changed take
 * notice. */
#include "replication/requests/coordinator.h"
#include "replication/requests/op_rmw.h"
#include "replication/values/collection.h"
#include "replication/values/hll.h"
#include "replication/values/lifetime.h"

/* A number that no other computation has: of this process, whose incarnation is random, and of this
 * turn. */
static uint64_t unique_number(struct coordinator *co) {
    return co->core->actors.incarnation ^ ++co->rmw.computed * UINT64_C(0x9e3779b97f4a7c15);
}

enum rd_err op_rmw_fill_place(struct coordinator *co, struct request *head, struct rmw_place *out) {
    struct rmw *rmw = head->rmw;
    uint64_t now_ms = co->core->now.wall_us / 1000;
    const struct sibling *winner = object_winner(&rmw->basis, now_ms);
    *out = (struct rmw_place){.key = {head->key->bytes, head->key->len}};
    elements_free(&rmw->elements);
    enum rd_err err =
        collection_read(&rmw->basis, winner, now_ms, unique_number(co), &rmw->elements);
    if (err != RD_OK)
        return err;
    out->elements = &rmw->elements;
    rmw->elements.writer = rmw->writer;
    rmw->change = (struct collection_change){.elements = &rmw->elements};
    if (winner == NULL)
        return RD_OK;
    out->written_ms = hlc_wall_ms(winner->stamp);
    out->version = collection_version(&rmw->basis, winner);
    if (winner->kind == KIND_STRING) {
        if (hll_join_siblings(&rmw->basis, now_ms) != RD_OK)
            return RD_ENOMEM;
        out->value = blob_ref(winner->value);
        out->expires_ms = winner->expires_ms;
    } else {
        out->expires_ms = rmw->change.was_ms = lifetime_of_key(&rmw->basis, now_ms);
    }
    return RD_OK;
}

/* True if what is to be written are elements of a collection, put or removed, or its expiry. */
static bool is_about_elements(const struct rmw *rmw, const struct rmw_place *place) {
    const struct elements *elements = &rmw->elements;
    if (!place->changed || place->value != NULL)
        return false;
    if (elements->replaced)
        return elements_count(elements) > 0;
    return elements_change_count(elements) > 0 ||
           (elements_count(elements) > 0 && rmw->change.expires_ms != rmw->change.was_ms);
}

enum rd_err op_rmw_take_place(struct request *head, struct rmw_place *place) {
    struct rmw *rmw = head->rmw;
    bool there = place->value != NULL || elements_count(&rmw->elements) > 0;
    rmw->change.expires_ms = there ? place->expires_ms : 0;
    rmw->collects = is_about_elements(rmw, place);
    if (there && place->value == NULL && !rmw->collects)
        place->changed = false; /* what was changed is as before: an EXPIRE to the same time */
    blob_unref(head->order.value);
    head->order.value = place->value;
    head->order.expires_ms = place->value != NULL ? place->expires_ms : 0;
    place->value = NULL;
    return elements_error(&rmw->elements);
}
