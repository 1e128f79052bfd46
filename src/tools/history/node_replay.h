/* A node as it was at a cut of a history: its backup, and the changes since as one more run. */
#ifndef RD_TOOLS_HISTORY_NODE_REPLAY_H
#define RD_TOOLS_HISTORY_NODE_REPLAY_H

#include "tools/backup/backup.h"
#include "tools/history/history_find.h"

/* Opens the backup that a part which counts is based on into the zeroed `backup`, without a check.
 * To be closed also after an error. Errors: as backup_open. */
enum rd_err node_replay_open_base(struct backup *backup, const char *folder,
                                  const struct cut_part *part, char reason[STORE_REASON_BYTES]);

/* Likewise makes `backup` the node of that part at the cut `found`, and checks it against the
 * node's Merkle leaves. The changes are sorted in temporary files, in TMPDIR or /var/tmp. Errors,
 * with a sentence in `reason`: as backup_open, cut_log_next and run_write. */
enum rd_err node_replay(struct backup *backup, const char *folder, const struct found_cut *found,
                        const struct cut_part *part, char reason[STORE_REASON_BYTES]);

#endif
