/* The limit on what a node stores (`maxmemory`), as far as requests and background work must know
 * of it. replication/eviction keeps it up to date. */
#ifndef RD_REPLICATION_CORE_MEMORY_LIMIT_H
#define RD_REPLICATION_CORE_MEMORY_LIMIT_H

#include "replication/core/key_usage.h"

/* What a node tells the others about its limit. The numbers stand in frames. */
enum limit_state {
    LIMIT_SET = 1,    /* it has one, and wants to hear which of its keys are read */
    LIMIT_EVICTS = 2, /* its policy evicts */
    LIMIT_FULL = 4    /* it is above its limit, and has nothing to evict */
};

#define LIMIT_ALL_STATES (LIMIT_SET | LIMIT_EVICTS | LIMIT_FULL)

/* Zeroed: there is none. */
struct memory_limit {
    uint64_t bytes; /* 0: there is none, and `usage` is empty */
    enum eviction_policy policy;
    struct key_usage usage;
    uint8_t own_state;     /* bits of enum limit_state */
    uint8_t cluster_state; /* those that any member has, this one included */
};

/* What OBJECT IDLETIME and OBJECT FREQ tell of a key. */
struct key_use {
    uint64_t used_ms;   /* wall time of the last read or write that is known; 0: just now */
    bool has_frequency; /* the policy counts uses */
    uint8_t frequency;
};

/* Adds to `use`, which has the time of the last write, what this node knows of `key`. Returns
 * whether it knows the key. */
static inline bool memory_limit_find_use(const struct memory_limit *limit, struct resp_slice key,
                                         uint64_t wall_ms, struct key_use *use) {
    if (limit->bytes == 0) {
        return false;
    }
    const struct key_record *record = key_usage_find(&limit->usage, key);
    use->has_frequency =
        limit->policy == POLICY_ALLKEYS_LFU || limit->policy == POLICY_VOLATILE_LFU;
    use->frequency = KEY_USAGE_FIRST_FREQUENCY;
    if (record == NULL || record->row.bytes == 0) {
        return false;
    }
    use->frequency = key_record_frequency(record, wall_ms);
    use->used_ms = record->used_ms > use->used_ms ? record->used_ms : use->used_ms;
    return true;
}

#endif
