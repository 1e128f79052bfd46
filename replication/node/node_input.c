/* See node_input.h. */
#include "replication/node/node_input.h"

#include "replication/node/node_private.h"

void node_expect_input(struct node *node, uint64_t bytes) {
    owners_expect_input(node->owners, bytes);
}
