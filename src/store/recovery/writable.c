/* Whether the store can write what is in its folder; see writable.h.
 *
 * SQLite opens a database that it may not write for reading, and says so when a merge has something
 * for it: hundreds of megabytes after the start.
 */
#include "store/recovery/writable.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/block/block_file.h"
#include "store/common/disk.h"
#include "store/table/catalogue.h"

static const char *const files[] = {
    CATALOGUE_FILE, CATALOGUE_FILE "-wal", CATALOGUE_FILE "-shm", BLOCK_FILE, "journal0",
    "journal1"};

#define NEW_FILE "data.try"

/* Writes a byte behind the end and cuts it off: what a power failure may leave of that does no harm
 * to any of these files. */
static enum rd_err try_write(int fd) {
    struct stat st;
    enum rd_err err = fstat(fd, &st) == 0 ? RD_OK : disk_errno(errno);
    if (err == RD_OK) {
        err = disk_write(fd, "", 1, (uint64_t)st.st_size);
    }
    if (err == RD_OK && ftruncate(fd, st.st_size) != 0) {
        err = disk_errno(errno);
    }
    return err == RD_EFULL ? RD_OK : err;
}

static enum rd_err try_file(const char *dir, const char *name, bool make, char *reason) {
    char path[4096];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    int fd = open(path, O_RDWR | O_CLOEXEC | (make ? O_CREAT : 0), 0600);
    enum rd_err err = fd >= 0 ? try_write(fd) : errno == ENOENT ? RD_OK : disk_errno(errno);
    if (err == RD_EFULL) {
        err = RD_OK;
    }
    if (err != RD_OK) {
        (void)disk_say(err, reason, "cannot write %s: %s; the node must be allowed to write %s",
                       make ? dir : path, strerror(errno),
                       make ? "to this folder" : "all files in this folder");
    }
    if (fd >= 0) {
        close(fd);
    }
    if (make) {
        (void)unlink(path);
    }
    return err;
}

enum rd_err writable_try(const char *dir, char reason[STORE_REASON_BYTES]) {
    enum rd_err err = try_file(dir, NEW_FILE, true, reason);
    for (size_t i = 0; i < sizeof files / sizeof *files && err == RD_OK; i++) {
        err = try_file(dir, files[i], false, reason);
    }
    return err;
}
