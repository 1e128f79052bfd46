/* Which promises a layout gives up, in sentences for operators. The log of a node and
 * `redynamo-tools status` both show them. */
#ifndef RD_REPLICATION_VALUES_QUORUM_WARNINGS_H
#define RD_REPLICATION_VALUES_QUORUM_WARNINGS_H

#include <stdint.h>

#define QUORUM_WARNING_BYTES 256

/* A region, or a whole cluster that has none. */
struct quorum_layout {
    const char *region; /* its name, borrowed; NULL: the cluster has none */
    uint32_t nodes;
    uint32_t n;        /* the replicas that the whole cluster has, given enough nodes */
    uint32_t replicas; /* that it has of a key */
    uint32_t r, w;     /* may be above that */
};

enum quorum_warning {
    QUORUM_NO_REPLICA,   /* requests depend on another region */
    QUORUM_ONE_COPY,     /* a write is acknowledged by one disk */
    QUORUM_READS_MISS,   /* R + W <= replicas */
    QUORUM_WRITES_MISS,  /* W + W <= replicas */
    QUORUM_WARNING_COUNT /* of kinds */
};

/* True if the warning applies. Then `out` is its text, without a full stop at the end. */
bool quorum_warnings_find(const struct quorum_layout *layout, enum quorum_warning kind,
                          char out[QUORUM_WARNING_BYTES]);

#endif
