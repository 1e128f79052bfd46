/* redynamo-tools restore --flush: deletes the keys that a restore of named keys selects, so that
 * none remains which was created after the backup. */
#ifndef RD_TOOLS_BACKUP_RESTORE_FLUSH_H
#define RD_TOOLS_BACKUP_RESTORE_FLUSH_H

#include "tools/backup/restore.h"

/* Deletes them, under the names that they are to be restored to, and says how many there were.
 * Errors, with a sentence in `reason`: RD_EREFUSED; some keys may have been deleted then. */
enum rd_err restore_flush(const struct restore *restore, char reason[STORE_REASON_BYTES]);

#endif
