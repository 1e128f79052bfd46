/* Patches (row_patch.h) between objects: what a write has changed in a long string, or in a
 * collection without nodes. A replica that has the row before it is sent only the patch. One that
 * has another row says so, and is sent all of the new one. */
#ifndef RD_REPLICATION_VALUES_PATCH_OBJECT_PATCH_H
#define RD_REPLICATION_VALUES_PATCH_OBJECT_PATCH_H

#include "replication/values/object.h"

/* Finds the patch from the row of `old` to `row`, which is that of `now`. It compares them, so it
 * does not matter which command has made the change. Returns a new reference. NULL: it saves less
 * than half, the row is too short for one, or memory has run out. */
struct blob *object_patch_make(const struct object *old, const struct object *now,
                               const struct blob *row);

/* Makes the new row, a reference, and its object (overwritten) of `old` and a patch that may be any
 * bytes. Errors: RD_EAGAIN (it is no patch of that object), RD_ENOMEM. */
enum rd_err object_patch_apply(const struct object *old, struct resp_slice patch, struct blob **row,
                               struct object *out);

/* ---- in plain writes ------------------------------------------------------------------------- */

/* A WRITE has the patch of a string as a *delta*: behind a byte that tells it from an object.
 * Returns a new reference. NULL: so is `patch`, or memory has run out. */
struct blob *object_patch_to_delta(const struct blob *patch);

/* True if these bytes are such a delta, or the patch of that of a collection (delta_patch.h). */
bool object_patch_is_delta(struct resp_slice bytes);

/* Makes `*out` (overwritten) of `old` and either. `access`: to the nodes of `old`. Errors:
 * RD_EPROTO (it is neither), and those of object_patch_apply; RD_EAGAIN also if a node is not at
 * hand. */
enum rd_err object_patch_apply_delta(const struct object *old, const struct tree_access *access,
                                     struct resp_slice delta, struct object *out);

#endif
