/* A publisher, and subscribers of its channel and of the Sentinel event +switch-master.
 *
 * The messages of one connection must reach a subscriber in their order, each at most once. If
 * one is left out, the node must soon close that subscriber's connection. */
#ifndef RD_SIM_SERVERS_SUBSCRIBERS_H
#define RD_SIM_SERVERS_SUBSCRIBERS_H

#include "sim/servers/site.h"

/* A fiber_fn that takes the site. Runs them until site->clients_end, and keeps site->master. */
void *subscribers_run(void *arg);

#endif
