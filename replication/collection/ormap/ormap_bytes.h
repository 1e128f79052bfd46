/* What the encodings of this folder need beside codec.h, and arrays that grow in an arena. */
#ifndef RD_REPLICATION_COLLECTION_ORMAP_ORMAP_BYTES_H
#define RD_REPLICATION_COLLECTION_ORMAP_ORMAP_BYTES_H

#include "replication/collection/btree/arena_array.h"
#include "replication/collection/element/element_key.h"
#include "replication/version/dot_codec.h"
#include "replication/version/vector.h"

/* True if it is a key, with the hash of its name. So no name has two keys. */
static inline bool is_canonical_key(struct resp_slice key) {
    uint8_t hash[sizeof(uint64_t)];
    if (!element_key_is_valid(key) || !kind_is_hashed(key.data[0]))
        return element_key_is_valid(key);
    bytes_put_u64(hash, element_name_hash(element_key_name(key)));
    return memcmp(key.data + 1, hash + sizeof hash - ELEMENT_HASH_BYTES, ELEMENT_HASH_BYTES) == 0;
}

#endif
