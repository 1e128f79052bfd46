/* How a store compresses, and when it begins to use zstd.
 *
 * Release 0.8.0 cannot read a folder that has had zstd. So STORE_COMPRESSION_AUTO keeps the older
 * format until all members run a newer release. A new folder then takes zstd at once. Any other
 * waits for STORE_ROLLBACK_US, so that the last node to be upgraded can be downgraded too. */
#ifndef RD_STORE_COMPRESSION_H
#define RD_STORE_COMPRESSION_H

#include "store/common/conf.h"

#define STORE_ROLLBACK_US ((uint64_t)3600 * 1000000)

struct store;

/* What is known of the releases that the cluster's members run. */
enum store_members {
    STORE_MEMBERS_UNKNOWN, /* a member is offline, and no other is old */
    STORE_MEMBERS_OLD,     /* a member cannot read zstd */
    STORE_MEMBERS_UPGRADED
};

enum compression_state {
    COMPRESSION_NONE,
    COMPRESSION_LZ4,
    COMPRESSION_ZSTD,
    COMPRESSION_AWAITS_UPGRADE, /* of a member that was last seen with an old release */
    COMPRESSION_AWAITS_MEMBER,  /* one that is offline */
    COMPRESSION_AWAITS_HOUR
};

struct compression_view {
    enum compression_state state;
    uint64_t wait_us; /* the least time until zstd begins; 0 if the store does not wait for it */
    bool had_zstd;    /* the folder's format had zstd when it was opened */
    bool has_zstd;    /* it has zstd now, or will with the next merge */
};

/* The part of struct store that these functions change. */
struct compression_choice {
    enum store_compression setting;
    enum store_members members;
    bool has_met_old;           /* since all were last seen upgraded */
    uint64_t upgraded_since_us; /* monotonic; 0: not all were seen upgraded since an old one was */
};

/* Applies to the merges that begin from now on. */
void store_set_compression(struct store *store, enum store_compression setting);

/* To be called often. A member that is offline for a while does not restart the wait. */
void store_set_members(struct store *store, enum store_members members);

/* O(1). An engine that does not compress has COMPRESSION_NONE. */
struct compression_view store_compression(const struct store *store);

#endif
