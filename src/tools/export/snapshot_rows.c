/* From rows to payloads; see snapshot_rows.h. */
#include "tools/export/snapshot_rows.h"

#include "base/hash.h"
#include "compat/compat.h"
#include "exec/types/rdb/rdb_collection.h"
#include "exec/types/rdb/rdb_string.h"
#include "replication/values/counter.h"
#include "replication/values/elements_tree.h"
#include "store/backup/backup_row.h"
#include "store/tree_pieces.h"

#define KEPT_BYTES ((size_t)1 << 20)
#define FIRST_BUCKETS 1024

struct tree_node {
    struct hash_node link; /* first */
    uint8_t key[TREE_NODE_KEY_BYTES];
    size_t len;
    uint8_t bytes[];
};

static struct resp_slice key_of(const struct block_row *row) {
    return (struct resp_slice){row->at.key, row->at.key_len};
}

void snapshot_rows_truncate(struct snapshot_rows *rows, uint64_t stamp) {
    const uint32_t index = truncation_index(rows->database);
    if (index < TRUNCATION_INDEXES) {
        rows->truncations.has_any = true;
        rows->truncations.stamps[index] = stamp;
    }
}

/* ---- nodes ----------------------------------------------------------------------------------- */

enum rd_err snapshot_rows_add_nodes(struct snapshot_rows *rows, struct resp_slice sequence) {
    struct block_row row;
    enum rd_err err = RD_OK;
    while ((err = backup_row_take(&sequence, &row)) == RD_OK) {
        if (row.at.space != STORE_NODES || row.value == NULL) {
            return RD_ECORRUPT;
        }
        struct tree_node *node = arena_alloc(&rows->node_bytes, sizeof *node + row.value_len);
        if (node == NULL || !hash_table_make_room(&rows->nodes, FIRST_BUCKETS)) {
            return RD_ENOMEM;
        }
        node->link.hash = hash_xxh64(row.at.key, sizeof node->key, 0);
        node->len = row.value_len;
        memcpy(node->key, row.at.key, sizeof node->key);
        memcpy(node->bytes, row.value, row.value_len);
        hash_table_add(&rows->nodes, &node->link);
    }
    return err == RD_ENOTFOUND ? RD_OK : err;
}

/* A tree_fetch_fn. */
static enum rd_err fetch_node(void *nodes, const struct store_key *at, struct blob **out) {
    for (const struct hash_node *link = hash_table_find(nodes, hash_xxh64(at->key, at->key_len, 0));
         link != NULL; link = hash_node_next(link)) {
        const struct tree_node *node = (const struct tree_node *)link;
        if (memcmp(node->key, at->key, sizeof node->key) == 0) {
            return blob_new(node->bytes, node->len, out);
        }
    }
    return RD_ENOTFOUND;
}

/* ---- one key --------------------------------------------------------------------------------- */

static enum rd_err dump_collection(struct snapshot_rows *rows, const struct object *object,
                                   uint64_t *expires_ms) {
    struct tree_reader reader = {.fetch = fetch_node, .arg = &rows->nodes};
    const struct tree_access access = tree_reader_access(&reader);
    struct elements elements = {0};
    enum rd_err err = elements_open(object, &access, rows->now_ms, 0, &elements);
    if (err == RD_OK && elements_count(&elements) > 0) {
        *expires_ms = collection_expires_ms(elements_collection(&elements));
        err = rdb_dump_elements(&elements, &rows->payload);
    }
    err = err == RD_OK ? elements_error(&elements) : err;
    elements_free(&elements);
    tree_reader_release(&reader);
    return err;
}

static enum rd_err dump_object(struct snapshot_rows *rows, struct object *object, bool has_nodes,
                               uint64_t *expires_ms) {
    const enum rd_err err = counter_fold_string(object, rows->now_ms);
    const struct sibling *winner = object_winner(object, rows->now_ms);
    if (err != RD_OK || winner == NULL) {
        return err;
    }
    if (winner->kind == KIND_STRING) {
        *expires_ms = winner->expires_ms;
        return rdb_dump(winner->value->bytes, winner->value->len, &rows->payload);
    }
    if (compat_has_pages(object->collection)) {
        return RD_EPROTO;
    }
    return object_has_nodes(object) && !has_nodes ? RD_EAGAIN
                                                  : dump_collection(rows, object, expires_ms);
}

/* Leaves the payload empty if there is no key. RD_EAGAIN: it needs nodes, and `has_nodes` is
 * false. The node has verified the checksum of the row's block. */
