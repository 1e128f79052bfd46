/* The time by which a node expires keys follows from the clocks of the world: a minority of wrong
 * clocks moves it by about a second at most.
 *
 * Other checks excuse what a node's time explains. They can rely on the node's word for that time,
 * since a run fails here if the clocks have given it no reason. */
#ifndef RD_SIM_CHECKS_CHECK_TIME_H
#define RD_SIM_CHECKS_CHECK_TIME_H

#include "sim/checks/causes.h"

#include "sim/checks/facts.h"

/* All but `moved_us` say how far a clock is ahead of true time. Begins zeroed. */
struct time_bounds {
    int64_t slowest_us, fastest_us; /* that any clock has ever been */
    int64_t median_us;              /* now */
    int64_t highest_median_us;      /* so far: a node's time does not go back */
    uint64_t moved_us;              /* the true time at which the median has last risen */
};

/* Reads the clocks. Call it before the machines start, and whenever a clock may have been set. */
void time_bounds_update(struct time_bounds *bounds, const struct causes *causes);

/* Judges the time of each running node. Appends to `failure` only if that is empty. */
void check_time(const struct time_bounds *bounds, const struct causes *causes, struct facts *facts,
                struct buf *failure);

#endif
