/* Copies that must stay as they are until a conditional write is decided. See replica_reserve in
 * replica.h. */
#include <assert.h>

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

bool replica_can_reserve(const struct replica_entry *entry) {
    assert(entry->loaded && !entry->reserved && entry->hint == NULL);
    /* Another pin may be that of somebody who changes it. */
    return entry->pins <= 1 && !entry->detached && entry->load_err != RD_ECORRUPT;
}

void replica_reserve(struct replica_entry *entry) {
    assert(replica_can_reserve(entry));
    entry->reserved = true;
    entry->failed = false;
    entry->pins++;
}

bool replica_has_failed(const struct replica_entry *entry) {
    assert(entry->reserved);
    return entry->failed;
}

static void admit_blocked(struct replica *replica, struct replica_entry *entry) {
    replica_admit_all(replica, entry, &entry->blocked);
    entry->pins--;
    replica_free_if_idle(replica, entry);
}

void replica_release(struct replica *replica, struct replica_entry *entry) {
    assert(entry->reserved);
    replica_unreserve(replica, entry);
    admit_blocked(replica, entry);
}

enum rd_err replica_redeem(struct replica *replica, struct replica_entry *entry,
                           struct object *next, struct blob *row, const struct asker *asker,
                           bool binds) {
    assert(entry->reserved);
    replica_unreserve(replica, entry);
    watched_touch(&replica->core->watched, entry->key);
    enum rd_err err = entry->failed ? replica_merge(replica, entry->key, next, asker)
                                    : replica_replace(replica, entry, next, row, asker);
    if (binds)
        replica_bind(replica, &entry, 1);
    admit_blocked(replica, entry);
    return err;
}
