/* How a store compresses, and when it begins to use zstd.
 *
 * Release 0.8.0 cannot read a folder that has had zstd. So STORE_COMPRESSION_AUTO keeps the older
 * format until all members run a newer release. A new folder then takes zstd at once. Any other
 * waits for STORE_ROLLBACK_US, so that the last node to be upgraded can be downgraded too. */
#ifndef RD_STORE_COMPRESSION_H
#define RD_STORE_COMPRESSION_H

#include "store/common/compression_types.h"

struct store;

/* Applies to the merges that begin from now on. */
void store_set_compression(struct store *store, enum store_compression setting);

/* To be called often. A member that is offline for a while does not restart the wait. */
void store_set_members(struct store *store, enum store_members members);

/* O(1). An engine that does not compress has COMPRESSION_NONE. */
struct compression_view store_compression(const struct store *store);

#endif
