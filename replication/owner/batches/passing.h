/* Reads that *pass* the open entries of a log: they are answered as soon as they are computed.
 *
 * A read waits for an entry for two reasons, and passes if neither holds:
 *
 * 1. Its owner may have been replaced. But a follower sends a hash with a command only while it has
 *    promised no later epoch (partition_follows). So any hash, equal or not, says as much as an
 *    ACK, and with three home replicas the two nodes are a majority. So does the owner's lease
 *    (read_lease.h), and a read round that its client has waited for (read_round.h). Whether it
 *    lacks a write is another question, which readiness.h has settled.
 * 2. It may show a write that can still be lost. So no entry that a majority has yet to store may
 *    have changed its keys.
 *
 * Rule 3: background jobs, and scripts that have changed nothing, pass only under the owner's
 * lease, and only for its own clients. A script that lists keys has a hold, and never passes.
 *
 * The sender keeps the replies of each connection in order (sender_on_result).
 * tests/models/owner_log.py checks these rules. */
#ifndef RD_REPLICATION_OWNER_BATCHES_PASSING_H
#define RD_REPLICATION_OWNER_BATCHES_PASSING_H

#include "replication/owner/execution/batch_state.h"

/* Sets `passes` in the clearances of the batch, whose drafts have been concluded. */
void passing_mark(struct command_batch *batch);

/* True if the command only waits for earlier writes (command_awaits_log), and all are answered. */
bool passing_admits_barrier(const struct command_batch *batch, const struct owner_command *command);

#endif
