/* Executes a batch of commands, and turns their changes into one log entry.
 *
 * The commands work on *drafts*, scratch copies of their keys (draft.h). They share these, so a
 * hundred INCRs of a key read it once and write it once. An attempt changes nothing but drafts, so
 * it can be discarded and repeated:
 *
 * - A command that fails halfway, or uses an undeclared key that is not loaded, has *spoiled* the
 *   drafts. It is marked to run alone, and the others run again without it.
 * - If B-tree nodes of a large collection are not in memory, all run again when these are loaded.
 * - A command that turns out to be long runs again as a background job (long_command.h).
 * - If the entry cannot be made, for example since it is too large, the next batch is half as
 *   long. */
#ifndef RD_REPLICATION_OWNER_BATCHES_BATCH_H
#define RD_REPLICATION_OWNER_BATCHES_BATCH_H

#include "replication/owner/execution/batch_state.h"

/* Makes one attempt at the batch. Returns the entry with its changes, and each command has its
 * result. NULL: the attempt was discarded, and the executor is to choose a batch again. */
struct entry *batch_compute(struct command_batch *batch);

#endif
