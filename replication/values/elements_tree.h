/* Elements (elements.h) that are read from the trees of a collection (collection/collection.h).
 *
 * A node that is not in memory makes elements_error RD_EAGAIN: what was computed is to be thrown
 * away, and computed again when the source has the node. */
#ifndef RD_REPLICATION_VALUES_ELEMENTS_TREE_H
#define RD_REPLICATION_VALUES_ELEMENTS_TREE_H

#include "replication/values/object.h"

/* Makes `*out` (overwritten) the elements that a reader sees of `object` at `now_ms`: none, if it
 * shows a string or nothing. What has expired is purged from a private version first. Borrows
 * `access->source` until elements_free, which is due also after an error. `unique`: as in
 * elements_init. Errors: as in collection.h. */
enum rd_err elements_open(const struct object *object, const struct tree_access *access,
                          uint64_t now_ms, uint64_t unique, struct elements *out);

/* That version; NULL if there are no elements in it. Borrowed until elements_free. */
const struct collection *elements_collection(const struct elements *elements);

/* Its trees; or NULL likewise. */
const struct collection_reader *elements_reader(const struct elements *elements);

/* True if an element has been put, other than to give one that was there an expiry. */
bool elements_have_additions(const struct elements *elements);

/* True if all that has changed is that members were put into a set which has them, and all of
 * whose members expire together. */
bool elements_have_only_repeated_members(const struct elements *elements);

/* Lists what has changed, for collection_write. All lies in `arena`, or is borrowed until
 * elements_free. After elements_clear (`replaced`) these are all elements. Only elements
 * that were opened have removals of ranges, of which the two ends are read. Errors: as in
 * collection.h. */
enum rd_err elements_list_changes(const struct elements *elements, struct arena *arena,
                                  struct ormap_change **changes, size_t *count);

/* True if the write of the element with that index, or an earlier write of the same actor, may have
 * put others that are missing. */
bool elements_is_behind_gap(const struct elements *elements, uint32_t index);

#endif
