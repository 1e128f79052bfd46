/* Notices when the files of an open store are deleted, moved or replaced. The system lets a process
 * go on writing to such files, but the next start would not find what was written. */
#ifndef RD_STORE_COMMON_FILE_WATCH_H
#define RD_STORE_COMMON_FILE_WATCH_H

#include <stddef.h>
#include <sys/types.h>

#include "base/err.h"

/* An empty file. It is there from a successful start until a stop at which no file was missing, so
 * it tells the next start that the directory must have a whole store. */
#define FILE_WATCH_MARK "data.in-use"
#define FILE_WATCH_MOST 5

/* Ends the sentence with which a start refuses a store that lacks a file. */
#define FILE_WATCH_ADVICE                                                                          \
    ", so acknowledged writes may be lost: put the file back, or see \"Missing files\" in "        \
    "doc/operate/replace-node.md"

/* A zeroed one watches nothing. */
struct file_watch {
    char *dir;  /* owned */
    int dir_fd; /* locked, in case the lock file is deleted; -1: it could not be opened */
    size_t count;
    const char *names[FILE_WATCH_MOST];
    ino_t inodes[FILE_WATCH_MOST];
    dev_t devices[FILE_WATCH_MOST]; /* the files of a snapshot have the same inode numbers */
    const char *missing;            /* one of `names`, as of the last check; NULL: all are there */
};

/* Watches the files `names` in `dir`, and creates the mark if the disk allows it. The names are
 * static, and end with NULL. Error: RD_ENOMEM. End with file_watch_end. */
enum rd_err file_watch_begin(struct file_watch *watch, const char *dir, const char *const *names);

/* Updates watch->missing, and creates the mark again if it has been deleted too. */
void file_watch_check(struct file_watch *watch);

/* Checks once more, removes the mark unless a file is missing, and zeroes `watch`. Call it before
 * the files are closed. */
void file_watch_end(struct file_watch *watch);

#endif
