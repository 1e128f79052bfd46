/* Large collections, written anew; see restore_large.h. */
#define HASH_NONFATAL_OOM 1

#include "tools/restore_large.h"

#include <stdlib.h>

#include <uthash.h>

#include "replication/values/anchors.h"
#include "replication/values/row_elements.h"
#include "replication/values/counter.h"
#include "replication/values/floors.h"
#include "replication/values/lifetime.h"
#include "replication/values/packed.h"
#include "replication/values/page.h"
#include "tools/restore_doubles.h"

struct large_key {
    UT_hash_handle hh;
    struct blob *stored, *name; /* references: as the backups have it, and as it is to be */
    enum kind kind;
    uint64_t wall_ms, expires_ms;
    struct anchors anchors;
    enum pieces_state state;
    struct elements list;   /* of a list: its elements so far */
    struct doubles doubles; /* of a hash or sorted set */
};

static enum rd_err send_elements(struct sender *sender, struct large_key *key,
                                 const struct elements *elements) {
    struct pieces pieces = {.name = {key->name->bytes, key->name->len},
                            .expires_ms = key->expires_ms,
                            .elements = elements};
    enum rd_err err = sender_add_pieces(sender, &pieces, &key->state);
    pieces_free(&pieces);
    return err == RD_OK ? elements_error(elements) : err;
}

/* Sends them, or keeps those of a list. Of a position that is there twice the first one counts. */
static enum rd_err take_elements(struct sender *sender, struct large_key *key,
                                 const struct elements *elements) {
    struct elements *list = &key->list;
    if (key->kind != KIND_LIST) {
        const enum rd_err err =
            key->kind == KIND_SET ? RD_OK : doubles_note(&key->doubles, elements);
        return err == RD_OK ? send_elements(sender, key, elements) : err;
    }
    for (uint32_t i = 0; i < elements_count(elements) && elements_error(list) == RD_OK; i++) {
        const struct element *at = elements_at(elements, i);
        const struct resp_slice name = elements_keep(list, at->name.data, at->name.len);
        if (elements_find(list, name) == NULL) {
            (void)elements_add(list, name, elements_keep(list, at->value.data, at->value.len), 0);
        }
    }
    enum rd_err err = elements_error(elements);
    err = err == RD_OK ? elements_error(list) : err;
    key->state = err == RD_OK ? key->state : PIECES_REFUSED;
    return err;
}

/* ---- heads ----------------------------------------------------------------------------------- */

static void free_key(struct large_key *key) {
    blob_unref(key->stored);
    blob_unref(key->name);
    anchors_free(&key->anchors);
    elements_free(&key->list);
    doubles_free(&key->doubles);
    free(key);
}

static enum rd_err send_head(struct sender *sender, struct large_key *key,
                             const struct object *head) {
    struct elements elements;
    enum rd_err err =
        row_elements_read(head, object_winner(head, key->wall_ms), key->wall_ms, 0, &elements);
    if (err != RD_OK) {
        return err;
    }
    for (uint32_t i = elements_count(&elements); i-- > 0;) {
        const struct element *element = elements_at(&elements, i);
        if (reserved_is(element->name)) {
            (void)elements_remove(&elements, element->name);
        }
    }
    err = take_elements(sender, key, &elements);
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
    elements_init(&large->list, KIND_LIST, 0);
    large->doubles =
        (struct doubles){.kind = large->kind, .anchors = &large->anchors, .wall_ms = wall_ms};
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
    return key != NULL && key->kind == id.kind && key->state != PIECES_REFUSED ? key : NULL;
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
    err = err == RD_OK ? take_elements(keys->sender, owner, &living) : err;
    elements_free(&living);
    return err;
}

/* ---- in the end ------------------------------------------------------------------------------ */

static bool has_doubles(const struct large_key *key) {
    return key != NULL && key->state == PIECES_WRITTEN && doubles_are_there(&key->doubles);
}

bool large_keys_find_doubles(struct large_keys *keys) {
    bool any = false;
    for (struct large_key *key = keys->table; key != NULL; key = key->hh.next) {
        doubles_find(&key->doubles);
        any |= has_doubles(key);
    }
    return any;
}

static struct large_key *key_of_object(const struct large_keys *keys, struct resp_slice stored) {
    struct large_key *key = NULL;
    if (page_is_key(stored)) {
        return owner_of(keys, stored);
    }
    HASH_FIND(hh, keys->table, stored.data, (unsigned)stored.len, key);
    return key;
}

bool large_keys_want_again(const struct large_keys *keys, struct resp_slice key) {
    return has_doubles(key_of_object(keys, key));
}

enum rd_err large_keys_take_again(struct large_keys *keys, struct resp_slice key,
                                  const struct object *object) {
    struct large_key *owner = key_of_object(keys, key);
    assert(owner != NULL);
    return doubles_keep(&owner->doubles, object, !page_is_key(key));
}

static enum rd_err send_doubles(struct sender *sender, struct large_key *key) {
    struct elements resolved;
    elements_init(&resolved, key->kind, 0);
    enum rd_err err = doubles_resolve(&key->doubles, &resolved);
    err = err == RD_OK ? send_elements(sender, key, &resolved) : err;
    elements_free(&resolved);
    return err;
}

void large_keys_finish(struct large_keys *keys) {
    struct transfer *transfer = &keys->sender->transfer;
    for (struct large_key *key = keys->table; key != NULL && transfer_goes_on(transfer);
         key = key->hh.next) {
        const struct resp_slice stored = {key->stored->bytes, key->stored->len};
        enum rd_err err = has_doubles(key) ? send_doubles(keys->sender, key) : RD_OK;
        if (key->kind == KIND_LIST && key->state == PIECES_UNSENT) {
            err = send_elements(keys->sender, key, &key->list);
        }
        if (err != RD_OK) {
            transfer_leave_key(transfer, database_of(stored), database_shown(stored),
                               rd_err_text(err));
        }
    }
}
