/* The limit on what a node stores (`maxmemory`), as far as requests and background work must know
 * of it. replication/eviction keeps it up to date. */
#ifndef RD_REPLICATION_CORE_USAGE_MEMORY_LIMIT_H
#define RD_REPLICATION_CORE_USAGE_MEMORY_LIMIT_H

#include "replication/core/usage/hot_keys.h"
#include "replication/core/usage/key_usage.h"

/* What a node tells the others about its limit. The numbers stand in frames. */
enum limit_state {
    LIMIT_SET = 1,    /* it has one or counts hot keys, and wants to hear which keys are read */
    LIMIT_EVICTS = 2, /* its policy evicts */
    LIMIT_FULL = 4    /* it is above its limit, and has nothing to evict */
};

#define LIMIT_ALL_STATES (LIMIT_SET | LIMIT_EVICTS | LIMIT_FULL)

/* Zeroed: there is none. */
struct memory_limit {
    uint64_t bytes; /* 0: there is none, and `usage` is empty */
    enum eviction_policy policy;
    struct key_usage usage;
    struct hot_keys hot;   /* see memory_limit_counts_hot_keys */
    uint8_t own_state;     /* bits of enum limit_state */
    uint8_t cluster_state; /* those that any member has, this one included */
    bool is_flushed;       /* `usage` has lost a database, and the states are yet to follow */
};

/* What OBJECT IDLETIME and OBJECT FREQ tell of a key. */
struct key_use {
    uint64_t used_ms;   /* wall time of the last read or write that is known; 0: just now */
    bool has_frequency; /* the policy counts uses */
    uint8_t frequency;
};

/* True if this node uses nine tenths of its limit, or any member refuses writes. */
static inline bool memory_limit_is_near(const struct memory_limit *limit) {
    return (limit->cluster_state & LIMIT_FULL) != 0 ||
           (limit->bytes != 0 && limit->usage.bytes >= limit->bytes - limit->bytes / 10);
}

/* True if the policy counts how often keys are used. */
static inline bool memory_limit_is_lfu(const struct memory_limit *limit) {
    return limit->policy == POLICY_ALLKEYS_LFU || limit->policy == POLICY_VOLATILE_LFU;
}

/* True if it does so in `hot`, since there is no limit. */
static inline bool memory_limit_counts_hot_keys(const struct memory_limit *limit) {
    return limit->bytes == 0 && memory_limit_is_lfu(limit);
}

/* Adds to `use`, which has the time of the last write, what this node knows of `key`. Returns
 * whether it knows the key. */
static inline bool memory_limit_find_use(const struct memory_limit *limit, struct resp_slice key,
                                         uint64_t wall_ms, struct key_use *use) {
    if (limit->own_state == 0) {
        return false;
    }
    use->has_frequency = memory_limit_is_lfu(limit);
    if (limit->bytes == 0) {
        use->frequency = hot_keys_frequency(&limit->hot, key, wall_ms);
        return use->frequency > 0;
    }
    const struct key_record *record = key_usage_find(&limit->usage, key);
    use->frequency = KEY_USAGE_FIRST_FREQUENCY;
    if (record == NULL || record->row.bytes == 0) {
        return false;
    }
    use->frequency = key_record_frequency(record, wall_ms);
    use->used_ms = record->used_ms > use->used_ms ? record->used_ms : use->used_ms;
    return true;
}

#endif
