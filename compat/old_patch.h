/* The changes to a packed row (old_row.h) that a journal of release 0.2.0 has in place of a row. */
#ifndef RD_COMPAT_OLD_PATCH_H
#define RD_COMPAT_OLD_PATCH_H

#include "base/blob.h"
#include "resp/slice.h"

/* Makes `*out`, a new reference, the row that `patch` makes of `old`. It is an old row again, byte
 * for byte what was stored, since the next patch names it by its checksum. Errors: RD_ECORRUPT (it
 * is no patch, or one of another row), RD_ENOMEM, RD_ETOOBIG. */
enum rd_err old_patch_apply(const struct blob *old, struct resp_slice patch, struct blob **out);

#endif
