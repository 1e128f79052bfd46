/* A history as the source of a restore, and its check. */
#ifndef RD_TOOLS_HISTORY_HISTORY_RESTORE_H
#define RD_TOOLS_HISTORY_HISTORY_RESTORE_H

#include "tools/history/history_find.h"
#include "tools/restore/restore.h"

/* Writes the folder of the history that `path` names to `folder`. It is that folder, or a node's
 * subfolder. Returns the name of the latter, borrowed from `path`; else "". */
const char *history_restore_split(const char *path, char folder[PATH_MAX]);

/* Makes restore->backups, which are to be closed and freed also after an error, the nodes as they
 * were at the cut for `time_ms`, and says which cut that is. For restore->dir it is the one node
 * that `path` names. With restore->force the cut may be incomplete, and nodes whose files are
 * damaged are left out. Errors, with a sentence in `reason`: as history_find and node_replay. */
enum rd_err history_restore_open(struct restore *restore, const char *path, uint64_t time_ms,
                                 char reason[STORE_REASON_BYTES]);

/* The same for all nodes at a cut that has been found in `folder`, without saying which it is. */
enum rd_err history_restore_replay(struct restore *restore, const char *folder,
                                   const struct found_cut *found, char reason[STORE_REASON_BYTES]);

/* Reads all logs, checks all backups that their cuts need, and replays the last complete cut.
 * Prints what is covered. Errors: likewise. */
enum rd_err history_restore_verify(const char *folder, char reason[STORE_REASON_BYTES]);

#endif
