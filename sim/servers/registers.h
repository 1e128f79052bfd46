/* Clients whose keys count up, judged by check_fresh.h.
 *
 * Each key has one writer. When that has waited too long it hangs up, and writes the next value at
 * another node. So a write that runs after its client has gone shows as a stale read. These clients
 * always reach their nodes, which can thus know of each hang-up. */
#ifndef RD_SIM_SERVERS_REGISTERS_H
#define RD_SIM_SERVERS_REGISTERS_H

#include "sim/servers/site.h"

/* A fiber_fn that takes the site. Runs the clients until site->clients_end, and then reads all
 * their keys. */
void *registers_run(void *arg);

#endif
