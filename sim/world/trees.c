/* sim/trees: see trees.h. */
#include "sim/world/trees.h"

#include "base/hash.h"
#include "replication/replica/trees/node_list.h"
#include "replication/values/hint.h"
#include "replication/version/bytes.h"
#include "sim/world/parts/mem.h"

/* ---- rows ------------------------------------------------------------------------------------ */

static int by_name(const void *left, const void *right) {
    const struct stored_node *a = left, *b = right;
    if (a->slot != b->slot)
        return a->slot < b->slot ? -1 : 1;
    if (a->tree_id != b->tree_id)
        return a->tree_id < b->tree_id ? -1 : 1;
    return (a->number > b->number) - (a->number < b->number);
}

static void add_node(struct stored_node **nodes, size_t *count, size_t *cap,
                     const struct store_row *row) {
    const uint8_t *key = row->key;
    assert(row->key_len >= TREE_NODE_KEY_BYTES);
    *nodes = mem_grow(*nodes, cap, *count + 1, sizeof **nodes);
    (*nodes)[(*count)++] = (struct stored_node){.slot = row->slot,
                                                .tree_id = bytes_get_u64(key),
                                                .number = bytes_get_u64(key + sizeof(uint64_t)),
                                                .row = row->value};
}

static void add_head(struct trees *trees, bool is_hint, const struct store_row *row) {
    struct stored_head head = {.slot = row->slot, .is_hint = is_hint};
    struct hint_owed owed;
    const struct blob *bytes = row->value;
    if ((is_hint ? hint_decode(bytes->bytes, bytes->len, &owed, &head.object)
                 : object_decode(bytes->bytes, bytes->len, &head.object)) != RD_OK)
        return;
    if (head.object.collection == NULL) {
        object_free(&head.object);
        return;
    }
    head.key = mem_blob(row->key, row->key_len);
    trees->heads = mem_grow(trees->heads, &trees->head_cap, trees->head_count + 1, sizeof head);
    trees->heads[trees->head_count++] = head;
}

static void add_row(void *arg, enum store_space space, const struct store_row *row) {
    struct trees *trees = arg;
    if (space == STORE_NODES)
        add_node(&trees->nodes, &trees->node_count, &trees->node_cap, row);
    else if (space == STORE_DROPPED && row->key_len == NODE_LIST_KEY_BYTES)
        add_node(&trees->lists, &trees->list_count, &trees->list_cap, row);
    else if (space == STORE_DROPPED)
        add_node(&trees->dropped, &trees->dropped_count, &trees->dropped_cap, row);
    else if (row->value != NULL &&
             (space == STORE_HINTS ||
              (space == STORE_OBJECTS &&
               object_row_has_collection((struct resp_slice){row->value->bytes, row->value->len}))))
        add_head(trees, space == STORE_HINTS, row);
}

struct stored_node *trees_node(const struct trees *trees, uint16_t slot, uint64_t tree_id,
                               uint64_t number) {
    const struct stored_node name = {.slot = slot, .tree_id = tree_id, .number = number};
    return trees->node_count > 0
               ? bsearch(&name, trees->nodes, trees->node_count, sizeof name, by_name)
               : NULL;
}

static enum rd_err load(struct tree_source *source, uint64_t tree_id, uint64_t number,
                        struct blob **out) {
    const struct trees *trees = (struct trees *)source;
    struct stored_node *node = trees_node(trees, trees->slot, tree_id, number);
    if (node == NULL || node->row == NULL)
        return RD_ECORRUPT;
    node->is_reached = true;
    *out = node->row;
    return RD_OK;
}

void trees_read(const struct disk *disk, struct trees *out) {
    *out = (struct trees){.source.load = load};
    store_mem_each(disk->store, add_row, out);
    if (out->node_count > 0)
        qsort(out->nodes, out->node_count, sizeof *out->nodes, by_name);
}

void trees_free(struct trees *trees) {
    for (size_t i = 0; i < trees->head_count; i++) {
        blob_unref(trees->heads[i].key);
        object_free(&trees->heads[i].object);
    }
    free(trees->heads);
    free(trees->nodes);
    free(trees->dropped);
    free(trees->lists);
}

