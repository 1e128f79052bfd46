/* Nodes that are stored ahead of their head. See staging.h.
 *
 * 1. Each staged node is on a list that is committed with it.
 * 2. A stage lasts until no commit can remove its lists any more. */
#include "replication/replica/trees/staging.h"

#include <utlist.h>

#include "replication/replica/trees/node_list.h"
#include "replication/version/bytes.h"

#define PORTION_SHARE 16 /* of `long_work_nodes` */
#define LEAST_PORTION_NODES 4

/* Numbers are kept as in a list of nodes. */
struct stage {
    struct stage *prev, *next;
    struct collection *version; /* a reference; NULL: it has been settled */
    uint64_t tree_id;
    uint16_t slot;
    size_t portion_end;  /* the index of the version's row behind the last portion */
    struct buf portion;  /* the nodes of that one */
    struct buf firsts;   /* the first node of each portion */
    struct buf replaced; /* the nodes that the rows before `portion_end` erase */
    bool has_failed;
    const struct tree_user *settler; /* until it has flushed */
    bool is_committing;              /* its head is */
};

static void end_stage(struct staging *staging, struct stage *stage) {
    DL_DELETE(staging->stages, stage);
    staging->ended_count++;
    collection_unref(stage->version);
    buf_free(&stage->portion);
    buf_free(&stage->firsts);
    buf_free(&stage->replaced);
    free(stage);
}

void staging_free(struct staging *staging) {
    if (staging->cache != NULL)
        tree_user_free(staging->cache, &staging->user);
    while (staging->stages != NULL)
        end_stage(staging, staging->stages);
}

static struct node_list_name name_list(const struct stage *stage, const uint8_t *first,
                                       enum node_list_kind kind) {
    return (struct node_list_name){{stage->tree_id, bytes_get_u64(first), stage->slot}, kind};
}

/* ---- portions -------------------------------------------------------------------------------- */

static size_t portion_nodes(const struct staging *staging) {
    const size_t nodes = staging->cache->core->conf.long_work_nodes / PORTION_SHARE;
    return least(most(nodes, LEAST_PORTION_NODES), NODE_LIST_MOST_NODES);
}

/* The index of the row behind the portion that begins at `first`. Erasures take no room in it. */
static size_t find_portion_end(const struct staging *staging, const struct collection *version,
                               size_t first) {
    const size_t most_nodes = portion_nodes(staging);
    size_t end = first, nodes = 0, bytes = 0;
    for (; end < version->row_count; end++) {
        const struct blob *row = version->rows[end].row;
        if (row != NULL && (nodes == most_nodes || bytes >= most_nodes * COLLECTION_NODE_BYTES))
            break;
        nodes += row != NULL;
        bytes += row != NULL ? row->len : 0;
    }
    return end;
}

/* NULL: the version is small, or there is no memory. */
static struct stage *open_stage(struct staging *staging, struct collection *version,
                                uint16_t slot) {
    struct stage *stage = NULL;
    DL_SEARCH_SCALAR(staging->stages, stage, version, version);
    if (stage != NULL || (version->row_count <= 2 * portion_nodes(staging) &&
                          find_portion_end(staging, version, 0) == version->row_count))
        return stage;
    stage = calloc(1, sizeof *stage);
    if (stage == NULL)
        return NULL;
    stage->version = collection_ref(version);
    stage->tree_id = version->tree_id;
    stage->slot = slot;
    DL_APPEND(staging->stages, stage);
    return stage;
}

/* Notes the numbers of the rows up to `end`. Error: RD_ENOMEM. */
static enum rd_err list_portion(struct stage *stage, size_t end) {
    enum rd_err err = RD_OK;
    buf_truncate(&stage->portion, 0);
    for (size_t i = stage->portion_end; i < end && err == RD_OK; i++) {
        const struct btree_row *row = &stage->version->rows[i];
        uint8_t number[NODE_LIST_NUMBER_BYTES];
        bytes_put_u64(number, row->number);
        if (row->fate != BTREE_DROP)
            err = buf_append(row->fate == BTREE_WRITE ? &stage->portion : &stage->replaced, number,
                             sizeof number);
    }
    if (err == RD_OK && buf_len(&stage->portion) > 0)
        err = buf_append(&stage->firsts, buf_data(&stage->portion), NODE_LIST_NUMBER_BYTES);
    return err;
}

