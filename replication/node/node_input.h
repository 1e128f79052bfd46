/* What a node is told of a client's command before that has arrived whole. */
#ifndef RD_REPLICATION_NODE_NODE_INPUT_H
#define RD_REPLICATION_NODE_NODE_INPUT_H

#include <stdint.h>

struct node;

/* A client is sending a huge command or transaction. To take it in may be one step, as long as
 * sending `bytes` takes. Peers are told at the end of the turn. To be called between steps.
 * 0: no client is sending one any more. */
void node_expect_input(struct node *node, uint64_t bytes);

#endif
