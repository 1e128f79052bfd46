/* How a driver has reads wait for a read round (owner/leases/read_round.h). All of this is called
 * between steps. */
#ifndef RD_REPLICATION_NODE_NODE_ROUNDS_H
#define RD_REPLICATION_NODE_NODE_ROUNDS_H

#include "replication/core/client_op.h"

struct node;

/* The `round` for a read that has arrived by now. Never 0. */
uint64_t node_next_round(const struct node *node);

/* True if the read, of which only the key, `r` and `round` matter, is to wait and be offered again
 * when node_ended_rounds has changed. An EV_TURN_END must follow. False: the read is to be made
 * now, with node_read_local or else as a command. Only one that has waited keeps its `round`. */
bool node_await_round(struct node *node, const struct client_request *read);

/* Changes whenever a round has ended, with or without success. */
uint64_t node_ended_rounds(const struct node *node);

#endif
