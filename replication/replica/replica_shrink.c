/* Keys in flight that become smaller: what a reaper has proved to be of no use any more is forgotten. See replica.h and reap.h. */
#include <assert.h>
#include <stdlib.h>

#include "replication/replica/replica_private.h"
#include "replication/replica/shrink.h"

void replica_apply_forget(struct replica *replica, struct replica_entry *entry) {
    if (object_is_empty(&entry->held) && entry->load_err != RD_ECORRUPT)
        return;
    object_free(&entry->held);
    entry->load_err = RD_OK;
    replica_mark_changed(replica, entry, 0);
}

/* False: nothing has changed. */
static bool make_husks(const struct core *core, struct object *object) {
    if (!object_has_value(object) || object_make_husks(object, core->husks_ms) == 0)
        return false;
    for (uint32_t i = 0; RD_PLANTED(core, FREED_PART_STAYS_EQUAL) && i < object->count; i++)
        if (object->siblings[i].part)
            object->siblings[i].key_expires_ms = UINT64_MAX;
    return true;
}

void replica_husk(struct replica *replica, struct replica_entry *entry) {
    struct blob *row;
    struct object copy;
    enum rd_err err = entry->packed ? object_decode_whole(entry->row->bytes, entry->row->len, &copy)
                                    : object_copy(&entry->held, &copy);
    if (err != RD_OK)
        return;
    if (!make_husks(replica->core, &copy) || object_encode_blob(&copy, &row) != RD_OK) {
        object_free(&copy);
        return;
    }
    object_free(&entry->held);
    replica_drop_row(entry);
    entry->held = copy;
    entry->row = row;
    entry->packed = false;
}

enum rd_err replica_apply_shrink(struct replica *replica, struct replica_entry *entry,
                                 const struct waiter *waiter) {
    uint64_t wall_ms = replica->core->now.wall_us / 1000;
    if (replica_digest(entry) != waiter->shrink->digest)
        return RD_EREFUSED;
    enum rd_err err = shrink_apply(&entry->held, &waiter->shrink->kept, wall_ms);
    if (err == RD_OK)
        replica_mark_dirty(replica, entry);
    return err;
}
