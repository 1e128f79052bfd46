/* From a key to its slot and partition.
 *
 * 16384 slots; `crc16` is Redis Cluster's function, which makes every cluster-aware client a
 * zero-hop router, `md5` the paper's hash (Dynamo 4.2): the top 14 bits of the digest. Hash tags
 * {...} count for both. Keys of databases above 0 lie where their database does (database.h). A partition is a run of slots with fixed boundaries.
 */
#ifndef RD_REPLICATION_VALUES_RING_SLOT_H
#define RD_REPLICATION_VALUES_RING_SLOT_H

#include <stddef.h>
#include <stdint.h>

#include "resp/slice.h"

#define SLOT_COUNT 16384

enum partitioner {
    PARTITIONER_CRC16 = 0,
    PARTITIONER_MD5 = 1,
    PARTITIONER_DATABASE = 2 /* all keys of database 0 are in slot 0 */
};

/* True if all keys of `database` that are not spread lie in one slot. */
static inline bool database_is_whole(int64_t partitioner, uint32_t database) {
    return database != 0 || partitioner == PARTITIONER_DATABASE;
}

/* The slot of `key`, 0..16383. */
uint16_t slot_of_key(enum partitioner partitioner, const void *key, size_t len);

/* The slot of the key of database 0 that has this name, whatever it begins with. */
uint16_t slot_of_tag(enum partitioner partitioner, const void *key, size_t len);

/* The partition of `slot` among `partitions` (a power of two, 1..16384, asserted). */
uint16_t slot_partition(uint16_t slot, uint32_t partitions);

/* The first slot of `partition`; the last one is the next partition's first minus one. */
uint16_t slot_first(uint16_t partition, uint32_t partitions);

#endif
