/* The ids of connections, which are unique in the cluster.
 *
 * An id is the connection's serial number, followed by five decimal digits: the number of its node.
 * So ids grow at each node, as in Redis, and stay exact in JavaScript for 90 billion connections.
 *
 * A node's number is derived from its node id. Where two members would get the same one, that with
 * the higher node id takes the next free one, which all nodes work out alike. Connections that it
 * had accepted before it met the other keep their ids. */
#ifndef RD_SERVER_CLIENTS_CLIENT_IDS_H
#define RD_SERVER_CLIENTS_CLIENT_IDS_H

#include "server/clients/client_types.h"

/* The id for this node's connection with that serial number. */
uint64_t client_ids_make(struct clients *clients, uint64_t serial);

/* True if `id` has the number of another member, which is then in `out`. */
bool client_ids_find_elsewhere(struct clients *clients, uint64_t id, struct member_view *out);

#endif
