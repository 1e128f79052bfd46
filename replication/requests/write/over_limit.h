/* Which writes are refused because of `maxmemory` (core/usage/memory_limit.h). */
#ifndef RD_REPLICATION_REQUESTS_WRITE_OVER_LIMIT_H
#define RD_REPLICATION_REQUESTS_WRITE_OVER_LIMIT_H

#include "replication/requests/common/coordinator.h"
#include "replication/values/ring/database.h"

/* True if some member is above its limit, and has nothing to evict. Cheap. */
static inline bool over_limit_anywhere(const struct core *core) {
    return (core->limit.cluster_state & LIMIT_FULL) != 0;
}

/* True if a write that adds data to `key` is to be refused, since one of its home replicas is. The
 * texts of scripts are always taken: a script may be what deletes keys. */
static inline bool over_limit_refuses(const struct coordinator *co, uint16_t partition,
                                      struct resp_slice key) {
    uint16_t homes[PREFLIST_MAX_N];
    if (database_of(key) == DATABASE_SCRIPTS) {
        return false;
    }
    for (size_t i = placement_near(co->placement, partition, homes); i > 0; i--) {
        if ((peers_limit_state(co->peers, homes[i - 1]) & LIMIT_FULL) != 0) {
            return true;
        }
    }
    return false;
}

#endif
