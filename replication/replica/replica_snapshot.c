/* Reads of a key that is written without pause.
 *
 * A read shows only what is durable. Where each commit ends with the next change already made, no
 * moment comes at which all of the entry is. So a read that has waited in vain takes a snapshot,
 * and is answered with that when the batch that covers it has been stored. */
#include <assert.h>
#include <string.h>

#include "replication/replica/replica_private.h"

void replica_take_snapshot(struct replica_entry *entry, struct waiter *reader) {
    const enum asker_kind kind = reader->asker.kind;
    assert(reader->step == REPLICA_READ && !reader->has_snapshot);
    /* The others act on the copy itself, or on what a hint owes. */
    if ((kind != ASKER_REQUEST && kind != ASKER_PEER) || entry->hint != NULL || !entry->loaded ||
        entry->packed || object_is_empty(&entry->held))
        return;
    if (entry->changing != NULL)
        return; /* it will wait where a failed commit would not reach it */
    reader->has_snapshot = object_copy(&entry->held, &reader->sent) == RD_OK;
}

void replica_drop_snapshot(struct waiter *waiter) {
    if (waiter->has_snapshot)
        object_free(&waiter->sent);
    waiter->has_snapshot = false;
}

struct replica_entry *replica_open_snapshot(struct replica *replica,
                                            const struct replica_entry *entry,
                                            struct waiter *reader) {
    struct replica_entry *past = pool_take(&replica->spare_entries, sizeof(*past));
    assert(reader->has_snapshot);
    if (past == NULL)
        return NULL;
    memset(past, 0, sizeof(*past));
    past->key = blob_ref(entry->key);
    past->slot = entry->slot;
    past->tail = &past->first;
    past->loaded = past->detached = true;
    past->held = reader->sent;
    past->digest = object_digest(&past->held);
    reader->sent = (struct object){0};
    reader->has_snapshot = false;
    return past;
}
