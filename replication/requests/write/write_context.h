/* Seals the contexts that clients get for their next write (values/context.h) with the cluster's
 * key, and opens those that they bring. */
#ifndef RD_REPLICATION_REQUESTS_WRITE_WRITE_CONTEXT_H
#define RD_REPLICATION_REQUESTS_WRITE_WRITE_CONTEXT_H

#include "replication/requests/common/coordinator.h"

/* Appends the token of `context`. Error: RD_ENOMEM. */
enum rd_err write_seal_context(const struct coordinator *co, const struct context *context,
                               struct resp_slice key, struct buf *out);

/* Opens the sealed context of `key` into `*out` (overwritten). Errors: as context_open. */
enum rd_err write_open_context(const struct coordinator *co, struct resp_slice sealed,
                               const struct blob *key, struct context *out);

#endif
