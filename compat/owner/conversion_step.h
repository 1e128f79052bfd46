/* One step of a conversion (compat/conversion.h) as a command: TASK_CONVERT or TASK_CONVERT_NOW.
 *
 * Its key is a head or a page. It adds the head and the pages that it needs to its keys, and is
 * computed again until it has them all. Only an owner computes it. */
#ifndef RD_COMPAT_OWNER_CONVERSION_STEP_H
#define RD_COMPAT_OWNER_CONVERSION_STEP_H

#include "replication/owner/execution/batch_state.h"

/* Computes the only command of the batch, whose drafts are open: gives them their edits, or sets
 * `must_repeat`. Its reply is an enum conversion_progress. Errors: RD_ENOQUORUM, RD_ENOMEM,
 * RD_ETOOBIG, RD_EIO. */
enum rd_err conversion_step_compute(struct command_batch *batch);

/* RD_OK if a client's command may look at the draft. Otherwise its conversion is begun, and the
 * error is RD_ELOADING; without an owner it is RD_ENOQUORUM. */
enum rd_err conversion_step_admit(struct command_batch *batch, const struct key_draft *draft);

#endif
