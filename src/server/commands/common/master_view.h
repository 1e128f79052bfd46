/* What clients that know the cluster are shown: who comes through cluster-client-port gets from
 * each node the keys of which that node is master, so that the answers of all masters add up.
 * Single keys are served there as anywhere.
 *
 * A node is master of the slots that CLUSTER SLOTS names it first for. While the nodes do not agree
 * on who is up, a slot may have two masters, or none, for a moment.
 */
#ifndef RD_SERVER_COMMANDS_COMMON_MASTER_VIEW_H
#define RD_SERVER_COMMANDS_COMMON_MASTER_VIEW_H

#include <stdint.h>

struct call;
struct topology;

/* The topology if the call came through that port, as it is now; NULL: it is about all keys.
 * Borrowed until the next call of this function. */
const struct topology *master_view(const struct call *call);

/* How many keys of database 0 this node has in those of the slots first..last that it is master
 * of. */
uint64_t master_view_count(const struct call *call, const struct topology *topology, uint16_t first,
                           uint16_t last);

/* How many slots of others may lie within a run that is read at once: few keys, as it seems. */
uint32_t master_view_slack(const struct call *call);

struct sentinel_replica;

/* For a reply that tells this node's role: true if that is a replica, as `out` describes. Notes
 * what the connection is told, unless the node is always a master at its port. */
bool master_view_tell_role(const struct call *call, struct sentinel_replica *out);

#endif
