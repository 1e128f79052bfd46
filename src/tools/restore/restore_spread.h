/* What a restore has to know of spread prefixes (replication/values/ring/spread_record.h).
 *
 * A key that is spread, or brought back, gets another stored name on other nodes. Backups that were
 * made meanwhile, or on both sides of that change, may have it under neither name. In all others
 * only the name that was current counts: the other one has a tombstone, or an outdated copy. */
#ifndef RD_TOOLS_RESTORE_RESTORE_SPREAD_H
#define RD_TOOLS_RESTORE_RESTORE_SPREAD_H

#include "tools/restore/restore.h"

#define RESTORE_SPREAD_AT_THAT_TIME                                                                \
    "at that time, so some may be missing; choose a time before or after that"

/* Checks that no selected key has moved during or between the backups of `count` states. Error,
 * with a sentence in `reason` that ends in `advice`: RD_ECONF. */
enum rd_err restore_spread_check(const struct restore *states, size_t count, const char *advice,
                                 char reason[STORE_REASON_BYTES]);

/* Checks that the cluster, whose prefixes are in restore->spread, can take all keys under their
 * stored names, and has the room that the backups had. Error as above. */
enum rd_err restore_spread_check_cluster(const struct restore *restore,
                                         char reason[STORE_REASON_BYTES]);

/* Writes to `out` (emptied first) the name under which the cluster stores a key of the backups.
 * Error: RD_ENOMEM. */
enum rd_err restore_spread_rename(const struct restore *restore, struct resp_slice key,
                                  struct buf *out);

#endif
