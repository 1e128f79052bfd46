/* A loaded copy is replaced by an object that was made of it. See replica_replace in replica.h. */
#include <assert.h>

#include "replication/replica/replica_private.h"

/* Makes `next` the newest object; `digest`: its own, or 0. `owed`: what is owed with it has changed
 * too. */
static enum rd_err replace(struct replica *replica, struct replica_entry *entry,
                           struct object *next, struct blob *row, uint64_t digest, bool owed,
                           const struct asker *asker) {
    assert(version_descends(&next->version, &entry->held.version) ||
           RD_PLANTED(replica->core, DOT_TWICE_IN_FLIGHT) ||
           RD_PLANTED(replica->core, REMOVALS_FORGOTTEN));
    struct waiter *waiter = replica_waiter(replica, REPLICA_STORED, asker);
    if (waiter == NULL) {
        object_free(next);
        return RD_ENOMEM;
    }
    uint32_t siblings = next->count;
    replica_settle(replica, next);
    bool lost = entry->load_err == RD_ECORRUPT && !object_is_empty(next);
    digest = next->count == siblings ? digest : 0;
    bool same = (digest != 0 ? digest == entry->digest : object_equal(next, &entry->held)) && !lost;
#ifdef RD_PLANTED_BUGS
    if (replica_is_durable(entry) && !same) {
        object_free(&entry->durable);
        entry->durable = entry->held;
        entry->held = (struct object){0};
    }
#endif
    if (same) {
        object_free(next); /* it may have husks where the row has values */
    } else {
        object_free(&entry->held);
        entry->held = *next;
        *next = (struct object){0};
    }
    waiter->loaded = true;
    if (!same || owed) {
        entry->load_err = RD_OK;
        replica_mark_changed(replica, entry, digest != 0 ? digest : object_digest(&entry->held));
        if (row != NULL && entry->held.count == siblings)
            entry->row = blob_ref(row);
    }
    replica_admit(replica, entry, waiter);
    return RD_OK;
}

enum rd_err replica_replace(struct replica *replica, struct replica_entry *entry,
                            struct object *next, struct blob *row, const struct asker *asker) {
    assert(entry->loaded && entry->hint == NULL);
    return replace(replica, entry, next, row, 0, false, asker);
}

enum rd_err replica_replace_as(struct replica *replica, struct replica_entry *entry,
                               struct object *next, struct blob *row, uint64_t digest,
                               const struct asker *asker) {
    assert(entry->loaded && entry->hint == NULL);
    return replace(replica, entry, next, row, digest, false, asker);
}

enum rd_err replica_replace_owing(struct replica *replica, struct replica_entry *entry,
                                  struct object *next, const struct hint_owed *owed,
                                  const struct asker *asker) {
    struct waiter_hint hint = {.owed = *owed};
    struct waiter brought = {.sent = *next, .hint = &hint};
    assert(entry->loaded && entry->hint != NULL);
    enum rd_err err = replica_hint_admit(replica, entry, &brought);
    if (err != RD_OK) {
        object_free(next);
        return err;
    }
    struct hint_owed before = entry->hint->owed;
    bool changed = replica_hint_join(replica, entry, &brought);
    err = replace(replica, entry, next, NULL, 0, changed, asker);
    if (err != RD_OK)
        entry->hint->owed = before;
    return err;
}
