/* `maxmemory`, for drivers. See eviction/eviction.h. All are called outside a step. */
#ifndef RD_REPLICATION_NODE_LIMIT_H
#define RD_REPLICATION_NODE_LIMIT_H

#include "replication/core/memory_limit.h"
#include "replication/values/instant.h"

struct node;

/* Sets the limit on the bytes of the keys and values that the node stores; 0: none. */
void node_set_limit(struct node *node, uint64_t bytes, enum eviction_policy policy);

/* The limit, and what counts towards it. Borrowed for the node's life. */
const struct memory_limit *node_limit(const struct node *node);

/* True if any member has a limit. Then the driver reports reads with node_note_read. */
bool node_counts_reads(const struct node *node);

/* A client reads `key`. `now`: what the clocks show. */
void node_note_read(struct node *node, struct instant now, struct resp_slice key);

#endif
