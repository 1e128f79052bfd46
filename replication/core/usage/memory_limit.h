/* The limits on what a node stores (size_limit.h), as far as requests and background work must know
 * of them. replication/eviction keeps them up to date. */
#ifndef RD_REPLICATION_CORE_USAGE_MEMORY_LIMIT_H
#define RD_REPLICATION_CORE_USAGE_MEMORY_LIMIT_H

#include "replication/core/usage/hot_keys.h"
#include "replication/core/usage/key_usage.h"
#include "replication/core/usage/read_times.h"

/* What a node tells the others about its limits. The numbers stand in frames. */
enum limit_state {
    LIMIT_SET = 1,          /* it has one or counts hot keys, and wants to hear of reads */
    LIMIT_EVICTS = 2,       /* one of them evicts */
    LIMIT_FULL = 4,         /* it is above its general limit, and has nothing to evict */
    LIMIT_DATABASE_FULL = 8 /* likewise that of a database; frames list these instead */
};

#define LIMIT_SENT_STATES (LIMIT_SET | LIMIT_EVICTS | LIMIT_FULL)
#define LIMIT_ANY_FULL (LIMIT_FULL | LIMIT_DATABASE_FULL)

struct memory_limit {
    uint8_t own_state;     /* bits of enum limit_state */
    uint8_t cluster_state; /* those that any member has, this one included */
    bool is_flushed;       /* `usage` has lost a database, and the states are yet to follow */
    struct size_limit general;
    struct database_limits databases;
    struct key_usage usage;           /* has only the keys that count toward a limit */
    struct hot_keys hot;              /* see memory_limit_counts_hot_keys */
    struct read_times reads;          /* kept with or without a limit */
    struct database_set own_full;     /* for which this node has LIMIT_DATABASE_FULL */
    struct database_set cluster_full; /* for which any member has, this one included */
};

/* What OBJECT IDLETIME and OBJECT FREQ tell of a key. */
struct key_use {
    uint64_t used_ms;   /* wall time of the last read or write that is known; 0: just now */
    bool has_frequency; /* the policy counts uses */
    uint8_t frequency;
    bool is_by_script; /* a script has just used it, which is yet to be noted in `reads` */

    /* Few commands ask for the last read, and looking it up waits for memory. */
    uint32_t bucket;                /* read_times_bucket */
    const struct read_times *reads; /* borrowed; NULL: `used_ms` has all that is known */
    uint64_t mono_us;               /* now */
};

/* Adds the last read to `used_ms`. `wall_ms`: now. */
static inline void key_use_look_up_read(struct key_use *use, uint64_t wall_ms) {
    const uint64_t idle_ms =
        use->reads != nullptr ? read_times_idle_ms(use->reads, use->bucket, use->mono_us) : wall_ms;
    if (wall_ms > use->used_ms + idle_ms) {
        use->used_ms = wall_ms - idle_ms;
    }
    use->reads = nullptr;
}

/* True if any limit is set. */
static inline bool memory_limit_is_set(const struct memory_limit *limit) {
    return limit->general.bytes != 0 || limit->databases.count > 0;
}

/* What this node may store in all; 0: any amount. */
static inline uint64_t memory_limit_total(const struct memory_limit *limit) {
    return database_limits_total(&limit->databases, limit->general.bytes);
}

/* The limit toward which the keys of `database` count; borrowed until the limits are set again. */
static inline const struct size_limit *memory_limit_of(const struct memory_limit *limit,
                                                       uint32_t database) {
    const struct size_limit *own = database_limits_find(&limit->databases, database);
    return own != NULL ? own : &limit->general;
}

/* The same for a stored key. */
static inline const struct size_limit *memory_limit_of_key(const struct memory_limit *limit,
                                                           struct resp_slice key) {
    return limit->databases.count == 0 ? &limit->general
                                       : memory_limit_of(limit, database_selected(key));
}

/* True if any member refuses writes because of its limit for the same keys as `one`. */
static inline bool memory_limit_is_any_full(const struct memory_limit *limit,
                                            const struct size_limit *one) {
    return one == &limit->general ? (limit->cluster_state & LIMIT_FULL) != 0
                                  : database_set_has(&limit->cluster_full, one->database);
}

/* True if this node uses nine tenths of `one`, or any member refuses writes for it. */
static inline bool memory_limit_is_near(const struct memory_limit *limit,
                                        const struct size_limit *one) {
    return memory_limit_is_any_full(limit, one) ||
           (one->bytes != 0 &&
            key_usage_sums(&limit->usage, one->database)->bytes >= one->bytes - one->bytes / 10);
}

/* True if that holds for any of the limits. */
static inline bool memory_limit_is_any_near(const struct memory_limit *limit) {
    bool is_near = memory_limit_is_near(limit, &limit->general);
    for (uint32_t i = 0; i < limit->databases.count; i++) {
        is_near |= memory_limit_is_near(limit, &limit->databases.items[i]);
    }
    return is_near;
}

/* True if the uses of keys without a limit are counted, in `hot`. */
static inline bool memory_limit_counts_hot_keys(const struct memory_limit *limit) {
    return limit->general.bytes == 0 && size_limit_is_lfu(&limit->general);
}

/* True if members may keep track of how `key` is used. Where only other databases have limits at
 * this node, they are taken to have the same settings. */
static inline bool memory_limit_tracks(const struct memory_limit *limit, struct resp_slice key) {
    return limit->cluster_state != 0 &&
           (limit->databases.count == 0 || memory_limit_of_key(limit, key)->bytes != 0 ||
            memory_limit_counts_hot_keys(limit));
}

/* Tells `use` where the last read of `key` is found, in this step. */
static inline void memory_limit_find_read(const struct memory_limit *limit, struct resp_slice key,
                                          uint64_t mono_us, struct key_use *use) {
    use->bucket = read_times_bucket(key);
    use->reads = &limit->reads;
    use->mono_us = mono_us;
}

/* Adds to `use`, which has the time of the last write, what this node knows of `key`. Returns false
 * if another node may know more. */
static inline bool memory_limit_find_use(const struct memory_limit *limit, struct resp_slice key,
                                         uint64_t wall_ms, struct key_use *use) {
    if (limit->own_state == 0) {
        return false;
    }
    const struct size_limit *one = memory_limit_of_key(limit, key);
    use->has_frequency = size_limit_is_lfu(one);
    if (one->bytes == 0) {
        use->frequency = hot_keys_frequency(&limit->hot, key, wall_ms);
        return use->frequency > 0 || !use->has_frequency;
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
