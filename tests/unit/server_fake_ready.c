/* replication/node_ready.h for the node of server_fake.h, which always serves. */
#include "replication/node_ready.h"

bool node_is_removed(const struct node *node) {
    (void)node;
    return false;
}

void node_readiness(const struct node *node, struct readiness *out) {
    (void)node;
    *out = (struct readiness){0};
}
