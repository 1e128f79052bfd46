/* The operator who makes the strict database of a fuzz run strict while the cluster runs, if the
 * plan says so. The request is repeated until it succeeds, and the first attempts race with writes
 * to that database. */
#ifndef RD_SIM_APPS_STRICT_SWITCH_H
#define RD_SIM_APPS_STRICT_SWITCH_H

#include "sim/apps/audit.h"

enum { STRICT_SWITCH_STEP = WORLD_USER_KIND + 20 };

#define STRICT_SWITCH_MOST_WRITES 4

/* It owns nothing. */
struct strict_switch {
    struct world *world;
    const struct plan *plan;
    struct prng prng;
    const struct op *request; /* the last one; NULL: none */
    const struct op *writes[STRICT_SWITCH_MOST_WRITES];
    size_t write_count;
};

/* Begins to count the plan's `strict_after_us`, if it has one. Borrows both. */
void strict_switch_start(struct strict_switch *out, struct world *world, const struct plan *plan);

/* For the world's hooks: STRICT_SWITCH_STEP has come. */
void strict_switch_step(struct strict_switch *change);

/* When all faults have ended: runs the world until the database is strict. If it does not become
 * so, appends to `violation`, which is empty. */
void strict_switch_finish(struct strict_switch *change, struct buf *violation);

/* An acknowledged write that raced with a request must be there. Call it after
 * check_strict, which does not know these writes. audit->app is overwritten. */
void strict_switch_check(const struct strict_switch *change, struct audit *audit);

#endif
