/* A *bulk* frame is an OWNERS frame with a large message, or with one that must follow that
 * (owner/common/bulk_lanes.h). Links keep bulk frames in order, and let other frames pass them.
 *
 * It has one more field than the form in wire.c. Only links look at that: nodes of all releases
 * ignore fields that they do not know. */
#ifndef RD_REPLICATION_CORE_BULK_FRAME_H
#define RD_REPLICATION_CORE_BULK_FRAME_H

#include <stdint.h>

#include "base/blob.h"

/* Makes `*out` (a new reference) around `messages`, which are borrowed, and are not copied if they
 * have room (blob_wrap). `time_ms`: as in any OWNERS frame. Errors: RD_ENOMEM, RD_ETOOBIG. */
enum rd_err bulk_frame_encode(struct blob *messages, uint64_t time_ms, struct blob **out);

/* True if an encoded frame is one. */
bool bulk_frame_is(const struct blob *frame);

#endif
