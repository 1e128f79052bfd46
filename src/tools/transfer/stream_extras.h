/* What only Redis 8.6 and later can hold of a stream: the settings and records of XADD ... IDMP,
 * and which entries XNACK has released. The export writes the stream without them, so that every
 * server takes it, and then commands that add them. */
#ifndef RD_TOOLS_TRANSFER_STREAM_EXTRAS_H
#define RD_TOOLS_TRANSFER_STREAM_EXTRAS_H

#include "base/buf.h"
#include "resp/slice.h"

/* True if the payload is that of a stream which may have some. */
bool stream_extras_are_in(struct resp_slice payload);

/* Appends the payload without them to `plain`. Released entries stay pending there, with the
 * consumer whose name is empty. Appends the commands for the key `name` to `commands`, in the
 * protocol of Redis. No command can add a record whose entry has been deleted. Errors: as
 * rdb_restore_elements. */
enum rd_err stream_extras_split(struct resp_slice name, struct resp_slice payload,
                                struct buf *plain, struct buf *commands);

#endif
