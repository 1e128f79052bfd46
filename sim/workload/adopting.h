/* An old disk is adopted: what it has is offered to the cluster, key by key. */
#ifndef RD_SIM_WORKLOAD_ADOPTING_H
#define RD_SIM_WORKLOAD_ADOPTING_H

#include "replication/values/adoption.h"
#include "sim/world/world.h"

/* Asks `node` to adopt each row that the disk of machine `from`, which is off, has of a key. `id`:
 * the node's whose disk it is. Calls `asked` with each request, as it was asked. */
void adopting_ask(struct world *world, uint32_t from, const struct node_id *id, uint32_t node,
                  uint32_t client, void (*asked)(void *arg, struct op *op), void *arg);

#endif
