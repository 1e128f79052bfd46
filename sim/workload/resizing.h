/* The operator of a fuzz run of PLAN_RESIZING, who changes the replica counts again and again, at
 * any node. In the end the cluster gets those of the plan. */
#ifndef RD_SIM_WORKLOAD_RESIZING_H
#define RD_SIM_WORKLOAD_RESIZING_H

#include "base/prng.h"
#include "sim/workload/plan.h"
#include "sim/world/world.h"

enum { RESIZING_STEP = WORLD_USER_KIND + 21 };

/* It owns nothing. */
struct resizing {
    struct world *world;
    const struct plan *plan;
    struct prng prng;
    bool is_ending;                      /* only the plan's counts are asked for */
    uint64_t changes;                    /* that the first machine was seen to make */
    char seen[REPLICA_TABLE_TEXT_BYTES]; /* its last counts */
    uint64_t blind_rows;                 /* stored between two steps that both saw a change */
    uint64_t blind_rows_before;          /* all, at the last step; 0 if that saw no change */
};

/* Begins, if the plan resizes. Borrows both. */
void resizing_start(struct resizing *out, struct world *world, const struct plan *plan);

/* For the world's hooks: RESIZING_STEP has come. */
void resizing_step(struct resizing *resizing);

/* True if it has not begun, or all running nodes have the plan's counts and no change under way. */
bool resizing_is_done(const struct resizing *resizing);

/* Sends DYNCLUSTER REPLICAS with that text to a machine. */
struct op *resizing_ask(struct world *world, uint32_t machine, const char *table);

/* True if all running members have these counts, and are at that step (struct replicas_view). */
bool resizing_all_show(struct world *world, const char *table, const char *step);

#endif
