/* The trees of collections on the disks are whole, and agree. Looks into the stores. */
#ifndef RD_SIM_CHECKS_CHECK_TREES_H
#define RD_SIM_CHECKS_CHECK_TREES_H

#include "sim/world/world.h"

/* What holds after each commit, unless a row of the slot was damaged: each node that a head names
 * is there, each node that is there is named or waits to be erased, and a tree of scores has just
 * the members of its set. Appends the first violation to `violation`, if that is empty. */
void check_trees(struct world *world, struct buf *violation);

/* The same when all has healed, and replicas have been repaired. Also: copies of a key with equal
 * clocks have equal elements, and in bounded time no node waits to be erased any more. */
void check_trees_in_the_end(struct world *world, struct buf *violation);

#endif
