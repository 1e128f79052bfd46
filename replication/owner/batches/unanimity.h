/* Two optimizations that are safe only if no replica has a write that the owner lacks.
 *
 * - Skipping an SADD of a member that is already there. Normally it gets a new dot, so that it wins
 *   against a removal that this node has not seen. Equal home replicas do not rule one out, since
 *   any node may keep it as a hint. So only a strict database and a single node skip the write.
 * - *Folding* a counter's increments into their sum (ormap_increment.c, counting.h). That needs
 *   equal hashes from all home replicas (comparison.h), but a command waits only for a majority. So
 *   a batch that has much to fold waits briefly for the rest, and runs again. */
#ifndef RD_REPLICATION_OWNER_BATCHES_UNANIMITY_H
#define RD_REPLICATION_OWNER_BATCHES_UNANIMITY_H

#include "replication/owner/execution/batch_state.h"

/* All commands have run: marks the sets as unchanged that need no write. False: the batch is to be
 * computed again when all followers have answered. */
bool unanimity_settle(struct command_batch *batch);

#endif
