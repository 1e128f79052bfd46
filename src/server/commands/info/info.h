/* INFO: what the server says about itself, in Redis's sections. */
#ifndef RD_SERVER_COMMANDS_INFO_INFO_H
#define RD_SERVER_COMMANDS_INFO_INFO_H

#include "base/buf.h"
#include "base/err.h"
#include "resp/slice.h"

struct server;

/* Appends the sections named by `names` (any case; none: the default ones; also "default", "all", "everything"), in the fixed order. `keys`: how many the
 * keyspace section is to show. Error: RD_ENOMEM. */
enum rd_err info_write(struct server *server, const struct resp_slice *names, size_t count,
                       uint64_t keys, struct buf *out);

#endif
