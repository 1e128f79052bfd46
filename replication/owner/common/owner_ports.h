/* Types that the modules of this folder share with the users of owners.h: evictions, transfers of
 * places, and the store. */
#ifndef RD_REPLICATION_OWNER_COMMON_OWNER_PORTS_H
#define RD_REPLICATION_OWNER_COMMON_OWNER_PORTS_H

#include <stdint.h>

#include "base/err.h"
#include "replication/owner/common/roster.h"
#include "resp/slice.h"

enum eviction_outcome {
    EVICTION_DONE,
    EVICTION_ABSENT, /* the key was deleted before, or has expired */
    EVICTION_FAILED  /* it has been written since, or too few replicas could be reached */
};

/* Is told how an eviction has ended. `key` is borrowed. */
typedef void owners_evicted_fn(void *arg, struct resp_slice key, uint64_t digest,
                               enum eviction_outcome outcome);

/* Callbacks into rebalancing and anti-entropy, which are higher layers. Each gets `arg`. */
struct vote_port {
    void *arg;
    /* True if this node has all rows for a place that `member` is giving it in this attempt. */
    bool (*is_taking)(void *arg, uint16_t partition, uint16_t member, uint64_t attempt);
    /* True if this node has all that `member` had at the first call, at which `*pass` is 0. Else
     * sees to that. */
    bool (*has_compared)(void *arg, uint16_t partition, uint16_t member, uint64_t *pass);
    /* If this node is taking a place of the partition, it begins that anew. */
    void (*take_again)(void *arg, uint16_t partition);
};

/* A replica of a partition that this node is about to hand over to `taker`. */
struct place_gift {
    uint16_t partition, taker;
    uint64_t attempt; /* another one each time that the transfer begins */
    bool giver_stays; /* this node remains a home replica of the partition */
};

/* The home replicas of a strict database that are online, as one node has last heard of them. */
struct vote_count {
    uint8_t replicas;
    uint8_t votes;   /* of these */
    uint8_t needed;  /* for a majority */
    bool has_voters; /* some home replica has a vote, online or not */
};

/* Zeroed: the node knows nothing of the database. */
struct voter_view {
    const struct roster *roster; /* borrowed until the next step */
    uint64_t epoch, log_id;      /* of its log in memory */
    bool is_owner;
};

/* Is told how owners_expire has ended. */
typedef void owners_expired_fn(void *arg, uint64_t token, enum rd_err err);

/* Marks the token of a read of the store as one for owners_on_got. */
#define OWNERS_STORE_TOKEN (UINT64_C(1) << 61)

#endif
