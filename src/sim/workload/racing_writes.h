/* A burst of plain SETs and DELs of the same few keys at all nodes. Other clients race too seldom
 * for a fault to meet them at it. Only the availability of these requests is judged. */
#ifndef RD_SIM_WORKLOAD_RACING_WRITES_H
#define RD_SIM_WORKLOAD_RACING_WRITES_H

#include "sim/workload/plan.h"
#include "sim/world/world.h"

/* Steps the world for some milliseconds. The last requests are still open when it returns. */
void racing_writes_run(struct world *world, const struct plan *plan);

#endif
