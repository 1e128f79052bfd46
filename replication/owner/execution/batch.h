/* Computes a batch: the one place where commands run.
 *
 * All commands of a batch work on the same drafts, so each key is read once and written once,
 * however many of them change it. A command that fails halfway, or finds a key that is not ready,
 * may have changed drafts: it is to run alone, and the others are computed again without it. If
 * the new objects cannot be made, the next batch is half as long. */
#ifndef RD_REPLICATION_OWNER_EXECUTION_BATCH_H
#define RD_REPLICATION_OWNER_EXECUTION_BATCH_H

#include "replication/owner/execution/batch_state.h"

/* Makes one attempt at commands that are ready, or skipped. Returns the entry with their changes,
 * and each of them has its result. NULL: nothing has come of it, and the commands are to be chosen
 * again. */
struct entry *batch_compute(struct command_batch *batch);

#endif
