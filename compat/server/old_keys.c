/* The pass that renames keys of release 0.1.0. See old_keys.h. */
#include "compat/server/old_keys.h"

#include <stdlib.h>
#include <string.h>

#include <utlist.h>

#include "compat/ring/old_slot.h"
#include "replication/cluster/bootstrap/birth.h"
#include "replication/replica/shrink.h"
#include "replication/values/hint.h"
#include "replication/values/object_elements.h"
#include "replication/version/bytes.h"
#include "server/clock.h"
#include "server/store_wait.h"

#define CHECKED "keys-checked"

/* A row that is to be renamed. */
struct old_row {
    struct old_row *next;
    uint16_t slot;
    struct buf key;
    struct buf escaped;
};

struct pass {
    struct store *store;
    const struct node_conf *conf;
    bool has_databases;    /* the cluster's level allows them */
    struct old_row *found; /* in the last page; owned */
};

/* An object or a hint, decoded. */
struct content {
    struct object object;
    struct hint_owed owed;
};

/* The last process has left "keys-checked" with the incarnation that it has in the identity row. */
static bool is_checked(struct store *store) {
    struct blob *identity = NULL;
    struct blob *checked = NULL;
    const bool is_new = store_meta_get(store, "identity", &identity) == RD_ENOTFOUND;
    const bool is_same = identity != NULL && store_meta_get(store, CHECKED, &checked) == RD_OK &&
                         checked->len == sizeof(uint64_t) &&
                         bytes_get_u64(checked->bytes) == identity_row_incarnation(identity);
    blob_unref(identity);
    blob_unref(checked);
    return is_new || is_same;
}

void old_keys_note_checked(struct store *store, uint64_t incarnation) {
    uint8_t bytes[sizeof(uint64_t)];
    struct store_put put = {
        .at = {.space = STORE_META, .key = CHECKED, .key_len = strlen(CHECKED)}};
    bytes_put_u64(bytes, incarnation);
    if (blob_new(bytes, sizeof bytes, &put.value) == RD_OK) { /* else the next start looks again */
        (void)store_put(store, &put);
        blob_unref(put.value);
    }
}

/* True unless the stored level of the cluster is known to be the first. */
static bool may_have_databases(struct store *store, const struct node_conf *conf) {
    struct blob *row = NULL;
    struct certificate certificate = {0};
    struct resp_slice entries;
    char reason[STORE_REASON_BYTES];
    bool synced = false;
    const bool is_first =
        store_meta_get(store, "birth", &row) == RD_OK &&
        birth_read_born(conf, row, &certificate, &synced, &entries, reason) == RD_OK &&
        certificate.level == LEVEL_FIRST;
    certificate_free(&certificate);
    blob_unref(row);
    return !is_first;
}

/* For one database the slot of the hash tag is its own. A row there is an old one if the cluster
 * has no databases yet, or if the store has counted no key for that one. */
static bool is_old(const struct pass *pass, const struct store_row *row) {
    const struct resp_slice key = {row->key, row->key_len};
    if (database_of(key) == 0) {
        return false;
    }
    return slot_is_of_old_key(row->slot, key) ||
           (row->slot == slot_of_tag(pass->conf->partitioner, key.data, key.len) &&
            (!pass->has_databases ||
             (row->is_live && store_above_in_slot(pass->store, row->slot) == 0)));
}

static enum rd_err look_at_row(void *arg, const struct store_row *row) {
    struct pass *pass = arg;
    const struct resp_slice key = {row->key, row->key_len};
    if (row->value == NULL || !is_old(pass, row)) {
        return RD_OK;
    }
    struct old_row *old = calloc(1, sizeof *old);
    if (old == NULL) {
        return RD_ENOMEM;
    }
    LL_PREPEND(pass->found, old);
    old->slot = row->slot;
    const enum rd_err err = buf_append(&old->key, key.data, key.len);
    return err == RD_OK ? database_append_key(&old->escaped, 0, key) : err;
}

