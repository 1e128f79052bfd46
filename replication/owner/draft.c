/* From a view to a place, and from a place to a new object. See draft.h. */
#include "replication/owner/draft.h"

#include "replication/replica/new_object.h"
#include "replication/values/counter.h"
#include "replication/values/delta.h"
#include "replication/values/hll.h"
#include "replication/values/lapse.h"
#include "replication/values/lifetime.h"
#include "replication/values/page.h"
#include "replication/values/stream.h"

/* ---- opening --------------------------------------------------------------------------------- */

static void show_string(struct draft *draft, const struct object *object,
                        const struct sibling *winner) {
    draft->place.version = object_version_name(object, winner);
    draft->place.value = blob_ref(winner->value);
    draft->place.expires_ms = draft->change.was_ms = winner->expires_ms;
    draft->shown = blob_ref(winner->value);
}

/* The same of a basis that is a simple counter, without copying the object. Errors: as
 * counter_fold_simple. */
static enum rd_err show_simple_counter(struct draft *draft, uint64_t now_ms) {
    struct object folded = draft->basis;
    struct sibling sum;
    const enum rd_err err = counter_fold_simple(&draft->basis, now_ms, &sum);
    if (err != RD_OK)
        return err;
    folded.siblings = &sum;
    folded.count = 1;
    show_string(draft, &folded, &sum);
    blob_unref(sum.value);
    return RD_OK;
}

/* Fills the place with the string that the basis shows, which may be a counter. */
static enum rd_err open_string(struct draft *draft, uint64_t now_ms) {
    if (draft->basis.count == 1 && !draft->is_counter) {
        show_string(draft, &draft->basis, draft->basis.siblings);
        return RD_OK;
    }
    enum rd_err err = show_simple_counter(draft, now_ms);
    if (err != RD_EAGAIN)
        return err;
    struct object folded = {0};
    err = object_copy(&draft->basis, &folded);
    if (err == RD_OK && draft->is_counter)
        err = counter_fold_string(&folded, now_ms);
    if (err == RD_OK)
        err = hll_join_siblings(&folded, now_ms);
    const struct sibling *winner = err == RD_OK ? object_winner(&folded, now_ms) : NULL;
    if (winner != NULL)
        show_string(draft, &folded, winner);
    object_free(&folded);
    return err;
}

static enum rd_err open_elements(struct draft *draft, const struct coordinator *co,
                                 const struct sibling *winner, uint64_t unique) {
    struct core *core = co->core;
    const struct working_key *key = draft->key;
    const uint64_t now_ms = core->now.wall_us / 1000;
    lapse_times_offer(&core->lapse_times, &draft->basis, now_ms);
    const enum rd_err err =
        row_elements_read(&draft->basis, winner, now_ms, unique, &draft->elements);
    if (err != RD_OK)
        return err;
    score_orders_offer(&core->score_orders, draft->place.key, &draft->elements);
    draft->place.elements = &draft->elements;
    draft->elements.writer = new_object_writer(core, key->is_hint ? key->row : NULL);
    draft->elements.alone = co->members->count == 1;
    draft->change = (struct row_change){
        .elements = &draft->elements,
        .alone = draft->elements.alone,
        .layering = {core->conf.max_object_bytes, core->conf.more_layer_room}};
    return RD_OK;
}

enum rd_err draft_open(struct draft *draft, const struct working_set *keys, bool with_overlay,
                       uint64_t unique) {
    const uint64_t now_ms = keys->co->core->now.wall_us / 1000;
    struct rmw_place *place = &draft->place;
    place->key = working_key_name(draft->key);
    draft->is_page = page_is_key(place->key);
    enum rd_err err =
        working_set_view(keys, draft->key, with_overlay, &draft->basis, &draft->digest);
    if (err != RD_OK)
        return err;
    const struct sibling *winner = object_winner(&draft->basis, now_ms);
    err = open_elements(draft, keys->co, winner, unique);
    if (err != RD_OK)
        return err;
    draft->is_counter = counter_is_string(&draft->basis);
    place->use.used_ms = winner != NULL ? object_written_ms(&draft->basis, winner) : 0;
    (void)memory_limit_find_use(&keys->co->core->limit, place->key, now_ms, &place->use);
    if (winner == NULL) {
        place->history = version_name(&draft->basis.version);
        return RD_OK;
    }
    if (winner->kind == KIND_STRING)
        return open_string(draft, now_ms);
    place->version = draft->digest != 0 ? draft->digest : object_version_name(&draft->basis, winner);
    place->lapsed_ms = lapse_latest_ms(&draft->basis, now_ms);
    place->expires_ms = draft->change.was_ms = lifetime_of_key(&draft->basis, now_ms);
    return RD_OK;
}

