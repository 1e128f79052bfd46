/* The summary of a series: what the checks of its newest backup have found (backup.h). With it the
 * next backup reads only those rows of the series that it may replace.
 *
 * It is a cache, in the file BACKUP_SUMMARY_NAME of the folder, and in this machine's byte order.
 * Only the making of a backup looks at it. If it is missing, damaged or of another backup, the
 * series is checked in full, as it is whenever it has doubled in size.
 *
 * It does not vouch for the files. Their headers are checked each time. A file whose inode or times
 * have changed is read in full, and of each other one a BACKUP_SUMMARY_TURNS-th, in turn: that
 * finds what a disk has damaged by itself.
 *
 * The file is a line that names the format, and sections: length, checksum, bytes. */
#ifndef RD_TOOLS_BACKUP_BACKUP_SUMMARY_H
#define RD_TOOLS_BACKUP_BACKUP_SUMMARY_H

#include "tools/backup/backup.h"

#define BACKUP_SUMMARY_TURNS 16

/* Opens the backup with that number in `folder` into the zeroed `backup`, to be continued. Of the
 * node's cluster it may know only `spread`. `*is_summarized`: it was not checked in full. To be
 * closed also after an error. Errors: as backup_open. */
enum rd_err backup_summary_open(struct backup *backup, const char *folder, unsigned number,
                                bool *is_summarized, char reason[STORE_REASON_BYTES]);

/* Replaces the summary by that of a backup that is continued and checked, and whose files all have
 * their names. Errors, after which there is none: RD_EFULL, RD_EIO, RD_ENOMEM. */
enum rd_err backup_summary_save(struct backup *backup, const char *folder);

#endif
