/* The end of a run: all replicas of some keys are lost, and then their disks are adopted.
 *
 * So many machines as a key has homes die for good, and others. The operator removes them, accepts
 * what is lost (REMOVE ... LOSING), and clients go on with the rest. Then the old disks turn up, in
 * any order, some of them twice, while clients write. In the end each key has what its clients have
 * made of it since; or, if they have not touched it, what it had before. */
#ifndef RD_SIM_CHECKS_CHECK_ADOPTED_H
#define RD_SIM_CHECKS_CHECK_ADOPTED_H

#include "sim/checks/facts.h"
#include "sim/workload/plan.h"
#include "sim/world/world.h"

/* True if runs of this plan end so. */
bool check_adopted_suits(const struct plan *plan);

/* Does all that with a calm world in which everybody runs, and leaves it with few machines.
 * Appends to `violation` (empty) if something is not as it should be. Returns how many objects came
 * back. */
uint64_t check_adopted(struct world *world, const struct plan *plan, struct facts *facts,
                       struct buf *violation);

#endif