bool draft_exists(const struct draft *draft) {
    return draft->place.value != NULL || elements_count(draft->place.elements) > 0;
}

void draft_close(struct draft *draft) {
    if (draft->change.elements != NULL)
        elements_free(&draft->elements);
    blob_unref(draft->place.value);
    blob_unref(draft->shown);
    object_free(&draft->basis);
    if (draft->adopts)
        object_free(&draft->adopted);
}

void draft_open_absent(struct draft *draft, uint64_t unique) {
    draft_close(draft);
    draft->shown = NULL;
    draft->place =
        (struct rmw_place){.key = working_key_name(draft->key), .elements = &draft->elements};
    draft->change = (struct row_change){.elements = &draft->elements};
    elements_init(&draft->elements, KIND_STRING, unique);
}

/* ---- concluding ------------------------------------------------------------------------------ */

/* True if an incremented string is to be written as a counter, which older releases cannot read.
 * While every home answers an ordinary string loses nothing. So only a cluster that never had an
 * older release raises its level for that, and only when a home is missing. A cluster of one node
 * has nobody whose increments could be lost. */
static bool may_count(const struct draft *draft, const struct birth *birth) {
    if (draft->change.alone && !draft->is_counter)
        return false;
    return birth_level(birth) >= LEVEL_ELEMENTS ||
           (draft->standing.missing != 0 && birth_level_at_founding(birth) >= LEVEL_ELEMENTS &&
            birth_level_possible(birth) >= LEVEL_ELEMENTS);
}

/* True if the place's string is to be written as a change of a counter. */
static bool is_about_counter(const struct draft *draft, const struct birth *birth) {
    const struct rmw_place *place = &draft->place;
    if (!place->changed || place->value == NULL)
        return false;
    if (place->increment.adds)
        return may_count(draft, birth);
    return draft->is_counter && place->value == draft->shown &&
           place->increment.from == INCREMENT_FROM_READ;
}

/* Makes the elements say what becomes of the counter, and takes its value from the place. */
static void take_counter(struct draft *draft) {
    struct elements *elements = &draft->elements;
    struct rmw_place *place = &draft->place;
    elements_clear(elements); /* not freed: other keys of a transaction may borrow its bytes */
    elements->kind = KIND_STRING;
    elements->replaced = place->increment.from != INCREMENT_FROM_READ;
    if (place->increment.adds) {
        const struct resp_slice value = {place->value->bytes, place->value->len};
        (void)elements_increment(elements, (struct resp_slice){value.data, 0}, value, 0,
                                 &place->increment);
    }
    draft->collects = place->changed =
        place->increment.adds || place->expires_ms != draft->change.was_ms;
    blob_unref(draft->shown);
    draft->shown = place->value; /* the elements borrow it */
    place->value = NULL;
}

/* True if what is to be written are elements of a collection, put or removed, or its expiry. */
static bool is_about_elements(const struct draft *draft) {
    const struct elements *elements = &draft->elements;
    if (!draft->place.changed || draft->place.value != NULL)
        return false;
    if (elements->replaced)
        return elements_count(elements) > 0;
    return elements_change_count(elements) > 0 ||
           (elements_count(elements) > 0 && draft->change.expires_ms != draft->change.was_ms);
}

/* True if the collection was emptied and then used as another kind, of which the key may have
 * hidden elements from a conflict. A bundle has only one kind. */
static bool changes_its_kind(const struct draft *draft, uint64_t now_ms) {
    if (draft->basis.bundle != NULL || draft->basis.count < 2)
        return false;
    const struct sibling *winner = object_winner(&draft->basis, now_ms);
    return winner != NULL && winner->kind != KIND_STRING && winner->kind != draft->elements.kind;
}

enum rd_err draft_conclude(struct draft *draft, const struct coordinator *co) {
    struct rmw_place *place = &draft->place;
    draft->writes = draft->adopts;
    if (!place->changed)
        return elements_error(&draft->elements);
    const bool is_there = place->value != NULL || elements_count(&draft->elements) > 0;
    draft->change.expires_ms = is_there ? place->expires_ms : 0;
    if (changes_its_kind(draft, co->core->now.wall_us / 1000))
        draft->elements.replaced = true;
    draft->collects = is_about_elements(draft);
    if (is_about_counter(draft, co->birth) && elements_error(&draft->elements) == RD_OK)
        take_counter(draft);
    else if (is_there && place->value == NULL && !draft->collects)
        place->changed = false; /* what was changed is as before: an EXPIRE to the same time */
    const bool has_something_to_delete =
        draft->basis.count > 0 || replica_is_damaged(draft->key->row);
    draft->writes =
        draft->collects || (place->changed && (place->value != NULL || has_something_to_delete));
    return elements_error(&draft->elements);
}

