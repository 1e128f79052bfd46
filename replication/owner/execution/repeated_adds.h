/* Members that are added to a set which has them already.
 *
 * Such a member gets a new dot, so that it wins against a removal that this node has not seen.
 * There is none if all home replicas have confirmed the command (comparison.h), and no other node
 * is or has just been out of reach. Then nothing is written. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_REPEATED_ADDS_H
#define RD_REPLICATION_OWNER_EXECUTION_REPEATED_ADDS_H

#include "replication/owner/execution/batch_state.h"

/* All commands have run: marks the sets as unchanged that need no write. False: the batch is to be
 * computed again when all followers have answered, since it would write nothing then. */
bool repeated_adds_settle(struct batch *batch);

#endif
