/* Deltas: what a write has changed, sent in place of the whole object to a replica that has the
 * one before. A replica that has another one says so, and is sent all of it.
 *
 * These are the bytes of a long string that have changed (SETBIT, SETRANGE, APPEND, BITFIELD,
 * PFADD). They are found by comparing the two values, so it does not matter which command or script
 * made the change. Collections have deltas of their own (collection.h).
 */
#ifndef RD_REPLICATION_VALUES_DELTA_H
#define RD_REPLICATION_VALUES_DELTA_H

#include "replication/values/object.h"

/* Shorter strings are always sent whole. */
#define DELTA_LEAST_STRING_BYTES 4096

/* Says how `to` differs from `from`, of which a write has made it. Returns a new reference; NULL if
 * that saves less than half, or there is no memory for it. */
struct blob *delta_make(const struct object *from, const struct object *to);

/* True if these bytes are a delta, and no encoded object. */
bool delta_is(struct resp_slice bytes);

/* Makes `*out` (overwritten) of `old` and `delta`. Errors: RD_EAGAIN (the delta is about another
 * object: all of the new one is needed), RD_EPROTO, RD_ENOMEM, RD_ETOOBIG. */
enum rd_err delta_patch(const struct object *old, struct resp_slice delta, struct object *out);

#endif
