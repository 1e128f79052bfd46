/* From a row of release 0.2.0 (old_row.h) to one of today's layout.
 *
 * The result depends on nothing but the row, so all replicas make the same of it. Each element
 * keeps its dot, stamp and expiries, so two rows can be translated first and merged afterwards.
 * - The collection is one leaf, however long. Its clock has the object's vector and EXPIREs.
 * - The part of a counter becomes an increment by its sum, less what had been removed of it.
 * - Markers and links to pages become hidden entries (hidden.h).
 * - Strings stay as they are. If there are any, so do the EXPIREs and floors that they go by.
 *
 * One thing is lost: a row no longer says how much it has removed of a part that it does not have.
 * If the part's writer had not heard of that, and went on with it, those increments count again. */
#ifndef RD_COMPAT_TRANSLATE_H
#define RD_COMPAT_TRANSLATE_H

#include "base/blob.h"
#include "compat/old_row.h"

/* Makes `*out`, a new reference, of a row that old_row_has_elements. The result is valid, whatever
 * the row was: it may be decoded as a trusted one. Errors: as in old_row.h. */
enum rd_err old_row_translate(struct resp_slice row, struct blob **out);

#endif
