/* Entries and their encoding. See entry.h. */
#include "replication/owner/entry.h"

#include <assert.h>
#include <stdlib.h>

#include "base/hash.h"
#include "replication/owner/sessions.h"
#include "replication/values/bundle.h"
#include "replication/values/delta.h"

static struct resp_slice bytes_of(const struct blob *blob) {
    return (struct resp_slice){blob->bytes, blob->len};
}

struct entry *entry_new(uint16_t partition, size_t room) {
    struct entry *entry = calloc(1, sizeof(*entry) + room * sizeof(*entry->changes));
    if (entry != NULL)
        entry->partition = partition;
    return entry;
}

void key_change_let_go(struct working_set *keys, struct key_change *change) {
    object_free(&change->object);
    if (change->key == NULL)
        return;
    if (change->key->overlay == &change->object)
        working_key_overlay(change->key, NULL, 0, false);
    working_set_release(keys, change->key);
    change->key = NULL;
}

void entry_free(struct working_set *keys, struct entry *entry) {
    if (entry == NULL)
        return;
    for (uint32_t i = 0; i < entry->count; i++) {
        struct key_change *change = &entry->changes[i];
        key_change_let_go(keys, change);
        blob_unref(change->name);
        blob_unref(change->row);
        blob_unref(change->delta);
    }
    buf_free(&entry->sessions);
    free(entry->text);
    free(entry);
}

/* ---- packing --------------------------------------------------------------------------------- */

uint64_t key_change_bit(const struct key_change *change) {
    return UINT64_C(1) << hash_xxh64(change->name->bytes, change->name->len, 0) % 64;
}

void key_change_pack(struct packer *packer, const struct key_change *change, enum change_form form,
                     uint64_t whole) {
    if (whole != 0 && (whole & key_change_bit(change)) != 0)
        form = FORM_WHOLE;
    pack_number(packer, form);
    pack_bytes(packer, bytes_of(change->name));
    pack_number(packer, form == FORM_DIGEST ? change->digest : change->base_digest);
    if (form != FORM_DIGEST)
        pack_bytes(packer, bytes_of(form == FORM_DELTA ? change->delta : change->row));
}

void entry_pack(struct packer *packer, const struct entry *entry, uint64_t whole) {
    pack_bytes(packer, resp_slice_of(&entry->sessions));
    pack_number(packer, entry->count);
    for (uint32_t i = 0; i < entry->count; i++)
        key_change_pack(packer, &entry->changes[i], entry->changes[i].form, whole);
}

/* ---- unpacking ------------------------------------------------------------------------------- */

static enum rd_err unpack_object(struct key_change *change, struct resp_slice bytes) {
    if (change->form == FORM_DELTA)
        return delta_is(bytes) ? blob_new(bytes.data, bytes.len, &change->delta) : RD_EPROTO;
    enum rd_err err = blob_new(bytes.data, bytes.len, &change->row);
    if (err == RD_OK)
        err = object_decode_blob(change->row, false, &change->object);
    if (err != RD_OK)
        return err == RD_ENOMEM ? err : RD_EPROTO;
    change->digest = object_digest(&change->object);
    return RD_OK;
}

static enum rd_err unpack_change(struct working_set *keys, struct unpacker *unpacker,
                                 struct entry *entry) {
    const struct node_conf *conf = &keys->co->core->conf;
    struct key_change *change = &entry->changes[entry->count];
    change->form = (enum change_form)unpack_number(unpacker, FORMS - 1);
    const struct resp_slice name = unpack_bytes(unpacker);
    change->base_digest = unpack_number(unpacker, UINT64_MAX);
    const struct resp_slice bytes =
        change->form != FORM_DIGEST ? unpack_bytes(unpacker) : (struct resp_slice){0};
    if (unpacker->has_failed)
        return RD_EPROTO;
    const uint16_t slot = slot_of_key(conf->partitioner, name.data, name.len);
    if (slot_partition(slot, conf->partitions) != entry->partition)
        return RD_EPROTO;
    change->key = working_set_acquire(keys, name, NULL, slot, false);
    if (change->key == NULL)
        return RD_ENOMEM;
    change->name = blob_ref(change->key->name);
    entry->count++;
    entry->bytes += sizeof(*change) + name.len + bytes.len;
    return change->form == FORM_DIGEST ? RD_OK : unpack_object(change, bytes);
}

enum rd_err entry_unpack(struct working_set *keys, uint16_t partition, struct resp_slice payload,
                         struct entry **out) {
    struct unpacker unpacker = {.bytes = payload};
    const struct resp_slice update = unpack_bytes(&unpacker);
    const uint64_t count = unpack_number(&unpacker, payload.len / 3); /* the shortest change */
    if (unpacker.has_failed || !sessions_can_apply(update))
        return RD_EPROTO;
    struct entry *entry = entry_new(partition, count);
    if (entry == NULL)
        return RD_ENOMEM;
    entry->bytes = sizeof(*entry) + update.len;
    enum rd_err err = buf_append(&entry->sessions, update.data, update.len);
    while (err == RD_OK && entry->count < count)
        err = unpack_change(keys, &unpacker, entry);
    if (err == RD_OK && unpack_has_more(&unpacker))
        err = RD_EPROTO;
    if (err != RD_OK) {
        entry_free(keys, entry);
        return err;
    }
    *out = entry;
    return RD_OK;
}

enum pin_state entry_pin_state(const struct entry *entry) {
    for (uint32_t i = entry->count; i > 0; i--) { /* the disk brings the last one last */
        const enum pin_state state = replica_pin_state(entry->changes[i - 1].key->row);
        if (state != PIN_LOADED)
            return state;
    }
    return PIN_LOADED;
}

/* Errors: RD_ENOMEM, RD_EAGAIN. */
static enum rd_err resolve_change(const struct working_set *keys, struct key_change *change) {
    struct object view;
    uint64_t digest;
    enum rd_err err = working_set_view(keys, change->key, true, &view, &digest);
    if (err != RD_OK)
        return err;
    if (change->form == FORM_DIGEST) {
        change->object = view;
        err = digest == change->base_digest && digest != 0 ? RD_OK : RD_EAGAIN;
    } else {
        err = delta_patch(&view, bytes_of(change->delta), &change->object);
        object_free(&view);
        if (err == RD_OK && change->object.bundle != NULL)
            change->object.bundle->delta = blob_ref(change->delta); /* for the journal */
    }
    if (err != RD_OK)
        return err == RD_ENOMEM ? err : RD_EAGAIN;
    change->digest = object_digest(&change->object);
    return object_encode_blob(&change->object, &change->row) == RD_OK ? RD_OK : RD_ENOMEM;
}

enum rd_err entry_resolve(const struct working_set *keys, struct entry *entry, uint64_t *whole) {
    *whole = 0;
    for (uint32_t i = 0; i < entry->count; i++) {
        struct key_change *change = &entry->changes[i];
        const enum rd_err err = change->form == FORM_WHOLE ? RD_OK : resolve_change(keys, change);
        if (err == RD_ENOMEM)
            return err;
        if (err != RD_OK)
            *whole |= key_change_bit(change);
    }
    return *whole == 0 ? RD_OK : RD_EAGAIN;
}
