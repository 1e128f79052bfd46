/* Finds patches (row_patch.h) of the rows of collections: heads and nodes.
 *
 * A write of one element changes an entry or two of each node on its path, and the edit says which
 * (struct btree_kept). Only entries of which it says nothing are compared, where they lie. */
#ifndef RD_REPLICATION_VALUES_PATCH_TREE_PATCH_H
#define RD_REPLICATION_VALUES_PATCH_TREE_PATCH_H

#include "replication/collection/collection.h"

/* What a row has. */
enum tree_row { TREE_ROW_OBJECT, TREE_ROW_HINT, TREE_ROW_NODE };

/* True of a node, and of an object or hint that has a collection. */
bool tree_patch_applies(enum tree_row kind, const struct blob *row);

/* The patch from `old` to `now`, which may be any bytes. The caller owns the reference. NULL: it
 * would be longer than half of `now`, or memory has run out. */
struct blob *tree_patch_make(enum tree_row kind, const struct blob *old, const struct blob *now);

/* The same from a valid node to the one that edits have made of it. */
struct blob *tree_patch_of_node(const struct blob *old, const struct blob *now,
                                struct btree_kept kept);

/* The row of an object, and its collection, which has no nodes. */
struct leaf_row {
    const struct blob *row;
    const struct collection *collection;
};

/* The same from one of these to the next. */
struct blob *tree_patch_of_leaf(struct leaf_row old, struct leaf_row now);

#endif
