/* A value for `spread_of` of a client_request that is not the number of one database. */
#ifndef RD_REPLICATION_CORE_SCAN_SCOPE_H
#define RD_REPLICATION_CORE_SCAN_SCOPE_H

#include "replication/values/ring/database.h"

/* The spread keys of all databases, and the keys of database 0. */
#define SCAN_SCOPE_SPREAD_OR_NOT DATABASE_MOST

/* True if a scan of database 0 with this `spread_of` wants a stored key that has no whole head. */
static inline bool scan_scope_has(uint32_t spread_of, struct resp_slice key) {
    return database_spread_of(key) == spread_of || spread_of == SCAN_SCOPE_SPREAD_OR_NOT;
}

#endif
