/* The node as a Redis Sentinel: which member it names as the master, and the message
 * +switch-master when that changes. The replies to SENTINEL are in commands/cmd_sentinel.c.
 *
 * There is no election and no failover. Every node takes every command, so the master is only a
 * recommendation, and nodes that see the members differently may name different ones. */
#ifndef RD_SERVER_CLIENTS_SENTINEL_H
#define RD_SERVER_CLIENTS_SENTINEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replication/node.h"
#include "resp/slice.h"

#define SENTINEL_ASKED_NAMES 32
#define SENTINEL_NAME_BYTES 128 /* with the zero at the end */

struct server;

/* Zeroed: no client has asked, and no master is known. */
struct sentinel {
    struct node_address masters[2]; /* as last seen, without TLS and with it; port 0: none yet */
    bool in_use;                    /* a client has asked for the master */
    char asked[SENTINEL_ASKED_NAMES][SENTINEL_NAME_BYTES]; /* a ring of master names */
    size_t asked_count;                                    /* ever put into it */
};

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
