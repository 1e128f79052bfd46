/* What the fake node says of its readiness, and of its limit: it has none. See server_fake.h. */
#include "replication/node_limit.h"
#include "replication/node_ready.h"

bool node_is_removed(const struct node *node) {
    (void)node;
    return false;
}

void node_readiness(const struct node *node, struct readiness *out) {
    (void)node;
    *out = (struct readiness){0};
}

void node_set_limit(struct node *node, uint64_t bytes, enum eviction_policy policy) {
    (void)node;
    (void)bytes;
    (void)policy;
}

const struct memory_limit *node_limit(const struct node *node) {
    static const struct memory_limit none;
    (void)node;
    return &none;
}

bool node_counts_reads(const struct node *node) {
    (void)node;
    return false;
}

void node_note_read(struct node *node, struct instant now, struct resp_slice key) {
    (void)node;
    (void)now;
    (void)key;
}
