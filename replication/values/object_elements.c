/* Joins of objects that have a collection. See object_elements.h. */
#include "replication/values/object_elements.h"

bool object_row_has_nodes(struct resp_slice row) {
    struct blob lent = {.refs = 1, .len = (uint32_t)row.len, .bytes = (uint8_t *)row.data};
    struct object object = {0};
    const bool has_nodes = object_row_has_collection(row) &&
                           object_decode_blob(&lent, true, &object) == RD_OK &&
                           object_has_nodes(&object);
    object_free(&object);
    return has_nodes;
}

/* The object's vector covers the clock, so they are equal if they have as many dots. */
bool object_has_gaps(const struct object *object) {
    uint64_t dot_count = 0;
    if (object->collection == NULL)
        return false;
    for (uint32_t i = 0; i < object->version.count; i++)
        dot_count += object->version.entries[i].counter;
    return !object->collection->is_even || object->collection->dot_count != dot_count;
}

enum rd_err object_collection(const struct object *object, struct collection **out) {
    struct vector_room room;
    if (object->collection != NULL) {
        *out = collection_ref(object->collection);
        return RD_OK;
    }
    enum rd_err err = vector_of(&object->version, &room);
    if (err == RD_OK)
        err = collection_new_blank(room.vector, out);
    vector_room_free(&room);
    return err;
}

/* Without memory a blank one stays, which means the same. */
void object_set_collection(struct object *object, struct collection *collection) {
    collection_unref(object->collection);
    object->collection = collection;
    if (collection->summary.kinds != 0 || collection->form != COLLECTION_COPY)
        return;
    struct vector_room room;
    if (vector_of(&object->version, &room) == RD_OK &&
        collection_is_blank(collection, room.vector)) {
        collection_unref(collection);
        object->collection = NULL;
    }
    vector_room_free(&room);
}

/* ---- joins ----------------------------------------------------------------------------------- */

/* The decoder does not compare the slices of a delta or a backlog with the vector of their object.
 * Error: RD_EPROTO. */
static enum rd_err check_clock(const struct object *into, const struct object *from,
                               const struct ormap_slices *clock) {
    struct dot dot;
    for (size_t i = 0; i < clock->count; i++) {
        const struct resp_slice vector = clock->items[i].context.vector;
        for (size_t at = 0; at < vector.len;)
            if (dot_read(vector.data, vector.len, &at, &dot) != RD_OK ||
                !(version_covers(&from->version, &dot) || version_covers(&into->version, &dot)))
                return RD_EPROTO;
    }
    return RD_OK;
}

static uint64_t digest_of(const struct object *object) {
    return object->collection != NULL ? collection_digest(object->collection) : 0;
}

/* A new version is a change even with the same digest: its scores may have been built. */
enum rd_err object_finish_join(struct object *into, const struct object *from,
                               struct collection *joined, struct object_merge_result *result) {
    struct collection *old = into->collection;
    struct object theirs = *from;
    into->collection = theirs.collection = NULL;
    enum rd_err err = check_clock(into, from, &joined->clock);
    if (err == RD_OK)
        err = object_merge_siblings(into, &theirs, result);
    if (err != RD_OK) {
        into->collection = old;
        collection_unref(joined);
        return err;
    }
    object_set_collection(into, joined);
    result->changed |= into->collection != old;
    result->from_behind |= !object_is_delta(from) && digest_of(into) != digest_of(from);
    collection_unref(old);
    return RD_OK;
}

/* Of two copies that cannot be joined without their nodes, the one that has all writes. If neither
 * has, one that is not whole, so that readers know that they have not seen it all. */
static struct collection *choose(struct collection *ours, struct collection *theirs) {
    const bool ours_covers = ormap_slices_cover(&ours->clock, &theirs->clock);
    const bool theirs_covers = ormap_slices_cover(&theirs->clock, &ours->clock);
    if (theirs->form == COLLECTION_DELTA)
        return ours;
    if (ours_covers && theirs_covers && collection_digest(ours) != collection_digest(theirs))
        return theirs->summary.bytes < ours->summary.bytes ? theirs : ours;
    if (ours_covers || theirs_covers)
        return ours_covers ? ours : theirs;
    if (collection_is_whole(ours) != collection_is_whole(theirs))
        return collection_is_whole(ours) ? theirs : ours;
    return theirs->expiry.last_ms > ours->expiry.last_ms ? theirs : ours;
}

