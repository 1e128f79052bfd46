/* redynamo-tools undo: takes back what was written in a span of time.
 *
 * The history gives the state of each key at both ends of the span. Where these differ, the key
 * gets the first one again, provided that the cluster still has the very version of the second. */
#ifndef RD_TOOLS_HISTORY_UNDO_H
#define RD_TOOLS_HISTORY_UNDO_H

#include "tools/restore/restore.h"

/* Undoes the span in the history `folder` for the keys that restore->keys selects, which must have
 * patterns; says how that has gone, and sets `*status`. Leaves the nodes at the span's beginning in
 * restore->backups, also after an error. Errors, with a sentence in `reason`, before anything is
 * changed: as undo_span_find, node_replay and key_writer_open. */
enum rd_err undo_run(struct restore *restore, const char *folder, uint64_t since_ms,
                     uint64_t until_ms, enum tool_status *status, char reason[STORE_REASON_BYTES]);

#endif
