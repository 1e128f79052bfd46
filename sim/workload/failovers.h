/* The operator who moves the master in a quarter of the fuzz runs, again and again and at any node
 * (replication/node/failover.h). No checker excuses anything for that. */
#ifndef RD_SIM_WORKLOAD_FAILOVERS_H
#define RD_SIM_WORKLOAD_FAILOVERS_H

#include "base/prng.h"
#include "sim/workload/plan.h"
#include "sim/world/world.h"

enum { FAILOVERS_STEP = WORLD_USER_KIND + 23 };

/* It owns nothing. */
struct failovers {
    struct world *world;
    const struct plan *plan;
    struct prng prng;
    bool is_on;
};

/* Begins, if the plan's seed says so. Borrows both. */
void failovers_start(struct failovers *out, struct world *world, const struct plan *plan);

/* For the world's hooks: FAILOVERS_STEP has come. */
void failovers_step(struct failovers *failovers);

/* Sends no more failovers. Nodes that have stepped down stay so. */
void failovers_stop(struct failovers *failovers);

/* Stops, and runs the world until no running node has stepped down, or is about to. The faults must
 * have ended. False: that has taken too long. */
bool failovers_undo(struct failovers *failovers);

/* Sends SENTINEL FAILOVER to a machine, which has chosen the members `master` and `successor`. */
struct op *failovers_ask(struct world *world, uint32_t machine, uint32_t database,
                         const struct node_id *master, const struct node_id *successor);

/* The same to a running machine, which chooses them as a server does, by what it knows. */
void failovers_move_master(struct world *world, uint32_t machine, uint32_t database);

/* True if that machine runs, and says that it has stepped down. */
bool failovers_has_stepped_down(struct world *world, uint32_t machine);

#endif
