/* Finds out, before a store is opened, whether some of its files have been deleted or emptied.
 * Opening would create them again, and the node would serve without the writes that they held.
 *
 * The write-ahead log of the sqlite engine has a check of its own: sqlite_synced.h. */
#ifndef RD_STORE_DIRECTORY_MISSING_H
#define RD_STORE_DIRECTORY_MISSING_H

#include "base/err.h"
#include "store/common/conf.h"

/* Checks the store in `dir`, which this process must not have open. An empty directory passes, and
 * so does whatever a crash may leave. Missing journals pass, with a line on stderr, if the table is
 * marked as damaged. Error: RD_ECORRUPT, with a sentence in `reason`. */
enum rd_err missing_check(const char *dir, enum store_engine engine,
                          char reason[STORE_REASON_BYTES]);

#endif
