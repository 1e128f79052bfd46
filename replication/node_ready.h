/* Whether a request that a client sent to this node now would be served, as far as the node can
 * tell without sending one. For health checks; it changes nothing. */
#ifndef RD_REPLICATION_NODE_READY_H
#define RD_REPLICATION_NODE_READY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

#define NODE_REMOVED_REASON                                                                        \
    "this node has left the cluster, or was replaced, and no longer serves requests; ask another " \
    "one"

struct node;

struct readiness {
    enum rd_err err;  /* RD_OK: any key can be read and written with the configured R and W */
    char reason[256]; /* a sentence without keys or addresses; empty with RD_OK */
    uint32_t partitions_failing; /* that lack a quorum; all of them if the node serves nothing */
};

/* Fills `out`. Its error is RD_EREMOVED, RD_ECLUSTERDOWN, RD_ENOQUORUM, RD_EFULL, or that of the
 * node's own disk. Suspect members do not count for a quorum. O(partitions). */
void node_readiness(const struct node *node, struct readiness *out);

/* True if the node knows that it was removed or replaced: it will never serve again. O(1). */
bool node_is_removed(const struct node *node);

#endif
