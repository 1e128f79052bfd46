/* Writes the next file of a series (backup.h): the rows that were fetched, as far as they differ
 * from the newest backup, and the names of those that are gone. Of that backup it reads only the
 * places at which something may have changed. */
#ifndef RD_TOOLS_BACKUP_BACKUP_WRITE_H
#define RD_TOOLS_BACKUP_BACKUP_WRITE_H

#include "tools/backup/backup.h"
#include "tools/backup/row_sorter.h"

/* What a node was asked for, and has sent. */
struct backup_fetched {
    uint8_t leaf_set[BACKUP_LEAF_SET_BYTES];
    struct buf unchanged; /* ranges within these leaves (backup_parts.h) */
    struct row_sorter rows;
    struct backup_facts facts;
    bool may_have_nodes; /* these rows, or the newest backup */
};

/* Writes the empty file `fd`, whose name is `path`, syncs it, adds it to `backup`, and checks it.
 * The fetched rows are gone then. `backup` is continued, and has no files if the new one is full.
 * Errors, with a sentence in `reason`, after which it is only to be closed: RD_EFULL, and as
 * backup_open. */
enum rd_err backup_write(struct backup *backup, const struct backup_fetched *fetched, int fd,
                         const char *path, char reason[STORE_REASON_BYTES]);

#endif
