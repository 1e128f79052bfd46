/* Bursts of writes to a few keys at all nodes. Other clients race too seldom for a fault to meet
 * them at it. Only the availability of these requests is judged. */
#ifndef RD_SIM_WORKLOAD_RACING_WRITES_H
#define RD_SIM_WORKLOAD_RACING_WRITES_H

#include "sim/workload/plan.h"
#include "sim/world/world.h"

/* Sends plain SETs and DELs, while it steps the world for some milliseconds. The last ones are
 * still open when it returns. */
void racing_writes_run(struct world *world, const struct plan *plan);

/* The same with increments, some of which have W=1 and so need all replicas. The others must not
 * wait for them. */
void racing_writes_mix_quorums(struct world *world, const struct plan *plan);

#endif
