/* What a read-modify-write computes with: the key as a reader would see it, and what becomes of it.
 * See op_rmw.h and rmw_port.h.
 *
 * What has been computed is written in one of three ways: a string in the place of all there is; a
 * deletion of all there is; or a collection, of which only the elements that have changed take
 * notice. A string that has only been incremented, or is a counter and only gets another expiry, is
 * written like a collection (collection.h). */
#include "replication/requests/coordinator.h"
#include "replication/requests/op_rmw.h"
#include "replication/values/collection.h"
#include "replication/values/counter.h"
#include "replication/values/hll.h"
#include "replication/values/lapse.h"
#include "replication/values/lifetime.h"

/* A number that no other computation has: of this process, whose incarnation is random, and of this
 * turn. */
static uint64_t unique_number(struct coordinator *co) {
    return co->core->actors.incarnation ^ ++co->rmw.computed * UINT64_C(0x9e3779b97f4a7c15);
}

static void show_string(struct rmw *rmw, const struct object *object, const struct sibling *winner,
                        struct rmw_place *out) {
    out->version = collection_version(object, winner);
    out->value = blob_ref(winner->value);
    out->expires_ms = rmw->change.was_ms = winner->expires_ms;
    rmw->shown = blob_ref(winner->value);
}

/* The same of a basis that is a simple counter, without copying the object. Errors: as
 * counter_fold_simple. */
static enum rd_err show_simple_counter(struct rmw *rmw, uint64_t now_ms, struct rmw_place *out) {
    struct object folded = rmw->basis;
    struct sibling sum;
    const enum rd_err err = counter_fold_simple(&rmw->basis, now_ms, &sum);
    if (err != RD_OK)
        return err;
    folded.siblings = &sum;
    folded.count = 1;
    show_string(rmw, &folded, &sum, out);
    blob_unref(sum.value);
    return RD_OK;
}

/* Fills the place with the string that `basis` shows, which may be a counter. */
static enum rd_err fill_string(struct rmw *rmw, uint64_t now_ms, struct rmw_place *out) {
    if (rmw->basis.count == 1 && !rmw->counter) {
        show_string(rmw, &rmw->basis, rmw->basis.siblings, out);
        return RD_OK;
    }
    enum rd_err err = show_simple_counter(rmw, now_ms, out);
    if (err != RD_EAGAIN)
        return err;
    struct object folded = {0};
    struct object *object = rmw->counter ? &folded : &rmw->basis;
    err = rmw->counter ? object_copy(&rmw->basis, &folded) : RD_OK;
    if (err == RD_OK)
        err = counter_fold_string(&folded, now_ms);
    if (err == RD_OK)
        err = hll_join_siblings(object, now_ms);
    const struct sibling *winner = err == RD_OK ? object_winner(object, now_ms) : NULL;
    if (winner != NULL)
        show_string(rmw, object, winner, out);
    object_free(&folded);
    return err;
}

enum rd_err op_rmw_fill_place(struct coordinator *co, struct request *head, struct rmw_place *out) {
    struct rmw *rmw = head->rmw;
    uint64_t now_ms = co->core->now.wall_us / 1000;
    const struct sibling *winner = object_winner(&rmw->basis, now_ms);
    *out = (struct rmw_place){.key = request_key(head)};
    rmw->writes_back = false;
    elements_free(&rmw->elements);
    lapse_times_offer(&co->core->lapse_times, &rmw->basis, now_ms);
    enum rd_err err =
        collection_read(&rmw->basis, winner, now_ms, unique_number(co), &rmw->elements);
    if (err != RD_OK)
        return err;
    score_orders_offer(&co->core->score_orders, out->key, &rmw->elements);
    out->elements = &rmw->elements;
    rmw->elements.writer = rmw->writer;
    rmw->elements.alone = co->members->count == 1;
    rmw->change = (struct collection_change){
        .elements = &rmw->elements,
        .agreed = rmw->confirmed || (rmw->agreed && object_equal(&rmw->basis, &head->write.seen)),
        .may_ask = rmw->unasked,
        .alone = rmw->elements.alone,
        .layering = {co->core->conf.max_object_bytes, co->core->conf.more_layer_room}};
    rmw->counter = counter_is_string(&rmw->basis);
    blob_unref(rmw->shown);
    rmw->shown = NULL;
    if (winner == NULL) {
        out->history = version_name(&rmw->basis.version);
        return RD_OK;
    }
    out->written_ms = collection_written_ms(&rmw->basis, winner);
    if (winner->kind == KIND_STRING)
        return fill_string(rmw, now_ms, out);
    out->version =
        rmw->basis_digest != 0 ? rmw->basis_digest : collection_version(&rmw->basis, winner);
    out->lapsed_ms = lapse_latest_ms(&rmw->basis, now_ms);
    out->expires_ms = rmw->change.was_ms = lifetime_of_key(&rmw->basis, now_ms);
    return RD_OK;
}