/* `access` NULL: as object_merge. */
static enum rd_err join(struct object *into, const struct object *from,
                        const struct tree_access *access, enum gap_policy policy,
                        struct object_merge_result *result) {
    const struct tree_access one_leaf = TREE_ACCESS_ONE_LEAF;
    struct collection *ours = NULL, *theirs = NULL, *joined = NULL;
    enum collection_lack lack = LACKS_NOTHING;
    struct object_merge_result unused;
    result = result != NULL ? result : &unused;
    enum rd_err err = object_collection(into, &ours);
    if (err == RD_OK)
        err = object_collection(from, &theirs);
    if (err == RD_OK && access == NULL && (object_has_nodes(into) || object_has_nodes(from)))
        joined = collection_ref(choose(ours, theirs));
    else if (err == RD_OK)
        err = collection_join(ours, theirs, access != NULL ? access : &one_leaf, policy, &joined,
                              &lack);
    collection_unref(ours);
    collection_unref(theirs);
    if (err == RD_OK)
        err = object_finish_join(into, from, joined, result);
    result->lack = lack;
    return err;
}

static enum rd_err merge_collections(struct object *into, const struct object *from,
                                     struct object_merge_result *result) {
    if (!object_is_empty(into) || object_is_delta(from) ||
        from->collection->roots[TREE_BACKLOG].len > 0)
        return join(into, from, NULL, GAP_IS_TAKEN, result);
    if (result != NULL)
        *result = (struct object_merge_result){.changed = true};
    object_free(into);
    return object_copy(from, into);
}

enum rd_err object_merge(struct object *into, const struct object *from,
                         struct object_merge_result *result) {
    if (object_is_empty(from)) {
        if (result != NULL) {
            *result = (struct object_merge_result){.from_behind = !object_is_empty(into)};
        }
        return RD_OK;
    }
    if (into->collection != NULL || from->collection != NULL) {
        return merge_collections(into, from, result);
    }
    return object_merge_siblings(into, from, result);
}

bool object_includes(const struct object *object, const struct object *past) {
    struct object both = {0};
    struct object_merge_result result = {0};
    const bool includes = version_descends(&object->version, &past->version) &&
                          object_copy(object, &both) == RD_OK &&
                          object_merge(&both, past, &result) == RD_OK && !result.changed;
    object_free(&both);
    return includes;
}

enum rd_err object_join(struct object *into, const struct object *from,
                        const struct tree_access *access, enum gap_policy policy,
                        struct object_merge_result *result) {
    if (into->collection == NULL && from->collection == NULL)
        return object_merge(into, from, result);
    return join(into, from, access, policy, result);
}

/* ---- deltas ---------------------------------------------------------------------------------- */

/* Takes over `delta`, unless `err` is one. */
static enum rd_err with_delta(const struct object *object, enum rd_err err,
                              struct collection *delta, struct object *out) {
    if (err != RD_OK)
        return err;
    err = object_copy(object, out);
    if (err == RD_OK)
        object_set_collection(out, delta);
    else
        collection_unref(delta);
    return err;
}

enum rd_err object_export(const struct object *object, const struct collection *since,
                          struct object *out) {
    struct collection *delta = NULL;
    if (object->collection == NULL)
        return object_copy(object, out);
    const enum rd_err err = collection_export(object->collection, since, &delta);
    return with_delta(object, err, delta, out);
}

enum rd_err object_diff(const struct object *object, const struct collection_query *query,
                        const struct tree_access *access, struct object *out, struct buf *next) {
    struct collection *delta = NULL;
    if (!object_has_nodes(object))
        return object_copy(object, out);
    const enum rd_err err = collection_diff(object->collection, query, access, &delta, next);
    return with_delta(object, err, delta, out);
}
