/* The limits and sizes of a node's databases. `maxmemory` is in struct node_settings. */
#ifndef RD_REPLICATION_NODE_NODE_LIMITS_H
#define RD_REPLICATION_NODE_NODE_LIMITS_H

#include "replication/core/usage/size_limit.h"

struct node;

/* Replaces the limits of databases; copies them. */
void node_limit_databases(struct node *node, const struct database_limits *limits);

/* Has the databases without a limit measured, unless that was done recently. `now_us` is monotonic.
 * Returns 0 if no newer sizes are to come; else the age of the present ones in ms, which is
 * UINT32_MAX while some are not known. */
uint32_t node_measure_sizes(struct node *node, uint64_t now_us);

/* Gives the size of this node's keys of `database`, as a limit counts them: the current one if it
 * counts toward a limit, else as last measured. False: it is not known yet. */
bool node_database_size(const struct node *node, uint32_t database, uint64_t *bytes);

#endif
