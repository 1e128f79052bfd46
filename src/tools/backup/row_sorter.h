/* Sorts more rows than memory holds: they are gathered, and each time there are enough they are
 * written to a temporary file as a run (row_run.h). Of the versions of a row the last one counts,
 * as it does when the runs are merged. */
#ifndef RD_TOOLS_BACKUP_ROW_SORTER_H
#define RD_TOOLS_BACKUP_ROW_SORTER_H

#include "tools/backup/row_run.h"

/* Begins zeroed but for the first two fields. */
struct row_sorter {
    int fd;           /* borrowed: of the temporary file, which is empty */
    size_t run_bytes; /* so many bytes of rows make a run */
    struct run *runs; /* owned; the oldest first */
    size_t run_count;
    struct buf rows; /* gathered */
};

/* Adds a sequence of rows (backup_row.h), which is copied. Errors: RD_ECORRUPT (these or earlier
 * bytes are no rows), and as run_write. */
enum rd_err row_sorter_add(struct row_sorter *sorter, struct resp_slice rows);

/* Writes what is gathered: then `runs` has all rows. Errors: as row_sorter_add. */
enum rd_err row_sorter_flush(struct row_sorter *sorter);

/* Frees its memory. */
void row_sorter_free(struct row_sorter *sorter);

#endif
