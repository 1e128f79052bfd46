/* Whether the names of a store's files still lead to the files that are open; see file_watch.h.
 *
 * The files are never opened here: closing one would release SQLite's locks on it. */
#include "store/common/file_watch.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/common/disk.h"
#include "store/common/sqlite_file.h"

static void create_mark(const char *dir) {
    const int fd = disk_open_like(dir, FILE_WATCH_MARK, SQLITE_FILE_NAME);
    if (fd >= 0) {
        close(fd);
    }
}

enum rd_err file_watch_begin(struct file_watch *watch, const char *dir, const char *const *names) {
    char path[PATH_MAX];
    struct stat st;
    *watch = (struct file_watch){.dir = strdup(dir)};
    if (watch->dir == NULL) {
        return RD_ENOMEM;
    }
    for (; *names != NULL; names++) {
        if (stat(disk_path(path, dir, *names), &st) == 0) {
            assert(watch->count < FILE_WATCH_MOST);
            watch->names[watch->count] = *names;
            watch->devices[watch->count] = st.st_dev;
            watch->inodes[watch->count++] = st.st_ino;
        }
    }
    watch->dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (watch->dir_fd >= 0) {
        (void)flock(watch->dir_fd, LOCK_EX | LOCK_NB); /* not every file system has this */
    }
    create_mark(dir);
    return RD_OK;
}

/* Other errors say nothing about the file, and a failing disk shows in the writes. */
static bool is_gone(const struct file_watch *watch, size_t i) {
    char path[PATH_MAX];
    struct stat st;
    if (stat(disk_path(path, watch->dir, watch->names[i]), &st) != 0) {
        return errno == ENOENT || errno == ENOTDIR;
    }
    return st.st_ino != watch->inodes[i] || st.st_dev != watch->devices[i];
}

void file_watch_check(struct file_watch *watch) {
    watch->missing = NULL;
    for (size_t i = 0; i < watch->count; i++) {
        if (is_gone(watch, i)) {
            watch->missing = watch->names[i];
            create_mark(watch->dir);
            return;
        }
    }
}

void file_watch_end(struct file_watch *watch) {
    if (watch->dir == NULL) {
        return;
    }
    file_watch_check(watch);
    if (watch->missing == NULL) {
        disk_remove(watch->dir, FILE_WATCH_MARK);
    }
    if (watch->dir_fd >= 0) {
        close(watch->dir_fd);
    }
    free(watch->dir);
    *watch = (struct file_watch){0};
}
