/* Makes Sentinel clients ask for the master again. They do so only when their connection closes.
 *
 * A node closes its applications' connections when its role has changed, as Redis Sentinel has a
 * server do, and again and again while it is cut off. It cannot tell which of them came by a
 * Sentinel, so it closes none until some node of the cluster has had Sentinel clients. With
 * standalone-wait, a node that is cut off closes those of the standalone ports in any case, but for
 * the ones whose commands wait for a quorum (quorum_wait.h). Without Sentinel clients it first
 * *sits out* a short outage: for a few seconds it closes nothing, like a Redis that is suspended.
 *
 * It also closes each connection that it has told a role which no longer holds: StackExchange.Redis
 * keeps an idle one to each replica, and would not write to the new master for a minute. */
#ifndef RD_SERVER_CLIENTS_PUBSUB_SENTINEL_FAILOVER_H
#define RD_SERVER_CLIENTS_PUBSUB_SENTINEL_FAILOVER_H

#include "server/clients/client_types.h"

/* True if this node is cut off, but still keeps the connections of such clients. */
bool sentinel_failover_sits_out(const struct server *server, struct sentinel_view view);

/* To be called periodically, outside of commands. */
void sentinel_failover_tick(struct server *server);

#endif