/* Consumers must be able to work a stream off, and a field to get an expiry. */
static bool adds_elements(const struct elements *elements) {
    if (elements->kind == KIND_STREAM)
        return stream_has_grown(elements);
    for (uint32_t i = 0; i < elements_change_count(elements); i++) {
        const struct element *change = elements_change_at(elements, i);
        if (!change->removed && !reserved_is(change->name) &&
            (change->fresh || change->expires_ms == 0))
            return true;
    }
    return false;
}

/* A string that only gets another expiry is written with the value that was read. */
bool draft_adds_data(const struct draft *draft) {
    if (draft->collects)
        return adds_elements(&draft->elements);
    return draft->adopts || (draft->place.value != NULL && draft->place.value != draft->shown);
}

enum level draft_level(const struct draft *draft) {
    const bool is_plain = draft->adopts ? object_is_plain(&draft->adopted) : !draft->collects;
    return is_plain ? level_of_key(working_key_name(draft->key)) : LEVEL_ELEMENTS;
}

/* ---- the new object -------------------------------------------------------------------------- */

static enum change_wakes find_wakes(const struct draft *draft) {
    const struct elements *elements = &draft->elements;
    if (!draft->collects || elements_count(elements) == 0)
        return WAKES_NOBODY;
    if (elements->kind == KIND_LIST || elements->kind == KIND_ZSET)
        return WAKES_ONE;
    return elements->kind == KIND_STREAM && stream_has_grown(elements) ? WAKES_ALL : WAKES_NOBODY;
}

/* Others may know of dots of this node that its row has lost. */
static void remember_dots(struct core *core, const struct working_key *key) {
    const struct object *held = replica_held(key->row);
    if (!key->is_hint && key->reading != NULL &&
        replica_has_forgotten(core, key->row, &key->reading->seen.version))
        core_renew_names(core, held, &key->reading->seen);
}

static enum rd_err change_object(const struct draft *draft, const struct working_set *keys,
                                 const struct draft_making *making, struct key_change *out) {
    const struct working_key *key = draft->key;
    struct core *core = keys->co->core;
    const struct change change = {.value = draft->place.value,
                                  .elements = draft->collects ? &draft->change : NULL,
                                  .adopted = draft->adopts ? &draft->adopted : NULL,
                                  .expires_ms = draft->change.expires_ms,
                                  .hint = key->is_hint ? key->row : NULL,
                                  .computed = true,
                                  .logged = making->is_logged,
                                  .behind_stamp = draft->after_stamp,
                                  .age_us = making->age_us};
    if (object_is_empty(&draft->basis) &&
        replica_is_crowded(working_set_replica(keys, key), key->row))
        return RD_ECROWDED;
    remember_dots(core, key);
    if (draft->adopts && replica_has_forgotten(core, key->row, &draft->adopted.version))
        core_begin_incarnation(core); /* replicas that are lost may know later dots */
    return new_object_make(core, &change, &out->object, &out->dot);
}

enum rd_err draft_make(struct draft *draft, const struct working_set *keys,
                       const struct draft_making *making, struct key_change *out) {
    const bool writes = draft->writes;
    *out = (struct key_change){.name = blob_ref(draft->key->name),
                               .key = draft->key,
                               .base_digest = draft->digest,
                               .digest = draft->digest,
                               .form = writes ? FORM_WHOLE : FORM_DIGEST,
                               .wakes = find_wakes(draft)};
    draft->key->refs++;
    enum rd_err err = object_copy(&draft->basis, &out->object);
    if (err == RD_OK && writes)
        err = change_object(draft, keys, making, out);
    if (err == RD_OK)
        err = object_encode_blob(&out->object, &out->row);
    if (err != RD_OK || !writes)
        return err;
    out->digest = object_digest(&out->object);
    if (!draft->adopts && !draft->change.alone && out->digest != draft->digest)
        out->delta = delta_make(&draft->basis, &out->object);
    if (out->delta != NULL)
        out->form = FORM_DELTA;
    return RD_OK;
}
