/* What happens to the servers while their clients run: the faults of the plan, one at a time, and
 * an operator who spreads the prefix s: and brings it back. */
#ifndef RD_SIM_SERVERS_SITE_FAULTS_H
#define RD_SIM_SERVERS_SITE_FAULTS_H

#include "sim/servers/site.h"

/* Writes keys that only move, and spreads the prefix if the plan begins so. For a fiber. */
void site_faults_prepare(struct site *site);

/* Makes faults for about `span_us`. Afterwards all nodes are ready, and those keys are expected to
 * be there. For a fiber. */
void site_faults_make(struct site *site, uint64_t span_us);

#endif
