/* Files are real, in a folder for each host. What would differ between machines and file systems
 * is made the same here. A sync takes time, and nothing is ever lost for lack of one. */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include "sim/servers/kernel/fibers.h"

enum { BLOCK_BYTES = 4096, DISK_BLOCKS = 1 << 20, EXT4_MAGIC = 0xef53 };

/* ---- names ----------------------------------------------------------------------------------- */

static bool tells_of_machine(const char *path) {
    return running_kernel != NULL &&
           (strncmp(path, "/proc/", 6) == 0 || strncmp(path, "/sys/", 5) == 0 ||
            strcmp(path, "/dev/urandom") == 0);
}

REPLACE(int, open64, const char *path, int flags, ...) {
    va_list args;
    va_start(args, flags);
    const mode_t mode = (flags & O_CREAT) != 0 ? va_arg(args, mode_t) : 0;
    va_end(args);
    return tells_of_machine(path) ? kernel_error(ENOENT) : openat(AT_FDCWD, path, flags, mode);
}

FILE *real_fopen(const char *path, const char *mode) __asm__("fopen");

REPLACE(FILE *, fopen64, const char *path, const char *mode) {
    if (tells_of_machine(path)) {
        errno = ENOENT;
        return NULL;
    }
    return real_fopen(path, mode);
}

/* The server's `dir` stays ".", so that no trace has the name of the run's folder. */
REPLACE(char *, realpath, const char *path, char *out) {
    return out == NULL ? strdup(path) : memcpy(out, path, strlen(path) + 1);
}

/* ---- what the file system tells -------------------------------------------------------------- */

/* A killed server's files stay open, and SQLite knows their locks by device and inode. So each
 * start finds its files on another device. */
static int describe(int dir_fd, const char *path, int flags, struct stat *out) {
    if (fstatat(dir_fd, path, out, flags) != 0) {
        return -1;
    }
    if (running_kernel != NULL) {
        out->st_dev = running_kernel->hosts[running_kernel->host].starts;
        out->st_blksize = BLOCK_BYTES;
        out->st_blocks = (out->st_size + 511) / 512;
    }
    return 0;
}

REPLACE(int, stat64, const char *path, struct stat *out) {
    return describe(AT_FDCWD, path, 0, out);
}

REPLACE(int, lstat64, const char *path, struct stat *out) {
    return describe(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, out);
}

REPLACE(int, fstat64, int fd, struct stat *out) {
    return describe(fd, "", AT_EMPTY_PATH, out);
}

REPLACE(int, statfs64, const char *, struct statfs *out) {
    *out = (struct statfs){.f_type = EXT4_MAGIC, .f_bsize = BLOCK_BYTES};
    return 0;
}

REPLACE(int, fstatvfs64, int, struct statvfs *out) {
    *out = (struct statvfs){.f_bsize = BLOCK_BYTES,
                            .f_frsize = BLOCK_BYTES,
                            .f_blocks = DISK_BLOCKS,
                            .f_bfree = DISK_BLOCKS / 2,
                            .f_bavail = DISK_BLOCKS / 2};
    return 0;
}

/* A killed server would keep its lock. */
REPLACE(int, flock, int, int) {
    return 0;
}

/* ---- contents -------------------------------------------------------------------------------- */

/* Files stay sparse: to fill the reserve and the journals would take a third of a run. */
REPLACE(int, fallocate64, int fd, int mode, off_t at, off_t len) {
    struct stat file;
    if (mode != 0) {
        return kernel_error(EOPNOTSUPP);
    }
    if (replaced_fstat64(fd, &file) != 0) {
        return -1;
    }
    return file.st_size >= at + len ? 0 : ftruncate(fd, at + len);
}

REPLACE(int, fdatasync, int) {
    fiber_rest(running_kernel, running_kernel->sync_us + 100, running_kernel->sync_us + 2 * MS);
    return 0;
}

REPLACE(int, fsync, int fd) {
    return replaced_fdatasync(fd);
}

REPLACE(int, syncfs, int fd) {
    return replaced_fdatasync(fd);
}

REPLACE(int, sync_file_range, int, off_t, off_t, unsigned) {
    return 0;
}

/* One read in four is not in the page cache. */
REPLACE(ssize_t, preadv64v2, int fd, const struct iovec *parts, int count, off_t at, int flags) {
    if ((flags & RWF_NOWAIT) != 0 && kernel_chance(running_kernel, 4)) {
        return kernel_error(EAGAIN);
    }
    return preadv(fd, parts, count, at);
}
