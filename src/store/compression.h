/* How a store compresses. */
#ifndef RD_STORE_COMPRESSION_H
#define RD_STORE_COMPRESSION_H

#include "store/common/conf.h"

struct store;

/* Applies to the merges that begin from now on. */
void store_set_compression(struct store *store, enum store_compression setting);

/* The setting. For STORE_COMPRESSION_AUTO it is STORE_COMPRESSION_ZSTD if any block is compressed,
 * and else STORE_COMPRESSION_NONE, as with an engine that does not compress. O(1). */
enum store_compression store_compression(const struct store *store);

#endif
