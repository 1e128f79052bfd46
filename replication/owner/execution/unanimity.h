/* What an owner may do only when all home replicas have confirmed a command (comparison.h).
 *
 * - A member that is added to a set which has it gets a new dot, so that it wins against a removal
 *   that this node has not seen. There is none if all have confirmed, and no other node is or has
 *   just been out of reach. Then nothing is written.
 * - Increments are folded only then (ormap_increment.c, counting.h).
 *
 * A command goes on with a majority. So a batch that turns out to gain by it waits for the rest. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_UNANIMITY_H
#define RD_REPLICATION_OWNER_EXECUTION_UNANIMITY_H

#include "replication/owner/execution/batch_state.h"

/* All commands have run: marks the sets as unchanged that need no write. False: the batch is to be
 * computed again when all followers have answered. */
bool unanimity_settle(struct batch *batch);

#endif
