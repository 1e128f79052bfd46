/* A clean stop: how a node ends without failing the writes of its peers' clients.
 *
 * A write that a peer has forwarded or proposed to this node has an
 * unknown outcome if the link ends before the answer. So the node says STOPPING to all members,
 * each tick until they have answered. From then on they give such writes to other home replicas,
 * and answer when none of theirs waits for this node any more.
 *
 * Until its end it is a replica like any other. So a later home replica that computes without
 * an owner reads it, and waits for a command that it still has on the key. */
#ifndef RD_REPLICATION_NODE_STOP_H
#define RD_REPLICATION_NODE_STOP_H

#include <stdbool.h>

struct node;

/* Between two steps: the node is about to stop. It wants an EV_TIMER at once. */
void node_begin_stop(struct node *node);

/* After that: true if it has no request, and no member is worth waiting for. Members that do not
 * answer are given a second. */
bool node_may_end(const struct node *node);

#endif
