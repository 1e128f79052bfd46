/* See guessed_keys.h. */
#include "replication/owner/execution/guessed_keys.h"

#include "base/hash.h"
#include "compat/compat.h"
#include "replication/core/client_op.h"
#include "replication/replica/trees/tree_cache.h"

#define FIRST_BUCKETS 64

struct read_node {
    struct hash_node link; /* first */
    uint64_t tree_id, number;
    struct blob *row; /* owned */
};

static enum rd_err read_row(const struct guessed_keys *keys, uint8_t space, struct resp_slice key,
                            struct blob **out) {
    const struct row_name name = {keys->slot, key};
    return keys->job->read_row(keys->job->read_arg, space, &name, out);
}

/* The tree may have changed since its head was read. A node that is gone then counts as one that is
 * being fetched, which ends the command and not the job. */
static enum rd_err read_node(const struct guessed_keys *keys, struct read_node *node) {
    uint8_t key[TREE_NODE_KEY_BYTES];
    tree_cache_write_key(&(struct node_name){node->tree_id, node->number, keys->slot}, key);
    if (read_row(keys, SPACE_TREE_NODES, (struct resp_slice){key, sizeof key}, &node->row) !=
        RD_OK) {
        return RD_EAGAIN;
    }
    return btree_node_is_valid((struct resp_slice){node->row->bytes, node->row->len}) ? RD_OK
                                                                                      : RD_EAGAIN;
}

static void free_node(struct read_node *node) {
    blob_unref(node->row);
    free(node);
}

static enum rd_err load_node(struct tree_source *source, uint64_t tree_id, uint64_t number,
                             struct blob **out) {
    struct guessed_keys *keys = (struct guessed_keys *)source;
    const uint64_t hash = (tree_id * UINT64_C(0x9e3779b97f4a7c15)) + number;
    for (struct hash_node *link = hash_table_find(&keys->nodes, hash); link != NULL;
         link = hash_node_next(link)) {
        const struct read_node *known = (struct read_node *)link;
        if (known->tree_id == tree_id && known->number == number) {
            *out = known->row;
            return RD_OK;
        }
    }
    struct read_node *node = malloc(sizeof *node);
    if (node == NULL) {
        return RD_ENOMEM;
    }
    *node = (struct read_node){.link.hash = hash, .tree_id = tree_id, .number = number};
    const enum rd_err err =
        hash_table_make_room(&keys->nodes, FIRST_BUCKETS) ? read_node(keys, node) : RD_ENOMEM;
    if (err != RD_OK) {
        free_node(node);
        return err;
    }
    hash_table_add(&keys->nodes, &node->link);
    *out = node->row;
    return RD_OK;
}

/* False: there is no row, or it cannot be shown. The next job reports an error, if there is one. */
static bool show_stored(struct guessed_keys *keys, struct key_draft *draft, uint64_t unique) {
    struct blob *row = NULL;
    const bool is_decoded = read_row(keys, 0, draft->state.key, &row) == RD_OK &&
                            object_decode(row->bytes, row->len, &draft->basis) == RD_OK;
    blob_unref(row);
    keys->source.load = load_node;
    draft->setting.access.source = &keys->source;
    return is_decoded && !compat_has_pages(draft->basis.collection) &&
           draft_show(draft, unique) == RD_OK;
}

static uint64_t id_of(const struct guessed_keys *keys, struct resp_slice name) {
    return hash_xxh64(name.data, name.len, keys->assumed_ids.seed);
}

static bool has_row(const struct guessed_keys *keys, struct resp_slice name) {
    struct blob *row = NULL;
    const enum rd_err err = read_row(keys, 0, name, &row);
    blob_unref(row);
    return err != RD_ENOTFOUND;
}

bool guessed_keys_assume_missing(struct guessed_keys *keys, struct resp_slice name) {
    const uint64_t id = id_of(keys, name);
    const size_t before = buf_len(&keys->assumed);
    if (id_set_has(&keys->assumed_ids, id)) {
        return true;
    }
    if (keys->assumed_ids.count >= RMW_MOST_KEYS || (keys->job != NULL && has_row(keys, name))) {
        return false;
    }
    if (client_reply_add_key(&keys->assumed, name) != RD_OK ||
        id_set_add(&keys->assumed_ids, id) != RD_OK) {
        buf_truncate(&keys->assumed, before);
        return false;
    }
    return true;
}

bool guessed_keys_next_assumed(const struct guessed_keys *keys, size_t *at,
                               struct resp_slice *out) {
    while (client_reply_next_key(&keys->assumed, at, out)) {
        if (!id_set_has(&keys->retracted_ids, id_of(keys, *out))) {
            return true;
        }
    }
    return false;
}

enum rd_err guessed_keys_add(struct guessed_keys *keys, struct resp_slice name,
                             const struct draft_setting *like, uint64_t unique,
                             struct rmw_key **out) {
    const uint64_t id = id_of(keys, name);
    if (id_set_has(&keys->assumed_ids, id) && id_set_add(&keys->retracted_ids, id) != RD_OK) {
        return RD_ENOMEM;
    }
    struct guessed_key *key = malloc(sizeof *key + name.len);
    if (key == NULL) {
        return RD_ENOMEM;
    }
    if (name.len > 0) {
        memcpy(key->name, name.data, name.len);
    }
    key->next = NULL;
    key->draft = (struct key_draft){.state.key = {key->name, name.len}, .setting = *like};
    if (keys->job == NULL || !show_stored(keys, &key->draft, unique)) {
        draft_open_absent(&key->draft, unique);
    }
    *(keys->first == NULL ? &keys->first : &keys->last->next) = key;
    keys->last = key;
    keys->count++;
    *out = &key->draft.state;
    return RD_OK;
}

void guessed_keys_clear(struct guessed_keys *keys) {
    for (struct guessed_key *key = keys->first, *next; key != NULL; key = next) {
        next = key->next;
        draft_close(&key->draft);
        free(key);
    }
    for (size_t i = 0; i < keys->nodes.bucket_count; i++) {
        for (struct hash_node *link = keys->nodes.buckets[i], *next; link != NULL; link = next) {
            next = link->next;
            free_node((struct read_node *)link);
        }
    }
    hash_table_free(&keys->nodes);
    buf_free(&keys->assumed);
    id_set_clear(&keys->assumed_ids);
    id_set_clear(&keys->retracted_ids);
    keys->first = keys->last = NULL;
    keys->count = 0;
}
