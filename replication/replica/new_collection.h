/* What a write makes of the collection of an object, as part of new_object.h. */
#ifndef RD_REPLICATION_REPLICA_NEW_COLLECTION_H
#define RD_REPLICATION_REPLICA_NEW_COLLECTION_H

#include "replication/values/object_elements.h"

struct conversion_edit;

/* What commands have changed in a collection. All borrowed. */
struct collection_change {
    enum kind kind;
    struct ormap_write write; /* but for dot and stamp */
    bool frees_expired;       /* collection_free_expired comes first */
    uint64_t spared_ms;       /* what has expired within so long before now is not removed yet */
    struct tree_access access;
    const struct conversion_edit *conversion; /* in place of `write`, and strings stay; or NULL */
};

/* True if a writer may go on with `next` as its dot: the object has all its earlier writes. */
bool new_collection_may_continue(const struct object *object, const struct dot *next);

/* Makes the change in `copy`, which was the collection of `object` before its strings were removed,
 * and puts the result there. What has expired at `now_ms` goes first. `*dot`: the next one of the
 * writer, and afterwards the last one that it has taken. Errors: as in collection.h; the object
 * is only to be freed then, since its vector may cover the write. */
enum rd_err new_collection_write(struct object *object, struct collection *copy,
                                 const struct collection_change *change, uint64_t stamp,
                                 uint64_t now_ms, struct dot *dot);

/* The same for a change that has a `conversion` (compat/conversion.h). */
enum rd_err new_collection_convert(struct object *object, const struct collection_change *change,
                                   uint64_t stamp, struct dot *dot);

/* Gives `object`, whose strings a write with `dot` has replaced, what that write leaves of its
 * collection `copy`. `seen`: what the writer has seen, which may be the object's own
 * vector; NULL: all that the copy has, range by range. With any other `dot` is of a new actor.
 * If that leaves some of a collection with nodes, the result is only the removal, which is still
 * to be joined with the copy. Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err new_collection_remove(struct object *object, struct collection *copy,
                                  const struct version *seen, const struct dot *dot);

#endif
