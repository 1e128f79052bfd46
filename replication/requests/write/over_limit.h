/* Which writes are refused because of a size limit (core/usage/memory_limit.h). */
#ifndef RD_REPLICATION_REQUESTS_WRITE_OVER_LIMIT_H
#define RD_REPLICATION_REQUESTS_WRITE_OVER_LIMIT_H

#include "replication/requests/common/coordinator.h"
#include "replication/values/ring/database.h"

/* True if some member is above one of its limits, and has nothing to evict. Cheap. */
static inline bool over_limit_anywhere(const struct core *core) {
    return (core->limit.cluster_state & LIMIT_ANY_FULL) != 0;
}

/* True if `member` is so for the limit of `database`. */
static inline bool over_limit_at(const struct coordinator *co, uint16_t member, uint32_t database) {
    const struct memory_limit *limit = &co->core->limit;
    const uint8_t state = peers_limit_state(co->peers, member);
    if ((state & LIMIT_FULL) != 0 && !database_set_has(&limit->usage.apart, database)) {
        return true;
    }
    return (state & LIMIT_DATABASE_FULL) != 0 &&
           database_set_has(member == MEMBER_SELF ? &limit->own_full
                                                  : &co->peers->peers[member].full_databases,
                            database);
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
        if (over_limit_at(co, homes[i - 1], database_selected(key))) {
            return true;
        }
    }
    return false;
}

#endif
