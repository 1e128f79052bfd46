/* Copies that must stay as they are until a conditional write is decided. See replica_reserve in
 * replica.h. */
#include <assert.h>

#include <utlist.h>

#include "replication/replica/replica_private.h"

bool replica_has_at_hand(const struct replica *replica, const struct row_name *name) {
    const struct store_view *view = &replica->core->view;
    struct peeked_row row;
    uint64_t hash;
    const struct replica_entry *entry = replica_find(replica, name->key, &hash);
    if (entry != NULL)
        return entry->loaded;
    return view->peek != NULL && view->peek(view->arg, name->slot, name->key, &row);
}

bool replica_reserve(struct replica_entry *entry) {
    assert(entry->loaded && !entry->reserved && entry->hint == NULL);
    if (entry->pins > 1 || entry->detached || entry->load_err == RD_ECORRUPT)
        return false; /* the other answer may be that of somebody who changes it */
    entry->reserved = true;
    entry->failed = false;
    entry->pins++;
    return true;
}

/* Lets those in who have waited, in the order in which they came. */
static void admit_blocked(struct replica *replica, struct replica_entry *entry) {
    struct waiter *reversed = NULL;
    while (entry->blocked != NULL) {
        struct waiter *waiter = entry->blocked;
        entry->blocked = waiter->next;
        LL_PREPEND(reversed, waiter);
    }
    while (reversed != NULL) {
        struct waiter *waiter = reversed;
        reversed = waiter->next;
        if (entry->detached) /* its row could not be read again after a failed commit */
            replica_answer(replica, entry, waiter, RD_EIO);
        else
            replica_admit(replica, entry, waiter);
    }
    entry->pins--;
    replica_free_if_idle(replica, entry);
}

void replica_release(struct replica *replica, struct replica_entry *entry) {
    assert(entry->reserved);
    replica_unreserve(replica, entry);
    admit_blocked(replica, entry);
}

enum rd_err replica_redeem(struct replica *replica, struct replica_entry *entry,
                           struct object *next, struct blob *row, const struct asker *asker) {
    assert(entry->reserved);
    replica_unreserve(replica, entry);
    watched_touch(&replica->core->watched, entry->key);
    enum rd_err err = entry->failed ? replica_merge(replica, entry->key, next, asker)
                                    : replica_replace(replica, entry, next, row, asker);
    admit_blocked(replica, entry);
    return err;
}
