/* From a view to a place, and from a place to a new object. See draft.h. */
#include "replication/owner/draft.h"

#include "replication/owner/oplog.h"
#include "replication/replica/new_object.h"
#include "replication/values/counter.h"
#include "replication/values/delta.h"
#include "replication/values/elements_tree.h"
#include "replication/values/hll.h"
#include "replication/values/lapse.h"
#include "replication/values/lifetime.h"
#include "replication/values/object_upgrade.h"
#include "replication/values/page.h"
#include "replication/values/stream.h"

#define SHORT_ROW_BYTES 400 /* about twice the shortest delta of a collection */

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
static enum rd_err show_simple_counter(struct draft *draft, const struct object *strings,
                                       uint64_t now_ms) {
    struct object folded = *strings;
    struct sibling sum;
    const enum rd_err err = counter_fold_simple(strings, now_ms, &sum);
    if (err != RD_OK)
        return err;
    folded.siblings = &sum;
    folded.count = 1;
    show_string(draft, &folded, &sum);
    blob_unref(sum.value);
    return RD_OK;
}

/* Fills the place with the string that the basis shows, which may be a counter. */
static enum rd_err open_string(struct draft *draft, const struct object *strings, uint64_t now_ms) {
    if (strings->count == 1 && !draft->is_counter) {
        show_string(draft, strings, strings->siblings);
        return RD_OK;
    }
    enum rd_err err = show_simple_counter(draft, strings, now_ms);
    if (err != RD_EAGAIN)
        return err;
    struct object folded = {0};
    err = object_copy(strings, &folded);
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

static enum rd_err read_old_elements(struct draft *draft, struct core *core, uint64_t unique) {
    const uint64_t now_ms = core->now.wall_us / 1000;
    lapse_times_offer(&core->lapse_times, &draft->basis, now_ms);
    const enum rd_err err = row_elements_read(&draft->basis, object_winner(&draft->basis, now_ms),
                                              now_ms, unique, &draft->elements);
    if (err == RD_OK)
        score_orders_offer(&core->score_orders, draft->place.key, &draft->elements);
    return err;
}

static enum rd_err open_elements(struct draft *draft, uint64_t unique) {
    const struct draft_setting *setting = &draft->setting;
    struct core *core = setting->core;
    enum rd_err err =
        draft->has_trees ? object_upgrade(&draft->basis) : read_old_elements(draft, core, unique);
    if (err != RD_OK)
        return err;
    if (draft->has_trees)
        err = elements_open(&draft->basis, &setting->access, core->now.wall_us / 1000, unique,
                            &draft->elements);
    draft->place.elements = &draft->elements;
    draft->elements.writer = setting->writer;
    draft->elements.alone = setting->is_alone;
    draft->change =
        (struct row_change){.elements = &draft->elements,
                            .alone = draft->elements.alone,
                            .layering = {core->conf.max_object_bytes, core->conf.more_layer_room}};
    return err;
}

static enum rd_err show_collection(struct draft *draft, uint64_t now_ms) {
    const struct collection *stored = draft->basis.collection;
    struct rmw_place *place = &draft->place;
    place->version = draft->digest;
    place->expires_ms = draft->change.was_ms =
        collection_expires_ms(elements_collection(&draft->elements));
    draft->was_count = elements_count(&draft->elements);
    if (!collection_has_expired_part(stored, now_ms))
        return RD_OK;
    struct collection_reader reader;
    collection_read(stored, &draft->setting.access, &reader);
    draft->is_purged = collection_has_nodes(stored);
    return collection_lapsed_ms(&reader, now_ms, &place->lapsed_ms);
}

/* Fills the place with what the basis shows. */
static enum rd_err show(struct draft *draft) {
    const uint64_t now_ms = draft->setting.core->now.wall_us / 1000;
    struct rmw_place *place = &draft->place;
    struct object strings = draft->basis;
    strings.collection = NULL;
    const bool has_elements =
        draft->basis.collection != NULL && elements_count(&draft->elements) > 0;
    const struct sibling *winner = object_winner(has_elements ? &draft->basis : &strings, now_ms);
    draft->is_counter = counter_is_string(&strings);
    place->use = draft->setting.use;
    if (winner != NULL)
        place->use.used_ms = most(place->use.used_ms, object_written_ms(&draft->basis, winner));
    if (has_elements)
        return show_collection(draft, now_ms);
    if (winner == NULL) {
        place->history = version_name(&draft->basis.version);
        return RD_OK;
    }
    if (winner->kind == KIND_STRING)
        return open_string(draft, &strings, now_ms);
    place->version =
        draft->digest != 0 ? draft->digest : object_version_name(&draft->basis, winner);
    place->lapsed_ms = lapse_latest_ms(&draft->basis, now_ms);
    place->expires_ms = draft->change.was_ms = lifetime_of_key(&draft->basis, now_ms);
    return RD_OK;
}

static enum rd_err note_lack(struct draft *draft, enum rd_err err, uint64_t unique) {
    if (!replica_lacks_nodes(err))
        return err;
    draft_open_absent(draft, unique);
    draft->lacks_nodes = true;
    return RD_OK;
}

enum rd_err draft_show(struct draft *draft, uint64_t unique) {
    const enum rd_err err = open_elements(draft, unique);
    return note_lack(draft, err == RD_OK ? show(draft) : err, unique);
}

enum rd_err draft_open(struct draft *draft, const struct working_set *keys, bool with_overlay,
                       struct node_meter *meter, uint64_t unique) {
    const struct working_key *key = draft->key;
    struct core *core = keys->co->core;
    draft->is_page = page_is_key(draft->place.key);
    const enum rd_err err =
        working_set_view(keys, key, with_overlay, &draft->basis, &draft->digest);
    if (err != RD_OK)
        return note_lack(draft, err, unique);
    draft->has_trees =
        draft->basis.collection != NULL || birth_level(keys->co->birth) >= LEVEL_TREES;
    draft->setting = (struct draft_setting){
        .core = core,
        .access = working_key_access(keys, key),
        .writer = new_object_writer(core, key->is_hint ? key->row : NULL),
        .is_alone = keys->co->members->count == 1,
        .is_damaged = replica_is_damaged(key->row),
        .has_seen = key->reading != NULL && !object_is_empty(&key->reading->seen)};
    node_meter_attach(meter, &draft->metered, &draft->setting.access);
    (void)memory_limit_find_use(&core->limit, draft->place.key, core->now.wall_us / 1000,
                                &draft->setting.use);
    return draft_show(draft, unique);
}

bool draft_lacks_nodes(const struct draft *draft) {
    return draft->lacks_nodes || (object_has_nodes(&draft->basis) &&
                                  replica_lacks_nodes(elements_error(&draft->elements)));
}

void draft_read_ahead(const struct draft *draft, const struct working_set *keys, uint64_t count) {
    const struct tree_access access = working_key_access(keys, draft->key);
    struct collection_reader reader;
    if (!object_has_nodes(&draft->basis))
        return;
    collection_read(draft->basis.collection, &access, &reader);
    collection_load_ahead(&reader, count);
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
    if (draft->made != NULL) {
        object_free(&draft->made->object);
        blob_unref(draft->made->row);
        blob_unref(draft->made->delta);
        free(draft->made);
    }
}

void draft_open_absent(struct draft *draft, uint64_t unique) {
    draft_close(draft);
    draft->shown = NULL;
    draft->place = (struct rmw_place){.key = draft->place.key, .elements = &draft->elements};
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
    return draft->has_trees || birth_level(birth) >= LEVEL_ELEMENTS ||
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
    elements_clear(elements);    /* not freed: other keys of a transaction may borrow its bytes */
    elements->has_trees = false; /* parts and floors are written by row_elements_write */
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
    if (draft->has_trees || draft->basis.bundle != NULL || draft->basis.count < 2)
        return false;
    const struct sibling *winner = object_winner(&draft->basis, now_ms);
    return winner != NULL && winner->kind != KIND_STRING && winner->kind != draft->elements.kind;
}

enum rd_err draft_conclude(struct draft *draft, const struct birth *birth) {
    struct rmw_place *place = &draft->place;
    if (draft->made != NULL)
        return RD_OK;
    draft->writes = draft->adopts || draft->conversion != NULL;
    if (!place->changed) {
        draft->change.expires_ms = draft->change.was_ms;
        draft->collects = draft->is_purged && !draft->adopts;
        draft->writes |= draft->collects;
        return elements_error(&draft->elements);
    }
    const bool is_there = place->value != NULL || elements_count(&draft->elements) > 0;
    draft->change.expires_ms = is_there ? place->expires_ms : 0;
    if (changes_its_kind(draft, draft->setting.core->now.wall_us / 1000))
        draft->elements.replaced = true;
    draft->collects = is_about_elements(draft);
    if (is_about_counter(draft, birth) && elements_error(&draft->elements) == RD_OK)
        take_counter(draft);
    else if (is_there && place->value == NULL && !draft->collects)
        place->changed = false; /* what was changed is as before: an EXPIRE to the same time */
    const bool has_something_to_delete =
        draft->basis.count > 0 || draft->basis.collection != NULL || draft->setting.is_damaged;
    draft->writes =
        draft->collects || (place->changed && (place->value != NULL || has_something_to_delete));
    return elements_error(&draft->elements);
}

/* Consumers must be able to work a stream off, and a field to get an expiry. */
static bool adds_elements(const struct elements *elements) {
    if (elements->kind == KIND_STREAM)
        return stream_has_grown(elements);
    if (elements->has_trees)
        return elements_have_additions(elements);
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
    if (draft->adopts && draft->adopted.collection != NULL)
        return LEVEL_TREES;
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

/* Increments are plain values on a single node. */
static enum rd_err list_changes(const struct draft *draft, struct arena *arena,
                                struct ormap_write *out, bool *has_increments) {
    struct ormap_change *changes = NULL;
    const enum rd_err err = elements_list_changes(&draft->elements, arena, &changes, &out->count);
    for (size_t i = 0; err == RD_OK && i < out->count; i++) {
        if (changes[i].kind == ORMAP_INCREMENT && draft->change.alone)
            changes[i].kind = ORMAP_PUT;
        *has_increments |= changes[i].kind == ORMAP_INCREMENT;
    }
    out->changes = changes;
    return err;
}

/* An element is never cut, so it must fit a row and a frame as a string does. */
static bool has_long_element(const struct ormap_write *write, uint64_t most_bytes) {
    for (size_t i = 0; i < write->count; i++) {
        const struct ormap_change *change = &write->changes[i];
        if ((change->kind == ORMAP_PUT || change->kind == ORMAP_INCREMENT) &&
            change->name.len + change->value.len > most_bytes)
            return true;
    }
    return false;
}

/* A collection that is or was empty begins anew, and so loses its EXPIREs. */
static enum rd_err describe_change(const struct draft *draft, const struct draft_making *making,
                                   struct arena *arena, struct collection_change *out) {
    const struct elements *elements = &draft->elements;
    const struct collection *stored = draft->basis.collection;
    const bool has_hidden = stored != NULL && (stored->summary.kinds & 1u << KIND_HIDDEN) != 0;
    const bool is_empty = draft->was_count == 0 || elements_count(elements) == 0;
    struct ormap_write *write = &out->write;
    bool has_increments = false;
    *out = (struct collection_change){.kind = elements->kind, .access = draft->setting.access};
    write->clears = elements->replaced || (is_empty && !has_hidden);
    write->key_expires_ms = draft->change.expires_ms;
    write->sets_expiry =
        !write->clears && (is_empty || draft->change.expires_ms != draft->change.was_ms);
    write->is_agreed = draft->standing.is_agreed;
    const enum rd_err err = list_changes(draft, arena, write, &has_increments);
    if (err == RD_OK && has_long_element(write, draft->setting.core->conf.max_object_bytes))
        return RD_ETOOLARGE;
    if (has_increments && making->log != NULL && draft->standing.missing == 0)
        write->stable_counter =
            most(oplog_first_counter_after(making->log, making->stored_by_all, draft->key), 1) - 1;
    return err;
}

static enum rd_err change_object(const struct draft *draft, const struct draft_making *making,
                                 struct key_change *out) {
    const struct working_key *key = draft->key;
    const bool writes_trees =
        draft->collects && draft->has_trees && draft->elements.kind != KIND_STRING;
    const bool converts = draft->conversion != NULL;
    const struct tree_access access =
        draft->adopts || converts ? draft->setting.access : TREE_ACCESS_ONE_LEAF;
    struct collection_change trees;
    if (converts)
        trees = (struct collection_change){.access = access, .conversion = draft->conversion};
    struct arena arena = {0};
    const struct change change = {.value = draft->place.value,
                                  .elements =
                                      draft->collects && !writes_trees ? &draft->change : NULL,
                                  .collection = writes_trees || converts ? &trees : NULL,
                                  .adopted = draft->adopts ? &draft->adopted : NULL,
                                  .access = &access,
                                  .expires_ms = draft->change.expires_ms,
                                  .hint = key != NULL && key->is_hint ? key->row : NULL,
                                  .actor = draft->setting.actor,
                                  .computed = true,
                                  .logged = making->is_logged,
                                  .behind_stamp = draft->after_stamp,
                                  .age_us = making->age_us};
    enum rd_err err = writes_trees ? describe_change(draft, making, &arena, &trees) : RD_OK;
    if (err == RD_OK)
        err = new_object_make(draft->setting.core, &change, &out->object, &out->dot);
    out->first_counter = version_get(&draft->basis.version, &out->dot.actor) + 1;
    arena_free(&arena);
    return err;
}

/* A collection that has just got nodes is sent with all that it had before, and so is one that
 * other replicas' answers have gone into: neither need be in this node's row. A short one is sent
 * whole unless that is much longer, since a follower need not join it then. */
static enum rd_err make_collection_delta(const struct draft *draft, struct key_change *out) {
    const struct collection *since = draft->basis.collection;
    if (out->has_nodes && (!collection_has_nodes(since) || draft->setting.has_seen))
        since = NULL;
    if (!out->has_nodes &&
        (since == NULL || collection_has_nodes(since) || out->object.collection->base == NULL ||
         out->row->len < SHORT_ROW_BYTES))
        return RD_OK;
    const enum rd_err err = key_change_export(out, since, &out->delta);
    if (err == RD_OK && !out->has_nodes && 2 * (size_t)out->delta->len > out->row->len) {
        blob_unref(out->delta);
        out->delta = NULL;
    }
    return err;
}

/* Fills all of a zeroed `*out` but its key. */
static enum rd_err build(struct draft *draft, const struct draft_making *making,
                         struct key_change *out) {
    const bool writes = draft->writes;
    out->base_digest = draft->digest;
    out->form = writes ? FORM_WHOLE : FORM_DIGEST;
    out->wakes = find_wakes(draft);
    enum rd_err err = object_copy(&draft->basis, &out->object);
    if (err == RD_OK && writes)
        err = change_object(draft, making, out);
    if (err == RD_OK)
        err = key_change_describe(out);
    draft->lacks_nodes = replica_lacks_nodes(err);
    if (err != RD_OK || !writes || draft->change.alone)
        return err;
    if (out->object.collection != NULL)
        err = make_collection_delta(draft, out);
    else if (!draft->adopts && out->digest != draft->digest)
        out->delta = delta_make(&draft->basis, &out->object);
    if (out->delta != NULL)
        out->form = FORM_DELTA;
    return err;
}

enum rd_err draft_make(struct draft *draft, const struct working_set *keys,
                       const struct draft_making *making, struct key_change *out) {
    struct working_key *key = draft->key;
    struct core *core = keys->co->core;
    const bool is_made = draft->made != NULL;
    *out = is_made ? *draft->made : (struct key_change){0};
    free(draft->made);
    draft->made = NULL;
    out->name = blob_ref(key->name);
    out->key = key;
    key->refs++;
    if (draft->writes && object_is_empty(&draft->basis) &&
        replica_is_crowded(working_set_replica(keys, key), key->row))
        return RD_ECROWDED;
    if (is_made)
        return RD_OK;
    if (draft->writes)
        remember_dots(core, key);
    if (draft->adopts && replica_has_forgotten(core, key->row, &draft->adopted.version))
        core_begin_incarnation(core); /* replicas that are lost may know later dots */
    return build(draft, making, out);
}

struct actor draft_choose_actor(const struct draft *draft, const struct draft_making *making) {
    const struct working_key *key = draft->key;
    const struct change change = {.hint = key->is_hint ? key->row : NULL,
                                  .logged = making->is_logged};
    remember_dots(draft->setting.core, key);
    return new_object_actor(draft->setting.core, &change, &draft->basis);
}

enum rd_err draft_make_ahead(struct draft *draft, const struct draft_making *making) {
    const enum rd_err err = draft_conclude(draft, NULL);
    if (err != RD_OK)
        return err;
    draft->made = calloc(1, sizeof *draft->made);
    return draft->made != NULL ? build(draft, making, draft->made) : RD_ENOMEM;
}