size_t staging_begin_portion(struct staging *staging, struct collection *version, uint16_t slot) {
    struct stage *stage = open_stage(staging, version, slot);
    assert(staging->writing == NULL);
    if (stage == NULL || stage->has_failed || stage->portion_end == version->row_count)
        return 0;
    const size_t end = find_portion_end(staging, version, stage->portion_end);
    stage->has_failed = list_portion(stage, end) != RD_OK ||
                        tree_cache_reserve(staging->cache, portion_nodes(staging)) != RD_OK;
    if (stage->has_failed)
        return 0;
    for (; stage->portion_end < end; stage->portion_end++) {
        const struct btree_row *row = &version->rows[stage->portion_end];
        const struct node_name name = {stage->tree_id, row->number, slot};
        if (row->fate == BTREE_WRITE)
            tree_cache_change(staging->cache, &staging->user, &name, row);
    }
    if (staging_is_dirty(staging))
        staging->writing = stage;
    else
        version->staged_count = end; /* it only erases */
    return buf_len(&stage->portion) / NODE_LIST_NUMBER_BYTES;
}

bool staging_flush(struct staging *staging) {
    const struct stage *stage = staging->writing;
    if (!staging_is_dirty(staging))
        return false;
    const struct node_list_name list =
        name_list(stage, buf_data(&stage->portion), NODE_LIST_STAGED);
    (void)tree_cache_flush(staging->cache, &staging->user);
    node_list_put(staging->cache, &list, resp_slice_of(&stage->portion));
    return true;
}

bool staging_stored(struct staging *staging, enum rd_err err) {
    struct stage *written = staging_is_dirty(staging) ? NULL : staging->writing;
    for (struct stage *stage = staging->stages, *next; stage != NULL; stage = next) {
        next = stage->next;
        if (stage->is_committing)
            end_stage(staging, stage);
    }
    if (written == NULL)
        return false;
    staging->writing = NULL;
    written->has_failed = err != RD_OK;
    if (err == RD_OK)
        written->version->staged_count = written->portion_end;
    return true;
}

/* ---- the head -------------------------------------------------------------------------------- */

void staging_settle(struct staging *staging, const struct tree_user *user,
                    const struct collection *version, const struct collection *stored) {
    for (struct stage *stage = staging->stages; stage != NULL; stage = stage->next) {
        if (stage->version == NULL || !collection_settles_with(stage->version, version, stored))
            continue;
        assert(stage != staging->writing);
        collection_unref(stage->version);
        stage->version = NULL;
        stage->settler = user;
    }
}

static void put_lists(struct tree_cache *cache, const struct stage *stage) {
    const size_t list_bytes = (size_t)NODE_LIST_MOST_NODES * NODE_LIST_NUMBER_BYTES;
    const struct resp_slice firsts = resp_slice_of(&stage->firsts);
    const struct resp_slice replaced = resp_slice_of(&stage->replaced);
    for (size_t at = 0; at < firsts.len; at += NODE_LIST_NUMBER_BYTES) {
        const struct node_list_name list = name_list(stage, firsts.data + at, NODE_LIST_STAGED);
        node_list_put(cache, &list, (struct resp_slice){0});
    }
    for (size_t at = 0; at < replaced.len; at += list_bytes) {
        const struct node_list_name list = name_list(stage, replaced.data + at, NODE_LIST_REPLACED);
        node_list_put(
            cache, &list,
            (struct resp_slice){replaced.data + at, least(list_bytes, replaced.len - at)});
    }
}

void staging_flush_settled(struct staging *staging, const struct tree_user *user) {
    for (struct stage *stage = staging->stages; stage != NULL; stage = stage->next) {
        if (stage->settler != user)
            continue;
        put_lists(staging->cache, stage);
        stage->settler = NULL;
        stage->is_committing = true;
    }
}

void staging_revert(struct staging *staging, const struct tree_user *user) {
    for (struct stage *stage = staging->stages, *next; stage != NULL; stage = next) {
        next = stage->next;
        if (stage->settler == user)
            end_stage(staging, stage);
    }
}

/* ---- versions that get no head --------------------------------------------------------------- */

void staging_tick(struct staging *staging) {
    for (struct stage *stage = staging->stages, *next; stage != NULL; stage = next) {
        next = stage->next;
        if (stage->version != NULL && stage->version->refs == 1 && stage != staging->writing)
            end_stage(staging, stage);
    }
}

bool staging_has_tree(const struct staging *staging, uint64_t tree_id) {
    const struct stage *stage = NULL;
    DL_SEARCH_SCALAR(staging->stages, stage, tree_id, tree_id);
    return stage != NULL;
}
