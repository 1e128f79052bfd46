/* A row of SPACE_DROPPED_NODES that lists single nodes of one tree, to be erased without those
 * below them. Its key is that of its first node, and its kind as one more byte. Its value has the
 * number of each node in 8 bytes, big-endian. */
#ifndef RD_REPLICATION_REPLICA_TREES_NODE_LIST_H
#define RD_REPLICATION_REPLICA_TREES_NODE_LIST_H

#include "replication/replica/trees/tree_cache.h"

#define NODE_LIST_KEY_BYTES (TREE_NODE_KEY_BYTES + 1)
#define NODE_LIST_NUMBER_BYTES 8
#define NODE_LIST_MOST_NODES 256

/* The numbers stand in rows. */
enum node_list_kind {
    NODE_LIST_STAGED = 1,  /* they were written for a version that is not committed (staging.h) */
    NODE_LIST_REPLACED = 2 /* a committed version has others in their place */
};

struct node_list_name {
    struct node_name first;
    uint8_t kind; /* enum node_list_kind, unless the row is of a later release */
};

/* Emits the row as part of the next commit; `numbers` empty: its erasure. */
void node_list_put(struct tree_cache *cache, const struct node_list_name *name,
                   struct resp_slice numbers);

#endif
