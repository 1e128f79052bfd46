/* redynamo-tools backup --follow: keeps the history of a cluster (cut.h) in a folder. It writes a
 * cut each second, begins new logs, and has the oldest ones deleted. */
#ifndef RD_TOOLS_HISTORY_KEEPER_H
#define RD_TOOLS_HISTORY_KEEPER_H

#include "store/common/types.h"
#include "tools/connection.h"

/* Keeps the last `keep_ms` of covered time (coverage.h) until SIGINT or SIGTERM comes, and tells on
 * stdout how that goes. Errors, with a sentence in `reason`: any. Threads may still run afterwards,
 * and use the arguments: end the process with _exit. */
enum rd_err keeper_run(const char *folder, const struct connection_options *from, uint64_t keep_ms,
                       char reason[STORE_REASON_BYTES]);

#endif
