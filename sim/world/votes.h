/* Whether the home replicas of a strict database have their votes, seen from outside the nodes. */
#ifndef RD_SIM_WORLD_VOTES_H
#define RD_SIM_WORLD_VOTES_H

#include "sim/world/world.h"

/* If each home replica that any node knows of is running or paused, and has its vote: the fewest
 * that a node knows of. Else 0. */
size_t votes_count_if_all(const struct world *world, uint32_t database);

/* A bit for each running machine that takes itself for a home replica of the database. */
uint32_t votes_homes(const struct world *world, uint32_t database);

struct place_move {
    uint32_t giver, taker; /* machines */
    bool is_closing;       /* the taker has all rows, and the vote is on its way */
};

/* True if one machine is giving a place of the database to another. */
bool votes_find_move(const struct world *world, uint32_t database, struct place_move *out);

#endif
