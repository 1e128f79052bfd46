/* Large sets and hashes, written anew; see restore_large.h. */
#define HASH_NONFATAL_OOM 1

#include "tools/restore_large.h"

#include <stdlib.h>

#include <uthash.h>

#include "replication/values/anchors.h"
#include "replication/values/collection.h"
#include "replication/values/counter.h"
#include "replication/values/floors.h"
#include "replication/values/lifetime.h"
#include "replication/values/packed.h"
#include "replication/values/page.h"
#include "server/values/rdb_collection.h"

struct large_key {
    UT_hash_handle hh;
    struct blob *stored, *name; /* references: as the backups have it, and as it is to be */
    enum kind kind;
    uint64_t wall_ms, expires_ms;
    struct anchors anchors;
    enum { UNSENT, WRITTEN, REFUSED } state;
};

static struct resp_slice name_of(const struct large_key *key) {
    return (struct resp_slice){key->name->bytes, key->name->len};
}

/* A RESTORE that was repeated may find its own key in the way. That must not pass for a key that
 * was there before, since it has only the first elements. */
static enum rd_err make_key(struct sender *sender, struct large_key *key,
                            const struct sender_command *restore) {
    const struct resp_slice exists[] = {resp_slice_text("EXISTS"), name_of(key)};
    const struct transfer *transfer = &sender->transfer;
    sender_flush(sender);
    connection_send(sender->connection, 2, exists);
    const struct reply *reply = connection_receive(sender->connection);
    bool existed = reply != NULL && reply->integer == 1;
    uint64_t written = transfer->keys;
    uint64_t left_out = transfer->left_out;
    sender_add(sender, *restore);
    sender_flush(sender);
    if (transfer->keys > written) {
        key->state = WRITTEN;
    }
    return existed || key->state == WRITTEN || transfer->left_out > left_out ? RD_OK : RD_EUNKNOWN;
}

static enum rd_err send_first(struct sender *sender, struct large_key *key,
                              struct elements *elements) {
    char time[TRANSFER_NUMBER_BYTES];
    struct buf payload = {0};
    struct sender_command command = {.kind = RESTORES_KEY};
    enum rd_err err = rdb_dump_elements(elements, &payload);
    key->state = REFUSED;
    if (err == RD_OK && buf_len(&payload) > sender->bulk_bytes) {
        err = RD_ETOOLARGE;
    }
    if (err == RD_OK) {
        const struct transfer_key dumped = {.name = name_of(key),
                                            .expires_ms = key->expires_ms,
                                            .payload = resp_slice_of(&payload)};
        command.count = transfer_restore_words(&sender->transfer, &dumped, time, command.words);
        err = make_key(sender, key, &command);
    }
    buf_free(&payload);
    return err;
}

static enum rd_err send_elements(struct sender *sender, struct large_key *key,
                                 struct elements *elements) {
    bool is_hash = key->kind == KIND_HASH;
    if (key->state == UNSENT && elements_count(elements) > 0) {
        return send_first(sender, key, elements);
    }
    for (uint32_t i = 0; i < elements_count(elements); i++) {
        const struct element *element = elements_at(elements, i);
        sender_add(sender,
                   (struct sender_command){.kind = RESTORES_ELEMENT,
                                           .count = is_hash ? 4 : 3,
                                           .words = {resp_slice_text(is_hash ? "HSET" : "SADD"),
                                                     name_of(key), element->name, element->value}});
    }
    return elements_error(elements);
}

/* ---- heads ----------------------------------------------------------------------------------- */

static void free_key(struct large_key *key) {
    blob_unref(key->stored);
    blob_unref(key->name);
    anchors_free(&key->anchors);
    free(key);
}

static enum rd_err send_head(struct sender *sender, struct large_key *key,
                             const struct object *head) {
    struct elements elements;
    enum rd_err err =
        collection_read(head, object_winner(head, key->wall_ms), key->wall_ms, 0, &elements);
    if (err != RD_OK) {
        return err;
    }
    for (uint32_t i = elements_count(&elements); i-- > 0;) {
        const struct element *element = elements_at(&elements, i);
        if (reserved_is(element->name)) {
            (void)elements_remove(&elements, element->name);
        }
    }
    err = send_elements(sender, key, &elements);
    elements_free(&elements);
    return err;
}

enum rd_err large_keys_take_head(struct large_keys *keys, struct resp_slice key,
                                 struct resp_slice name, const struct object *head,
                                 uint64_t wall_ms) {
    assert(anchors_are_shown(head, wall_ms));
    struct large_key *large = malloc(sizeof *large);
    if (large == NULL) {
        return RD_ENOMEM;
    }
    *large = (struct large_key){.kind = (enum kind)object_winner(head, wall_ms)->kind,
                                .wall_ms = wall_ms,
                                .expires_ms = lifetime_of_key(head, wall_ms)};
    enum rd_err err = blob_new(key.data, key.len, &large->stored);
    err = err == RD_OK ? blob_new(name.data, name.len, &large->name) : err;
    err = err == RD_OK ? anchors_read(head, large->kind, wall_ms, &large->anchors) : err;
    err = err == RD_OK ? send_head(keys->sender, large, head) : err;
    if (err == RD_OK) {
        HASH_ADD_KEYPTR(hh, keys->table, large->stored->bytes, large->stored->len, large);
        err = large->hh.tbl == NULL ? RD_ENOMEM : RD_OK;
    }
    if (err != RD_OK) {
        free_key(large);
    }
    return err;
}

void large_keys_free(struct large_keys *keys) {
    struct large_key *key = keys->table;
    HASH_CLEAR(hh, keys->table);
    while (key != NULL) {
        struct large_key *next = key->hh.next;
        free_key(key);
        key = next;
    }
}

/* ---- pages ----------------------------------------------------------------------------------- */

static struct large_key *owner_of(const struct large_keys *keys, struct resp_slice page) {
    struct large_key *key = NULL;
    struct resp_slice owner;
    struct page_id id;
    if (!page_parse(page, &owner, &id)) {
        return NULL;
    }
    HASH_FIND(hh, keys->table, owner.data, (unsigned)owner.len, key);
    return key != NULL && key->kind == id.kind && key->state != REFUSED ? key : NULL;
}

bool large_keys_want(const struct large_keys *keys, struct resp_slice key) {
    return owner_of(keys, key) != NULL;
}

/* Siblings come newest first, and the newest of a name is the one that clients see. */
enum rd_err large_keys_take_page(struct large_keys *keys, struct resp_slice key,
                                 struct object *page) {
    struct large_key *owner = owner_of(keys, key);
    struct elements living;
    assert(owner != NULL);
    elements_init(&living, owner->kind, 0);
    enum rd_err err = counter_fold_elements(page, owner->wall_ms);
    for (uint32_t i = 0; err == RD_OK && i < page->count; i++) {
        const struct sibling *at = &page->siblings[i];
        struct packed element;
        if (at->kind == owner->kind && at->value != NULL && !sibling_is_floors(at) &&
            anchors_since(&owner->anchors, at->dot.actor.incarnation) <= at->stamp &&
            packed_read(at->value, &element) == RD_OK && !reserved_is(element.name) &&
            elements_find(&living, element.name) == NULL) {
            err = elements_add(&living, element.name, element.value, 0);
        }
    }
    err = err == RD_OK ? send_elements(keys->sender, owner, &living) : err;
    elements_free(&living);
    return err;
}
