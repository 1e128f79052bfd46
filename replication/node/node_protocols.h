/* Which peer protocols the other members speak, and so which releases they run. */
#ifndef RD_REPLICATION_NODE_NODE_PROTOCOLS_H
#define RD_REPLICATION_NODE_NODE_PROTOCOLS_H

#include <stdbool.h>
#include <stdint.h>

struct node;

struct member_protocols {
    uint64_t oldest;  /* of this node and the members that it is linked with */
    bool is_complete; /* the cluster is founded, and the node is linked with all other members */
};

/* O(members). */
struct member_protocols node_protocols(const struct node *node);

#endif
