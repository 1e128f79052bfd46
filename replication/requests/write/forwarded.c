/* Forwarded writes that have come lately; see forwarded.h. */
#include "replication/requests/write/forwarded.h"

#include "base/hash.h"
#include "base/prefetch.h"

static size_t bucket_of(uint16_t member, uint64_t id) {
    return hash_xxh64(&id, sizeof(id), member) % FORWARDED_BUCKETS;
}

bool forwarded_first(struct forwarded *forwarded, uint16_t member, uint64_t id) {
    struct forwarded_bucket *bucket = &forwarded->buckets[bucket_of(member, id)];
    for (unsigned i = 0; i < FORWARDED_DEPTH; i++)
        if (bucket->ids[i] == id && bucket->members[i] == member && id != 0)
            return false;
    bucket->ids[bucket->next] = id;
    bucket->members[bucket->next] = member;
    bucket->next = (uint16_t)((bucket->next + 1) % FORWARDED_DEPTH);
    return true;
}