/* True if an incremented string is to be written as a counter, which older releases cannot read.
 * While every home answers an ordinary string loses nothing. So only a cluster that never had an
 * older release raises its level for that, and only when a home is missing. A cluster of one node
 * has nobody whose increments could be lost. */
static bool may_count(const struct coordinator *co, const struct rmw *rmw) {
    if (rmw->change.alone && !rmw->counter)
        return false;
    return birth_level(co->birth) >= LEVEL_ELEMENTS ||
           (!rmw->heard_all && birth_level_at_founding(co->birth) >= LEVEL_ELEMENTS &&
            birth_level_possible(co->birth) >= LEVEL_ELEMENTS);
}

/* True if the place's string is to be written as a change of a counter. A later round has to
 * replace what the first one wrote. */
static bool is_about_counter(const struct coordinator *co, const struct rmw *rmw,
                             const struct rmw_place *place) {
    if (!place->changed || place->value == NULL || rmw->rounds > 0)
        return false;
    if (place->increment.adds)
        return may_count(co, rmw);
    return rmw->counter && place->value == rmw->shown &&
           place->increment.from == INCREMENT_FROM_READ;
}

/* Makes the elements say what becomes of the counter, and takes its value from the place. */
static void take_counter(struct rmw *rmw, struct rmw_place *place) {
    struct elements *elements = &rmw->elements;
    elements_clear(elements); /* not freed: other keys of a transaction may borrow its bytes */
    elements->kind = KIND_STRING;
    elements->replaced = place->increment.from != INCREMENT_FROM_READ;
    if (place->increment.adds) {
        const struct resp_slice value = {place->value->bytes, place->value->len};
        (void)elements_increment(elements, (struct resp_slice){value.data, 0}, value, 0,
                                 &place->increment);
    }
    rmw->collects = place->changed =
        place->increment.adds || place->expires_ms != rmw->change.was_ms;
    blob_unref(rmw->shown);
    rmw->shown = place->value; /* the elements borrow it */
    place->value = NULL;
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

/* True if the collection was emptied and then used as another kind, of which the key may have
 * hidden elements from a conflict. A bundle has only one kind. */
static bool changes_its_kind(const struct coordinator *co, const struct rmw *rmw) {
    if (rmw->basis.bundle != NULL || rmw->basis.count < 2)
        return false;
    const struct sibling *winner = object_winner(&rmw->basis, co->core->now.wall_us / 1000);
    return winner != NULL && winner->kind != KIND_STRING && winner->kind != rmw->elements.kind;
}

enum rd_err op_rmw_take_place(const struct coordinator *co, struct request *head,
                              struct rmw_place *place) {
    struct rmw *rmw = head->rmw;
    bool there = place->value != NULL || elements_count(&rmw->elements) > 0;
    rmw->change.expires_ms = there ? place->expires_ms : 0;
    if (place->changed && changes_its_kind(co, rmw))
        rmw->elements.replaced = true;
    rmw->collects = is_about_elements(rmw, place);
    if (is_about_counter(co, rmw, place) && elements_error(&rmw->elements) == RD_OK)
        take_counter(rmw, place);
    else if (there && place->value == NULL && !rmw->collects)
        place->changed = false; /* what was changed is as before: an EXPIRE to the same time */
    blob_unref(head->order.value);
    head->order.value = place->value;
    head->order.expires_ms = place->value != NULL ? place->expires_ms : 0;
    place->value = NULL;
    return elements_error(&rmw->elements);
}

void op_rmw_sent(struct rmw *rmw) {
    const enum kind kind = rmw->elements.kind;
    if ((!rmw->collects && rmw->issuer == 0) || op_rmw_passes_on(rmw) || kind == KIND_STREAM)
        return;
    rmw->wakes = (kind == KIND_LIST || kind == KIND_ZSET) && elements_count(&rmw->elements) > 0;
    elements_free(&rmw->elements);
    object_free(&rmw->basis);
    blob_unref(rmw->shown);
    rmw->shown = NULL;
    rmw->spent = rmw->rounds == 0; /* an earlier round may have left `met` */
}
