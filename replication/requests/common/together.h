/* Writes that belong together: those of one entry (owner/execution/fan_out.h). What leaves for one node in one step goes as one frame, so that it arrives as a
 * whole or not at all; who gets it merges all of it in one step, so that it is stored in one commit.
 *
 * Here only the frames: marked when they are sent, joined at the end of the step, taken apart at the other end. */
#ifndef RD_REPLICATION_REQUESTS_COMMON_TOGETHER_H
#define RD_REPLICATION_REQUESTS_COMMON_TOGETHER_H

#include "replication/core/effects.h"
#include "replication/core/wire.h"

/* So many writes are in one frame at most. */
#define TOGETHER_MOST 9000

/* Makes one frame of WRITE frames that lie one behind the other. The caller owns `*out`. Errors: as
 * wire_encode. */
enum rd_err together_frame(struct resp_slice frames, struct blob **out);

/* The frame that was sent last is one of `name` (never 0). */
void together_mark(struct effects *effects, uint64_t name);

/* Makes one frame of those that have the same name and link, in the place of the first. Without memory for it none of them leaves: frames may be
 * lost. */
void together_join(struct effects *effects);

/* Takes such a frame apart into at most TOGETHER_MOST writes, which borrow `frames`; `*out` is to be freed. Errors: RD_EPROTO, RD_ENOMEM. */
enum rd_err together_split(struct resp_slice frames, struct wire_msg **out, size_t *count);

#endif
