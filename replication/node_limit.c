/* See node_limit.h. */
#include "replication/node_limit.h"

#include "replication/node_private.h"

void node_set_limit(struct node *node, uint64_t bytes, enum eviction_policy policy) {
    eviction_set_limit(&node->eviction, bytes, policy);
}

const struct memory_limit *node_limit(const struct node *node) {
    return &node->core.limit;
}

bool node_counts_reads(const struct node *node) {
    return node->core.limit.cluster_state != 0;
}

void node_note_read(struct node *node, struct instant now, struct resp_slice key) {
    now.wall_us = node_clock_ms(node, now) * 1000;
    reports_note_read(&node->eviction.reports, key, now);
}
