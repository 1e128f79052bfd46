/* The server's planted bugs (replication/core/planted.h). False at compile time in the product. */
#ifndef RD_SERVER_PLANTED_H
#define RD_SERVER_PLANTED_H

#include "server/driver.h"
#include "server/server.h"

#ifdef RD_PLANTED_BUGS
#define SERVER_PLANTED(server, bug)                                                                \
    (node_live(driver_node((server)->driver))->conf->planted_bug == PLANTED_##bug)
#else
#define SERVER_PLANTED(server, bug) ((void)(server), 0)
#endif

#endif
