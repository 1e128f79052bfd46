/* Files that a store must have; see missing.h.
 *
 * In every release data.db is on disk before its log has a frame, and both journals are on disk
 * with their titles before the first commit. Only store_set_aside takes them away from it. */
#include "store/directory/missing.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/common/disk.h"
#include "store/common/file_watch.h"
#include "store/common/sqlite_file.h"
#include "store/recovery/table_salvage.h"
#include "store/table/catalogue.h"
#include "store/table/catalogue_format.h"

#define LOG_HEADER_BYTES 32

static bool has_file(const char *dir, const char *name) {
    char path[PATH_MAX];
    return access(disk_path(path, dir, name), F_OK) == 0;
}

static bool lacks_database(const char *dir) {
    char path[PATH_MAX];
    struct stat st;
    return stat(disk_path(path, dir, SQLITE_FILE_NAME), &st) == 0 ? st.st_size == 0
                                                                  : errno == ENOENT;
}

/* One that was truncated while the node wrote to it begins with zeros. */
static bool lacks_journal(const char *dir, const char *name) {
    char path[PATH_MAX];
    uint64_t title = 0;
    const int fd = open(disk_path(path, dir, name), O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT;
    }
    const bool is_blank = pread(fd, &title, sizeof title, 0) >= 0 && title == 0;
    close(fd);
    return is_blank;
}

/* For directories without the mark: those of older releases, and of nodes that were stopped. */
static bool has_committed(const char *dir) {
    char ignored[STORE_REASON_BYTES];
    struct catalogue catalogue = {0};
    struct catalogue_format format = {0};
    uint64_t merged = 0;
    if (catalogue_open(dir, CATALOGUE_FILE, NULL, SQLITE_FILE_INSPECT, &catalogue, ignored) !=
        RD_OK) {
        return false;
    }
    (void)catalogue_merged(&catalogue, &merged);
    (void)catalogue_format(&catalogue, &format);
    catalogue_close(&catalogue);
    return merged > 0 || format.level > 0;
}

/* True if store_set_aside was interrupted after it had moved this file. */
static bool is_half_set_aside(const char *dir, const char *name) {
    glob_t folders = {0};
    bool found = false;
    if (disk_glob(dir, "outdated-*", &folders) == 0) {
        for (size_t i = 0; i < folders.gl_pathc && !found; i++) {
            found = has_file(folders.gl_pathv[i], name) && lacks_database(folders.gl_pathv[i]);
        }
    }
    globfree(&folders);
    return found;
}

static enum rd_err refuse(const char *dir, const char *name, char *reason) {
    return disk_say(RD_ECORRUPT, reason, "%s/%s is missing or empty" FILE_WATCH_ADVICE, dir, name);
}

static enum rd_err check_journal(const char *dir, const char *name, char *reason) {
    if (!lacks_journal(dir, name)) {
        return RD_OK;
    }
    if (!has_file(dir, FILE_WATCH_MARK) && (is_half_set_aside(dir, name) || !has_committed(dir))) {
        return RD_OK;
    }
    if (!table_is_damaged(dir)) {
        return refuse(dir, name, reason);
    }
    (void)fprintf(stderr, "store: %s/%s is missing or empty; its writes are lost\n", dir, name);
    return RD_OK;
}

enum rd_err missing_check(const char *dir, enum store_engine engine,
                          char reason[STORE_REASON_BYTES]) {
    if (lacks_database(dir)) {
        const bool had_one = has_file(dir, FILE_WATCH_MARK) ||
                             disk_file_bytes(dir, SQLITE_FILE_NAME "-wal") > LOG_HEADER_BYTES;
        return had_one ? refuse(dir, SQLITE_FILE_NAME, reason) : RD_OK;
    }
    if (engine != STORE_ENGINE_BLOCKS) {
        return RD_OK;
    }
    const enum rd_err err = check_journal(dir, "journal0", reason);
    return err != RD_OK ? err : check_journal(dir, "journal1", reason);
}
