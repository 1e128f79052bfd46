/* The attack of PLAN_LEASES. A lease lasts for milliseconds, so the requests and faults of the
 * other modes hardly ever meet its end. Here they come in short, dense *rounds*:
 *
 *     clocks drift --> the readers begin --> up to three brief faults --> all is well --> a rest
 *
 * check_fresh.h judges the reads. And in a healthy cluster no write may wait for a follower that
 * has failed for longer than a lease can bind the owner. */
#ifndef RD_SIM_LEASE_ROUNDS_H
#define RD_SIM_LEASE_ROUNDS_H

#include "sim/run.h"

/* Runs the rounds in a cluster that has formed, or until there is a violation. The faults have
 * ended then. */
void lease_rounds_run(struct run *run);

/* True if the write has been in the log for longer than a lease can keep its reply back. No lease
 * delays what comes before that, such as a quorum read. */
bool lease_rounds_is_held_up(const struct op *write, uint64_t now_us);

#endif
