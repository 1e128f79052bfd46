/* Objects (object.h) that have a collection (collection/collection.h).
 *
 * Strings and elements of a key share one series of dots. The object's vector is that of its
 * strings, and covers all ranges of the collection's clock. An object without a collection stands
 * for one that has no elements, and that vector for all names; so it is never written out.
 *
 * Errors of all that take a `tree_access`: those of collection.h; then nothing has changed. */
#ifndef RD_REPLICATION_VALUES_OBJECT_ELEMENTS_H
#define RD_REPLICATION_VALUES_OBJECT_ELEMENTS_H

#include "base/prefetch.h"
#include "base/touch.h"
#include "replication/values/object.h"

/* True if not all of it is in its encoding: the rest is in the store of a replica. */
static inline bool object_has_nodes(const struct object *object) {
    return object->collection != NULL && !collection_is_whole(object->collection);
}

/* The same of a row that is known to be whole. False without memory. */
bool object_row_has_nodes(struct resp_slice row);

/* About how many bytes those take that are in this node's store. */
static inline uint64_t object_node_bytes(const struct object *object) {
    return object->collection != NULL ? collection_node_bytes(object->collection) : 0;
}

/* True if it is no copy of a key, but changes to one. */
static inline bool object_is_delta(const struct object *object) {
    return object->collection != NULL && object->collection->form == COLLECTION_DELTA;
}

/* Brings what it points to into the processor's cache, but for the bytes of its values. */
static inline void object_fetch(const struct object *object) {
    prefetch_to_read(object->version.entries);
    prefetch_to_read(object->siblings);
    if (object->collection != NULL)
        touch(object->collection, sizeof *object->collection);
}

/* True if the object knows of writes whose elements it lacks, or has lost. */
bool object_has_gaps(const struct object *object);

/* A new reference to its collection, or to the one that it stands for. Error: RD_ENOMEM. */
enum rd_err object_collection(const struct object *object, struct collection **out);

/* Takes over `collection` as the object's, whose vector must cover its clock. */
void object_set_collection(struct object *object, struct collection *collection);

/* For those who have no store; object_join is for replicas. Of collections that have nodes only one
 * is kept, so the result is exact only if it has none.
 *
 * Joins `from` into `into`: a sibling stays if both have it, or if the other side's vector does not
 * cover its dot. If one of them has a husk of it, `into` keeps what it has; of a counter the value,
 * whose life was prolonged elsewhere. `result` may be NULL. Errors: RD_ENOMEM, RD_ETOOBIG (no
 * decoder would take it), nothing changed. */
enum rd_err object_merge(struct object *into, const struct object *from,
                         struct object_merge_result *result);

/* True if `object` has all writes of `past`, or what has replaced them. False without memory. */
bool object_includes(const struct object *object, const struct object *past);

/* The end of object_join, once the collections have been joined: merges the strings, and takes over
 * `joined`, also on error. Errors: RD_ENOMEM, RD_ETOOBIG, RD_EPROTO. */
enum rd_err object_finish_join(struct object *into, const struct object *from,
                               struct collection *joined, struct object_merge_result *result);

/* As object_merge, but exact: `into` is a copy whose nodes `access` has. `result->lack` says what
 * `from` has and could not give. `result` may be NULL. */
enum rd_err object_join(struct object *into, const struct object *from,
                        const struct tree_access *access, enum gap_policy policy,
                        struct object_merge_result *result);

/* Makes `*out` (overwritten) the delta that collection_export makes, with the strings of `object`.
 * Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err object_export(const struct object *object, const struct collection *since,
                          struct object *out);

/* The same with the delta of collection_diff. */
enum rd_err object_diff(const struct object *object, const struct collection_query *query,
                        const struct tree_access *access, struct object *out, struct buf *next);

/* When the first field expires that has an expiry of its own, in wall ms; 0: none has one. */
static inline uint64_t object_first_field_expiry_ms(const struct object *object) {
    const struct collection *hash = object->collection;
    return hash == NULL || hash->form == COLLECTION_HUSK || hash->summary.own.first_ms == UINT64_MAX
               ? 0
               : hash->summary.own.first_ms;
}

#endif