/* Reads the row at put->at, and notes in `put` what it holds. A row that is absent is empty. */
static enum rd_err read_row(struct store *store, struct store_put *put, struct content *out) {
    struct blob *row = NULL;
    enum rd_err err = store_get_and_wait(store, &put->at, &row);
    if (err != RD_OK) {
        return err == RD_ENOTFOUND ? RD_OK : err;
    }
    if (put->at.space == STORE_HINTS) {
        err = hint_decode(row->bytes, row->len, &out->owed, &out->object);
    } else {
        err = object_decode(row->bytes, row->len, &out->object);
        put->old_digest = object_digest(&out->object);
        put->was_live = object_has_value(&out->object);
    }
    blob_unref(row);
    return err;
}

static enum rd_err encode_row(const struct node_conf *conf, const struct content *content,
                              struct store_put *put) {
    const struct object *object = &content->object;
    if (put->at.space == STORE_HINTS) {
        return hint_encode_blob(&content->owed, object, &put->value);
    }
    put->new_digest = object_digest(object);
    put->is_live = object_has_value(object);
    put->due_ms =
        shrink_due_ms(object, conf->n, conf->tombstone_grace_ms, clock_now().wall_us / 1000);
    return object_encode_blob(object, &put->value);
}

/* Adds the new row, and the erasure of the old one, to the open batch. Both are in the same
 * slot. */
static enum rd_err rename_row(const struct pass *pass, enum store_space space,
                              const struct old_row *old) {
    struct store_put erase = {.at = {.space = space,
                                     .slot = old->slot,
                                     .key = buf_data(&old->key),
                                     .key_len = buf_len(&old->key)}};
    struct store_put put = {.at = {.space = space,
                                   .slot = old->slot,
                                   .key = buf_data(&old->escaped),
                                   .key_len = buf_len(&old->escaped)}};
    struct content from = {0};
    struct content to = {0};
    enum rd_err err = read_row(pass->store, &erase, &from);
    err = err == RD_OK ? read_row(pass->store, &put, &to) : err;
    err = err == RD_OK ? object_merge(&to.object, &from.object, NULL) : err;
    err = err == RD_OK ? hint_join(&to.owed, &from.owed) : err;
    err = err == RD_OK ? encode_row(pass->conf, &to, &put) : err;
    err = err == RD_OK ? store_put(pass->store, &put) : err;
    err = err == RD_OK ? store_put(pass->store, &erase) : err;
    blob_unref(put.value);
    object_free(&from.object);
    object_free(&to.object);
    return err;
}

/* Renames the rows that the last page had, unless `err` says that something has failed. */
static enum rd_err rename_found(struct pass *pass, enum store_space space, enum rd_err err,
                                uint64_t *renamed) {
    uint64_t count = 0;
    while (pass->found != NULL) {
        struct old_row *old = pass->found;
        pass->found = old->next;
        err = err == RD_OK ? rename_row(pass, space, old) : err;
        count += err == RD_OK;
        buf_free(&old->key);
        buf_free(&old->escaped);
        free(old);
    }
    const enum rd_err committed = count > 0 ? store_commit_and_wait(pass->store) : RD_OK;
    *renamed += committed == RD_OK ? count : 0;
    return err != RD_OK ? err : committed;
}

enum rd_err old_keys_rename(struct store *store, const struct node_conf *conf,
                            const struct start_watch *watch, uint64_t *renamed) {
    static const enum store_space spaces[] = {STORE_HINTS, STORE_OBJECTS};
    *renamed = 0;
    if (is_checked(store)) {
        return RD_OK;
    }
    struct pass pass = {store, conf, may_have_databases(store, conf), NULL};
    enum rd_err err = RD_OK;
    for (size_t i = 0; i < sizeof spaces / sizeof *spaces && err == RD_OK; i++) {
        struct store_walk walk = {store, spaces[i], look_at_row, &pass, false, 0, NULL};
        while (err == RD_OK && !walk.is_done) {
            err = rename_found(&pass, spaces[i], store_walk_page(&walk), renamed);
            (void)start_goes_on(watch, "being checked for keys of release 0.1.0",
                                (double)walk.slot / SLOT_COUNT);
        }
        blob_unref(walk.key);
    }
    return err;
}
