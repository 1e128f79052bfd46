/* What an owner may do only when it knows that nobody has a write which it lacks.
 *
 * - A member that is added to a set which has it gets a new dot, so that it wins against a removal
 *   that this node has not seen. Equal home replicas do not rule one out, since any node may keep
 *   it as a hint. Only in a strict database, and in a cluster of one node, is nothing written.
 * - Increments are folded only when all home replicas have confirmed the command (comparison.h,
 *   ormap_increment.c, counting.h). A command goes on with a majority, so a batch that turns out to
 *   gain by it waits for the rest. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_UNANIMITY_H
#define RD_REPLICATION_OWNER_EXECUTION_UNANIMITY_H

#include "replication/owner/execution/batch_state.h"

/* All commands have run: marks the sets as unchanged that need no write. False: the batch is to be
 * computed again when all followers have answered. */
bool unanimity_settle(struct command_batch *batch);

#endif