static enum rd_err dump_row(struct snapshot_rows *rows, const struct block_row *row, bool has_nodes,
                            uint64_t *expires_ms) {
    struct object_glance seen;
    struct object object;
    if (object_glance(row->value, row->value_len, rows->now_ms, &seen) == RD_OK &&
        seen.count == 1 &&
        !truncations_touch_row(&rows->truncations, key_of(row),
                               (struct resp_slice){row->value, row->value_len})) {
        *expires_ms = seen.expires_ms;
        return seen.found ? rdb_dump(seen.value.data, seen.value.len, &rows->payload) : RD_OK;
    }
    enum rd_err err = object_decode(row->value, row->value_len, &object);
    if (err == RD_OK) {
        (void)truncations_apply(&rows->truncations, key_of(row), &object);
        err = dump_object(rows, &object, has_nodes, expires_ms);
        object_free(&object);
    }
    return err;
}

static enum rd_err note_unread(struct snapshot_rows *rows, struct resp_slice name) {
    const struct reply copy = {
        .text = {arena_copy(&rows->unread_names, name.data, name.len), name.len}};
    return copy.text.data != NULL ? buf_append(&rows->unread, &copy, sizeof copy) : RD_ENOMEM;
}

static enum rd_err hand_row(struct snapshot_rows *rows, const struct block_row *row,
                            bool has_nodes) {
    struct server_source *source = rows->source;
    struct transfer_key key = {
        .db = source->db, .name = database_shown(key_of(row)), .comes_once = true};
    buf_reset(&rows->payload, KEPT_BYTES);
    const enum rd_err err = dump_row(rows, row, has_nodes, &key.expires_ms);
    if (err == RD_EAGAIN && !has_nodes) {
        return backup_row_append(&rows->heads, row);
    }
    if (err != RD_OK) {
        return err == RD_ENOMEM ? err : note_unread(rows, key.name);
    }
    if (buf_len(&rows->payload) > 0) {
        key.payload = resp_slice_of(&rows->payload);
        source->transfer->take_key(source->transfer, &key);
        source->seen++;
    }
    return RD_OK;
}

/* ---- many ------------------------------------------------------------------------------------ */

/* Tombstones, husks and the pages of release 0.2.0 are not live. */
static bool may_be_key(const struct snapshot_rows *rows, const struct block_row *row) {
    return row->at.space == STORE_OBJECTS && row->value != NULL && row->live &&
           database_of(key_of(row)) == rows->database;
}

static enum rd_err hand_rows(struct snapshot_rows *rows, struct resp_slice sequence,
                             bool has_nodes) {
    struct server_source *source = rows->source;
    enum rd_err err = RD_OK;
    while (err == RD_OK && sequence.len > 0 && transfer_goes_on(source->transfer)) {
        struct block_row row;
        err = backup_row_take(&sequence, &row);
        if (err == RD_OK && may_be_key(rows, &row)) {
            err = hand_row(rows, &row, has_nodes);
        }
    }
    transfer_show(source->transfer, (double)source->seen / (double)(source->expected + 1));
    return err;
}

enum rd_err snapshot_rows_hand(struct snapshot_rows *rows, struct resp_slice sequence) {
    return hand_rows(rows, sequence, false);
}

struct resp_slice snapshot_rows_first_heads(const struct snapshot_rows *rows, uint64_t tree_bytes) {
    const struct resp_slice all = resp_slice_of(&rows->heads);
    struct resp_slice rest = all;
    struct block_row row;
    for (uint64_t bytes = 0; bytes < tree_bytes && backup_row_take(&rest, &row) == RD_OK;) {
        struct object object;
        if (object_decode(row.value, row.value_len, &object) == RD_OK) {
            bytes += object_node_bytes(&object);
            object_free(&object);
        }
    }
    return (struct resp_slice){all.data, all.len - rest.len};
}

enum rd_err snapshot_rows_hand_heads(struct snapshot_rows *rows, size_t len) {
    const enum rd_err err = hand_rows(rows, (struct resp_slice){buf_data(&rows->heads), len}, true);
    buf_consume(&rows->heads, len);
    hash_table_free(&rows->nodes);
    arena_free(&rows->node_bytes);
    return err;
}

void snapshot_rows_hand_unread(struct snapshot_rows *rows) {
    const struct reply names = {.count = buf_len(&rows->unread) / sizeof names,
                                .items = (void *)buf_data(&rows->unread)};
    if (names.count > 0 && transfer_goes_on(rows->source->transfer)) {
        transfer_say(rows->source->transfer,
                     "Keys that are read after the snapshot, which has them damaged or in an old "
                     "format: %zu.",
                     names.count);
        transfer_keys_from(rows->source, &names);
    }
}

void snapshot_rows_free(struct snapshot_rows *rows) {
    buf_free(&rows->heads);
    hash_table_free(&rows->nodes);
    arena_free(&rows->node_bytes);
    buf_free(&rows->payload);
    buf_free(&rows->unread);
    arena_free(&rows->unread_names);
}
