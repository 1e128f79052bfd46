/* Counts the different nodes of trees that one command or join reads, and stops it when they are
 * too many for a step (tree_job.h). */
#ifndef RD_REPLICATION_REPLICA_TREES_NODE_METER_H
#define RD_REPLICATION_REPLICA_TREES_NODE_METER_H

#include "replication/collection/collection.h"
#include "replication/core/background.h"

#define NODE_METER_BITS (16 * BACKGROUND_LEAST_NODES)

struct node_meter {
    uint32_t most; /* 0: nothing is counted */
    bool is_over;
    /* The rest is private. */
    const bool *is_exempt;
    uint32_t loads, count;
    uint64_t seen[NODE_METER_BITS / 64]; /* by hash; cleared when `loads` has reached `most` */
};

/* A source whose loads a meter counts. */
struct metered_source {
    struct tree_source source; /* first */
    struct tree_source *inner;
    struct node_meter *meter;
};

/* Begins to count. While `*is_exempt` (borrowed until the next call; may be NULL) no load is
 * stopped. */
static inline void node_meter_start(struct node_meter *meter, uint32_t most,
                                    const bool *is_exempt) {
    meter->most = most;
    meter->is_exempt = is_exempt;
    meter->loads = meter->count = 0;
    meter->is_over = false;
}

/* Makes `access` go through `*room`. Beyond the meter's limit loads fail with RD_EAGAIN. */
void node_meter_attach(struct node_meter *meter, struct metered_source *room,
                       struct tree_access *access);

#endif
