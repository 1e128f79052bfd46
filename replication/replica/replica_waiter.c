/* Those who wait on an entry. See replica_private.h. */
#include <stdlib.h>

#include "replication/core/question.h"
#include "replication/replica/replica_private.h"

struct replica_join replica_join_of(const struct asker *asker) {
    const enum question_origin origin =
        asker->kind == ASKER_PEER ? question_origin(asker->id) : QUESTION_NOBODY;
    const bool is_delivery = asker->kind == ASKER_HINTS || origin == QUESTION_HINT;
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
