/* What of an object can still be read, and what may go: expiry, husks, last-write-wins. See
 * object.h. */
#include "replication/values/lifetime.h"

/* ---- last-write-wins ------------------------------------------------------------------------- */

/* EXPIREs and parts stay. */
uint32_t object_keep_newest(struct object *object) {
    const uint32_t before = object->count;
    bool has_value = false;
    object->count = 0;
    for (uint32_t i = 0; i < before; i++) {
        const struct sibling sibling = object->siblings[i];
        const bool is_value = sibling_is_value(&sibling);
        if (is_value && has_value)
            blob_unref(sibling.value);
        else
            object->siblings[object->count++] = sibling;
        has_value |= is_value;
    }
    return before - object->count;
}

/* ---- husks ----------------------------------------------------------------------------------- */

bool object_prolongs_husk(const struct object *object, const struct sibling *husk) {
    if (object_is_plain(object))
        return false;
    const struct lifetimes lifetimes = lifetimes_of(object);
    return lifetime_has_grown(&lifetimes, husk);
}

/* Those of a counter go together. */
static uint32_t make_husks_of_all(struct object *object, uint64_t wall_ms) {
    uint32_t made = 0;
    bool has_origins = false;
    if (!object_has_expired(object, wall_ms))
        return 0;
    const struct lifetimes lifetimes = lifetimes_of(object);
    for (uint32_t i = 0; i < object->count; i++) {
        struct sibling *sibling = &object->siblings[i];
        has_origins |= sibling->origin != 0;
        if (sibling->value != NULL && sibling->kind != KIND_TTL)
            sibling->key_expires_ms = lifetime_freed_ms(&lifetimes, sibling);
    }
    for (uint32_t i = 0; i < object->count; i++) {
        struct sibling *sibling = &object->siblings[i];
        if (sibling->value == NULL || sibling->kind == KIND_TTL)
            continue;
        /* A value may have expired by an EXPIRE beside it. Below level 7 only a part can be a husk
         * without an expiry of its own. */
        if (has_origins && !sibling->part)
            sibling->origin = sibling_origin(sibling);
        else
            sibling->part |= sibling->expires_ms == 0;
        blob_unref(sibling->value);
        sibling->value = NULL;
        made++;
    }
    return made;
}

/* Without memory for it the elements stay. */
static uint32_t make_husk_of_collection(struct object *object, uint64_t wall_ms) {
    struct collection *copy = object->collection, *husk = NULL;
    if (!object_has_expired(object, wall_ms))
        return 0;
    if (copy->form == COLLECTION_COPY && copy->summary.kinds != 0 &&
        copy->roots[TREE_BACKLOG].len == 0 &&
        collection_reduce(copy, COLLECTION_HUSK, &husk) == RD_OK) {
        collection_unref(copy);
        object->collection = husk;
    }
    return (husk != NULL) + make_husks_of_all(object, wall_ms);
}

uint32_t object_make_husks(struct object *object, uint64_t wall_ms) {
    uint32_t made = 0;
    if (object->collection != NULL) {
        return make_husk_of_collection(object, wall_ms);
    }
    if (!object_is_plain(object)) {
        return make_husks_of_all(object, wall_ms);
    }
    for (uint32_t i = 0; i < object->count; i++) {
        struct sibling *sibling = &object->siblings[i];
        if (sibling->value == NULL || !sibling_expired(sibling, wall_ms)) {
            continue;
        }
        blob_unref(sibling->value);
        sibling->value = NULL;
        made++;
    }
    return made;
}

/* ---- what can be read ------------------------------------------------------------------------ */

/* Of several strings the newest counts only; of parts each. */
static const struct sibling *winner_of_mixed(const struct object *object, uint64_t wall_ms) {
    struct lifetimes lifetimes = lifetimes_of(object);
    bool met_string = false;
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *sibling = &object->siblings[i];
        bool is_string = sibling_is_value(sibling);
        bool beaten = is_string && met_string;
        met_string |= is_string;
        if (sibling->kind != KIND_TTL && !beaten && !lifetime_is_over(&lifetimes, sibling, wall_ms))
            return sibling;
    }
    return NULL;
}

