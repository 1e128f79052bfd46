/* Folders of backups. Their files are numbered, as in 000012.incr, and the suffixes tell what kind
 * of folder it is. */
#ifndef RD_TOOLS_BACKUP_BACKUP_FOLDER_H
#define RD_TOOLS_BACKUP_BACKUP_FOLDER_H

#include <limits.h>

#include "base/err.h"
#include "store/common/types.h"

#define BACKUP_FULL_SUFFIX ".full"
#define BACKUP_INCREMENTAL_SUFFIX ".incr"
#define BACKUP_SET_SUFFIX ".set"
#define BACKUP_LOG_SUFFIX ".log"
#define BACKUP_LOG_KIND "Redynamo history " /* what such a file begins with */
#define BACKUP_LOCK_NAME ".lock"            /* an empty file, which stays */
#define BACKUP_SUMMARY_NAME ".summary"      /* backup_summary.h */

enum backup_folder_kind {
    FOLDER_UNUSED,
    FOLDER_OF_NODE,   /* backup.h */
    FOLDER_OF_SETS,   /* backup_set.h */
    FOLDER_OF_HISTORY /* history/cut.h */
};

/* Both 0: there is no such file. */
struct backup_folder_range {
    unsigned first, last;
};

/* Writes the path of a numbered file to `out`, and returns that. */
const char *backup_folder_path(char out[PATH_MAX], const char *folder, unsigned number,
                               const char *suffix);

/* The number in a file's name; 0: it has none, or another suffix. */
unsigned backup_folder_number_of(const char *name, const char *suffix);

/* The lowest and the highest number of the files in `folder` that have that suffix. */
struct backup_folder_range backup_folder_numbers(const char *folder, const char *suffix);

/* Writes the folder that `path` lies in to `folder`, and returns the rest, borrowed from `path`. */
const char *backup_folder_split(const char *path, char folder[PATH_MAX]);

/* FOLDER_UNUSED also if it is no folder. */
enum backup_folder_kind backup_folder_kind(const char *folder);

/* The descriptors that keep other writers out of a folder. */
struct backup_lock {
    int folder_fd, file_fd;
};

/* Makes the folder if it is missing, and locks it for writing. Errors, with a sentence in `reason`:
 * RD_EEXIST (it is locked), RD_ECONF (it is of another kind), RD_EFULL, RD_EIO, RD_ENOMEM. */
enum rd_err backup_folder_lock(const char *folder, enum backup_folder_kind kind,
                               struct backup_lock *out, char reason[STORE_REASON_BYTES]);

/* Gives the lock up. The end of the process does so too. */
void backup_folder_unlock(const struct backup_lock *lock);

#endif
