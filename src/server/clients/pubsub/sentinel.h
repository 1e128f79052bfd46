/* The node as a Redis Sentinel: which member it names as the master, and the message
 * +switch-master when that changes. The replies to SENTINEL are in commands/admin/cmd_sentinel.c.
 *
 * There is no election and no failover. Every node takes every command, so the master is only a
 * recommendation, and nodes that see the members differently may name different ones. */
#ifndef RD_SERVER_CLIENTS_PUBSUB_SENTINEL_H
#define RD_SERVER_CLIENTS_PUBSUB_SENTINEL_H

#include "server/clients/client_types.h"

/* The member's port for clients with or without TLS; 0: it has none. */
uint16_t sentinel_port(const struct member_view *member, bool tls);

/* Finds the master for clients with or without TLS. False: this node does not serve, or reaches
 * too few members for its quorums, so the client should ask another. */
bool sentinel_find_master(const struct server *server, bool tls, struct member_view *out);

/* Takes the first of the space-separated names in `*rest` and moves `*rest` behind it. The name
 * borrows from there. False: there is none left. */
bool sentinel_next_name(const char **rest, struct resp_slice *out);

/* Notes that a client has asked for the master `name` (copied), so that +switch-master is
 * published for it. The oldest name makes room. One that is too long, or has spaces or control
 * characters, is not kept. */
void sentinel_note_name(struct sentinel *sentinel, struct resp_slice name);

/* Publishes +switch-master to the subscribers at this node if the master has changed since the
 * last call. To be called periodically, outside of commands. */
void sentinel_tick(struct server *server);

#endif
