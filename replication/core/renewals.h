/* The keys whose expiry has to be written again, since it does not hold for all of their elements
 * (lifetime_early_ms). Kept in memory only, and bounded. A key that is forgotten is found again
 * when it is next stored. The scrub adds documents without a root (repair/tree_scrub.h). */
#ifndef RD_REPLICATION_CORE_RENEWALS_H
#define RD_REPLICATION_CORE_RENEWALS_H

#include "base/blob.h"
#include "base/buf.h"
#include "resp/slice.h"

#define RENEWALS_MOST_BYTES (32u << 20)
#define RENEWALS_REMEMBERED 1024

/* Zeroed: there is none. */
struct renewals {
    struct buf keys; /* the oldest first, as client_reply_add_key packs them */
    size_t count;
    uint64_t hashes[RENEWALS_REMEMBERED]; /* of some of them, so that a busy key is there once */
};

/* Adds a key (copied) at the end, unless it is known to be there or there is no room. */
void renewals_add(struct renewals *renewals, struct resp_slice key);

/* Takes the first one out, as a new reference. NULL: there is none, or no memory. */
struct blob *renewals_take(struct renewals *renewals);

/* Forgets all. */
void renewals_free(struct renewals *renewals);

#endif