const struct stored_head *trees_find(const struct trees *trees, struct resp_slice key) {
    for (size_t i = 0; i < trees->head_count; i++) {
        const struct stored_head *head = &trees->heads[i];
        if (!head->is_hint &&
            resp_slice_equal((struct resp_slice){head->key->bytes, head->key->len}, key))
            return head;
    }
    return NULL;
}

struct tree_access trees_access(struct trees *trees, const struct stored_head *head) {
    trees->slot = head->slot;
    return (struct tree_access){
        .source = &trees->source, .shape = {COLLECTION_NODE_BYTES, UINT32_MAX}, .unused_id = 1};
}

bool trees_hurt_row(struct disk *disk, const struct store_key *at, bool erases) {
    disk->hurt_slots[at->slot / 8] |= (uint8_t)(1u << at->slot % 8);
    return erases ? store_mem_erase_row(disk->store, at) : store_mem_corrupt_row(disk->store, at);
}

bool trees_hurt_node(struct disk *disk, struct stored_node node, bool erases) {
    uint8_t key[TREE_NODE_KEY_BYTES];
    const struct store_key at = {
        .space = STORE_NODES, .slot = node.slot, .key = key, .key_len = sizeof key};
    bytes_put_u64(key, node.tree_id);
    bytes_put_u64(key + sizeof(uint64_t), node.number);
    return trees_hurt_row(disk, &at, erases);
}

/* ---- elements -------------------------------------------------------------------------------- */

bool trees_hash_elements(struct trees *trees, const struct stored_head *head, uint64_t *out) {
    const struct tree_access access = trees_access(trees, head);
    struct collection_reader reader;
    struct btree_cursor cursor = {0};
    struct btree_entry element;
    collection_read(head->object.collection, &access, &reader);
    const struct btree *tree = &reader.trees[TREE_ELEMENTS];
    *out = 0;
    for (uint64_t rank = 0; rank < btree_top(tree).count; rank++) {
        if (btree_at(tree, &cursor, rank, &element) != RD_OK)
            return false;
        *out = hash_xxh64(element.key.data, element.key.len, *out);
        *out = hash_xxh64(element.value.data, element.value.len, *out);
    }
    return true;
}

static int by_element_name(const void *left, const void *right) {
    const struct btree_entry *a = left, *b = right;
    return resp_slice_compare(element_key_name(a->key), element_key_name(b->key));
}

static void element_text(enum kind kind, struct btree_entry element, struct buf *out) {
    uint8_t room[AMOUNT_TEXT_BYTES];
    const struct resp_slice name = element_key_name(element.key);
    const struct resp_slice value = ormap_siblings_value(element.value, kind, room);
    if (kind != KIND_LIST) {
        mem_append(out, name.data, name.len);
        mem_append(out, "=", kind != KIND_SET);
    }
    if (kind == KIND_ZSET)
        mem_printf(out, "%g", element_score(element.value));
    else
        mem_append(out, value.data, value.len);
}

static enum rd_err purged_text(const struct collection_reader *reader, struct buf *out) {
    struct collection_shown shown = {0};
    struct btree_cursor cursor = {0};
    enum rd_err err = collection_show(reader, &shown);
    struct btree_entry *all = mem_zero((shown.count + 1) * sizeof *all);
    for (uint64_t i = 0; err == RD_OK && i < shown.count; i++)
        err = btree_at(&reader->trees[TREE_ELEMENTS], &cursor, shown.first_rank + i, &all[i]);
    if (err == RD_OK)
        qsort(all, shown.count, sizeof *all, by_element_name);
    for (uint64_t i = 0; err == RD_OK && i < shown.count; i++) {
        mem_append(out, " ", i > 0);
        element_text(shown.kind, all[i], out);
    }
    free(all);
    return err;
}

void trees_text(struct collection *copy, const struct tree_access *access, uint64_t wall_ms,
                struct buf *out) {
    const struct dot nobodys = {.counter = 1};
    struct collection *purged = NULL;
    struct collection_reader reader;
    enum rd_err err = collection_purge(copy, &nobodys, wall_ms, access, &purged);
    if (err == RD_OK) {
        collection_read(purged, access, &reader);
        err = purged_text(&reader, out);
    }
    if (err != RD_OK)
        mem_printf(out, "(damaged)");
    collection_unref(purged);
}