/* True if a string, of which none is alive, has expired after the element with that stamp. */
static bool string_expired_after(const struct object *object, uint64_t stamp) {
    const struct lifetimes lifetimes = lifetimes_of(object);
    for (const struct sibling *at = object->siblings; at < object->siblings + object->count; at++)
        if (at->kind == KIND_STRING)
            return at->stamp >= stamp &&
                   !expiry_passed(lifetime_ms(&lifetimes, at), hlc_wall_ms(stamp) + EXPIRY_LAG_MS);
    return false;
}

bool object_hides_older_type(const struct object *object, uint64_t wall_ms) {
    const struct collection *collection = object->collection;
    if (object->count == 0 || collection == NULL || !ormap_slices_use_spans(&collection->clock))
        return false;
    const struct sibling *string = winner_of_mixed(object, wall_ms);
    if (collection_is_alive(collection, wall_ms))
        return string == NULL && string_expired_after(object, collection->summary.newest_stamp);
    return string != NULL &&
           collection_expired_after(collection, string->stamp, sibling_written_ms(string));
}

static const struct sibling *winner_beside_collection(const struct object *object,
                                                      uint64_t wall_ms) {
    static const struct sibling of_kind[] = {
        [KIND_HASH].kind = KIND_HASH,     [KIND_SET].kind = KIND_SET,
        [KIND_ZSET].kind = KIND_ZSET,     [KIND_LIST].kind = KIND_LIST,
        [KIND_STREAM].kind = KIND_STREAM, [KIND_JSON].kind = KIND_JSON,
        [KIND_BLOOM].kind = KIND_BLOOM};
    const struct collection *collection = object->collection;
    if (object->count > 0 && object_hides_older_type(object, wall_ms))
        return NULL;
    const struct sibling *string = object->count > 0 ? winner_of_mixed(object, wall_ms) : NULL;
    if (!collection_is_alive(collection, wall_ms) ||
        !kind_is_collection(collection->summary.newest_kind) ||
        (string != NULL && string->stamp >= collection->summary.newest_stamp))
        return string;
    return &of_kind[collection->summary.newest_kind];
}

const struct sibling *object_winner(const struct object *object, uint64_t wall_ms) {
    if (object->collection != NULL) {
        return winner_beside_collection(object, wall_ms);
    }
    if (!object_is_plain(object)) {
        return winner_of_mixed(object, wall_ms);
    }
    bool there = object->count > 0 && !sibling_expired(&object->siblings[0], wall_ms);
    return there ? &object->siblings[0] : NULL;
}

bool object_has_expired(const struct object *object, uint64_t wall_ms) {
    struct lifetimes lifetimes = {.count = 0};
    if (object->collection != NULL && collection_is_alive(object->collection, wall_ms)) {
        return false;
    }
    if (!object_is_plain(object)) {
        lifetimes = lifetimes_of(object);
    }
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *sibling = &object->siblings[i];
        if (sibling->kind != KIND_TTL && !lifetime_is_over(&lifetimes, sibling, wall_ms)) {
            return false;
        }
    }
    return true;
}

uint64_t lifetime_of_key(const struct object *object, uint64_t wall_ms) {
    const struct sibling *winner =
        object->collection != NULL ? object_winner(object, wall_ms) : NULL;
    if (winner != NULL && winner->kind != KIND_STRING)
        return collection_expires_ms(object->collection);
    struct lifetimes lifetimes = lifetimes_of(object);
    for (uint32_t i = 0; i < lifetimes.count; i++)
        if (!lifetime_has_span(lifetimes.ttls[i]) &&
            !expiry_passed(lifetimes.ttls[i]->key_expires_ms, wall_ms))
            return lifetimes.ttls[i]->key_expires_ms;
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *sibling = &object->siblings[i];
        if (sibling->kind == KIND_STRING && !lifetime_is_over(&lifetimes, sibling, wall_ms))
            return lifetime_ms(&lifetimes, sibling);
    }
    return 0;
}
