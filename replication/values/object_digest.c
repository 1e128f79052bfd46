/* The digest of an object (see object.h). It stands in Merkle trees on disks, so it never
 * changes. */
#include <endian.h>

#include "base/hash.h"
#include "replication/values/object.h"
#include "replication/version/bytes.h"

/* Hashes words in runs of fixed length, each seeded with the hash so far: no allocation, however
 * large the object. */
struct digest {
    uint64_t hash;
    size_t used;
    uint8_t bytes[512];
};

static inline void digest_word(struct digest *digest, uint64_t word) {
    if (digest->used == sizeof digest->bytes) {
        digest->hash = hash_xxh64(digest->bytes, digest->used, digest->hash);
        digest->used = 0;
    }
    bytes_put_u64(digest->bytes + digest->used, word);
    digest->used += 8;
}

/* The same for each of `words`, with one look at the room for all of them. */
static inline void digest_words(struct digest *digest, const uint64_t *words, size_t count) {
    size_t used = digest->used;
    if (used + 8 * count > sizeof digest->bytes) {
        for (size_t i = 0; i < count; i++) {
            digest_word(digest, words[i]);
        }
        return;
    }
#pragma GCC unroll 5
    for (size_t i = 0; i < count; i++) {
        bytes_put_u64(digest->bytes + used + 8 * i, words[i]);
    }
    digest->used = used + 8 * count;
}

/* Of a counter, or of what has a collection. */
static uint64_t digest_by_sum(const struct digest *digest, const struct object *object) {
    uint64_t hash = hash_xxh64(digest->bytes, digest->used, digest->hash);
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *at = &object->siblings[i];
        const uint64_t words[] = {htole64(at->dot.actor.incarnation), htole64(at->dot.actor.epoch),
                                  htole64(at->dot.counter), htole64(at->stamp),
                                  htole64(at->expires_ms)};
        hash += hash_xxh64(words, sizeof words, object_lacks_value(object, at));
    }
    return hash != 0 ? hash : 1;
}

uint64_t object_digest(const struct object *object) {
    if (object_is_empty(object)) {
        return 0;
    }
    struct digest digest;
    digest.hash = 0;
    digest.used = 0;
    digest_word(&digest, object->version.count);
    for (uint32_t i = 0; i < object->version.count; i++) {
        const struct version_entry *entry = &object->version.entries[i];
        const uint64_t words[] = {entry->actor.incarnation, entry->actor.epoch, entry->counter};
        digest_words(&digest, words, 3);
    }
    digest_word(&digest, object->deleted_stamp);
    if (object->collection != NULL) {
        digest_word(&digest, collection_digest(object->collection));
    }
    if (!object_is_plain(object)) {
        return digest_by_sum(&digest, object);
    }
    for (uint32_t i = 0; i < object->count; i++) {
        const struct sibling *sibling = &object->siblings[i];
        const uint64_t words[] = {sibling->dot.actor.incarnation, sibling->dot.actor.epoch,
                                  sibling->dot.counter, sibling->stamp, sibling->expires_ms};
        digest_words(&digest, words, 5);
    }
    uint64_t hash = hash_xxh64(digest.bytes, digest.used, digest.hash);
    return hash != 0 ? hash : 1; /* 0 is the empty object's alone */
}
