/* Values for `spread_of` of a client_request that are not the number of one database. */
#ifndef RD_REPLICATION_CORE_SCAN_SCOPE_H
#define RD_REPLICATION_CORE_SCAN_SCOPE_H

#include "replication/values/ring/database.h"

#define SCAN_SCOPE_ALL_SPREAD DATABASE_MOST          /* the spread keys of all databases */
#define SCAN_SCOPE_SPREAD_OR_NOT (DATABASE_MOST + 1) /* these, and the keys of database 0 */

/* True if a scan of database 0 with this `spread_of` wants a stored key that has no whole head. */
static inline bool scan_scope_has(uint32_t spread_of, struct resp_slice key) {
    const uint32_t database = database_spread_of(key);
    return database == spread_of || spread_of == SCAN_SCOPE_SPREAD_OR_NOT ||
           (spread_of == SCAN_SCOPE_ALL_SPREAD && database != 0);
}

#endif
