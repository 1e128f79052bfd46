/* Whether the home replicas of a strict database have their votes, seen from outside the nodes. */
#ifndef RD_SIM_WORLD_VOTES_H
#define RD_SIM_WORLD_VOTES_H

#include "sim/world/world.h"

/* If each home replica that any node knows of is running or paused, and has its vote: the fewest
 * that a node knows of. Else 0. */
size_t votes_count_if_all(const struct world *world, uint32_t database);

#endif
