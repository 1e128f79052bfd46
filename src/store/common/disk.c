/* Files that the store writes itself; see disk.h. */
#include "store/common/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "config.h"

#ifndef RWF_NOWAIT
#define RWF_NOWAIT 8 /* linux/fs.h */
#endif

/* From linux/fs.h and linux/magic.h, which musl does not have. */
#define GET_FILE_FLAGS _IOR('f', 1, long)
#define SET_FILE_FLAGS _IOW('f', 2, long)
#define FILE_FLAG_NOCOW 0x00800000
#define TYPE_BTRFS 0x9123683eU
#define TYPE_BCACHEFS 0xca451a4eU
#define TYPE_ZFS 0x2fc12fc1U

enum rd_err disk_errno(int number) {
    switch (number) {
    case ENOSPC:
    case EDQUOT:
    case EFBIG: /* RLIMIT_FSIZE: as good as full */
        return RD_EFULL;
    case ENOMEM:
        return RD_ENOMEM;
    default:
        return RD_EIO;
    }
}

/* C libraries have this call later than the kernels that they run on. */
ssize_t disk_read_at_once(int fd, void *to, size_t len, uint64_t at) {
    const struct iovec into = {to, len};
#ifdef HAVE_PREADV2
    return preadv2(fd, &into, 1, (off_t)at, RWF_NOWAIT);
#else
    return syscall(SYS_preadv2, fd, &into, 1L, (long)at, (long)(at >> 32), (long)RWF_NOWAIT);
#endif
}

enum rd_err disk_write(int fd, const void *bytes, size_t len, uint64_t at) {
    const uint8_t *from = bytes;
    while (len > 0) {
        ssize_t written = pwrite(fd, from, len, (off_t)at);
        if (written < 0 && errno == EINTR) {
            continue;
        }
        if (written <= 0) {
            return written == 0 ? RD_EIO : disk_errno(errno);
        }
        from += written;
        at += (uint64_t)written;
        len -= (size_t)written;
    }
    return RD_OK;
}

uint64_t disk_write_zeros(int fd, uint64_t from, uint64_t to) {
    static const uint8_t zeros[64 << 10];
    while (from < to && disk_write(fd, zeros, sizeof zeros, from) == RD_OK) {
        from += sizeof zeros;
    }
    return from;
}

enum rd_err disk_write_again(int fd, uint64_t from, uint64_t to) {
    uint8_t bytes[64 << 10];
    enum rd_err err = RD_OK;
    while (from < to && err == RD_OK) {
        size_t len = to - from < sizeof bytes ? (size_t)(to - from) : sizeof bytes;
        ssize_t got = pread(fd, bytes, len, (off_t)from);
        if (got == 0) {
            break;
        }
        if (got < 0 && errno != EINTR) {
            return disk_errno(errno);
        }
        err = got > 0 ? disk_write(fd, bytes, (size_t)got, from) : RD_OK;
        from += got > 0 ? (uint64_t)got : 0;
    }
    return err;
}

enum rd_err disk_sync_dir(const char *dir) {
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return disk_errno(errno);
    }
    enum rd_err err = fsync(fd) == 0 ? RD_OK : disk_errno(errno);
    close(fd);
    return err;
}

const char *disk_path(char out[PATH_MAX], const char *dir, const char *name) {
    if (snprintf(out, PATH_MAX, "%s/%s", dir, name) >= PATH_MAX) {
        out[0] = 0; /* no file has this name; another one might have the shortened one */
    }
    return out;
}

int disk_glob(const char *dir, const char *pattern, glob_t *out) {
    char escaped[2 * PATH_MAX + NAME_MAX];
    size_t len = 0;
    for (; *dir != 0 && len < 2 * (size_t)PATH_MAX - 1; dir++) {
        if (strchr("*?[\\", *dir) != NULL) {
            escaped[len++] = '\\';
        }
        escaped[len++] = *dir;
    }
    snprintf(escaped + len, sizeof escaped - len, "/%s", pattern);
    return glob(escaped, GLOB_ERR, NULL, out);
}

uint64_t disk_file_bytes(const char *dir, const char *name) {
    char path[PATH_MAX];
    struct stat st;
    return stat(disk_path(path, dir, name), &st) == 0 ? (uint64_t)st.st_size : 0;
}

static uint32_t file_system_type(const char *dir) {
    struct statfs system;
    return statfs(dir, &system) == 0 ? (uint32_t)system.f_type : 0;
}

bool disk_is_btrfs(const char *dir) {
    return file_system_type(dir) == TYPE_BTRFS;
}

enum disk_copying disk_copying_of(const char *dir, const char *name) {
    const uint32_t type = file_system_type(dir);
    char path[PATH_MAX];
    int flags[2] = {0}; /* the request's number says long, and the kernel uses an int */
    if (type != TYPE_BTRFS) {
        return type == TYPE_ZFS || type == TYPE_BCACHEFS ? DISK_ALWAYS_COPIES : DISK_NEVER_COPIES;
    }
    const int fd = open(disk_path(path, dir, name), O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        (void)ioctl(fd, GET_FILE_FLAGS, flags);
        close(fd);
    }
    return (flags[0] & FILE_FLAG_NOCOW) != 0 ? DISK_COPIES_AFTER_SNAPSHOT : DISK_ALWAYS_COPIES;
}

void disk_avoid_copying(const char *dir, const char *name, bool only_new) {
    char path[PATH_MAX];
    int flags[2] = {0};
    if (!disk_is_btrfs(dir)) {
        return;
    }
    const int how = O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC | (only_new ? O_EXCL : 0);
    const int fd = open(disk_path(path, dir, name), how, 0600);
    if (fd < 0) {
        return;
    }
    if (ioctl(fd, GET_FILE_FLAGS, flags) == 0) {
        flags[0] |= FILE_FLAG_NOCOW;
        (void)ioctl(fd, SET_FILE_FLAGS, flags);
    }
    close(fd);
}

int disk_open_like(const char *dir, const char *name, const char *like) {
    char path[PATH_MAX];
    struct stat st;
    const mode_t mode = stat(disk_path(path, dir, like), &st) == 0 ? st.st_mode & 0666 : 0600;
    return open(disk_path(path, dir, name), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, mode);
}

void disk_remove(const char *dir, const char *name) {
    char path[PATH_MAX];
    (void)unlink(disk_path(path, dir, name));
}

enum rd_err disk_say(enum rd_err err, char reason[STORE_REASON_BYTES], const char *format, ...) {
    va_list args;
    va_start(args, format);
    vsnprintf(reason, STORE_REASON_BYTES, format, args);
    va_end(args);
    return err;
}
