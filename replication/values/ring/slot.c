/* From a key to its slot and partition (see slot.h; Dynamo 4.2).
 *
 * Hash tags follow the Redis Cluster specification: if the key has a '{' and behind the first one a
 * '}', and something stands between that '{' and the first '}' behind it, only this is hashed.
 */
#include "replication/values/ring/slot.h"

#include <assert.h>
#include <string.h>

#include "base/hash.h"
#include "compat/compat.h"
#include "replication/values/ring/database.h"

#define SLOT_BITS 14

/* Narrows *key to its hash tag, if it has one. */
static void find_tag(const char **key, size_t *len) {
    const char *open = *len > 0 ? memchr(*key, '{', *len) : NULL;
    if (open == NULL) {
        return;
    }
    const char *tag = open + 1;
    const char *close = memchr(tag, '}', *len - (size_t)(tag - *key));
    if (close == NULL || close == tag) {
        return;
    }
    *key = tag;
    *len = (size_t)(close - tag);
}

static_assert(DATABASE_MOST == SLOT_COUNT, "each database has a slot of its own");

/* The slot of a key that begins with the head of a database. A page lies with its collection. */
static uint16_t slot_of_named(enum partitioner partitioner, struct resp_slice key,
                              uint32_t database) {
    const struct resp_slice owner = database == DATABASE_SCRIPTS ? compat_collection_key(key) : key;
    return owner.len != key.len ? slot_of_key(partitioner, owner.data, owner.len)
                                : database_slot(database);
}

uint16_t slot_of_key(enum partitioner partitioner, const void *key, size_t len) {
    uint32_t database = database_of((struct resp_slice){key, len});
    if (database != 0) {
        return slot_of_named(partitioner, (struct resp_slice){key, len}, database);
    }
    return slot_of_tag(partitioner, key, len);
}

uint16_t slot_of_tag(enum partitioner partitioner, const void *key, size_t len) {
    const char *text = key;
    if (partitioner == PARTITIONER_DATABASE) {
        return 0; /* where no other database lies */
    }
    find_tag(&text, &len);
    if (partitioner == PARTITIONER_CRC16) {
        return hash_crc16(text, len) % SLOT_COUNT;
    }
    assert(partitioner == PARTITIONER_MD5);
    uint8_t digest[HASH_MD5_BYTES];
    hash_md5(text, len, digest);
    return (uint16_t)((digest[0] << 8 | digest[1]) >> (16 - SLOT_BITS));
}

/* A power of two in 1..16384, so that each partition has the same number of slots. */
static void check_partitions(uint32_t partitions) {
    assert(partitions >= 1 && partitions <= SLOT_COUNT);
    assert((partitions & (partitions - 1)) == 0);
}

uint16_t slot_partition(uint16_t slot, uint32_t partitions) {
    check_partitions(partitions);
    assert(slot < SLOT_COUNT);
    return (uint16_t)(slot * partitions >> SLOT_BITS);
}

uint16_t slot_first(uint16_t partition, uint32_t partitions) {
    check_partitions(partitions);
    assert(partition < partitions);
    return (uint16_t)(partition * (SLOT_COUNT / partitions));
}
