/* The invariants of keys in flight, asserted. They are listed in replica.c. */
#include <assert.h>

#include "replication/replica/replica_private.h"

static void check_entry(const struct replica *replica, const struct replica_entry *entry) {
    assert(entry->loaded || (!entry->dirty && object_is_empty(&entry->held)));
    object_check(&entry->held);
    assert(!entry->loaded || entry->packed || entry->digest == object_digest(&entry->held));
    assert(entry->packed ? entry->row != NULL && object_is_empty(&entry->held)
                         : entry->row == NULL || entry->dirty);
    assert(entry->changing != NULL ? entry->pins > 0 : entry->readers == NULL);
    assert((entry->hint != NULL) == (replica->ledger != NULL));
    if (entry->hint != NULL)
        hint_check(&entry->hint->owed);
    if (entry->loaded && replica_is_durable(entry))
        assert(entry->first == NULL);
    assert(entry->first != NULL || entry->pins > 0 || entry->dirty || entry->last_batch != 0 ||
           !entry->loaded);
}

void replica_check(const struct replica *replica) {
    uint64_t count = 0, born = 0, counted = 0;
    for (uint32_t i = 0; i < replica->bucket_count; i++) {
        counted += replica->births[i];
        for (const struct replica_entry *entry = replica->buckets[i]; entry != NULL;
             entry = entry->next_in_bucket) {
            assert((entry->hash & (replica->bucket_count - 1)) == i);
            check_entry(replica, entry);
            born += entry->born;
            count++;
        }
    }
    assert(count == replica->entry_count && born == counted);
}
