/* The tool's side of the recent rows of a leaf (store/backup/backup_parts.h). Rows are sequences as
 * in backup_row.h, in order. What is no row ends one. */
#ifndef RD_TOOLS_BACKUP_RECENT_ROWS_H
#define RD_TOOLS_BACKUP_RECENT_ROWS_H

#include "tools/backup/backup.h"

/* `sums`: of the rows' leaf in `backup`, which is continued. Fills the empty `out` with the sums
 * that the leaf would have with these rows. Errors, with a sentence in `reason`: as those of a
 * merge (row_run.h). */
enum rd_err recent_rows_sum(const struct backup *backup, struct resp_slice sums,
                            struct resp_slice rows, struct buf *out,
                            char reason[STORE_REASON_BYTES]);

/* Appends the rows that lie in one of the `ranges`. Errors: as buf_append. */
enum rd_err recent_rows_select(struct resp_slice rows, const struct buf *ranges, struct buf *out);

#endif
