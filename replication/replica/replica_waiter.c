/* Those who wait on an entry. See replica_private.h. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replication/core/question.h"
#include "replication/replica/replica_private.h"

bool replica_is_delivery(const struct asker *asker) {
    return asker->kind == ASKER_HINTS ||
           (asker->kind == ASKER_PEER && question_origin(asker->id) == QUESTION_HINT);
}

struct replica_join replica_join_of(const struct asker *asker) {
    const bool is_delivery = replica_is_delivery(asker);
    return (struct replica_join){.sender = asker->member,
                                 .is_from_hint = asker->from_hint || is_delivery,
                                 .is_background = asker->repair || is_delivery};
}

struct waiter *replica_waiter(struct replica *replica, enum replica_step step,
                              const struct asker *asker) {
    struct waiter *waiter = pool_take(&replica->spare_waiters, sizeof(*waiter));
    if (waiter != NULL)
        *waiter = (struct waiter){.step = step, .asker = *asker, .join = replica_join_of(asker)};
    return waiter;
}

void replica_waiter_free(struct replica *replica, struct waiter *waiter) {
    if (waiter == NULL)
        return;
    version_free(&waiter->met);
    object_free(&waiter->sent);
    if (waiter->hint != NULL)
        free(waiter->hint);
    if (waiter->shrink != NULL) {
        version_free(&waiter->shrink->kept);
        free(waiter->shrink);
    }
    pool_give(&replica->spare_waiters, waiter);
}

void replica_append(struct replica_entry *entry, struct waiter *waiter) {
    waiter->next = NULL;
    *entry->tail = waiter;
    entry->tail = &waiter->next;
}

/* ---- snapshots ------------------------------------------------------------------------------- */

/* Reads of a key that is written without pause.
 *
 * A read shows only what is durable. Where each commit ends with the next change already made, no
 * moment comes at which all of the entry is. So a read that has waited in vain takes a snapshot,
 * and is answered with that when the batch that covers it has been stored. */

void replica_take_snapshot(struct replica_entry *entry, struct waiter *reader) {
    const enum asker_kind kind = reader->asker.kind;
    assert(reader->step == REPLICA_READ && !reader->has_snapshot);
    /* The others act on the copy itself, or on what a hint owes. But a busy key that is mirrored
     * to another region is never durable as it is, and its place waits for an exchange. */
    const bool takes_snapshot = kind == ASKER_REQUEST || kind == ASKER_PEER ||
                                (kind == ASKER_EXCHANGE && entry->mirroring != 0);
    if (!takes_snapshot || entry->hint != NULL || !entry->loaded || entry->packed ||
        object_is_empty(&entry->held))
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
