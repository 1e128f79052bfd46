/* The threads of all workloads (worker.h), and how far they have got.
 *
 * Each worker has its own node. While that one is down it uses the next. */
#ifndef RD_REDIS_TESTS_STRESS_CROWD_H
#define RD_REDIS_TESTS_STRESS_CROWD_H

#include "redis-tests/stress/worker.h"

struct crowd; /* opaque */

/* Sets up the keys, and starts the workers. Borrows `stress`. End with crowd_stop, crowd_finish. */
struct crowd *crowd_start(struct stress *stress);

/* Sets a goal: each variant of each workload is to judge `steps` more steps. */
void crowd_set_goal(struct crowd *crowd, long steps);

/* The name of a workload that has not reached the goal; NULL if all have. */
const char *crowd_find_behind(const struct crowd *crowd);

/* Lets the workers end their steps, and waits for them. No node may be paused. */
void crowd_stop(struct crowd *crowd);

/* Lets each workload judge what is left, and prints how much it has judged. Frees and nulls. */
void crowd_finish(struct crowd **handle);

#endif
