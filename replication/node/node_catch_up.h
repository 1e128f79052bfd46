/* Makes this node's rows of a whole database as recent as a read would be, for an export.
 *
 * A replica may lack acknowledged writes without knowing it: it was away, or was not waited for.
 * So it compares its rows with so many other home replicas that each acknowledged write is on one
 * of them or here. Each comparison begins after the first call.
 *
 * A strict database replies before its rows are stored. There the caller first has to pass a
 * barrier (owner/strict/barrier.h), as any scan does. */
#ifndef RD_REPLICATION_NODE_NODE_CATCH_UP_H
#define RD_REPLICATION_NODE_NODE_CATCH_UP_H

#include "replication/values/ring/preflist.h"

struct node;

/* Zeroed but for `database` at first. */
struct catch_up {
    uint32_t database; /* above 0 */
    /* The rest is private. */
    uint64_t homes_hash;
    uint64_t passes[PREFLIST_MAX_N]; /* that are awaited of each home replica; 0: none yet */
};

enum catch_up_state {
    CATCH_UP_DONE,
    CATCH_UP_RUNS,
    CATCH_UP_NO_COPY,  /* this node is no home replica, or its rows do not count yet */
    CATCH_UP_NO_QUORUM /* too few of the others can be asked */
};

/* Asks for the comparisons that are missing; to be called until it no longer RUNS. */
enum catch_up_state node_catch_up(struct node *node, struct catch_up *catch_up);

/* The stamp of the last truncation of that database (values/truncations.h); 0: there is none. */
uint64_t node_truncation(const struct node *node, uint32_t database);

#endif
