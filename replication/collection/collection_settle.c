/* From versions to the rows of a store. See collection.h. */
#include "replication/collection/collection_private.h"

/* Joins are deterministic, so a version that was made twice has the same nodes both times. */
static bool is_same(const struct collection *a, const struct collection *b) {
    return a == b || (b != NULL && resp_slice_equal(a->encoded, b->encoded));
}

/* The base of `version` from which on its nodes differ from the stored ones: `stored`, or one
 * without nodes. NULL: there is none. */
static const struct collection *find_origin(const struct collection *version,
                                            const struct collection *stored) {
    while (version != NULL && collection_has_nodes(version) && !is_same(version, stored))
        version = version->base;
    return version;
}

bool collection_follows(const struct collection *version, const struct collection *stored) {
    return !collection_has_nodes(version) || find_origin(version, stored) != NULL;
}

bool collection_settles_with(const struct collection *part, const struct collection *version,
                             const struct collection *stored) {
    const struct collection *origin = find_origin(version, stored);
    while (version != origin && version != part)
        version = version->base;
    return version != origin;
}

static bool is_staged(const struct collection *version, size_t row) {
    return row < version->staged_count && version->rows[row].fate != BTREE_DROP;
}

/* Returns how many rows that takes. `change` may be NULL. */
static size_t drop_trees(const struct collection *stored, collection_row_fn *change, void *arg) {
    size_t count = 0;
    for (unsigned tree = 0; collection_has_nodes(stored) && tree < COLLECTION_TREES; tree++) {
        const struct btree whole = {.root = stored->roots[tree]};
        const struct btree_child top = btree_top(&whole);
        struct btree_node root = {0};
        (void)btree_open(&whole, &top, &root); /* a root needs no pager */
        for (uint32_t i = 0; root.height > 0 && i < root.count; i++) {
            const struct btree_child child = btree_node_child(&root, i);
            const struct btree_row row = row_that_drops(&child);
            count++;
            if (change != NULL && child.number != 0)
                change(arg, stored->tree_id, &row);
        }
    }
    return count;
}

size_t collection_count_rows(const struct collection *version, const struct collection *stored) {
    const struct collection *origin = find_origin(version, stored);
    size_t count = collection_has_nodes(origin) ? 0 : drop_trees(stored, NULL, NULL);
    for (; version != origin; version = version->base)
        for (size_t i = 0; i < version->row_count; i++)
            count += !is_staged(version, i);
    return count;
}

void collection_settle(struct collection *version, const struct collection *stored,
                       collection_row_fn *change, void *arg) {
    assert(collection_follows(version, stored));
    const struct collection *origin = find_origin(version, stored);
    if (!collection_has_nodes(origin))
        (void)drop_trees(stored, change, arg);
    /* The list is turned round, so that the oldest comes first. Its references stay with it. */
    struct collection *oldest = NULL, *at = collection_ref(version);
    while (at != NULL) {
        struct collection *base = at->base;
        at->base = oldest;
        oldest = at;
        at = base;
    }
    for (bool is_new = origin == NULL; oldest != NULL; oldest = at) {
        for (size_t i = 0; is_new && i < oldest->row_count; i++)
            if (!is_staged(oldest, i))
                change(arg, oldest->tree_id, &oldest->rows[i]);
        is_new |= oldest == origin;
        at = oldest->base;
        oldest->base = NULL;
        collection_forget_changes(oldest);
        collection_unref(oldest);
    }
}
