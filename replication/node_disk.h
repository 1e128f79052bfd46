/* What the node makes of a disk that is full or slow, its own or that of a peer.
 *
 * Full: only the store's reserve is free. The node refuses writes that add data, and takes those
 * that remove some. Home replicas with space coordinate in its place (requests/disk_space.h).
 *
 * Slow: a commit takes more than a quarter of request-timeout. Requests that wait for it get more
 * time, so clients slow down instead of failing. A commit that does not end counts as a disk that
 * hangs: after failure-timeout, or after 30 seconds at a node that has no peers to take over.
 *
 * Peers hear of both in a DISK frame, which is repeated for as long as it holds. */
#ifndef RD_REPLICATION_NODE_DISK_H
#define RD_REPLICATION_NODE_DISK_H

#include <stdint.h>

struct node;
struct wire_msg;

/* To be called at each tick, and at the end of each commit while it still counts as under way. */
void node_watch_disk(struct node *node);

/* Takes a DISK frame of `member`. */
void node_on_disk(struct node *node, uint16_t member, const struct wire_msg *msg);

#endif
