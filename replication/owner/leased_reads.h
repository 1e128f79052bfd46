/* Reads that a follower computes under its lease (read_lease.h): of any keys, of any size.
 *
 * They run in batches like the owner's commands (executor.h), and so load rows and tree nodes from
 * the disk, or become background jobs. Most reads never get here: node_glance.c answers them.
 *
 * 1. A read takes effect when it is computed, or when its job takes its snapshot. Then the lease
 *    must hold, and no open entry may have changed its keys. Otherwise it goes to the owner.
 * 2. A connection's reads keep their order. They are leased only behind others that are, and no
 *    command is sent behind a leased one. If one goes to the owner, so do its successors.
 * 3. Entries do not wait for a job. If one spoils it, the read goes to the owner, which locks. */
#ifndef RD_REPLICATION_OWNER_LEASED_READS_H
#define RD_REPLICATION_OWNER_LEASED_READS_H

#include "replication/owner/execution/batch_state.h"
#include "replication/owner/waiting/readiness.h"

/* Moves the ready reads that a lease covers to the route's `leased`, and begins to load their
 * rows. */
void leased_reads_begin(struct owners *owners, struct partition *partition);

/* Of a leased read whose turn it is: READY, WAITS, or FAILS if it is to be given up. */
enum readiness leased_reads_assess(struct owners *owners, struct partition *partition,
                                   const struct owner_command *command);

/* Leaves a leased read, and its successors, to the owner. */
void leased_reads_give_up(struct owners *owners, struct owner_command *command);

/* Answers the reads of a computed batch, and frees its entry. */
void leased_reads_finish(const struct command_batch *batch, struct entry *entry);

#endif
