/* Reads the deltas of release 0.5.0: the bytes of a long string that a write has changed, in its
 * entries and plain writes. Nothing writes them: patch/object_patch.h has taken their place. */
#ifndef RD_REPLICATION_VALUES_DELTA_H
#define RD_REPLICATION_VALUES_DELTA_H

#include "replication/values/object.h"

/* True if these bytes are a delta, and no encoded object. */
bool delta_is(struct resp_slice bytes);

/* Makes `*out` (overwritten) of `old` and `delta`. Errors: RD_EAGAIN (the delta is about another
 * object: all of the new one is needed), RD_EPROTO, RD_ENOMEM, RD_ETOOBIG. */
enum rd_err delta_patch(const struct object *old, struct resp_slice delta, struct object *out);

#endif
