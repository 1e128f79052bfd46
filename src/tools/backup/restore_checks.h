/* What must hold before keys of backups are sent to a running cluster. Each function returns RD_OK,
 * or RD_ECONF and a sentence in `reason`. */
#ifndef RD_TOOLS_BACKUP_RESTORE_CHECKS_H
#define RD_TOOLS_BACKUP_RESTORE_CHECKS_H

#include "tools/backup/restore.h"
#include "tools/transfer/sender.h"

/* The backups are of different nodes of one cluster. Unless restore->force: they were made within
 * tombstone-grace of each other, and, if all keys are wanted, enough nodes have one. Warns on
 * stderr if some do not. */
enum rd_err restore_check_backups(const struct restore *restore, char reason[STORE_REASON_BYTES]);

/* How many databases the cluster has; as many as there can be, if it does not tell. */
uint64_t restore_count_databases(struct connection *connection);

/* Selects a database, after all that the sender has been given. False: it cannot, and the transfer
 * has stopped. */
bool restore_select(struct sender *sender, uint32_t database);

/* The cluster may be given all keys: it is another one than that of the backups, and empty unless
 * restore->merge. */
enum rd_err restore_check_cluster(const struct restore *restore, struct connection *connection,
                                  char reason[STORE_REASON_BYTES]);

#endif
