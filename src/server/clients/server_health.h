/* The health of a node as its clients see it: that of node_health, and whether the database of the
 * standalone ports can have an owner on this side of a network partition. */
#ifndef RD_SERVER_CLIENTS_SERVER_HEALTH_H
#define RD_SERVER_CLIENTS_SERVER_HEALTH_H

#include "replication/node/node.h"

struct server;

/* The number under which database 0 of the standalone ports is stored. */
uint32_t server_standalone_database(const struct node *node);

/* True if that database needs a majority of its home replicas, and this node reaches none. */
bool server_lacks_majority(const struct node *node);

/* Adds the ordinary whole databases that fail for lack of a majority to `out`: fallback replicas do
 * not help those. It knows the databases that have keys on this node, and that of the standalone
 * ports. Returns in how many partitions they or spread keys fail. O(partitions + databases). */
uint32_t server_find_without_majority(const struct server *server, struct database_set *out);

/* As node_health. A node that does not reach a majority of that database's home replicas is not
 * ready, unless its clients seem to use only the sharded database. */
void server_health(const struct server *server, struct instant now, struct node_health *out);

#endif
