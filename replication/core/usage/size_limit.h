/* The settings that limit what a node stores: `maxmemory` and `database-maxmemory`.
 *
 * Each key counts toward one limit: that of its database (database_selected), or else the *general*
 * one. */
#ifndef RD_REPLICATION_CORE_USAGE_SIZE_LIMIT_H
#define RD_REPLICATION_CORE_USAGE_SIZE_LIMIT_H

#include <stdint.h>

#include "replication/values/ring/database.h"

#define DATABASE_LIMITS_MOST 64
#define OTHER_DATABASES DATABASE_MOST /* in place of a number: all without a limit of their own */

/* The values of `maxmemory-policy`. */
enum eviction_policy {
    POLICY_NOEVICTION,
    POLICY_ALLKEYS_LRU,
    POLICY_ALLKEYS_LFU,
    POLICY_ALLKEYS_LRM,
    POLICY_ALLKEYS_RANDOM,
    POLICY_VOLATILE_LRU,
    POLICY_VOLATILE_LFU,
    POLICY_VOLATILE_LRM,
    POLICY_VOLATILE_RANDOM,
    POLICY_VOLATILE_TTL
};

struct size_limit {
    uint64_t bytes; /* 0: there is no limit */
    enum eviction_policy policy;
    uint32_t database; /* or OTHER_DATABASES */
};

/* Ordered by database. None has 0 bytes. Zeroed: there are none. */
struct database_limits {
    uint32_t count;
    struct size_limit items[DATABASE_LIMITS_MOST];
};

/* The limit of `database`, borrowed; NULL: it has none of its own. */
static inline const struct size_limit *database_limits_find(const struct database_limits *limits,
                                                            uint32_t database) {
    for (uint32_t i = 0; i < limits->count; i++) {
        if (limits->items[i].database == database) {
            return &limits->items[i];
        }
    }
    return NULL;
}

/* What a node may store in all, with a general limit of `general_bytes`; 0: any amount. */
static inline uint64_t database_limits_total(const struct database_limits *limits,
                                             uint64_t general_bytes) {
    uint64_t bytes = general_bytes;
    for (uint32_t i = 0; i < limits->count && general_bytes != 0; i++) {
        bytes += limits->items[i].bytes;
        bytes = bytes < INT64_MAX ? bytes : INT64_MAX;
    }
    return bytes;
}

/* True if keys are deleted to keep it. */
static inline bool size_limit_evicts(const struct size_limit *limit) {
    return limit->bytes != 0 && limit->policy != POLICY_NOEVICTION;
}

/* True if its policy counts how often keys are used. */
static inline bool size_limit_is_lfu(const struct size_limit *limit) {
    return limit->policy == POLICY_ALLKEYS_LFU || limit->policy == POLICY_VOLATILE_LFU;
}

#endif
