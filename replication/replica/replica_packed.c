/* Objects that are stored by their encoding alone. See struct replica_packed in replica.h.
 *
 * Nearly always nobody asks for a key between its write and the commit, so its entry can do without
 * the siblings. Where somebody is busy with the key, the row is decoded again. */
#include <assert.h>

#include "replication/replica/replica_private.h"
#include "replication/values/anchors.h"
#include "replication/values/bundle.h"

/* What a write holds beside its row until that is stored: its key, its entry and its waiter. */
#define PACKED_ENTRY_BYTES 400

void replica_packed_free(struct replica_packed *packed) {
    blob_unref(packed->row);
    blob_unref(packed->delta);
    *packed = (struct replica_packed){0};
}

/* An object that expires may become a husk meanwhile, and keep its digest. */
static bool is_simple(const struct replica *replica, const struct object *object) {
    enum kind kind;
    return object_has_value(object) && replica_due_ms(replica, object) == 0 &&
           anchors_oldest(object, 0, &kind) == 0;
}

void replica_pack(const struct replica *replica, const struct object *old, uint64_t old_digest,
                  struct object *next, struct blob *row, struct replica_packed *out) {
    assert(out->row == NULL && replica->ledger == NULL);
    if (replica->core->conf.conflict_resolution != CONFLICT_SIBLINGS || !is_simple(replica, old) ||
        !is_simple(replica, next))
        return;
    *out = (struct replica_packed){
        .row = blob_ref(row), .digest = object_digest(next), .old_digest = old_digest};
    if (next->bundle != NULL)
        out->delta = blob_ref(next->bundle->delta);
    object_free(next);
}

/* Makes it the object of a clean entry that nobody waits for, and lets `waiter` wait for that. */
static void put(struct replica *replica, struct replica_entry *entry,
                const struct replica_packed *packed, struct waiter *waiter) {
    waiter->loaded = true;
    replica_mark_changed(replica, entry, packed->digest);
    entry->packed = true;
    entry->row = blob_ref(packed->row);
    blob_unref(entry->delta);
    entry->delta = blob_ref(packed->delta);
    entry->packed_due_ms = packed->due_ms;
    replica->packed_bytes += packed->row->len + PACKED_ENTRY_BYTES;
    watched_touch(&replica->core->watched, entry->key);
    replica_admit(replica, entry, waiter);
}

enum rd_err replica_store_packed(struct replica *replica, struct blob *key, uint16_t slot,
                                 uint64_t hash, const struct replica_packed *packed,
                                 const struct asker *asker) {
    struct waiter *waiter = replica_waiter(replica, REPLICA_STORED, asker);
    struct replica_entry *entry =
        waiter == NULL ? NULL : replica_entry_new(replica, key, slot, hash);
    if (entry == NULL) {
        replica_waiter_free(replica, waiter);
        return RD_ENOMEM;
    }
    entry->loaded = true;
    entry->stored_digest = packed->old_digest;
    entry->stored_due_ms = packed->old_due_ms;
    entry->stored_live = packed->old_digest != 0;
    put(replica, entry, packed, waiter);
    return RD_OK;
}

/* Error: RD_ENOMEM. */
static enum rd_err unpack(const struct replica_packed *packed, struct object *out) {
    const enum rd_err err = object_decode_blob(packed->row, true, out);
    if (err == RD_OK && out->bundle != NULL)
        out->bundle->delta = blob_ref(packed->delta);
    return err;
}

enum rd_err replica_take_packed(struct replica *replica, struct blob *key, uint16_t slot,
                                const struct replica_packed *packed, const struct asker *asker) {
    const struct row_name name = {slot, {key->bytes, key->len}};
    struct peeked_row row;
    struct object next;
    uint64_t hash;
    if (replica_find(replica, name.key, &hash) == NULL && replica_peek_row(replica, &name, &row) &&
        row.digest == packed->old_digest)
        return replica_store_packed(replica, key, slot, hash, packed, asker);
    const enum rd_err err = unpack(packed, &next);
    return err != RD_OK ? err : replica_merge(replica, key, &next, asker);
}

static bool is_left_alone(const struct replica_entry *entry) {
    return entry->pins == 1 && entry->first == NULL && entry->blocked == NULL && !entry->failed &&
           replica_is_durable(entry);
}

enum rd_err replica_redeem_packed(struct replica *replica, struct replica_entry *entry,
                                  const struct replica_packed *packed, const struct asker *asker) {
    struct object next;
    assert(entry->reserved);
    struct waiter *waiter =
        is_left_alone(entry) ? replica_waiter(replica, REPLICA_STORED, asker) : NULL;
    if (waiter != NULL) {
        assert(entry->digest == packed->old_digest);
        object_free(&entry->held);
        put(replica, entry, packed, waiter);
    } else if (unpack(packed, &next) == RD_OK) {
        return replica_redeem(replica, entry, &next, packed->row, asker, false);
    }
    replica_release(replica, entry);
    return waiter != NULL ? RD_OK : RD_ENOMEM;
}
