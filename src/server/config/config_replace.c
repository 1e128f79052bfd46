/* Replaces a file: a new one beside it, complete and on disk, takes its name.
 *
 * The file may hold secrets. So the new one can be read by nobody else until it has the rights of the old one, and where it cannot have the same owner,
 * group or access list the old one stays: the same rights would mean other readers. */
#include "server/config/config_replace.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define ACCESS_LIST "system.posix_acl_access"
#define ACCESS_LIST_BYTES 65536 /* no attribute is longer */

static bool has_no_list(int err_number) {
    return err_number == ENODATA || err_number == ENOTSUP;
}

/* Also takes away what a new file has inherited from its folder. */
static bool copy_access_list(int old, int fresh) {
    char *list = malloc(ACCESS_LIST_BYTES);
    if (list == NULL) {
        return false;
    }
    ssize_t len = fgetxattr(old, ACCESS_LIST, list, ACCESS_LIST_BYTES);
    bool done = len >= 0 ? fsetxattr(fresh, ACCESS_LIST, list, (size_t)len, 0) == 0
                         : has_no_list(errno) &&
                               (fremovexattr(fresh, ACCESS_LIST) == 0 || has_no_list(errno));
    free(list);
    return done;
}

static bool copy_rights(int old, int fresh, bool secret) {
    struct stat was, is;
    if (fstat(old, &was) != 0 || fstat(fresh, &is) != 0) {
        return false;
    }
    if ((was.st_uid != is.st_uid || was.st_gid != is.st_gid) &&
        fchown(fresh, was.st_uid, was.st_gid) != 0) {
        return false;
    }
    if (secret && (was.st_mode & S_IROTH) != 0) {
        return fchmod(fresh, was.st_mode & 0700) == 0; /* 0644 is what an editor has given it */
    }
    return copy_access_list(old, fresh) && fchmod(fresh, was.st_mode & 07777) == 0;
}

static bool write_all(int fd, const char *bytes, size_t len) {
    while (len > 0) {
        ssize_t n = write(fd, bytes, len);
        if (n < 0 && errno != EINTR) {
            return false;
        }
        bytes += n > 0 ? n : 0;
        len -= n > 0 ? (size_t)n : 0;
    }
    return true;
}

/* The new name is on disk when the folder is. That it cannot be brought there now changes nothing for who reads the file. */
static void sync_folder(const char *path) {
    const char *slash = strrchr(path, '/');
    char *folder = slash == NULL ? strdup(".") : strndup(path, (size_t)(slash + 1 - path));
    int fd = folder == NULL ? -1 : open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0) {
        (void)fsync(fd);
        close(fd);
    }
    free(folder);
}

bool config_is_open_to_all(const char *path, const struct stat *status) {
    char folder[PATH_MAX];
    struct stat above;
    if (!S_ISREG(status->st_mode) || (status->st_mode & S_IROTH) == 0 ||
        realpath(path, folder) == NULL) {
        return false;
    }
    for (char *slash = strrchr(folder, '/'); slash != NULL && slash > folder;
         slash = strrchr(folder, '/')) {
        *slash = '\0';
        if (stat(folder, &above) == 0 && (above.st_mode & S_IXOTH) == 0) {
            return false;
        }
    }
    return true;
}

enum rd_err config_replace(const char *path, int old, const void *bytes, size_t len, bool secret,
                           const char **what) {
    char *beside;
    if (asprintf(&beside, "%s.XXXXXX", path) < 0) {
        return RD_ENOMEM;
    }
    *what = "cannot write a new file beside it";
    int fd = mkostemp(beside, O_CLOEXEC); /* 0600 */
    bool done = fd >= 0 && write_all(fd, bytes, len);
    if (done && old >= 0) {
        *what = "cannot keep its owner and rights";
        done = copy_rights(old, fd, secret);
    }
    if (done) {
        *what = "cannot replace it";
        done = fsync(fd) == 0 && rename(beside, path) == 0;
    }
    int why = errno;
    if (done) {
        sync_folder(path);
    } else if (fd >= 0) {
        (void)unlink(beside);
    }
    if (fd >= 0) {
        close(fd);
    }
    free(beside);
    errno = why;
    return done ? RD_OK : RD_EIO;
}
