/* Objects that become smaller. See shrink.h. */
#include "replication/replica/shrink.h"

#include "replication/values/actors.h"

#include "replication/values/lifetime.h"
#include "replication/values/object_elements.h"
#include "replication/version/hlc.h"

bool shrink_is_gone(const struct object *object, uint64_t wall_ms) {
    return !object_is_empty(object) && object_has_expired(object, wall_ms);
}

static bool has_living_dot(const struct object *object, const struct actor *actor) {
    for (uint32_t i = 0; i < object->count; i++)
        if (actor_compare(&object->siblings[i].dot.actor, actor) == 0)
            return true;
    return object->collection != NULL && collection_has_actor(object->collection, actor);
}

uint32_t shrink_idle_entries(const struct object *object) {
    uint32_t idle[2] = {0, 0};
    if (object->version.count <= object->count && object->collection == NULL)
        return 0; /* not worth a look */
    for (uint32_t i = 0; i < object->version.count; i++) {
        const struct actor *actor = &object->version.entries[i].actor;
        idle[actor->epoch > ACTORS_LOGGED] += !has_living_dot(object, actor);
    }
    return idle[0] > idle[1] ? idle[0] : idle[1];
}

static uint64_t stamp_ms(uint64_t stamp) {
    uint64_t ms = hlc_wall_ms(stamp);
    return ms == 0 ? 1 : ms;
}

/* The last expiry; 0: a sibling never expires. */
static uint64_t last_expiry_ms(const struct object *object) {
    uint64_t last = 0;
    if (!object_is_plain(object)) {
        last = lifetime_last_ms(object);
        return last == 1 ? stamp_ms(object_newest_stamp(object)) : last;
    }
    for (uint32_t i = 0; i < object->count; i++) {
        if (object->siblings[i].expires_ms == 0)
            return 0;
        if (object->siblings[i].expires_ms > last)
            last = object->siblings[i].expires_ms;
    }
    return last;
}

/* When the next value expires; if none is there that will, last_expiry_ms. The elements of a collection go together. */
static uint64_t next_expiry_ms(const struct object *object) {
    uint64_t next = 0;
    const struct sibling *only = object->count == 1 ? object->siblings : NULL;
    if (only != NULL && object->collection == NULL && only->kind == KIND_STRING &&
        (only->value != NULL || object_is_plain(object)))
        return only->expires_ms;
    if (!object_is_plain(object))
        return last_expiry_ms(object);
    for (uint32_t i = 0; i < object->count; i++)
        if (object->siblings[i].value != NULL)
            next = lifetime_earlier(next, object->siblings[i].expires_ms);
    return next != 0 ? next : last_expiry_ms(object);
}

static bool is_tombstone(const struct object *object) {
    return object->count == 0 &&
           (object->collection == NULL || collection_is_empty(object->collection));
}

uint64_t shrink_gone_ms(const struct object *object) {
    if (object_is_empty(object))
        return 0;
    return is_tombstone(object) ? stamp_ms(object->deleted_stamp) : last_expiry_ms(object);
}

/* The time of a stamp, or now if that is yet to come. */
static uint64_t past_ms(uint64_t ms, uint64_t wall_ms) {
    return ms <= wall_ms ? ms : wall_ms == 0 ? 1 : wall_ms;
}

uint64_t shrink_due_ms(const struct object *object, uint32_t n, uint64_t grace_ms,
                       uint64_t wall_ms) {
    if (is_tombstone(object))
        return object_is_empty(object) ? 0 : past_ms(shrink_gone_ms(object), wall_ms);
    uint64_t expiry = next_expiry_ms(object);
    if (object_has_gaps(object)) /* if nobody can fill them, a round of reaping closes them */
        return 1;
    uint32_t idle = object->version.count <= n ? 0 : shrink_idle_entries(object);
    if (idle <= n)
        return expiry;
    if (idle > SHRINK_CROWD * n)
        return 1;
    uint64_t crowd = past_ms(stamp_ms(object_newest_stamp(object)), wall_ms);
    return expiry > crowd && expiry - crowd <= grace_ms ? expiry : lifetime_earlier(expiry, crowd);
}

static enum rd_err add(struct version *to, const struct version_entry *entry) {
    const struct dot dot = {entry->actor, entry->counter};
    return version_advance(to, &dot);
}

enum rd_err shrink_split(const struct object *object, struct version *living,
                         struct version *idle) {
    enum rd_err err = RD_OK;
    *living = *idle = (struct version){0};
    for (uint32_t i = 0; err == RD_OK && i < object->version.count; i++) {
        const struct version_entry *entry = &object->version.entries[i];
        err = add(has_living_dot(object, &entry->actor) ? living : idle, entry);
    }
    if (err != RD_OK) {
        version_free(living);
        version_free(idle);
    }
    return err;
}

enum rd_err shrink_keep(const struct version *living, const struct version *idle,
                        const uint64_t *incarnations, size_t count, struct version *out) {
    struct version kept = {0};
    enum rd_err err = version_copy(living, &kept);
    for (size_t i = 0; err == RD_OK && i < 2 * count; i++) {
        const struct version_entry *alive = actors_find(living, incarnations[i / 2], i % 2 != 0);
        const struct version_entry *newest = actors_find(idle, incarnations[i / 2], i % 2 != 0);
        if (newest != NULL && (alive == NULL || alive->actor.epoch < newest->actor.epoch))
            err = add(&kept, newest);
    }
    if (err == RD_OK)
        *out = kept;
    else
        version_free(&kept);
    return err;
}

/* True if each entry of `kept` is one of the vector, and all living dots are covered. */
static bool fits(const struct object *object, const struct version *kept) {
    for (uint32_t i = 0; i < kept->count; i++)
        if (version_get(&object->version, &kept->entries[i].actor) != kept->entries[i].counter)
            return false;
    for (uint32_t i = 0; i < object->count; i++)
        if (!version_covers(kept, &object->siblings[i].dot))
            return false;
    for (uint32_t i = 0; object->collection != NULL && i < object->version.count; i++) {
        const struct actor *actor = &object->version.entries[i].actor;
        if (version_get(kept, actor) == 0 && collection_has_actor(object->collection, actor))
            return false;
    }
    return true;
}

static enum rd_err with_vector(struct collection *copy, const struct version *kept,
                               struct collection **out) {
    struct vector_room room;
    enum rd_err err = vector_of(kept, &room);
    if (err == RD_OK)
        err = collection_set_vector(copy, room.vector, out);
    vector_room_free(&room);
    return err;
}

enum rd_err shrink_apply(struct object *object, const struct version *kept, uint64_t wall_ms) {
    struct version copy;
    if (kept->count == 0) {
        if (!shrink_is_gone(object, wall_ms))
            return RD_EREFUSED;
        object_free(object);
        return RD_OK;
    }
    if (!fits(object, kept))
        return RD_EREFUSED;
    struct collection *shrunk = NULL;
    enum rd_err err =
        object->collection != NULL ? with_vector(object->collection, kept, &shrunk) : RD_OK;
    if (err == RD_OK)
        err = version_copy(kept, &copy);
    if (err != RD_OK) {
        collection_unref(shrunk);
        return err;
    }
    version_free(&object->version);
    object->version = copy;
    if (shrunk != NULL)
        object_set_collection(object, shrunk);
    return RD_OK;
}
