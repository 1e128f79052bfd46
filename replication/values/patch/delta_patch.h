/* The delta of a collection without the long values that its receiver has already.
 *
 * A delta has all siblings of each name that it changes. HEXPIRE changes only their expiries, so
 * that is mostly the old value again. A *delta patch* leaves such values out, and names them by
 * their dots. The receiver takes them from its own tree, and has the same delta, byte for byte.
 * So only frames have these patches: nothing that is joined or stored knows of them. */
#ifndef RD_REPLICATION_VALUES_PATCH_DELTA_PATCH_H
#define RD_REPLICATION_VALUES_PATCH_DELTA_PATCH_H

#include "replication/values/object.h"

/* Makes the patch of `delta`, the encoding of an object_export, for a receiver that has the dots of
 * `known`. Returns a new reference. NULL: it saves less than half, or memory has run out. */
struct blob *delta_patch_make(struct blob *delta, const struct version *known);

/* True if these bytes begin as such a patch does, and no object. */
bool delta_patch_is(struct resp_slice bytes);

/* Makes the encoded delta, a new reference, of a patch that may be any bytes. `old`: the receiver's
 * copy, whose nodes `access` has. Decoding the result verifies its checksum. Errors: RD_ENOTFOUND
 * (it is no patch, or the copy lacks one of the values), RD_ENOMEM, and those of reading nodes. */
enum rd_err delta_patch_apply(const struct object *old, const struct tree_access *access,
                              struct resp_slice patch, struct blob **out);

#endif
