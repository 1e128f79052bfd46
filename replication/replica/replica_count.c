/* The counts that follow the stored rows: tombstones, TTLs, expired and spread keys. */
#include "compat/compat.h"
#include "replication/collection/field_times.h"
#include "replication/core/due/due_count.h"
#include "replication/core/due/key_deadlines.h"
#include "replication/replica/replica_private.h"

#define ENDING_SOON_MS 120000         /* by then husks have been made for what is due now */
#define MOST_ENDING_BYTES (32U << 20) /* further hashes are counted until they are husks */

/* Keeps the count of tombstones. While it is being made, what lies ahead will be met there. */
static void count_tombstone(struct tombstones *tombstones, uint64_t digest, bool live,
                            uint64_t due_ms, int change) {
    bool tombstone = digest != 0 && !live && due_ms != 0; /* a page is not live, and none */
    if (tombstone && (!tombstones->counting || due_ms <= tombstones->counted_ms))
        tombstones->count += change;
}

/* Keeps the count of keys with a TTL. The times are the replica_counted_due_ms of the row that
 * `put` replaces, and of its own. */
static void count_expiring(struct due_count *count, const struct effect *put, uint64_t was_due_ms,
                           uint64_t due_ms) {
    const uint64_t old_ms = put->store_put.was_live ? was_due_ms : 0;
    const uint64_t new_ms = put->store_put.is_live ? due_ms : 0;
    if (old_ms == new_ms || count == NULL)
        return;
    if (old_ms != 0)
        due_count_change(count, &put->store_put.at, old_ms, -1);
    if (new_ms != 0)
        due_count_change(count, &put->store_put.at, new_ms, 1);
}

/* A hash whose row was due for a field is met again only when husks are made. It may end sooner. */
static void note_end(struct core *core, struct resp_slice key, const struct object *hash) {
    const uint64_t end_ms = shrink_gone_ms(hash);
    const bool is_soon = end_ms != 0 && end_ms < core->now.wall_us / 1000 + ENDING_SOON_MS;
    if (is_soon && core->ending != NULL && core->ending->bytes < MOST_ENDING_BYTES)
        (void)key_deadlines_set(core->ending, key, end_ms);
}

static void note_if_expired(struct core *core, const struct row_name *name,
                            const struct object *object) {
    if (!object_has_value(object) || (!object_is_plain(object) && compat_is_page(name->key)))
        return;
    if (object_has_expired(object, core->now.wall_us / 1000))
        expired_keys_add(&core->expired, name);
    else if (object_first_field_expiry_ms(object) != 0)
        note_end(core, name->key, object);
}

/* A change that has not been emitted yet is judged when it is. */
void replica_note_expired(struct replica *replica, const struct replica_entry *entry) {
    const struct row_name name = replica_name(entry);
    if (!entry->dirty)
        note_if_expired(replica->core, &name, &entry->held);
}

void replica_note_expired_row(struct replica *replica, const struct row_name *name,
                              const struct peeked_row *row) {
    struct object object;
    if (row->bytes.data != NULL && peeked_row_open(row, &object) == RD_OK) {
        if (!truncations_cover(&replica->core->truncations, name->key, &object))
            note_if_expired(replica->core, name, &object);
        object_free(&object);
    }
}

/* Keeps the set of expired keys. The walk will meet the new row, unless it has passed its time. */
static void count_expired(struct replica *replica, const struct row_name *name,
                          const struct effect *put, const struct object *object) {
    struct expired_keys *expired = &replica->core->expired;
    const uint64_t due = put->store_put.is_live ? put->store_put.due_ms : 0;
    struct blob *row = put->store_put.value;
    if (expired_keys_count(expired) > 0)
        expired_keys_remove(expired, name);
    if (due > expired->until_ms)
        expired->next_ms = least(expired->next_ms, due);
    else if (due != 0 && object == NULL)
        replica_note_expired_row(
            replica, name, &(struct peeked_row){.bytes = {row->bytes, row->len}, .large = row});
    else if (due != 0)
        note_if_expired(replica->core, name, object);
}

void replica_count_row(struct replica *replica, const struct effect *put,
                       const struct counted_row *row) {
    struct core *core = replica->core;
    const struct blob *key = put->store_put.at.key;
    const struct row_name name = {put->store_put.at.slot, {key->bytes, key->len}};
    const bool was_live = put->store_put.was_live, is_live = put->store_put.is_live;
    count_tombstone(&core->tombstones, put->store_put.old_digest, was_live, row->was_due_ms, -1);
    count_tombstone(&core->tombstones, put->store_put.new_digest, is_live, row->due_ms, 1);
    if (row->was_truncated && was_live)
        unswept_note_gone(&core->unswept, name.slot, name.key);
    count_expiring(core->expiring, put, row->was_truncated ? 0 : row->was_due_ms, row->due_ms);
    count_expired(replica, &name, put, row->object);
    if (spread_counts_are_kept(&core->spread_counts) &&
        is_live != (was_live && !row->was_truncated))
        spread_counts_change(&core->spread_counts, name.slot, name.key, is_live, core->flushed + 1);
    if (put->store_put.value != NULL)
        extension_stream(&core->extension, core->now.mono_us, put->store_put.value->len);
    replica_forget_loss(replica, row->hash);
}
