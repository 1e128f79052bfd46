/* What must hold before keys of backups are sent to a running cluster. Each function returns RD_OK,
 * or RD_ECONF and a sentence in `reason`. */
#ifndef RD_TOOLS_RESTORE_RESTORE_CHECKS_H
#define RD_TOOLS_RESTORE_RESTORE_CHECKS_H

#include "tools/restore/restore.h"

/* The backups are of different nodes of one cluster. Unless restore->force: they were made within
 * tombstone-grace of each other, and, if all keys are wanted or some are to be deleted, enough
 * nodes have one. Warns on stderr if some do not. `*may_lack_keys`: not enough do. A history has
 * been checked when it was opened. */
enum rd_err restore_check_backups(const struct restore *restore, bool *may_lack_keys,
                                  char reason[STORE_REASON_BYTES]);

/* What makes a cluster that has or had the keys equal to the backups. */
#define RESTORE_ANEW "--prefix '' --db all --flush"

/* How many databases the cluster has; as many as there can be, if it does not tell. */
uint64_t restore_count_databases(struct connection *connection);

/* The cluster may be given all keys: it is another one than that of the backups, and empty unless
 * restore->merge. */
enum rd_err restore_check_cluster(const struct restore *restore, struct connection *connection,
                                  char reason[STORE_REASON_BYTES]);

#endif
