/* See dropped_trees.h. */
#include "replication/replica/trees/dropped_trees.h"

#include "replication/values/ring/slot.h"
#include "replication/version/bytes.h"

/* What is below a damaged node cannot be found, and stays on the disk. */
static enum rd_err erase_top(struct dropped_trees *dropped, const struct node_name *top) {
    struct tree_cache *cache = dropped->cache;
    struct blob *row = NULL;
    enum rd_err err = tree_cache_load(cache, &dropped->user, top, &row);
    if (err != RD_OK && err != RD_ECORRUPT)
        return err;
    const struct btree_node node = err == RD_OK
                                       ? btree_node_of((struct resp_slice){row->bytes, row->len})
                                       : (struct btree_node){0};
    err = tree_cache_reserve(cache, (size_t)node.count + 1);
    for (uint32_t i = 0; err == RD_OK && node.height > 0 && i < node.count; i++) {
        const struct btree_child child = btree_node_child(&node, i);
        const struct node_name name = {top->tree_id, child.number, top->slot};
        if (child.number != 0 && child.number != top->number)
            tree_cache_change(
                cache, &dropped->user, &name,
                &(struct btree_row){.fate = child.height > 0 ? BTREE_DROP : BTREE_ERASE});
    }
    if (err == RD_OK)
        tree_cache_erase_dropped(cache, &dropped->user, top);
    return err;
}

/* One that cannot be read now is met by the next pass. */
static void erase_tops(struct tree_user *user) {
    struct dropped_trees *dropped = (struct dropped_trees *)user;
    size_t left = 0;
    for (size_t i = 0; i < dropped->top_count; i++)
        if (erase_top(dropped, &dropped->tops[i]) == RD_EAGAIN)
            dropped->tops[left++] = dropped->tops[i];
    dropped->top_count = user->loading > 0 ? left : 0;
}

/* If a stage has ended since the page was asked for, its head may have removed the list. */
static bool may_get_a_head(const struct dropped_trees *dropped, const struct node_list_name *list) {
    return list->kind == NODE_LIST_STAGED &&
           (dropped->staging->ended_count != dropped->ended_stages ||
            staging_has_tree(dropped->staging, list->first.tree_id));
}

/* The nodes of a damaged list stay on the disk. */
static void erase_list(struct dropped_trees *dropped, const struct node_list_name *list,
                       const struct blob *numbers) {
    const size_t count = numbers != NULL ? numbers->len / NODE_LIST_NUMBER_BYTES : 0;
    struct node_name name = list->first;
    if (list->kind != NODE_LIST_STAGED && list->kind != NODE_LIST_REPLACED)
        return;
    dropped->may_have_work = true;
    if (may_get_a_head(dropped, list) || tree_cache_reserve(dropped->cache, count) != RD_OK)
        return;
    for (size_t i = 0; i < count; i++) {
        name.number = bytes_get_u64(numbers->bytes + i * NODE_LIST_NUMBER_BYTES);
        tree_cache_change(dropped->cache, &dropped->user, &name,
                          &(struct btree_row){.fate = BTREE_ERASE});
    }
    dropped->lists[dropped->list_count++] = *list;
}

static void take_row(struct dropped_trees *dropped, const struct scanned_row *row) {
    if (row->err == RD_ENOTFOUND || row->key.len < TREE_NODE_KEY_BYTES)
        return;
    const struct node_name name = {bytes_get_u64(row->key.data), bytes_get_u64(row->key.data + 8),
                                   row->slot};
    if (row->key.len == TREE_NODE_KEY_BYTES)
        dropped->tops[dropped->top_count++] = name;
    else if (row->key.len == NODE_LIST_KEY_BYTES)
        erase_list(dropped, &(struct node_list_name){name, row->key.data[TREE_NODE_KEY_BYTES]},
                   row->value);
}

void dropped_trees_init(struct dropped_trees *dropped, const struct staging *staging) {
    *dropped = (struct dropped_trees){.user.on_loaded = erase_tops,
                                      .cache = staging->cache,
                                      .staging = staging,
                                      .may_have_work = true};
}

void dropped_trees_free(struct dropped_trees *dropped) {
    if (dropped->cache != NULL)
        tree_user_free(dropped->cache, &dropped->user);
    blob_unref(dropped->after_key);
    *dropped = (struct dropped_trees){0};
}

void dropped_trees_tick(struct dropped_trees *dropped) {
    struct core *core = dropped->cache->core;
    if (!(dropped->may_have_work || dropped->after_key != NULL) || dropped->is_scanning ||
        dropped->is_committing || dropped->top_count > 0 || dropped_trees_are_dirty(dropped) ||
        core->store_err != RD_OK)
        return;
    dropped->is_scanning = true;
    dropped->ended_stages = dropped->staging->ended_count;
    dropped->may_have_work &= dropped->after_key != NULL;
    effects_push(core->effects, EFF_STORE_SCAN)->store_scan =
        (struct store_scan_args){.token = SCAN_TOKEN(SCAN_DROPPED, ++dropped->scan),
                                 .space = SPACE_DROPPED_NODES,
                                 .last_slot = SLOT_COUNT - 1,
                                 .positions = true,
                                 .after_slot = dropped->after_slot,
                                 .after_key = blob_ref(dropped->after_key),
                                 .max_rows = DROPPED_TREES_AT_ONCE,
                                 .max_bytes = COLLECTION_NODE_BYTES};
}

void dropped_trees_scanned(struct dropped_trees *dropped, uint64_t number, enum rd_err err,
                           const struct scanned_row *rows, size_t count, bool is_end) {
    if (!dropped->is_scanning || number != dropped->scan)
        return;
    dropped->is_scanning = false;
    blob_unref(dropped->after_key);
    dropped->after_key = NULL;
    dropped->after_slot = 0;
    count = err == RD_OK ? least(count, DROPPED_TREES_AT_ONCE) : 0;
    if (count > 0 && !is_end &&
        blob_new(rows[count - 1].key.data, rows[count - 1].key.len, &dropped->after_key) == RD_OK)
        dropped->after_slot = rows[count - 1].slot;
    for (const struct scanned_row *row = rows; count > 0 && row < rows + count; row++)
        take_row(dropped, row);
    dropped->may_have_work |=
        err != RD_OK || dropped->top_count > 0 || (!is_end && dropped->after_key == NULL);
    erase_tops(&dropped->user);
}

bool dropped_trees_flush(struct dropped_trees *dropped) {
    dropped->is_committing = dropped_trees_are_dirty(dropped);
    (void)tree_cache_flush(dropped->cache, &dropped->user);
    while (dropped->list_count > 0)
        node_list_put(dropped->cache, &dropped->lists[--dropped->list_count],
                      (struct resp_slice){0});
    return dropped->is_committing;
}

void dropped_trees_stored(struct dropped_trees *dropped, enum rd_err err) {
    const bool has_ended_a_round = dropped->is_committing;
    dropped->is_committing = false;
    dropped->may_have_work |= dropped->cache->has_dropped;
    dropped->cache->has_dropped = false;
    if (has_ended_a_round && err == RD_OK)
        dropped_trees_tick(dropped);
}
