/* Clients that share groups of keys (key_group.h), at both kinds of port, and have bad habits. They
 * hang up without waiting, stop reading, and send half a command. Some can be cut off. */
#ifndef RD_SIM_SERVERS_SHARERS_H
#define RD_SIM_SERVERS_SHARERS_H

#include "sim/servers/site.h"

/* Writes the keys that they expect to find. For a fiber. */
void sharers_prepare(struct site *site);

/* A fiber_fn that takes the site. Runs the clients until site->clients_end, and then reads and
 * judges each group. */
void *sharers_run(void *arg);

#endif
