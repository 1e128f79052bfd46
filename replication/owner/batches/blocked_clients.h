/* Lets a blocked client have an element before a later command removes or counts it.
 *
 * Redis serves such a client right after the push. Here the client's node is woken (awaited.h) and
 * sends a pop, which arrives behind the rest of the pusher's pipeline. So a command that would take
 * elements away *yields*: its attempt is discarded, and it is parked (parking.h) while pops pass.
 *
 * 1. It yields if it follows the key's last push in its pipeline, or if it discards the key. Other
 *    pops compete with the woken client, and do not wait. A read of a list or sorted set yields
 *    only in that pipeline. Of a stream only the removal of the new entry counts.
 * 2. It waits while a node that was woken has not answered. Each pop that leaves elements wakes the
 *    next node, so all clients are served for whom there is an element.
 * 3. It yields once, and only until the next push, so a busy queue cannot starve it. Nor does it
 *    wait for a silent node, or for more than a quarter of request-timeout after the push.
 * 4. A run of writes that discards an awaited key is divided, since it may have pushed before.
 *
 * A push never yields, nor does a write that removes nothing, such as the LTRIM or EXPIRE that
 * often follows one: a producer's pipeline would take a round trip for each element. */
#ifndef RD_REPLICATION_OWNER_BATCHES_BLOCKED_CLIENTS_H
#define RD_REPLICATION_OWNER_BATCHES_BLOCKED_CLIENTS_H

#include "replication/owner/execution/batch_state.h"

/* What becomes of a command that has just been computed. */
enum precedence { PRECEDENCE_NONE, PRECEDENCE_YIELDS, PRECEDENCE_DIVIDES };

/* Call after a command has succeeded, while `state.changed` of its drafts is still its own. Notes
 * its pushes, and which clients of its node wait. Unless the result is PRECEDENCE_NONE, its changes
 * are to be discarded. `has_only_read`: as in struct rmw_output. */
enum precedence blocked_clients_review(const struct command_batch *batch,
                                       struct owner_command *command, bool has_only_read);

/* True if the command has yielded, and has to wait on (rules 2 and 3). */
bool blocked_clients_hold_up(const struct owners *owners, const struct owner_command *command);

#endif
