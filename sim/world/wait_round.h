/* Carries the requests of a WAIT (replica_wait.h) to a simulated node, and its replies back. */
#ifndef RD_SIM_WORLD_WAIT_ROUND_H
#define RD_SIM_WORLD_WAIT_ROUND_H

#include "replication/requests/read/replica_wait.h"
#include "sim/world/world.h"

struct wait_round; /* requests that were made together */

/* Sends the requests that `wait` has now to `machine`. NULL: it has none. */
struct wait_round *wait_round_ask(struct world *world, uint32_t machine, struct replica_wait *wait);

/* One of them that has no answer yet, or NULL. */
struct op *wait_round_open(const struct wait_round *round);

/* Gives all answers to `wait`. `now_us` is the machine's monotonic time. */
void wait_round_answer(struct wait_round *round, struct replica_wait *wait, uint64_t now_us);

/* Frees and nulls. The world must not go on with requests that are still open. */
void wait_round_free(struct wait_round **round);

#endif
